//! Operations on charts.

use shared::limits::{CHART_SERIES_MAX, SHEET_CHARTS_MAX, SHEET_COLS_MAX, SHEET_ROWS_MAX};
use yrs::Map;

use super::cells::shared_key;
use super::dimensions::base36;
use super::{CellRange, EditError, Position};
use crate::chart::suggest::ChartSuggestion;
use crate::chart::{self, ChartAction, ChartChange, ChartKind, ChartSeries, USUAL_SIZE};
use crate::conflict::StepKind;
use crate::document::read;
use crate::{SHEETS, Sheet, SheetDocument, SheetEdit, formula};

/// Vertical spacing, in rows, between charts created from the same table.
const ROWS_BETWEEN: usize = 14;

/// Property names and their new values.
type Properties = Vec<(String, String)>;

impl SheetDocument {
    /// Performs a chart action on a sheet.
    pub(crate) fn apply_chart_action(
        &mut self,
        sheet: &str,
        action: &ChartAction,
    ) -> Result<SheetEdit, EditError> {
        let here = self.sheet(sheet)?;
        match action {
            ChartAction::Insert(range) => self.insert_chart(&here.clone(), &[*range]),
            ChartAction::InsertApart(ranges) => self.insert_chart(&here.clone(), ranges),
            ChartAction::Change(id, change) => {
                let (chart, mut change) = (here.chart(id).ok_or(EditError::NoChart)?, (**change).clone());
                if !chart.series.is_empty() && (change.data.is_some() || change.layout.is_some()) {
                    change.series.get_or_insert_default();
                }
                if change.at.is_some() && chart.offset != [0, 0] {
                    change.offset.get_or_insert_default();
                }
                // An image cannot become a chart, or vice versa.
                change.kind = change.kind.filter(|kind| kind.plots_data() && chart.kind.plots_data());
                let data = change.data;
                let old_data = chart.range(here).filter(|_| data.is_some());
                let place = CellRange::cell(chart.anchor_position(here));
                let changed = changed_properties(here, change)?;
                // Settings such as the size or the type are quickly chosen again.
                let is_content = |name: &str| name.ends_with("title") || matches!(name, "data" | "series");
                for (name, _) in changed.iter().filter(|(name, _)| is_content(name)) {
                    self.add_name_step(StepKind::ChangeChart, &chart::key(id, name), sheet, place);
                }
                data.into_iter().for_each(|data| self.add_step(StepKind::Attach, sheet, data));
                old_data.into_iter().for_each(|data| self.add_step(StepKind::Detach, sheet, data));
                self.put_chart(sheet, id, changed)
            }
            ChartAction::Delete(id) => {
                here.chart(id).ok_or(EditError::NoChart)?;
                let beginning = chart::key(id, "");
                let mut edit = self.begin();
                self.mutate(&mut edit, |txn, sheets| {
                    let Some(map) = read::child_map(txn, sheets, sheet) else { return };
                    let keys = map.keys(txn).filter(|key| key.starts_with(&beginning)).map(str::to_owned);
                    for key in keys.collect::<Vec<String>>() {
                        map.remove(txn, &key);
                    }
                })?;
                Ok(edit)
            }
        }
    }

    /// Inserts a chart for the selected ranges. Its data and headers are detected in `shown`, a copy of the
    /// sheet that may have [the results of its formulas](Sheet::with_cells).
    ///
    /// # Errors
    ///
    /// Fails with [`EditError::TooLarge`] if the sheet has too many charts, or [`EditError::Beyond`] if there
    /// is no valid range. Also fails if the sheet does not exist or the document is corrupt.
    pub fn insert_chart(&mut self, shown: &Sheet, ranges: &[CellRange]) -> Result<SheetEdit, EditError> {
        let [range] = ranges else {
            return self
                .add_chart(shown.id(), new_multi_range_chart(shown, ranges).ok_or(EditError::Beyond)?);
        };
        let here = self.sheet(shown.id())?;
        let mut chart = new_chart(shown, *range);
        // If the user selected the rows explicitly, include all of them.
        if range.cell_count() == 1 || range.rows() == here.rows().len() {
            chart.data = chart.data.map(|list| self.workbook.without_totals(here, list));
        }
        self.add_chart(shown.id(), chart)
    }

    /// Inserts a chart that follows the pivot table in these cells.
    ///
    /// # Errors
    ///
    /// Same as [`Self::insert_chart`].
    pub fn insert_pivot_chart(&mut self, shown: &Sheet, table: CellRange) -> Result<SheetEdit, EditError> {
        let chart = ChartChange {
            kind: Some(ChartKind::Column),
            data: Some(CellRange::cell(table.top_left())),
            ..new_chart(shown, table)
        };
        self.add_chart(shown.id(), chart)
    }

    /// Adds a chart with these properties.
    pub(super) fn add_chart(&mut self, sheet: &str, chart: ChartChange) -> Result<SheetEdit, EditError> {
        let here = self.sheet(sheet)?;
        if here.charts().count() >= SHEET_CHARTS_MAX {
            return Err(EditError::TooLarge);
        }
        let data = chart.data;
        let new = changed_properties(here, chart)?;
        data.into_iter().for_each(|data| self.add_step(StepKind::Attach, sheet, data));
        let (client, clock) = (self.document.client(), self.document.clock(self.document.client()));
        // Charts are drawn in id order. Zero padding puts later ones on top.
        self.put_chart(sheet, &format!("{}-{:0>7}", base36(client), base36(u64::from(clock))), new)
    }

    fn put_chart(&mut self, sheet: &str, id: &str, properties: Properties) -> Result<SheetEdit, EditError> {
        let entries = properties.into_iter().map(|(name, text)| (chart::key(id, &name), Some(text)));
        self.edit_map(&[SHEETS, sheet], entries)
    }
}

/// Returns the properties for a new chart. The chart is placed to the right of its data, below any existing
/// charts.
fn new_chart(here: &Sheet, selected: CellRange) -> ChartChange {
    let ChartSuggestion { range, kind, layout } = ChartSuggestion::for_selection(here, selected);
    let filled =
        (range.last_col + 1..).take_while(|col| here.cell_at(range.first_row, *col).is_some()).count();
    let mut at =
        Position { row: range.first_row, col: (range.last_col + filled + 2).min(SHEET_COLS_MAX - 1) };
    while here.charts().any(|(_, other)| other.anchor_position(here) == at)
        && at.row + ROWS_BETWEEN < SHEET_ROWS_MAX
    {
        at.row += ROWS_BETWEEN;
    }
    ChartChange {
        kind: Some(kind),
        data: Some(range),
        layout: Some(layout),
        at: Some(at),
        size: Some(USUAL_SIZE),
        ..ChartChange::default()
    }
}

/// Returns the properties of a new chart whose series are the rows or columns of several ranges.
fn new_multi_range_chart(here: &Sheet, ranges: &[CellRange]) -> Option<ChartChange> {
    let mut chart = new_chart(here, ranges.iter().copied().reduce(|one, other| one.bounding_union(&other))?);
    let (all, mut layout) = (chart.data?, chart.layout?);
    layout.series_in_rows = ranges
        .iter()
        .any(|range| range.first_row > ranges[0].last_row || range.last_row < ranges[0].first_row);
    let is_chosen = |series: &CellRange| ranges.iter().any(|range| range.overlaps(series));
    let refer = |cells: Option<CellRange>| {
        cells.and_then(|cells| formula::reference_to(here, cells, true, true)).unwrap_or_default()
    };
    let chosen = layout
        .series(all)
        .filter(|[.., values]| values.as_ref().is_some_and(is_chosen))
        .take(CHART_SERIES_MAX + 1);
    chart.series =
        Some(chosen.map(|cells| ChartSeries { cells: cells.map(refer), ..ChartSeries::default() }).collect());
    chart.layout = Some(layout);
    if chart.kind == Some(ChartKind::Scatter) {
        chart.kind = Some(ChartKind::Column);
    }
    Some(chart)
}

/// Returns the changed properties.
pub(super) fn changed_properties(here: &Sheet, change: ChartChange) -> Result<Properties, EditError> {
    let cell = |row, col| here.key_at(row, col).map(|key| shared_key(here, key)).ok_or(EditError::Beyond);
    let data =
        change.data.map(|range| here.stored_corners(range, here.growth_tag(range)).ok_or(EditError::Beyond));
    let pair = |[across, down]: [u32; 2]| format!("{across}x{down}");
    let all = [
        ("kind", change.kind.and_then(|kind| serde_json::json!(kind).as_str().map(str::to_owned))),
        ("title", change.title.map(|title| chart::sanitize_text(&title))),
        ("data", data.transpose()?),
        ("layout", change.layout.map(|layout| layout.to_flags())),
        ("at", change.at.map(|at| cell(at.row, at.col)).transpose()?.map(|cell| cell.to_string())),
        ("size", change.size.map(pair)),
        ("offset", change.offset.map(pair)),
        ("stacking", change.stacking.and_then(|stacking| serde_json::to_string(&stacking).ok())),
        ("series", change.series.and_then(|series| serde_json::to_string(&series).ok())),
        ("picture", change.picture.map(|picture| picture.data_url().to_owned())),
        ("style", change.style.map(|style| style.to_json())),
    ];
    let mut changed = change.options.to_properties();
    changed.extend(all.into_iter().filter_map(|(name, text)| Some((name.to_owned(), text?))));
    let fits =
        changed.iter().all(|(name, text)| name == "picture" || text.len() <= chart::PROPERTY_BYTES_MAX);
    fits.then_some(changed).ok_or(EditError::TooLarge)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use shared::protocol::StateVector;

    use super::*;
    use crate::document::genesis::FIRST_SHEET;
    use crate::{Axis, Chart, ChartKind, DataLayout, SheetAction};

    fn at(name: &str) -> Position {
        Position::from_a1(name).unwrap()
    }

    fn range(from: &str, to: &str) -> CellRange {
        CellRange::between(at(from), at(to))
    }

    fn sheet_with_rows(rows: &[&str]) -> SheetDocument {
        let mut document = SheetDocument::new(7).unwrap();
        for (row, texts) in rows.iter().enumerate() {
            for (col, text) in texts.split('|').enumerate() {
                document.enter_input(FIRST_SHEET, Position { row, col }, text).unwrap();
            }
        }
        document
    }

    fn apply_action(document: &mut SheetDocument, action: ChartAction) -> SheetEdit {
        document.apply_action(FIRST_SHEET, &SheetAction::Chart(action)).unwrap()
    }

    fn charts(document: &SheetDocument) -> Vec<(String, Chart)> {
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        sheet.charts().map(|(id, chart)| (id.to_owned(), chart.clone())).collect()
    }

    fn apply_remote(document: &mut SheetDocument, edit: &SheetEdit) {
        let updates: Vec<&[u8]> = edit.updates.iter().map(|update| &update[..]).collect();
        document.apply(&updates);
    }

    #[test]
    fn suggests_a_suitable_chart_for_common_tables() {
        let (names, sides) = ((true, true, false), (true, true, true));
        for (rows, selected, (kind, layout)) in [
            (&["Item|Price", "Tea|3", "Milk|2"][..], "B2", (ChartKind::Column, names)),
            (&["Day|Sales", "2026-03-01|3", "2026-03-02|2"], "A1", (ChartKind::Line, names)),
            (&["Year|Sales|Cost", "2024|3|1", "2025|2|1", "2026|7|1"], "A2", (ChartKind::Line, names)),
            (&["|2024|2025|2026", "Rent|3|1|2"], "A2", (ChartKind::Column, sides)),
            (&["cm|kg", "181|80", "172|71", "190|84"], "A3", (ChartKind::Scatter, names)),
            (&["3", "1", "2"], "A1", (ChartKind::Column, (false, false, false))),
        ] {
            let mut document = sheet_with_rows(rows);
            apply_action(&mut document, ChartAction::Insert(range(selected, selected)));
            let (_, chart) = charts(&document).remove(0);
            let DataLayout { header_row, header_col, series_in_rows } = chart.layout;
            assert_eq!((chart.kind, (header_row, header_col, series_in_rows)), (kind, layout), "{rows:?}");
            let shown = chart.range(document.workbook().sheet(FIRST_SHEET).unwrap()).unwrap();
            assert_eq!(
                (shown.rows(), shown.first_row),
                (rows.len(), 0),
                "expected the whole table: {rows:?}"
            );
        }
    }

    #[test]
    fn chart_tracks_its_data_range_and_is_restored_by_undo() {
        let mut document = sheet_with_rows(&["Item|Price", "Tea|3", "Milk|2"]);
        apply_action(&mut document, ChartAction::Insert(range("A1", "B3")));
        document.insert_dimension(FIRST_SHEET, Axis::Row, 1, 2).unwrap();
        document.insert_dimension(FIRST_SHEET, Axis::Col, 0, 1).unwrap();
        let (id, chart) = charts(&document).remove(0);
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        assert_eq!((chart.range(sheet), chart.anchor_position(sheet)), (Some(range("B1", "C5")), at("E1")));
        document.delete_dimension(FIRST_SHEET, Axis::Row, 0, 5).unwrap();
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        assert_eq!((chart.range(sheet), chart.anchor_position(sheet)), (None, at("E1")));
        apply_action(&mut document, ChartAction::Delete(id.clone()));
        assert_eq!(charts(&document), []);
        document.undo().unwrap();
        assert_eq!(charts(&document), [(id.clone(), chart)]);
        document.redo().unwrap();
        let gone = document.apply_action(FIRST_SHEET, &SheetAction::Chart(ChartAction::Delete(id)));
        assert_eq!(gone, Err(EditError::NoChart));
    }

    #[test]
    fn concurrent_chart_edits_are_merged_unless_the_chart_is_deleted() {
        let mut ana = sheet_with_rows(&["Item|Price", "Tea|3", "Milk|2"]);
        apply_action(&mut ana, ChartAction::Insert(range("A1", "B3")));
        let all = ana.document().encode_since(&StateVector::new()).unwrap();
        let mut ben = SheetDocument::load(8, &all).unwrap();
        let id = charts(&ben).remove(0).0;
        let change = |change| ChartAction::Change(id.clone(), Box::new(change));
        let titled = ChartChange { title: Some("Prices".into()), ..ChartChange::default() };
        let renamed = apply_action(&mut ana, change(titled.clone()));
        let moved = ChartChange { at: Some(at("D9")), size: Some([1, 99_999]), ..ChartChange::default() };
        let moved = apply_action(&mut ben, change(moved));
        apply_remote(&mut ana, &moved);
        apply_remote(&mut ben, &renamed);
        assert_eq!(charts(&ana), charts(&ben));
        let (_, chart) = charts(&ana).remove(0);
        let place = chart.anchor_position(ana.workbook().sheet(FIRST_SHEET).unwrap());
        assert_eq!((&chart.title[..], place, chart.size), ("Prices", at("D9"), [160, 2_000]));
        let deleted = apply_action(&mut ana, ChartAction::Delete(id.clone()));
        let renamed = apply_action(&mut ben, change(titled));
        apply_remote(&mut ana, &renamed);
        apply_remote(&mut ben, &deleted);
        assert_eq!((charts(&ana), charts(&ben)), (vec![], vec![]));
    }

    #[test]
    fn concurrent_changes_to_different_options_are_merged() {
        use serde_json::{from_value, json};
        let mut ana = sheet_with_rows(&["Item|Price|Cost", "Tea|3|1"]);
        apply_action(&mut ana, ChartAction::Insert(range("A1", "C2")));
        let mut ben =
            SheetDocument::load(8, &ana.document().encode_since(&StateVector::new()).unwrap()).unwrap();
        let id = charts(&ben).remove(0).0;
        let change = |options| {
            ChartAction::Change(
                id.clone(),
                Box::new(ChartChange { options: from_value(options).unwrap(), ..ChartChange::default() }),
            )
        };
        let hers =
            apply_action(&mut ana, change(json!({"value_axis": {"title": "€"}, "colors": {"0": "none"}})));
        let his =
            apply_action(&mut ben, change(json!({"value_axis": {"bounds": [1, null]}, "colors": {"1": ""}})));
        apply_remote(&mut ana, &his);
        apply_remote(&mut ben, &hers);
        let both =
            json!({"value_axis": {"title": "€", "bounds": [1, null]}, "colors": {"0": "none", "1": ""}});
        assert_eq!(charts(&ana)[0].1.options, from_value(both).unwrap());
        assert_eq!(charts(&ana), charts(&ben));
    }

    proptest! {
        #[test]
        fn tolerates_arbitrary_stored_properties(texts in proptest::collection::vec("[a-z0-9:,x/é]{0,12}", 8)) {
            let mut document = sheet_with_rows(&["Item|Price", "Tea|3"]);
            apply_action(&mut document, ChartAction::Insert(range("A1", "B2")));
            let id = charts(&document).remove(0).0;
            let names = ["kind", "title", "data", "layout", "at", "size", "option.colors", "option.value_axis.bounds"];
            for (at, name) in names.into_iter().enumerate() {
                document.put_chart(FIRST_SHEET, &id, vec![(name.to_owned(), texts[at].clone())]).unwrap();
                let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
                for (_, chart) in sheet.charts() {
                    let place = chart.anchor_position(sheet);
                    prop_assert!(sheet.key_at(place.row, place.col).is_some());
                    prop_assert!(chart.size.iter().all(|pixels| (160..=2_000).contains(pixels)));
                }
                document.undo().unwrap();
            }
        }
    }
}
