//! Finds the ranges that another user's move of rows or columns has torn.
//!
//! A range is stored as the ids of its first and last line. Whoever changes the order of lines gives new ends
//! to all ranges that they know. They do not know what others write at the same time, or offline:
//!
//! - A range that was written meanwhile keeps its old ends, and has other lines between them.
//! - A line that was inserted meanwhile is not moved, and ends up outside of the range.
//!
//! Every replica that had such an edit before the new order came can see this. That includes the one where
//! the edit was made.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use shared::limits::{NEW_ORDER_TRANSACTIONS_MAX, TORN_NAMED_MAX};

use crate::formula::stored::{Piece, StoredCorner, StoredPart, StoredReference, pieces};
use crate::{Axis, Cell, Change, Dimension, DimensionKey, Position, SheetId, Workbook};

const AXES: [Axis; 2] = [Axis::Row, Axis::Col];

/// Ids that were added to the shared array of an axis.
pub(crate) type Placed = (SheetId, Axis, Vec<Arc<str>>);

/// A new order of lines that arrives from others. It may take several updates.
pub(crate) struct NewOrder {
    /// The workbook before the first update.
    before: Workbook,
    /// The ids of the rows and of the columns that got a new entry in the shared array, for each sheet.
    placed: BTreeMap<SheetId, [Vec<Arc<str>>; 2]>,
    /// Number of transactions for which its end was awaited.
    waited: usize,
}

impl NewOrder {
    /// Records new entries, before the workbook follows them. New lines alone begin no new order.
    pub(crate) fn record(known: &mut Option<NewOrder>, workbook: &Workbook, placed: Vec<Placed>) {
        let has_old_lines = |(sheet, axis, ids): &Placed| {
            workbook
                .sheet(sheet)
                .is_some_and(|it| ids.iter().any(|id| it.dimension(*axis).line(id).is_some()))
        };
        if known.is_none() && placed.iter().any(has_old_lines) {
            *known = Some(NewOrder { before: workbook.clone(), placed: BTreeMap::new(), waited: 0 });
        }
        let Some(order) = known else { return };
        for (sheet, axis, ids) in placed {
            order.placed.entry(sheet).or_default()[usize::from(axis == Axis::Col)].extend(ids);
        }
    }

    /// Returns true if more updates are to come. The end may never come, so the wait has a bound.
    pub(crate) fn waits(&mut self, is_moving: impl Fn(&str) -> bool) -> bool {
        self.waited += 1;
        self.waited <= NEW_ORDER_TRANSACTIONS_MAX && self.placed.keys().all(|sheet| is_moving(sheet))
    }

    /// Returns the sheets in which some lines have two entries now.
    pub(crate) fn repeating<'a>(&'a self, now: &'a Workbook) -> impl Iterator<Item = &'a SheetId> {
        self.placed.keys().filter(move |id| {
            let has = |of: &Workbook, axis| of.sheet(id).is_some_and(|it| it.dimension(axis).has_repeated());
            AXES.into_iter().any(|axis| has(now, axis) && !has(&self.before, axis))
        })
    }

    /// Returns the warnings for people, when all updates are there.
    pub(crate) fn warnings(mut self, now: &Workbook) -> Vec<Change> {
        let twice: Vec<Change> = self.repeating(now).cloned().map(Change::Reordered).collect();
        if !twice.is_empty() {
            return twice;
        }
        // A sort that arrived together with the move tears nothing, and must not count as a difference.
        for before in self.before.sheets_mut() {
            if let Some(now) = now.sheet(before.id()) {
                before.rows.sorts = now.rows.sorts.clone();
                before.rows.update_shown();
            }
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
                Move::find(id, axis, before.dimension(axis), now.dimension(axis), placed)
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
    lines: [DimensionKey; 2],
}

/// Positions among the lines that are shown both before and after a new order. Lines that were inserted or
/// deleted together with it do not change them.
struct Ranks<'a> {
    lines: &'a Dimension,
    /// The lines that do not count, in order: their positions, and the ranks of the lines that follow.
    skipped: Vec<(usize, usize)>,
}

impl<'a> Ranks<'a> {
    fn new(lines: &'a Dimension, other: &Dimension, placed: &BTreeSet<DimensionKey>) -> Ranks<'a> {
        let missing = placed.iter().copied().filter(|line| other.position(*line).is_none());
        let skipped: BTreeSet<usize> =
            missing.chain(other.deleted()).filter_map(|line| lines.position(line)).collect();
        Ranks { lines, skipped: skipped.into_iter().enumerate().map(|(n, at)| (at, at - n)).collect() }
    }

    /// Returns the number of lines that count before a position.
    fn before(&self, position: usize) -> usize {
        position - self.skipped.partition_point(|(at, _)| *at < position)
    }

    fn of(&self, line: DimensionKey) -> Option<usize> {
        let position = self.lines.position(line)?;
        Some(self.before(position)).filter(|rank| *rank < self.before(position + 1))
    }

    fn at(&self, rank: usize) -> Option<DimensionKey> {
        self.lines.at(rank + self.skipped.partition_point(|(_, next)| *next <= rank))
    }

    /// Returns the ranks of the lines in a range.
    fn between(&self, [one, other]: [StoredPart<'_>; 2]) -> Option<Range<usize>> {
        let [one, other] = self.lines.resolve(one.id, other.id, "")?;
        let (first, last) = self.lines.span(one, other)?;
        Some(self.before(first)..self.before(last + 1))
    }
}

/// The lines of one axis, before and after a new order.
struct Move<'a> {
    sheet: &'a str,
    axis: Axis,
    before: Ranks<'a>,
    now: Ranks<'a>,
    /// The lines with new entries.
    placed: BTreeSet<DimensionKey>,
    /// Old ranks of the lines that another line follows now.
    gaps: BTreeSet<usize>,
    /// Lines that were left behind between moved ones: the first and last of each run. The keys are their old
    /// ranks, and the values their new ones.
    left: BTreeMap<usize, usize>,
}

impl<'a> Move<'a> {
    /// Returns `None` if the lines follow each other as before.
    fn find(
        sheet: &'a str,
        axis: Axis,
        before: &'a Dimension,
        now: &'a Dimension,
        ids: &[Arc<str>],
    ) -> Option<Move<'a>> {
        let placed: BTreeSet<DimensionKey> =
            ids.iter().filter_map(|id| Some(now.arrangement().rows.row(now.line(id)?))).collect();
        let (before, now) = (Ranks::new(before, now, &placed), Ranks::new(now, before, &placed));
        // Only these and their neighbours are looked at. A million lines may lie between two of them.
        let mut ranks: Vec<usize> = placed.iter().filter_map(|line| before.of(*line)).collect();
        ranks.sort_unstable();
        let place = |rank: usize| now.of(before.at(rank)?);
        let is_gap = |rank: &usize| place(*rank).map(|to| to + 1) != place(rank + 1);
        let gaps: BTreeSet<usize> =
            ranks.iter().flat_map(|rank| [rank.saturating_sub(1), *rank]).filter(is_gap).collect();
        let left =
            ranks.windows(2).filter(|two| two[0] + 1 < two[1]).flat_map(|two| [two[0] + 1, two[1] - 1]);
        let left = left.filter_map(|rank| Some((rank, place(rank)?))).collect();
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
        let (before, now) = (self.before.between(ends)?, self.now.between(new_ends)?);
        // These lines keep their order, so it is enough to look at two of them.
        let mut left = self.left.range(before.clone());
        if [left.next(), left.next_back()].into_iter().flatten().any(|(_, to)| !now.contains(to)) {
            return Some(true);
        }
        let own = home.filter(|home| home.sheet == self.sheet);
        let own = own.and_then(|home| self.distance(home.lines[usize::from(self.axis == Axis::Col)]));
        let lines = self.now.lines.resolve(ends[0].id, ends[1].id, "")?;
        let has_left = |(end, line): (StoredPart<'_>, DimensionKey)| {
            let distance = self.distance(line);
            // A formula that moved with the end of its range, such as a running total, is still correct.
            distance.is_some_and(|by| by != 0) && (end.absolute || distance != own)
        };
        let has_gap = self.gaps.range(before.start..).next().is_some_and(|rank| rank + 1 < before.end);
        Some(ends == new_ends && before != now && has_gap && ends.into_iter().zip(lines).any(has_left))
    }

    fn ends<'r>(&self, reference: &StoredReference<'r>) -> Option<[StoredPart<'r>; 2]> {
        let part = |corner: StoredCorner<'r>| if self.axis == Axis::Row { corner.row } else { corner.col };
        Some([part(reference.first)?, part(reference.last?)?])
    }

    /// Returns the number of ranks by which a line was moved. `None` if it has its old entry.
    fn distance(&self, line: DimensionKey) -> Option<isize> {
        let (from, to) = (self.before.of(line)?, self.now.of(line)?);
        self.placed.contains(&line).then(|| to as isize - from as isize)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::document::genesis::FIRST_SHEET;
    use crate::tests::{at, people, range, typed, warnings};
    use crate::{Edit, SheetDocument};

    /// Returns two people with five amounts below a title, and these formulas in column B.
    fn with_amounts(formulas: &[(usize, &str)]) -> [SheetDocument; 2] {
        let [mut ana, mut ben] = people(2).try_into().ok().unwrap();
        let amounts = ["Amount", "30", "10", "50", "20", "40"].into_iter().enumerate();
        let cells = amounts.map(|(row, text)| (at(row, 0), text));
        let cells: Vec<_> = cells.chain(formulas.iter().map(|(row, text)| (at(*row, 1), *text))).collect();
        assert_eq!(warnings(&ana.type_all(FIRST_SHEET, &cells).unwrap(), &mut ben), []);
        [ana, ben]
    }

    fn move_last_row_up(user: &mut SheetDocument) -> Edit {
        user.move_dimension(FIRST_SHEET, Axis::Row, 5, 1, 2).unwrap()
    }

    fn torn(names: &str) -> [Change; 1] {
        [Change::Torn(names.to_owned())]
    }

    #[test]
    fn names_the_ranges_that_a_concurrent_row_move_tore() {
        let [mut ana, mut ben] = with_amounts(&[(7, "=SUM(A2:A4)")]);
        let cells = [(at(8, 1), "=SUM(A2:A6)"), (at(9, 1), "=SUM(A:A)"), (at(10, 1), "=SUM(A1:A7)+A2")];
        ben.type_all(FIRST_SHEET, &cells).unwrap();
        ben.name_formula("amounts", "=Sheet1!A2:A6").unwrap();
        assert_eq!(warnings(&move_last_row_up(&mut ana), &mut ben), torn("B9, amounts"));
        assert_eq!(typed(&ben, range(7, 1, 8, 1)), ["=SUM(A2:A5)", "=SUM(A2:A3)"]);
    }

    #[test]
    fn who_was_offline_is_told_when_everything_comes_at_once() {
        let [mut ana, mut ben] = with_amounts(&[]);
        let (other, _) = ben.add_sheet(Some("Totals")).unwrap();
        let cells: Vec<_> = (0..9).map(|row| (at(row, 0), "=SUM(Sheet1!A2:A6)")).collect();
        ben.type_all(&other, &cells).unwrap();
        move_last_row_up(&mut ana);
        ana.insert_dimension(FIRST_SHEET, Axis::Row, 0, 2).unwrap();
        assert_eq!(catch_up(&ana, &mut ben).as_slice(), torn("Totals!A1, Totals!A2, Totals!A3, …"));
    }

    #[test]
    fn who_writes_a_sum_while_another_moves_its_last_column_is_told() {
        let [mut ana, mut ben] = with_amounts(&[]);
        ben.type_all(FIRST_SHEET, &[(at(7, 0), "=SUM(B1:D1)"), (at(8, 0), "=SUM(B1:E1)")]).unwrap();
        assert_eq!(
            warnings(&ana.move_dimension(FIRST_SHEET, Axis::Col, 3, 1, 8).unwrap(), &mut ben),
            torn("A8")
        );
    }

    #[test]
    fn a_move_that_knows_all_formulas_warns_nobody() {
        let totals = [(1, "=SUM(A$1:A2)"), (2, "=SUM(A$1:A3)"), (3, "=SUM(A$1:A4)"), (4, "=SUM(A$1:A5)")];
        let [mut ana, mut ben] = with_amounts(&[&totals[..], &[(7, "=SUM(A2:A6)+SUM(A3:A5)")]].concat());
        assert_eq!(warnings(&move_last_row_up(&mut ana), &mut ben), []);
        assert_eq!(warnings(&ana.undo().unwrap(), &mut ben), []);
        assert_eq!(warnings(&ana.move_dimension(FIRST_SHEET, Axis::Row, 3, 1, 9).unwrap(), &mut ben), []);
    }

    /// Passes on everything that the other person lacks, as after a pause. Returns the warning.
    fn catch_up(from: &SheetDocument, to: &mut SheetDocument) -> Option<Change> {
        let news = from.document().encode_since(&to.document().state_vector()).unwrap();
        to.apply(&[&news]).0.into_iter().find(|change| matches!(change, Change::Torn(_)))
    }

    #[test]
    fn rows_that_were_inserted_or_deleted_beside_a_sort_are_not_taken_for_moved() {
        let [mut ana, mut ben] = with_amounts(&[(7, "=SUM(A2:A6)"), (152, "=SUM(A2:A151)")]);
        ana.insert_dimension(FIRST_SHEET, Axis::Row, 150, 1).unwrap();
        assert_eq!(catch_up(&ana, &mut ben), None);
        ana.insert_dimension(FIRST_SHEET, Axis::Row, 3, 2).unwrap();
        ana.delete_dimension(FIRST_SHEET, Axis::Row, 2, 1).unwrap();
        ana.sort_rows(FIRST_SHEET, range(1, 0, 6, 1), &[1, 5, 4, 3, 2, 6]).unwrap();
        assert_eq!(catch_up(&ana, &mut ben), None);
    }

    #[test]
    fn a_move_that_never_ends_is_checked_in_the_end() {
        let [mut ana, mut ben] = with_amounts(&[]);
        ben.type_into(FIRST_SHEET, at(8, 1), "=SUM(A2:A6)").unwrap();
        let mut moved = move_last_row_up(&mut ana);
        moved.updates.pop();
        assert_eq!(warnings(&moved, &mut ben), []);
        let later: Vec<Change> = (0..NEW_ORDER_TRANSACTIONS_MAX).flat_map(|_| ben.apply(&[]).0).collect();
        assert_eq!(later, torn("B9"));
    }

    #[test]
    fn a_long_move_that_arrives_in_pieces_is_not_taken_for_two() {
        let [mut ana, mut ben] = with_amounts(&[(300, "=SUM(A2:A200)")]);
        let moved = ana.move_dimension(FIRST_SHEET, Axis::Row, 100, 200, 1).unwrap();
        assert_eq!(warnings(&moved, &mut ben), []);
    }
}
