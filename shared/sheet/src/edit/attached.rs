//! Objects attached to cells: conditional formats, charts, drop-down lists, and row and column groups. Their
//! ranges are stored as the ids of their first and last row or column. Those rows or columns can be moved
//! anywhere, so the ranges need new endpoints after a move.

use std::sync::Arc;

use shared::limits::RULE_BYTES_MAX;
use yrs::Any;

use super::charts::changed_properties;
use super::rule_formulas::RuleReferences;
use super::{Axis, CellRange, EditError, Position};
use crate::chart::{self, ChartChange, ChartSeries};
use crate::conflict::StepKind;
use crate::data::validation::DataValidation;
use crate::style::rules::{KEY, Operand, RuleEntry};
use crate::{DimensionKey, SHEETS, Sheet, SheetDocument, SheetEdit, SheetId, VALIDATIONS, formula, key};

/// The objects attached to a sheet, by id.
pub(crate) struct AttachedRanges {
    rules: Vec<(Arc<str>, CellRange)>,
    rule_references: Vec<RuleReferences>,
    /// Each chart's data range and position.
    charts: Vec<(String, Option<CellRange>, Position)>,
    /// Every chart in the workbook that has explicit series, paired with the ranges that it references on
    /// this sheet.
    series: Vec<(SheetId, String, Vec<Option<CellRange>>)>,
    /// Each drop-down list's validated range and source range.
    lists: Vec<(String, Option<CellRange>, Option<CellRange>)>,
    /// Groups, as ranges of entire rows or columns.
    groups: Vec<(Axis, (DimensionKey, DimensionKey), CellRange)>,
    /// Whether to rewrite unchanged ranges too, so that they get their growth tags.
    reanchor: bool,
}

impl AttachedRanges {
    /// Returns the ranges of the conditional formats, the charts' data and the drop-down lists.
    pub(crate) fn ranges(&self) -> impl Iterator<Item = CellRange> {
        let rules = self.rules.iter().map(|(_, range)| *range);
        let charts = self.charts.iter().filter_map(|(_, data, _)| *data);
        let lists = self.lists.iter().flat_map(|(_, cells, items)| [*cells, *items]).flatten();
        rules.chain(charts).chain(lists)
    }

    pub(super) fn for_reanchoring(self) -> AttachedRanges {
        AttachedRanges { reanchor: true, ..self }
    }
}

impl SheetDocument {
    /// Captures a sheet's attached ranges before a reordering.
    pub(crate) fn attached_ranges(&self, here: &Sheet) -> AttachedRanges {
        let range = |stored: &str| {
            let (sheet, range) = formula::resolve_range(stored, &self.workbook)?;
            (sheet.id() == here.id()).then_some(range)
        };
        let list = |(id, list): (&String, &DataValidation)| {
            (id.clone(), range(&list.cells), list.source.cells().and_then(range))
        };
        let chart = |(id, chart): (&str, &chart::Chart)| {
            (id.to_owned(), chart.range(here), chart.anchor_position(here))
        };
        let all =
            self.workbook.sheets().iter().flat_map(|sheet| sheet.charts().map(move |chart| (sheet, chart)));
        let series = all.filter(|(_, (_, chart))| !chart.series.is_empty()).map(|(sheet, (id, chart))| {
            let cells = chart.series.iter().flat_map(|series| &series.cells);
            let references = cells.flat_map(|stored| ChartSeries::references(stored));
            (sheet.id().clone(), id.to_owned(), references.map(|stored| range(&stored)).collect())
        });
        AttachedRanges {
            series: series.collect(),
            rules: here.rules().iter().map(|rule| (rule.id.clone(), rule.range)).collect(),
            rule_references: self.rule_references(here),
            charts: here.charts().map(chart).collect(),
            lists: self.workbook.validations.iter().map(list).collect(),
            groups: groups(here),
            reanchor: false,
        }
    }

    /// Updates a sheet's attached ranges after a reordering. `map` is called with each old range and returns
    /// `None` if the range should simply move with its rows and columns.
    pub(super) fn remap_attached_ranges(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        before: &AttachedRanges,
        map: impl Fn(CellRange) -> Option<CellRange>,
    ) -> Result<(), EditError> {
        self.remap_groups(edit, sheet, &before.groups, &map)?;
        for (home, id, ranges) in &before.series {
            let Some(chart) = self.workbook.sheet(home).and_then(|home| home.chart(id)) else { continue };
            let (here, mut series) = (self.sheet(sheet)?, chart.series.clone());
            let mut ranges = ranges.iter().map(|range| range.and_then(&map));
            for cells in series.iter_mut().flat_map(|series| &mut series.cells) {
                let references = ChartSeries::references(cells).zip(&mut ranges);
                let moved = references
                    .map(|(old, to)| self.retarget_reference(here, &old, to, before.reanchor).unwrap_or(old));
                *cells = moved.collect::<Vec<_>>().join(",");
            }
            if let Some(json) = serde_json::to_string(&series).ok().filter(|_| series != chart.series) {
                self.write_map(edit, &[SHEETS, home], [(chart::key(id, "series"), Some(json))])?;
            }
        }
        let here = self.sheet(sheet)?;
        let (mut rules, mut charts, mut lists) = (Vec::new(), Vec::new(), Vec::new());
        let mut retargeted = Vec::new();
        for (id, range) in &before.rules {
            let (Some(range), Some(kept)) = (map(*range), here.kept_rules.get(id)) else { continue };
            if !before.reanchor && here.range_from_corners(kept.corners) == Some(range) {
                continue;
            }
            retargeted.push(range);
            let (mut rule, home) =
                (kept.rule.clone(), here.key_at(range.first_row, range.first_col).map(|key| (here, key)));
            if let Some(tagged) =
                rule.formula().and_then(|stored| self.workbook.with_table_tags(stored, home))
            {
                rule.values = vec![Operand::Text(tagged)];
            }
            let Some(range) = here.stored_corners(range, here.growth_tag(range)) else { continue };
            let entry = RuleEntry { range, order: kept.order, rule };
            let json = serde_json::to_string(&entry).unwrap_or_default();
            if json.len() <= RULE_BYTES_MAX {
                rules.push((format!("{KEY}{id}"), Some(json)));
            }
        }
        for (id, data, place) in &before.charts {
            let Some(chart) = here.chart(id) else { continue };
            let data = data.and_then(&map).filter(|data| before.reanchor || chart.range(here) != Some(*data));
            let at = map(CellRange::cell(*place)).map(|at| at.top_left());
            let at = at.filter(|at| chart.anchor_position(here) != *at);
            retargeted.extend(data);
            let change = ChartChange { data, at, ..ChartChange::default() };
            let new = changed_properties(here, change).unwrap_or_default();
            charts.extend(new.into_iter().map(|(name, text)| (chart::key(id, &name), Some(text))));
        }
        for (id, cells, items) in &before.lists {
            let Some(list) = self.workbook.validations.get(id) else { continue };
            let retarget = |stored, old: &Option<CellRange>| {
                self.retarget_reference(here, stored, old.and_then(&map), before.reanchor)
            };
            let source = list.source.cells().and_then(|stored| retarget(stored, items));
            let json = list.retargeted(retarget(&list.cells, cells), source);
            retargeted.extend([cells, items].into_iter().flatten().filter(|_| json.is_some()));
            lists.extend(json.map(|json| (id.clone(), Some(json))));
        }
        if let Some(range) = retargeted.into_iter().reduce(|one, other| one.bounding_union(&other)) {
            self.add_step(StepKind::Retarget, sheet, range);
        }
        self.write_map(edit, &[SHEETS, sheet, key::STYLES], rules)?;
        self.remap_rule_references(edit, sheet, &before.rule_references, &map)?;
        self.write_map(edit, &[SHEETS, sheet], charts)?;
        self.write_map(edit, &[VALIDATIONS], lists)
    }

    /// Updates row and column group endpoints.
    fn remap_groups(
        &mut self,
        edit: &mut SheetEdit,
        sheet: &str,
        before: &[(Axis, (DimensionKey, DimensionKey), CellRange)],
        map: impl Fn(CellRange) -> Option<CellRange>,
    ) -> Result<(), EditError> {
        for axis in [Axis::Row, Axis::Col] {
            let lines = self.sheet(sheet)?.dimension(axis);
            let (mut gone, mut put) = (Vec::new(), Vec::new());
            for (_, ends, range) in before.iter().filter(|(of, ..)| *of == axis) {
                let known = lines.stored_collapsed_state(*ends);
                let (Some(collapsed), Some(range)) = (known, map(*range)) else { continue };
                let (first, last) = range.span(axis);
                if lines.anchored_span(*ends, "") == Some((first, last)) {
                    continue;
                }
                if let Some([first, last]) = lines.anchor_keys(first, last, "") {
                    gone.push((lines.group_key(*ends), None));
                    put.push((lines.group_key((first, last)), Some(Any::Bool(collapsed))));
                }
            }
            // A group's new endpoints may be the old endpoints of another group.
            gone.extend(put);
            self.write_attributes(edit, sheet, axis, gone)?;
        }
        Ok(())
    }

    /// Returns a stored reference to this range, or `None` if the old one still matches.
    fn retarget_reference(
        &self,
        here: &Sheet,
        stored: &str,
        to: Option<CellRange>,
        reanchor: bool,
    ) -> Option<String> {
        let to = to?;
        if !reanchor && formula::resolve_range(stored, &self.workbook).is_some_and(|(_, range)| range == to) {
            return None;
        }
        let sign = if stored.starts_with('=') { "=" } else { "" };
        let reference = formula::reference_to(here, to, true, stored.contains('$'))?;
        Some(format!("{sign}{reference}"))
    }
}

/// Returns a sheet's groups as ranges of entire rows or columns.
fn groups(here: &Sheet) -> Vec<(Axis, (DimensionKey, DimensionKey), CellRange)> {
    let (last_row, last_col) = (here.rows().len().saturating_sub(1), here.cols().len().saturating_sub(1));
    let whole = CellRange { first_row: 0, first_col: 0, last_row, last_col };
    let of = |axis: Axis| {
        let lines = here.dimension(axis);
        lines.stored_groups().filter_map(move |(ends, _)| {
            Some((axis, ends, whole.with_span(axis, lines.anchored_span(ends, "")?)))
        })
    };
    of(Axis::Row).chain(of(Axis::Col)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::genesis::FIRST_SHEET;
    use crate::style::rules::{Rule, Test};
    use crate::{AuthorId, Axis, ChartAction, SheetAction};

    fn at(name: &str) -> Position {
        Position::from_a1(name).unwrap()
    }

    fn range(from: &str, to: &str) -> CellRange {
        CellRange::between(at(from), at(to))
    }

    fn input_at(document: &SheetDocument, name: &str) -> String {
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        document.workbook().input_text(sheet, sheet.key_at(at(name).row, at(name).col).unwrap())
    }

    /// Creates a table with a header row and four data rows.
    fn table() -> SheetDocument {
        let mut document = SheetDocument::new(7).unwrap();
        let cells = ["Name", "Dan", "Ben", "Cem", "Ana"].iter().enumerate();
        let cells: Vec<(Position, &str)> =
            cells.map(|(row, text)| (Position { row, col: 0 }, *text)).collect();
        document.enter_inputs(FIRST_SHEET, &cells).unwrap();
        document
    }

    #[test]
    fn undoing_a_row_move_restores_the_formula_range() {
        let mut document = table();
        document.enter_input(FIRST_SHEET, at("C1"), "=COUNTA(A1:A4)").unwrap();
        document.move_dimension(FIRST_SHEET, Axis::Row, 4, 1, 1).unwrap();
        assert_eq!(input_at(&document, "C1"), "=COUNTA(A1:A5)");
        document.undo().unwrap();
        assert_eq!(input_at(&document, "C1"), "=COUNTA(A1:A4)");
        document.redo().unwrap();
        assert_eq!(input_at(&document, "C1"), "=COUNTA(A1:A5)");
    }

    #[test]
    fn sort_does_not_move_attached_objects() {
        let mut document = table();
        let rule = Rule { test: Test::Empty, ..Rule::default() };
        document.add_rule(FIRST_SHEET, range("A2", "A5"), &rule).unwrap();
        let chart = SheetAction::Chart(ChartAction::Insert(range("A1", "A5")));
        document.apply_action(FIRST_SHEET, &chart).unwrap();
        document.set_validation(FIRST_SHEET, range("A2", "A5"), "=A2:A5", false).unwrap();
        document.write_note(FIRST_SHEET, at("A2"), "Eva", "Dan's").unwrap();
        document.write_note(FIRST_SHEET, at("F2"), "Eva", "beside").unwrap();
        let seen = |document: &SheetDocument| {
            let (workbook, sheet) = (document.workbook(), document.workbook().sheet(FIRST_SHEET).unwrap());
            let (_, chart) = sheet.charts().next().unwrap();
            let list = workbook.validation_at(FIRST_SHEET, at("A5")).unwrap();
            let notes = sheet.notes_in(range("A1", "F9")).into_iter().map(|(at, _)| at.name());
            let drawn = (chart.range(sheet), chart.anchor_position(sheet));
            let items = workbook.validation_input(FIRST_SHEET, list);
            (sheet.rules()[0].range, drawn, items, notes.collect::<Vec<_>>().join(" "))
        };
        let before = seen(&document);
        document.sort_rows(FIRST_SHEET, range("A2", "A5"), &[4, 2, 3, 1]).unwrap();
        let after = seen(&document);
        assert_eq!((&after.0, &after.1, &after.2), (&before.0, &before.1, &before.2));
        assert_eq!((&*before.3, &*after.3), ("A2 F2", "F2 A5"));
        document.undo().unwrap();
        assert_eq!(seen(&document), before);
        document.move_dimension(FIRST_SHEET, Axis::Row, 4, 1, 9).unwrap();
        let rule = document.workbook().sheet(FIRST_SHEET).unwrap().rules()[0].range;
        assert_eq!(rule, range("A2", "A4"), "the range should exclude the moved row");
    }

    #[test]
    fn undoing_a_sort_keeps_a_remotely_inserted_row_in_the_sum_range() {
        let mut document = table();
        document.enter_input(FIRST_SHEET, at("A7"), "=COUNTA(A2:A5)").unwrap();
        document.set_author(AuthorId(1));
        document.sort_rows(FIRST_SHEET, range("A2", "A5"), &[4, 2, 3, 1]).unwrap();
        document.set_author(AuthorId(2));
        document.insert_dimension(FIRST_SHEET, Axis::Row, 3, 1).unwrap();
        document.set_author(AuthorId(1));
        document.undo().unwrap();
        assert_eq!(
            (input_at(&document, "A2"), input_at(&document, "A8")),
            ("Dan".into(), "=COUNTA(A2:A6)".into())
        );
    }

    #[test]
    fn sum_formula_is_unchanged_after_undoing_and_redoing_a_sort() {
        for (formula, sorted) in [("=SUM(A1:B4)", "=SUM(A1:B5)"), ("=SUM($B$2:B4)", "=SUM($B$2:B5)")] {
            let mut document = table();
            document.enter_input(FIRST_SHEET, at("C4"), formula).unwrap();
            document.sort_rows(FIRST_SHEET, range("A2", "C5"), &[4, 2, 1, 3]).unwrap();
            assert_eq!(input_at(&document, "C5"), sorted);
            document.undo().unwrap();
            assert_eq!(input_at(&document, "C4"), formula);
            document.redo().unwrap();
            assert_eq!(input_at(&document, "C5"), sorted);
        }
    }

    #[test]
    fn undoing_a_sort_preserves_a_sum_added_by_another_user() {
        let mut document = table();
        let (ana, ben) = (AuthorId(1), AuthorId(2));
        document.set_author(ana);
        document.sort_rows(FIRST_SHEET, range("A2", "A5"), &[4, 2, 3, 1]).unwrap();
        document.sort_rows(FIRST_SHEET, range("A2", "A5"), &[2, 1, 4, 3]).unwrap();
        document.set_author(ben);
        document.enter_input(FIRST_SHEET, at("A7"), "=COUNTA(A2:A5)").unwrap();
        document.enter_input(FIRST_SHEET, at("C3"), "=COUNTA(A2:A5)").unwrap();
        document.set_author(ana);
        document.undo().unwrap();
        assert_eq!(
            (input_at(&document, "A2"), input_at(&document, "A7")),
            ("Ana".into(), "=COUNTA(A2:A5)".into())
        );
        assert_eq!(input_at(&document, "C2"), "=COUNTA(A2:A5)", "Ben's cell should move back with its row");
        document.undo().unwrap();
        assert_eq!(
            (input_at(&document, "A2"), input_at(&document, "A7")),
            ("Dan".into(), "=COUNTA(A2:A5)".into())
        );
        document.redo().unwrap();
        assert_eq!(
            (input_at(&document, "A2"), input_at(&document, "A7")),
            ("Ana".into(), "=COUNTA(A2:A5)".into())
        );
        assert!(document.can_redo(), "an automatic adjustment should not count as Ana's edit");
    }
}
