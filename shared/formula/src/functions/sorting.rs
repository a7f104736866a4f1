//! `FILTER`, `UNIQUE`, `SORT` and `SORTBY`.

use std::cmp::Ordering;
use std::sync::Arc;

use foldhash::HashMap;

use super::arrays::Lines;
use super::definition::{Function, MANY, array};
use crate::engine::Engine;
use crate::eval::{Call, Outcome};
use crate::limits::STEPS_PER_READ;
use crate::value::{Array, Cause, Error, Key, Shape, Value, compare};

pub(super) const FUNCTIONS: &[Function] = &[
    array("FILTER", 2..=3, filter),
    array("UNIQUE", 1..=3, unique).ranges(&[0]),
    array("SORT", 1..=MANY, sort),
    array("SORTBY", 2..=MANY, sort_by),
];

/// Returns the lines of a table for which a list has one value each.
fn lines_of(table: Shape, list: Shape) -> Result<Lines, Error> {
    let fits = |lines: &Lines| lines.length(list) == 1 && lines.count(list) == lines.count(table);
    [Lines::Rows, Lines::Columns].into_iter().find(fits).ok_or(Error::VALUE.because(Cause::DifferentSizes))
}

fn filter(call: &mut Call<'_>) -> Outcome {
    let table = call.engine.array_with_cost(call.args[0].checked()?, |_| 1)?;
    let conditions = call.engine.array_with_cost(call.args[1].checked()?, Array::run_steps)?;
    let lines = lines_of(table.shape, conditions.shape)?;
    let mut kept = Vec::new();
    let mut line = 0;
    for (condition, times) in conditions.runs() {
        if condition.to_bool()? {
            kept.extend(line..line + times);
        }
        line += times;
    }
    if kept.is_empty() && call.has(2) {
        return call.engine.dereference(call.args[2].clone());
    }
    lines.select(call.engine, &table, &kept)
}

fn unique(call: &mut Call<'_>) -> Outcome {
    let table = call.array(0)?;
    let lines = Lines::columns_if(call.bool(1)?);
    let exactly_once = call.bool(2)?;
    let (count, length) = lines.orient(table.shape.stored_rows, table.shape.cols);
    call.engine.frame.allocate(table.bytes * 3)?;
    call.engine.frame.charge(count * length * STEPS_PER_READ)?;

    // The first line with each content, and how often that content occurs.
    let mut groups: HashMap<Vec<Key>, (usize, usize)> = HashMap::default();
    for line in 0..count {
        let content = (0..length).map(|position| Key::new(lines.get(&table, line, position))).collect();
        let (_, occurrences) = groups.entry(content).or_insert((line, 0));
        *occurrences += lines.repetitions(table.shape, line);
    }
    let groups = groups.into_values().filter(|(_, occurrences)| !exactly_once || *occurrences == 1);
    let mut kept: Vec<usize> = groups.map(|(line, _)| line).collect();
    kept.sort_unstable();
    lines.select(call.engine, &table, &kept)
}

/// The values to sort by: one position in each line of an array.
struct SortKey {
    array: Arc<Array>,
    position: usize,
    is_descending: bool,
}

impl SortKey {
    fn compare(&self, lines: Lines, one: usize, other: usize) -> Ordering {
        let one = lines.get(&self.array, one, self.position);
        let other = lines.get(&self.array, other, self.position);
        compare_for_sorting(one, other, self.is_descending)
    }
}

/// Orders values so that empty cells come last in both directions.
pub(super) fn compare_for_sorting(one: &Value, other: &Value, is_descending: bool) -> Ordering {
    if is_descending && !one.is_empty() && !other.is_empty() {
        compare(other, one)
    } else {
        compare(one, other)
    }
}

fn is_descending(engine: &Engine, order: &Value) -> Result<bool, Error> {
    match engine.number(order)?.trunc() {
        1.0 => Ok(false),
        -1.0 => Ok(true),
        _ => Err(Error::VALUE),
    }
}

fn sort(call: &mut Call<'_>) -> Outcome {
    let order = call.array(2)?;
    let key = call.arg(1).shape();
    let has_one_key = key.cells() == 1 || key.has_size_of(Shape::new(call.arg(0).shape().rows, 1));
    if call.args.len() > 4
        || call.args.len() == 3 && has_one_key && matches!(order.stored(), [Value::Bool(_)])
    {
        return sort_as_in_google_sheets(call);
    }

    let table = call.array(0)?;
    let lines = Lines::columns_if(call.array(3)?.nth(0).to_bool()?);
    let mut list_or_one = |position| {
        if call.has(position) {
            call.array(position)
        } else {
            Ok(Arc::new(Array::single(Value::Number(1.0))))
        }
    };
    let positions = list_or_one(1)?;
    let orders = list_or_one(2)?;
    if ![1, positions.shape.cells()].contains(&orders.shape.cells()) {
        return Err(Error::VALUE.into());
    }
    let mut keys = Vec::new();
    for (position, order) in positions.stored().iter().zip(orders.stored().iter().cycle()) {
        let position = (call.engine.number(position)? as usize).checked_sub(1);
        keys.push(SortKey {
            array: table.clone(),
            position: position
                .filter(|position| *position < lines.length(table.shape))
                .ok_or(Error::VALUE)?,
            is_descending: is_descending(call.engine, order)?,
        });
    }
    sort_lines(call.engine, &table, lines, &keys)
}

/// Sorts by pairs of a column and a direction, where TRUE means ascending. The column is a number or a range.
fn sort_as_in_google_sheets(call: &mut Call<'_>) -> Outcome {
    if call.args.len().is_multiple_of(2) {
        return Err(Error::SYNTAX.into());
    }
    let table = call.array(0)?;
    let mut keys = Vec::new();
    for position in (1..call.args.len()).step_by(2) {
        let column = call.array(position)?;
        let order = call.array(position + 1)?;
        // Excel's -1 must not count as TRUE.
        let is_descending = call.engine.number(order.nth(0))? <= 0.0;
        if column.shape.cells() > 1 {
            if lines_of(table.shape, column.shape)? != Lines::Rows {
                return Err(Error::VALUE.into());
            }
            keys.push(SortKey { array: column, position: 0, is_descending });
        } else if table.shape.rows > 1 {
            let number = if call.has(position) { call.engine.number(column.nth(0))? as usize } else { 1 };
            let index = number.checked_sub(1).filter(|index| *index < table.shape.cols);
            keys.push(SortKey { array: table.clone(), position: index.ok_or(Error::VALUE)?, is_descending });
        }
    }
    sort_lines(call.engine, &table, Lines::Rows, &keys)
}

fn sort_by(call: &mut Call<'_>) -> Outcome {
    let table = call.array(0)?;
    let lines = lines_of(table.shape, call.arg(1).checked()?.shape())?;
    let mut keys = Vec::new();
    for position in (1..call.args.len()).step_by(2) {
        let array = call.array(position)?;
        let order = call.array(position + 1)?;
        if lines_of(table.shape, array.shape)? != lines || order.shape.cells() > 1 {
            return Err(Error::VALUE.into());
        }
        let is_descending = call.has(position + 1) && is_descending(call.engine, order.nth(0))?;
        keys.push(SortKey { array, position: 0, is_descending });
    }
    sort_lines(call.engine, &table, lines, &keys)
}

fn sort_lines(engine: &mut Engine, table: &Array, lines: Lines, keys: &[SortKey]) -> Outcome {
    for key in keys {
        let values =
            (0..lines.stored_count(key.array.shape)).map(|line| lines.get(&key.array, line, key.position));
        // Comparing text takes much longer than comparing numbers.
        engine.frame.charge_sort(values.map(|value| if value.text_bytes() > 0 { 8 } else { 2 }).sum())?;
    }
    let mut order: Vec<usize> = (0..lines.count(table.shape)).collect();
    order.sort_by(|one, other| {
        keys.iter()
            .map(|key| key.compare(lines, *one, *other))
            .find(|order| order.is_ne())
            .unwrap_or(Ordering::Equal)
    });
    lines.select(engine, table, &order)
}
