//! Routes commands to the node that serves their slot, like a cluster client.

use std::collections::BTreeMap;
use std::time::Duration;

use shared::resp::value::Value;
use shared::slot::Slot;
use tokio::time::sleep;

use crate::link::{NoReply, NodeConnection};

/// Timeout for a reply.
const TIMEOUT: Duration = Duration::from_millis(1_500);
/// Timeout for connecting.
const CONNECT: Duration = Duration::from_millis(300);
/// Backoff for a client that cannot make progress.
const REST: Duration = Duration::from_millis(30);

/// Result of a request.
#[derive(Debug)]
pub(crate) enum RequestOutcome {
    /// The reply and its connection id.
    Answered(Value, u64),
    /// The node rejected the request without executing it.
    Refused,
    /// There was no reply, so the result is unknown.
    Unknown,
}

/// A cluster client with at most one connection to each node.
pub(crate) struct Router {
    /// Known nodes: hostnames, or addresses from `MOVED`.
    hosts: Vec<String>,
    owners: BTreeMap<u16, String>,
    links: BTreeMap<String, (NodeConnection, u64)>,
    opened: u64,
    /// First command on each connection.
    greeting: Vec<&'static str>,
    next: usize,
}

impl Router {
    pub(crate) fn new(hosts: Vec<String>, greeting: Vec<&'static str>) -> Router {
        let (owners, links) = (BTreeMap::new(), BTreeMap::new());
        Router { hosts, owners, links, opened: 0, greeting, next: 0 }
    }

    /// Id of the connection to a slot's owner, if any.
    pub(crate) fn connection(&self, slot: Slot) -> Option<u64> {
        let owner = self.owners.get(&slot.number())?;
        self.links.get(owner).map(|(_, number)| *number)
    }

    /// Sends a command to the owner of the slot. Follows redirects, because a redirected command was not
    /// executed.
    pub(crate) async fn request(&mut self, slot: Slot, argv: &[&str]) -> RequestOutcome {
        for _ in 0..4 {
            let host = self.owner(slot);
            let Some((link, number)) = self.link(&host).await else {
                self.owners.remove(&slot.number());
                sleep(REST).await;
                continue;
            };
            let answer = link.request(argv, TIMEOUT).await;
            match answer {
                Err(NoReply) => {
                    self.links.remove(&host);
                    self.owners.remove(&slot.number());
                    return RequestOutcome::Unknown;
                }
                Ok(Value::Error(error)) if error.code() == "MOVED" => {
                    let to = error.detail().split(' ').nth(1).and_then(|to| to.rsplit_once(':'));
                    match to {
                        Some((ip, _)) => self.owners.insert(slot.number(), ip.to_owned()),
                        None => self.owners.remove(&slot.number()),
                    };
                }
                Ok(Value::Error(error)) if error.code() == "ASK" => {
                    let to = error.detail().split(' ').nth(1).and_then(|to| to.rsplit_once(':'));
                    let Some((ip, _)) = to else { return RequestOutcome::Refused };
                    return self.request_asking(ip, argv).await;
                }
                Ok(Value::Error(_)) => {
                    self.owners.remove(&slot.number());
                    sleep(REST).await;
                    return RequestOutcome::Refused;
                }
                Ok(value) => return RequestOutcome::Answered(value, number),
            }
        }
        RequestOutcome::Refused
    }

    /// Sends a command, preceded by `ASKING`, to a node that is importing the slot.
    async fn request_asking(&mut self, host: &str, argv: &[&str]) -> RequestOutcome {
        let Some((link, number)) = self.link(host).await else { return RequestOutcome::Refused };
        let asking = link.request(&["ASKING"], TIMEOUT).await;
        let answer = match asking {
            Ok(Value::Error(_)) => return RequestOutcome::Refused,
            Ok(_) => link.request(argv, TIMEOUT).await,
            // The command was not sent.
            Err(NoReply) => {
                self.links.remove(host);
                return RequestOutcome::Refused;
            }
        };
        match answer {
            Err(NoReply) => {
                self.links.remove(host);
                RequestOutcome::Unknown
            }
            Ok(Value::Error(_)) => RequestOutcome::Refused,
            Ok(value) => RequestOutcome::Answered(value, number),
        }
    }

    /// Returns the cached owner of a slot. If the owner is unknown, any node can be used because it will
    /// redirect the command.
    fn owner(&mut self, slot: Slot) -> String {
        if let Some(owner) = self.owners.get(&slot.number()) {
            return owner.clone();
        }
        self.next += 1;
        let host = self.hosts[self.next % self.hosts.len()].clone();
        self.owners.insert(slot.number(), host.clone());
        host
    }

    async fn link(&mut self, host: &str) -> Option<(&mut NodeConnection, u64)> {
        if !self.links.contains_key(host) {
            let mut link = NodeConnection::open(host, CONNECT).await.ok()?;
            if !self.greeting.is_empty() {
                let answer = link.request(&self.greeting, TIMEOUT).await.ok()?;
                if matches!(answer, Value::Error(_)) {
                    return None;
                }
            }
            self.opened += 1;
            self.links.insert(host.to_owned(), (link, self.opened));
        }
        self.links.get_mut(host).map(|(link, number)| (link, *number))
    }
}
