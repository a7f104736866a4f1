//! Determines which client inserted a character, and which edits that client had received at the time. Each
//! query takes time linear in the number of edits.

use shared::protocol::state_vector::ClientId;

use super::TextDocument;
use super::anchor::{Anchor, AnchorSide};
use crate::update::parser::{BlockKind, Id};
use crate::update::{Update, UpdateLimits};

/// Maximum number of deleted characters to skip when finding where an insertion began.
const DELETED_MAX: usize = 16;

impl TextDocument {
    /// Returns the client that inserted the character at `at`.
    pub fn author(&self, at: usize) -> Option<ClientId> {
        self.id_at(at).map(|id| id.client)
    }

    /// Given the character at `at`, returns the position of the next character inserted by the same client,
    /// or `None` if that character has been deleted.
    pub fn next_insert_by_same_client(&self, at: usize) -> Option<usize> {
        let next = self.id_at(at).map(|id| Id { clock: id.clock + 1, ..id })?;
        self.position(&Anchor::attached_to(next, AnchorSide::After))
            .filter(|at| self.id_at(*at) == Some(next))
    }

    /// Checks whether the characters on either side of `at` were inserted concurrently, meaning that neither
    /// author had seen the other author's edit. If so, returns the intended position of the right-hand
    /// character.
    pub fn concurrent_insert_at(&self, at: usize) -> Option<usize> {
        let left = self.id_at(at.checked_sub(1)?)?;
        let right = self.id_at(at).filter(|right| right.client != left.client)?;
        let start = self.original_neighbor(right, AnchorSide::Before, at).filter(|start| *start < at)?;
        (at < self.original_neighbor(left, AnchorSide::After, at)?).then_some(start)
    }

    /// Returns true if the character at `at` was inserted after a character that is now deleted.
    pub fn follows_deleted(&self, at: usize) -> bool {
        let origin = self.id_at(at).and_then(|id| self.origins(id)?[0]);
        let position = origin.and_then(|id| self.position(&Anchor::attached_to(id, AnchorSide::After)));
        position.is_some_and(|at| self.id_at(at) != origin)
    }

    /// For a character adjacent to `at`, returns the position of its original neighbor on the given side at
    /// the time of insertion. Skips text that the same author inserted there and later deleted.
    fn original_neighbor(&self, mut id: Id, side: AnchorSide, at: usize) -> Option<usize> {
        for _ in 0..DELETED_MAX {
            let Some(origin) = self.origins(id)?[usize::from(side == AnchorSide::After)] else {
                return Some(if side == AnchorSide::Before { 0 } else { usize::MAX });
            };
            let position = self.position(&Anchor::attached_to(origin, side))?;
            if position != at || origin.client != id.client {
                return Some(position);
            }
            id = origin;
        }
        None
    }

    fn id_at(&self, at: usize) -> Option<Id> {
        self.anchor(at, AnchorSide::After).ok()?.character()
    }

    /// Returns the left and right neighbors a character was inserted between. yrs only exposes them in
    /// encoded updates.
    fn origins(&self, id: Id) -> Option<[Option<Id>; 2]> {
        let known = self.document().state_vector();
        let earlier =
            known.iter().map(|(client, end)| (client, if client == id.client { id.clock } else { end }));
        let update = self.document().encode_since(&earlier.collect()).ok()?;
        let blocks = Update::parse(&update, UpdateLimits::DOCUMENT).ok()?.blocks;
        match blocks.iter().find(|block| block.id == id)?.kind {
            BlockKind::Item { origin, right_origin, .. } => Some([origin, right_origin]),
            _ => None,
        }
    }
}
