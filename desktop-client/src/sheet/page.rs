//! The sheet page: tabs, formula bar and grid around one binding.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use gtk::prelude::*;
use gtk::{gdk, glib};
use relm4::prelude::*;
use relm4::{adw, gtk};
use rustidocs_calc::EvaluatorClient;
use rustidocs_sheet::SheetId;

pub(crate) use super::binding::SheetContent;
use super::binding::{Binding, BindingEvent, Parts};
use super::cell_editor::CellEditor;
use super::chart_view::ChartView;
use super::function_help::FunctionHelp;
use super::grid::Grid;
use super::notice::{NOTICE_AFTER, Notice};
use super::replace_bar::ReplaceBar;
use crate::i18n::tr;
use crate::page::{PageInput, PageOutput};
use crate::session::outgoing::Outgoing;
use crate::session::replica::SheetReplica;
use crate::session::{DocumentHandle, SendError};
use crate::ui::comments::Subject;
use crate::ui::dialogs;
use crate::ui::find_bar::FindBar;

/// Shortest time between two summaries of the selection.
const SUMMARY_WAIT: Duration = Duration::from_millis(120);

/// Space around the text in the editor of a cell, pixels.
const EDITOR_PADDING: i32 = 16;

/// Everything that a sheet page needs to start.
pub struct SheetInit {
    /// The page's handle of its document. It takes the edits.
    pub handle: DocumentHandle,
    /// The replica that the page edits. It is empty at first.
    pub replica: SheetReplica,
}

/// The page of a sheet document.
pub struct SheetPage {
    binding: Rc<Binding>,
    find: FindBar,
    notice: Notice,
    has_arrived: bool,
    /// The cells to select when the document is shown.
    place: Cell<Option<serde_json::Value>>,
    told_undo: Cell<(bool, bool)>,
    summing: Rc<Cell<bool>>,
}

/// Messages of the page to itself.
#[derive(Debug)]
pub enum SheetEvent {
    /// New values of formulas are ready.
    Computed,
    /// A message from the binding.
    Binding(BindingEvent),
    /// It is time to sum up the selection.
    Sum,
    /// It is time to tell that the person must wait.
    Wait,
}

impl Component for SheetPage {
    type Init = SheetInit;
    type Input = PageInput;
    type Output = PageOutput;
    type CommandOutput = SheetEvent;
    type Root = gtk::Box;
    type Widgets = ();

    fn init_root() -> gtk::Box {
        gtk::Box::new(gtk::Orientation::Vertical, 0)
    }

    fn init(init: SheetInit, root: gtk::Box, sender: ComponentSender<Self>) -> ComponentParts<Self> {
        let parts = Parts::new();
        let find = FindBar::new(tr("Find in this sheet"));
        let replace = ReplaceBar::new(find.widget());
        root.append(find.widget());
        root.append(replace.widget());
        root.append(parts.tools.widget());
        let row = gtk::Box::default();
        parts.bar.widget().set_hexpand(true);
        row.append(parts.bar.widget());
        row.append(parts.tools.data_row());
        root.append(&row);
        root.append(&gtk::Separator::new(gtk::Orientation::Horizontal));
        let cells = overlay(&parts.grid, &parts.editor, &parts.help);
        let notice = Notice::opening();
        root.append(&notice.over(&cells));
        wait_soon(&sender);
        root.append(parts.conflicts.widget());
        root.append(parts.filter.widget());
        root.append(parts.tabs.widget());

        let notes = sender.command_sender().clone();
        let evaluator = EvaluatorClient::spawn(move || {
            let _ = notes.send(SheetEvent::Computed);
        });
        if let Err(error) = &evaluator {
            tracing::error!(%error, "no thread for formulas");
            let _ = sender.output(PageOutput::Notice(tr("Formulas cannot be computed right now.").into()));
        }
        let notes = sender.command_sender().clone();
        let binding =
            Binding::new(parts, init.replica, Outgoing::new(init.handle), evaluator.ok(), move |note| {
                let _ = notes.send(SheetEvent::Binding(note));
            });
        binding.lay_charts_on(&cells);
        let (finder, found) = (Rc::downgrade(&binding), find.found().clone());
        find.connect_event(move |event| {
            if let Some(binding) = finder.upgrade() {
                found.set_label(&binding.find(event));
            }
        });
        let (replacer, found) = (Rc::downgrade(&binding), find.found().clone());
        replace.connect_event(move |event| {
            if let Some(binding) = replacer.upgrade() {
                found.set_label(&binding.replace(event));
            }
        });
        let model = SheetPage {
            binding,
            find,
            notice,
            has_arrived: false,
            place: Cell::new(None),
            told_undo: Cell::new((false, false)),
            summing: Rc::default(),
        };
        ComponentParts { model, widgets: () }
    }

    fn update(&mut self, input: PageInput, sender: ComponentSender<Self>, _root: &gtk::Box) {
        match input {
            PageInput::Updates(updates) => self.binding.receive(&updates),
            PageInput::Peers(peers) => self.binding.set_peers(peers),
            PageInput::Person(name) => self.binding.set_person(name),
            PageInput::Editable(editable) => self.binding.set_editable(editable),
            PageInput::Title(_) => {}
            PageInput::Retry => self.binding.retry(),
            PageInput::Undo => self.binding.undo(),
            PageInput::Redo => self.binding.redo(),
            PageInput::Find => self.find.open(None),
            PageInput::Place(place) => self.place.set(Some(place)),
            PageInput::Online(_) => {}
            PageInput::Arrived => self.has_arrived = true,
            PageInput::Focus => {
                self.binding.focus_typing();
                self.tell_ready(&sender);
            }
        }
        self.tell_undo(&sender);
    }

    fn update_cmd(&mut self, note: SheetEvent, sender: ComponentSender<Self>, _root: &gtk::Box) {
        match note {
            SheetEvent::Computed => self.binding.computed(),
            SheetEvent::Sum => {
                let _ = sender.output(PageOutput::Summary(self.binding.summary()));
            }
            SheetEvent::Wait => self.notice.update(self.binding.is_busy()),
            SheetEvent::Binding(BindingEvent::Busy(true)) => wait_soon(&sender),
            SheetEvent::Binding(BindingEvent::Busy(false)) => self.tell_ready(&sender),
            SheetEvent::Binding(BindingEvent::Changed) => {
                self.tell_undo(&sender);
                self.sum_soon(&sender);
            }
            SheetEvent::Binding(BindingEvent::Message(words)) => {
                let _ = sender.output(PageOutput::Notice(words));
            }
            SheetEvent::Binding(BindingEvent::AskName(sheet, name)) => self.ask_name(sheet, &name),
            SheetEvent::Binding(BindingEvent::Ended) => {
                let _ = sender.output(PageOutput::Failed(SendError::Ended.to_string()));
            }
            SheetEvent::Binding(BindingEvent::Failed) => {
                let words = tr("This sheet holds something that this version cannot show.");
                let _ = sender.output(PageOutput::Failed(words.into()));
            }
        }
    }
}

impl SheetPage {
    /// Stores the text of an open cell editor, as the page is about to go.
    pub fn finish(&self) {
        self.binding.leave();
    }

    /// Returns the selected cells, for [`PageInput::Place`].
    pub fn place(&self) -> Option<serde_json::Value> {
        self.binding.cursor()
    }

    /// Returns the sheets as comments need them.
    pub fn subject(&self) -> Rc<dyn Subject> {
        Rc::new(Rc::clone(&self.binding))
    }

    /// Returns the document as it is shown, for a file.
    pub(crate) fn content(&self) -> SheetContent {
        self.binding.content()
    }

    /// Tells the window if the person sees the document.
    fn tell_ready(&self, sender: &ComponentSender<Self>) {
        if self.has_arrived && !self.binding.is_opening() {
            self.place.take().into_iter().for_each(|place| self.binding.return_to(place));
            if !self.binding.is_busy() {
                self.notice.opened();
            }
            let _ = sender.output(PageOutput::TakesKeys);
        }
    }

    fn tell_undo(&self, sender: &ComponentSender<Self>) {
        let state = self.binding.undo_state();
        if self.told_undo.replace(state) != state {
            let (can_undo, can_redo) = state;
            let _ = sender.output(PageOutput::UndoState { can_undo, can_redo });
        }
    }

    fn sum_soon(&self, sender: &ComponentSender<Self>) {
        if !self.summing.replace(true) {
            let (summing, notes) = (Rc::clone(&self.summing), sender.command_sender().clone());
            glib::timeout_add_local_once(SUMMARY_WAIT, move || {
                summing.set(false);
                let _ = notes.send(SheetEvent::Sum);
            });
        }
    }

    fn ask_name(&self, sheet: SheetId, name: &str) {
        let window = self.binding.grid().root().and_downcast::<adw::ApplicationWindow>();
        if let Some(window) = window {
            let binding = Rc::clone(&self.binding);
            let answer = dialogs::ask(&window, [tr("Rename Sheet"), "", tr("Title"), tr("_Rename")], name);
            relm4::spawn_local(async move { answer.await.map(|name| binding.rename(&sheet, &name)) });
        }
    }
}

/// Tells the person after a time that they must wait, if that is still so.
fn wait_soon(sender: &ComponentSender<SheetPage>) {
    let notes = sender.command_sender().clone();
    glib::timeout_add_local_once(NOTICE_AFTER, move || {
        let _ = notes.send(SheetEvent::Wait);
    });
}

/// The grid, with the editor over the active cell, and the help for its formula.
fn overlay(grid: &Grid, editor: &CellEditor, help: &FunctionHelp) -> gtk::Overlay {
    let scroll = gtk::ScrolledWindow::builder().child(grid).vexpand(true).hexpand(true).build();
    // An open cell that is scrolled away must not lie on the toolbar.
    let overlay = gtk::Overlay::builder().child(&scroll).overflow(gtk::Overflow::Hidden).build();
    overlay.add_overlay(editor.widget());
    overlay.add_overlay(help.widget());
    let (grid, edited, help) = (grid.clone(), editor.widget().clone(), help.clone());
    let entry = editor.entry().clone();
    overlay.connect_get_child_position(move |overlay, widget| {
        if widget == help.widget() {
            return Some(help.place(overlay, edited.is_visible().then(|| edited.allocation())));
        }
        if let Some(chart) = widget.downcast_ref::<ChartView>() {
            return chart.visible_part(&grid, overlay);
        }
        let at = grid.read(|model| model.selection.active);
        let (x, y, width, height) = grid.cell_area(at);
        let (x, y) = grid.translate_coordinates(overlay, x, y)?;
        // The editor grows with its text, so that the person sees all of it.
        let text = entry.create_pango_layout(Some(entry.text().as_str())).pixel_size().0;
        let room = (f64::from(overlay.width()) - x).max(width);
        let least = widget.measure(gtk::Orientation::Horizontal, -1).0;
        let width = width.max(f64::from(least.max(text + EDITOR_PADDING)).min(room));
        Some(gdk::Rectangle::new(x as i32 - 1, y as i32 - 1, width as i32 + 1, height as i32 + 1))
    });
    overlay
}
