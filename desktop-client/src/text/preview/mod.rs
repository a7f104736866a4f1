//! The live preview, which applies text tags to the Markdown in and around the viewport.
//!
//! The buffer always holds the plain source, so positions, input methods and screen readers are unaffected by
//! the preview.

mod grid;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, HashMap};
use std::ops::Range;
use std::rc::{Rc, Weak};

use gtk::prelude::*;
use gtk::{gdk, glib, pango};
use relm4::{adw, gtk};
use rustidocs_markdown::{Span, SpanKind, outline, spans};

use super::decorations::{Decoration, heading_at, task_at};
use super::figures::{FigureSource, Figures};
use super::input::BufferBinding;
use super::passage::Passage;
use super::tables::position_in_cell;
use super::tags::{SHADE, TagStyle, Tags};
use super::view::DocumentView;
use crate::ui::weak;

/// Number of lines to style above and below the viewport, so that scrolling never reveals unstyled Markdown.
const MARGIN_LINES: i32 = 20;
/// Minimum line height in pixels.
const LINE_HEIGHT_MIN: i32 = 18;
/// Maximum number of characters styled in each direction from the top of the viewport.
const STYLED_CHARS_MAX: i32 = 20_000;
/// Maximum number of cached cell widths.
const WIDTHS_MAX: usize = 10_000;

/// A document's display mode.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PreviewMode {
    /// The text is not Markdown.
    Plain,
    /// Markdown with all markup visible.
    Source,
    /// Markdown with markup visible only at the caret.
    Live,
    /// Markdown with no markup visible.
    Rendered,
}

impl PreviewMode {
    pub(super) fn hides_markup(self) -> bool {
        matches!(self, PreviewMode::Live | PreviewMode::Rendered)
    }
}

/// The live preview state of a text view.
pub(super) struct Preview {
    view: DocumentView,
    input: Rc<BufferBinding>,
    tags: Tags,
    figures: Rc<Figures>,
    mode: Cell<PreviewMode>,
    is_planned: Cell<bool>,
    /// True while the mouse button is down. Revealing markup now would shift the text under the pointer.
    is_held: Cell<bool>,
    /// The character offsets of both ends of the selection, where markup is revealed.
    carets: Cell<[i32; 2]>,
    /// The view state the tags were computed for. `None` after an edit.
    styled: RefCell<Option<ViewState>>,
    /// Cell widths in pixels, keyed by source and styles.
    widths: RefCell<HashMap<(String, StyleRanges), i32>>,
}

type StyleRanges = Vec<(TagStyle, Range<usize>)>;

/// Everything the tags depend on other than the text.
#[derive(PartialEq)]
struct ViewState {
    chars: Range<i32>,
    carets: [i32; 2],
    mode: PreviewMode,
    width: i32,
    font: Option<pango::FontDescription>,
}

impl Preview {
    /// Keeps a view's tags up to date. The view must already have been added to its scrolled window.
    pub(super) fn bind(view: &DocumentView, input: &Rc<BufferBinding>) -> Rc<Preview> {
        let restyle = |preview: Weak<Preview>| move || preview.upgrade().iter().for_each(Preview::restyle);
        let preview = Rc::new_cyclic(|preview| Preview {
            figures: Figures::new(view, input, restyle(preview.clone())),
            view: view.clone(),
            input: Rc::clone(input),
            tags: Tags::new(&view.buffer(), &adw::StyleManager::default()),
            mode: Cell::new(PreviewMode::Live),
            is_planned: Cell::new(false),
            is_held: Cell::new(false),
            carets: Cell::new([0; 2]),
            styled: RefCell::default(),
            widths: RefCell::default(),
        });
        view.buffer().connect_changed(weak::signal(&preview, Preview::restyle));
        let update = weak::callback(&preview, Preview::schedule_update);
        view.buffer().connect_mark_set(move |_, _, _| update());
        view.connect_left_margin_notify(weak::signal(&preview, Preview::schedule_update));
        if let Some(adjustment) = view.vadjustment() {
            adjustment.connect_value_changed(weak::signal(&preview, Preview::schedule_update));
            adjustment.connect_changed(weak::signal(&preview, Preview::schedule_update));
        }
        let weak = Rc::downgrade(&preview);
        let events = gtk::EventControllerLegacy::new();
        events.set_propagation_phase(gtk::PropagationPhase::Capture);
        events.connect_event(move |_, event| {
            weak.upgrade().inspect(|preview| preview.track_mouse_button(event));
            glib::Propagation::Proceed
        });
        view.add_controller(events);
        let clicks = gtk::GestureClick::builder().propagation_phase(gtk::PropagationPhase::Capture).build();
        let weak = Rc::downgrade(&preview);
        clicks.connect_pressed(move |click, _, x, y| {
            if weak.upgrade().is_some_and(|preview| preview.click(x, y, click.current_event_state())) {
                click.set_state(gtk::EventSequenceState::Claimed);
            }
        });
        view.add_controller(clicks);
        preview
    }

    pub(super) fn set_mode(self: &Rc<Self>, mode: PreviewMode) {
        self.mode.set(mode);
        self.schedule_update();
    }

    /// Restyles even if the view state is unchanged.
    fn restyle(self: &Rc<Self>) {
        self.styled.take();
        self.schedule_update();
    }

    fn track_mouse_button(self: &Rc<Self>, event: &gdk::Event) {
        let is_held = match event.event_type() {
            gdk::EventType::ButtonPress => true,
            gdk::EventType::ButtonRelease => false,
            // A menu or drag can swallow the button release.
            _ => event.modifier_state().contains(gdk::ModifierType::BUTTON1_MASK),
        };
        if self.is_held.replace(is_held) && !is_held {
            self.schedule_update();
        }
    }

    /// Handles a click: toggles a task, follows a table of contents entry, enters a table cell, or opens a
    /// link (in Edit mode, with Ctrl). Returns false if there is nothing to click here.
    fn click(&self, x: f64, y: f64, modifiers: gdk::ModifierType) -> bool {
        let (x, y) = self.view.window_to_buffer_coords(gtk::TextWindowType::Widget, x as i32, y as i32);
        let task = task_at(&self.view.decorations().borrow(), self.view.upcast_ref(), x, y);
        if let Some((at, is_done)) = task.filter(|_| self.view.is_editable()) {
            self.input.replace_ranges([(at + 1..at + 2, if is_done { " " } else { "x" })]);
            return true;
        }
        let heading = heading_at(&self.view.decorations().borrow(), self.view.upcast_ref(), x, y);
        if let Some(heading) =
            heading.and_then(|at| outline(&self.input.text().to_string()).into_iter().nth(at))
        {
            let buffer = self.view.buffer();
            buffer.place_cursor(&buffer.iter_at_offset(self.input.text().byte_to_scalar(heading.at) as i32));
            self.view.scroll_to_mark(&buffer.get_insert(), 0.0, true, 0.0, 0.05);
            return true;
        }
        if let Some(at) =
            position_in_cell(&self.view, x, y).filter(|_| !modifiers.contains(gdk::ModifierType::SHIFT_MASK))
        {
            self.view.buffer().place_cursor(&self.view.buffer().iter_at_offset(at));
            self.view.grab_focus();
            return true;
        }
        let is_asked = self.mode.get() == PreviewMode::Rendered
            || modifiers.contains(gdk::ModifierType::CONTROL_MASK) && self.mode.get() != PreviewMode::Plain;
        let Some(place) = self.view.iter_at_location(x, y).filter(|_| is_asked) else { return false };
        let text = self.input.text();
        let at = text.scalar_to_byte(place.offset() as usize);
        let address = spans(&text.to_string(), at..at, None).into_iter().find_map(|span| match span.kind {
            SpanKind::Link(address) if span.range.contains(&at) => Some(address),
            _ => None,
        });
        address.is_some_and(|url| self.view.activate_action("win.open-link", Some(&url.to_variant())).is_ok())
    }

    /// Schedules styling before the next frame. GTK forbids tag changes inside most of its signals.
    fn schedule_update(self: &Rc<Self>) {
        if self.is_planned.replace(true) {
            return;
        }
        weak::before_frame(self, |preview| {
            preview.is_planned.set(false);
            preview.update();
        });
    }

    /// Restyles the text immediately, unless the tags are up to date.
    pub(super) fn update(&self) {
        let (view, buffer) = (&self.view, self.view.buffer());
        if !self.is_held.get() {
            self.deselect_leading_markup();
        }
        let caret = buffer.iter_at_mark(&buffer.get_insert());
        let before = self.carets.get();
        if !self.is_held.get() {
            self.carets.set([caret.offset(), buffer.iter_at_mark(&buffer.selection_bound()).offset()]);
        }
        let lines = view.height() / LINE_HEIGHT_MIN + MARGIN_LINES;
        let scene = ViewState {
            chars: surrounding_range(view.line_at_y(view.visible_rect().y()).0, MARGIN_LINES, lines),
            carets: self.carets.get(),
            mode: self.mode.get(),
            width: view.width() - view.left_margin() - view.right_margin(),
            font: view.pango_context().font_description(),
        };
        let old = self.styled.take();
        if old.as_ref() != Some(&scene) {
            if old.as_ref().is_some_and(|old| old.font != scene.font)
                || self.widths.borrow().len() > WIDTHS_MAX
            {
                self.widths.take();
                self.figures.invalidate_layouts();
            }
            self.figures.clear_nearby();
            // The caret has jumped and the view is about to scroll to it, which requires the final heights of
            // the lines around the caret.
            if old.is_some() && before != scene.carets && !scene.chars.contains(&caret.offset()) {
                self.style(&scene, surrounding_range(caret, lines, lines));
            }
            view.decorations().replace(self.style(&scene, scene.chars.clone()));
            view.queue_draw();
            self.figures.refresh_stale();
        }
        self.styled.replace(Some(scene));
    }

    /// Shortens a selection that only appears to end at the start of a line, so that deleting it keeps that
    /// line's hidden markup.
    fn deselect_leading_markup(&self) {
        let buffer = self.view.buffer();
        let Some((start, end)) = buffer.selection_bounds() else { return };
        let mut line_start = end;
        line_start.set_line_offset(0);
        if start < line_start && self.tags.hides(line_start.offset()..end.offset()) {
            let is_forward = buffer.cursor_position() == end.offset();
            buffer.move_mark(
                &if is_forward { buffer.get_insert() } else { buffer.selection_bound() },
                &line_start,
            );
        }
    }

    /// Applies tags to the given character range. Returns the decorations that the view must draw in that
    /// range.
    fn style(&self, scene: &ViewState, chars: Range<i32>) -> Vec<Decoration> {
        let passage = self.input.passage(&chars);
        let wanted = passage.to_byte_range(&chars);
        let carets = match scene.mode {
            PreviewMode::Rendered => [usize::MAX; 2],
            _ => scene.carets.map(|at| passage.to_byte_offset(at)),
        };
        let mut spans = match scene.mode {
            PreviewMode::Plain => Vec::new(),
            mode => spans(&passage.source, wanted.clone(), mode.hides_markup().then_some(carets)),
        };
        if scene.mode == PreviewMode::Rendered {
            spans
                .iter_mut()
                .filter(|it| it.kind == SpanKind::Comment)
                .for_each(|it| it.kind = SpanKind::Hidden);
        }
        spans.sort_by_key(|span| span.range.start);
        let mut styling = Styler {
            preview: self,
            passage: &passage,
            spans: &spans,
            carets,
            looks: Vec::new(),
            ornaments: Vec::new(),
        };
        let near = || spans.iter().filter(|it| it.range.start < wanted.end && it.range.end > wanted.start);
        near().for_each(|span| styling.span(span, scene.width));
        styling.hanging_indents(near());
        if scene.mode.hides_markup() {
            styling.reserve_figure_space(near(), scene.width);
        }
        self.tags.set(chars, styling.looks);
        styling.ornaments
    }
}

/// The character range from `above` lines before a position to `below` lines after it.
pub(super) fn surrounding_range(place: gtk::TextIter, above: i32, below: i32) -> Range<i32> {
    let (mut start, mut end) = (place, place);
    start.backward_lines(above);
    end.forward_lines(below);
    start.offset().max(place.offset() - STYLED_CHARS_MAX)..end.offset().min(place.offset() + STYLED_CHARS_MAX)
}

/// Converts byte-based spans into character-based styles and decorations.
struct Styler<'a> {
    preview: &'a Preview,
    passage: &'a Passage,
    spans: &'a [Span],
    /// The head and the anchor of the selection.
    carets: [usize; 2],
    looks: Vec<(TagStyle, Range<i32>)>,
    ornaments: Vec<Decoration>,
}

impl Styler<'_> {
    fn span(&mut self, span: &Span, width: i32) {
        let chars = self.passage.to_char_range(&span.range);
        self.looks.extend(TagStyle::for_kind(&span.kind).iter().map(|look| (*look, chars.clone())));
        let at = chars.start;
        self.ornaments.push(match &span.kind {
            SpanKind::Bullet => Decoration::Bullet(at),
            SpanKind::Number(number) => Decoration::Number(chars.end, *number),
            SpanKind::Task(is_done) => Decoration::Task(at, *is_done),
            SpanKind::Bar => Decoration::Bar(at),
            SpanKind::Rule => Decoration::Rule(at),
            SpanKind::CodeBlock => Decoration::Shade(chars, SHADE),
            SpanKind::PageBreak => Decoration::PageBreak(at),
            SpanKind::Panel(color) => {
                let [red, green, blue] = color.map(|part| f32::from(part) / 255.0);
                Decoration::Shade(chars, gdk::RGBA::new(red, green, blue, SHADE.alpha()))
            }
            SpanKind::Grid(grid) => return self.grid(grid, &span.range, width),
            _ => return,
        });
    }

    /// Makes room below each line for its figures.
    fn reserve_figure_space<'s>(&mut self, near: impl Iterator<Item = &'s Span>, width: i32) {
        let mut lines: BTreeMap<usize, (usize, Vec<_>)> = BTreeMap::new();
        for Span { range, kind } in near {
            let subject = match kind {
                SpanKind::Embed(embed, width) => FigureSource::Embed(embed.clone(), *width),
                SpanKind::Contents => FigureSource::Contents,
                _ => continue,
            };
            let start = self.passage.source[..range.end].rfind('\n').map_or(0, |end| end + 1);
            let (end, drawings) = lines.entry(start).or_default();
            *end = range.end;
            drawings.push(self.preview.figures.drawing(subject, width));
        }
        for (start, (end, drawings)) in lines {
            let (at, mut above) = (self.passage.to_char_offset(start), 0.0);
            for drawing in drawings.into_iter().rev() {
                above += drawing.height;
                self.ornaments.push(Decoration::Figure { at, above, drawing });
            }
            self.add(TagStyle::Room(above as i32 + self.preview.view.pixels_below_lines()), &(start..end));
        }
    }

    /// Applies a hanging indent so that wrapped lines align with the end of the line's monospaced prefix.
    fn hanging_indents<'s>(&mut self, near: impl Iterator<Item = &'s Span> + Clone) {
        let letter = self.measure(&"0".repeat(100), [(TagStyle::Fixed, 0..100)]);
        let hidden: Vec<_> =
            near.clone().filter(|it| it.kind == SpanKind::Hidden).map(|it| &it.range).collect();
        let mut prefixes: Vec<_> =
            near.filter(|it| it.kind == SpanKind::Prefix).map(|it| &it.range).collect();
        prefixes.sort_by_key(|prefix| (prefix.start, std::cmp::Reverse(prefix.end)));
        prefixes.dedup_by_key(|prefix| prefix.start);
        for prefix in prefixes {
            let gone: usize = hidden.iter().filter(|it| prefix.contains(&it.start)).map(|it| it.len()).sum();
            let width = prefix.len().saturating_sub(gone).min(40) as i32 * letter / 100;
            self.add(TagStyle::Hang(width), prefix);
        }
    }

    /// The width of text with these styles, in pixels.
    fn measure(&self, text: &str, looks: impl IntoIterator<Item = (TagStyle, Range<usize>)>) -> i32 {
        self.layout(text, looks).pixel_size().0
    }

    fn layout(&self, text: &str, looks: impl IntoIterator<Item = (TagStyle, Range<usize>)>) -> pango::Layout {
        let mut attributes = pango::AttrList::new();
        for (look, bytes) in looks {
            for mut attribute in look.font() {
                attribute.set_start_index(bytes.start as u32);
                attribute.set_end_index(bytes.end as u32);
                attributes.insert(attribute);
            }
        }
        let layout = self.preview.view.create_pango_layout(Some(&text.replace('\0', "?")));
        layout.set_attributes(Some(&attributes));
        layout
    }

    fn add(&mut self, look: TagStyle, bytes: &Range<usize>) {
        self.looks.push((look, self.passage.to_char_range(bytes)));
    }
}

#[cfg(test)]
mod tests;
