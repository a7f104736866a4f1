//! Merges the stored log and state into the document, and lists the edits that the document has beyond them.

use bytes::Bytes;
use rustidocs_document::{ApplyOutcome, UpdateValidationError};
use rustidocs_runtime::client::document::LogEntry;
use shared::protocol::message::encode_with_author;

use super::{Effects, Room};
use crate::room::request::NOTHING;
use crate::room::unlogged::SavedState;
use crate::room::writes::COMBINED_EDITS;

/// Maximum total size of the unlogged edits that a snapshot records in the document's metadata, in bytes.
/// Above this, the save writes the state instead.
const UNLOGGED_BYTES_MAX: usize = 16 * 1024;

impl Room {
    /// Applies the log entries that a save has read, in order. Any entry that is new to the document was
    /// missed on the channel. The echoes of the room's own edits may have been missed too.
    pub fn read(&mut self, entries: &[LogEntry], out: &mut Effects) {
        let mut relay = Vec::new();
        for entry in entries {
            self.unlogged.record_logged(&entry.update);
            self.apply_entry(entry, &mut relay, out);
        }
        self.has_read_log = true;
        self.participants.send_all(&relay);
    }

    /// Like [`Room::read`], but for entries that were read outside a save, because messages were missed. New
    /// entries are beyond the position of the saves, just as if they had arrived on the channel.
    pub fn read_missed(&mut self, entries: &[LogEntry], out: &mut Effects) {
        let mut relay = Vec::new();
        for entry in entries {
            if self.apply_entry(entry, &mut relay, out) && entry.update != NOTHING {
                self.unlogged.record_received(entry.update.clone());
            }
        }
        self.participants.send_all(&relay);
    }

    /// Merges a state saved by another service. Any new edits that it contains were missed on the channel.
    pub fn merge_saved_state(&mut self, state: &[u8], out: &mut Effects) {
        self.stop_waiting_for_edits_in(state);
        match self.document.merge_snapshot(state) {
            Ok(Some(delta)) => {
                self.participants.send_all(&[encode_with_author(&delta, COMBINED_EDITS).into()]);
                self.record_applied(&delta);
            }
            Ok(None) => {}
            Err(bad) => self.on_bad_update(&bad, out),
        }
    }

    /// Treats the edits in another service's state like log entries, because they may no longer be in the
    /// log.
    fn stop_waiting_for_edits_in(&mut self, state: &[u8]) {
        if self.unlogged.is_empty() && !self.in_flight.has_unseen() {
            return;
        }
        let Some(state) = SavedState::parse(state) else { return };
        self.unlogged.remove_contained(&state);

        // The document already has the room's own edits, so merging the state would not relay them.
        let own = self.in_flight.take_unseen(|update, _| *update != NOTHING && state.contains(update));
        let relay: Vec<Bytes> =
            own.iter().map(|update| encode_with_author(update, COMBINED_EDITS).into()).collect();
        self.participants.send_all(&relay);
    }

    /// Returns the document's edits that no save has found in the log or in a state, in no particular order.
    /// Returns `None` if they are too large to record with a snapshot.
    pub fn unlogged_edits(&self) -> Option<Vec<Bytes>> {
        #[cfg(feature = "sim")]
        if rustidocs_runtime::sim::trigger_bug("inexact-snapshot-position") {
            return Some(Vec::new());
        }
        let unseen = self.in_flight.unseen_updates().filter(|update| **update != NOTHING);
        let edits: Vec<Bytes> = unseen.chain(self.unlogged.updates()).cloned().collect();
        let bytes: usize = edits.iter().map(Bytes::len).sum();
        (bytes <= UNLOGGED_BYTES_MAX).then_some(edits)
    }

    /// Applies a log entry, and appends the message for the clients to `relay`. Returns true if the room had
    /// not received the entry from the cluster before, or if the entry is still pending.
    fn apply_entry(&mut self, entry: &LogEntry, relay: &mut Vec<Bytes>, out: &mut Effects) -> bool {
        let LogEntry { update, author, .. } = entry;
        if self.in_flight.mark_seen(update).is_some() {
            // Stop waiting for this edit's echo. If the echo still arrives, it is treated as stale.
            relay.push(encode_with_author(update, author).into());
            return true;
        }
        let pending = self.document.pending_count();
        let applied = self.document.apply_with_delta(update);
        self.has_irregular_log |= !matches!(applied, Ok((ApplyOutcome::New | ApplyOutcome::Known, _)));
        match applied {
            Ok((_, Some(delta))) => {
                relay.push(self.encode_delta(&delta, author, pending));
                self.record_applied(&delta);
                true
            }
            Ok((ApplyOutcome::Waits, None)) => {
                self.record_pending(update, author);
                true
            }
            Ok((_, None)) => false,
            Err(UpdateValidationError::NoRoom) => {
                self.overflowed = true;
                false
            }
            Err(bad) => {
                self.on_bad_update(&bad, out);
                false
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_runtime::client::document::LogId;
    use yrs::{Doc, ReadTxn, Text, Transact};

    use super::super::tests::{channel_message, room, type_text};
    use super::*;
    use crate::room::RoomRequest;
    use crate::runtime::outbox::Outbox;

    fn entry(update: &Bytes) -> [LogEntry; 1] {
        [LogEntry::new(LogId::START, update.clone())]
    }

    #[test]
    fn own_edit_is_listed_until_a_save_reads_it() {
        let (mut room, now) = room();
        let mut out = Effects::default();
        let author = room.join(Outbox::default(), false).unwrap();
        let edit = type_text(&Doc::with_client_id(1), "own");
        let update = edit.update.clone();

        room.request(author, RoomRequest::Edit(edit), now, &mut out);
        assert_eq!(room.unlogged_edits(), Some(vec![update.clone()]));
        room.on_channel_messages(&[channel_message(&update)], now, &mut out);
        assert_eq!(room.unlogged_edits(), Some(vec![update.clone()]));
        room.read(&entry(&update), &mut out);
        assert_eq!(room.unlogged_edits(), Some(Vec::new()));
    }

    #[test]
    fn entries_read_outside_a_save_are_listed_even_if_pending() {
        let (mut room, _) = room();
        let mut out = Effects::default();
        let doc = Doc::with_client_id(1);
        let first = type_text(&doc, "first ").update;
        let second = type_text(&doc, "second").update;

        room.read_missed(&entry(&second), &mut out);
        assert_eq!(room.unlogged_edits(), Some(vec![second.clone()]));
        room.read_missed(&entry(&first), &mut out);
        room.read(&entry(&second), &mut out);
        assert_eq!(room.unlogged_edits(), Some(vec![first]));
    }

    #[test]
    fn state_from_another_service_accounts_only_for_its_own_edits() {
        let (mut room, now) = room();
        let mut out = Effects::default();
        let doc = Doc::with_client_id(1);
        let delete_first = || {
            let content = doc.get_or_insert_text("content");
            let mut transaction = doc.transact_mut();
            content.remove_range(&mut transaction, 0, 1);
            Bytes::from(transaction.encode_update_v1())
        };
        let saved = [type_text(&doc, "saved").update, delete_first()];
        let state = doc.transact().encode_state_as_update_v1(&yrs::StateVector::default());
        let mut newer = [type_text(&doc, " newer").update, delete_first()];
        for update in saved.iter().chain(&newer) {
            room.on_channel_messages(&[channel_message(update)], now, &mut out);
        }

        room.merge_saved_state(&state, &mut out);
        let mut listed = room.unlogged_edits().unwrap();
        listed.sort();
        newer.sort();
        assert_eq!(listed, newer);
    }

    #[test]
    fn large_edit_is_not_listed() {
        let (mut room, now) = room();
        let paste = type_text(&Doc::with_client_id(1), &"x".repeat(UNLOGGED_BYTES_MAX)).update;
        room.on_channel_messages(&[channel_message(&paste)], now, &mut Effects::default());
        assert_eq!(room.unlogged_edits(), None);
    }
}
