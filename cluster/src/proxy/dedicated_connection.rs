//! A dedicated connection to an owner. It belongs to one client while that waits for keys or watches some.

use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use rustidocs_runtime::client::connection::{Connection, Failure, Replies as _};
use rustidocs_runtime::time::{self, Instant};
use shared::limits::PROXY_DEDICATED_MAX;
use shared::resp::write;
use tokio::io::AsyncWriteExt;

use super::mode::Mode;
use super::replies::Replies;
use super::{owner, pool};
use crate::keyspace::database::Database;
use crate::node::Node;

/// A connection that belongs to one client.
pub struct DedicatedConnection {
    connection: Connection,
    address: SocketAddr,
    mode: Mode,
    /// The client id of this connection on the owner.
    pub(super) id: i64,
    /// The replies to a request before the first one.
    none: Replies,
    _permit: Permit,
}

/// The permit for one dedicated connection. Their number is limited.
struct Permit(Arc<AtomicUsize>);

impl Permit {
    fn take(count: &Arc<AtomicUsize>) -> Option<Permit> {
        let one_more = |count: usize| (count < PROXY_DEDICATED_MAX).then_some(count + 1);
        count.fetch_update(Ordering::Relaxed, Ordering::Relaxed, one_more).ok()?;
        Some(Permit(Arc::clone(count)))
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

impl DedicatedConnection {
    /// Returns a connection to this owner: an unused one, or a new one.
    pub(super) async fn open(
        node: &Node,
        address: SocketAddr,
        mode: Mode,
    ) -> Result<DedicatedConnection, Failure> {
        if let Some(unused) = pool::unused(address, mode) {
            return Ok(unused);
        }
        let permit = Permit::take(&node.proxy.dedicated).ok_or_else(|| {
            Failure::NotSent("too many clients need a connection of their own to an owner".to_owned())
        })?;
        let (connection, none, id) = owner::connect(node, address, mode, false).await?;
        Ok(DedicatedConnection { connection, address, mode, id, none, _permit: permit })
    }

    /// True if it is to this owner and in this mode.
    pub(super) fn is_for(&self, address: SocketAddr, mode: Mode) -> bool {
        self.address == address && self.mode == mode
    }

    /// The owner.
    pub(super) fn address(&self) -> SocketAddr {
        self.address
    }

    /// True if the owner has neither closed it nor sent anything.
    pub(super) fn is_quiet(&self) -> bool {
        self.connection.is_quiet()
    }

    /// Returns the connection in this database, or `None` if the owner does not select it in time. A client
    /// may change its database after WATCH.
    pub(super) async fn in_database(
        mut self,
        node: &Node,
        database: Database,
        deadline: Instant,
    ) -> Option<DedicatedConnection> {
        if self.mode.database != database {
            let mut request = Vec::new();
            write::request(&mut request, &["SELECT", &database.number().to_string()]);
            let replies = self.ask(node, &request, 1, Some(deadline)).await.ok()?;
            self.mode.database = (replies.last() == b"+OK\r\n").then_some(database)?;
        }
        Some(self)
    }

    /// Sends requests, and waits for their replies until the deadline. Without a deadline, it waits until the
    /// owner owns no slots any more.
    pub(super) async fn ask(
        &mut self,
        node: &Node,
        request: &[u8],
        replies: usize,
        deadline: Option<Instant>,
    ) -> Result<Replies, Failure> {
        let address = self.address;
        if !self.is_quiet() {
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
            () = late => "the owner does not answer".to_owned(),
            why = owner::gone(node, address) => why,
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
