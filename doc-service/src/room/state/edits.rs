//! Handles edits from the room's own clients. A valid edit is applied and published. An invalid edit causes
//! its client to be disconnected.

use bytes::Bytes;
use rustidocs_document::update::Update;
use rustidocs_document::{ApplyOutcome, UpdateValidationError};
use rustidocs_runtime::time::Instant;
use shared::protocol::{Message, StateVector};

use super::dependencies::Arrival;
use super::{Effects, Publication, Room, encode_message};
use crate::room::echo;
use crate::room::participants::ParticipantId;
use crate::room::request::{NOTHING, ValidatedEdit};
use crate::room::size::Growth;
use crate::room::sync_status::SyncStatusQueue;
use crate::runtime::outbox::{CloseReason, keepalive_message};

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
                Ok((ApplyOutcome::Waits, _)) => {
                    self.apply_incomplete(from, edit, Arrival::Edit, taken_edits, now, out)
                }
                Ok((_, delta)) => self.publish_new_part(from, delta, edit.saves, now, out),
                Err(bad) => self.reject(from, &bad, out),
            }
            return;
        }
        match self.document.accept(&edit.update) {
            Ok(ApplyOutcome::Waits) => {
                self.apply_incomplete(from, edit, Arrival::Edit, taken_edits, now, out)
            }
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
        let is_last_chunk = edit.weight_behind == 0;
        match self.document.accept_with_delta(&edit.update) {
            Ok((ApplyOutcome::Waits, _)) => {
                self.apply_incomplete(from, edit, Arrival::Reply, taken_edits, now, out)
            }
            Ok((_, delta)) => self.publish_new_part(from, delta, edit.saves, now, out),
            Err(bad) => return self.reject(from, &bad, out),
        }
        if is_last_chunk
            && let Some(gap) = self.participants.get_mut(from).and_then(|author| author.gap.as_mut())
            && gap.is_filled(|client| self.document.clock(client))
        {
            gap.needs_reply = false;
        }
    }

    /// Echoes a [sync status](crate::room::sync_status) once the client's earlier edits are saved.
    pub(super) fn on_sync_status(
        &mut self,
        from: ParticipantId,
        message: Bytes,
        can_write: bool,
        now: Instant,
        out: &mut Effects,
    ) {
        let Some(client) = self.participants.get_mut(from) else { return };
        // The client has edits that were discarded.
        if client.is_notified {
            return self.participants.send(from, &[keepalive_message()]);
        }
        if can_write && client.sync_status.is_none() {
            client.sync_status = Some(SyncStatusQueue::default());
            client.wants_saved = true;
            // Once this empty edit is saved, so are the offline edits in the client's sync reply.
            self.edit(from, ValidatedEdit::default(), now, out);
        }

        let Some(client) = self.participants.get_mut(from) else { return };
        if client.saved_edits == client.sent_edits {
            return self.participants.send(from, &[message]);
        }
        let edits = client.sent_edits;
        if client.sync_status.as_mut().is_some_and(|statuses| statuses.push(edits, message)) {
            // The client reconnects if its heartbeat gets no reply within 3 s, and a failover takes longer.
            self.participants.send(from, &[keepalive_message()]);
        }
    }

    /// Publishes only the new part of an update, because a sync step 2 message repeats every deletion in the
    /// document.
    pub(super) fn publish_new_part(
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
            // The update may span clocks that were not applied.
            let applied =
                saves.iter().map(|(client, clock)| (client, clock.min(self.document.clock(client))));
            self.in_flight.register_save_waiter(from, applied.collect(), author.applied_edits(), now);
        }
        let author = match self.participants.get_mut(from) {
            Some(participant) if update != NOTHING => participant.authorship.encoded.clone(),
            _ => Bytes::new(),
        };
        out.publish.push(Publication { update, author });
    }

    pub(super) fn reject(&mut self, from: ParticipantId, bad: &UpdateValidationError, out: &mut Effects) {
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
        let is_guest = self.participants.get_mut(from).is_some_and(|author| author.authorship.is_guest());
        let Err(reason) = self.check_size(&edit.update, edit.weight_behind + begun, is_guest, now) else {
            return false;
        };
        self.participants.close(from, reason);
        true
    }

    /// Checks that the document is intact, and has space for an update plus `reserved` bytes of memory.
    pub(super) fn check_size(
        &mut self,
        update: &[u8],
        reserved: usize,
        is_guest: bool,
        now: Instant,
    ) -> Result<(), CloseReason> {
        if self.document.is_broken() {
            return Err(CloseReason::reloading());
        }
        let (weight, inserts) = Update::measure(update).unwrap_or_default();
        let growth = Growth { bytes: weight.growth() + reserved, only_deletes: inserts.is_empty(), is_guest };
        match self.size.check(growth, now) {
            // A client with no new edits can stay connected even if the document is full.
            Err(reason) if !echo::is_already_applied(&self.document, update) => Err(reason),
            _ => Ok(()),
        }
    }
}
