//! Replaces the result cells of imported pivot tables with their formulas.
//!
//! Each one is calculated first. It keeps the values from the file if the numbers differ, if it has no room,
//! or if our layout would move cells that a formula or a chart refers to. Differing numbers are accepted only
//! if the file shows that its results are out of date.

use std::collections::BTreeMap;

use rustidocs_calc::{CalcValue, Values};
use rustidocs_sheet::exchange::imported_workbook::{ImportedCell, ImportedChart, ImportedWorkbook};
use rustidocs_sheet::formula::scan::{FormulaToken, scan};
use rustidocs_sheet::{CellInput, CellRange, ChartKind, Position, Sheet, SheetDocument};

use super::cache::PivotCaches;
use super::definition::FilePivotTable;
use super::is_close;
use crate::calculate_values;
use crate::losses::{LossKind, Losses};
use crate::package::Package;
use crate::xlsx::chart_data::{join_references, parse_references};

/// A sheet's name, and some of its cells.
type Place = (String, CellRange);

/// A pivot table as we calculate it.
struct Trial<'a> {
    pivot: &'a FilePivotTable,
    book: &'a ImportedWorkbook,
    sheet: &'a Sheet,
    values: &'a Values,
    /// See [`make_live`].
    copies: &'a BTreeMap<String, Place>,
}

/// The changes that make a pivot table live.
struct Conversion {
    /// The cells that it fills here.
    range: CellRange,
    /// True if every result is in the same cell as in the file.
    has_same_layout: bool,
    /// True if the results in the file were out of date.
    is_refreshed: bool,
    /// The charts that plot all of its items, by the indexes of their sheets and their own.
    charts: Vec<(usize, usize)>,
}

/// Makes pivot tables live, and returns their number. `copies` has the cells that a chart's series was meant
/// to plot, by the reference to the copy that it plots instead.
pub(in crate::xlsx) fn make_live(
    package: &mut Package<'_>,
    book: &mut ImportedWorkbook,
    pivots: &[FilePivotTable],
    copies: &BTreeMap<String, Place>,
    losses: &mut Losses,
) -> usize {
    if pivots.is_empty() {
        return 0;
    }
    let mut all_live = book.clone();
    for pivot in pivots {
        enter_formula(&mut all_live, pivot);
    }
    let mut calculated = None;
    let imported = SheetDocument::new(1).map(|document| {
        document.import(&all_live, |document, _| {
            calculated =
                calculate_values(document.workbook()).ok().map(|it| (document.workbook().clone(), it));
        })
    });
    let (Ok(Ok(_)), Some((workbook, values))) = (imported, calculated) else { return 0 };

    let references = positional_references(&all_live, pivots);
    let mut caches = PivotCaches::new(package);
    let mut conversions = Vec::new();
    for pivot in pivots {
        let Some(sheet) = workbook.sheets().get(pivot.sheet) else { continue };
        let trial = Trial { pivot, book, sheet, values: &values, copies };
        conversions
            .extend(trial.conversion(pivots, &references, &mut caches).map(|conversion| (pivot, conversion)));
    }
    for (pivot, conversion) in &conversions {
        conversion.apply(pivot, book);
        losses.add_if(LossKind::OutdatedPivotResults, conversion.is_refreshed);
    }
    conversions.len()
}

fn enter_formula(book: &mut ImportedWorkbook, pivot: &FilePivotTable) {
    let sheet = &mut book.sheets[pivot.sheet];
    sheet.cells.retain(|cell| !pivot.range.contains((cell.at.row, cell.at.col)));
    sheet.merges.retain(|merge| !merge.overlaps(&pivot.range));
    let at = pivot.range.top_left();
    let index = sheet.cells.partition_point(|cell| cell.at < at);
    sheet.cells.insert(index, ImportedCell { at, value: CellInput::Nothing, formula: Some(pivot.formula()) });
}

/// Returns the references to pivot tables that depend on their layout, each with the index of its sheet.
fn positional_references(book: &ImportedWorkbook, pivots: &[FilePivotTable]) -> Vec<(usize, CellRange)> {
    let in_cells = book.sheets.iter().enumerate().flat_map(|(index, sheet)| {
        sheet.cells.iter().filter_map(move |cell| Some((Some(index), cell.formula.as_ref()?)))
    });
    let names = book.names.iter().filter(|(name, _)| !name.starts_with("Print_"));
    let mut references = Vec::new();
    for (home, formula) in in_cells.chain(names.map(|(_, formula)| (None, formula))) {
        let mut is_lookup = false;
        for token in scan(formula).unwrap_or_default() {
            let (name, cells) = match token {
                FormulaToken::Reference { sheet, target, .. } => (sheet, CellRange::from(&target)),
                FormulaToken::Text(text) => {
                    is_lookup = text.to_ascii_uppercase().contains("GETPIVOTDATA(");
                    continue;
                }
            };
            let sheet = name.map_or(home, |name| book.sheets.iter().position(|sheet| sheet.name == name));
            let is_reached =
                |pivot: &FilePivotTable| Some(pivot.sheet) == sheet && pivot.range.overlaps(&cells);
            if !is_lookup && pivots.iter().any(is_reached) {
                references.extend(sheet.map(|sheet| (sheet, cells)));
            }
        }
    }
    references
}

impl Trial<'_> {
    /// Returns `None` if the pivot table must keep its values.
    fn conversion(
        &self,
        all: &[FilePivotTable],
        references: &[(usize, CellRange)],
        caches: &mut PivotCaches<'_, '_>,
    ) -> Option<Conversion> {
        let pivot = self.pivot;
        let range = self.values.pivot_range(self.sheet, pivot.range.top_left())?;
        let first = self.sheet.key_at(range.first_row, range.first_col)?;
        let mut neighbors =
            all.iter().filter(|other| other.sheet == pivot.sheet && other.range != pivot.range);
        if matches!(self.values.cell_value(self.sheet, first), CalcValue::Error(_))
            || neighbors.any(|other| other.range.overlaps(&range))
            || self.sheet.merges().any(|merge| merge.overlaps(&range))
        {
            return None;
        }

        let stored = self.stored_results();
        let is_in_place = |(at, number): &(Position, f64)| is_close(*number, self.number(*at).unwrap_or(0.0));
        let has_same_layout = range == pivot.range && stored.iter().all(is_in_place);
        let is_referenced =
            references.iter().any(|(sheet, it)| *sheet == pivot.sheet && it.overlaps(&pivot.range));
        if !has_same_layout && is_referenced {
            return None;
        }
        let is_refreshed = !has_same_layout && !self.has_all(range, &stored);
        if is_refreshed && !caches.is_outdated(&pivot.cache, &pivot.summaries) {
            return None;
        }
        Some(Conversion {
            range,
            has_same_layout,
            is_refreshed,
            charts: self.charts(range, has_same_layout)?,
        })
    }

    /// Returns the numbers among the results in the file.
    fn stored_results(&self) -> Vec<(Position, f64)> {
        let FilePivotTable { sheet, range, first_result, .. } = self.pivot;
        let results = CellRange { first_row: first_result.row, first_col: first_result.col, ..*range };
        let cells =
            self.book.sheets[*sheet].cells.iter().filter(|cell| results.contains((cell.at.row, cell.at.col)));
        let number = |cell: &ImportedCell| match cell.value {
            CellInput::Number(number, _) => Some((cell.at, number)),
            _ => None,
        };
        cells.filter_map(number).collect()
    }

    fn number(&self, at: Position) -> Option<f64> {
        match self.values.cell_value(self.sheet, self.sheet.key_at(at.row, at.col)?) {
            CalcValue::Number(number) => Some(number),
            _ => None,
        }
    }

    /// Returns true if every number from the file is somewhere in our result. Zeros may be left blank.
    fn has_all(&self, range: CellRange, stored: &[(Position, f64)]) -> bool {
        let mut ours = Vec::from_iter(range.positions().filter_map(|at| self.number(at)).chain([0.0]));
        ours.sort_by(f64::total_cmp);
        stored.iter().all(|(_, number)| {
            let next = ours.partition_point(|own| own < number);
            ours.iter().skip(next.saturating_sub(1)).take(2).any(|own| is_close(*number, *own))
        })
    }

    /// Returns the charts that can follow the pivot table, or `None` if another chart would become wrong.
    fn charts(&self, range: CellRange, has_same_layout: bool) -> Option<Vec<(usize, usize)>> {
        let own_sheet = &self.book.sheets[self.pivot.sheet].name;
        let series =
            self.values.pivot_series(self.sheet, CellRange::cell(self.pivot.range.top_left()))?.series;
        let sizes = Vec::from_iter(
            series.iter().map(|(_, values)| values.iter().map(CellRange::rows).sum::<usize>()),
        );
        // If a source is whole columns, Excel adds an item for their empty rows, which we leave out.
        let has_blank_item = self.pivot.range.rows() == range.rows() + 1;

        let mut following = Vec::new();
        for (sheet_index, sheet) in self.book.sheets.iter().enumerate() {
            for (index, chart) in sheet.charts.iter().enumerate().filter(|(_, chart)| chart.kind.plots_data())
            {
                let plotted = plotted_values(&sheet.name, chart);
                let is_inside = |text: &String| {
                    let places =
                        self.copies.get(text).map_or_else(|| parse_references(text), |it| vec![it.clone()]);
                    places.iter().any(|(name, cells)| name == own_sheet && cells.overlaps(&self.pivot.range))
                };
                let size = |text: &String| {
                    parse_references(text).iter().map(|(_, cells)| cells.rows()).sum::<usize>()
                };
                // A pie chart has only the first series.
                let is_whole = plotted
                    .iter()
                    .map(size)
                    .zip(&sizes)
                    .all(|(theirs, ours)| theirs == *ours || has_blank_item && theirs == ours + 1)
                    && (plotted.len() == sizes.len()
                        || chart.kind == ChartKind::Pie && plotted.len() < sizes.len());

                if !plotted.iter().any(is_inside) {
                    continue;
                }
                if is_whole && plotted.iter().all(is_inside) {
                    following.push((sheet_index, index));
                } else if !has_same_layout || plotted.iter().any(|text| self.copies.contains_key(text)) {
                    return None;
                }
            }
        }
        Some(following)
    }
}

/// Returns the references to the values of each series, for a chart on the sheet with this name.
fn plotted_values(sheet: &str, chart: &ImportedChart) -> Vec<String> {
    if !chart.series.is_empty() {
        return chart.series.iter().map(|series| series.cells[2].clone()).collect();
    }
    let values = chart.layout.series(chart.data).filter_map(|[.., values]| values);
    values.map(|cells| join_references(&[(sheet.to_owned(), cells)])).collect()
}

impl Conversion {
    fn apply(&self, pivot: &FilePivotTable, book: &mut ImportedWorkbook) {
        enter_formula(book, pivot);
        let first = self.range.top_left();
        let sheet = &mut book.sheets[pivot.sheet];
        if !self.has_same_layout {
            sheet.styles.retain(|(at, _)| !pivot.range.contains((at.row, at.col)));
        }
        sheet.arrays.push(self.range);
        let index = sheet.dynamic_arrays.partition_point(|at| *at < first);
        sheet.dynamic_arrays.insert(index, first);

        let formula_cell = join_references(&[(sheet.name.clone(), CellRange::cell(first))]);
        for &(sheet, index) in &self.charts {
            let all = &mut book.sheets[sheet].charts[index].series;
            all.resize_with(all.len().max(1), Default::default);
            for series in all {
                series.cells = [String::new(), String::new(), formula_cell.clone()];
                series.name.clear();
                series.labels.clear();
            }
        }
    }
}
