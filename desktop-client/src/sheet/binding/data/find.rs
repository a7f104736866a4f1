//! Find and replace, matching cells by their displayed text.

use std::rc::Rc;

use rustidocs_calc::view::search::{Match, Matches};
use rustidocs_editor::{CommandNotice, Operation};
use rustidocs_sheet::CellRange;
use rustidocs_sheet::data::search::SearchQuery;

use crate::i18n::tr;
use crate::sheet::binding::Binding;
use crate::sheet::replace_bar::ReplaceEvent;
use crate::ui::find_bar::FindEvent;

/// The search state.
#[derive(Debug, Default)]
pub(crate) struct SearchState {
    /// The search text and options. Empty text means no search.
    query: SearchQuery,
    /// The matching cells. `None` if a sheet has changed since the last search.
    matches: Option<Matches>,
}

impl Binding {
    /// Handles a find bar event. Returns the text for its label.
    pub(in crate::sheet) fn find(self: &Rc<Self>, event: FindEvent) -> String {
        match event {
            FindEvent::Query(text) => {
                self.finding.borrow_mut().query.text = text;
                self.clear_matches();
                self.go_to_match(true, true)
            }
            FindEvent::Next => self.go_to_match(true, false),
            FindEvent::Previous => self.go_to_match(false, false),
            FindEvent::Closed => {
                // Keep the search options, since their buttons keep their state.
                self.finding.borrow_mut().query.text.clear();
                self.clear_matches();
                self.focus();
                String::new()
            }
        }
    }

    /// Handles a replace bar event. Returns the text for the find bar's label.
    pub(in crate::sheet) fn replace(self: &Rc<Self>, event: ReplaceEvent) -> String {
        match event {
            ReplaceEvent::Options(query) => {
                let text = self.finding.take().query.text;
                self.finding.borrow_mut().query = SearchQuery { text, ..query };
                self.go_to_match(true, true)
            }
            ReplaceEvent::One(with) => match self.replace_with(with, true) {
                Some(_) => self.go_to_match(true, false),
                None => String::new(),
            },
            ReplaceEvent::All(with) => {
                let replaced = self.replace_with(with, false);
                replaced.map_or_else(String::new, |(cells, hidden)| {
                    with_hidden_count(&tr!("{cells} replaced", cells), hidden)
                })
            }
        }
    }

    /// Replaces text in the active cell or in all visible cells. Returns the number of cells changed and the
    /// number of hidden cells skipped, or `None` if an error was shown to the user.
    fn replace_with(self: &Rc<Self>, with: String, only_here: bool) -> Option<(usize, usize)> {
        if !self.editable.get() {
            return None;
        }
        let (query, sheet) = (self.finding.borrow().query.clone(), self.shown.borrow().clone());
        let at = only_here.then(|| self.selection().active.into());
        let replaced = self.run_now(&sheet, Operation::Replace { query, with, cell: at });
        let outcome = replaced.inspect_err(|refusal| self.show_rejection(refusal)).ok()?;
        let counts = outcome.notices.iter().find_map(|notice| match notice {
            CommandNotice::Replaced { cells, hidden } => Some((*cells, *hidden)),
            _ => None,
        });
        self.show_outcome(outcome);
        counts
    }

    /// Clears the cached matches, because the cells may have changed or moved.
    pub(crate) fn clear_matches(&self) {
        self.finding.borrow_mut().matches = None;
    }

    /// Selects the next or previous match, wrapping around. If `here` is true, the search includes the active
    /// cell. Returns the label text.
    fn go_to_match(self: &Rc<Self>, forward: bool, here: bool) -> String {
        if self.finding.borrow().query.text.is_empty() {
            return String::new();
        }
        let known = self.finding.borrow_mut().matches.take();
        let matches = known.unwrap_or_else(|| {
            let (replica, shown) = (self.replica.borrow(), self.shown.borrow());
            self.values.borrow().find(replica.workbook(), &shown, &self.finding.borrow().query)
        });
        let found = matches.next((self.tab_index(), self.selection().active), forward, here);
        if let Some(Match { sheet, at, .. }) = found {
            let id = self.replica.borrow().workbook().sheets().get(sheet).map(|sheet| sheet.id().clone());
            id.iter().for_each(|id| self.go_to(id, CellRange::cell(at)));
        }
        let hidden = matches.hidden_count();
        self.finding.borrow_mut().matches = Some(matches);
        match found {
            Some(Match { number, count, .. }) => {
                with_hidden_count(&tr!("{number} of {count}", number, count), hidden)
            }
            None => with_hidden_count(tr("No matches"), hidden),
        }
    }
}

/// Appends the number of hidden cells that were skipped.
fn with_hidden_count(message: &str, cells: usize) -> String {
    if cells == 0 { message.to_owned() } else { tr!("{message}, {cells} hidden", message, cells) }
}
