//! Rendered charts for web clients.

use std::collections::{BTreeMap, VecDeque};
use std::hash::{DefaultHasher, Hash, Hasher};
use std::sync::Arc;

use rustidocs_calc::Values;
use rustidocs_calc::view::chart::{Plot, PlotError, Swatch};
use rustidocs_sheet::chart::ChartOptions;
use rustidocs_sheet::{ChartKind, DataLayout, Position, Sheet, Stacking, Workbook};
use serde::Serialize;
use shared::limits::{CHART_FRAME_BYTES_TARGET, CHART_KEPT_BYTES_MAX, CHART_KEPT_MAX};

/// A chart on the active sheet.
#[serde_with::skip_serializing_none]
#[derive(Debug, Clone, PartialEq, Serialize)]
#[cfg_attr(test, derive(ts_rs::TS), ts(optional_fields))]
pub struct ChartDescriptor {
    /// The chart id.
    pub id: String,
    /// The chart type.
    pub kind: ChartKind,
    /// The custom title. May be empty.
    pub title: String,
    /// The title as rendered.
    pub caption: String,
    /// How the cells in the data range are interpreted.
    pub layout: DataLayout,
    /// Row and column of the top left corner.
    pub at: [usize; 2],
    /// Horizontal and vertical offset from the corner of the anchor cell, in pixels.
    pub offset: [u32; 2],
    /// How the series are stacked.
    pub stacking: Stacking,
    /// Width and height, in pixels.
    pub size: [u32; 2],
    /// Two corners of the data range. Omitted if the range was deleted.
    pub range: Option<[[usize; 2]; 2]>,
    /// Number of rendered series.
    pub series: usize,
    /// Axes, data labels and custom colors.
    pub options: ChartOptions,
    /// The colors of the rendered series or slices, in the light theme.
    pub swatches: Vec<Swatch>,
    /// The SVG image. Omitted if unchanged.
    pub svg: Option<String>,
    /// An error code that explains why the chart could not be rendered.
    pub problem: Option<&'static str>,
}

/// The chart images that a web client already has.
#[derive(Debug, Default)]
pub(super) struct SentCharts {
    /// True in dark mode.
    pub(super) is_dark: bool,
    /// Image hashes by chart id.
    sent: BTreeMap<String, u64>,
    /// True if the web client has the active sheet's chart list.
    has_list: bool,
}

/// Recently rendered images, shared by web clients that show the same chart.
#[derive(Debug, Default)]
pub(super) struct ChartCache(VecDeque<CachedImage>);

#[derive(Debug)]
struct CachedImage {
    plot: Plot,
    is_dark: bool,
    svg: Arc<str>,
    hash: u64,
}

impl ChartCache {
    /// Returns an image and its hash.
    fn get_or_render(&mut self, plot: Plot, is_dark: bool) -> Result<(Arc<str>, u64), PlotError> {
        let same = |picture: &&CachedImage| picture.is_dark == is_dark && picture.plot == plot;
        if let Some(known) = self.0.iter().find(same) {
            return Ok((known.svg.clone(), known.hash));
        }
        let svg: Arc<str> = plot.svg(is_dark)?.into();
        let mut hasher = DefaultHasher::new();
        svg.hash(&mut hasher);
        let hash = hasher.finish();
        self.0.push_back(CachedImage { plot, is_dark, svg: svg.clone(), hash });
        let bytes =
            |kept: &VecDeque<CachedImage>| kept.iter().map(|picture| picture.svg.len()).sum::<usize>();
        while self.0.len() > CHART_KEPT_MAX || bytes(&self.0) > CHART_KEPT_BYTES_MAX {
            self.0.pop_front();
        }
        Ok((svg, hash))
    }
}

impl SentCharts {
    /// Forces the chart list to be sent even if empty. After a reconnect, a web client may still show charts
    /// that have since been deleted.
    pub(super) fn invalidate_list(&mut self) {
        self.has_list = false;
    }

    /// Returns a sheet's charts, including any images not yet sent to the web client. Returns `None` if there
    /// are no charts and the client's list is already empty. The flag is true if more images remain to be
    /// sent in a later message.
    pub(super) fn update(
        &mut self,
        workbook: &Workbook,
        sheet: &Sheet,
        values: &Values,
        drawn: &mut ChartCache,
    ) -> (Option<Vec<ChartDescriptor>>, bool) {
        let before = std::mem::take(&mut self.sent);
        let had_list = std::mem::replace(&mut self.has_list, true);
        let mut left = CHART_FRAME_BYTES_TARGET;
        let mut has_more = false;
        let mut charts = Vec::new();
        for (id, chart) in sheet.charts() {
            let Position { row, col } = chart.anchor_position(sheet);
            let mut shown = ChartDescriptor {
                id: id.to_owned(),
                kind: chart.kind,
                title: chart.title.clone(),
                caption: chart.title.clone(),
                layout: chart.layout,
                at: [row, col],
                offset: chart.offset,
                stacking: chart.stacking,
                size: chart.size,
                range: chart
                    .range(sheet)
                    .map(|range| [[range.first_row, range.first_col], [range.last_row, range.last_col]]),
                series: 0,
                options: chart.options.clone(),
                swatches: Vec::new(),
                svg: None,
                problem: None,
            };
            let known = before.get(id).copied();
            if left == 0 {
                has_more = true;
                self.sent.extend(known.map(|known| (id.to_owned(), known)));
                charts.push(shown);
                continue;
            }
            let picture = values.plot(workbook, sheet, chart).and_then(|plot| {
                shown.caption.clone_from(&plot.title);
                (shown.series, shown.swatches) = (plot.series.len(), plot.swatches(false));
                shown.options.data_labels = Some(plot.has_labels());
                drawn.get_or_render(plot, self.is_dark)
            });
            match picture {
                Ok((svg, hash)) => {
                    self.sent.insert(id.to_owned(), hash);
                    if known != Some(hash) {
                        left = left.saturating_sub(svg.len());
                        shown.svg = Some(svg.to_string());
                    }
                }
                Err(why) => {
                    self.sent.insert(id.to_owned(), 0);
                    shown.problem = Some(why.code().as_str());
                }
            }
            charts.push(shown);
        }
        ((!charts.is_empty() || !before.is_empty() || !had_list).then_some(charts), has_more)
    }
}

/// Returns true if a chart on the sheet may depend on any cell in the workbook.
pub(super) fn may_depend_on_any_cell(sheet: &Sheet) -> bool {
    // A single cell may be the formula of a pivot table.
    let is_cell = |range: rustidocs_sheet::CellRange| range.cell_count() == 1;
    sheet.charts().any(|(_, chart)| {
        !chart.series.is_empty() || chart.kind.plots_data() && chart.range(sheet).is_some_and(is_cell)
    })
}

/// Returns true if a chart on the sheet plots one of these cells.
pub(super) fn depends_on_cells(sheet: &Sheet, cells: &[Position]) -> bool {
    let mut ranges = sheet.charts().filter_map(|(_, chart)| chart.range(sheet));
    ranges.any(|range| cells.iter().any(|at| range.contains((at.row, at.col))))
}

#[cfg(test)]
mod tests {
    use rustidocs_sheet::{CellRange, ChartAction, SheetAction, SheetDocument};

    use super::*;

    #[test]
    fn chart_updates_are_incremental() {
        let mut document = SheetDocument::new(7).unwrap();
        let at = |row, col| Position { row, col };
        let cells = [(at(0, 0), "Tea"), (at(0, 1), "3"), (at(1, 0), "Milk"), (at(1, 1), "4")];
        document.enter_inputs("s0", &cells).unwrap();
        let mut pictures = SentCharts::default();
        let update = |document: &SheetDocument, pictures: &mut SentCharts| {
            let sheet = document.workbook().sheet("s0").unwrap();
            let (charts, _) =
                pictures.update(document.workbook(), sheet, &Values::default(), &mut ChartCache::default());
            charts
                .map(|charts| charts.into_iter().map(|chart| (chart.svg.is_some(), chart.problem)).collect())
        };
        assert_eq!(update(&document, &mut pictures), Some(Vec::new()), "any stale charts should be cleared");
        assert_eq!(update(&document, &mut pictures), None::<Vec<_>>);
        let insert = SheetAction::Chart(ChartAction::Insert(CellRange::between(at(0, 0), at(1, 1))));
        document.apply_action("s0", &insert).unwrap();
        assert_eq!(update(&document, &mut pictures), Some(vec![(true, None)]));
        assert_eq!(update(&document, &mut pictures), Some(vec![(false, None)]));
        document.enter_input("s0", at(1, 1), "5").unwrap();
        assert_eq!(update(&document, &mut pictures), Some(vec![(true, None)]));
        document.clear("s0", CellRange::between(at(0, 1), at(1, 1))).unwrap();
        assert_eq!(update(&document, &mut pictures), Some(vec![(false, Some("no_numbers"))]));
        document.undo().unwrap();
        assert_eq!(
            update(&document, &mut pictures),
            Some(vec![(true, None)]),
            "a chart that the browser dropped should be resent"
        );
        let id = document.workbook().sheet("s0").unwrap().charts().next().unwrap().0.to_owned();
        document.apply_action("s0", &SheetAction::Chart(ChartAction::Delete(id))).unwrap();
        assert_eq!(update(&document, &mut pictures), Some(vec![]));
        assert_eq!(update(&document, &mut pictures), None);
    }

    #[test]
    fn web_clients_share_rendered_chart_images() {
        let mut document = SheetDocument::new(7).unwrap();
        let at = |row, col| Position { row, col };
        document.enter_inputs("s0", &[(at(0, 0), "3"), (at(1, 0), "4")]).unwrap();
        let insert = SheetAction::Chart(ChartAction::Insert(CellRange::between(at(0, 0), at(1, 0))));
        document.apply_action("s0", &insert).unwrap();
        let mut drawn = ChartCache::default();
        let mut open = |is_dark| {
            let mut pictures = SentCharts { is_dark, ..SentCharts::default() };
            let sheet = document.workbook().sheet("s0").unwrap();
            let (charts, _) = pictures.update(document.workbook(), sheet, &Values::default(), &mut drawn);
            (charts.unwrap().remove(0).svg.unwrap(), drawn.0.len())
        };
        let (first, second, dark) = (open(false), open(false), open(true));
        assert_eq!((first.1, &second), (1, &first), "the chart should be rendered only once");
        assert!(dark.0 != first.0 && dark.1 == 2);
    }
}
