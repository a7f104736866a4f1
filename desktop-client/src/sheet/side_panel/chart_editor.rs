//! Edits a chart. Each field reports only its own change, so that other users' changes are kept.

use gtk::prelude::*;
use relm4::prelude::*;
use relm4::{RelmWidgetExt, Sender, gtk};
use rustidocs_calc::view::chart::Swatch;
use rustidocs_editor::ChartUpdate;
use rustidocs_sheet::chart::{ChartOptions, NO_FILL};
use rustidocs_sheet::{
    CellInput, CellRange, Chart, ChartKind, DataLayout, InputContext, Locale, Position, Stacking, format,
};
use shared::limits::{CHART_TITLE_CHARS_MAX, TEXT_BOX_CHARS_MAX};

use super::fields::{check, dropdown, entry, focused_in, labeled, replace_fields};
use crate::i18n::tr;
use crate::ui::accessible::with_accessible_name;
use crate::ui::widgets::{hbox, truncated_label};

/// A chart's settings, and how it is drawn.
#[derive(Debug, Clone, PartialEq)]
pub(in crate::sheet) struct ChartForm {
    pub(in crate::sheet) chart: Chart,
    pub(in crate::sheet) range: Option<CellRange>,
    pub(in crate::sheet) swatches: Vec<Swatch>,
    pub(in crate::sheet) has_labels: bool,
    pub(in crate::sheet) locale: Locale,
}

/// The editor for a chart, an image or a text box.
pub(in crate::sheet) struct ChartEditor {
    form: ChartForm,
}

/// The editor's messages.
#[derive(Debug)]
pub(in crate::sheet) enum ChartInput {
    /// The chart in the document may have changed.
    Show(Box<ChartForm>),
    /// The user has set a flag of the data layout.
    Layout(fn(&mut DataLayout) -> &mut bool, bool),
    /// The user has set the minimum (0) or the maximum (1) of the value axis.
    Bound(usize, Option<f64>),
}

/// Returns a chart type's display name.
pub(in crate::sheet) fn kind_name(kind: ChartKind) -> &'static str {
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

impl Component for ChartEditor {
    type Init = ChartForm;
    type Input = ChartInput;
    type Output = ChartUpdate;
    type CommandOutput = ();
    type Root = gtk::Box;
    type Widgets = ();

    fn init_root() -> gtk::Box {
        gtk::Box::new(gtk::Orientation::Vertical, 8)
    }

    fn init(form: ChartForm, root: gtk::Box, sender: ComponentSender<Self>) -> ComponentParts<Self> {
        let model = ChartEditor { form };
        replace_fields(&root, model.fields(&sender));
        ComponentParts { model, widgets: () }
    }

    fn update(&mut self, input: ChartInput, sender: ComponentSender<Self>, root: &gtk::Box) {
        let chart = &mut self.form.chart;
        match input {
            ChartInput::Show(form) => {
                let keys = |form: &ChartForm| Vec::from_iter(form.swatches.iter().map(|it| it.key.clone()));
                // Replacing the fields would interrupt a user who is editing them or choosing a color.
                let is_in_use = focused_in(root).is_some() && keys(&form) == keys(&self.form);
                if *form != self.form && !is_in_use {
                    self.form = *form;
                    replace_fields(root, self.fields(&sender));
                }
            }
            ChartInput::Layout(flag, is_on) => {
                *flag(&mut chart.layout) = is_on;
                let _ = sender.output(ChartUpdate { layout: Some(chart.layout), ..ChartUpdate::default() });
            }
            ChartInput::Bound(end, value) => {
                let bounds = chart.options.value_axis.bounds.get_or_insert_default();
                bounds[end] = value;
                report(sender.output_sender(), |update| options(update).value_axis.bounds = Some(*bounds));
            }
        }
    }
}

impl ChartEditor {
    fn fields(&self, sender: &ComponentSender<Self>) -> Vec<gtk::Widget> {
        let chart = &self.form.chart;
        let output = sender.output_sender();
        let title = text_field(tr("Title"), Some(&chart.title), output, |update| &mut update.title);
        let chars_max = if chart.kind.plots_data() { CHART_TITLE_CHARS_MAX } else { TEXT_BOX_CHARS_MAX };
        title.set_max_length(chars_max as i32);

        let mut fields = vec![labeled(tr("Title"), &title)];
        if chart.kind.plots_data() {
            fields.extend(self.data_fields(sender));
            fields.extend(self.axis_fields(sender));
            fields.extend(self.form.swatches.iter().map(|swatch| color_field(swatch, output)));
        }
        fields
    }

    fn data_fields(&self, sender: &ComponentSender<Self>) -> Vec<gtk::Widget> {
        let ChartForm { chart, range, .. } = &self.form;
        let output = sender.output_sender().clone();
        let kinds = ChartKind::ALL.map(|kind| (kind, kind_name(kind)));
        let kind = dropdown(tr("Chart type"), (&kinds, &chart.kind), move |kind| {
            report(&output, |update| update.kind = Some(kind));
        });

        let output = sender.output_sender().clone();
        let cells = entry(tr("Range"), &range.map(|range| range.name()).unwrap_or_default(), move |entry| {
            let range = parse_range(&entry.text());
            entry.set_class_active("error", range.is_none());
            report(&output, |update| update.range = range.map(Into::into));
        });
        let mut fields = vec![labeled(tr("Chart type"), &kind), labeled(tr("Range"), &cells)];

        let mut layout_field = |label, flag: fn(&mut DataLayout) -> &mut bool| {
            let input = sender.input_sender().clone();
            let is_on = *flag(&mut { chart.layout });
            fields.push(
                check(label, is_on, move |is_on| _ = input.send(ChartInput::Layout(flag, is_on))).upcast(),
            );
        };
        // A single cell stands for the pivot table that starts there, which has a layout of its own.
        if range.is_none_or(|range| range.cell_count() > 1) {
            layout_field(tr("Use first row as headers"), |layout| &mut layout.header_row);
            layout_field(tr("Use first column as labels"), |layout| &mut layout.header_col);
            layout_field(tr("Switch rows and columns"), |layout| &mut layout.series_in_rows);
        }
        let is_stacked = chart.stacking != Stacking::None;
        fields.push(check_field(tr("Stack series"), is_stacked, sender.output_sender(), |update, is_on| {
            update.stacking = Some(if is_on { Stacking::Stacked } else { Stacking::None });
        }));
        fields
    }

    fn axis_fields(&self, sender: &ComponentSender<Self>) -> Vec<gtk::Widget> {
        let ChartOptions { category_axis, value_axis, .. } = &self.form.chart.options;
        let output = sender.output_sender();
        let category_title =
            text_field(tr("Category axis title"), category_axis.title.as_ref(), output, |update| {
                &mut options(update).category_axis.title
            });
        let value_title = text_field(tr("Value axis title"), value_axis.title.as_ref(), output, |update| {
            &mut options(update).value_axis.title
        });

        let bounds = gtk::Box::builder().spacing(8).homogeneous(true).build();
        let locale = self.form.locale;
        for (end, label) in [tr("Minimum value"), tr("Maximum value")].into_iter().enumerate() {
            let bound = value_axis.bounds.unwrap_or_default()[end];
            let text = bound.map(|bound| format::format_value(bound, None, &locale)).unwrap_or_default();
            let input = sender.input_sender().clone();
            let field = entry(label, &text, move |entry| {
                let bound = match CellInput::parse(entry.text().trim(), &InputContext { locale, year: None })
                {
                    CellInput::Number(number, _) => Some(number),
                    CellInput::Nothing => None,
                    _ => return entry.add_css_class("error"),
                };
                entry.remove_css_class("error");
                let _ = input.send(ChartInput::Bound(end, bound));
            });
            bounds.append(&labeled(label, &field));
        }

        vec![
            check_field(tr("Data labels"), self.form.has_labels, output, |update, is_on| {
                options(update).data_labels = Some(is_on);
            }),
            check_field(
                tr("Logarithmic scale"),
                value_axis.logarithmic == Some(true),
                output,
                |update, is_on| {
                    options(update).value_axis.logarithmic = Some(is_on);
                },
            ),
            labeled(tr("Category axis title"), &category_title),
            labeled(tr("Value axis title"), &value_title),
            bounds.upcast(),
        ]
    }
}

fn report(output: &Sender<ChartUpdate>, change: impl FnOnce(&mut ChartUpdate)) {
    let mut update = ChartUpdate::default();
    change(&mut update);
    let _ = output.send(update);
}

fn options(update: &mut ChartUpdate) -> &mut ChartOptions {
    update.options.get_or_insert_default()
}

fn parse_range(text: &str) -> Option<CellRange> {
    let (one, other) = text.split_once(':').unwrap_or((text, text));
    Some(CellRange::between(Position::from_a1(one.trim())?, Position::from_a1(other.trim())?))
}

fn text_field(
    label: &str,
    text: Option<&String>,
    output: &Sender<ChartUpdate>,
    field: fn(&mut ChartUpdate) -> &mut Option<String>,
) -> gtk::Entry {
    let output = output.clone();
    entry(label, text.map_or("", String::as_str), move |entry| {
        report(&output, |update| *field(update) = Some(entry.text().trim().to_owned()));
    })
}

fn check_field(
    label: &str,
    is_on: bool,
    output: &Sender<ChartUpdate>,
    set: fn(&mut ChartUpdate, bool),
) -> gtk::Widget {
    let output = output.clone();
    check(label, is_on, move |is_on| report(&output, |update| set(update, is_on))).upcast()
}

fn color_field(Swatch { key, name, color }: &Swatch, output: &Sender<ChartUpdate>) -> gtk::Widget {
    let button: gtk::ColorButton = with_accessible_name(name);
    button.set_rgba(&gtk::gdk::RGBA::parse(color).unwrap_or(gtk::gdk::RGBA::BLUE));
    let no_fill = gtk::CheckButton::builder().label(tr("No fill")).active(color == NO_FILL).build();
    no_fill.bind_property("active", &button, "sensitive").invert_boolean().sync_create().build();

    let key = key.clone();
    let output = output.clone();
    let record = move |button: &gtk::ColorButton| {
        let rgba = button.rgba();
        let [red, green, blue] = [rgba.red(), rgba.green(), rgba.blue()].map(|it| (it * 255.0).round() as u8);
        let color = if button.get_sensitive() {
            format!("#{red:02x}{green:02x}{blue:02x}")
        } else {
            NO_FILL.to_owned()
        };
        report(&output, |update| _ = options(update).colors.insert(key.clone(), color));
    };
    button.connect_rgba_notify(record.clone());
    button.connect_sensitive_notify(record);
    hbox(8, &[&button, &truncated_label(name).hexpand(true).build(), &no_fill]).upcast()
}
