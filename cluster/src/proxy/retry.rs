//! Sends a batch and retries any rejected parts until every part has a reply.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures_util::future::join_all;
use rustidocs_runtime::client::connection::{Failure, LinkRequest, RequestResult};
use rustidocs_runtime::time::{Duration, Instant};
use shared::resp::write;
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::batch::{ForwardBatch, ForwardOutcome, Hop};
use super::redirect_kind::RedirectKind;
use super::replies::Replies;
use super::{count_forwarded, pool, request_timeout, wait_before_retry};
use crate::node::Node;
use crate::topology::view::{Owners, SlotOwner};

/// A group of batch parts that are sent together to the same slot owner.
struct Group {
    to: SocketAddr,
    bytes: Vec<u8>,
    replies: usize,
    /// The parts, each with the index of its first reply.
    parts: Vec<(usize, usize)>,
    writes: bool,
}

/// The result of sending all pending parts once.
#[derive(Default)]
struct Attempt {
    answered: bool,
    /// True if a node replied that the request should be retried later.
    again: bool,
}

impl ForwardBatch {
    /// Sends the batch, retrying until every part has a reply or the timeout expires. Then interleaves the
    /// forwarded replies with the local replies.
    pub async fn run(mut self, node: Arc<Node>, own: Vec<u8>) -> ForwardOutcome {
        count_forwarded(&node, self.len());
        let timeout = request_timeout(&node.config());
        let mut deadline = Instant::now() + timeout;
        let mut changes = node.view.watch_changes();
        let mut wrote = Vec::new();
        let mut attempts = 0;
        loop {
            changes.mark_unchanged();
            let groups = self.group_by_owner(&node.view.owners(), attempts > 0);
            let attempt = self.attempt(&node, groups, (timeout, deadline), &mut wrote).await;
            let pending = self.len();
            if pending == 0 {
                break;
            }
            attempts += 1;
            node.proxy.again.fetch_add(pending as u64, Ordering::Relaxed);
            if attempt.answered {
                deadline = Instant::now() + timeout;
            } else if Instant::now() >= deadline {
                self.fail_unanswered();
                break;
            }
            if attempt.again || !attempt.answered && attempts > 1 {
                wait_before_retry(&mut changes, deadline).await;
            }
        }
        self.into_outcome(&own, wrote)
    }

    /// Groups the pending parts by slot owner. Parts for the same slot are sent to the same node, in order,
    /// and are never queued behind a part that must be sent on its own.
    fn group_by_owner(&mut self, owners: &Owners, again: bool) -> Vec<Group> {
        let mut groups: Vec<Group> = Vec::new();
        let mut blocked = SlotSet::new();
        let mut moved: BTreeMap<u16, SocketAddr> = BTreeMap::new();
        for (index, part) in self.parts.iter_mut().enumerate().filter(|(_, part)| part.reply.is_none()) {
            let slot = part.slot;
            if again && blocked.contains(slot) {
                continue;
            }
            let (mut to, mut asking) = (moved.get(&slot.number()).copied(), false);
            match part.hop.take() {
                None => {}
                Some(Hop::Moved(address)) => to = Some(*moved.entry(slot.number()).or_insert(address)),
                Some(Hop::Ask(address)) => {
                    (to, asking) = (Some(address), true);
                    blocked.insert(slot);
                }
                Some(Hop::Alone) => {
                    blocked.insert(slot);
                }
            }
            let Some(to) = to.or_else(|| owner(owners, slot, self.origin.own)) else {
                "CLUSTERDOWN Hash slot not served".clone_into(&mut part.why);
                blocked.insert(slot);
                continue;
            };
            let place = groups.iter().position(|group| group.to == to).unwrap_or_else(|| {
                groups.push(Group { to, bytes: Vec::new(), replies: 0, parts: Vec::new(), writes: false });
                groups.len() - 1
            });
            let group = &mut groups[place];
            if asking {
                write::request(&mut group.bytes, &["ASKING"]);
                group.replies += 1;
            }
            group.bytes.extend_from_slice(&self.requests[part.bytes.clone()]);
            group.parts.push((index, group.replies));
            group.replies += part.replies;
            group.writes |= part.writes;
        }
        groups
    }

    /// Sends all groups concurrently and handles their replies.
    async fn attempt(
        &mut self,
        node: &Arc<Node>,
        mut groups: Vec<Group>,
        (timeout, deadline): (Duration, Instant),
        wrote: &mut Vec<(SocketAddr, Arc<str>)>,
    ) -> Attempt {
        let sent = groups.iter_mut().map(|group| {
            let link = pool::shared_link(node, group.to, self.mode, self.origin);
            let bytes = std::mem::take(&mut group.bytes).into();
            let request = LinkRequest { bytes, replies: group.replies, timeout, only_on: None };
            async move { link.queue(request, deadline).await?.await }
        });
        let answers = join_all(sent).await;
        let mut attempt = Attempt { again: groups.is_empty(), ..Attempt::default() };
        for (group, answer) in groups.iter().zip(answers) {
            self.handle_replies(group, answer, &mut attempt, wrote);
        }
        attempt
    }

    fn handle_replies(
        &mut self,
        group: &Group,
        answer: RequestResult<Replies>,
        attempt: &mut Attempt,
        wrote: &mut Vec<(SocketAddr, Arc<str>)>,
    ) {
        match answer {
            Ok(reply) => {
                let replies = reply.values;
                let mut has_written = false;
                for &(part, first) in &group.parts {
                    let count = self.parts[part].replies;
                    // Errors nested in an EXEC reply are transaction results, not redirects.
                    match replies.redirect(first, count) {
                        None => {
                            has_written |= self.parts[part].writes;
                            attempt.answered = true;
                            self.set_reply(part, replies.get(first + count - 1));
                        }
                        Some((index, kind)) => self.handle_redirect(part, kind, replies.get(index), attempt),
                    }
                }
                if has_written {
                    wrote.push((group.to, replies.token));
                }
            }
            Err(Failure::NotSent(why)) => self.handle_unsent(group, &why, attempt),
            // Reads are safe to retry.
            Err(Failure::Unknown(why)) if !group.writes => self.handle_unsent(group, &why, attempt),
            Err(Failure::Rejected(why)) => {
                self.fail_group(group, &format!("PROXYERR cluster-proxy: {why}"), attempt)
            }
            Err(Failure::Unknown(why)) => self.fail_group(group, &unknown_outcome_error(&why), attempt),
        }
    }

    fn handle_redirect(&mut self, part: usize, kind: RedirectKind, reply: &[u8], attempt: &mut Attempt) {
        let part = &mut self.parts[part];
        part.why = error_text(reply);
        part.hop = match kind {
            RedirectKind::Moved(to) => Some(Hop::Moved(to)),
            RedirectKind::Ask(to) => Some(Hop::Ask(to)),
            RedirectKind::Stuck => None,
            RedirectKind::Later => {
                attempt.again = true;
                Some(Hop::Alone)
            }
        };
    }

    fn handle_unsent(&mut self, group: &Group, why: &str, attempt: &mut Attempt) {
        attempt.again = true;
        for (part, _) in &group.parts {
            self.parts[*part].why = format!("UNREACHABLE cluster-proxy: the owner cannot be reached: {why}");
        }
    }

    fn fail_group(&mut self, group: &Group, error: &str, attempt: &mut Attempt) {
        attempt.answered = true;
        let mut reply = Vec::new();
        write::error(&mut reply, error);
        group.parts.iter().for_each(|(part, _)| self.set_reply(*part, &reply));
    }

    /// Handles a timeout by setting an error reply for each part that is still pending.
    fn fail_unanswered(&mut self) {
        for index in 0..self.parts.len() {
            if self.parts[index].reply.is_none() {
                let mut reply = Vec::new();
                write::error(&mut reply, &self.parts[index].why);
                self.set_reply(index, &reply);
            }
        }
    }
}

/// The address of a slot's owner.
pub(super) fn owner(owners: &Owners, slot: Slot, own: SocketAddr) -> Option<SocketAddr> {
    match owners.for_slot(slot) {
        SlotOwner::Me => Some(own),
        SlotOwner::At(address) => Some(address),
        SlotOwner::Unknown => None,
    }
}

/// Returns the error for a write that was sent but received no reply.
pub(super) fn unknown_outcome_error(why: &str) -> String {
    format!(
        "UNCONFIRMED cluster-proxy: the outcome is unknown; the command may have run or may still run: {why}"
    )
}

/// The text of an error reply.
pub(super) fn error_text(reply: &[u8]) -> String {
    String::from_utf8_lossy(reply).trim_start_matches('-').trim_end().to_owned()
}
