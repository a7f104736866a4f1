//! Finds the ranges that a sort or a move of somebody else has torn.
//!
//! A range is stored as the ids of its first and last line. Whoever changes the order of lines gives new ends
//! to all ranges that they know. They do not know what others write at the same time, or offline:
//!
//! - A range that was written meanwhile keeps its old ends, and has other lines between them.
//! - A line that was inserted meanwhile is not sorted, and ends up outside of the range.
//!
//! Every replica that had such an edit before the new order came can see this. That includes the one where
//! the edit was made.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::{Axis, Cell, Change, Line, Lines, Position, SheetId, Workbook};
use crate::document::formula::stored::{Piece, StoredCorner, StoredPart, StoredReference, pieces};
use crate::limits::TORN_NAMED_MAX;

const AXES: [Axis; 2] = [Axis::Row, Axis::Col];

/// Ids that were added to the shared array of an axis.
pub(super) type Placed = (SheetId, Axis, Vec<Arc<str>>);

/// A new order of lines that arrives from others. It may take several updates.
pub(super) struct NewOrder {
    /// The workbook before the first update.
    before: Workbook,
    /// The rows and the columns of each sheet that got a new entry in the shared array.
    placed: BTreeMap<SheetId, [BTreeSet<Line>; 2]>,
}

impl NewOrder {
    /// Records new entries, before the workbook follows them. New lines are left out.
    pub(super) fn record(known: &mut Option<NewOrder>, workbook: &Workbook, placed: Vec<Placed>) {
        for (sheet, axis, ids) in placed {
            let Some(lines) = workbook.sheet(&sheet).map(|sheet| sheet.lines(axis)) else { continue };
            let moved: Vec<Line> = ids.iter().filter_map(|id| lines.line(id)).collect();
            if !moved.is_empty() {
                let new = || NewOrder { before: workbook.clone(), placed: BTreeMap::new() };
                let of_sheet = known.get_or_insert_with(new).placed.entry(sheet).or_default();
                of_sheet[usize::from(axis == Axis::Col)].extend(moved);
            }
        }
    }

    /// Returns the sheets whose lines get a new order.
    pub(super) fn sheets(&self) -> impl Iterator<Item = &SheetId> {
        self.placed.keys()
    }

    /// Returns the sheets in which some lines have two entries now.
    pub(super) fn repeating<'a>(&'a self, now: &'a Workbook) -> impl Iterator<Item = &'a SheetId> {
        self.sheets().filter(move |id| {
            let has = |of: &Workbook, axis| of.sheet(id).is_some_and(|it| it.lines(axis).has_repeated());
            AXES.into_iter().any(|axis| has(now, axis) && !has(&self.before, axis))
        })
    }

    /// Returns the warnings for people, when all updates are there.
    pub(super) fn warnings(&self, now: &Workbook) -> Vec<Change> {
        let twice: Vec<Change> = self.repeating(now).cloned().map(Change::Reordered).collect();
        if !twice.is_empty() {
            return twice;
        }
        let mut names = self.torn(now);
        if names.len() > TORN_NAMED_MAX {
            names.splice(TORN_NAMED_MAX.., ["…".to_owned()]);
        }
        if names.is_empty() { Vec::new() } else { vec![Change::Torn(names.join(", "))] }
    }

    /// Returns the addresses of the cells with a torn range, and then the names with one.
    fn torn(&self, now: &Workbook) -> Vec<String> {
        let moves = self.placed.iter().flat_map(|(id, placed)| {
            let sheets = self.before.sheet(id).zip(now.sheet(id));
            AXES.into_iter().zip(placed).filter_map(move |(axis, placed)| {
                let (before, now) = sheets?;
                Move::find(id, axis, before.lines(axis), now.lines(axis), placed)
            })
        });
        let moves: Vec<Move<'_>> = moves.collect();
        if moves.is_empty() {
            return Vec::new();
        }
        let is_torn = |old: &str, new: &str, home| {
            let (old, new) = (pieces(old), pieces(new));
            // Otherwise somebody has written another formula.
            let is_alike = |pair: (&Piece<'_>, &Piece<'_>)| match pair {
                (Piece::Reference(old), Piece::Reference(new)) => old.sheet == new.sheet,
                (old, new) => old == new,
            };
            let pairs = || old.iter().zip(&new);
            old.len() == new.len()
                && pairs().all(is_alike)
                && pairs().any(|pair| match pair {
                    (Piece::Reference(old), Piece::Reference(new)) => {
                        moves.iter().any(|moved| moved.tears(old, new, home) == Some(true))
                    }
                    _ => false,
                })
        };
        let mut found = Vec::new();
        for (before, sheet) in now.sheets().iter().filter_map(|it| Some((self.before.sheet(it.id())?, it))) {
            let torn = before.cells().filter_map(|(key, old)| {
                let (Cell::Formula(old), Cell::Formula(new)) = (old, sheet.cell(key)?) else { return None };
                let home = Home { sheet: sheet.id(), lines: [key.row, key.col] };
                sheet.position(key).filter(|_| is_torn(old, new, Some(home)))
            });
            let prefix = if now.sheets().len() > 1 { format!("{}!", sheet.name()) } else { String::new() };
            let torn: BTreeSet<(usize, usize)> = torn.collect();
            let name = |(row, col)| format!("{prefix}{}", Position { row, col }.name());
            found.extend(torn.into_iter().take(TORN_NAMED_MAX + 1).map(name));
        }
        for (name, old) in &self.before.names {
            if now.names.get(name).is_some_and(|new| is_torn(old, new, None)) {
                found.push(name.clone());
            }
        }
        found
    }
}

/// The cell of a formula.
#[derive(Clone, Copy)]
struct Home<'a> {
    sheet: &'a str,
    /// Its row and its column.
    lines: [Line; 2],
}

/// The lines of one axis, before and after a new order.
struct Move<'a> {
    sheet: &'a str,
    axis: Axis,
    before: &'a Lines,
    now: &'a Lines,
    placed: &'a BTreeSet<Line>,
    /// Old positions of the lines that another line follows now, in order.
    gaps: Vec<usize>,
    /// Old and new positions of the lines that were left behind between moved ones, in order.
    left: Vec<(usize, usize)>,
}

impl<'a> Move<'a> {
    /// Returns `None` if the lines follow each other as before.
    fn find(
        sheet: &'a str,
        axis: Axis,
        before: &'a Lines,
        now: &'a Lines,
        placed: &'a BTreeSet<Line>,
    ) -> Option<Move<'a>> {
        let positions = || placed.iter().filter_map(|line| before.position(*line));
        let (first, last) = (positions().min()?, positions().max()?);
        let place = |at: usize| now.position(before.at(at)?);
        let is_gap = |at: &usize| place(*at).map(|to| to + 1) != place(at + 1);
        let gaps: Vec<usize> = (first.saturating_sub(1)..=last).filter(is_gap).collect();
        let left = (first..last).filter(|at| before.at(*at).is_some_and(|line| !placed.contains(&line)));
        let left = left.filter_map(|at| Some((at, place(at)?))).collect();
        (!gaps.is_empty()).then_some(Move { sheet, axis, before, now, placed, gaps, left })
    }

    /// Compares a reference with the one that its formula has now. `None` if it is no range of these lines.
    fn tears(
        &self,
        old: &StoredReference<'_>,
        new: &StoredReference<'_>,
        home: Option<Home<'_>>,
    ) -> Option<bool> {
        old.sheet.or(home.map(|home| home.sheet)).filter(|sheet| *sheet == self.sheet)?;
        let (ends, new_ends) = (self.ends(old)?, self.ends(new)?);
        let span = |lines: &Lines, [one, other]: [StoredPart<'_>; 2]| {
            lines.span(lines.line(one.id)?, lines.line(other.id)?)
        };
        let ((first, last), now) = (span(self.before, ends)?, span(self.now, new_ends)?);
        // These lines keep their order, so it is enough to look at two of them.
        let left = &self.left[self.left.partition_point(|(at, _)| *at < first)..];
        let left = &left[..left.partition_point(|(at, _)| *at <= last)];
        if [left.first(), left.last()].into_iter().flatten().any(|(_, to)| !(now.0..=now.1).contains(to)) {
            return Some(true);
        }
        let own = home.filter(|home| home.sheet == self.sheet);
        let own = own.and_then(|home| self.distance(home.lines[usize::from(self.axis == Axis::Col)]));
        let has_left = |end: StoredPart<'_>| {
            let distance = self.before.line(end.id).and_then(|line| self.distance(line));
            // A sorted formula takes its references along, as in a running total.
            distance.is_some_and(|by| by != 0) && (end.absolute || distance != own)
        };
        let gap = self.gaps.get(self.gaps.partition_point(|at| *at < first));
        let has_gap = gap.is_some_and(|at| *at < last);
        Some(ends == new_ends && (first, last) != now && has_gap && ends.into_iter().any(has_left))
    }

    fn ends<'r>(&self, reference: &StoredReference<'r>) -> Option<[StoredPart<'r>; 2]> {
        let part = |corner: StoredCorner<'r>| if self.axis == Axis::Row { corner.row } else { corner.col };
        Some([part(reference.first)?, part(reference.last?)?])
    }

    /// Returns the number of positions by which a line was moved. `None` if it has its old entry.
    fn distance(&self, line: Line) -> Option<isize> {
        let (from, to) = (self.before.position(line)?, self.now.position(line)?);
        self.placed.contains(&line).then(|| to as isize - from as isize)
    }
}

#[cfg(test)]
mod tests {
    use super::super::genesis::FIRST_SHEET;
    use super::super::tests::{area, at, people, typed, warnings};
    use super::*;
    use crate::document::sheet::{Edit, SheetDocument};

    /// Returns two people with five amounts below a title, and these formulas in column B.
    fn with_amounts(formulas: &[(usize, &str)]) -> [SheetDocument; 2] {
        let [mut ana, mut ben] = people(2).try_into().ok().unwrap();
        let amounts = ["Amount", "30", "10", "50", "20", "40"].into_iter().enumerate();
        let cells = amounts.map(|(row, text)| (at(row, 0), text));
        let cells: Vec<_> = cells.chain(formulas.iter().map(|(row, text)| (at(*row, 1), *text))).collect();
        assert_eq!(warnings(&ana.type_all(FIRST_SHEET, &cells).unwrap(), &mut ben), []);
        [ana, ben]
    }

    fn sort(person: &mut SheetDocument) -> Edit {
        person.arrange_rows(FIRST_SHEET, area(1, 0, 5, 1), &[2, 4, 1, 5, 3]).unwrap()
    }

    fn torn(names: &str) -> [Change; 1] {
        [Change::Torn(names.to_owned())]
    }

    #[test]
    fn who_writes_a_sum_while_another_sorts_is_told_which_cell_to_check() {
        let [mut ana, mut ben] = with_amounts(&[(7, "=SUM(A2:A6)")]);
        let cells = [(at(8, 1), "=SUM(A2:A6)"), (at(9, 1), "=SUM(A:A)"), (at(10, 1), "=SUM(A1:A7)+A2")];
        ben.type_all(FIRST_SHEET, &cells).unwrap();
        ben.name_formula("amounts", "=Sheet1!A2:A6").unwrap();
        assert_eq!(warnings(&sort(&mut ana), &mut ben), torn("B9, amounts"));
        assert_eq!(typed(&ben, area(7, 1, 8, 1)), ["=SUM(A2:A6)", "=SUM(A4:A5)"]);
    }

    #[test]
    fn who_was_offline_is_told_when_everything_comes_at_once() {
        let [mut ana, mut ben] = with_amounts(&[]);
        let (other, _) = ben.add_sheet(Some("Totals")).unwrap();
        let cells: Vec<_> = (0..9).map(|row| (at(row, 0), "=SUM(Sheet1!A2:A6)")).collect();
        ben.type_all(&other, &cells).unwrap();
        sort(&mut ana);
        ana.insert_lines(FIRST_SHEET, Axis::Row, 0, 2).unwrap();
        let news = ana.document().encode_since(&ben.document().state_vector()).unwrap();
        assert!(ben.apply(&[&news]).0.contains(&torn("Totals!A1, Totals!A2, Totals!A3, …")[0]));
    }

    #[test]
    fn who_inserts_a_row_while_another_sorts_is_told_that_the_sum_lacks_it() {
        let [mut ana, mut ben] = with_amounts(&[(7, "=SUM(A2:A6)")]);
        ben.insert_lines(FIRST_SHEET, Axis::Row, 3, 1).unwrap();
        ben.type_into(FIRST_SHEET, at(3, 0), "7").unwrap();
        assert_eq!(warnings(&sort(&mut ana), &mut ben), torn("B9"));
        assert_eq!([typed(&ben, area(1, 0, 1, 0)), typed(&ben, area(8, 1, 8, 1))], [["7"], ["=SUM(A3:A7)"]]);
    }

    #[test]
    fn who_writes_a_sum_while_another_moves_its_last_column_is_told() {
        let [mut ana, mut ben] = with_amounts(&[]);
        ben.type_all(FIRST_SHEET, &[(at(7, 0), "=SUM(B1:D1)"), (at(8, 0), "=SUM(B1:E1)")]).unwrap();
        assert_eq!(warnings(&ana.move_lines(FIRST_SHEET, Axis::Col, 3, 1, 8).unwrap(), &mut ben), torn("A8"));
    }

    #[test]
    fn a_sort_that_knows_all_formulas_warns_nobody() {
        let totals = [(1, "=SUM(A$1:A2)"), (2, "=SUM(A$1:A3)"), (3, "=SUM(A$1:A4)"), (4, "=SUM(A$1:A5)")];
        let [mut ana, mut ben] = with_amounts(&[&totals[..], &[(7, "=SUM(A2:A6)+SUM(A3:A5)")]].concat());
        assert_eq!(warnings(&sort(&mut ana), &mut ben), []);
        assert_eq!(warnings(&ana.undo().unwrap(), &mut ben), []);
        assert_eq!(warnings(&ana.move_lines(FIRST_SHEET, Axis::Row, 3, 1, 9).unwrap(), &mut ben), []);
    }

    #[test]
    fn a_long_sort_that_arrives_in_pieces_is_not_taken_for_two() {
        let [mut ana, mut ben] = with_amounts(&[(300, "=SUM(A2:A300)")]);
        let order: Vec<usize> = (0..299).map(|row| 1 + (row * 7 + 3) % 299).collect();
        let sorted = ana.arrange_rows(FIRST_SHEET, area(1, 0, 299, 1), &order).unwrap();
        assert_eq!(warnings(&sorted, &mut ben), []);
    }
}
