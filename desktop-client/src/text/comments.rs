//! Highlights commented text. GTK marks and tags move with the text, so comments do not have to be located
//! again after each keystroke.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::rc::Rc;

use gtk::gdk;
use gtk::prelude::*;
use relm4::gtk;
use rustidocs_document::text::Anchor;
use rustidocs_editor::comments::{CommentAnchor, CommentLocation, CutText, Locator, Thread};

use super::TextPage;
use super::input::BufferBinding;
use crate::ui::comments::CommentTarget;
use crate::ui::weak;

/// Highlight colors for comments and suggestions. They work in both light and dark themes.
const COLORS: [gdk::RGBA; 2] =
    [gdk::RGBA::new(0.96, 0.76, 0.07, 0.3), gdk::RGBA::new(0.18, 0.76, 0.49, 0.28)];

/// Horizontal space reserved for the Comment button and the scrollbar, in pixels.
const BUTTON_ROOM: i32 = 48;

/// Space between the text column and the Comment button.
const BUTTON_GAP: i32 = 8;

struct CommentHighlights {
    view: gtk::TextView,
    input: Rc<BufferBinding>,
    tags: [gtk::TextTag; 2],
    /// The start and end marks of each thread whose anchor was found, keyed by thread id.
    marks: RefCell<BTreeMap<String, [gtk::TextMark; 2]>>,
    /// The stored anchors of the same threads.
    anchors: RefCell<BTreeMap<String, [Anchor; 2]>>,
    /// The commented text that the user has deleted last, until it is pasted.
    cut: RefCell<Option<CutText>>,
}

impl TextPage {
    /// Returns the document as a [`CommentTarget`] for the comments panel.
    pub fn comment_target(&self) -> Rc<dyn CommentTarget> {
        let tags = COLORS.map(|color| gtk::TextTag::builder().background_rgba(&color).build());
        tags.iter().for_each(|tag| _ = self.buffer.tag_table().add(tag));
        let (view, input) = (self.view.clone().upcast(), Rc::clone(&self.input));
        let (marks, anchors, cut) = Default::default();
        let highlights = Rc::new(CommentHighlights { view, input, tags, marks, anchors, cut });

        // The replica has already changed when these handlers run, but the buffer has not.
        let remember =
            weak::handler(&highlights, |highlights, (start, end)| highlights.remember_cut(start, end));
        self.buffer.connect_delete_range(move |_, start, end| remember((*start, *end)));
        let follow = weak::handler(&highlights, |highlights, (at, text): (i32, String)| {
            highlights.follow_paste(at as usize, &text);
        });
        self.buffer.connect_insert_text(move |_, at, text| follow((at.offset(), text.to_owned())));
        highlights
    }
}

impl CommentHighlights {
    fn remember_cut(&self, start: gtk::TextIter, end: gtk::TextIter) {
        if self.input.is_applying() {
            return;
        }
        let deleted = start.offset() as usize..end.offset() as usize;
        let anchors = self.anchors.borrow();
        let comments = anchors.iter().filter_map(|(id, anchors)| Some((anchors.clone(), self.range(id)?)));
        if let Some(cut) = CutText::new(deleted, &start.slice(&end), comments) {
            self.cut.replace(Some(cut));
        }
    }

    fn follow_paste(&self, at: usize, text: &str) {
        let cut = self.cut.borrow();
        let Some(moved) = cut.as_ref().and_then(|cut| cut.pasted(at, text)) else { return };
        drop(cut);
        if self.input.is_applying() {
            return;
        }
        self.cut.take();
        for ([start, end], range) in moved {
            self.input.annotate(|document| document.move_anchors([&start, &end], range));
        }
    }

    fn range(&self, id: &str) -> Option<Range<usize>> {
        let (buffer, marks) = (self.view.buffer(), self.marks.borrow());
        let [start, end] = marks.get(id)?.each_ref().map(|mark| buffer.iter_at_mark(mark).offset() as usize);
        Some(start..end)
    }

    /// Returns the top of the character at a mark, in the view's coordinates.
    fn mark_y(&self, mark: &gtk::TextMark) -> i32 {
        self.view.iter_location(&self.view.buffer().iter_at_mark(mark)).y() - self.view.visible_rect().y()
    }

    /// Returns each thread's character range and location.
    fn find(&self, threads: &[&Thread]) -> Vec<Option<(Range<usize>, CommentLocation)>> {
        let found = self.input.read(|document| {
            let locator = Locator::new(document);
            let find = |thread: &&Thread| {
                let CommentAnchor::Text(anchor) = &thread.anchor else { return None };
                let marked =
                    self.range(&thread.id).filter(|range| anchor.matches_at(document.visible(), range));
                let range = marked.or_else(|| locator.range(anchor))?;
                Some((range.clone(), locator.location(anchor, range)))
            };
            Some(threads.iter().map(find).collect())
        });
        found.unwrap_or_default()
    }
}

impl CommentTarget for CommentHighlights {
    fn selection_anchor(&self) -> Option<CommentAnchor> {
        let (start, end) = self.view.buffer().selection_bounds()?;
        let range = start.offset() as usize..end.offset() as usize;
        self.input.read(|document| Some(CommentAnchor::Text(Locator::new(document).anchor(range)?.into())))
    }

    fn mark(&self, threads: &[&Thread]) -> Vec<Option<CommentLocation>> {
        let (buffer, found) = (self.view.buffer(), self.find(threads));
        let ranges = || threads.iter().zip(&found).filter_map(|(thread, it)| Some((thread, &it.as_ref()?.0)));
        let stands = ranges().count() == self.marks.borrow().len()
            && ranges().all(|(thread, range)| self.range(&thread.id).as_ref() == Some(range));
        let anchors = ranges().filter_map(|(thread, _)| match &thread.anchor {
            CommentAnchor::Text(anchor) => {
                Some((thread.id.clone(), [anchor.start.clone(), anchor.end.clone()]))
            }
            CommentAnchor::Cell(_) => None,
        });
        self.anchors.replace(anchors.collect());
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

    fn line_top(&self, thread: &str, within: &gtk::Widget) -> Option<i32> {
        let top = self.mark_y(&self.marks.borrow().get(thread)?[0]);
        Some(self.view.translate_coordinates(within, 0.0, top.into())?.1 as i32)
    }

    fn beside_selection(&self, within: &gtk::Widget) -> Option<(f64, f64)> {
        let (view, buffer) = (&self.view, self.view.buffer());
        let top = (buffer.has_selection() && view.is_focus()).then(|| self.mark_y(&buffer.get_insert()));
        let top = top.filter(|top| (0..view.height()).contains(top))?;
        let left = view.width() - (view.right_margin() - BUTTON_GAP).max(BUTTON_ROOM);
        view.translate_coordinates(within, left.into(), top.into())
    }

    fn focus(&self) {
        self.view.grab_focus();
    }
}
