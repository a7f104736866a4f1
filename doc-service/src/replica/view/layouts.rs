//! The layouts (row and column positions) that web clients have seen.
//!
//! For example, suppose that one user types `=SUM(A1:A3)` while another inserts a row above that range. The
//! web app reports which layout it was displaying, so the formula refers to the intended cells even if it was
//! entered before the new row appeared.

use std::collections::VecDeque;

use rustidocs_editor::reference::SheetScope;
use rustidocs_editor::{Command, CommandRejection, Draft};
use rustidocs_sheet::{EditError, Workbook};
use shared::limits::SHEET_LAYOUTS_MAX;

/// A document's recent layouts, by id.
#[derive(Debug, Default)]
pub(super) struct Layouts {
    seen: VecDeque<(u64, Workbook)>,
    /// The current layout, or `None` if cells may have moved since it was computed.
    current: Option<u64>,
}

impl Layouts {
    /// Records that cells may have moved.
    pub(super) fn invalidate(&mut self) {
        self.current = None;
    }

    /// Caches the current layout and returns its id.
    pub(super) fn current(&mut self, workbook: &Workbook) -> u64 {
        *self.current.get_or_insert_with(|| {
            let id = workbook.layout_id();
            self.seen.retain(|(known, _)| *known != id);
            if self.seen.len() >= SHEET_LAYOUTS_MAX {
                self.seen.pop_front();
            }
            self.seen.push_back((id, workbook.layout()));
            id
        })
    }

    /// Returns a layout, if it is still cached.
    pub(super) fn get(&self, id: u64) -> Option<&Workbook> {
        self.seen.iter().find(|(known, _)| *known == id).map(|(_, layout)| layout)
    }

    /// Rebases a command's formula from the layout `seen` to the current layout. Rejects the command if the
    /// formula's references can no longer be resolved.
    pub(super) fn rebase(
        &mut self,
        command: &mut Command,
        seen: u64,
        now: &Workbook,
    ) -> Result<(), CommandRejection> {
        if command.operation.formula().is_none() || seen == self.current(now) {
            return Ok(());
        }
        if let Some(seen) = self.get(seen) {
            command.rebase(seen, now);
            return Ok(());
        }
        let home = SheetScope::new(now, &command.sheet)?.sheet.id();
        let draft = command.operation.formula().and_then(|text| Draft::new(text, &[], now, home));
        if draft.is_some_and(|draft| draft.has_addresses()) { Err(EditError::Moved.into()) } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_editor::Operation;
    use rustidocs_sheet::{Axis, Position, SheetDocument};

    use super::*;

    #[test]
    fn formula_is_rebased_only_if_its_layout_is_still_cached() {
        let mut document = SheetDocument::new(7).unwrap();
        document.enter_input("s0", Position::default(), "1").unwrap();
        let mut layouts = Layouts::default();
        let seen = layouts.current(document.workbook());
        for rows in 1..=SHEET_LAYOUTS_MAX {
            document.insert_dimension("s0", Axis::Row, 0, 1).unwrap();
            layouts.invalidate();
            let mut followed = |text: &str| {
                let mut command =
                    Operation::Type { cell: Position::default().into(), text: text.into() }.on_sheet("s0");
                layouts.rebase(&mut command, seen, document.workbook())?;
                Ok(command.operation.formula().unwrap().clone())
            };
            let moved = CommandRejection::Edit(EditError::Moved);
            let due = if rows < SHEET_LAYOUTS_MAX { Ok(format!("=A{}", rows + 1)) } else { Err(moved) };
            assert_eq!((followed("=A1"), followed("=1+2")), (due, Ok("=1+2".into())));
        }
    }
}
