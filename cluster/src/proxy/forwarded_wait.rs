//! WAIT and WAITAOF for a client whose writes were forwarded.
//!
//! Queries every node that executed any of the writes and returns the lowest count. Each node issues a token
//! when a connection opens. With that token, another connection can query the status of all writes on the
//! node so far, including the client's. (The query can be slow, so it needs a dedicated connection.)
//!
//! If a node reports that it has since restarted or been demoted, the client receives an error saying that
//! the state of its earlier writes is unknown. The error is returned only once; after that, only later writes
//! are considered.

use std::net::SocketAddr;
use std::sync::Arc;

use futures_util::future::join_all;
use rustidocs_runtime::client::connection::Failure;
use rustidocs_runtime::time::{Duration, Instant};
use shared::resp::write;

use super::dedicated_connection::DedicatedConnection;
use super::dedicated_request::DedicatedOutcome;
use super::mode::SessionMode;
use super::replies::parse_integers;
use super::retry::error_text;
use super::{pool, request_timeout};
use crate::node::Node;

/// The nodes that executed a client's writes, each with the token of the connection that was used.
#[derive(Debug, Default)]
pub struct ForwardedWrites {
    owners: Vec<(SocketAddr, Arc<str>)>,
    /// True if some of the nodes that executed writes can no longer be queried.
    lost: bool,
}

impl ForwardedWrites {
    /// Records that a remote node executed a write.
    pub fn record(&mut self, owner: SocketAddr, token: Arc<str>) {
        match self.owners.iter_mut().find(|(known, _)| *known == owner) {
            None => self.owners.push((owner, token)),
            Some((_, known)) if *known == token => {}
            Some((_, known)) => {
                self.lost = true;
                *known = token;
            }
        }
    }

    /// True if no write was forwarded.
    pub fn is_empty(&self) -> bool {
        self.owners.is_empty()
    }
}

/// A WAIT or WAITAOF for a client whose writes were forwarded.
pub struct ForwardedWait {
    /// The request.
    pub request: Vec<u8>,
    /// The request's timeout; `None` waits forever.
    pub timeout: Option<Duration>,
    /// Number of integers in the reply: 1 for WAIT, 2 for WAITAOF.
    pub counts: usize,
    /// The slot owners to query.
    pub owners: Vec<(SocketAddr, Arc<str>)>,
    /// True if some of the slot owners cannot be queried.
    pub lost: bool,
}

impl ForwardedWait {
    /// Creates a request covering all of a client's writes, local (`own`) and remote.
    pub fn new(
        request: Vec<u8>,
        timeout: Option<Duration>,
        counts: usize,
        written: &ForwardedWrites,
        own: Option<(SocketAddr, Arc<str>)>,
    ) -> ForwardedWait {
        let owners = written.owners.iter().cloned().chain(own).collect();
        ForwardedWait { request, timeout, counts, owners, lost: written.lost }
    }

    /// Queries all of the slot owners concurrently.
    pub(super) async fn run(self, node: &Arc<Node>, mode: SessionMode) -> DedicatedOutcome {
        let asked = self.owners.iter().map(|(owner, token)| self.query_owner(node, mode, *owner, token));
        let answers = join_all(asked).await;
        let mut least = vec![i64::MAX; self.counts];
        let mut error = self.lost.then(|| unknown_state_error("the forwarding connection was lost"));
        let mut forget = self.lost;
        for answer in answers {
            match answer {
                Err(refusal) => {
                    forget |= refusal.not_known;
                    error = error.or(Some(refusal.error));
                }
                Ok(counts) => {
                    least.iter_mut().zip(counts).for_each(|(least, count)| *least = count.min(*least));
                }
            }
        }
        let mut reply = Vec::new();
        match (error, &least[..]) {
            (Some(error), _) => write::error(&mut reply, &error),
            (None, [count]) => write::integer(&mut reply, *count),
            (None, counts) => {
                write::array(&mut reply, counts.len());
                counts.iter().for_each(|count| write::integer(&mut reply, *count));
            }
        }
        DedicatedOutcome { reply, forget, ..DedicatedOutcome::default() }
    }

    async fn query_owner(
        &self,
        node: &Arc<Node>,
        mode: SessionMode,
        owner: SocketAddr,
        token: &str,
    ) -> Result<Vec<i64>, QueryError> {
        let lost =
            |failure: Failure| QueryError { error: unknown_state_error(&failure.message()), not_known: true };
        let mut connection = DedicatedConnection::open(node, owner, mode).await.map_err(lost)?;
        let mut request = Vec::new();
        write::request(&mut request, &["CLIENT", "PROXY", "CLAIM", token]);
        request.extend_from_slice(&self.request);
        let deadline = self.timeout.map(|timeout| Instant::now() + timeout + request_timeout(&node.config()));
        let replies = connection.send_request(node, &request, 2, deadline).await.map_err(lost)?;
        let (claimed, answer) = (replies.get(0), replies.get(1));
        let error = |reply: &[u8]| reply.starts_with(b"-").then(|| error_text(reply));
        let counts = match (error(claimed), error(answer)) {
            (Some(error), _) => Err(QueryError { error, not_known: true }),
            (None, Some(error)) => Err(QueryError { error, not_known: false }),
            (None, None) => parse_counts(answer, self.counts).ok_or_else(|| QueryError {
                error: "PROXYERR cluster-proxy: unexpected reply format from the slot owner".to_owned(),
                not_known: false,
            }),
        };
        pool::release(connection);
        counts
    }
}

/// The reason a slot owner did not return a count.
struct QueryError {
    error: String,
    /// True if earlier writes on that node may have been lost.
    not_known: bool,
}

fn unknown_state_error(why: &str) -> String {
    format!("UNCONFIRMED cluster-proxy: the outcome of earlier writes is unknown: {why}")
}

/// Parses the counts from an integer or integer array reply.
fn parse_counts(reply: &[u8], count: usize) -> Option<Vec<i64>> {
    parse_integers(reply).filter(|numbers| numbers.len() == count)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wait_is_not_forwarded_to_a_slot_owner_that_has_restarted() {
        let (here, there) = ("127.0.0.1:1".parse().unwrap(), "127.0.0.1:2".parse().unwrap());
        let mut written = ForwardedWrites::default();
        written.record(here, "a-1".into());
        written.record(there, "b-1".into());
        written.record(here, "a-1".into());
        assert!(!written.lost && written.owners.len() == 2);
        written.record(there, "c-1".into());
        assert!(written.lost);
        assert_eq!(written.owners[1].1.as_ref(), "c-1");
    }

    #[test]
    fn parses_counts_from_integer_and_array_replies() {
        assert_eq!(parse_counts(b":3\r\n", 1), Some(vec![3]));
        assert_eq!(parse_counts(b"*2\r\n:1\r\n:0\r\n", 2), Some(vec![1, 0]));
        assert_eq!(parse_counts(b"+OK\r\n", 1), None);
    }
}
