//! Find and replace in a text document.

use std::rc::Rc;

use relm4::gtk;
use shared::limits::TEXT_MATCHES_MAX;
use sourceview5::prelude::*;

use super::input::BufferBinding;
use super::view::DocumentView;
use crate::i18n::{tr, trn};
use crate::sheet::replace_bar::{ReplaceBar, ReplaceEvent};
use crate::ui::find_bar::{FindBar, FindEvent};
use crate::ui::weak;

/// Creates the find and replace bars for this view.
pub(super) fn create_search_bars(
    view: &DocumentView,
    buffer: &sourceview5::Buffer,
    input: &Rc<BufferBinding>,
) -> (FindBar, ReplaceBar) {
    let settings = sourceview5::SearchSettings::builder().wrap_around(true).build();
    let context = sourceview5::SearchContext::builder().buffer(buffer).settings(&settings).build();
    context.set_highlight(true);
    let bar = FindBar::new(tr("Find in document"));
    let finder = Rc::new(TextSearch { view: view.clone(), context, settings, found: bar.found.clone() });
    finder.context.connect_occurrences_count_notify(weak::signal(&finder, |finder| finder.show_count()));
    let replace = ReplaceBar::new(&bar.bar).for_text();
    view.bind_property("editable", replace.widget(), "visible").sync_create().build();
    let search = Rc::downgrade(&finder);
    replace.connect_event(weak::handler(input, move |input, event| {
        search.upgrade().inspect(|search| search.replace(input, event));
    }));
    let (keys, search) = (gtk::EventControllerKey::new(), bar.bar.downgrade());
    keys.connect_key_pressed(move |_, key, _, _| {
        let search = search.upgrade().filter(|_| key == gtk::gdk::Key::Escape);
        search.inspect(|search| search.set_search_mode(false)).is_some().into()
    });
    replace.widget().add_controller(keys);
    bar.connect_event(move |event| finder.handle_event(event));
    (bar, replace)
}

struct TextSearch {
    view: DocumentView,
    context: sourceview5::SearchContext,
    settings: sourceview5::SearchSettings,
    found: gtk::Label,
}

impl TextSearch {
    fn handle_event(&self, event: FindEvent) {
        match event {
            FindEvent::Query(query) => {
                self.context.set_highlight(true);
                self.settings.set_search_text(Some(query.as_str()).filter(|query| !query.is_empty()));
                self.go_to_match(true, true);
            }
            FindEvent::Next => self.go_to_match(true, false),
            FindEvent::Previous => self.go_to_match(false, false),
            FindEvent::Closed => {
                self.context.set_highlight(false);
                self.settings.set_search_text(None);
                self.view.grab_focus();
            }
        }
    }

    fn replace(&self, input: &BufferBinding, event: ReplaceEvent) {
        let buffer = self.view.buffer();
        let from = |at: &gtk::TextIter| self.context.forward(at).filter(|(_, _, has_wrapped)| !has_wrapped);
        match event {
            ReplaceEvent::Options(query) => self.settings.set_case_sensitive(query.match_case),
            ReplaceEvent::One(with) => {
                // If no match is selected, first show the user what would be replaced.
                let is_match =
                    |(start, end): &_| from(start).is_some_and(|it| (it.0, it.1) == (*start, *end));
                let selected = buffer.selection_bounds().filter(is_match);
                input.replace_ranges(selected.map(|(start, end)| (start.offset()..end.offset(), &with[..])));
            }
            ReplaceEvent::All(with) => {
                // Limit the number of replacements, since each is a separate edit. The find bar shows how
                // many matches remain for the next click.
                let all = std::iter::successors(from(&buffer.start_iter()), |(_, end, _)| from(end));
                let found: Vec<_> =
                    all.take(TEXT_MATCHES_MAX).map(|it| it.0.offset()..it.1.offset()).collect();
                input.replace_ranges(found.into_iter().rev().map(|chars| (chars, &with[..])));
            }
        }
        self.go_to_match(true, true);
    }

    /// Selects the next or previous match. If `here` is true, the search includes a match at the start of the
    /// selection.
    fn go_to_match(&self, forward: bool, here: bool) {
        let buffer = self.view.buffer();
        let caret = buffer.iter_at_mark(&buffer.get_insert());
        let (start, end) = buffer.selection_bounds().unwrap_or((caret, caret));
        let found = match (forward, here) {
            (true, true) => self.context.forward(&start),
            (true, false) => self.context.forward(&end),
            (false, _) => self.context.backward(&start),
        };
        if let Some((start, end, _)) = found {
            buffer.select_range(&start, &end);
            self.view.scroll_to_mark(&buffer.get_insert(), 0.1, false, 0.0, 0.0);
        }
        self.show_count();
    }

    fn show_count(&self) {
        let selected = self.view.buffer().selection_bounds();
        let place = selected.map_or(0, |(start, end)| self.context.occurrence_position(&start, &end));
        let query = match (self.settings.search_text(), place, self.context.occurrences_count()) {
            (None, ..) | (_, _, ..0) => String::new(),
            (_, _, 0) => tr("No matches").to_owned(),
            (_, 1.., count) => tr!("{place} of {count}", place, count),
            (_, _, count) => trn!("{count} match", "{count} matches", count, count),
        };
        self.found.set_label(&query);
    }
}
