//! Search for cells by their shown text, and replacement.

use std::rc::Rc;

use rustidocs_calc::view::search::{Match, Matches};
use rustidocs_editor::{Notice, Operation};
use rustidocs_sheet::CellRange;
use rustidocs_sheet::data::search::Query;

use crate::i18n::tr;
use crate::sheet::binding::Binding;
use crate::sheet::replace_bar::ReplaceEvent;
use crate::ui::find_bar::FindEvent;

/// The search.
#[derive(Debug, Default)]
pub(crate) struct Finding {
    /// The text to find, and how. If the text is empty, there is no search.
    query: Query,
    /// The cells with this text. `None` if a sheet has changed since the last search.
    matches: Option<Matches>,
}

impl Binding {
    /// Handles an event of the find bar. Returns the text for its label.
    pub(in crate::sheet) fn find(self: &Rc<Self>, event: FindEvent) -> String {
        match event {
            FindEvent::Words(text) => {
                let mut finding = self.finding.borrow_mut();
                (finding.query.text, finding.matches) = (text, None);
                drop(finding);
                self.go_to_found(true, true)
            }
            FindEvent::Next => self.go_to_found(true, false),
            FindEvent::Previous => self.go_to_found(false, false),
            FindEvent::Closed => {
                // The way to search stays, as its buttons do.
                let mut finding = self.finding.borrow_mut();
                (finding.query.text, finding.matches) = (String::new(), None);
                drop(finding);
                self.focus();
                String::new()
            }
        }
    }

    /// Handles an event of the bar below. Returns the text for the label of the find bar.
    pub(in crate::sheet) fn replace(self: &Rc<Self>, event: ReplaceEvent) -> String {
        match event {
            ReplaceEvent::Options(query) => {
                let mut finding = self.finding.borrow_mut();
                let text = std::mem::take(&mut finding.query.text);
                *finding = Finding { query: Query { text, ..query }, matches: None };
                drop(finding);
                self.go_to_found(true, true)
            }
            ReplaceEvent::One(with) => match self.replace_with(with, true) {
                Some(_) => self.go_to_found(true, false),
                None => String::new(),
            },
            ReplaceEvent::All(with) => {
                let replaced = self.replace_with(with, false);
                replaced.map_or_else(String::new, |(cells, hidden)| {
                    with_hidden(&tr!("{cells} replaced", cells), hidden)
                })
            }
        }
    }

    /// Replaces the text in the active cell or in all that are seen. Returns the number of changed cells and
    /// that of hidden ones, or `None` if the person was told why that is not possible.
    fn replace_with(self: &Rc<Self>, with: String, only_here: bool) -> Option<(usize, usize)> {
        if !self.editable.get() {
            return None;
        }
        let (query, sheet) = (self.finding.borrow().query.clone(), self.shown.borrow().clone());
        let at = only_here.then(|| self.selection().active.into());
        let replaced = self.run_now(&sheet, Operation::Replace { query, with, at });
        let outcome = replaced.inspect_err(|refusal| self.refuse(refusal)).ok()?;
        let counts = outcome.notices.iter().find_map(|notice| match notice {
            Notice::Replaced { cells, hidden } => Some((*cells, *hidden)),
            _ => None,
        });
        self.show_outcome(outcome);
        counts
    }

    /// Drops the matches, because the cells may have changed or moved.
    pub(crate) fn forget_found(&self) {
        self.finding.borrow_mut().matches = None;
    }

    /// Selects the next or the previous match, and continues at the other end. With `here` the active cell
    /// counts too. Returns the text for the label.
    fn go_to_found(self: &Rc<Self>, forward: bool, here: bool) -> String {
        if self.finding.borrow().query.text.is_empty() {
            return String::new();
        }
        let known = self.finding.borrow_mut().matches.take();
        let matches = known.unwrap_or_else(|| {
            let (replica, shown) = (self.replica.borrow(), self.shown.borrow());
            self.values.borrow().find(replica.workbook(), &shown, &self.finding.borrow().query)
        });
        let found = matches.next((self.place(), self.selection().active), forward, here);
        if let Some(Match { sheet, at, .. }) = found {
            let id = self.replica.borrow().workbook().sheets().get(sheet).map(|sheet| sheet.id().clone());
            id.iter().for_each(|id| self.go_to(id, CellRange::cell(at)));
        }
        let hidden = matches.hidden();
        self.finding.borrow_mut().matches = Some(matches);
        match found {
            Some(Match { number, count, .. }) => {
                with_hidden(&tr!("{number} of {count}", number, count), hidden)
            }
            None => with_hidden(tr("No matches"), hidden),
        }
    }
}

/// Adds the number of cells that are passed over because nobody sees them here.
fn with_hidden(words: &str, cells: usize) -> String {
    if cells == 0 { words.to_owned() } else { tr!("{words}, {cells} hidden", words, cells) }
}
