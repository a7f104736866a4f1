//! Provides the scratch copy with a write's base. This module performs no I/O.

use rustidocs_document::text::Delta;
use rustidocs_document::update::{UpdateChunks, UpdateLimits};
use shared::limits::PIECE_BYTES;

use super::{Alignment, TextChange, ViewedEdit};
use crate::replica::calls::Problem;
use crate::replica::calls::call::WriteRequest;
use crate::replica::calls::scratch::Scratch;
use crate::room::save::changes::hunks;

impl Scratch {
    /// Returns the revision that must be looked up before this write can be applied.
    pub(in crate::replica::calls) fn missing_base(&self, request: &WriteRequest) -> Option<u64> {
        if !request.op.is_commands() {
            return None;
        }
        let now = self.document().revision().ok()?;
        let base = request.options.base.as_ref().and_then(|base| base.hash());
        match self {
            Scratch::Text(text) => {
                let seen = request.options.view.as_ref().and_then(ViewedEdit::before);
                let seen = seen.filter(|seen| seen.common_prefix > 0).map(|seen| seen.revision);
                base.or(seen).filter(|base| !text.changes.connects(*base, now))
            }
            Scratch::Workbook(workbook) => base.filter(|base| *base != now && !workbook.has_base(*base)),
        }
    }

    /// Takes the text of an earlier revision whose edits are unknown, and compares it with the current text.
    pub(in crate::replica::calls) fn learn_base_text(&mut self, base: u64, old: &str) -> Result<(), Problem> {
        let now = self.revision()?;
        let Some(text) = self.text() else { return Ok(()) };
        let new = text.document.text_without_embeds().to_string();
        text.changes.record(TextChange { before: base, after: now, alignment: align_texts(old, &new) });
        Ok(())
    }

    /// Takes the state of an earlier revision. A state with another hash is ignored.
    pub(in crate::replica::calls) fn learn_base(&mut self, base: u64, state: &[u8]) -> Result<(), Problem> {
        let now = self.revision()?;
        let mut past = Scratch::load(self.document().kind().into(), state).map_err(Problem::corrupt)?;
        if past.revision()? != base {
            return Ok(());
        }

        match (self, &mut past) {
            (Scratch::Workbook(workbook), Scratch::Workbook(past)) => {
                workbook.set_base(base, past.document.workbook().clone());
            }
            // Bringing the base up to date shows exactly which characters were inserted and deleted.
            (Scratch::Text(text), Scratch::Text(past)) => {
                let since = text.document.document().encode_since(&past.document.document().state_vector());
                let since = since.map_err(Problem::corrupt)?.into();
                for piece in
                    UpdateChunks::new(since, UpdateLimits::DOCUMENT, PIECE_BYTES).map_err(Problem::corrupt)?
                {
                    past.receive(&piece);
                }
                if let Some(alignment) = past.changes.between(base, now) {
                    text.changes.record(TextChange { before: base, after: now, alignment });
                }
            }
            _ => {}
        }
        Ok(())
    }
}

fn align_texts(old: &str, new: &str) -> Alignment {
    let slice = |start: usize, end: usize| new.get(start..end).unwrap_or_default();
    let mut delta = Vec::new();
    let mut compared = 0;
    for hunk in hunks(old, new) {
        delta.push(Delta::Retain(slice(compared, hunk.at).chars().count()));
        compared = hunk.at + hunk.inserted;
        delta.push(Delta::Delete(hunk.deleted.chars().count()));
        delta.push(Delta::Insert(slice(hunk.at, compared).into()));
    }
    Alignment::from_delta(&delta)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use rustidocs_document::{DocumentKind, TextDocument};

    use super::*;

    proptest! {
        #[test]
        fn every_earlier_state_can_be_followed_to_the_current_one(
            edits in prop::collection::vec((0..3_usize, 0..30_usize, 0..6_usize, "[a ]{0,6}", any::<bool>()), 1..12),
        ) {
            let mut users = [1, 2, 3].map(|client| TextDocument::new(client).unwrap());
            let empty = users[0].document().snapshot().unwrap();
            let mut scratch = Scratch::load(DocumentKind::Text.into(), &empty).unwrap();
            let mut states = Vec::new();
            for (user, at, deleted, typed, is_synced) in edits {
                let state = scratch.document().snapshot().unwrap();
                let user = &mut users[user];
                if is_synced {
                    user.apply(&[&state]);
                }
                states.push((scratch.revision().unwrap(), state));

                let length = user.visible().len();
                let at = at.min(length);
                if let Some(update) = user.splice(at, deleted.min(length - at), &typed, 0).unwrap() {
                    scratch.receive(&update).unwrap();
                }
            }

            let now = scratch.revision().unwrap();
            let current = scratch.document().snapshot().unwrap();
            for (base, state) in states {
                let mut reloaded = Scratch::load(DocumentKind::Text.into(), &current).unwrap();
                reloaded.learn_base(base, &state).unwrap();
                prop_assert!(reloaded.text().unwrap().changes.connects(base, now));
            }
        }
    }

    #[test]
    fn offsets_follow_the_words_of_a_text_that_was_read() {
        let alignment = align_texts("Pay 100 euros now", "Dó 🙂 Pay 100 euros today");
        assert_eq!(alignment.map(&(4..7)), Some(9..12));
        assert_eq!(alignment.map(&(14..17)), None);
    }
}
