//! Keeps a formula's ranges intact if rows or columns move while the formula is being edited.

use std::sync::Arc;

use super::convert::replace_references;
use super::stored::{StoredCorner, StoredPart, StoredReference};
use crate::grid::anchor::SLOT;
use crate::grid::move_log::MoveLog;
use crate::{Dimension, Workbook};

/// The row and column moves that had already been applied when a formula was typed.
#[derive(Debug)]
pub struct KnownMoves(Vec<Arc<MoveLog>>);

impl KnownMoves {
    /// Captures the row and column moves recorded in a workbook or its layout.
    pub fn capture(workbook: &Workbook) -> KnownMoves {
        KnownMoves(
            workbook.sheets().iter().flat_map(|it| [&it.rows.moves, &it.cols.moves]).cloned().collect(),
        )
    }

    /// Adjusts the range endpoints in a newly stored formula to account for moves made since it was typed.
    /// Returns `None` if there is nothing to adjust.
    pub fn apply_later_moves(&self, stored: &str, workbook: &Workbook, home: &str) -> Option<String> {
        let was_in_effect = |key: &str| self.0.iter().any(|log| log.get(key).is_some_and(|it| !it.is_undone));
        let follow = |lines: &Dimension, one: Option<StoredPart<'_>>, other: Option<StoredPart<'_>>| {
            let old = [lines.key_for_id(one?.id)?, lines.key_for_id(other?.id)?];
            let new = lines.apply_missed_moves(old, |key, moved| was_in_effect(key) == moved.is_undone);
            let prefix = if new[0] == new[1] { SLOT.to_string() } else { String::new() };
            (new != old).then(|| new.map(|slot| prefix.clone() + &lines.id(slot)))
        };
        replace_references(stored, |reference| {
            let (sheet, first, last) =
                (workbook.sheet(reference.sheet.unwrap_or(home))?, reference.first, reference.last?);
            let ids = [follow(&sheet.rows, first.row, last.row), follow(&sheet.cols, first.col, last.col)];
            let [first, last] = [(first, 0), (last, 1)].map(|(corner, end)| {
                let [row, col] = [(corner.row, &ids[0]), (corner.col, &ids[1])].map(|(part, ids)| {
                    part.map(|part| StoredPart { id: ids.as_ref().map_or(part.id, |ids| &ids[end]), ..part })
                });
                StoredCorner { row, col }
            });
            Some(StoredReference { first, last: Some(last), ..*reference }.to_text())
        })
    }
}
