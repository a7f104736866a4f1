//! Chart data: labels and numbers read from the cells.

use rustidocs_sheet::chart::{self, SheetImage};
use rustidocs_sheet::format::{NumberFormat, NumberKind};
use rustidocs_sheet::grid::address::column_name;
use rustidocs_sheet::{
    CellKey, CellRange, Chart, ChartKind, Locale, Sheet, Stacking, Style, Workbook, formula, style,
};
use shared::limits::{CHART_CELLS_MAX, CHART_SERIES_MAX};

use crate::Values;

/// Maximum length of a series name or data point label, in characters. Longer names would not fit in any
/// chart.
const NAME_CHARS_MAX: usize = 80;

/// A chart's data. Equal plots render identically.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Plot {
    /// The chart type.
    pub kind: ChartKind,
    /// The chart title. Falls back to the series name if there is only one series.
    pub title: String,
    /// Width and height in pixels.
    pub size: [u32; 2],
    /// Category labels, shared by all series.
    pub points: Vec<String>,
    /// X coordinates, for scatter charts and line charts over dates.
    pub across: Vec<Option<f64>>,
    /// The series that contain numbers.
    pub series: Vec<Series>,
    /// Number format of `across`.
    pub across_format: Option<String>,
    /// Number format of the values.
    pub format: Option<String>,
    /// The viewer's locale.
    pub locale: Locale,
    /// How the series are stacked.
    pub stacking: Stacking,
    /// Number format of the secondary axis.
    pub second_format: Option<String>,
    /// The image, if this object is an image rather than a chart.
    pub picture: Option<SheetImage>,
    /// The style of a text box.
    pub style: Style,
}

/// A series of values.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Series {
    /// The series name, or the name of its column or row.
    pub name: String,
    /// Color index. Stable even if other series are temporarily empty.
    pub color: usize,
    /// A value for each point. `None` if the cell has no number.
    pub values: Vec<Option<f64>>,
    /// The x coordinates of this series, if they differ from those of the plot.
    pub across: Option<Vec<Option<f64>>>,
    /// A custom RGB color.
    pub own_color: Option<[u8; 3]>,
    /// True if the series is drawn as a line regardless of the chart type.
    pub is_line: bool,
    /// True if the series uses the secondary (right-hand) axis.
    pub is_secondary: bool,
}

/// The visible cells of a range.
#[derive(Clone)]
struct Cells<'w> {
    sheet: &'w Sheet,
    keys: Vec<CellKey>,
}

/// The definition of a series whose cell values have not been read yet.
struct Source<'w> {
    name: Option<String>,
    /// The row or column that contains the series.
    place: String,
    points: Option<Cells<'w>>,
    values: Cells<'w>,
    look: chart::ChartSeries,
}

/// Why a chart cannot be drawn.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum PlotError {
    /// All of the chart's source cells were deleted.
    #[error("The data for this chart was deleted. Select a new range.")]
    Deleted,
    /// None of the cells contain a number.
    #[error("The data range contains no numbers.")]
    NoNumbers,
    /// The first column of a scatter chart has no numbers.
    #[error("A scatter chart needs numbers in the first column.")]
    NoCoordinates,
    /// A pie chart contains a negative value.
    #[error("Pie charts can’t show negative values.")]
    Negative,
    /// There are too many cells to plot.
    #[error("Too much data to chart. Select a smaller range.")]
    TooMany,
    /// There are more series or slices than colors.
    #[error("A chart can show up to {CHART_SERIES_MAX} series or slices.")]
    TooManySeries,
    /// The bars would be thinner than a pixel.
    #[error("Too many bars to display. Enlarge the chart or switch to a line chart.")]
    TooNarrow,
    /// The numbers are too large, or too close together.
    #[error("These values can’t be plotted on the same axis.")]
    Range,
}

impl PlotError {
    /// An error code that the web app maps to its own message.
    pub fn code(self) -> &'static str {
        match self {
            PlotError::Deleted => "deleted",
            PlotError::NoNumbers => "no_numbers",
            PlotError::NoCoordinates => "no_coordinates",
            PlotError::Negative => "negative",
            PlotError::TooMany => "too_many",
            PlotError::TooManySeries => "too_many_series",
            PlotError::TooNarrow => "too_narrow",
            PlotError::Range => "range",
        }
    }
}

impl Values {
    /// Returns a chart's data, excluding hidden rows and columns and filtered-out rows. An imported series
    /// can opt to include them.
    ///
    /// # Errors
    ///
    /// Returns [`PlotError::Deleted`] if the cells were deleted, [`PlotError::TooMany`] or
    /// [`PlotError::TooManySeries`] if there are too many cells or series, and [`PlotError::NoNumbers`] or
    /// [`PlotError::NoCoordinates`] if required numeric data is missing.
    pub fn plot(&self, workbook: &Workbook, sheet: &Sheet, chart: &Chart) -> Result<Plot, PlotError> {
        let Chart { kind, size, stacking, .. } = *chart;
        let mut plot = Plot {
            kind,
            size,
            stacking,
            title: chart.title.clone(),
            locale: *sheet.locale(),
            ..Plot::default()
        };
        if !kind.plots_data() {
            return Ok(Plot { picture: chart.picture.clone(), style: chart.style.clone(), ..plot });
        }
        let mut sources: Vec<(usize, Source<'_>)> =
            self.series_sources(workbook, sheet, chart)?.into_iter().enumerate().collect();
        sources.retain(|(_, source)| self.numbers(&source.values).iter().any(Option::is_some));
        let mut labels = sources.first().ok_or(PlotError::NoNumbers)?.1.points.clone();
        // Dates belong on an axis. If plotted as bars, they would dwarf the other series.
        if sources.iter().any(|(_, source)| !self.are_dates(&source.values)) {
            let dates: Vec<_> =
                sources.extract_if(.., |(_, source)| self.are_dates(&source.values)).collect();
            labels = labels.or_else(|| dates.into_iter().next().map(|(_, source)| source.values));
        }
        let (is_pie, is_alone) = (kind == ChartKind::Pie, sources.len() == 1);
        sources.truncate(if is_pie { 1 } else { CHART_SERIES_MAX + 1 });
        if sources.len() > CHART_SERIES_MAX {
            return Err(PlotError::TooManySeries);
        }
        let names: Vec<String> = labels
            .iter()
            .flat_map(|it| it.keys.iter().map(|key| sanitize_label(&self.display_text(it.sheet, *key))))
            .chain(sources[0].1.look.labels.iter().map(|label| sanitize_label(label)))
            .collect();
        let is_scatter = kind == ChartKind::Scatter;
        let is_shared = |own: &Cells<'_>| {
            labels.as_ref().is_some_and(|all| all.keys == own.keys && all.sheet.id() == own.sheet.id())
        };
        for (color, source) in &sources {
            let own_points = source.points.as_ref().filter(|own| is_scatter && !is_shared(own));
            plot.series.push(Series {
                name: source.name.as_ref().filter(|name| !name.is_empty()).unwrap_or(&source.place).clone(),
                color: *color,
                values: self.numbers(&source.values),
                across: own_points.map(|own| self.numbers(own)),
                own_color: source.look.color.as_deref().and_then(style::rgb),
                is_line: source.look.is_line,
                is_secondary: source.look.is_secondary,
            });
        }
        let ends = plot.series.iter().filter_map(|series| series.values.iter().rposition(Option::is_some));
        let count =
            ends.chain(names.iter().rposition(|name| !name.is_empty())).max().map_or(0, |last| last + 1);
        plot.series.iter_mut().for_each(|series| series.values.resize(count, None));
        let (Some((_, first)), Some(Series { name: first_name, .. })) =
            (sources.first(), plot.series.first())
        else {
            return Err(PlotError::NoNumbers);
        };
        match &chart.title[..] {
            "" if is_alone && first.name.is_some() || is_pie && !is_alone => {
                plot.title.clone_from(first_name)
            }
            // A pie chart shows only one of the series, so include that series' name in the title.
            title if is_pie && !is_alone => plot.title = format!("{title}: {first_name}"),
            _ => {}
        }
        let format = |second| {
            self.format(&sources.iter().find(|(_, source)| source.look.is_secondary == second)?.1.values)
        };
        (plot.format, plot.second_format) = (format(false), format(true));
        let mut across = labels
            .as_ref()
            .map_or_else(|| (1..=count).map(|place| Some(place as f64)).collect(), |it| self.numbers(it));
        across.resize(count, None);
        let is_timeline = matches!(kind, ChartKind::Line | ChartKind::Area)
            && labels.as_ref().is_some_and(|labels| self.are_dates(labels))
            && across.len() > 1
            && across.windows(2).all(|two| two[0].is_some() && two[0] < two[1]);
        if is_scatter && across.iter().all(Option::is_none) {
            return Err(PlotError::NoCoordinates);
        }
        if is_scatter || is_timeline {
            (plot.across, plot.across_format) =
                (across, labels.as_ref().and_then(|labels| self.format(labels)));
        }
        if !is_scatter {
            let point = |place: usize| {
                if labels.is_some() || !names.is_empty() {
                    names.get(place).cloned().unwrap_or_default()
                } else {
                    (place + 1).to_string()
                }
            };
            plot.points = (0..count).map(point).collect();
        }
        Ok(plot)
    }

    /// Returns a chart's explicitly defined series. If there are none, each row or column in the chart's
    /// range is used as a series.
    fn series_sources<'w>(
        &self,
        workbook: &'w Workbook,
        sheet: &'w Sheet,
        chart: &Chart,
    ) -> Result<Vec<Source<'w>>, PlotError> {
        let mut room = CHART_CELLS_MAX;
        let mut fit = |(sheet, mut range): (&'w Sheet, CellRange)| {
            if range.cell_count() > room {
                range = range.clipped_to(self.used_extent(sheet));
            }
            room = room.checked_sub(range.cell_count()).ok_or(PlotError::TooMany)?;
            Ok::<_, PlotError>((sheet, range))
        };
        let mut all = Vec::new();
        for series in &chart.series {
            let [name, points, values] =
                series.cells.each_ref().map(|it| formula::resolve_range(it, workbook));
            let points = points.map(&mut fit).transpose()?;
            all.push(([name, points, Some(fit(values.ok_or(PlotError::Deleted)?)?)], series.clone()));
        }
        if all.is_empty() {
            let (_, range) = fit((sheet, chart.range(sheet).ok_or(PlotError::Deleted)?))?;
            for cells in chart.layout.series(range) {
                all.push((cells.map(|it| it.map(|it| (sheet, it))), chart::ChartSeries::default()));
            }
        }
        let sources = all.into_iter().filter_map(|([named, points, values], look)| {
            let (sheet, range) = values?;
            let is_row = if chart.series.is_empty() {
                chart.layout.series_in_rows
            } else {
                range.rows() == 1 && range.cols() > 1
            };
            let text = |(sheet, range): (&Sheet, CellRange)| {
                Some(sanitize_label(
                    &self.display_text(sheet, sheet.key_at(range.first_row, range.first_col)?),
                ))
            };
            Some(Source {
                name: named
                    .and_then(text)
                    .or_else(|| Some(sanitize_label(&look.name)).filter(|name| !name.is_empty())),
                place: if is_row { (range.first_row + 1).to_string() } else { column_name(range.first_col) },
                // Labels that span several columns are multi-level categories. Show only the last level.
                points: points.map(|(sheet, all)| {
                    let last = match is_row {
                        true => CellRange { first_row: all.last_row, ..all },
                        false if all.rows() > 1 => CellRange { first_col: all.last_col, ..all },
                        false => all,
                    };
                    visible_cells(sheet, last, is_row, &look)
                }),
                values: Some(visible_cells(sheet, range, is_row, &look))
                    .filter(|_| look.shows_hidden || is_first_visible(sheet, range, is_row))?,
                look,
            })
        });
        Ok(sources.collect())
    }

    fn numbers(&self, cells: &Cells<'_>) -> Vec<Option<f64>> {
        cells
            .keys
            .iter()
            .map(|key| self.number(cells.sheet, *key).filter(|number| number.is_finite()))
            .collect()
    }

    /// Returns the format of the first number.
    fn format(&self, cells: &Cells<'_>) -> Option<String> {
        let key = cells.keys.iter().find(|key| self.number(cells.sheet, **key).is_some())?;
        Some(cells.sheet.effective_format(*key)?.into_owned())
    }

    fn are_dates(&self, cells: &Cells<'_>) -> bool {
        let format = self.format(cells).and_then(|code| NumberFormat::try_parse(&code));
        format.is_some_and(|format| {
            format.number_kind() == NumberKind::DateTime && format.date_and_duration_flags().0
        })
    }
}

/// Returns the cells of a row, excluding hidden columns, or the cells of a column, excluding hidden rows.
fn visible_cells<'w>(
    sheet: &'w Sheet,
    range: CellRange,
    is_row: bool,
    series: &chart::ChartSeries,
) -> Cells<'w> {
    let keys = range
        .positions()
        .filter(|at| series.shows_hidden || is_first_visible(sheet, CellRange::cell(*at), !is_row));
    Cells { sheet, keys: keys.filter_map(|at| sheet.key_at(at.row, at.col)).collect() }
}

/// Returns true if a range's first row or column is visible.
fn is_first_visible(sheet: &Sheet, range: CellRange, is_row: bool) -> bool {
    let (lines, at) = if is_row { (sheet.rows(), range.first_row) } else { (sheet.cols(), range.first_col) };
    lines.at(at).is_some_and(|line| lines.is_visible(line))
}

/// Sanitizes text into a single SVG-safe line.
fn sanitize_label(text: &str) -> String {
    let letters = text.chars().map(|letter| if letter.is_control() { ' ' } else { letter });
    let allowed = letters.filter(|letter| !matches!(letter, '\u{fffe}' | '\u{ffff}'));
    allowed.take(NAME_CHARS_MAX).collect::<String>().trim().to_owned()
}
