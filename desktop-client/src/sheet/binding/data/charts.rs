//! Displays the current sheet's charts over the grid and handles user actions on them.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use adw::prelude::*;
use gtk::gdk_pixbuf::Pixbuf;
use gtk::{gio, glib};
use relm4::{adw, gtk};
use rustidocs_calc::view::chart::{Plot, PlotError};
use rustidocs_editor::{ChartUpdate, Operation};
use rustidocs_sheet::Chart;

use crate::i18n::{msgid, tr, trn};
use crate::session::error_message::error_message;
use crate::sheet::axis::Axis;
use crate::sheet::binding::Binding;
use crate::sheet::chart_view::{ChartContent, ChartEvent, ChartView};
use crate::sheet::selection::{Position, Selection};
use crate::sheet::side_panel::chart_editor::kind_name;
use crate::ui::accessible::with_accessible_name;
use crate::ui::pixels::Pixels;
use crate::ui::{controls, weak};

/// How long changes are batched before the charts are redrawn.
const DRAW_WAIT: Duration = Duration::from_millis(50);

/// Time allowed for the grid to be resized.
const RESIZE_WAIT: Duration = Duration::from_millis(100);

/// Name of the menu's action group.
const GROUP: &str = "chart";

/// The message shown if the system has no SVG loader.
const NO_LOADER: &str = msgid("To display charts, install librsvg (librsvg2-common on Debian).");

/// The chart widgets.
#[derive(Default)]
pub(crate) struct Charts {
    /// The overlay containing the grid. `None` until the page is built.
    overlay: RefCell<Option<gtk::Overlay>>,
    shown: RefCell<BTreeMap<String, ChartInstance>>,
    is_waiting: Cell<bool>,
}

struct ChartInstance {
    view: ChartView,
    /// The rendered plot, and whether it uses the dark theme.
    drawn: Option<(Result<Plot, PlotError>, bool)>,
}

impl Binding {
    /// Attaches the charts to the grid's overlay, below the cell editor.
    pub(in crate::sheet) fn attach_charts(self: &Rc<Self>, overlay: &gtk::Overlay) {
        if let Some(scroll) = overlay.child().and_downcast::<gtk::ScrolledWindow>() {
            for adjustment in [scroll.hadjustment(), scroll.vadjustment()] {
                adjustment.connect_value_changed(weak::signal(overlay, WidgetExt::queue_allocate));
            }
        }
        adw::StyleManager::default().connect_dark_notify(weak::signal(self, Binding::show_charts));
        self.charts.overlay.replace(Some(overlay.clone()));
        self.show_charts();
    }

    /// Positions the current sheet's charts and schedules a redraw with their new values.
    pub(crate) fn show_charts(self: &Rc<Self>) {
        let Some(overlay) = self.charts.overlay.borrow().clone() else { return };
        let charts = self.with_sheet(|_, sheet| {
            let place =
                |(id, chart): (&str, &Chart)| (id.to_owned(), (chart.anchor_position(sheet), chart.clone()));
            sheet.charts().map(place).collect::<BTreeMap<_, _>>()
        });
        let charts = charts.unwrap_or_default();
        let mut shown = self.charts.shown.borrow_mut();
        if charts.is_empty() && shown.is_empty() {
            return;
        }
        let gone = shown.extract_if(.., |id, _| !charts.contains_key(id));
        let gone: Vec<ChartView> = gone.map(|(_, chart)| chart.view).collect();
        for (id, (at, own)) in charts {
            let chart = shown.entry(id.clone()).or_insert_with(|| {
                let view = self.new_chart_view(id);
                view.insert_before(&overlay, Some(self.parts.editor.widget()));
                ChartInstance { view, drawn: None }
            });
            chart.view.set_geometry(at, &own);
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
            let draw = weak::callback(self, |binding| {
                binding.charts.is_waiting.set(false);
                binding.draw_charts();
            });
            glib::timeout_add_local_once(DRAW_WAIT, draw);
        }
    }

    fn new_chart_view(self: &Rc<Self>, id: String) -> ChartView {
        let view: ChartView = with_accessible_name(tr("Chart"));
        view.connect_event(weak::handler(self, move |binding, event| binding.handle_chart_event(&id, event)));
        view
    }

    /// Redraws the charts whose values have changed, rendering on another thread.
    fn draw_charts(self: &Rc<Self>) {
        let is_dark = adw::StyleManager::default().is_dark();
        let values = self.values.borrow().clone();
        let mut shown = self.charts.shown.borrow_mut();
        for (id, ChartInstance { view, drawn }) in shown.iter_mut() {
            let plot =
                self.with_sheet(|workbook, sheet| Some(values.plot(workbook, sheet, sheet.chart(id)?)));
            let Some(plot) = plot.flatten() else { continue };
            if drawn.as_ref().is_some_and(|(known, dark)| *known == plot && *dark == is_dark) {
                continue;
            }
            view.describe(&describe_chart(&plot));
            *drawn = Some((plot.clone(), is_dark));
            let scale = view.scale_factor().max(1);
            let (binding, id) = (Rc::downgrade(self), id.clone());
            glib::spawn_future_local(async move {
                let making = plot.clone();
                let made = gio::spawn_blocking(move || render_chart(making, is_dark, scale)).await;
                let Some(binding) = binding.upgrade() else { return };
                let shown = binding.charts.shown.borrow();
                // The values may have changed in the meantime.
                let newest = shown.get(&id).filter(|shown| shown.drawn == Some((plot, is_dark)));
                if let (Some(ChartInstance { view, .. }), Ok(made)) = (newest, made) {
                    view.show_content(
                        made.map_or_else(ChartContent::Message, |it| ChartContent::Picture(it.texture())),
                    );
                }
            });
        }
    }

    /// Inserts a chart of the selected cells, and selects it.
    pub(crate) fn insert_chart(self: &Rc<Self>) {
        let before: Vec<String> = self.charts.shown.borrow().keys().cloned().collect();
        let sheet = self.shown.borrow().clone();
        let insert = Operation::InsertChart {
            range: self.range_ref(),
            more: self.extra_ranges(),
            kind: None,
            title: None,
        };
        self.run_with_callback(&sheet.clone(), insert, move |binding| {
            if binding.parts.editor.is_editing() || *binding.shown.borrow() != sheet {
                return;
            }
            let shown = binding.charts.shown.borrow();
            let new = shown.iter().find(|(id, _)| !before.contains(id)).map(|(_, shown)| shown.view.clone());
            drop(shown);
            if let Some(view) = new {
                binding.reveal_chart(&view);
                view.grab_focus();
            }
        });
    }

    /// Focuses the first chart.
    pub(crate) fn focus_first_chart(&self) {
        let first = self.charts.shown.borrow().values().next().map(|shown| shown.view.clone());
        if let Some(view) = first {
            view.grab_focus();
        }
    }

    /// Scrolls a chart into view once the grid has made room for the side panel.
    pub(crate) fn reveal_chart_beside_panel(self: &Rc<Self>, id: &str) {
        let Some(view) = self.charts.shown.borrow().get(id).map(|shown| shown.view.clone()) else { return };
        let reveal = weak::callback(self, move |binding| binding.reveal_chart(&view));
        glib::timeout_add_local_once(RESIZE_WAIT, reveal);
    }

    fn reveal_chart(&self, view: &ChartView) {
        self.parts.grid.reveal(view.bottom_right_cell(&self.parts.grid));
        self.parts.grid.reveal(view.top_left_cell());
    }

    /// Focuses a chart. Returns false if it is not on the current sheet.
    pub(crate) fn focus_chart(&self, id: &str) -> bool {
        let view = self.charts.shown.borrow().get(id).map(|shown| shown.view.clone());
        view.is_some_and(|view| view.grab_focus())
    }

    /// Returns true if the current sheet has a chart.
    pub(crate) fn has_charts(&self) -> bool {
        !self.charts.shown.borrow().is_empty()
    }

    fn handle_chart_event(self: &Rc<Self>, id: &str, event: ChartEvent) {
        let known = self.charts.shown.borrow().get(id).map(|shown| shown.view.clone());
        let chart = self.with_sheet(|_, sheet| {
            let chart = sheet.chart(id)?;
            Some((chart.clone(), chart.anchor_position(sheet)))
        });
        let (Some(view), Some((chart, at))) = (known, chart.flatten()) else { return };
        match event {
            ChartEvent::Focused => {
                self.end_typing();
                if view.is_out_of_view() {
                    self.parts.grid.reveal(at);
                }
            }
            ChartEvent::Step(direction) => {
                let size = self.parts.grid.read(|model| model.size());
                let moved = Selection::cell(at).move_by(direction, 1, false, size).active;
                self.change_chart(id, ChartUpdate { cell: Some(moved.into()), ..ChartUpdate::default() });
                self.parts.grid.reveal(moved);
            }
            ChartEvent::Move(across, down) => {
                let moved = self.parts.grid.read(|model| Position {
                    row: nearest_index(&model.rows, at.row, chart.offset[1], down),
                    col: nearest_index(&model.cols, at.col, chart.offset[0], across),
                });
                self.change_chart(id, ChartUpdate { cell: Some(moved.into()), ..ChartUpdate::default() });
            }
            ChartEvent::Grow(across, down) => {
                let [width, height] = chart.size.map(f64::from);
                // Negative numbers become 0, and the document enforces a minimum size.
                let size = Some([(width + across) as u32, (height + down) as u32]);
                self.change_chart(id, ChartUpdate { size, ..ChartUpdate::default() });
            }
            ChartEvent::Edit => self.edit_chart(id),
            ChartEvent::Delete => self.run(Operation::DeleteChart { chart: id.to_owned() }),
            ChartEvent::Menu(x, y) => self.open_chart_menu(&view, id, (x, y)),
            ChartEvent::Leave => self.focus(),
            ChartEvent::Undo => self.undo(),
            ChartEvent::Redo => self.redo(),
        }
    }

    fn change_chart(self: &Rc<Self>, id: &str, change: ChartUpdate) {
        if change != ChartUpdate::default() {
            self.run(Operation::ChangeChart { chart: id.to_owned(), change });
        }
    }

    fn open_chart_menu(self: &Rc<Self>, view: &ChartView, id: &str, (x, y): (f64, f64)) {
        let grid = &self.parts.grid;
        let Some((x, y)) = view.translate_coordinates(grid, x, y).filter(|_| self.editable.get()) else {
            return;
        };
        let group = gio::SimpleActionGroup::new();
        for (name, event) in [("edit", ChartEvent::Edit), ("delete", ChartEvent::Delete)] {
            let id = id.to_owned();
            let run = weak::callback(self, move |binding| binding.handle_chart_event(&id, event));
            controls::add_action(&group, name, run);
        }
        grid.insert_action_group(GROUP, Some(&group));
        let entries = gio::Menu::new();
        entries.append(Some(tr("_Edit chart…")), Some(&format!("{GROUP}.edit")));
        entries.append(Some(tr("_Delete chart")), Some(&format!("{GROUP}.delete")));
        let menu = gtk::PopoverMenu::from_model(Some(&entries));
        menu.set_halign(gtk::Align::Start);
        controls::popup_at(&menu, grid, x, y);
    }
}

/// Renders a chart, or returns a message explaining why it cannot be rendered.
fn render_chart(plot: Result<Plot, PlotError>, is_dark: bool, scale: i32) -> Result<Pixels, String> {
    let drawn = plot.and_then(|plot| Ok((plot.svg(is_dark)?, plot.size)));
    let (svg, size) = drawn.map_err(|why| error_message(&why.code(), &why.to_string()))?;
    let [width, height] = size.map(|pixels| pixels as i32 * scale);
    let stream = gio::MemoryInputStream::from_bytes(&glib::Bytes::from_owned(svg));
    let picture = Pixbuf::from_stream_at_scale(&stream, width, height, true, gio::Cancellable::NONE);
    let picture = picture.map_err(|error| {
        tracing::warn!(%error, "failed to render a chart image");
        tr(NO_LOADER).to_owned()
    })?;
    Ok(Pixels::from_pixbuf(&picture))
}

/// A description of the chart, such as `Sales, Columns, 2 series`.
fn describe_chart(plot: &Result<Plot, PlotError>) -> String {
    match plot {
        Ok(plot) if !plot.kind.plots_data() => format!("{} {}", kind_name(plot.kind), plot.title),
        Ok(plot) => {
            let count =
                trn!("{count} series", "{count} series", plot.series.len(), count = plot.series.len());
            let parts = [&plot.title[..], kind_name(plot.kind), &count];
            parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ")
        }
        Err(why) => error_message(&why.code(), &why.to_string()),
    }
}

/// Returns the row or column that starts nearest to a chart after it has been dragged by `distance` pixels.
/// The chart was `offset` pixels past the start of `anchor`.
fn nearest_index(lines: &Axis, anchor: usize, offset: u32, distance: f64) -> usize {
    let pixels = lines.offset(anchor) + f64::from(offset) + distance;
    let line = lines.index_at(pixels).unwrap_or(0);
    let is_past = pixels - lines.offset(line) > lines.size(line) / 2.0;
    if is_past { (line + 1).min(lines.count().saturating_sub(1)) } else { line }
}

#[cfg(test)]
#[path = "charts_test.rs"]
mod tests;
