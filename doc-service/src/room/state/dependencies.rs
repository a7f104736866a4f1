//! Handles updates with missing dependencies: applies what can be applied, [holds](crate::room::held) the
//! rest, and publishes it once its dependencies arrive (`docs/decisions/update-validation.md`).

use bytes::Bytes;
use rustidocs_document::update::parser::Id;
use rustidocs_document::update::ready::split_ready;
use rustidocs_document::{DocumentKind, UpdateValidationError, validate};
use rustidocs_runtime::time::Instant;
use shared::limits::{PIECE_BYTES, UPDATE_CLIENTS_MAX};
use shared::protocol::StateVector;

use super::{Effects, Publication, Room};
use crate::room::held::{HeldEdit, HoldOutcome, Sender};
use crate::room::participants::{ClockGap, ParticipantId};
use crate::room::request::ValidatedEdit;
use crate::room::writes::EditSource;
use crate::runtime::outbox::CloseReason;

/// Total size of the held edits that are tried in one step, in bytes. The others follow in later steps, so
/// that typing does not wait for them.
const RELEASE_BYTES_MAX: usize = 4 * PIECE_BYTES;

/// The least that a held edit counts toward [`RELEASE_BYTES_MAX`].
const RELEASE_BYTES_MIN: usize = 1024;

/// The message that an update arrived in.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Arrival {
    /// An edit, which its sender expects to be saved.
    Edit,
    /// A reply to sync step 1. It contains everything that the client has applied, so the part that cannot be
    /// applied is pending in the client as well. That part is not in the client's document.
    Reply,
}

/// The result of applying what can be applied of an update.
struct PartialApply {
    /// The changes to publish.
    delta: Option<Vec<u8>>,
    rest: Bytes,
    /// The edits that `rest` waits for. Empty if everything was applied.
    missing: Vec<Id>,
}

impl Room {
    /// Handles a client's update that has missing dependencies. `edits_before` is the number of the client's
    /// edits that were applied before it.
    pub(super) fn apply_incomplete(
        &mut self,
        from: ParticipantId,
        edit: ValidatedEdit,
        arrival: Arrival,
        edits_before: u64,
        now: Instant,
        out: &mut Effects,
    ) {
        let Some(author) = self.participants.get_mut(from) else { return };
        let authorship = &author.authorship;
        let sender =
            Sender { participant: from, author: authorship.encoded.clone(), is_guest: authorship.is_guest() };
        // Half of a spreadsheet edit would clear a cell without writing its new value.
        let is_atomic = arrival == Arrival::Edit && self.document.kind() == DocumentKind::Sheet;
        let PartialApply { delta, rest, missing } = match self.apply_ready(&edit.update, is_atomic) {
            Ok(applied) => applied,
            Err(bad) => return self.reject(from, &bad, out),
        };

        let required = match arrival {
            Arrival::Edit => required_clocks(&rest),
            // The client may have replied to a state vector from before the reload.
            Arrival::Reply => {
                let lost = missing.iter().filter(|id| id.clock < self.before_reload.clock(id.client));
                lost.map(|id| (id.client, id.clock + 1)).collect()
            }
        };
        if !required.is_empty() {
            self.record_gap(from, &required, edits_before, now, out);
        }
        if self.hold(HeldEdit { update: rest, missing, sender, is_atomic }) && arrival == Arrival::Reply {
            // The dependencies may have been missed on the channel.
            out.read_log = true;
        }
        if delta.is_some() || arrival == Arrival::Reply {
            self.publish_new_part(from, delta, edit.saves, now, out);
        }
    }

    /// Publishes the held edits whose dependencies have arrived, and resumes save confirmations for their
    /// senders. The room's driver calls this after every event.
    pub fn release_held(&mut self, now: Instant, out: &mut Effects) {
        if self.document.is_broken() {
            return;
        }
        if std::mem::take(&mut self.has_read_log) {
            self.publish_ready_parts_of_log(now, out);
        }

        let mut bytes = 0;
        while bytes < RELEASE_BYTES_MAX
            && let Some(edit) = self.held.take_ready(|client| self.document.clock(client))
        {
            bytes += edit.update.len().max(RELEASE_BYTES_MIN);
            let sender = edit.sender.participant;
            if let Err(reason) = self.release(edit, now, out) {
                self.participants.close(sender, reason);
                self.participants.require_replies();
                out.broken |= self.document.is_broken();
            }
        }

        self.is_releasing = bytes >= RELEASE_BYTES_MAX;
        if self.awaits_client && !self.is_releasing {
            for (id, saves) in self.participants.take_closed_gaps(|client| self.document.clock(client)) {
                self.publish_new_part(id, None, saves, now, out);
            }
        }
    }

    fn release(&mut self, edit: HeldEdit, now: Instant, out: &mut Effects) -> Result<(), CloseReason> {
        self.check_size(&edit.update, 0, edit.sender.is_guest, now)?;
        let applied = self.apply_ready(&edit.update, edit.is_atomic);
        let PartialApply { delta, rest, missing } =
            applied.map_err(|bad| CloseReason::Rejected(bad.to_string()))?;
        if let Some(delta) = delta {
            self.publish_released(delta, edit.sender.author.clone(), now, out);
        }
        self.hold(HeldEdit { update: rest, missing, ..edit });
        Ok(())
    }

    /// Records the source of an update from the cluster that has missing dependencies.
    ///
    /// An API write only waits for an edit that a failover has lost, and that is about to be published again.
    /// Applying a part of it in the meantime would delete a word without inserting its replacement.
    pub fn record_pending(&mut self, update: &[u8], source: &[u8]) {
        if EditSource::decode(source).revisions.is_some() {
            self.pending_writes.insert(Bytes::copy_from_slice(update));
        }
    }

    /// Publishes what can be applied of the log's pending entries, which a Redis client may have written. The
    /// entries themselves stay in the log until all their dependencies have arrived.
    fn publish_ready_parts_of_log(&mut self, now: Instant, out: &mut Effects) {
        let mut pending: Vec<Bytes> = self.document.pending_updates().map(Bytes::copy_from_slice).collect();
        self.pending_writes = pending.extract_if(.., |update| self.pending_writes.contains(update)).collect();
        if self.document.kind() == DocumentKind::Sheet {
            return;
        }
        for update in pending {
            match self.apply_ready(&update, false) {
                Ok(PartialApply { delta: Some(delta), .. }) => {
                    self.publish_released(delta, Bytes::new(), now, out);
                }
                Ok(_) => {}
                Err(bad) => self.on_bad_update(&bad, out),
            }
        }
    }

    /// Validates and applies the part of an update whose dependencies are known. An atomic update is applied
    /// either completely or not at all.
    fn apply_ready(
        &mut self,
        update: &Bytes,
        is_atomic: bool,
    ) -> Result<PartialApply, UpdateValidationError> {
        let split = split_ready(update, |client| self.document.clock(client))?;
        if is_atomic && !split.missing.is_empty() {
            return Ok(PartialApply { delta: None, rest: update.clone(), missing: split.missing });
        }
        let (_, delta) = self.document.accept_with_delta(&split.ready)?;
        Ok(PartialApply { delta, rest: split.rest.into(), missing: split.missing })
    }

    /// Holds an edit unless it is empty. Returns true if it is new.
    fn hold(&mut self, edit: HeldEdit) -> bool {
        if edit.missing.is_empty() {
            return false;
        }
        let outcome = self.held.hold(edit);
        if outcome == HoldOutcome::Overflow {
            self.participants.require_replies();
        }
        outcome == HoldOutcome::Held
    }

    fn publish_released(&mut self, delta: Vec<u8>, author: Bytes, now: Instant, out: &mut Effects) {
        let update = Bytes::from(delta);
        self.record_applied(&update);
        self.in_flight.publish(update.clone(), None, now);
        out.publish.push(Publication { update, author });
    }

    /// Stops confirming a client's edits until the document has reached the `required` clocks, and requests
    /// the missing edits.
    fn record_gap(
        &mut self,
        from: ParticipantId,
        required: &StateVector,
        edits_before: u64,
        now: Instant,
        out: &mut Effects,
    ) {
        let Some(author) = self.participants.get_mut(from) else { return };
        if let Some(gap) = &mut author.gap {
            gap.required.merge(required);
            // All missing edits must fit in one reply.
            if gap.required.len() > UPDATE_CLIENTS_MAX {
                let why = "too many clients are referenced by edits with missing dependencies";
                self.participants.close(from, CloseReason::Rejected(why.into()));
            }
            return;
        }
        let required = required.clone();
        author.gap = Some(ClockGap { edits_before, required, needs_reply: false, asked_at: now });
        self.participants.send(from, &[self.sync_step_1()]);
        self.awaits_client = true;
        out.read_log = true;
    }
}

/// Returns the clocks that a document has once a valid update is fully applied.
fn required_clocks(update: &[u8]) -> StateVector {
    let summary = validate(update).unwrap_or_default();
    let mut required = summary.state_vector();
    for (client, clock) in summary.deletes {
        required.advance(client, clock);
    }
    required
}

#[cfg(test)]
#[path = "dependencies_tests.rs"]
mod tests;
