//! The spreadsheet page: the tabs, formula bar and grid, connected to the document by a single binding.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use gtk::prelude::*;
use gtk::{gdk, glib};
use relm4::gtk;
use relm4::prelude::*;
use rustidocs_calc::EvaluatorClient;
use rustidocs_editor::SavedFilter;

pub(crate) use super::binding::SheetContent;
use super::binding::{Binding, BindingEvent, SheetWidgets};
use super::busy_indicator::{BusyIndicator, NOTICE_AFTER};
use super::cell_editor::CellEditor;
use super::chart_view::ChartView;
use super::function_help::FunctionHelp;
use super::grid::Grid;
use super::replace_bar::ReplaceBar;
use crate::i18n::tr;
use crate::page::{PageInput, PageOutput};
use crate::session::outgoing::OutgoingEdits;
use crate::session::replica::SheetReplica;
use crate::session::{DocumentHandle, SendError};
use crate::ui::comments::CommentTarget;
use crate::ui::find_bar::FindBar;
use crate::ui::weak;
use crate::ui::widgets::{append_all, hbox};

/// Minimum interval between selection summary updates.
const SUMMARY_WAIT: Duration = Duration::from_millis(120);

/// Padding around the cell editor's text, in pixels.
const EDITOR_PADDING: i32 = 16;

/// A spreadsheet page's startup parameters.
pub struct SheetInit {
    /// The document handle, which receives the page's edits.
    pub handle: DocumentHandle,
    /// The replica that the page edits, initially empty.
    pub replica: SheetReplica,
}

/// The page for a spreadsheet.
pub struct SheetPage {
    binding: Rc<Binding>,
    find: FindBar,
    notice: BusyIndicator,
    has_arrived: bool,
    /// The cells to select when the document is shown.
    place: Cell<Option<serde_json::Value>>,
    /// The commands that restore the personal filters when the document is shown.
    pub(crate) filters: Cell<Vec<SavedFilter>>,
    reported_undo: Cell<(bool, bool)>,
    summing: Rc<Cell<bool>>,
}

/// The page's internal messages.
#[derive(Debug)]
pub enum SheetEvent {
    /// New formula values are ready.
    Computed,
    /// A message from the binding.
    Binding(BindingEvent),
    /// Signals that the selection summary should be updated.
    Sum,
    /// Signals that the busy indicator should be shown.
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
        let parts = SheetWidgets::new();
        let find = FindBar::new(tr("Find in sheet"));
        let replace = ReplaceBar::new(&find.bar);
        parts.bar.widget().set_hexpand(true);
        let row = hbox(0, &[parts.bar.widget(), parts.tools.formula_buttons()]);
        let separator = gtk::Separator::new(gtk::Orientation::Horizontal);
        append_all(&root, &[parts.tools.widget(), &row, &separator, &find.bar, replace.widget()]);
        let cells = overlay(&parts.grid, &parts.editor, &parts.help);
        let notice = BusyIndicator::opening();
        let indicators = notice.overlay_on(&cells);
        indicators.add_overlay(&parts.calculation.label);
        root.append(&hbox(0, &[&indicators, parts.panel.widget()]));
        schedule_busy_indicator(&sender);
        append_all(&root, &[parts.conflicts.widget(), parts.filter.widget(), parts.tabs.widget()]);

        let notes = sender.command_sender().clone();
        let evaluator = EvaluatorClient::spawn(move || {
            let _ = notes.send(SheetEvent::Computed);
        });
        if let Err(error) = &evaluator {
            tracing::error!(%error, "failed to spawn the formula thread");
            let _ = sender.output(PageOutput::Notice(tr("Formulas can’t be calculated right now.").into()));
        }
        let notes = sender.command_sender().clone();
        let binding =
            Binding::new(parts, init.replica, OutgoingEdits::new(init.handle), evaluator.ok(), move |note| {
                let _ = notes.send(SheetEvent::Binding(note));
            });
        binding.attach_charts(&cells);
        let (finder, found) = (Rc::downgrade(&binding), find.found.clone());
        find.connect_event(move |event| {
            if let Some(binding) = finder.upgrade() {
                found.set_label(&binding.find(event));
            }
        });
        let found = find.found.clone();
        replace.connect_event(weak::handler(&binding, move |it, event| found.set_label(&it.replace(event))));
        let model = SheetPage {
            binding,
            find,
            notice,
            has_arrived: false,
            place: Cell::new(None),
            filters: Cell::default(),
            reported_undo: Cell::new((false, false)),
            summing: Rc::default(),
        };
        ComponentParts { model, widgets: () }
    }

    fn update(&mut self, input: PageInput, sender: ComponentSender<Self>, _root: &gtk::Box) {
        match input {
            PageInput::Updates(updates) => self.binding.receive(&updates),
            PageInput::Peers(peers) => self.binding.set_peers(peers),
            PageInput::Person(name) => self.binding.set_user_name(name),
            PageInput::Editable(editable) => self.binding.set_editable(editable),
            PageInput::Title(_) | PageInput::Online(_) | PageInput::Preview => {}
            PageInput::Retry => self.binding.retry(),
            PageInput::Undo => self.binding.undo(),
            PageInput::Redo => self.binding.redo(),
            PageInput::Find => self.find.open(None),
            PageInput::Place(place) => self.place.set(Some(place)),
            PageInput::Returned => {
                self.reported_undo.take();
                self.schedule_summary(&sender);
            }
            PageInput::Arrived => self.has_arrived = true,
            PageInput::Focus => {
                self.binding.focus_editor_or_grid();
                self.report_ready(&sender);
            }
        }
        self.report_undo_state(&sender);
    }

    fn update_cmd(&mut self, note: SheetEvent, sender: ComponentSender<Self>, _root: &gtk::Box) {
        match note {
            SheetEvent::Computed => self.binding.show_computed_values(),
            SheetEvent::Sum => {
                let _ = sender.output(PageOutput::Summary(self.binding.summary()));
            }
            SheetEvent::Wait => self.notice.update(self.binding.is_busy()),
            SheetEvent::Binding(BindingEvent::Busy(true)) => schedule_busy_indicator(&sender),
            SheetEvent::Binding(BindingEvent::Busy(false) | BindingEvent::KeysReleased) => {
                self.report_ready(&sender)
            }
            SheetEvent::Binding(BindingEvent::Changed) => {
                self.report_undo_state(&sender);
                self.schedule_summary(&sender);
            }
            SheetEvent::Binding(BindingEvent::Message(message)) => {
                let _ = sender.output(PageOutput::Notice(message));
            }
            SheetEvent::Binding(BindingEvent::Filters(all)) => _ = sender.output(PageOutput::Filters(all)),
            SheetEvent::Binding(BindingEvent::Ended) => {
                let _ = sender.output(PageOutput::Failed(SendError::Ended.to_string()));
            }
            SheetEvent::Binding(BindingEvent::Failed) => {
                let message =
                    tr("This spreadsheet has content that this version of RustiDocs can’t display.");
                let _ = sender.output(PageOutput::Failed(message.into()));
            }
        }
    }
}

impl SheetPage {
    /// Commits any open cell editor, because the page is about to close.
    pub fn commit_input(&self) {
        self.binding.flush_before_close();
    }

    /// Returns the selected cells, for [`PageInput::Place`].
    pub fn position(&self) -> Option<serde_json::Value> {
        self.binding.cursor()
    }

    /// Returns the workbook as a [`CommentTarget`] for the comments panel.
    pub fn comment_target(&self) -> Rc<dyn CommentTarget> {
        Rc::new(Rc::clone(&self.binding))
    }

    /// Returns the document as displayed, for export.
    pub(crate) fn content(&self) -> SheetContent {
        self.binding.content()
    }

    /// Notifies the window once the document is displayed.
    fn report_ready(&self, sender: &ComponentSender<Self>) {
        if self.has_arrived && !self.binding.is_opening() {
            self.place.take().into_iter().for_each(|place| self.binding.restore_cursor(place));
            self.filters.take().into_iter().for_each(|filter| self.binding.restore_filter(filter));
            if !self.binding.is_busy() {
                self.notice.mark_loaded();
            }
            if !self.binding.holds_keys() {
                let _ = sender.output(PageOutput::TakesKeys);
            }
        }
    }

    fn report_undo_state(&self, sender: &ComponentSender<Self>) {
        let state = self.binding.undo_state();
        if self.reported_undo.replace(state) != state {
            let (can_undo, can_redo) = state;
            let _ = sender.output(PageOutput::UndoState { can_undo, can_redo });
        }
    }

    fn schedule_summary(&self, sender: &ComponentSender<Self>) {
        if !self.summing.replace(true) {
            let (summing, notes) = (Rc::clone(&self.summing), sender.command_sender().clone());
            glib::timeout_add_local_once(SUMMARY_WAIT, move || {
                summing.set(false);
                let _ = notes.send(SheetEvent::Sum);
            });
        }
    }
}

/// Shows the busy indicator after a delay, unless the work has finished by then.
fn schedule_busy_indicator(sender: &ComponentSender<SheetPage>) {
    let notes = sender.command_sender().clone();
    glib::timeout_add_local_once(NOTICE_AFTER, move || {
        let _ = notes.send(SheetEvent::Wait);
    });
}

/// The grid, overlaid with the cell editor and formula help.
fn overlay(grid: &Grid, editor: &CellEditor, help: &FunctionHelp) -> gtk::Overlay {
    let scroll = gtk::ScrolledWindow::builder().child(grid).vexpand(true).hexpand(true).build();
    // A cell editor that scrolls out of view must not overlap the toolbar.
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
        // The editor grows with its text so all of it stays visible.
        let text = entry.create_pango_layout(Some(entry.text().as_str())).pixel_size().0;
        let room = (f64::from(overlay.width()) - x).max(width);
        let least = widget.measure(gtk::Orientation::Horizontal, -1).0;
        let width = width.max(f64::from(least.max(text + EDITOR_PADDING)).min(room));
        Some(gdk::Rectangle::new(x as i32 - 1, y as i32 - 1, width as i32 + 1, height as i32 + 1))
    });
    overlay
}
