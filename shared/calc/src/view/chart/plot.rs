//! What a chart shows: names and numbers, read from the cells.

use rustidocs_sheet::chart::{self, Picture};
use rustidocs_sheet::format::{NumberFormat, NumberKind};
use rustidocs_sheet::grid::address::column_name;
use rustidocs_sheet::{
    CellKey, CellRange, Chart, ChartKind, Locale, Position, Sheet, Stacking, Style, Workbook, formula, style,
};
use shared::limits::{CHART_CELLS_MAX, CHART_SERIES_MAX};

use crate::Values;

/// Longest name of a series or value that is kept, characters. No picture has room for more.
const NAME_CHARS_MAX: usize = 80;

/// What a chart shows. Equal plots have equal pictures.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Plot {
    /// Kind of the chart.
    pub kind: ChartKind,
    /// The title, or the name of the only series.
    pub title: String,
    /// Width and height, pixels.
    pub size: [u32; 2],
    /// Names of the points of all series.
    pub points: Vec<String>,
    /// Horizontal coordinates of the points. A scatter chart has them, and lines over dates.
    pub across: Vec<Option<f64>>,
    /// The series with numbers.
    pub series: Vec<Series>,
    /// Number format of `across`.
    pub across_format: Option<String>,
    /// Number format of the values.
    pub format: Option<String>,
    /// Formats of numbers for the person who looks.
    pub locale: Locale,
    /// How the series lie on each other.
    pub stacking: Stacking,
    /// Number format of the values at the second axis.
    pub second_format: Option<String>,
    /// The picture, if the chart is one.
    pub picture: Option<Picture>,
    /// The style of a text box.
    pub style: Style,
}

/// A series of values.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Series {
    /// Its name, or that of its column or row.
    pub name: String,
    /// Position of its colour. It stays the same if other series have no numbers for a while.
    pub color: usize,
    /// A value for each point. `None` if the cell has no number.
    pub values: Vec<Option<f64>>,
    /// Its own horizontal coordinates, if they are others than those of the plot.
    pub across: Option<Vec<Option<f64>>>,
    /// Its own colour: red, green and blue.
    pub own_color: Option<[u8; 3]>,
    /// True if it is a line, whatever the kind of the chart is.
    pub is_line: bool,
    /// True if it belongs to the axis at the right.
    pub is_secondary: bool,
}

/// The visible cells of a range.
#[derive(Clone)]
struct Cells<'w> {
    sheet: &'w Sheet,
    keys: Vec<CellKey>,
}

/// A series before its cells are read.
struct Source<'w> {
    name: Option<String>,
    /// Its row or column.
    place: String,
    points: Option<Cells<'w>>,
    values: Cells<'w>,
    look: chart::Series,
}

/// Reasons why there is no picture.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum Unfit {
    /// All cells of the chart were deleted.
    #[error("The cells of this chart were deleted. Choose others.")]
    Deleted,
    /// No cell has a number.
    #[error("There are no numbers in these cells.")]
    NoNumbers,
    /// The first column of a scatter chart has no numbers.
    #[error("A scatter chart needs numbers in the first column.")]
    NoCoordinates,
    /// A slice cannot be negative.
    #[error("A pie chart cannot show negative numbers.")]
    Negative,
    /// There are more cells than a chart draws.
    #[error("These are too many cells for a chart.")]
    TooMany,
    /// There are more series or slices than colours.
    #[error("A chart shows at most {CHART_SERIES_MAX} series or slices.")]
    TooManySeries,
    /// The bars would be thinner than a pixel.
    #[error("There is no room for so many bars. Choose a line chart, or make this one larger.")]
    TooNarrow,
    /// The numbers are too large, or too close together.
    #[error("These numbers cannot be drawn on one axis.")]
    Range,
}

impl Unfit {
    /// Word for the reason, by which a browser finds its own sentence.
    pub fn code(self) -> &'static str {
        match self {
            Unfit::Deleted => "deleted",
            Unfit::NoNumbers => "no_numbers",
            Unfit::NoCoordinates => "no_coordinates",
            Unfit::Negative => "negative",
            Unfit::TooMany => "too_many",
            Unfit::TooManySeries => "too_many_series",
            Unfit::TooNarrow => "too_narrow",
            Unfit::Range => "range",
        }
    }
}

impl Values {
    /// Returns what a chart shows, without hidden rows and columns, and without rows that a filter leaves
    /// out. A series from a file may ask for them.
    ///
    /// # Errors
    ///
    /// [`Unfit::Deleted`] if the cells were deleted, [`Unfit::TooMany`] or [`Unfit::TooManySeries`] if there
    /// are too many. [`Unfit::NoNumbers`] or [`Unfit::NoCoordinates`] if the numbers that the chart needs are
    /// missing.
    pub fn plot(&self, workbook: &Workbook, sheet: &Sheet, chart: &Chart) -> Result<Plot, Unfit> {
        let Chart { kind, size, stacking, .. } = *chart;
        let mut plot = Plot {
            kind,
            size,
            stacking,
            title: chart.title.clone(),
            locale: *sheet.locale(),
            ..Plot::default()
        };
        if !kind.draws_cells() {
            return Ok(Plot { picture: chart.picture.clone(), style: chart.style.clone(), ..plot });
        }
        let mut sources: Vec<(usize, Source<'_>)> =
            self.sources(workbook, sheet, chart)?.into_iter().enumerate().collect();
        sources.retain(|(_, source)| self.numbers(&source.values).iter().any(Option::is_some));
        let mut labels = sources.first().ok_or(Unfit::NoNumbers)?.1.points.clone();
        // Dates are for an axis. As bars, they would dwarf all others.
        if sources.iter().any(|(_, source)| !self.are_dates(&source.values)) {
            let dates: Vec<_> =
                sources.extract_if(.., |(_, source)| self.are_dates(&source.values)).collect();
            labels = labels.or_else(|| dates.into_iter().next().map(|(_, source)| source.values));
        }
        let (is_pie, is_alone) = (kind == ChartKind::Pie, sources.len() == 1);
        sources.truncate(if is_pie { 1 } else { CHART_SERIES_MAX + 1 });
        if sources.len() > CHART_SERIES_MAX {
            return Err(Unfit::TooManySeries);
        }
        let names: Vec<String> = labels
            .iter()
            .flat_map(|it| it.keys.iter().map(|key| name(&self.shown(it.sheet, *key))))
            .chain(sources[0].1.look.labels.iter().map(|label| name(label)))
            .collect();
        let is_scatter = kind == ChartKind::Scatter;
        plot.series = sources
            .iter()
            .map(|(color, source)| Series {
                name: source
                    .name
                    .clone()
                    .filter(|name| !name.is_empty())
                    .unwrap_or_else(|| source.place.clone()),
                color: *color,
                values: self.numbers(&source.values),
                across: source
                    .points
                    .as_ref()
                    .filter(|own| {
                        is_scatter
                            && labels
                                .as_ref()
                                .is_none_or(|all| all.keys != own.keys || all.sheet.id() != own.sheet.id())
                    })
                    .map(|own| self.numbers(own)),
                own_color: source.look.color.as_deref().and_then(style::rgb),
                is_line: source.look.is_line,
                is_secondary: source.look.is_secondary,
            })
            .collect();
        let ends = plot.series.iter().filter_map(|series| series.values.iter().rposition(Option::is_some));
        let count =
            ends.chain(names.iter().rposition(|name| !name.is_empty())).max().map_or(0, |last| last + 1);
        plot.series.iter_mut().for_each(|series| series.values.resize(count, None));
        let (Some((_, first)), Some(Series { name: first_name, .. })) =
            (sources.first(), plot.series.first())
        else {
            return Err(Unfit::NoNumbers);
        };
        match &chart.title[..] {
            "" if is_alone && first.name.is_some() || is_pie && !is_alone => {
                plot.title.clone_from(first_name)
            }
            // A pie shows only one of several series, and says which.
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
            return Err(Unfit::NoCoordinates);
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

    /// Returns the series of a chart: its own ones, or the rows or columns of its range.
    fn sources<'w>(
        &self,
        workbook: &'w Workbook,
        sheet: &'w Sheet,
        chart: &Chart,
    ) -> Result<Vec<Source<'w>>, Unfit> {
        let mut room = CHART_CELLS_MAX;
        let mut fit = |(sheet, mut range): (&'w Sheet, CellRange)| {
            if range.cells() > room {
                let Position { row, col } = self.used(sheet);
                range.last_row = range.last_row.min(row.saturating_sub(1)).max(range.first_row);
                range.last_col = range.last_col.min(col.saturating_sub(1)).max(range.first_col);
            }
            room = room.checked_sub(range.cells()).ok_or(Unfit::TooMany)?;
            Ok((sheet, range))
        };
        let mut all = Vec::new();
        for series in &chart.series {
            let mut cells = series.cells.each_ref().map(|stored| formula::referred(stored, workbook));
            cells =
                [cells[0], cells[1].map(&mut fit).transpose()?, Some(fit(cells[2].ok_or(Unfit::Deleted)?)?)];
            all.push((cells, series.clone()));
        }
        if all.is_empty() {
            let (_, range) = fit((sheet, chart.range(sheet).ok_or(Unfit::Deleted)?))?;
            all.extend(
                chart
                    .layout
                    .series(range)
                    .map(|cells| (cells.map(|it| it.map(|it| (sheet, it))), chart::Series::default())),
            );
        }
        let source =
            |([named, points, values], look): ([Option<(&'w Sheet, CellRange)>; 3], chart::Series)| {
                let (sheet, range) = values?;
                let is_row = if chart.series.is_empty() {
                    chart.layout.series_in_rows
                } else {
                    range.rows() == 1 && range.cols() > 1
                };
                let text = |(sheet, range): (&Sheet, CellRange)| {
                    Some(name(&self.shown(sheet, sheet.key_at(range.first_row, range.first_col)?)))
                };
                Some(Source {
                    name: named
                        .and_then(text)
                        .or_else(|| Some(name(&look.name)).filter(|name| !name.is_empty())),
                    place: if is_row {
                        (range.first_row + 1).to_string()
                    } else {
                        column_name(range.first_col)
                    },
                    // Names in several columns are levels, of which the last one is shown.
                    points: points.map(|(sheet, all)| {
                        visible(
                            sheet,
                            if is_row {
                                CellRange { first_row: all.last_row, ..all }
                            } else if all.rows() > 1 {
                                CellRange { first_col: all.last_col, ..all }
                            } else {
                                all
                            },
                            is_row,
                            &look,
                        )
                    }),
                    values: Some(visible(sheet, range, is_row, &look))
                        .filter(|_| look.shows_hidden || is_seen(sheet, range, is_row))?,
                    look,
                })
            };
        Ok(all.into_iter().filter_map(source).collect())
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
        Some(cells.sheet.shown_format(*key)?.into_owned())
    }

    fn are_dates(&self, cells: &Cells<'_>) -> bool {
        let format = self.format(cells).and_then(|code| NumberFormat::checked(&code));
        format.is_some_and(|format| format.number_kind() == NumberKind::DateTime && format.is_dated().0)
    }
}

/// Returns the cells of a row without those in hidden columns, or the other way round.
fn visible<'w>(sheet: &'w Sheet, range: CellRange, is_row: bool, series: &chart::Series) -> Cells<'w> {
    let keys =
        range.positions().filter(|at| series.shows_hidden || is_seen(sheet, CellRange::cell(*at), !is_row));
    Cells { sheet, keys: keys.filter_map(|at| sheet.key_at(at.row, at.col)).collect() }
}

/// Returns true if the first row or the first column of a range is not hidden.
fn is_seen(sheet: &Sheet, range: CellRange, is_row: bool) -> bool {
    let (lines, at) = if is_row { (sheet.rows(), range.first_row) } else { (sheet.cols(), range.first_col) };
    lines.at(at).is_some_and(|line| lines.is_seen(line))
}

/// Returns a text that an SVG file may contain, in one line.
fn name(text: &str) -> String {
    let letters = text.chars().map(|letter| if letter.is_control() { ' ' } else { letter });
    let allowed = letters.filter(|letter| !matches!(letter, '\u{fffe}' | '\u{ffff}'));
    allowed.take(NAME_CHARS_MAX).collect::<String>().trim().to_owned()
}
