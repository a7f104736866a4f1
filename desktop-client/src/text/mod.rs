//! The editor page for text documents.
//!
//! # Layout
//!
//! - [`input`]: the bridge between the buffer and the replica.
//! - [`view`]: the view, with remote [`carets`].
//! - [`preview`]: rendered Markdown, built from [`tags`] and [`decorations`]. It parses a [`passage`].
//! - [`figures`]: loads images, ranges, charts and the table of contents. [`drawing`] lays them out.
//!   [`images`] and [`ranges`] insert them.
//! - [`tools`]: the Markdown toolbar and shortcuts, with the [`outline`]. [`editing`] applies their edits.
//! - [`typed_format`]: keeps bold and other formats valid while the user types.
//! - [`tables`]: the table menu, and caret movement in rendered tables.
//! - [`preferences`]: the source view and zoom preferences.
//! - [`find`]: find and replace. [`spelling`]: spell checking.
//! - [`conflicts`]: marks and lists the places that concurrent edits have garbled.
//! - [`comments`]: highlights commented text. [`links`]: links to documents and attachments.
//! - [`clipboard`]: copies and pastes HTML. [`print`]: prints the document.
//! - [`statistics`]: counts for the status bar.
//! - [`viewer`]: a read-only view for version history.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use gtk::glib;
use relm4::prelude::*;
use relm4::{adw, gtk};
use sourceview5::prelude::*;

use crate::i18n::{msgid, tr};
use crate::page::{PageInput, PageOutput};
use crate::session::collaborator::Peer;
use crate::session::presence::CURSOR;
use crate::session::replica::TextReplica;
use crate::session::{DocumentHandle, SendError};
use crate::ui::accessible::with_accessible_name;
use crate::ui::banner::Banner;
use crate::ui::find_bar::FindBar;
use crate::ui::weak;

mod carets;
mod clipboard;
mod comments;
mod conflicts;
mod decorations;
mod drawing;
mod editing;
mod figures;
mod find;
mod images;
mod input;
pub(crate) mod links;
mod outline;
mod passage;
pub(crate) mod preferences;
mod preview;
pub(crate) mod print;
mod ranges;
mod spelling;
mod statistics;
mod tables;
mod tags;
mod tools;
mod typed_format;
mod view;
pub(crate) mod viewer;

use conflicts::Conflicts;
use input::BufferBinding;
use spelling::SpellChecker;
use tools::Tools;
use view::DocumentView;

/// Minimum interval between word count updates in the status bar.
const SUMMARY_WAIT: Duration = Duration::from_millis(250);

/// Scales the word count interval with document size, in bytes of text per millisecond of delay. Counting
/// scans the whole text, so larger documents are counted less often.
const SUMMARY_BYTES_PER_MS: u64 = 500;

/// Minimum interval between caret updates sent to the session. The session applies its own throttling as
/// well.
const CARET_WAIT: Duration = Duration::from_millis(30);

/// Banner text for a document that cannot be edited in this app.
const READ_ONLY: &str =
    msgid("This document uses another app’s format. You can view the text here and edit it in that app.");

/// A text page's startup parameters.
pub struct TextInit {
    /// The document handle, which receives the page's edits.
    pub handle: DocumentHandle,
    /// The replica that the page edits, initially empty.
    pub replica: TextReplica,
}

/// The page for a text document.
pub struct TextPage {
    input: Rc<BufferBinding>,
    buffer: sourceview5::Buffer,
    view: DocumentView,
    tools: Rc<Tools>,
    spelling: Rc<SpellChecker>,
    conflicts: Rc<Conflicts>,
    find: FindBar,
    banner: Banner,
    /// True if the window allows editing.
    editable: bool,
    has_arrived: bool,
    is_online: bool,
    peers: Vec<Peer>,
    /// True while a word count update is scheduled.
    counting: Rc<Cell<bool>>,
    reported_undo: Cell<(bool, bool)>,
}

/// The page's internal messages.
#[derive(Debug)]
pub enum TextEvent {
    /// The user edited the text or moved the caret.
    Changed,
    /// Signals that the conflicts and the word and line counts should be updated.
    Count,
    /// The word and line counts, formatted for display.
    Counted(String),
}

impl Component for TextPage {
    type Init = TextInit;
    type Input = PageInput;
    type Output = PageOutput;
    type CommandOutput = TextEvent;

    type Root = gtk::Box;
    type Widgets = ();

    fn init_root() -> gtk::Box {
        gtk::Box::new(gtk::Orientation::Vertical, 0)
    }

    fn init(init: TextInit, root: gtk::Box, sender: ComponentSender<Self>) -> ComponentParts<Self> {
        let buffer = sourceview5::Buffer::new(None);
        buffer.set_enable_undo(false);
        buffer.set_highlight_matching_brackets(false);
        buffer.set_highlight_syntax(false);

        let view = document_view(&buffer);
        let scroller = view.in_scrolled_window();

        // GTK emits this signal while validating the visible lines, and aborts if a handler invalidates them,
        // so set the new width later.
        let fit =
            weak::handler(&view, |view, width| weak::before_frame(view, move |view| view.fit_column(width)));
        scroller.hadjustment().connect_page_size_notify(move |adjustment| fit(adjustment.page_size() as i32));
        follow_color_scheme(&buffer);

        let touched = Rc::new(Cell::new(false));
        let events = sender.command_sender().clone();
        let touch = move || {
            if !touched.replace(true) {
                let touched = Rc::clone(&touched);
                let events = events.clone();
                glib::timeout_add_local_once(CARET_WAIT, move || {
                    touched.set(false);
                    let _ = events.send(TextEvent::Changed);
                });
            }
        };

        let input = BufferBinding::bind(&buffer, init.replica, init.handle, touch.clone());
        buffer.connect_cursor_position_notify(move |_| touch());
        let set_composing = weak::handler(&input, |input, is_composing| input.set_composing(is_composing));
        view.connect_preedit_changed(move |_, composed| set_composing(!composed.is_empty()));
        preferences::add_zoom_shortcuts(&view);

        let (find, replace) = find::create_search_bars(&view, &buffer, &input);

        let model = TextPage {
            tools: Tools::bind(&view, &input),
            spelling: SpellChecker::bind(&view, &input),
            conflicts: Conflicts::new(&view, &input),
            input,
            buffer,
            view,
            find: find.clone(),
            banner: Banner::new("changes-prevent-symbolic"),
            editable: false,
            has_arrived: false,
            is_online: false,
            peers: Vec::new(),
            counting: Rc::default(),
            reported_undo: Cell::new((false, false)),
        };
        clipboard::bind(&model.view, &model.tools);
        model.schedule_count(&sender);

        root.append(model.tools.widget());
        root.append(&find.bar);
        root.append(replace.widget());
        root.append(&scroller);
        root.append(model.conflicts.widget());
        root.append(&model.banner.revealer);
        links::bind_completion(&model.tools.editing, &root);
        ComponentParts { model, widgets: () }
    }

    fn update(&mut self, input: PageInput, sender: ComponentSender<Self>, _root: &gtk::Box) {
        match input {
            PageInput::Updates(updates) => {
                self.input.preserve_cell_selection(|| {
                    self.input.receive(&updates);
                    self.repair(!self.is_online);
                });
                self.update_editable();
                self.place_carets();
                self.schedule_count(&sender);
            }
            PageInput::Peers(peers) => {
                self.peers = peers;
                self.place_carets();
            }
            PageInput::Editable(editable) => {
                self.editable = editable;
                // The first updates can arrive before we are allowed to repair them.
                self.repair(true);
                self.update_editable();
            }
            PageInput::Title(title) => {
                self.tools.set_title(&title);
                self.spelling.set_title(&title);
                self.schedule_count(&sender);
            }
            PageInput::Preview => self.tools.show_preview(),
            PageInput::Place(place) => self.restore_caret(place),
            PageInput::Online(is_online) => self.is_online = is_online,
            PageInput::Retry => self.input.outgoing.retry(),
            PageInput::Undo if self.view.is_editable() => self.revert(BufferBinding::undo),
            PageInput::Redo if self.view.is_editable() => self.revert(BufferBinding::redo),
            PageInput::Undo | PageInput::Redo | PageInput::Person(_) => {}
            PageInput::Find => self.find.open(self.selected_text().as_deref()),
            PageInput::Returned => {
                self.reported_undo.take();
                self.schedule_count(&sender);
            }
            PageInput::Arrived => self.has_arrived = true,
            PageInput::Focus => {
                self.view.grab_focus();
                if self.has_arrived {
                    let _ = sender.output(PageOutput::TakesKeys);
                }
            }
        }

        self.report_undo_state(&sender);
        if self.input.has_failed() {
            let message = tr("This document has content that this version of RustiDocs can’t display.");
            let _ = sender.output(PageOutput::Failed(message.into()));
        }
    }

    fn update_cmd(&mut self, event: TextEvent, sender: ComponentSender<Self>, _root: &gtk::Box) {
        match event {
            TextEvent::Changed if self.input.outgoing.is_session_closed() => {
                let _ = sender.output(PageOutput::Failed(SendError::Ended.to_string()));
            }
            TextEvent::Changed => {
                if self.input.take_too_long_flag() {
                    let message =
                        tr("Couldn’t insert the text because it would exceed the document size limit.");
                    let _ = sender.output(PageOutput::Notice(message.into()));
                }
                self.publish_caret();
                self.report_undo_state(&sender);
                self.schedule_count(&sender);
            }
            TextEvent::Count => {
                self.conflicts.refresh();
                let text = self.input.text();
                let is_markdown = self.tools.is_markdown();
                sender.spawn_oneshot_command(move || {
                    TextEvent::Counted(statistics::summary(&text, is_markdown))
                });
            }
            TextEvent::Counted(summary) => {
                let _ = sender.output(PageOutput::Summary(summary));
            }
        }
    }
}

impl TextPage {
    /// Returns the caret, for [`PageInput::Place`].
    pub fn position(&self) -> Option<serde_json::Value> {
        serde_json::to_value(self.input.caret()?).ok()
    }

    /// Restores the caret but not the selection, so that the first keystroke cannot overwrite previously
    /// selected text. The place can also be the URL of a heading.
    fn restore_caret(&self, place: serde_json::Value) {
        let heading = place.as_str().and_then(|url| rustidocs_markdown::find_anchor(&self.source(), url));
        let caret = serde_json::from_value(place).ok().and_then(|caret| Some(self.input.locate(&caret)?.1));
        let Some(head) = caret.or(heading.map(|at| self.input.text().byte_to_scalar(at) as i32)) else {
            return;
        };
        self.buffer.place_cursor(&self.buffer.iter_at_offset(head));

        // Line heights are unknown until the view has its size and column width.
        self.view.add_tick_callback(|view, _| {
            if view.height() == 0 || view.left_margin() == 0 {
                return glib::ControlFlow::Continue;
            }
            // GTK measures all lines before this runs. Scrolling earlier would end up at the wrong position.
            glib::idle_add_local_once(weak::callback(view, |view| {
                view.scroll_to_mark(&view.buffer().get_insert(), 0.0, true, 0.0, 0.4);
            }));
            glib::ControlFlow::Break
        });
    }

    /// Returns the whole text.
    pub fn source(&self) -> String {
        self.input.text().to_string()
    }

    fn revert(&self, step: fn(&BufferBinding)) {
        self.input.outgoing.batch(|| {
            step(&self.input);
            self.repair(false);
        });
        self.reveal_caret();
    }

    fn repair(&self, is_reconnect: bool) {
        if self.editable && self.tools.is_markdown() {
            self.input.repair(is_reconnect);
        }
    }

    fn update_editable(&self) {
        let read_only = self.input.is_read_only();
        self.tools.set_editable(self.editable && !read_only);
        self.conflicts.set_editable(self.editable && !read_only);
        self.banner.set_message(read_only.then_some(tr(READ_ONLY)));
    }

    fn place_carets(&self) {
        self.view.place_carets(&self.peers, |peer| self.input.locate(peer.caret.as_ref()?));
    }

    fn schedule_count(&self, sender: &ComponentSender<Self>) {
        if !self.counting.replace(true) {
            let counting = Rc::clone(&self.counting);
            let events = sender.command_sender().clone();
            let longer = Duration::from_millis(self.input.text().len_bytes() as u64 / SUMMARY_BYTES_PER_MS);
            glib::timeout_add_local_once(SUMMARY_WAIT + longer, move || {
                counting.set(false);
                let _ = events.send(TextEvent::Count);
            });
        }
    }

    fn publish_caret(&self) {
        if let Some(caret) = self.position() {
            // If the session is busy, skip this update. The next caret move sends a new one.
            let _ = self.input.handle.set_presence(CURSOR, caret);
        }
    }

    fn report_undo_state(&self, sender: &ComponentSender<Self>) {
        let state = if self.editable { self.input.undo_state() } else { (false, false) };
        if self.reported_undo.replace(state) != state {
            let (can_undo, can_redo) = state;
            let _ = sender.output(PageOutput::UndoState { can_undo, can_redo });
        }
    }

    fn reveal_caret(&self) {
        self.input.close_undo_group();
        self.view.scroll_mark_onscreen(&self.buffer.get_insert());
    }

    fn selected_text(&self) -> Option<String> {
        let (start, end) = self.buffer.selection_bounds()?;
        Some(self.buffer.text(&start, &end, false).into())
    }
}

fn document_view(buffer: &sourceview5::Buffer) -> DocumentView {
    let view: DocumentView = with_accessible_name(tr("Text"));
    view.set_buffer(Some(buffer));
    view.set_wrap_mode(gtk::WrapMode::WordChar);
    view.set_editable(false);
    view.set_top_margin(28);
    view.set_bottom_margin(160);
    view.set_pixels_below_lines(4);
    view.set_pixels_inside_wrap(4);
    view.add_css_class("document-text");
    view
}

/// Keeps the buffer's colors in sync with the light or dark theme.
fn follow_color_scheme(buffer: &sourceview5::Buffer) {
    let apply = |buffer: &sourceview5::Buffer| {
        let name = if adw::StyleManager::default().is_dark() { "Adwaita-dark" } else { "Adwaita" };
        buffer.set_style_scheme(sourceview5::StyleSchemeManager::default().scheme(name).as_ref());
    };
    apply(buffer);
    adw::StyleManager::default().connect_dark_notify(weak::signal(buffer, apply));
}
