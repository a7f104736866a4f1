//! Requests that need a dedicated connection to the slot owner: blocking commands, WATCH, and an EXEC that
//! follows WATCH.

use std::net::SocketAddr;
use std::sync::Arc;

use futures_util::FutureExt;
use futures_util::future::Shared;
use rustidocs_runtime::client::connection::{Failure, LinkRequest};
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::resp::write;
use shared::slot::Slot;
use tokio::sync::oneshot;

use super::dedicated_connection::DedicatedConnection;
use super::forwarded_wait::ForwardedWait;
use super::mode::SessionMode;
use super::pool::{self, RequestOrigin};
use super::redirect_kind::RedirectKind;
use super::replies::Replies;
use super::{count_forwarded, request_timeout, retry, wait_before_retry};
use crate::node::Node;
use crate::node::clients::ClientInfo;

/// Interval between attempts to unblock a request on its slot's owner.
const UNBLOCK_INTERVAL: Duration = Duration::from_millis(50);

/// A request that needs its own connection.
pub struct DedicatedRequest {
    /// The client ID and this node's address.
    pub origin: RequestOrigin,
    /// The session mode.
    pub mode: SessionMode,
    /// The requesting client, which may be unblocked while it waits.
    pub client: Arc<ClientInfo>,
    /// The request.
    pub kind: RequestKind,
}

/// The type of a request that needs a dedicated connection.
pub enum RequestKind {
    /// A command that may block on keys in one slot. The owner enforces the timeout.
    Blocking {
        /// The slot.
        slot: Slot,
        /// The request.
        request: Vec<u8>,
        /// True if the command is a write and therefore must not be executed twice.
        writes: bool,
    },
    /// WATCH for keys in one slot.
    Watch {
        /// The slot.
        slot: Slot,
        /// The request.
        request: Vec<u8>,
        /// The keys the client is already watching.
        watch: Option<RemoteWatch>,
    },
    /// MULTI … EXEC after a WATCH.
    Exec {
        /// The requests.
        request: Vec<u8>,
        /// Number of requests.
        requests: usize,
        /// The watched keys.
        watch: RemoteWatch,
    },
    /// WAIT or WAITAOF.
    Claim(ForwardedWait),
}

/// Keys that are being watched on the remote node that owns them.
pub struct RemoteWatch {
    /// The slot of the watched keys.
    pub slot: Slot,
    /// The connection on which the keys are watched. `None` if the connection was lost or the slot moved, in
    /// which case EXEC aborts as if a key had changed.
    connection: Option<DedicatedConnection>,
}

impl RemoteWatch {
    /// Invalidates the watch, causing EXEC to abort.
    pub fn invalidate(&mut self) {
        self.connection = None;
    }
}

/// The result of a dedicated request.
#[derive(Default)]
pub struct DedicatedOutcome {
    /// The reply.
    pub reply: Vec<u8>,
    /// The keys the client is now watching.
    pub watch: Option<RemoteWatch>,
    /// The node that executed a write, and that node's token ([`super::forwarded_session::term_token`]).
    pub wrote: Option<(SocketAddr, Arc<str>)>,
    /// True if the client's earlier writes should no longer be tracked because their state has been reported
    /// as unknown.
    pub forget: bool,
}

impl DedicatedOutcome {
    fn new(reply: &[u8]) -> DedicatedOutcome {
        DedicatedOutcome { reply: reply.to_vec(), ..DedicatedOutcome::default() }
    }

    fn error(text: &str) -> DedicatedOutcome {
        let mut reply = Vec::new();
        write::error(&mut reply, text);
        DedicatedOutcome { reply, ..DedicatedOutcome::default() }
    }
}

/// The next node to try.
#[derive(Default)]
struct Target {
    to: Option<SocketAddr>,
    asking: bool,
}

impl DedicatedRequest {
    /// Runs the request.
    pub async fn run(self, node: Arc<Node>) -> DedicatedOutcome {
        let DedicatedRequest { origin, mode, client, kind } = self;
        let run = Execution { node: &node, origin, mode, client: &client };
        match kind {
            RequestKind::Blocking { slot, request, writes } => run.block(slot, &request, writes).await,
            RequestKind::Watch { slot, request, watch } => run.watch(slot, &request, watch).await,
            RequestKind::Exec { request, requests, watch } => run.exec(&request, requests, watch).await,
            RequestKind::Claim(claims) => claims.run(&node, mode).await,
        }
    }
}

/// An in-flight dedicated request.
struct Execution<'e> {
    node: &'e Arc<Node>,
    origin: RequestOrigin,
    mode: SessionMode,
    client: &'e ClientInfo,
}

impl Execution<'_> {
    async fn block(&self, slot: Slot, request: &[u8], writes: bool) -> DedicatedOutcome {
        count_forwarded(self.node, 1);
        let (unblock, unblocked) = oneshot::channel();
        *self.client.unblock.lock() = Some(unblock);
        let found = self.send_with_retries(slot, request, writes, unblocked.shared()).await;
        *self.client.unblock.lock() = None;
        match found {
            Ok((connection, replies)) => {
                let reply = replies.last().to_vec();
                let wrote = writes.then_some((connection.address(), replies.token));
                pool::release(connection);
                DedicatedOutcome { reply, wrote, ..DedicatedOutcome::default() }
            }
            Err(error) => DedicatedOutcome::error(&error),
        }
    }

    async fn watch(&self, slot: Slot, request: &[u8], watch: Option<RemoteWatch>) -> DedicatedOutcome {
        count_forwarded(self.node, 1);
        let ok = b"+OK\r\n";
        let Some(mut watch) = watch else {
            let (_never, unblocked) = oneshot::channel();
            return match self.send_with_retries(slot, request, false, unblocked.shared()).await {
                Ok((connection, replies)) => {
                    let watch = RemoteWatch { slot, connection: Some(connection) };
                    DedicatedOutcome { watch: Some(watch), ..DedicatedOutcome::new(replies.last()) }
                }
                Err(error) => DedicatedOutcome::error(&error),
            };
        };
        let deadline = Instant::now() + request_timeout(&self.node.config());
        if let Some(connection) = watch.connection.take()
            && let Some(mut connection) = connection.switch_mode(self.node, self.mode, deadline).await
        {
            let answered = connection.send_request(self.node, request, 1, Some(deadline)).await;
            watch.connection = answered.is_ok_and(|replies| replies.last() == ok).then_some(connection);
        }
        DedicatedOutcome { watch: Some(watch), ..DedicatedOutcome::new(ok) }
    }

    /// Runs EXEC. The request is never retried, because the keys are watched only on this connection.
    async fn exec(&self, request: &[u8], requests: usize, watch: RemoteWatch) -> DedicatedOutcome {
        count_forwarded(self.node, 1);
        let mut nothing = Vec::new();
        write::null_array(&mut nothing, self.mode.protocol);
        let nothing = DedicatedOutcome { reply: nothing, ..DedicatedOutcome::default() };
        let Some(connection) = watch.connection else { return nothing };
        let deadline = Instant::now() + request_timeout(&self.node.config());
        let switched = connection.switch_mode(self.node, self.mode, deadline).await;
        let Some(mut connection) = switched else { return nothing };
        match connection.send_request(self.node, request, requests, Some(deadline)).await {
            Ok(replies) if replies.redirect(0, requests).is_some() => nothing,
            Ok(replies) => {
                let wrote = Some((connection.address(), replies.token.clone()));
                pool::release(connection);
                DedicatedOutcome { wrote, ..DedicatedOutcome::new(replies.last()) }
            }
            Err(Failure::NotSent(_) | Failure::Rejected(_)) => nothing,
            Err(Failure::Unknown(why)) => DedicatedOutcome::error(&retry::unknown_outcome_error(&why)),
        }
    }

    /// Sends the request to the slot's owner, retrying until a node responds. Returns the connection to that
    /// node and the replies.
    async fn send_with_retries(
        &self,
        slot: Slot,
        request: &[u8],
        writes: bool,
        unblocked: Shared<oneshot::Receiver<bool>>,
    ) -> Result<(DedicatedConnection, Replies), String> {
        let node = self.node;
        let mut deadline = Instant::now() + request_timeout(&node.config());
        let mut changes = node.view.watch_changes();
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
                    match self.send_to_owner(owner, &asked, replies, unblocked.clone()).await {
                        Err(Failure::Unknown(why)) if writes => {
                            return Err(retry::unknown_outcome_error(&why));
                        }
                        Err(Failure::Rejected(why)) => return Err(format!("PROXYERR cluster-proxy: {why}")),
                        Err(Failure::NotSent(why) | Failure::Unknown(why)) => {
                            (target, hops) = (Target::default(), 0);
                            format!("UNREACHABLE cluster-proxy: the owner cannot be reached: {why}")
                        }
                        Ok((connection, replies)) => {
                            // The request may have blocked for a long time before the slot moved.
                            deadline += waited.elapsed();
                            target = match replies.redirect(replies.len() - 1, 1) {
                                None => return Ok((connection, replies)),
                                Some((_, RedirectKind::Moved(to))) => Target { to: Some(to), asking: false },
                                Some((_, RedirectKind::Ask(to))) => Target { to: Some(to), asking: true },
                                Some((_, RedirectKind::Later | RedirectKind::Stuck)) => Target::default(),
                            };
                            hops = if target.to.is_some() { hops + 1 } else { 0 };
                            pool::release(connection);
                            retry::error_text(replies.last())
                        }
                    }
                }
            };
            if Instant::now() >= deadline {
                return Err(why);
            }
            if !(1..=2).contains(&hops) {
                wait_before_retry(&mut changes, deadline).await;
            }
        }
    }

    /// Sends the request to one node over a dedicated connection. If the client is unblocked locally, it is
    /// also unblocked on that node.
    async fn send_to_owner(
        &self,
        owner: SocketAddr,
        request: &[u8],
        replies: usize,
        unblocked: Shared<oneshot::Receiver<bool>>,
    ) -> Result<(DedicatedConnection, Replies), Failure> {
        let mut connection = DedicatedConnection::open(self.node, owner, self.mode).await?;
        let id = connection.id;
        let answer = {
            let mut asked = Box::pin(connection.send_request(self.node, request, replies, None));
            tokio::select! {
                biased;
                answer = &mut asked => answer,
                Ok(with_error) = unblocked => loop {
                    // This uses another connection, so it has no effect if it overtakes the request.
                    self.unblock(owner, id, with_error).await;
                    if let Ok(answer) = time::timeout(UNBLOCK_INTERVAL, &mut asked).await {
                        break answer;
                    }
                },
            }
        };
        answer.map(|replies| (connection, replies))
    }

    async fn unblock(&self, owner: SocketAddr, id: i64, with_error: bool) {
        let mut request = Vec::new();
        let how = if with_error { "ERROR" } else { "TIMEOUT" };
        write::request(&mut request, &["CLIENT", "UNBLOCK", &id.to_string(), how]);
        let timeout = request_timeout(&self.node.config());
        let request = LinkRequest { bytes: request.into(), replies: 1, timeout, only_on: None };
        let link = pool::shared_link(self.node, owner, self.mode, self.origin);
        // If this message is lost, the client stays blocked. That only happens when the slot owner is down,
        // which is detected separately.
        let _sent = link.send(request, Instant::now() + timeout).await;
    }
}
