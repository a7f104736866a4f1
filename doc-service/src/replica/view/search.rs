//! A search of a browser.

use rustidocs_calc::Values;
use rustidocs_calc::view::search::{Match, Matches};
use rustidocs_editor::user::SelectedCells;
use rustidocs_sheet::Workbook;
use rustidocs_sheet::data::search::Query;

use super::client::SheetClient;

/// A search from the selected cell on. It may take long, so it runs when the browser gets its next message:
/// that counts its time, and only the latest search runs.
#[derive(Debug)]
pub(super) struct Search {
    pub(super) query: Query,
    pub(super) back: bool,
    /// True if the active cell counts too.
    pub(super) here: bool,
}

impl Search {
    /// Runs the search for which a browser waits, and selects what it finds, in any sheet. Returns the number
    /// of the match, the number of all matches, and the number of hidden ones.
    pub(super) fn answer(
        client: &mut SheetClient,
        workbook: &Workbook,
        values: &Values,
    ) -> Option<[usize; 3]> {
        let search = client.stale.search.take()?;
        let (matches, found) =
            search.run(workbook, values, client.user.selected.as_ref()).unwrap_or_default();
        let Some(found) = found else { return Some([0, 0, matches.hidden()]) };
        client.turn_to(workbook.sheets().get(found.sheet)?.id());
        client.stale.select = Some([[found.at.row, found.at.col]; 2]);
        Some([found.number, found.count, matches.hidden()])
    }

    fn run(
        &self,
        workbook: &Workbook,
        values: &Values,
        selected: Option<&SelectedCells>,
    ) -> Option<(Matches, Option<Match>)> {
        let id = &selected?.sheet;
        let place = workbook.sheets().iter().position(|sheet| sheet.id() == id)?;
        let from = selected?.positions(workbook.sheet(id)?)?.active;
        let matches = values.find(workbook, id, &self.query);
        let found = matches.next((place, from), !self.back, self.here);
        Some((matches, found))
    }
}
