//! Edits of the room's own clients: each is checked, applied and published, or its client is refused.

use bytes::Bytes;
use rustidocs_document::update::Update;
use rustidocs_document::{Applied, BadUpdate};
use rustidocs_runtime::time::Instant;
use shared::limits::UPDATE_CLIENTS_MAX;
use shared::protocol::{Message, StateVector};

use super::{Effects, Publication, Room, encoded};
use crate::room::echo;
use crate::room::participants::{Gap, ParticipantId};
use crate::room::request::{Edit, NOTHING};
use crate::runtime::outbox::CloseReason;

impl Room {
    /// Drops the answer of a client that may only read. If it has an edit, the client is told once. It stays,
    /// because it may have made the edit when it could write, or have it from a room that knows more.
    ///
    /// If it has none, it is told when everything until now is saved.
    pub(super) fn echo(&mut self, from: ParticipantId, update: &[u8], now: Instant) {
        let Some(reader) = self.participants.of(from) else { return };
        if echo::is_known(&self.document, update) {
            if reader.wants_saved {
                self.in_flight.await_saved(from, StateVector::new(), reader.taken_edits(), now);
            }
        } else if !std::mem::replace(&mut reader.is_told, true) {
            let why = CloseReason::ReadOnly.to_string();
            self.participants.send(from, &[encoded(&Message::PermissionDenied(&why))]);
        }
    }

    pub(super) fn edit(&mut self, from: ParticipantId, edit: Edit, now: Instant, out: &mut Effects) {
        let Some(author) = self.participants.of(from) else { return };
        let taken_edits = author.taken_edits();
        author.sent_edits += u64::from(edit.weight_behind == 0);
        let begun = self.participants.weight_behind_others(from);
        if self.cannot_take(from, &edit, begun, now) {
            return;
        }
        if let Some(author) = self.participants.of(from) {
            author.weight_behind = edit.weight_behind;
        }
        if self.document.waiting().next().is_some() {
            // Edits that waited for this one are published with it.
            match self.document.accept_for_news(&edit.update) {
                Ok((Applied::Waits, _)) => self.note_gap(from, &edit.saves, taken_edits, now, out),
                Ok((_, news)) => self.publish_news(from, news, edit.saves, now, out),
                Err(bad) => self.refuse(from, &bad, out),
            }
            return;
        }
        match self.document.accept(&edit.update) {
            Ok(Applied::Waits) => self.note_gap(from, &edit.saves, taken_edits, now, out),
            Ok(_) => {
                // An empty edit only asks if all edits before it are saved.
                if edit.update != NOTHING {
                    self.took(&edit.update);
                }
                self.publish(from, edit.update, edit.saves, now, out);
            }
            Err(bad) => self.refuse(from, &bad, out),
        }
    }

    pub(super) fn offline(&mut self, from: ParticipantId, edit: Edit, now: Instant, out: &mut Effects) {
        let Some(author) = self.participants.of(from) else { return };
        let taken_edits = author.taken_edits();
        // Several clients may bring back the same edits. Therefore the bytes that others still have to send
        // do not count here.
        if self.cannot_take(from, &edit, 0, now) {
            return;
        }
        match self.document.accept_for_news(&edit.update) {
            Ok((Applied::Waits, _)) => self.note_gap(from, &edit.saves, taken_edits, now, out),
            Ok((_, news)) => {
                let known = self.document.state_vector();
                if let Some(author) = self.participants.of(from) {
                    author.gap.take_if(|gap| known.covers(&gap.untaken));
                }
                self.publish_news(from, news, edit.saves, now, out);
            }
            Err(bad) => self.refuse(from, &bad, out),
        }
    }

    /// Handles an edit that builds on an unknown one: asks the client for all missing edits. `taken_edits` is
    /// the number of its edits that were applied before.
    fn note_gap(
        &mut self,
        from: ParticipantId,
        untaken: &StateVector,
        taken_edits: u64,
        now: Instant,
        out: &mut Effects,
    ) {
        let Some(author) = self.participants.of(from) else { return };
        if let Some(gap) = &mut author.gap {
            gap.untaken.merge(untaken);
            // One answer must be able to bring all missing edits.
            if gap.untaken.iter().len() > UPDATE_CLIENTS_MAX {
                let why = "the edits that build on unknown ones name too many clients";
                self.participants.close(from, CloseReason::Refused(why.into()));
            }
            return;
        }
        author.gap = Some(Gap { edits_before: taken_edits, untaken: untaken.clone(), asked_at: now });
        self.participants.send(from, &[self.step_1()]);
        self.awaits_client = true;
        out.read_log = true;
    }

    /// Publishes only the new part of an update, because a step 2 repeats every deletion of the document.
    fn publish_news(
        &mut self,
        from: ParticipantId,
        news: Option<Vec<u8>>,
        saves: StateVector,
        now: Instant,
        out: &mut Effects,
    ) {
        if let Some(news) = news.map(Bytes::from) {
            self.took(&news);
            self.publish(from, news, saves, now, out);
        } else if self.participants.of(from).is_some_and(|author| author.wants_saved) {
            self.publish(from, Bytes::from_static(NOTHING), saves, now, out);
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
        self.in_flight.publish(update.clone(), now);
        if let Some(author) = self.participants.of(from).filter(|author| author.wants_saved) {
            self.in_flight.await_saved(from, saves, author.taken_edits(), now);
        }
        let author =
            self.participants.of(from).filter(|_| update != NOTHING).map(|it| it.authorship.encoded());
        out.publish.push(Publication { update, author: author.unwrap_or_default() });
    }

    fn refuse(&mut self, from: ParticipantId, bad: &BadUpdate, out: &mut Effects) {
        self.participants.close(from, CloseReason::Refused(bad.to_string()));
        out.broken |= self.document.is_broken();
    }

    /// Closes a client whose edit cannot be applied, and returns true. The document may be too heavy together
    /// with the weight `begun` that others still have to send. Or it may be broken, which is not the client's
    /// fault.
    fn cannot_take(&mut self, from: ParticipantId, edit: &Edit, begun: usize, now: Instant) -> bool {
        let (weight, inserts) = Update::measure(&edit.update).unwrap_or_default();
        let growth = weight.growth() + edit.weight_behind + begun;
        let reason = if self.document.is_broken() {
            CloseReason::reloading()
        } else {
            match self.size.admit(growth, inserts.is_empty(), now) {
                // Whoever brings nothing new may stay in a full document.
                Err(reason) if !echo::is_known(&self.document, &edit.update) => reason,
                _ => return false,
            }
        };
        self.participants.close(from, reason);
        true
    }
}
