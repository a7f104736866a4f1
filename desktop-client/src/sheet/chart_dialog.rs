//! The chart editing dialog.

use std::cell::RefCell;
use std::rc::Rc;

use adw::prelude::*;
use relm4::{RelmWidgetExt, adw, gtk};
use rustidocs_calc::view::chart::{Plot, Swatch};
use rustidocs_editor::ChartUpdate;
use rustidocs_sheet::chart::{ChartOptions, NO_FILL};
use rustidocs_sheet::{
    CellInput, CellRange, Chart, ChartKind, DataLayout, InputContext, Position, Stacking, format,
};
use shared::limits::{CHART_TITLE_CHARS_MAX, TEXT_BOX_CHARS_MAX};

use crate::i18n::tr;
use crate::ui::accessible::with_accessible_name;
use crate::ui::adaptive::wrap_label;
use crate::ui::dialogs::{YES, confirm_on_return, form_dialog};
use crate::ui::widgets::hbox;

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

/// Height in pixels beyond which the form scrolls.
const FORM_HEIGHT_MAX: i32 = 480;

/// A form that records only the changes, so that untouched settings do not overwrite other users' edits.
struct Form {
    grid: gtk::Grid,
    dialog: adw::MessageDialog,
    update: Rc<RefCell<ChartUpdate>>,
}

/// Prompts for a chart's settings. `plot` is the chart as drawn, and `done` receives the user's changes.
pub fn show_dialog(
    window: &adw::ApplicationWindow,
    (chart, plot): (&Chart, &Plot),
    range: Option<CellRange>,
    done: impl Fn(ChartUpdate) + 'static,
) {
    let grid = gtk::Grid::builder().row_spacing(8).column_spacing(12).margin_end(8).build();
    let scroll = gtk::ScrolledWindow::builder().child(&grid).hscrollbar_policy(gtk::PolicyType::Never);
    let scroll =
        scroll.propagate_natural_height(true).max_content_height(FORM_HEIGHT_MAX).overlay_scrolling(false);
    let dialog = form_dialog(
        window,
        [tr("Edit chart"), "", tr("_Apply")],
        &scroll.propagate_natural_width(true).build(),
    );
    let form = Form { grid, dialog, update: Rc::default() };
    let title = form.text(tr("Title"), Some(&chart.title), |it| &mut it.title);
    title.set_max_length(
        if chart.kind.plots_data() { CHART_TITLE_CHARS_MAX } else { TEXT_BOX_CHARS_MAX } as i32
    );
    if chart.kind.plots_data() {
        form.add_data_fields(chart, range);
        form.add_options(&chart.options, plot);
    }
    form.dialog.connect_response(Some(YES), move |_, _| done(form.update.take()));
    form.dialog.present();
}

impl Form {
    fn add_data_fields(&self, chart: &Chart, range: Option<CellRange>) {
        let (kind, update) =
            (gtk::DropDown::from_strings(&ChartKind::ALL.map(kind_name)), self.update.clone());
        kind.set_selected(ChartKind::ALL.iter().position(|kind| *kind == chart.kind).unwrap_or(0) as u32);
        kind.connect_selected_notify(move |it| {
            update.borrow_mut().kind = ChartKind::ALL.get(it.selected() as usize).copied()
        });
        self.row(tr("Chart type"), &kind);
        self.entry(tr("Range"), &range.map(|it| it.name()).unwrap_or_default(), move |it, text| {
            let (one, other) = text.split_once(':').unwrap_or((text, text));
            let new = CellRange::between(Position::from_a1(one.trim())?, Position::from_a1(other.trim())?);
            it.range = (Some(new) != range).then(|| new.into());
            Some(())
        });
        let layout = |label, field: fn(&mut DataLayout) -> &mut bool| {
            let mut old = chart.layout;
            self.check(label, *field(&mut old), move |it, is_on| {
                *field(it.layout.get_or_insert(old)) = is_on;
                it.layout.take_if(|new| *new == old);
            });
        };
        layout(tr("Use first row as headers"), |it| &mut it.header_row);
        layout(tr("Use first column as labels"), |it| &mut it.header_col);
        layout(tr("Switch rows and columns"), |it| &mut it.series_in_rows);
        self.check(tr("Stack series"), chart.stacking != Stacking::None, |it, is_on| {
            it.stacking = Some(if is_on { Stacking::Stacked } else { Stacking::None });
        });
    }

    fn add_options(&self, ChartOptions { category_axis, value_axis, .. }: &ChartOptions, plot: &Plot) {
        self.check(tr("Data labels"), plot.has_labels(), |it, is_on| options(it).data_labels = Some(is_on));
        self.check(tr("Logarithmic scale"), value_axis.logarithmic == Some(true), |it, is_on| {
            options(it).value_axis.logarithmic = Some(is_on);
        });
        self.text(tr("Category axis title"), category_axis.title.as_ref(), |it| {
            &mut options(it).category_axis.title
        });
        self.text(tr("Value axis title"), value_axis.title.as_ref(), |it| &mut options(it).value_axis.title);
        let (bounds, locale) = (value_axis.bounds.unwrap_or_default(), plot.locale);
        for (end, label) in [tr("Minimum value"), tr("Maximum value")].into_iter().enumerate() {
            let text = bounds[end].map(|it| format::format_value(it, None, &locale)).unwrap_or_default();
            self.entry(label, &text, move |it, text| {
                let bound = &mut options(it).value_axis.bounds.get_or_insert(bounds)[end];
                let input = CellInput::parse(text, &InputContext { locale, year: None });
                *bound = if let CellInput::Number(number, _) = input { Some(number) } else { None };
                (bound.is_some() || text.is_empty()).then_some(())
            });
        }
        for Swatch { key, name, color } in plot.swatches(false) {
            let (button, update): (gtk::ColorButton, _) = (with_accessible_name(&name), self.update.clone());
            button.set_rgba(&gtk::gdk::RGBA::parse(&color).unwrap_or(gtk::gdk::RGBA::BLUE));
            let no_fill = gtk::CheckButton::builder().label(tr("No fill")).active(color == NO_FILL).build();
            no_fill.bind_property("active", &button, "sensitive").invert_boolean().sync_create().build();
            let record = move |button: &gtk::ColorButton| {
                let rgba = button.rgba();
                let [red, green, blue] =
                    [rgba.red(), rgba.green(), rgba.blue()].map(|it| (it * 255.0).round() as u8);
                let color = if button.get_sensitive() {
                    &format!("#{red:02x}{green:02x}{blue:02x}")
                } else {
                    NO_FILL
                };
                options(&mut update.borrow_mut()).colors.insert(key.clone(), color.to_owned());
            };
            button.connect_rgba_notify(record.clone());
            button.connect_sensitive_notify(record);
            self.row(&name, &hbox(12, &[&button, &no_fill]));
        }
    }

    fn row(&self, label: &str, field: &impl IsA<gtk::Widget>) {
        let label = gtk::Label::builder().label(label).xalign(0.0).wrap(true).max_width_chars(18).build();
        field.set_hexpand(true);
        self.grid.attach_next_to(&label, gtk::Widget::NONE, gtk::PositionType::Bottom, 1, 1);
        self.grid.attach_next_to(field, Some(&label), gtk::PositionType::Right, 1, 1);
    }

    /// Adds a text field. `record` returns `None` for invalid text, which disables *Apply*.
    fn entry(
        &self,
        label: &str,
        text: &str,
        record: impl Fn(&mut ChartUpdate, &str) -> Option<()> + 'static,
    ) -> gtk::Entry {
        let entry: gtk::Entry = with_accessible_name(label);
        entry.set_text(text);
        confirm_on_return(&entry);
        let (update, dialog) = (self.update.clone(), self.dialog.downgrade());
        entry.connect_changed(move |entry| {
            entry.set_class_active("error", record(&mut update.borrow_mut(), entry.text().trim()).is_none());
            let mut fields = std::iter::successors(
                entry.parent().and_then(|it| it.first_child()),
                WidgetExt::next_sibling,
            );
            dialog
                .upgrade()
                .inspect(|it| it.set_response_enabled(YES, !fields.any(|it| it.has_css_class("error"))));
        });
        self.row(label, &entry);
        entry
    }

    fn text(
        &self,
        label: &str,
        text: Option<&String>,
        field: fn(&mut ChartUpdate) -> &mut Option<String>,
    ) -> gtk::Entry {
        self.entry(label, text.map_or("", String::as_str), move |update, text| {
            *field(update) = Some(text.to_owned());
            Some(())
        })
    }

    fn check(&self, label: &str, is_on: bool, record: impl Fn(&mut ChartUpdate, bool) + 'static) {
        let (button, update) =
            (gtk::CheckButton::builder().label(label).active(is_on).build(), self.update.clone());
        button.connect_toggled(move |button| record(&mut update.borrow_mut(), button.is_active()));
        wrap_label(&button);
        self.grid.attach_next_to(&button, gtk::Widget::NONE, gtk::PositionType::Bottom, 2, 1);
    }
}

fn options(update: &mut ChartUpdate) -> &mut ChartOptions {
    update.options.get_or_insert_default()
}
