//! Dedicated requests, which need their own connection to the owner: blocking commands, WATCH, and the EXEC
//! after it.

use std::net::SocketAddr;
use std::sync::Arc;

use rustidocs_runtime::client::connection::{Failure, Request};
use rustidocs_runtime::time::Instant;
use shared::resp::write;
use shared::slot::Slot;
use tokio::sync::oneshot;

use super::claim::Claims;
use super::dedicated_connection::DedicatedConnection;
use super::mode::Mode;
use super::pool::{self, Origin};
use super::redirect_kind::RedirectKind;
use super::replies::Replies;
use super::{count_forwarded, pause, request_timeout, retry};
use crate::node::Node;
use crate::node::clients::Client;

/// A request that needs its own connection.
pub struct DedicatedRequest {
    /// The client's id, and the address of this node.
    pub origin: Origin,
    /// The mode of its session.
    pub mode: Mode,
    /// The client, which can be unblocked.
    pub client: Arc<Client>,
    /// The request.
    pub kind: RequestKind,
}

/// A dedicated request, by kind.
pub enum RequestKind {
    /// A command that may wait for keys of one slot. The owner applies its timeout.
    Blocking {
        /// The slot.
        slot: Slot,
        /// The request.
        request: Vec<u8>,
        /// True if it changes something, so that it must not run twice.
        writes: bool,
    },
    /// WATCH for keys of one slot.
    Watch {
        /// The slot.
        slot: Slot,
        /// The request.
        request: Vec<u8>,
        /// The keys that the client watches already.
        watch: Option<RemoteWatch>,
    },
    /// MULTI … EXEC after a WATCH.
    Exec {
        /// The requests.
        request: Vec<u8>,
        /// Number of the requests.
        requests: usize,
        /// The watched keys.
        watch: RemoteWatch,
    },
    /// WAIT or WAITAOF.
    Claim(Claims),
}

/// A remote watch: keys that are watched on their owner.
pub struct RemoteWatch {
    /// Their slot.
    pub slot: Slot,
    /// The connection that watches them. `None` if it was lost or the slot has moved. EXEC then does nothing,
    /// as if a key had changed.
    connection: Option<DedicatedConnection>,
}

impl RemoteWatch {
    /// Ends the watch. EXEC will do nothing.
    pub fn lose(&mut self) {
        self.connection = None;
    }
}

/// The result of a dedicated request.
#[derive(Default)]
pub struct Done {
    /// The reply.
    pub reply: Vec<u8>,
    /// The keys that the client watches now.
    pub watch: Option<RemoteWatch>,
    /// The owner that ran a write, and its token ([`super::forwarded_session::token`]).
    pub wrote: Option<(SocketAddr, Arc<str>)>,
    /// True if the client's earlier writes do not count any more. The client was told that their state is not
    /// known.
    pub forget: bool,
}

impl Done {
    fn error(text: &str) -> Done {
        let mut reply = Vec::new();
        write::error(&mut reply, text);
        Done { reply, ..Done::default() }
    }
}

/// The next node to ask.
#[derive(Default)]
struct Target {
    to: Option<SocketAddr>,
    asking: bool,
}

impl DedicatedRequest {
    /// Runs the request.
    pub async fn run(self, node: Arc<Node>) -> Done {
        let DedicatedRequest { origin, mode, client, kind } = self;
        let run = Run { node: &node, origin, mode, client: &client };
        match kind {
            RequestKind::Blocking { slot, request, writes } => run.block(slot, &request, writes).await,
            RequestKind::Watch { slot, request, watch } => run.watch(slot, &request, watch).await,
            RequestKind::Exec { request, requests, watch } => run.exec(&request, requests, watch).await,
            RequestKind::Claim(claims) => claims.run(&node, mode).await,
        }
    }
}

/// A dedicated request while it runs.
struct Run<'e> {
    node: &'e Arc<Node>,
    origin: Origin,
    mode: Mode,
    client: &'e Client,
}

impl Run<'_> {
    async fn block(&self, slot: Slot, request: &[u8], writes: bool) -> Done {
        count_forwarded(self.node, 1);
        let (unblock, mut unblocked) = oneshot::channel();
        *self.client.unblock.lock() = Some(unblock);
        let found = self.find(slot, request, writes, &mut unblocked).await;
        *self.client.unblock.lock() = None;
        match found {
            Ok((connection, replies)) => {
                let reply = replies.last().to_vec();
                let wrote = writes.then_some((connection.address(), replies.token));
                pool::keep(connection);
                Done { reply, wrote, ..Done::default() }
            }
            Err(error) => Done::error(&error),
        }
    }

    async fn watch(&self, slot: Slot, request: &[u8], watch: Option<RemoteWatch>) -> Done {
        count_forwarded(self.node, 1);
        let mut ok = Vec::new();
        write::simple(&mut ok, "OK");
        let Some(mut watch) = watch else {
            let (_never, mut unblocked) = oneshot::channel();
            return match self.find(slot, request, false, &mut unblocked).await {
                Ok((connection, replies)) => {
                    let watch = RemoteWatch { slot, connection: Some(connection) };
                    Done { reply: replies.last().to_vec(), watch: Some(watch), ..Done::default() }
                }
                Err(error) => Done::error(&error),
            };
        };
        let deadline = Instant::now() + request_timeout(&self.node.config());
        if let Some(connection) = watch.connection.take()
            && let Some(mut connection) =
                connection.in_database(self.node, self.mode.database, deadline).await
        {
            let answered = connection.ask(self.node, request, 1, Some(deadline)).await;
            watch.connection = answered.is_ok_and(|replies| replies.last() == ok).then_some(connection);
        }
        Done { reply: ok, watch: Some(watch), ..Done::default() }
    }

    /// Runs the EXEC. It is never sent again, because only this connection knows the watched keys.
    async fn exec(&self, request: &[u8], requests: usize, watch: RemoteWatch) -> Done {
        count_forwarded(self.node, 1);
        let mut nothing = Vec::new();
        write::null_array(&mut nothing, self.mode.protocol);
        let nothing = Done { reply: nothing, ..Done::default() };
        let Some(connection) = watch.connection else { return nothing };
        let deadline = Instant::now() + request_timeout(&self.node.config());
        let selected = connection.in_database(self.node, self.mode.database, deadline).await;
        let Some(mut connection) = selected else { return nothing };
        match connection.ask(self.node, request, requests, Some(deadline)).await {
            Ok(replies) if replies.redirect(0, requests).is_some() => nothing,
            Ok(replies) => {
                let wrote = Some((connection.address(), replies.token.clone()));
                pool::keep(connection);
                Done { reply: replies.last().to_vec(), wrote, ..Done::default() }
            }
            Err(Failure::NotSent(_) | Failure::Refused(_)) => nothing,
            Err(Failure::Unknown(why)) => Done::error(&retry::unknown(&why)),
        }
    }

    /// Asks the owner of the slot until a node answers. Returns its connection and its replies.
    async fn find(
        &self,
        slot: Slot,
        request: &[u8],
        writes: bool,
        unblocked: &mut oneshot::Receiver<bool>,
    ) -> Result<(DedicatedConnection, Replies), String> {
        let node = self.node;
        let mut deadline = Instant::now() + request_timeout(&node.config());
        let mut changes = node.view.changes();
        let mut target = Target::default();
        let mut hops = 0;
        loop {
            changes.mark_unchanged();
            let owner = target.to.or_else(|| retry::owner(&node.view.owners(), slot, self.origin.own));
            let why = match owner {
                None => "CLUSTERDOWN Hash slot not served".to_owned(),
                Some(owner) => {
                    let mut asked = Vec::new();
                    if target.asking {
                        write::request(&mut asked, &["ASKING"]);
                    }
                    asked.extend_from_slice(request);
                    let replies = 1 + usize::from(target.asking);
                    let waited = Instant::now();
                    match self.ask(owner, &asked, replies, unblocked).await {
                        Err(Failure::Unknown(why)) if writes => return Err(retry::unknown(&why)),
                        Err(Failure::Refused(why)) => return Err(format!("ERR cluster-proxy: {why}")),
                        Err(Failure::NotSent(why) | Failure::Unknown(why)) => {
                            (target, hops) = (Target::default(), 0);
                            format!("ERR cluster-proxy: the owner cannot be reached: {why}")
                        }
                        Ok((connection, replies)) => {
                            // The request may have waited for long before the slot moved.
                            deadline += waited.elapsed();
                            target = match replies.redirect(replies.len() - 1, 1) {
                                None => return Ok((connection, replies)),
                                Some((_, RedirectKind::Moved(to))) => Target { to: Some(to), asking: false },
                                Some((_, RedirectKind::Ask(to))) => Target { to: Some(to), asking: true },
                                Some((_, RedirectKind::Later | RedirectKind::Stuck)) => Target::default(),
                            };
                            hops = if target.to.is_some() { hops + 1 } else { 0 };
                            pool::keep(connection);
                            retry::error_text(replies.last())
                        }
                    }
                }
            };
            if Instant::now() >= deadline {
                return Err(why);
            }
            if !(1..=2).contains(&hops) {
                pause(&mut changes, deadline).await;
            }
        }
    }

    /// Asks one owner over a connection of its own. If the client is unblocked, it is unblocked on the owner.
    async fn ask(
        &self,
        owner: SocketAddr,
        request: &[u8],
        replies: usize,
        unblocked: &mut oneshot::Receiver<bool>,
    ) -> Result<(DedicatedConnection, Replies), Failure> {
        let mut connection = DedicatedConnection::open(self.node, owner, self.mode).await?;
        let id = connection.id;
        let answer = {
            let mut asked = Box::pin(connection.ask(self.node, request, replies, None));
            tokio::select! {
                biased;
                answer = &mut asked => answer,
                Ok(with_error) = unblocked => {
                    self.unblock(owner, id, with_error).await;
                    asked.await
                }
            }
        };
        answer.map(|replies| (connection, replies))
    }

    async fn unblock(&self, owner: SocketAddr, id: i64, with_error: bool) {
        let mut request = Vec::new();
        let how = if with_error { "ERROR" } else { "TIMEOUT" };
        write::request(&mut request, &["CLIENT", "UNBLOCK", &id.to_string(), how]);
        let timeout = request_timeout(&self.node.config());
        let request = Request { bytes: request.into(), replies: 1, timeout, only_on: None };
        let link = pool::link(self.node, owner, self.mode, self.origin);
        // If this does not arrive, the client goes on waiting. The owner is then gone, and this node will
        // notice that.
        let _told = link.send(request, Instant::now() + timeout).await;
    }
}
