//! Actions of people on cells, lines and sheets.

use rustidocs_calc::view::choices::Fit;
use rustidocs_sheet::Action;
use shared::limits::LONG_MESSAGE_BYTES_MAX;

use super::super::frame::Note;
use super::{ACTION_BYTES_MAX, Live, Refusal, Request, ViewerId};

impl Live {
    /// Carries out the action that a message asks for.
    pub(super) fn act(&mut self, from: ViewerId, request: Request) -> Result<(), Refusal> {
        if self.viewers.get(&from).is_some_and(|viewer| !viewer.rights.write) {
            return Err(Refusal::ReadOnly);
        }
        let workbook = self.document.workbook();
        let Some((sheet, mut action)) = request.action(workbook)? else { return Ok(()) };
        let mut fit = Fit::Listed;
        match &mut action {
            Action::Type(at, text) => fit = self.values.fit(workbook, &sheet, *at, text),
            Action::Note(_, author, _) => {
                if let Some(viewer) = self.viewers.get(&from) {
                    self.people.name(viewer.client).clone_into(author);
                }
            }
            _ => {}
        }
        if fit == Fit::Refused {
            return Err(Refusal::NotListed);
        }
        let fills = matches!(action, Action::Fill(..) | Action::Replace(_));
        let bytes = if fills { LONG_MESSAGE_BYTES_MAX } else { ACTION_BYTES_MAX };
        let lost = workbook.sheet(&sheet).map_or(0, |here| action.empties(here));
        let hidden = if let Action::Replace(all) = &action { workbook.left_out(&sheet, all) } else { 0 };
        let mut changed = 0;
        self.edit(from, bytes, |document| {
            let edit = document.act(&sheet, &action)?;
            changed = edit.changed_cells();
            Ok(edit)
        })?;
        match (self.viewers.get_mut(&from), &action) {
            (Some(viewer), Action::Replace(_)) => viewer.stale.replaced = Some([changed, hidden]),
            // The browser shows the typed text until it hears of the cell, also if nothing has changed.
            (Some(viewer), Action::Type(at, _)) if *viewer.sheet == *sheet => viewer.touch(*at),
            _ => {}
        }
        if let Some(viewer) = self.viewers.get_mut(&from).filter(|_| lost > 0) {
            viewer.tell(Note { n: 0, code: "emptied", words: format!("{lost} cells were emptied") });
        }
        if fit == Fit::Unlisted { Err(Refusal::Unlisted) } else { Ok(()) }
    }
}
