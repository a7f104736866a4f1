//! The chart editing dialog.

use adw::prelude::*;
use gtk::glib;
use relm4::{adw, gtk};
use rustidocs_sheet::{CellRange, Chart, ChartChange, ChartKind, DataLayout, Position, Stacking};
use shared::limits::{CHART_TITLE_CHARS_MAX, TEXT_BOX_CHARS_MAX};

use crate::i18n::tr;
use crate::ui::accessible::with_accessible_name;
use crate::ui::adaptive::wrap_label;
use crate::ui::dialogs::{YES, confirm_on_return, form_dialog};

/// Returns a chart type's display name.
pub fn kind_name(kind: ChartKind) -> &'static str {
    match kind {
        ChartKind::Column => tr("Column"),
        ChartKind::Bar => tr("Bar"),
        ChartKind::Line => tr("Line"),
        ChartKind::Pie => tr("Pie"),
        ChartKind::Scatter => tr("Scatter"),
        ChartKind::Area => tr("Area"),
        ChartKind::Picture => tr("Image"),
        ChartKind::Text => tr("Text box"),
    }
}

/// Prompts for a chart's type, title and data range. `done` receives the user's changes.
pub fn show_dialog(
    window: &adw::ApplicationWindow,
    chart: &Chart,
    range: Option<CellRange>,
    done: impl Fn(ChartChange) + 'static,
) {
    let kind = gtk::DropDown::from_strings(&ChartKind::ALL.map(kind_name));
    kind.set_selected(ChartKind::ALL.iter().position(|kind| *kind == chart.kind).unwrap_or(0) as u32);
    let entry = |name: &str, text: &str| {
        let entry: gtk::Entry = with_accessible_name(name);
        entry.set_text(text);
        confirm_on_return(&entry);
        entry
    };
    let title = entry(tr("Title"), &chart.title);
    title.set_max_length(if chart.kind == ChartKind::Text {
        TEXT_BOX_CHARS_MAX
    } else {
        CHART_TITLE_CHARS_MAX
    } as i32);
    let before = range.map(range_name).unwrap_or_default();
    let cells = entry(tr("Data range, such as A1:C9"), &before);
    let check = |label: &str, is_on| gtk::CheckButton::builder().label(label).active(is_on).build();
    let row = check(tr("Use first row as headers"), chart.layout.header_row);
    let col = check(tr("Use first column as labels"), chart.layout.header_col);
    let series = check(tr("Switch rows and columns"), chart.layout.series_in_rows);
    let was_stacked = chart.stacking != Stacking::None;
    let stacked = check(tr("Stack series"), was_stacked);

    let form = gtk::Grid::builder().row_spacing(8).column_spacing(12).build();
    let lines: [(&str, &gtk::Widget); 3] = [
        (tr("Chart type"), kind.upcast_ref()),
        (tr("Title"), title.upcast_ref()),
        (tr("Range"), cells.upcast_ref()),
    ];
    for (line, (label, widget)) in (0..).zip(lines).filter(|(line, _)| chart.kind.plots_data() || *line == 1)
    {
        form.attach(&gtk::Label::builder().label(label).xalign(1.0).build(), 0, line, 1, 1);
        widget.set_hexpand(true);
        form.attach(widget, 1, line, 1, 1);
    }
    for (line, button) in (3..).zip([&row, &col, &series, &stacked]).filter(|_| chart.kind.plots_data()) {
        wrap_label(button);
        form.attach(button, 1, line, 1, 1);
    }

    let dialog = form_dialog(window, [tr("Edit chart"), "", tr("_Apply")], &form);
    let known = before.clone();
    cells.connect_changed(glib::clone!(
        #[weak]
        dialog,
        move |cells| {
            let is_usable = cells.text() == known || parse_range(&cells.text()).is_some();
            dialog.set_response_enabled(YES, is_usable);
        }
    ));
    let (old_kind, old_title, old_layout) = (chart.kind, chart.title.clone(), chart.layout);
    dialog.connect_response(Some(YES), move |_, _| {
        let kind = ChartKind::ALL.get(kind.selected() as usize).copied();
        let title = title.text().trim().to_owned();
        let layout = DataLayout {
            header_row: row.is_active(),
            header_col: col.is_active(),
            series_in_rows: series.is_active(),
        };
        done(ChartChange {
            kind: kind.filter(|kind| *kind != old_kind),
            title: Some(title).filter(|title| *title != old_title),
            data: parse_range(&cells.text()).filter(|_| cells.text() != before),
            layout: Some(layout).filter(|layout| *layout != old_layout),
            stacking: (stacked.is_active() != was_stacked).then_some(if was_stacked {
                Stacking::None
            } else {
                Stacking::Stacked
            }),
            ..ChartChange::default()
        });
    });
    dialog.present();
}

fn range_name(range: CellRange) -> String {
    let cell = |row, col| Position { row, col }.name();
    format!("{}:{}", cell(range.first_row, range.first_col), cell(range.last_row, range.last_col))
}

/// Parses a range such as `A1:C9`.
fn parse_range(text: &str) -> Option<CellRange> {
    let (one, other) = text.split_once(':').unwrap_or((text, text));
    Some(CellRange::between(Position::from_a1(one.trim())?, Position::from_a1(other.trim())?))
}
