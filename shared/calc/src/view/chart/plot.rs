//! Chart data: labels and numbers read from the cells.

use rustidocs_sheet::chart::{ChartOptions, ChartSeries, NO_FILL, SheetImage};
use rustidocs_sheet::format::{self, NumberFormat, NumberKind};
use rustidocs_sheet::grid::address::column_name;
use rustidocs_sheet::{
    CellKey, CellRange, Chart, ChartKind, Locale, Sheet, Stacking, Style, Workbook, formula,
};
use shared::error_code::ErrorCode;
use shared::limits::{CHART_CELLS_MAX, CHART_SERIES_MAX};

use crate::Values;
use crate::view::pivot::{PivotLine, PivotSeries};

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
    /// The viewer's locale.
    pub locale: Locale,
    /// How the series are stacked.
    pub stacking: Stacking,
    /// Axes and colors.
    pub options: ChartOptions,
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
    /// The position among the chart's series, including empty and hidden ones. It determines the color.
    pub index: usize,
    /// A value for each point. `None` if the cell has no number.
    pub values: Vec<Option<f64>>,
    /// The x coordinates of this series, if they differ from those of the plot.
    pub across: Option<Vec<Option<f64>>>,
    /// Number format of the values.
    pub format: Option<String>,
    /// The series' drawing style.
    pub kind: ChartKind,
    /// True if the points have data labels.
    pub has_labels: bool,
    /// True if the series uses the secondary (right-hand) axis.
    pub is_secondary: bool,
}

impl Plot {
    /// Returns true if any series has data labels.
    pub fn has_labels(&self) -> bool {
        self.series.iter().any(|series| series.has_labels)
    }

    /// Formats a data label.
    pub(super) fn label(&self, series: &Series, value: f64) -> String {
        let is_fraction = series.format.is_none() && value.fract() != 0.0 && value.abs() < 1e6;
        let rounded = format::fit_to_width(value, 7, &self.locale).filter(|_| is_fraction);
        rounded.unwrap_or_else(|| format::format_value(value, series.format.as_deref(), &self.locale))
    }
}

/// The visible cells of one or more ranges.
type Cells<'w> = Vec<(&'w Sheet, CellKey)>;

/// A series and the cells that it reads.
struct Source<'w> {
    series: Series,
    /// False if the series is named after its row or column.
    has_name: bool,
    points: Cells<'w>,
    values: Cells<'w>,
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
    /// A value exceeded the time or memory limit, or depends on one that did.
    #[error("Some of the data couldn’t be calculated (#LIMIT!).")]
    Uncalculated,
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
    /// The bars would be too thin to see.
    #[error("Too many bars to display. Enlarge the chart or switch to a line chart.")]
    TooNarrow,
    /// The numbers are too large, or too close together.
    #[error("These values can’t be plotted on the same axis.")]
    Range,
}

impl PlotError {
    /// Returns a machine-readable code for the reason.
    pub fn code(self) -> ErrorCode {
        match self {
            PlotError::Deleted => ErrorCode::ChartDataDeleted,
            PlotError::NoNumbers => ErrorCode::ChartNoNumbers,
            PlotError::Uncalculated => ErrorCode::Uncalculated,
            PlotError::NoCoordinates => ErrorCode::ChartNoCoordinates,
            PlotError::Negative => ErrorCode::ChartNegative,
            PlotError::TooMany => ErrorCode::ChartTooManyCells,
            PlotError::TooManySeries => ErrorCode::ChartTooManySeries,
            PlotError::TooNarrow => ErrorCode::ChartTooNarrow,
            PlotError::Range => ErrorCode::ChartAxisRange,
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
    /// [`PlotError::NoCoordinates`] if required numeric data is missing. Returns
    /// [`PlotError::Uncalculated`] if a value shows `#LIMIT!`.
    pub fn plot(&self, workbook: &Workbook, sheet: &Sheet, chart: &Chart) -> Result<Plot, PlotError> {
        let Chart { kind, size, stacking, .. } = *chart;
        let mut plot = Plot {
            kind,
            size,
            stacking,
            title: chart.title.clone(),
            locale: *sheet.locale(),
            options: chart.options.clone(),
            ..Plot::default()
        };
        if !kind.plots_data() {
            return Ok(Plot { picture: chart.picture.clone(), style: chart.style.clone(), ..plot });
        }
        let mut sources = self.series_sources(workbook, sheet, chart)?;
        let mut labels = sources.first().ok_or(PlotError::NoNumbers)?.points.clone();
        // Dates belong on an axis, because they would dwarf the other series. Gantt charts do plot them.
        let plots_dates = !labels.is_empty() && !chart.series.is_empty()
            || kind == ChartKind::Bar && stacking == Stacking::Stacked;
        if !plots_dates && sources.iter().any(|source| !self.are_dates(&source.values)) {
            for dates in sources.extract_if(.., |source| self.are_dates(&source.values)) {
                labels = if labels.is_empty() { dates.values } else { labels };
            }
        }
        let (is_pie, is_scatter) = (kind == ChartKind::Pie, kind == ChartKind::Scatter);
        match (&chart.title[..], &sources[..]) {
            ("", [only]) if only.has_name => plot.title.clone_from(&only.series.name),
            // A pie chart shows only one of the series, so include that series' name in the title.
            ("", [first, _, ..]) if is_pie => plot.title.clone_from(&first.series.name),
            (title, [first, _, ..]) if is_pie => plot.title = format!("{title}: {}", first.series.name),
            _ if sources.len() > CHART_SERIES_MAX => return Err(PlotError::TooManySeries),
            _ => {}
        }
        plot.series.extend(sources.into_iter().map(|it| it.series).take(if is_pie { 1 } else { usize::MAX }));
        let literals = chart.series.iter().take(1).flat_map(|series| series.labels.clone());
        let names = labels.iter().map(|(sheet, key)| self.point_label(sheet, *key)).chain(literals);
        let names: Vec<String> = names.map(|name| sanitize_label(&name)).collect();
        let ends = plot.series.iter().filter_map(|series| series.values.iter().rposition(Option::is_some));
        let count =
            ends.chain(names.iter().rposition(|name| !name.is_empty())).max().map_or(0, |last| last + 1);
        plot.series.iter_mut().for_each(|series| series.values.resize(count, None));
        let mut across = self.numbers(&labels);
        across.extend((1..=count).filter(|_| labels.is_empty()).map(|point| Some(point as f64)));
        across.resize(count, None);
        let is_timeline = matches!(kind, ChartKind::Line | ChartKind::Area)
            && self.are_dates(&labels)
            && across.len() > 1
            && across.windows(2).all(|two| two[0].is_some() && two[0] < two[1]);
        let own = plot.series.iter().flat_map(|series| series.across.iter().flatten());
        if is_scatter && own.chain(&across).all(Option::is_none) {
            return Err(PlotError::NoCoordinates);
        }
        if is_scatter || is_timeline {
            (plot.across, plot.across_format) = (across, self.format(&labels));
        }
        if !is_scatter {
            plot.points =
                if names.is_empty() { (1..=count).map(|it| it.to_string()).collect() } else { names };
            plot.points.resize(count, String::new());
        }
        Ok(plot)
    }

    /// Returns the series that contain numbers. Unless the chart defines its series explicitly, each row or
    /// column in its range is one.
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
        let (mut all, plain) = (Vec::new(), ChartSeries::default());
        for series in &chart.series {
            let [name, points, values] = series.cells.each_ref().map(|stored| {
                let ranges =
                    ChartSeries::references(stored).filter_map(|it| formula::resolve_range(&it, workbook));
                ranges.map(&mut fit).collect::<Result<Vec<_>, _>>()
            });
            all.push(([name?, points?, values?], series));
        }
        if all.is_empty() {
            let (_, range) = fit((sheet, chart.range(sheet).ok_or(PlotError::Deleted)?))?;
            let on_sheet = |range: Option<CellRange>| Vec::from_iter(range.map(|range| (sheet, range)));
            all.extend(chart.layout.series(range).map(|cells| (cells.map(on_sheet), &plain)));
        }
        let pivot = self.plotted_pivot_table(workbook, sheet, chart);
        if let Some((sheet, PivotSeries { labels, series })) = &pivot {
            all.clear();
            for (index, (name, values)) in series.iter().enumerate().filter(|(_, it)| !it.1.is_empty()) {
                // The last column of labels stands for all of them.
                let points = labels.iter().map(|range| CellRange { first_col: range.last_col, ..*range });
                let [name, points, values] = [vec![*name], points.collect(), values.clone()].map(|ranges| {
                    ranges.into_iter().map(|range| fit((*sheet, range))).collect::<Result<Vec<_>, _>>()
                });
                all.push(([name?, points?, values?], chart.series.get(index).unwrap_or(&plain)));
            }
        }
        let mut sources = Vec::new();
        for (index, ([name, mut points, values], look)) in all.into_iter().enumerate() {
            let (_, range) = *values.first().ok_or(PlotError::Deleted)?;
            let is_row = if pivot.is_some() {
                false
            } else if chart.series.is_empty() {
                chart.layout.series_in_rows
            } else {
                range.cols() > range.rows()
            };
            // Labels that span several rows and columns are multi-level categories. Show only the last level.
            for (_, all) in points.iter_mut().filter(|(_, all)| all.rows() > 1 && all.cols() > 1) {
                if is_row { all.first_row = all.last_row } else { all.first_col = all.last_col }
            }
            let values = visible_cells(&values, [look.shows_hidden; 2]);
            let has_rows = range.rows() > 1 || pivot.is_some();
            // Labels are shown even if the row or column that holds them is hidden.
            let points = visible_cells(&points, [is_row, has_rows].map(|it| it || look.shows_hidden));
            if values.iter().chain(&points).any(|(sheet, key)| self.is_uncalculated(sheet, *key)) {
                return Err(PlotError::Uncalculated);
            }
            let name =
                visible_cells(&name, [true; 2]).into_iter().map(|(sheet, key)| self.display_text(sheet, key));
            let name = sanitize_label(&(name.collect::<Vec<_>>().join(" ") + &look.name));
            let line = if is_row { (range.first_row + 1).to_string() } else { column_name(range.first_col) };
            let is_filled = chart.options.color(&index.to_string()) != Some(NO_FILL);
            let mut series = Series {
                name: if name.is_empty() { line } else { name.clone() },
                index,
                values: self.numbers(&values),
                across: (chart.kind == ChartKind::Scatter && !points.is_empty())
                    .then(|| self.numbers(&points)),
                format: self.format(&values),
                kind: look.kind_in(chart.kind),
                has_labels: chart.options.data_labels.map_or(look.has_labels, |all| all && is_filled),
                is_secondary: look.is_secondary,
            };
            if series.values.iter().any(Option::is_some) {
                if chart.options.blanks_as_zero == Some(true) {
                    let is_blank =
                        values.iter().map(|(sheet, key)| self.display_text(sheet, *key).is_empty());
                    series
                        .values
                        .iter_mut()
                        .zip(is_blank)
                        .for_each(|(it, is_blank)| *it = it.or(is_blank.then_some(0.0)));
                }
                sources.push(Source { series, has_name: !name.is_empty(), points, values });
            }
        }
        Ok(sources)
    }

    /// Returns the pivot table that a chart follows. Its data is then the one cell with the formula.
    pub fn plotted_pivot_table<'w>(
        &self,
        workbook: &'w Workbook,
        sheet: &'w Sheet,
        chart: &Chart,
    ) -> Option<(&'w Sheet, PivotSeries)> {
        let (sheet, cell) = match chart.series.first() {
            Some(ChartSeries { cells: [.., values], .. }) => formula::resolve_range(values, workbook)?,
            None => (sheet, chart.range(sheet).filter(|_| chart.kind.plots_data())?),
        };
        Some((sheet, self.pivot_series(sheet, cell)?))
    }

    /// Returns the label of a point. An item in a pivot table's rows follows those of the outer fields.
    fn point_label(&self, sheet: &Sheet, key: CellKey) -> String {
        let item =
            self.pivot_cell(sheet, key).filter(|it| it.row == PivotLine::Item && it.col == PivotLine::Labels);
        let Some((cell, (row, col))) = item.zip(sheet.position(key)) else {
            return self.display_text(sheet, key);
        };
        let keys = (col.saturating_sub(cell.offset[1])..=col).filter_map(|col| sheet.key_at(row, col));
        Vec::from_iter(keys.map(|key| self.display_text(sheet, key))).join(" ")
    }

    fn numbers(&self, cells: &Cells<'_>) -> Vec<Option<f64>> {
        cells.iter().map(|(sheet, key)| self.number(sheet, *key).filter(|it| it.is_finite())).collect()
    }

    /// Returns the format of the first number.
    fn format(&self, cells: &Cells<'_>) -> Option<String> {
        let (sheet, key) = cells.iter().find(|(sheet, key)| self.number(sheet, *key).is_some())?;
        Some(self.number_format(sheet, *key)?.into_owned())
    }

    fn are_dates(&self, cells: &Cells<'_>) -> bool {
        let format = self.format(cells).and_then(|code| NumberFormat::try_parse(&code));
        format.is_some_and(|it| it.number_kind() == NumberKind::DateTime && it.date_and_duration_flags().0)
    }
}

/// Returns the visible cells of some ranges, plus those in hidden rows or columns if requested.
fn visible_cells<'w>(ranges: &[(&'w Sheet, CellRange)], [all_rows, all_cols]: [bool; 2]) -> Cells<'w> {
    let cells = ranges.iter().flat_map(|(sheet, range)| range.positions().map(move |at| (*sheet, at)));
    let cells = cells.filter_map(|(sheet, at)| Some((sheet, sheet.key_at(at.row, at.col)?)));
    let cells = cells.filter(|(sheet, key)| all_rows || sheet.rows().is_visible(key.row));
    cells.filter(|(sheet, key)| all_cols || sheet.cols().is_visible(key.col)).collect()
}

/// Sanitizes text into a single SVG-safe line.
fn sanitize_label(text: &str) -> String {
    let letters = text.chars().map(|letter| if letter.is_control() { ' ' } else { letter });
    let allowed = letters.filter(|letter| !matches!(letter, '\u{fffe}' | '\u{ffff}'));
    allowed.take(NAME_CHARS_MAX).collect::<String>().trim().to_owned()
}
