//! Handles edits from the room's own clients. A valid edit is applied and published. An invalid edit causes
//! its client to be disconnected.

use bytes::Bytes;
use rustidocs_document::update::Update;
use rustidocs_document::{ApplyOutcome, UpdateValidationError};
use rustidocs_runtime::time::Instant;
use shared::limits::UPDATE_CLIENTS_MAX;
use shared::protocol::{Message, StateVector};

use super::{Effects, Publication, Room, encode_message};
use crate::room::echo;
use crate::room::participants::{ClockGap, ParticipantId};
use crate::room::request::{NOTHING, ValidatedEdit};
use crate::runtime::outbox::CloseReason;

impl Room {
    /// Discards a read-only client's sync reply. If the reply contains an edit, the client is notified once.
    /// The client stays connected, because it may have made the edit while it still had write access, or
    /// received the edit from a more up-to-date room.
    ///
    /// If the reply contains no edit, the client is notified once all edits so far are saved.
    pub(super) fn discard_read_only_sync(&mut self, from: ParticipantId, update: &[u8], now: Instant) {
        let Some(reader) = self.participants.get_mut(from) else { return };
        if echo::is_already_applied(&self.document, update) {
            if reader.wants_saved {
                self.in_flight.register_save_waiter(from, StateVector::new(), reader.applied_edits(), now);
            }
        } else if !std::mem::replace(&mut reader.is_notified, true) {
            let why = CloseReason::ReadOnly.message();
            self.participants.send(from, &[encode_message(&Message::PermissionDenied(&why))]);
        }
    }

    pub(super) fn edit(&mut self, from: ParticipantId, edit: ValidatedEdit, now: Instant, out: &mut Effects) {
        let Some(author) = self.participants.get_mut(from) else { return };
        let taken_edits = author.applied_edits();
        author.sent_edits += u64::from(edit.weight_behind == 0);
        let begun = self.participants.others_pending_weight(from);
        if self.disconnect_if_rejected(from, &edit, begun, now) {
            return;
        }
        if let Some(author) = self.participants.get_mut(from) {
            author.weight_behind = edit.weight_behind;
        }
        if self.document.pending_updates().next().is_some() {
            // Pending edits that depend on this edit are published along with it.
            match self.document.accept_with_delta(&edit.update) {
                Ok((ApplyOutcome::Waits, _)) => self.record_gap(from, &edit.saves, taken_edits, now, out),
                Ok((_, delta)) => self.publish_new_part(from, delta, edit.saves, now, out),
                Err(bad) => self.reject(from, &bad, out),
            }
            return;
        }
        match self.document.accept(&edit.update) {
            Ok(ApplyOutcome::Waits) => self.record_gap(from, &edit.saves, taken_edits, now, out),
            Ok(_) => {
                // An empty edit only checks that all earlier edits are saved.
                if edit.update != NOTHING {
                    self.record_applied(&edit.update);
                }
                self.in_flight.publish(edit.update.clone(), Some(from), now);
                self.publish(from, edit.update, edit.saves, now, out);
            }
            Err(bad) => self.reject(from, &bad, out),
        }
    }

    pub(super) fn apply_offline_edits(
        &mut self,
        from: ParticipantId,
        edit: ValidatedEdit,
        now: Instant,
        out: &mut Effects,
    ) {
        let Some(author) = self.participants.get_mut(from) else { return };
        let taken_edits = author.applied_edits();
        // Several clients may resend the same edits, so other clients' pending bytes do not count here.
        if self.disconnect_if_rejected(from, &edit, 0, now) {
            return;
        }
        match self.document.accept_with_delta(&edit.update) {
            Ok((ApplyOutcome::Waits, _)) => self.record_gap(from, &edit.saves, taken_edits, now, out),
            Ok((_, delta)) => {
                let known = self.document.state_vector();
                if let Some(author) = self.participants.get_mut(from) {
                    author.gap.take_if(|gap| known.covers(&gap.untaken));
                }
                self.publish_new_part(from, delta, edit.saves, now, out);
            }
            Err(bad) => self.reject(from, &bad, out),
        }
    }

    /// Handles an edit with a missing dependency by requesting all missing edits. `taken_edits` is the number
    /// of the client's edits applied so far.
    fn record_gap(
        &mut self,
        from: ParticipantId,
        untaken: &StateVector,
        taken_edits: u64,
        now: Instant,
        out: &mut Effects,
    ) {
        let Some(author) = self.participants.get_mut(from) else { return };
        if let Some(gap) = &mut author.gap {
            gap.untaken.merge(untaken);
            // All missing edits must fit in one reply.
            if gap.untaken.iter().len() > UPDATE_CLIENTS_MAX {
                let why = "too many clients are referenced by edits with missing dependencies";
                self.participants.close(from, CloseReason::Rejected(why.into()));
            }
            return;
        }
        author.gap = Some(ClockGap { edits_before: taken_edits, untaken: untaken.clone(), asked_at: now });
        self.participants.send(from, &[self.sync_step_1()]);
        self.awaits_client = true;
        out.read_log = true;
    }

    /// Publishes only the new part of an update, because a sync step 2 message repeats every deletion in the
    /// document.
    fn publish_new_part(
        &mut self,
        from: ParticipantId,
        delta: Option<Vec<u8>>,
        saves: StateVector,
        now: Instant,
        out: &mut Effects,
    ) {
        let wants_saved = self.participants.get_mut(from).is_some_and(|author| author.wants_saved);
        let delta = delta.map(Bytes::from);
        if let Some(delta) = &delta {
            self.record_applied(delta);
        }
        if let Some(update) = delta.or(wants_saved.then_some(Bytes::from_static(NOTHING))) {
            // The update may include other clients' pending edits, so the sender needs it too.
            self.in_flight.publish(update.clone(), None, now);
            self.publish(from, update, saves, now, out);
        }
    }

    fn publish(
        &mut self,
        from: ParticipantId,
        update: Bytes,
        saves: StateVector,
        now: Instant,
        out: &mut Effects,
    ) {
        self.metrics.edits_received_total.inc();
        if let Some(author) = self.participants.get_mut(from).filter(|author| author.wants_saved) {
            self.in_flight.register_save_waiter(from, saves, author.applied_edits(), now);
        }
        let author = match self.participants.get_mut(from) {
            Some(participant) if update != NOTHING => participant.authorship.encoded.clone(),
            _ => Bytes::new(),
        };
        out.publish.push(Publication { update, author });
    }

    fn reject(&mut self, from: ParticipantId, bad: &UpdateValidationError, out: &mut Effects) {
        self.participants.close(from, CloseReason::Rejected(bad.to_string()));
        out.broken |= self.document.is_broken();
    }

    /// If the client's edit cannot be applied, disconnects the client and returns true. This happens if the
    /// document is already corrupt or would become too large. The size check includes `begun`, the number of
    /// bytes still to come from other clients' partially sent edits.
    fn disconnect_if_rejected(
        &mut self,
        from: ParticipantId,
        edit: &ValidatedEdit,
        begun: usize,
        now: Instant,
    ) -> bool {
        let (weight, inserts) = Update::measure(&edit.update).unwrap_or_default();
        let growth = weight.growth() + edit.weight_behind + begun;
        let reason = if self.document.is_broken() {
            CloseReason::reloading()
        } else {
            let is_guest = self.participants.get_mut(from).is_some_and(|author| author.authorship.is_guest());
            let only_deletes = inserts.is_empty();
            let budget = if only_deletes { Ok(()) } else { self.size.check_budget(growth, is_guest, now) };
            match budget.and_then(|()| self.size.admit(growth, only_deletes, now)) {
                // A client with no new edits can stay connected even if the document is full.
                Err(reason) if !echo::is_already_applied(&self.document, &edit.update) => reason,
                _ => return false,
            }
        };
        self.participants.close(from, reason);
        true
    }
}
