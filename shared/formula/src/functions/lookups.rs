//! Functions that search a row or column.

use std::cmp::Ordering;
use std::ops::Range;
use std::sync::Arc;

use super::aggregates::list;
use super::definition::{Function, scalar};
use crate::engine::Engine;
use crate::eval::{CacheKey, Call, Operand, Outcome};
use crate::grid::{Area, Grid, INDEXED_ROWS_MIN, Matching};
use crate::syntax::Returns;
use crate::value::{Array, Error, Key, Pattern, Shape, Value, compare};

pub(super) const FUNCTIONS: &[Function] = &[
    scalar("VLOOKUP", 3..=4, |call| table_lookup(call, Direction::Down)).ranges(&[1]),
    scalar("HLOOKUP", 3..=4, |call| table_lookup(call, Direction::Right)).ranges(&[1]),
    scalar("LOOKUP", 2..=3, lookup).scalars(&[0]).positional(),
    scalar("MATCH", 2..=3, match_position).ranges(&[1]),
    scalar("XMATCH", 2..=4, |call| Ok((modern_search(call, 2)?.ok_or(Error::NOT_AVAILABLE)? + 1).into()))
        .ranges(&[1]),
    scalar("XLOOKUP", 3..=6, xlookup).ranges(&[1, 2, 3]).returning(Returns::Part),
];

#[derive(Clone, Copy, PartialEq)]
enum Direction {
    Down,
    Right,
}

impl Direction {
    /// Returns the direction of a shape's longer side.
    fn along(shape: Shape) -> Direction {
        if shape.rows >= shape.cols { Direction::Down } else { Direction::Right }
    }

    /// Converts offsets along and across this direction to a row and a column, or the reverse.
    fn orient<T>(self, along: T, across: T) -> (T, T) {
        if self == Direction::Down { (along, across) } else { (across, along) }
    }
}

/// The two generations of Excel's approximate searches.
#[derive(Clone, Copy, PartialEq)]
enum Rules {
    /// `MATCH` and `VLOOKUP` skip values of other types, and stop bisecting at the first equal value.
    Classic,
    /// `XMATCH` and `XLOOKUP` put numbers before text, and text before logical values.
    Modern,
}

impl Rules {
    fn can_compare(self, value: &Value, wanted: &Value) -> bool {
        value.has_type_of(wanted) || self == Rules::Modern && is_ordered(value) && is_ordered(wanted)
    }
}

fn is_ordered(value: &Value) -> bool {
    !value.is_empty() && !value.is_error()
}

enum Source {
    Cells(Area),
    Array(Arc<Array>),
}

/// The first column or row of a table.
struct Vector {
    source: Source,
    direction: Direction,
    len: usize,
    /// The number of leading elements that can differ. The rest equal the last of them.
    distinct_len: usize,
}

impl Vector {
    fn read(engine: &mut Engine, table: &Operand, direction: Direction) -> Outcome<Vector> {
        let (shape, source) = match table.checked()? {
            Operand::Reference(area) => {
                let area = match direction {
                    Direction::Down => Area { right: area.left, ..*area },
                    Direction::Right => Area { bottom: area.top, ..*area },
                };
                engine.read(area)?;
                (engine.grid.shape(area), Source::Cells(area))
            }
            Operand::Array(array) => (array.shape, Source::Array(array.clone())),
            other => (other.shape(), Source::Array(engine.array(other)?)),
        };
        let (len, _) = direction.orient(shape.rows, shape.cols);
        let (distinct_len, _) = direction.orient(shape.stored_rows, shape.cols);
        Ok(Vector { source, direction, len, distinct_len })
    }

    /// Reads a single row or column. Fails with `error` for a table.
    fn read_list(engine: &mut Engine, list: &Operand, error: Error) -> Outcome<Vector> {
        let shape = list.shape();
        if shape.rows > 1 && shape.cols > 1 {
            return Err(error.into());
        }
        Vector::read(engine, list, Direction::along(shape))
    }

    fn get<'a>(&'a self, grid: &'a Grid, position: usize) -> &'a Value {
        let (row, col) = self.direction.orient(position, 0);
        match &self.source {
            Source::Cells(area) => grid.get(area.cell(row, col)),
            Source::Array(array) => array.get(row, col),
        }
    }

    /// Returns the positions that a linear search must visit.
    fn positions(&self, is_backward: bool) -> impl Iterator<Item = usize> {
        (0..self.distinct_len).map(move |step| match (is_backward, step) {
            (false, _) => step,
            (true, 0) => self.len - 1,
            (true, _) => self.distinct_len - 1 - step,
        })
    }

    /// Returns the exceptions of a sparse column, unless its other rows are wanted too.
    fn candidates(&self, is_wanted: impl Fn(&Value) -> bool) -> Option<&[u32]> {
        let Source::Array(array) = &self.source else { return None };
        let sparse = array.sparse().filter(|_| self.direction == Direction::Down)?;
        (!is_wanted(&sparse.usual)).then_some(&sparse.rows)
    }

    fn find_equal(&self, engine: &mut Engine, wanted: &Value, is_backward: bool) -> Outcome<Option<usize>> {
        let key = Key::new(wanted);
        let is_long_column = self.direction == Direction::Down && self.len >= INDEXED_ROWS_MIN;
        match &self.source {
            Source::Cells(area) if is_long_column && !wanted.is_empty() => {
                let rows = engine.grid.column(area.sheet, area.left).find(&key, Matching::Exact, area.rows());
                let row = if is_backward { rows.last() } else { rows.first() };
                Ok(row.map(|row| (row - area.top) as usize))
            }
            Source::Array(array) if let Some(rows) = self.candidates(|usual| key.matches(usual)) => {
                engine.frame.charge(rows.len())?;
                let mut found =
                    rows.iter().map(|row| *row as usize).filter(|row| key.matches(array.get(*row, 0)));
                Ok(if is_backward { found.next_back() } else { found.next() })
            }
            Source::Array(array) if is_long_column && !is_backward && !array.is_compact() => {
                Ok(array.rows_starting_with(&key).first().map(|row| *row as usize))
            }
            _ => self.scan(engine, is_backward, Value::steps, |value| key.matches(value)),
        }
    }

    fn find_with_wildcards(
        &self,
        engine: &mut Engine,
        wanted: &Value,
        is_backward: bool,
    ) -> Outcome<Option<usize>> {
        let Some(pattern) = Pattern::in_value(wanted) else {
            return self.find_equal(engine, wanted, is_backward);
        };
        self.scan(
            engine,
            is_backward,
            |value| pattern.steps(value.text_bytes()),
            |value| pattern.matches(value),
        )
    }

    fn scan(
        &self,
        engine: &mut Engine,
        is_backward: bool,
        steps: impl Fn(&Value) -> usize,
        is_match: impl Fn(&Value) -> bool,
    ) -> Outcome<Option<usize>> {
        for position in self.positions(is_backward) {
            let value = self.get(&engine.grid, position);
            engine.frame.charge(steps(value))?;
            if is_match(value) {
                return Ok(Some(position));
            }
        }
        Ok(None)
    }

    /// Finds the closest value on one side, in any order.
    fn find_nearest(
        &self,
        engine: &mut Engine,
        wanted: &Value,
        side: Ordering,
        is_backward: bool,
    ) -> Outcome<Option<usize>> {
        if let Source::Cells(area) = self.source
            && area.shape().rows >= INDEXED_ROWS_MIN
            && engine.cache.is_popular(area)
        {
            let nearest = nearest_value(engine, area, wanted, side)?;
            return nearest.map_or(Ok(None), |nearest| self.find_equal(engine, &nearest, is_backward));
        }

        let mut best: Option<(usize, &Value)> = None;
        for position in self.positions(is_backward) {
            let value = self.get(&engine.grid, position);
            engine.frame.charge(2 * value.steps())?;
            let is_candidate = Rules::Modern.can_compare(value, wanted) && compare(value, wanted) == side;
            if is_candidate && best.is_none_or(|(_, best)| compare(best, value) == side) {
                best = Some((position, value));
            }
        }
        Ok(best.map(|(position, _)| position))
    }

    /// Returns the first position in a range that has a comparable value.
    fn next_comparable(
        &self,
        engine: &mut Engine,
        wanted: &Value,
        Range { start, end }: Range<usize>,
        rules: Rules,
    ) -> Outcome<Option<usize>> {
        // `LOOKUP(2,1/(A:A=x),B:B)` searches a column that consists mostly of errors.
        let start = match self.candidates(|usual| rules.can_compare(usual, wanted)) {
            Some(rows) => rows
                .get(rows.partition_point(|row| (*row as usize) < start))
                .map_or(end, |row| end.min(*row as usize)),
            None => start,
        };
        let end = end.min(self.distinct_len.max(start + 1));
        let found =
            (start..end).find(|position| rules.can_compare(self.get(&engine.grid, *position), wanted));
        engine.frame.charge(2 + (found.unwrap_or(end) - start) / 2)?;
        Ok(found)
    }

    /// Bisects a list that is sorted so that `before` is how earlier values compare with later ones.
    fn bisect(
        &self,
        engine: &mut Engine,
        wanted: &Value,
        before: Ordering,
        rules: Rules,
    ) -> Outcome<Neighbors> {
        let mut neighbors = Neighbors::default();
        let mut start = 0;
        let mut end = self.len;
        while start < end {
            let middle = (start + end - 1) / 2;
            let Some(position) = self.next_comparable(engine, wanted, middle..end, rules)? else {
                end = middle;
                continue;
            };
            let order = compare(self.get(&engine.grid, position), wanted);
            if order.is_eq() {
                neighbors.equal = Some(position);
                if rules == Rules::Classic {
                    break;
                }
            }
            // Of several equal values, the search ends at the one that would come first in ascending order.
            if order.then(Ordering::Greater) == before {
                neighbors.before = Some(position);
                start = position + 1;
            } else {
                neighbors.after = Some(position);
                end = middle;
            }
        }
        Ok(neighbors)
    }

    /// Finds the last value that is not greater, in an ascending list. For an unsorted list, the result
    /// depends on which cells are probed, and these are the ones that Excel probes.
    fn find_in_ascending(&self, engine: &mut Engine, wanted: &Value) -> Outcome<Option<usize>> {
        let wanted = if wanted.is_empty() { &Value::Number(0.0) } else { wanted };
        let neighbors = self.bisect(engine, wanted, Ordering::Less, Rules::Classic)?;
        let Some(mut last) = neighbors.equal else { return Ok(neighbors.before) };
        let key = Key::new(wanted);
        while let Some(next) = self.next_comparable(engine, wanted, last + 1..self.len, Rules::Classic)?
            && key.matches(self.get(&engine.grid, next))
        {
            last = next;
        }
        Ok(Some(last))
    }

    /// Finds the first equal value, or else the one before the first smaller value.
    fn find_in_descending(&self, engine: &mut Engine, wanted: &Value) -> Outcome<Option<usize>> {
        let mut found = None;
        while let Some(next) =
            self.next_comparable(engine, wanted, found.map_or(0, |last| last + 1)..self.len, Rules::Classic)?
        {
            match compare(self.get(&engine.grid, next), wanted) {
                Ordering::Less => break,
                Ordering::Equal => return Ok(Some(next)),
                Ordering::Greater => found = Some(next),
            }
        }
        Ok(found)
    }

    /// Searches like `MATCH` with a match type of this sign.
    fn classic_search(&self, engine: &mut Engine, wanted: &Value, match_type: Ordering) -> Outcome<usize> {
        let found = match match_type {
            Ordering::Greater => self.find_in_ascending(engine, wanted)?,
            _ if wanted.is_empty() => self.find_equal(engine, &Value::Number(0.0), false)?,
            Ordering::Equal => self.find_with_wildcards(engine, wanted, false)?,
            Ordering::Less => self.find_in_descending(engine, wanted)?,
        };
        Ok(found.ok_or(Error::NOT_AVAILABLE)?)
    }
}

/// The positions around a value in a sorted list.
#[derive(Default)]
struct Neighbors {
    before: Option<usize>,
    equal: Option<usize>,
    after: Option<usize>,
}

/// Returns a range's closest value on one side. The range is sorted once for all formulas.
fn nearest_value(engine: &mut Engine, area: Area, wanted: &Value, side: Ordering) -> Outcome<Option<Value>> {
    let sorted = engine.cached(CacheKey::SortedValues(area), |engine| {
        let cells = engine.array(&Operand::Reference(area))?;
        let mut values: Vec<Value> =
            cells.stored().iter().filter(|value| is_ordered(value)).cloned().collect();
        engine.frame.charge_sort(values.iter().map(Value::steps).sum())?;
        values.sort_unstable_by(compare);
        values.dedup();
        Ok(list(values))
    })?;
    let Operand::Array(sorted) = sorted else { return Err(sorted.error_or(Error::VALUE).into()) };

    let values = sorted.stored();
    let nearest = match side {
        Ordering::Less => values[..values.partition_point(|value| compare(value, wanted).is_lt())].last(),
        _ => values.get(values.partition_point(|value| compare(value, wanted).is_le())),
    };
    Ok(nearest.filter(|value| Rules::Modern.can_compare(value, wanted)).cloned())
}

fn table_lookup(call: &mut Call<'_>, direction: Direction) -> Outcome {
    let wanted = call.value(0).checked()?;
    let table = call.arg(1).checked()?;
    let offset = call.integer(2)? - 1;
    let is_sorted = call.args.len() < 4 || call.bool(3)?;
    let match_type = if is_sorted { Ordering::Greater } else { Ordering::Equal };
    let position =
        Vector::read(call.engine, table, direction)?.classic_search(call.engine, wanted, match_type)?;

    let (row, col) = direction.orient(position, usize::try_from(offset).or(Err(Error::VALUE))?);
    let cell = call.engine.part(table, row..row + 1, col..col + 1)?;
    Ok(call.engine.first_value(&cell)?.into())
}

fn lookup(call: &mut Call<'_>) -> Outcome {
    let wanted = call.value(0).checked()?;
    let table = call.arg(1);
    let mut direction = Direction::along(table.shape());
    let position = Vector::read(call.engine, table, direction)?.classic_search(
        call.engine,
        wanted,
        Ordering::Greater,
    )?;

    let results = if call.has(2) { call.arg(2).checked()? } else { table };
    let shape = results.shape();
    if shape.cells() > 1 {
        direction = Direction::along(shape);
    }
    let (len, width) = direction.orient(shape.rows, shape.cols);
    let (row, col) = direction.orient(position, width - 1);
    match results {
        _ if call.has(2) && width > 1 => Err(Error::NOT_AVAILABLE.into()),
        // A range of results is extended if it is too short.
        Operand::Reference(area) => Ok(call.engine.read_cell(area.cell(row, col))?.into()),
        _ if position >= len => Err(Error::NOT_AVAILABLE.into()),
        _ => Ok(results.element(row, col)),
    }
}

fn match_position(call: &mut Call<'_>) -> Outcome {
    let wanted = call.value(0).checked()?;
    let match_type = if call.args.len() < 3 { 1.0 } else { call.number(2)? + 0.0 };
    let list = Vector::read_list(call.engine, &call.args[1], Error::NOT_AVAILABLE)?;
    Ok((list.classic_search(call.engine, wanted, match_type.total_cmp(&0.0))? + 1).into())
}

/// Searches like `XMATCH`. `modes` is the position of the match mode, which the search mode follows.
fn modern_search(call: &mut Call<'_>, modes: usize) -> Outcome<Option<usize>> {
    let wanted = call.value(0).checked()?;
    let match_mode = call.integer(modes)?;
    let search_mode = call.integer_or(modes + 1, 1)?;
    let engine = &mut *call.engine;
    let list = Vector::read_list(engine, &call.args[1], Error::VALUE)?;
    let is_backward = search_mode < 0;
    let side = match_mode.cmp(&0);
    match (match_mode, search_mode.abs()) {
        (-1..=1, 1) => match list.find_equal(engine, wanted, is_backward)? {
            None if side.is_ne() => list.find_nearest(engine, wanted, side, is_backward),
            found => Ok(found),
        },
        (-1..=1, 2) => {
            let before = if is_backward { Ordering::Greater } else { Ordering::Less };
            let neighbors = list.bisect(engine, wanted, before, Rules::Modern)?;
            let nearest = if side == before { neighbors.before } else { neighbors.after };
            Ok(neighbors.equal.or(nearest.filter(|_| side.is_ne())))
        }
        (2, 1) => list.find_with_wildcards(engine, wanted, is_backward),
        (3, 1) => {
            let matches =
                engine.call_by_name("regextest", vec![call.args[1].clone(), wanted.clone().into()])?;
            Vector::read(engine, &matches, list.direction)?.find_equal(
                engine,
                &Value::Bool(true),
                is_backward,
            )
        }
        _ => Err(Error::VALUE.into()),
    }
}

fn xlookup(call: &mut Call<'_>) -> Outcome {
    let list = call.arg(1).checked()?.shape();
    let results = call.arg(2).checked()?;
    let Shape { rows, cols, .. } = results.shape();
    let (direction, width) = match list {
        Shape { cols: 1, .. } if list.rows == rows => (Direction::Down, cols),
        Shape { rows: 1, .. } if list.cols == cols => (Direction::Right, rows),
        _ => return Err(Error::VALUE.into()),
    };
    match modern_search(call, 4)? {
        Some(position) => {
            let (rows, cols) = direction.orient(position..position + 1, 0..width);
            call.engine.part(results, rows, cols)
        }
        None if call.has(3) => Ok(call.arg(3).clone()),
        None => Err(Error::NOT_AVAILABLE.into()),
    }
}
