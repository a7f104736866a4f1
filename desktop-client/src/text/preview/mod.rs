//! The live preview: tags for the Markdown near the screen.
//!
//! The buffer always holds the plain source. So positions, input methods and screen readers know nothing of
//! the preview.

mod grid;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, HashMap};
use std::ops::Range;
use std::rc::{Rc, Weak};

use gtk::prelude::*;
use gtk::{gdk, glib, pango};
use relm4::{adw, gtk};
use rustidocs_markdown::{Kind, Span, outline, spans};

use super::figures::{Figures, Subject};
use super::input::Input;
use super::ornaments::{Ornament, heading_at, task_at};
use super::passage::Passage;
use super::tables::beside_text;
use super::tags::{Look, Tags};
use super::view::DocumentView;

/// Lines that are styled above and below the screen, so that scrolling shows no bare source.
const MARGIN_LINES: i32 = 20;
/// Height of the lowest lines, pixels.
const LINE_HEIGHT_MIN: i32 = 18;
/// Most characters that are styled in each direction from the top of the screen.
const STYLED_CHARS_MAX: i32 = 20_000;
/// Most cells whose width is remembered.
const WIDTHS_MAX: usize = 10_000;

/// The way in which a text is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Mode {
    /// The text is not Markdown.
    Plain,
    /// Markdown with all its marks.
    Source,
    /// Markdown with marks only at the caret.
    Live,
}

/// The preview of one view.
pub(super) struct Preview {
    view: DocumentView,
    input: Rc<Input>,
    tags: Tags,
    figures: Rc<Figures>,
    mode: Cell<Mode>,
    is_planned: Cell<bool>,
    /// True while the mouse button is down. Marks that appeared now would move the words below the pointer.
    is_held: Cell<bool>,
    /// The ends of the selection at which marks are shown, characters.
    carets: Cell<[i32; 2]>,
    /// The scene that the tags are for. `None` after an edit.
    styled: RefCell<Option<Scene>>,
    /// Widths of cells in pixels, by their source and their looks.
    widths: RefCell<HashMap<(String, Looks), i32>>,
}

type Looks = Vec<(Look, Range<usize>)>;

/// Everything but the text that the tags depend on.
#[derive(PartialEq)]
struct Scene {
    chars: Range<i32>,
    carets: [i32; 2],
    mode: Mode,
    width: i32,
    font: Option<pango::FontDescription>,
}

impl Preview {
    /// Keeps the tags of a view up to date. The view must be in its scrolled window.
    pub(super) fn bind(view: &DocumentView, input: &Rc<Input>) -> Rc<Preview> {
        let restyle = |preview: Weak<Preview>| move || preview.upgrade().iter().for_each(Preview::restyle);
        let preview = Rc::new_cyclic(|preview| Preview {
            figures: Figures::new(view, input, restyle(preview.clone())),
            view: view.clone(),
            input: Rc::clone(input),
            tags: Tags::new(&view.buffer(), &adw::StyleManager::default()),
            mode: Cell::new(Mode::Live),
            is_planned: Cell::new(false),
            is_held: Cell::new(false),
            carets: Cell::new([0; 2]),
            styled: RefCell::default(),
            widths: RefCell::default(),
        });
        let weak = Rc::downgrade(&preview);
        let with = move |act: &dyn Fn(&Rc<Preview>)| weak.upgrade().iter().for_each(act);
        let it = with.clone();
        view.buffer().connect_changed(move |_| it(&Preview::restyle));
        let it = with.clone();
        view.buffer().connect_mark_set(move |_, _, _| it(&Preview::plan));
        let it = with.clone();
        view.connect_left_margin_notify(move |_| it(&Preview::plan));
        if let Some(adjustment) = view.vadjustment() {
            let (scrolled, resized) = (with.clone(), with.clone());
            adjustment.connect_value_changed(move |_| scrolled(&Preview::plan));
            adjustment.connect_changed(move |_| resized(&Preview::plan));
        }
        let events = gtk::EventControllerLegacy::new();
        events.set_propagation_phase(gtk::PropagationPhase::Capture);
        events.connect_event(move |_, event| {
            with(&|preview| preview.watch_button(event));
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

    pub(super) fn set_mode(self: &Rc<Self>, mode: Mode) {
        self.mode.set(mode);
        self.plan();
    }

    /// Styles again although the scene is the same.
    fn restyle(self: &Rc<Self>) {
        self.styled.take();
        self.plan();
    }

    fn watch_button(self: &Rc<Self>, event: &gdk::Event) {
        let is_held = match event.event_type() {
            gdk::EventType::ButtonPress => true,
            gdk::EventType::ButtonRelease => false,
            // A menu or a drag can take the release away.
            _ => event.modifier_state().contains(gdk::ModifierType::BUTTON1_MASK),
        };
        if self.is_held.replace(is_held) && !is_held {
            self.plan();
        }
    }

    /// Ticks a task, follows the table of contents, enters a table cell, or opens a link with Ctrl. Returns
    /// false if there is none at this point.
    fn click(&self, x: f64, y: f64, modifiers: gdk::ModifierType) -> bool {
        let (x, y) = self.view.window_to_buffer_coords(gtk::TextWindowType::Widget, x as i32, y as i32);
        let task = task_at(&self.view.ornaments().borrow(), self.view.upcast_ref(), x, y);
        if let Some((at, is_done)) = task.filter(|_| self.view.is_editable()) {
            self.input.change([(at + 1..at + 2, if is_done { " " } else { "x" })]);
            return true;
        }
        let heading = heading_at(&self.view.ornaments().borrow(), self.view.upcast_ref(), x, y);
        if let Some(heading) =
            heading.and_then(|at| outline(&self.input.text().to_string()).into_iter().nth(at))
        {
            let buffer = self.view.buffer();
            buffer.place_cursor(&buffer.iter_at_offset(self.input.text().scalar_of_byte(heading.at) as i32));
            self.view.scroll_to_mark(&buffer.get_insert(), 0.0, true, 0.0, 0.05);
            return true;
        }
        if let Some(at) =
            beside_text(&self.view, x, y).filter(|_| !modifiers.contains(gdk::ModifierType::SHIFT_MASK))
        {
            self.view.buffer().place_cursor(&self.view.buffer().iter_at_offset(at));
            self.view.grab_focus();
            return true;
        }
        let is_asked = modifiers.contains(gdk::ModifierType::CONTROL_MASK) && self.mode.get() != Mode::Plain;
        let Some(place) = self.view.iter_at_location(x, y).filter(|_| is_asked) else { return false };
        let text = self.input.text();
        let at = text.byte_of(place.offset() as usize);
        // Other people write these addresses, so they may not open files or start programs.
        let is_safe =
            |address: &str| ["https://", "http://", "mailto:"].iter().any(|it| address.starts_with(it));
        let address = spans(&text.to_string(), at..at, None).into_iter().find_map(|span| match span.kind {
            Kind::Link(address) if span.range.contains(&at) && is_safe(&address) => Some(address),
            _ => None,
        });
        address.inspect(|address| gtk::show_uri(gtk::Window::NONE, address, gdk::CURRENT_TIME)).is_some()
    }

    /// Styles before the next frame. GTK forbids changes of tags inside most of its signals.
    fn plan(self: &Rc<Self>) {
        if self.is_planned.replace(true) {
            return;
        }
        let preview = Rc::downgrade(self);
        glib::idle_add_local_full(glib::Priority::HIGH_IDLE, move || {
            if let Some(preview) = preview.upgrade() {
                preview.is_planned.set(false);
                preview.update();
            }
            glib::ControlFlow::Break
        });
    }

    /// Styles now, unless the tags are up to date.
    pub(super) fn update(&self) {
        let (view, buffer) = (&self.view, self.view.buffer());
        let caret = buffer.iter_at_mark(&buffer.get_insert());
        let before = self.carets.get();
        if !self.is_held.get() {
            self.carets.set([caret.offset(), buffer.iter_at_mark(&buffer.selection_bound()).offset()]);
        }
        let lines = view.height() / LINE_HEIGHT_MIN + MARGIN_LINES;
        let scene = Scene {
            chars: around(view.line_at_y(view.visible_rect().y()).0, MARGIN_LINES, lines),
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
                self.figures.forget_layouts();
            }
            self.figures.forget_near();
            // The view is about to scroll to a caret that jumped. It needs the final heights of those lines.
            if old.is_some() && before != scene.carets && !scene.chars.contains(&caret.offset()) {
                self.style(&scene, around(caret, lines, lines));
            }
            view.ornaments().replace(self.style(&scene, scene.chars.clone()));
            view.queue_draw();
            self.figures.load_due();
        }
        self.styled.replace(Some(scene));
    }

    /// Sets the tags of these characters. Returns what the view must draw there.
    fn style(&self, scene: &Scene, chars: Range<i32>) -> Vec<Ornament> {
        let passage = self.input.passage(&chars);
        let (wanted, carets) = (passage.bytes(&chars), scene.carets.map(|at| passage.byte(at)));
        let mut spans = match scene.mode {
            Mode::Plain => Vec::new(),
            mode => spans(&passage.source, wanted.clone(), (mode == Mode::Live).then_some(carets)),
        };
        spans.sort_by_key(|span| span.range.start);
        let mut styling = Styling {
            preview: self,
            passage: &passage,
            spans: &spans,
            carets,
            looks: Vec::new(),
            ornaments: Vec::new(),
        };
        let near = || spans.iter().filter(|it| it.range.start < wanted.end && it.range.end > wanted.start);
        near().for_each(|span| styling.span(span, scene.width));
        styling.hang(near());
        if scene.mode == Mode::Live {
            styling.figures(near(), scene.width);
        }
        self.tags.set(chars, styling.looks);
        styling.ornaments
    }
}

/// The characters from some lines above a place to some lines below it.
pub(super) fn around(place: gtk::TextIter, above: i32, below: i32) -> Range<i32> {
    let (mut start, mut end) = (place, place);
    start.backward_lines(above);
    end.forward_lines(below);
    start.offset().max(place.offset() - STYLED_CHARS_MAX)..end.offset().min(place.offset() + STYLED_CHARS_MAX)
}

/// Turns spans, which count bytes, into looks and ornaments, which count characters.
struct Styling<'a> {
    preview: &'a Preview,
    passage: &'a Passage,
    spans: &'a [Span],
    /// The head and the anchor of the selection.
    carets: [usize; 2],
    looks: Vec<(Look, Range<i32>)>,
    ornaments: Vec<Ornament>,
}

impl Styling<'_> {
    fn span(&mut self, span: &Span, width: i32) {
        let chars = self.passage.chars(&span.range);
        self.looks.extend(Look::of(&span.kind).iter().map(|look| (*look, chars.clone())));
        let at = chars.start;
        self.ornaments.push(match &span.kind {
            Kind::Bullet => Ornament::Bullet(at),
            Kind::Number(number) => Ornament::Number(chars.end, *number),
            Kind::Task(is_done) => Ornament::Task(at, *is_done),
            Kind::Bar => Ornament::Bar(at),
            Kind::Rule => Ornament::Rule(at),
            Kind::CodeBlock => Ornament::Shade(chars),
            Kind::Grid(grid) => return self.grid(grid, &span.range, width),
            _ => return,
        });
    }

    /// Makes room below each line for its figures.
    fn figures<'s>(&mut self, near: impl Iterator<Item = &'s Span>, width: i32) {
        let mut lines: BTreeMap<usize, (usize, Vec<_>)> = BTreeMap::new();
        for Span { range, kind } in near {
            let subject = match kind {
                Kind::Embed(embed) => Subject::Embed(embed.clone()),
                Kind::Contents => Subject::Contents,
                _ => continue,
            };
            let start = self.passage.source[..range.end].rfind('\n').map_or(0, |end| end + 1);
            let (end, drawings) = lines.entry(start).or_default();
            *end = range.end;
            drawings.push(self.preview.figures.drawing(subject, width));
        }
        for (start, (end, drawings)) in lines {
            let (at, mut above) = (self.passage.char(start), 0.0);
            for drawing in drawings.into_iter().rev() {
                above += drawing.height;
                self.ornaments.push(Ornament::Figure { at, above, drawing });
            }
            self.add(Look::Room(above as i32 + self.preview.view.pixels_below_lines()), &(start..end));
        }
    }

    /// Lets wrapped lines go on below the end of their prefix, whose letters all have one width.
    fn hang<'s>(&mut self, near: impl Iterator<Item = &'s Span> + Clone) {
        let letter = self.measure(&"0".repeat(100), [(Look::Fixed, 0..100)]);
        let hidden: Vec<_> = near.clone().filter(|it| it.kind == Kind::Hidden).map(|it| &it.range).collect();
        let mut prefixes: Vec<_> = near.filter(|it| it.kind == Kind::Prefix).map(|it| &it.range).collect();
        prefixes.sort_by_key(|prefix| (prefix.start, std::cmp::Reverse(prefix.end)));
        prefixes.dedup_by_key(|prefix| prefix.start);
        for prefix in prefixes {
            let gone: usize = hidden.iter().filter(|it| prefix.contains(&it.start)).map(|it| it.len()).sum();
            let width = prefix.len().saturating_sub(gone).min(40) as i32 * letter / 100;
            self.add(Look::Hang(width), prefix);
        }
    }

    /// The width of words with these looks, pixels.
    fn measure(&self, words: &str, looks: impl IntoIterator<Item = (Look, Range<usize>)>) -> i32 {
        self.layout(words, looks).pixel_size().0
    }

    fn layout(&self, words: &str, looks: impl IntoIterator<Item = (Look, Range<usize>)>) -> pango::Layout {
        let attributes = pango::AttrList::new();
        for (look, bytes) in looks {
            for mut attribute in look.font() {
                attribute.set_start_index(bytes.start as u32);
                attribute.set_end_index(bytes.end as u32);
                attributes.insert(attribute);
            }
        }
        let layout = self.preview.view.create_pango_layout(Some(&words.replace('\0', "?")));
        layout.set_attributes(Some(&attributes));
        layout
    }

    fn add(&mut self, look: Look, bytes: &Range<usize>) {
        self.looks.push((look, self.passage.chars(bytes)));
    }
}

#[cfg(test)]
mod tests;
