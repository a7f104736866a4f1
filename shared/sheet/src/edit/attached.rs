//! What lies on the cells of a sheet without being their content: conditional formats, charts, lists to
//! choose from, and groups of lines. Its ranges are stored as ids of their first and last lines. When lines
//! are moved, these two may lie anywhere, so the ranges get new ends.

use std::sync::Arc;

use shared::limits::{RULE_BYTES_MAX, VALIDATION_BYTES_MAX};
use yrs::{Any, Map};

use super::charts::properties;
use super::{Axis, CellRange, EditError, Position};
use crate::chart::{self, ChartChange};
use crate::data::validation::{DataValidation, Source};
use crate::document::read;
use crate::style::rules::{Entry, KEY, Operand};
use crate::{DimensionKey, Edit, Sheet, SheetDocument, SheetId, formula, key};

/// What lies on a sheet, by its ids.
pub(super) struct Attached {
    rules: Vec<(Arc<str>, CellRange)>,
    /// The cells that each chart draws, and its place.
    charts: Vec<(String, Option<CellRange>, Position)>,
    /// The charts of any sheet that have series of their own, with those of their cells that lie here.
    series: Vec<(SheetId, String, Vec<Option<CellRange>>)>,
    /// The cells that have each list, and the cells with its words.
    lists: Vec<(String, Option<CellRange>, Option<CellRange>)>,
    /// The groups of lines, as ranges of whole lines.
    groups: Vec<(Axis, (DimensionKey, DimensionKey), CellRange)>,
    /// True to write ranges even if they are in the right place, so that they get their growth tags.
    reanchor: bool,
}

impl Attached {
    pub(super) fn for_reanchoring(self) -> Attached {
        Attached { reanchor: true, ..self }
    }
}

impl SheetDocument {
    /// Finds what lies on a sheet, before its lines change their order.
    pub(super) fn attached(&self, here: &Sheet) -> Attached {
        let range = |stored: &str| {
            let (sheet, range) = formula::referred(stored, &self.workbook)?;
            (sheet.id() == here.id()).then_some(range)
        };
        let list = |(id, list): (&String, &DataValidation)| {
            let words = match &list.source {
                Source::Cells(stored) => range(stored),
                Source::Words(_) => None,
            };
            (id.clone(), range(&list.cells), words)
        };
        let chart =
            |(id, chart): (&str, &chart::Chart)| (id.to_owned(), chart.range(here), chart.place(here));
        let all =
            self.workbook.sheets().iter().flat_map(|sheet| sheet.charts().map(move |chart| (sheet, chart)));
        let series = all.filter(|(_, (_, chart))| !chart.series.is_empty()).map(|(sheet, (id, chart))| {
            let cells = chart.series.iter().flat_map(|series| &series.cells);
            (sheet.id().clone(), id.to_owned(), cells.map(|stored| range(stored)).collect())
        });
        Attached {
            series: series.collect(),
            rules: here.rules().iter().map(|rule| (rule.id.clone(), rule.range)).collect(),
            charts: here.charts().map(chart).collect(),
            lists: self.workbook.validations.iter().map(list).collect(),
            groups: groups(here),
            reanchor: false,
        }
    }

    /// Gives new ranges to what lies on a sheet, after its lines have changed their order. `map` gets a range
    /// as it was before. It returns `None` for a range that goes where its lines are.
    pub(super) fn put_attached(
        &mut self,
        edit: &mut Edit,
        sheet: &str,
        before: &Attached,
        map: impl Fn(CellRange) -> Option<CellRange>,
    ) -> Result<(), EditError> {
        self.put_groups(edit, sheet, &before.groups, &map)?;
        for (home, id, ranges) in &before.series {
            let Some(chart) = self.workbook.sheet(home).and_then(|home| home.chart(id)) else { continue };
            let (here, mut series) = (self.sheet(sheet)?, chart.series.clone());
            for (stored, range) in series.iter_mut().flat_map(|series| &mut series.cells).zip(ranges) {
                *stored = self
                    .led(here, stored, range.and_then(&map), before.reanchor)
                    .unwrap_or_else(|| stored.clone());
            }
            if let Some(json) = serde_json::to_string(&series).ok().filter(|_| series != chart.series) {
                self.change(edit, |txn, sheets| {
                    if let Some(map) = read::part(txn, sheets, home) {
                        map.insert(txn, chart::key(id, "series"), json);
                    }
                })?;
            }
        }
        let here = self.sheet(sheet)?;
        let (mut rules, mut charts, mut lists) = (Vec::new(), Vec::new(), Vec::new());
        for (id, range) in &before.rules {
            let (Some(range), Some(kept)) = (map(*range), here.kept_rules.get(id)) else { continue };
            if !before.reanchor && here.range_of(kept.corners) == Some(range) {
                continue;
            }
            let (mut rule, home) =
                (kept.rule.clone(), here.key_at(range.first_row, range.first_col).map(|key| (here, key)));
            if let Some(tagged) =
                rule.formula().and_then(|stored| self.workbook.with_table_tags(stored, home))
            {
                rule.values = vec![Operand::Text(tagged)];
            }
            let Some(range) = here.corners(range, here.growth_tag(range)) else { continue };
            let entry = Entry { range, order: kept.order, rule };
            let json = serde_json::to_string(&entry).unwrap_or_default();
            if json.len() <= RULE_BYTES_MAX {
                rules.push((format!("{KEY}{id}"), json));
            }
        }
        for (id, data, place) in &before.charts {
            let Some(chart) = here.chart(id) else { continue };
            let data = data.and_then(&map).filter(|data| before.reanchor || chart.range(here) != Some(*data));
            let at = map(CellRange::cell(*place)).map(|at| Position { row: at.first_row, col: at.first_col });
            let at = at.filter(|at| chart.place(here) != *at);
            let change = ChartChange { data, at, ..ChartChange::default() };
            let new = properties(here, change).unwrap_or_default();
            charts.extend(new.into_iter().map(|(name, text)| (chart::key(id, name), text)));
        }
        for (id, cells, words) in &before.lists {
            let Some(list) = self.workbook.validations.get(id) else { continue };
            let mut new = list.clone();
            if let Some(stored) = self.led(here, &list.cells, cells.and_then(&map), before.reanchor) {
                new.cells = stored;
            }
            if let Source::Cells(stored) = &list.source
                && let Some(stored) = self.led(here, stored, words.and_then(&map), before.reanchor)
            {
                new.source = Source::Cells(stored);
            }
            let json = new.to_json();
            if new != *list && json.len() <= VALIDATION_BYTES_MAX {
                lists.push((id.clone(), json));
            }
        }
        if rules.is_empty() && charts.is_empty() && lists.is_empty() {
            return Ok(());
        }
        let validations = self.validations.clone();
        Ok(self.change(edit, |txn, sheets| {
            if let Some(styles) = read::part_of(txn, sheets, sheet, key::STYLES) {
                for (key, json) in rules {
                    styles.insert(txn, key, json);
                }
            }
            if let Some(map) = read::part(txn, sheets, sheet) {
                for (key, text) in charts {
                    map.insert(txn, key, text);
                }
            }
            for (id, json) in lists {
                validations.insert(txn, id, json);
            }
        })?)
    }

    /// Gives new ends to groups of lines.
    fn put_groups(
        &mut self,
        edit: &mut Edit,
        sheet: &str,
        before: &[(Axis, (DimensionKey, DimensionKey), CellRange)],
        map: impl Fn(CellRange) -> Option<CellRange>,
    ) -> Result<(), EditError> {
        for axis in [Axis::Row, Axis::Col] {
            let lines = self.sheet(sheet)?.dimension(axis);
            let (mut gone, mut put) = (Vec::new(), Vec::new());
            for (_, ends, range) in before.iter().filter(|(of, ..)| *of == axis) {
                let known = lines.stored_group(*ends);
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
            // One group may get the ends that another one had.
            gone.extend(put);
            self.put_attributes(edit, sheet, axis, gone)?;
        }
        Ok(())
    }

    /// Returns a stored reference that leads to this range. `None` if the old one does.
    fn led(&self, here: &Sheet, stored: &str, to: Option<CellRange>, reanchor: bool) -> Option<String> {
        let to = to?;
        if !reanchor && formula::referred(stored, &self.workbook).is_some_and(|(_, range)| range == to) {
            return None;
        }
        let sign = if stored.starts_with('=') { "=" } else { "" };
        let reference = formula::refer(here, to, true, stored.contains('$'))?;
        Some(format!("{sign}{reference}"))
    }
}

/// Returns the groups of lines of a sheet, as ranges of whole lines.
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
    use crate::{Action, AuthorId, Axis, ChartAction};

    fn at(name: &str) -> Position {
        Position::named(name).unwrap()
    }

    fn range(from: &str, to: &str) -> CellRange {
        CellRange::between(at(from), at(to))
    }

    fn typed(document: &SheetDocument, name: &str) -> String {
        let sheet = document.workbook().sheet(FIRST_SHEET).unwrap();
        document.workbook().typed(sheet, sheet.key_at(at(name).row, at(name).col).unwrap())
    }

    /// A table of four rows below a header.
    fn table() -> SheetDocument {
        let mut document = SheetDocument::new(7).unwrap();
        let cells = ["Name", "Dan", "Ben", "Cem", "Ana"].iter().enumerate();
        let cells: Vec<(Position, &str)> =
            cells.map(|(row, text)| (Position { row, col: 0 }, *text)).collect();
        document.type_all(FIRST_SHEET, &cells).unwrap();
        document
    }

    #[test]
    fn a_row_that_was_moved_into_a_range_leaves_it_when_the_move_is_undone() {
        let mut document = table();
        document.type_into(FIRST_SHEET, at("C1"), "=COUNTA(A1:A4)").unwrap();
        document.move_dimension(FIRST_SHEET, Axis::Row, 4, 1, 1).unwrap();
        assert_eq!(typed(&document, "C1"), "=COUNTA(A1:A5)");
        document.undo().unwrap();
        assert_eq!(typed(&document, "C1"), "=COUNTA(A1:A4)");
        document.redo().unwrap();
        assert_eq!(typed(&document, "C1"), "=COUNTA(A1:A5)");
    }

    #[test]
    fn rules_charts_lists_and_notes_keep_their_places_when_rows_are_sorted() {
        let mut document = table();
        let rule = Rule { test: Test::Empty, ..Rule::default() };
        document.add_rule(FIRST_SHEET, range("A2", "A5"), &rule).unwrap();
        let chart = Action::Chart(ChartAction::Insert(range("A1", "A5")));
        document.act(FIRST_SHEET, &chart).unwrap();
        document.set_validation(FIRST_SHEET, range("A2", "A5"), "=A2:A5", false).unwrap();
        document.write_note(FIRST_SHEET, at("A2"), "Eva", "Dan's").unwrap();
        document.write_note(FIRST_SHEET, at("F2"), "Eva", "beside").unwrap();
        let seen = |document: &SheetDocument| {
            let (workbook, sheet) = (document.workbook(), document.workbook().sheet(FIRST_SHEET).unwrap());
            let (_, chart) = sheet.charts().next().unwrap();
            let list = workbook.validation_at(FIRST_SHEET, at("A5")).unwrap();
            let notes = sheet.notes_in(range("A1", "F9")).into_iter().map(|(at, _)| at.name());
            let drawn = (chart.range(sheet), chart.place(sheet));
            let words = workbook.typed_validation(FIRST_SHEET, list);
            (sheet.rules()[0].range, drawn, words, notes.collect::<Vec<_>>().join(" "))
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
        assert_eq!(rule, range("A2", "A4"), "the moved row left the area");
    }

    #[test]
    fn a_row_that_another_inserted_is_in_the_sum_after_a_sort_is_undone() {
        let mut document = table();
        document.type_into(FIRST_SHEET, at("A7"), "=COUNTA(A2:A5)").unwrap();
        document.act_for(AuthorId(1));
        document.sort_rows(FIRST_SHEET, range("A2", "A5"), &[4, 2, 3, 1]).unwrap();
        document.act_for(AuthorId(2));
        document.insert_dimension(FIRST_SHEET, Axis::Row, 3, 1).unwrap();
        document.act_for(AuthorId(1));
        document.undo().unwrap();
        assert_eq!((typed(&document, "A2"), typed(&document, "A8")), ("Dan".into(), "=COUNTA(A2:A6)".into()));
    }

    #[test]
    fn a_sorted_sum_is_the_same_after_undo_and_after_redo() {
        for (formula, sorted) in [("=SUM(A1:B4)", "=SUM(A1:B5)"), ("=SUM($B$2:B4)", "=SUM($B$2:B5)")] {
            let mut document = table();
            document.type_into(FIRST_SHEET, at("C4"), formula).unwrap();
            document.sort_rows(FIRST_SHEET, range("A2", "C5"), &[4, 2, 1, 3]).unwrap();
            assert_eq!(typed(&document, "C5"), sorted);
            document.undo().unwrap();
            assert_eq!(typed(&document, "C4"), formula);
            document.redo().unwrap();
            assert_eq!(typed(&document, "C5"), sorted);
        }
    }

    #[test]
    fn a_sum_that_another_wrote_has_all_rows_after_a_sort_is_undone() {
        let mut document = table();
        let (ana, ben) = (AuthorId(1), AuthorId(2));
        document.act_for(ana);
        document.sort_rows(FIRST_SHEET, range("A2", "A5"), &[4, 2, 3, 1]).unwrap();
        document.sort_rows(FIRST_SHEET, range("A2", "A5"), &[2, 1, 4, 3]).unwrap();
        document.act_for(ben);
        document.type_into(FIRST_SHEET, at("A7"), "=COUNTA(A2:A5)").unwrap();
        document.type_into(FIRST_SHEET, at("C3"), "=COUNTA(A2:A5)").unwrap();
        document.act_for(ana);
        document.undo().unwrap();
        assert_eq!((typed(&document, "A2"), typed(&document, "A7")), ("Ana".into(), "=COUNTA(A2:A5)".into()));
        assert_eq!(typed(&document, "C2"), "=COUNTA(A2:A5)", "a cell that Ben filled goes back with its row");
        document.undo().unwrap();
        assert_eq!((typed(&document, "A2"), typed(&document, "A7")), ("Dan".into(), "=COUNTA(A2:A5)".into()));
        document.redo().unwrap();
        assert_eq!((typed(&document, "A2"), typed(&document, "A7")), ("Ana".into(), "=COUNTA(A2:A5)".into()));
        assert!(document.can_redo(), "what is kept in its place is no edit of Ana's");
    }
}
