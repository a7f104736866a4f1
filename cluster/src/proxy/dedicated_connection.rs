//! A dedicated connection to a slot owner, reserved for one client while that client is blocked on keys or
//! watching them.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use rustidocs_runtime::client::connection::{Failure, Replies as _, RespConnection};
use rustidocs_runtime::time::{self, Instant};
use shared::limits::PROXY_DEDICATED_MAX;
use tokio::io::AsyncWriteExt;

use super::mode::SessionMode;
use super::replies::Replies;
use super::{owner, pool};
use crate::node::Node;

/// A connection reserved for one client.
pub struct DedicatedConnection {
    connection: RespConnection,
    address: SocketAddr,
    mode: SessionMode,
    /// This connection's client ID on the remote node.
    pub(super) id: i64,
    /// An empty reply set, used as a template.
    none: Replies,
    _permit: Permit,
}

/// A permit that limits the number of dedicated connections.
struct Permit(Arc<AtomicUsize>);

impl Permit {
    fn try_acquire(count: &Arc<AtomicUsize>) -> Option<Permit> {
        let one_more = |count: usize| (count < PROXY_DEDICATED_MAX).then_some(count + 1);
        count.try_update(Ordering::Relaxed, Ordering::Relaxed, one_more).ok()?;
        Some(Permit(Arc::clone(count)))
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl DedicatedConnection {
    /// Returns a connection to the owner, reusing an idle one if possible.
    pub(super) async fn open(
        node: &Node,
        address: SocketAddr,
        mode: SessionMode,
    ) -> Result<DedicatedConnection, Failure> {
        if let Some(unused) = pool::take_idle(address, mode) {
            return Ok(unused);
        }
        let permit = Permit::try_acquire(&node.proxy.dedicated).ok_or_else(|| {
            Failure::NotSent("too many clients need a dedicated connection to a slot owner".to_owned())
        })?;
        let (connection, none, id) = owner::connect(node, address, mode, false).await?;
        Ok(DedicatedConnection { connection, address, mode, id, none, _permit: permit })
    }

    /// True if the connection is to the given node and uses the given session mode.
    pub(super) fn matches(&self, address: SocketAddr, mode: SessionMode) -> bool {
        self.address == address && self.mode == mode
    }

    /// Returns the address of the remote node.
    pub(super) fn address(&self) -> SocketAddr {
        self.address
    }

    /// True if the remote node has neither closed the connection nor sent any data.
    pub(super) fn is_idle(&self) -> bool {
        self.connection.is_idle()
    }

    /// Switches the connection to a session mode. Returns `None` if the remote node does not confirm the
    /// switch in time. This is needed because a client may change its settings after WATCH.
    pub(super) async fn switch_mode(
        mut self,
        node: &Node,
        mode: SessionMode,
        deadline: Instant,
    ) -> Option<DedicatedConnection> {
        let mut request = Vec::new();
        let count = mode.write_requests(Some(self.mode), &mut request);
        if count == 0 {
            return Some(self);
        }

        self.connection.decoder.set_protocol(mode.protocol);
        let replies = self.send_request(node, &request, count, Some(deadline)).await.ok()?;
        if (0..count).any(|index| replies.get(index).starts_with(b"-")) {
            return None;
        }
        self.mode = mode;
        Some(self)
    }

    /// Sends requests and waits for the replies until the deadline. If there is no deadline, waits for as
    /// long as the remote node owns any slots.
    pub(super) async fn send_request(
        &mut self,
        node: &Node,
        request: &[u8],
        replies: usize,
        deadline: Option<Instant>,
    ) -> Result<Replies, Failure> {
        let address = self.address;
        if !self.is_idle() {
            return Err(Failure::NotSent(format!("{address}: the connection was lost")));
        }
        let late = async {
            match deadline {
                Some(deadline) => time::sleep_until(deadline).await,
                None => std::future::pending().await,
            }
        };
        let why = tokio::select! {
            biased;
            answered = self.exchange(request, replies) => match answered {
                Ok(replies) => return Ok(replies),
                Err(error) => error.to_string(),
            },
            () = late => "the slot owner is not responding".to_owned(),
            why = owner::wait_until_slots_lost(node, address) => why,
        };
        Err(Failure::Unknown(format!("{address}: {why}")))
    }

    async fn exchange(&mut self, request: &[u8], replies: usize) -> std::io::Result<Replies> {
        let connection = &mut self.connection;
        connection.stream.write_all(request).await?;
        let mut got = self.none.clone();
        while got.len() < replies {
            let length = connection.wait_for_reply().await?;
            got.take(connection, length)?;
        }
        Ok(got)
    }
}
