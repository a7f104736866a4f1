//! Marks the words of threads. Marks and tags move with the letters, so a key costs no search.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use gtk::gdk;
use gtk::prelude::*;
use relm4::gtk;
use rustidocs_editor::comments::{CommentAnchor, CommentPlace, Locator, Thread};

use super::TextPage;
use super::input::Input;
use crate::ui::comments::Subject;

/// Colours behind the words of comments, and of suggestions. They suit the light and the dark style.
const COLORS: [gdk::RGBA; 2] =
    [gdk::RGBA::new(0.96, 0.76, 0.07, 0.3), gdk::RGBA::new(0.18, 0.76, 0.49, 0.28)];

struct Words {
    view: gtk::TextView,
    input: Rc<Input>,
    tags: [gtk::TextTag; 2],
    /// Start and end of each thread that was found, by its id.
    marks: RefCell<BTreeMap<String, [gtk::TextMark; 2]>>,
}

impl TextPage {
    /// Returns the text as comments need it.
    pub fn subject(&self) -> Rc<dyn Subject> {
        let tags = COLORS.map(|color| gtk::TextTag::builder().background_rgba(&color).build());
        tags.iter().for_each(|tag| _ = self.buffer.tag_table().add(tag));
        let (view, input) = (self.view.clone().upcast(), Rc::clone(&self.input));
        Rc::new(Words { view, input, tags, marks: RefCell::default() })
    }
}

impl Words {
    fn range(&self, id: &str) -> Option<Range<usize>> {
        let (buffer, marks) = (self.view.buffer(), self.marks.borrow());
        let [start, end] = marks.get(id)?.each_ref().map(|mark| buffer.iter_at_mark(mark).offset() as usize);
        Some(start..end)
    }

    /// Returns the characters and the place of each thread.
    fn find(&self, threads: &[&Thread]) -> Vec<Option<(Range<usize>, CommentPlace)>> {
        let found = self.input.read(|document| {
            let locator = Locator::new(document);
            let find = |thread: &&Thread| {
                let CommentAnchor::Text(anchor) = &thread.anchor else { return None };
                let marked = self.range(&thread.id).filter(|range| anchor.is_at(document.visible(), range));
                let range = marked.or_else(|| locator.range(anchor))?;
                Some((range.clone(), locator.place(anchor, range)))
            };
            Some(threads.iter().map(find).collect())
        });
        found.unwrap_or_default()
    }
}

impl Subject for Words {
    fn selected(&self) -> Option<CommentAnchor> {
        let (start, end) = self.view.buffer().selection_bounds()?;
        let range = start.offset() as usize..end.offset() as usize;
        self.input.read(|document| Some(CommentAnchor::Text(Locator::new(document).anchor(range)?.into())))
    }

    fn mark(&self, threads: &[&Thread]) -> Vec<Option<CommentPlace>> {
        let (buffer, found) = (self.view.buffer(), self.find(threads));
        let ranges = || threads.iter().zip(&found).filter_map(|(thread, it)| Some((thread, &it.as_ref()?.0)));
        let stands = ranges().count() == self.marks.borrow().len()
            && ranges().all(|(thread, range)| self.range(&thread.id).as_ref() == Some(range));
        if !stands {
            self.marks.take().values().flatten().for_each(|mark| buffer.delete_mark(mark));
            self.tags.iter().for_each(|tag| buffer.remove_tag(tag, &buffer.start_iter(), &buffer.end_iter()));
            for (thread, range) in ranges() {
                let [start, end] = [range.start, range.end].map(|at| buffer.iter_at_offset(at as i32));
                buffer.apply_tag(&self.tags[usize::from(thread.suggestion.is_some())], &start, &end);
                let marks = [buffer.create_mark(None, &start, false), buffer.create_mark(None, &end, true)];
                self.marks.borrow_mut().insert(thread.id.clone(), marks);
            }
        }
        found.into_iter().map(|found| Some(found?.1)).collect()
    }

    fn at_caret(&self) -> Option<String> {
        let (caret, marks) = (self.view.buffer().cursor_position() as usize, self.marks.borrow());
        let ranges = marks.keys().filter_map(|id| Some((self.range(id)?, id)));
        let around = ranges.filter(|(range, _)| range.start <= caret && caret <= range.end);
        around.min_by_key(|(range, _)| range.len()).map(|(_, id)| id.clone())
    }

    fn reveal(&self, thread: &Thread) {
        let Some((range, _)) = self.find(&[thread]).pop().flatten() else { return };
        let buffer = self.view.buffer();
        let [start, end] = [range.start, range.end].map(|at| buffer.iter_at_offset(at as i32));
        buffer.select_range(&start, &end);
        self.view.scroll_to_mark(&buffer.get_insert(), 0.2, false, 0.0, 0.0);
    }

    fn focus(&self) {
        self.view.grab_focus();
    }
}
