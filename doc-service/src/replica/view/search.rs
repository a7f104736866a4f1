//! Cell search for web clients.

use rustidocs_calc::Values;
use rustidocs_calc::view::search::{Match, Matches};
use rustidocs_editor::user::SelectedCells;
use rustidocs_sheet::Workbook;
use rustidocs_sheet::data::search::SearchQuery;

use super::client::SheetClient;

/// A search starting at the selected cell. Searches can be slow, so they are deferred until the client's next
/// view update. The search time then counts toward that update, and only the latest search runs.
#[derive(Debug)]
pub(super) struct Search {
    pub(super) query: SearchQuery,
    pub(super) back: bool,
    /// Whether to include the active cell.
    pub(super) here: bool,
}

impl Search {
    /// Runs a web client's pending search and selects the match, in any sheet. Returns the match number, the
    /// total match count, and the hidden match count.
    pub(super) fn run_pending(
        client: &mut SheetClient,
        workbook: &Workbook,
        values: &Values,
    ) -> Option<[usize; 3]> {
        let search = client.stale.search.take()?;
        let (matches, found) =
            search.run(workbook, values, client.user.selected.as_ref()).unwrap_or_default();
        let Some(found) = found else { return Some([0, 0, matches.hidden_count()]) };
        client.switch_sheet(workbook.sheets().get(found.sheet)?.id());
        client.stale.select = Some([[found.at.row, found.at.col]; 2]);
        Some([found.number, found.count, matches.hidden_count()])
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
