//! WAIT and WAITAOF for a client whose writes were forwarded.
//!
//! Each owner that ran some of the writes is asked, and the lowest count is the answer. An owner gives a
//! token when a connection is opened. With this token, another connection can ask it about all its writes
//! until now, which include the client's. (The question may take long, so it needs a connection of its own.)
//!
//! If the owner was restarted or demoted since, it says so. The client then gets the error that the state of
//! its earlier writes is not known. This happens once; after that, only later writes count.

use std::net::SocketAddr;
use std::sync::Arc;

use futures_util::future::join_all;
use rustidocs_runtime::client::connection::Failure;
use rustidocs_runtime::time::{Duration, Instant};
use shared::resp::write;

use super::dedicated_connection::DedicatedConnection;
use super::dedicated_request::Done;
use super::mode::Mode;
use super::retry::error_text;
use super::{pool, request_timeout};
use crate::node::Node;

/// The owners that ran a client's writes. Each has the token of the connection that the writes went over.
#[derive(Debug, Default)]
pub struct Written {
    owners: Vec<(SocketAddr, Arc<str>)>,
    /// True if there were owners that cannot be asked any more.
    lost: bool,
}

impl Written {
    /// Records that an owner ran a write.
    pub fn note(&mut self, owner: SocketAddr, token: Arc<str>) {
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
pub struct Claims {
    /// The request.
    pub request: Vec<u8>,
    /// Its own timeout; `None` for no end.
    pub timeout: Option<Duration>,
    /// Number of counts in its reply: 1 for WAIT, 2 for WAITAOF.
    pub counts: usize,
    /// The owners to ask.
    pub owners: Vec<(SocketAddr, Arc<str>)>,
    /// True if there are owners that cannot be asked.
    pub lost: bool,
}

impl Claims {
    /// A request about all writes of a client, on this node (`own`) and on others.
    pub fn new(
        request: Vec<u8>,
        timeout: Option<Duration>,
        counts: usize,
        written: &Written,
        own: Option<(SocketAddr, Arc<str>)>,
    ) -> Claims {
        let owners = written.owners.iter().cloned().chain(own).collect();
        Claims { request, timeout, counts, owners, lost: written.lost }
    }

    /// Asks all owners at once.
    pub(super) async fn run(self, node: &Arc<Node>, mode: Mode) -> Done {
        let asked = self.owners.iter().map(|(owner, token)| self.ask(node, mode, *owner, token));
        let answers = join_all(asked).await;
        let mut least = vec![i64::MAX; self.counts];
        let mut error = self.lost.then(|| not_known("the connection that carried them was lost"));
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
        Done { reply, forget, ..Done::default() }
    }

    async fn ask(
        &self,
        node: &Arc<Node>,
        mode: Mode,
        owner: SocketAddr,
        token: &str,
    ) -> Result<Vec<i64>, Refusal> {
        let lost = |failure: Failure| Refusal { error: not_known(&failure.words()), not_known: true };
        let mut connection = DedicatedConnection::open(node, owner, mode).await.map_err(lost)?;
        let mut request = Vec::new();
        write::request(&mut request, &["CLIENT", "PROXY", "CLAIM", token]);
        request.extend_from_slice(&self.request);
        let deadline = self.timeout.map(|timeout| Instant::now() + timeout + request_timeout(&node.config()));
        let replies = connection.ask(node, &request, 2, deadline).await.map_err(lost)?;
        let (claimed, answer) = (replies.get(0), replies.get(1));
        let error = |reply: &[u8]| reply.starts_with(b"-").then(|| error_text(reply));
        let counts = match (error(claimed), error(answer)) {
            (Some(error), _) => Err(Refusal { error, not_known: true }),
            (None, Some(error)) => Err(Refusal { error, not_known: false }),
            (None, None) => counts(answer, self.counts).ok_or_else(|| Refusal {
                error: "ERR cluster-proxy: an owner's reply has not the shape that was expected".to_owned(),
                not_known: false,
            }),
        };
        pool::keep(connection);
        counts
    }
}

/// The reason why an owner gives no count.
struct Refusal {
    error: String,
    /// True if its earlier writes may be lost.
    not_known: bool,
}

fn not_known(why: &str) -> String {
    format!("ERR cluster-proxy: what became of earlier writes is not known: {why}")
}

/// The counts in a reply, which is an integer or an array of integers.
fn counts(reply: &[u8], count: usize) -> Option<Vec<i64>> {
    let text = std::str::from_utf8(reply).ok()?;
    let numbers = text.split("\r\n").filter_map(|line| line.strip_prefix(':')?.parse().ok());
    let numbers: Vec<i64> = numbers.collect();
    (numbers.len() == count).then_some(numbers)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_owner_that_was_started_anew_is_not_asked_about_what_it_wrote_before() {
        let (here, there) = ("127.0.0.1:1".parse().unwrap(), "127.0.0.1:2".parse().unwrap());
        let mut written = Written::default();
        written.note(here, "a-1".into());
        written.note(there, "b-1".into());
        written.note(here, "a-1".into());
        assert!(!written.lost && written.owners.len() == 2);
        written.note(there, "c-1".into());
        assert!(written.lost);
        assert_eq!(written.owners[1].1.as_ref(), "c-1");
    }

    #[test]
    fn counts_are_read_from_both_shapes() {
        assert_eq!(counts(b":3\r\n", 1), Some(vec![3]));
        assert_eq!(counts(b"*2\r\n:1\r\n:0\r\n", 2), Some(vec![1, 0]));
        assert_eq!(counts(b"+OK\r\n", 1), None);
    }
}
