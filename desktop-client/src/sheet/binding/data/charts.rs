//! The charts of the shown sheet: their widgets over the grid, and the actions of the person.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use adw::prelude::*;
use gtk::gdk_pixbuf::Pixbuf;
use gtk::{gdk, gio, glib};
use relm4::{adw, gtk};
use rustidocs_calc::view::chart::{Plot, Unfit};
use rustidocs_editor::{ChartUpdate, Operation};
use rustidocs_sheet::{CellRange, Chart, ChartChange};

use crate::i18n::{msgid, tr, translated, trn};
use crate::sheet::axis::Axis;
use crate::sheet::binding::Binding;
use crate::sheet::chart_dialog::{self, kind_name};
use crate::sheet::chart_view::{ChartEvent, ChartView, Content};
use crate::sheet::selection::{Position, Selection};
use crate::ui::named::named;
use crate::ui::pixels::Pixels;

/// Time for which changes gather before the charts are drawn anew.
const DRAW_WAIT: Duration = Duration::from_millis(50);

/// Name of the action group of the menu.
const GROUP: &str = "chart";

/// Message if the system has no loader for SVG pictures.
const NO_LOADER: &str =
    msgid("This system cannot show charts. Install librsvg (package librsvg2-common on Debian).");

/// The widgets of the charts.
#[derive(Default)]
pub(crate) struct Charts {
    /// The overlay that has the grid. `None` before the page is built.
    overlay: RefCell<Option<gtk::Overlay>>,
    shown: RefCell<BTreeMap<String, Shown>>,
    is_waiting: Cell<bool>,
}

struct Shown {
    view: ChartView,
    /// What its picture shows, and true if that is for a dark window.
    drawn: Option<(Result<Plot, Unfit>, bool)>,
}

impl Binding {
    /// Puts the charts on the overlay that has the grid, below the cell editor.
    pub(in crate::sheet) fn lay_charts_on(self: &Rc<Self>, overlay: &gtk::Overlay) {
        if let Some(scroll) = overlay.child().and_downcast::<gtk::ScrolledWindow>() {
            for adjustment in [scroll.hadjustment(), scroll.vadjustment()] {
                let overlay = overlay.downgrade();
                adjustment.connect_value_changed(move |_| {
                    if let Some(overlay) = overlay.upgrade() {
                        overlay.queue_allocate();
                    }
                });
            }
        }
        let binding = Rc::downgrade(self);
        adw::StyleManager::default().connect_dark_notify(move |_| {
            if let Some(binding) = binding.upgrade() {
                binding.show_charts();
            }
        });
        self.charts.overlay.replace(Some(overlay.clone()));
        self.show_charts();
    }

    /// Shows the charts of the shown sheet where they are now, and soon with their new values.
    pub(crate) fn show_charts(self: &Rc<Self>) {
        let Some(overlay) = self.charts.overlay.borrow().clone() else { return };
        let charts = self.with_sheet(|_, sheet| {
            let place = |(id, chart): (&str, &Chart)| (id.to_owned(), (chart.place(sheet), chart.clone()));
            sheet.charts().map(place).collect::<BTreeMap<_, _>>()
        });
        let charts = charts.unwrap_or_default();
        let mut shown = self.charts.shown.borrow_mut();
        if charts.is_empty() && shown.is_empty() {
            return;
        }
        let gone: Vec<String> = shown.keys().filter(|id| !charts.contains_key(*id)).cloned().collect();
        let gone: Vec<ChartView> =
            gone.iter().filter_map(|id| shown.remove(id)).map(|gone| gone.view).collect();
        for (id, (at, own)) in charts {
            let chart = shown.entry(id.clone()).or_insert_with(|| {
                let view = self.new_chart_view(id);
                view.insert_before(&overlay, Some(self.parts.editor.widget()));
                Shown { view, drawn: None }
            });
            chart.view.set_place(at, &own);
        }
        drop(shown);
        for view in gone {
            if view.is_focus() {
                self.focus();
            }
            view.unparent();
        }
        overlay.queue_allocate();
        if !self.charts.is_waiting.replace(true) {
            let binding = Rc::downgrade(self);
            glib::timeout_add_local_once(DRAW_WAIT, move || {
                if let Some(binding) = binding.upgrade() {
                    binding.charts.is_waiting.set(false);
                    binding.draw_charts();
                }
            });
        }
    }

    fn new_chart_view(self: &Rc<Self>, id: String) -> ChartView {
        let view: ChartView = named(tr("Chart"));
        let binding = Rc::downgrade(self);
        view.connect_event(move |event| {
            if let Some(binding) = binding.upgrade() {
                binding.chart_event(&id, event);
            }
        });
        view
    }

    /// Draws the charts whose values have changed. The pictures are made on another thread.
    fn draw_charts(self: &Rc<Self>) {
        let is_dark = adw::StyleManager::default().is_dark();
        let values = self.values.borrow().clone();
        let mut shown = self.charts.shown.borrow_mut();
        for (id, Shown { view, drawn }) in shown.iter_mut() {
            let plot = self
                .with_sheet(|workbook, sheet| Some(values.plot(workbook, sheet, sheet.chart(id)?)))
                .flatten();
            let Some(plot) = plot else { continue };
            if drawn.as_ref().is_some_and(|(known, dark)| *known == plot && *dark == is_dark) {
                continue;
            }
            view.describe(&described(&plot));
            *drawn = Some((plot.clone(), is_dark));
            let scale = view.scale_factor().max(1);
            let (binding, id) = (Rc::downgrade(self), id.clone());
            glib::spawn_future_local(async move {
                let making = plot.clone();
                let made = gio::spawn_blocking(move || picture(making, is_dark, scale)).await;
                let Some(binding) = binding.upgrade() else { return };
                let shown = binding.charts.shown.borrow();
                // Meanwhile there may be newer values.
                let newest = shown.get(&id).filter(|shown| shown.drawn == Some((plot, is_dark)));
                if let (Some(Shown { view, .. }), Ok(made)) = (newest, made) {
                    view.show_content(content(made));
                }
            });
        }
    }

    /// Inserts a chart of the selected cells, and selects it.
    pub(crate) fn insert_chart(self: &Rc<Self>) {
        let before: Vec<String> = self.charts.shown.borrow().keys().cloned().collect();
        let sheet = self.shown.borrow().clone();
        let on = sheet.clone();
        self.run_then(
            &sheet,
            Operation::InsertChart { range: self.range_ref(), more: self.more_ranges() },
            move |binding| {
                if binding.parts.editor.is_editing() || *binding.shown.borrow() != on {
                    return;
                }
                let shown = binding.charts.shown.borrow();
                let new =
                    shown.iter().find(|(id, _)| !before.contains(id)).map(|(_, shown)| shown.view.clone());
                drop(shown);
                if let Some(view) = new {
                    binding.parts.grid.reveal(view.end(&binding.parts.grid));
                    binding.parts.grid.reveal(view.at());
                    view.grab_focus();
                }
            },
        );
    }

    /// Gives the keyboard focus to the first chart.
    pub(crate) fn go_to_chart(&self) {
        let first = self.charts.shown.borrow().values().next().map(|shown| shown.view.clone());
        if let Some(view) = first {
            view.grab_focus();
        }
    }

    /// Adds the entries for charts to the menu of the cells.
    pub(crate) fn add_chart_items(&self, menu: &gio::Menu, group: &str) {
        let section = gio::Menu::new();
        section.append(Some(tr("Insert C_hart")), Some(&format!("{group}.insert-chart")));
        if !self.charts.shown.borrow().is_empty() {
            section.append(Some(tr("_Go to Chart")), Some(&format!("{group}.go-to-chart")));
        }
        menu.append_section(None, &section);
    }

    fn chart_event(self: &Rc<Self>, id: &str, event: ChartEvent) {
        let known = self.charts.shown.borrow().get(id).map(|shown| shown.view.clone());
        let chart = self.with_sheet(|_, sheet| {
            let chart = sheet.chart(id)?;
            Some((chart.clone(), chart.range(sheet), chart.place(sheet)))
        });
        let (Some(view), Some((chart, range, at))) = (known, chart.flatten()) else { return };
        match event {
            ChartEvent::Focused => {
                self.end_typing();
                if view.is_out_of_view() {
                    self.parts.grid.reveal(at);
                }
            }
            ChartEvent::Step(direction) => {
                let size = self.parts.grid.read(|model| model.size());
                let moved = Selection::cell(at).moved(direction, 1, false, size).active;
                self.change_chart(id, ChartChange { at: Some(moved), ..ChartChange::default() });
                self.parts.grid.reveal(moved);
            }
            ChartEvent::Move(across, down) => {
                let moved = self.parts.grid.read(|model| Position {
                    row: nearest(&model.rows, model.rows.offset(at.row) + f64::from(chart.offset[1]) + down),
                    col: nearest(
                        &model.cols,
                        model.cols.offset(at.col) + f64::from(chart.offset[0]) + across,
                    ),
                });
                self.change_chart(id, ChartChange { at: Some(moved), ..ChartChange::default() });
            }
            ChartEvent::Grow(across, down) => {
                let [width, height] = chart.size.map(f64::from);
                // Negative numbers become 0, and the document has a smallest size.
                let size = Some([(width + across) as u32, (height + down) as u32]);
                self.change_chart(id, ChartChange { size, ..ChartChange::default() });
            }
            ChartEvent::Edit => self.ask_for_chart(id, &chart, range),
            ChartEvent::Delete => self.run(Operation::DeleteChart { chart: id.to_owned() }),
            ChartEvent::Menu(x, y) => self.open_chart_menu(&view, id, (x, y)),
            ChartEvent::Leave => self.focus(),
            ChartEvent::Undo => self.undo(),
            ChartEvent::Redo => self.redo(),
        }
    }

    fn change_chart(self: &Rc<Self>, id: &str, change: ChartChange) {
        if change != ChartChange::default() {
            let ChartChange { kind, title, data, layout, at, size, stacking, .. } = change;
            let change = ChartUpdate {
                kind,
                title,
                range: data.map(Into::into),
                layout,
                at: at.map(Into::into),
                size,
                stacking,
            };
            self.run(Operation::ChangeChart { chart: id.to_owned(), change });
        }
    }

    fn ask_for_chart(self: &Rc<Self>, id: &str, chart: &Chart, range: Option<CellRange>) {
        let window = self.parts.grid.root().and_downcast::<adw::ApplicationWindow>();
        let Some(window) = window.filter(|_| self.editable.get()) else { return };
        let (binding, id) = (Rc::downgrade(self), id.to_owned());
        chart_dialog::ask(&window, chart, range, move |change| {
            if let Some(binding) = binding.upgrade() {
                binding.change_chart(&id, change);
            }
        });
    }

    fn open_chart_menu(self: &Rc<Self>, view: &ChartView, id: &str, (x, y): (f64, f64)) {
        let grid = &self.parts.grid;
        let Some((x, y)) = view.translate_coordinates(grid, x, y).filter(|_| self.editable.get()) else {
            return;
        };
        let group = gio::SimpleActionGroup::new();
        for (name, event) in [("edit", ChartEvent::Edit), ("delete", ChartEvent::Delete)] {
            let action = gio::SimpleAction::new(name, None);
            let (binding, id) = (Rc::downgrade(self), id.to_owned());
            action.connect_activate(move |_, _| {
                if let Some(binding) = binding.upgrade() {
                    binding.chart_event(&id, event);
                }
            });
            group.add_action(&action);
        }
        grid.insert_action_group(GROUP, Some(&group));
        let entries = gio::Menu::new();
        entries.append(Some(tr("_Change Chart…")), Some(&format!("{GROUP}.edit")));
        entries.append(Some(tr("_Delete Chart")), Some(&format!("{GROUP}.delete")));
        let menu = gtk::PopoverMenu::from_model(Some(&entries));
        menu.set_has_arrow(false);
        menu.set_halign(gtk::Align::Start);
        menu.set_pointing_to(Some(&gdk::Rectangle::new(x as i32, y as i32, 1, 1)));
        menu.set_parent(grid);
        menu.connect_closed(|menu| {
            let menu = menu.clone();
            // The action runs after the menu has closed.
            glib::idle_add_local_once(move || menu.unparent());
        });
        menu.popup();
    }
}

/// Makes the picture of a chart, or says why there is none.
fn picture(plot: Result<Plot, Unfit>, is_dark: bool, scale: i32) -> Result<Pixels, String> {
    let drawn = plot.and_then(|plot| Ok((plot.svg(is_dark)?, plot.size)));
    let (svg, size) = drawn.map_err(|why| translated(&why.to_string()))?;
    let [width, height] = size.map(|pixels| pixels as i32 * scale);
    let stream = gio::MemoryInputStream::from_bytes(&glib::Bytes::from_owned(svg));
    let picture = Pixbuf::from_stream_at_scale(&stream, width, height, true, gio::Cancellable::NONE);
    let picture = picture.map_err(|error| {
        tracing::warn!(%error, "no picture of a chart");
        tr(NO_LOADER).to_owned()
    })?;
    Ok(Pixels::of(&picture))
}

fn content(made: Result<Pixels, String>) -> Content {
    match made {
        Ok(pixels) => Content::Picture(pixels.texture()),
        Err(words) => Content::Words(words),
    }
}

/// The chart in words, such as `Sales, Columns, 2 series`.
fn described(plot: &Result<Plot, Unfit>) -> String {
    match plot {
        Ok(plot) if !plot.kind.draws_cells() => format!("{} {}", kind_name(plot.kind), plot.title),
        Ok(plot) => {
            let count =
                trn!("{count} series", "{count} series", plot.series.len(), count = plot.series.len());
            let parts = [&plot.title[..], kind_name(plot.kind), &count];
            parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
        }
        Err(why) => translated(&why.to_string()),
    }
}

/// The line whose start is nearest.
fn nearest(lines: &Axis, pixels: f64) -> usize {
    let line = lines.line_at(pixels).unwrap_or(0);
    let is_past = pixels - lines.offset(line) > lines.size(line) / 2.0;
    if is_past { (line + 1).min(lines.count().saturating_sub(1)) } else { line }
}

#[cfg(test)]
#[path = "charts_test.rs"]
mod tests;
