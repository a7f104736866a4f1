//! `COUNTIF`, `SUMIFS` and the other functions that select cells by criteria such as `">5"` or `"a*"`.

use std::cmp::Ordering;
use std::ops::{Range, RangeInclusive};

use super::definition::{Body, EagerBody, Function, MANY};
use super::statistics::Sorted;
use crate::engine::Engine;
use crate::eval::{CacheKey, Call, Operand, Outcome, RunningTotal, Stop};
use crate::grid::{Area, Grid, INDEXED_ROWS_MIN, Matching};
use crate::syntax::Scalars;
use crate::value::{
    Cause, Comparison, Error, Key, Pattern, Shape, Summary, Total, Value, compare, parse_number,
};

pub(super) const FUNCTIONS: &[Function] = &[
    conditional("COUNTIF", 2..=2, 1, count_ifs),
    conditional("COUNTIFS", 2..=MANY, 1, count_ifs),
    conditional("SUMIF", 2..=3, 1, |call| total_if(call, Total::Sum)),
    conditional("AVERAGEIF", 2..=3, 1, |call| total_if(call, Total::Average)),
    conditional("SUMIFS", 3..=MANY, 2, |call| total_ifs(call, Total::Sum)),
    conditional("AVERAGEIFS", 3..=MANY, 2, |call| total_ifs(call, Total::Average)),
    conditional("MAXIFS", 3..=MANY, 2, |call| total_ifs(call, Total::Max)),
    conditional("MINIFS", 3..=MANY, 2, |call| total_ifs(call, Total::Min)),
];

/// Formulas share a result if it takes at least this many cells to compute.
const SHARED_CANDIDATES_MIN: usize = 64;

/// The operators that a criterion can start with, longest first.
const OPERATORS: [(&str, Comparison); 6] = [
    ("<>", Comparison::NotEqual),
    ("<=", Comparison::LessOrEqual),
    (">=", Comparison::GreaterOrEqual),
    ("<", Comparison::Less),
    (">", Comparison::Greater),
    ("=", Comparison::Equal),
];

const fn conditional(
    name: &'static str,
    arity: RangeInclusive<usize>,
    first_criterion: usize,
    body: EagerBody,
) -> Function {
    Function::new(name, arity, Body::Eager(body), Scalars::EveryOtherFrom(first_criterion)).per_reference()
}

/// A test for the value of a cell.
pub(super) enum Criterion {
    /// An empty cell or an empty string.
    Blank,
    /// An equal value. A number also matches a string that spells it.
    Equal(Key),
    Like(Pattern),
    /// A greater or smaller value of the same type.
    Ordered(Comparison, Value),
    Not(Box<Criterion>),
}

impl Criterion {
    pub(super) fn new(value: &Value) -> Criterion {
        let text = match value {
            Value::Text(text) if text.is_empty() => return Criterion::Blank,
            Value::Text(text) => text,
            Value::Empty => return Criterion::equal_to(&Value::Number(0.0)),
            other => return Criterion::equal_to(other),
        };
        let prefixed =
            OPERATORS.iter().find_map(|(prefix, operator)| Some((*operator, text.strip_prefix(prefix)?)));
        let (operator, operand) = prefixed.unwrap_or((Comparison::Equal, text));
        let operand = parse_operand(operand);
        match operator {
            Comparison::Equal => Criterion::equal_to(&operand),
            Comparison::NotEqual => Criterion::Not(Box::new(Criterion::equal_to(&operand))),
            _ => Criterion::Ordered(operator, operand),
        }
    }

    fn equal_to(value: &Value) -> Criterion {
        Pattern::in_value(value).map_or_else(|| Criterion::Equal(Key::new(value)), Criterion::Like)
    }

    pub(super) fn matches(&self, value: &Value) -> bool {
        match self {
            Criterion::Blank => value.is_blank(),
            Criterion::Equal(key @ Key::Number(_)) => {
                key.matches(value) || Key::of_numeric_text(value).as_ref() == Some(key)
            }
            Criterion::Equal(key) => key.matches(value),
            Criterion::Like(pattern) => pattern.matches(value),
            Criterion::Ordered(_, Value::Empty | Value::Error(_)) => false,
            Criterion::Ordered(operator, bound) => {
                value.has_type_of(bound) && operator.accepts(compare(value, bound))
            }
            Criterion::Not(criterion) => !criterion.matches(value),
        }
    }

    /// Returns the steps for testing a value.
    pub(super) fn steps(&self, value: &Value) -> usize {
        match (self, value) {
            (Criterion::Like(pattern), _) => pattern.steps(value.text_bytes()),
            (Criterion::Not(criterion), _) => criterion.steps(value),
            (Criterion::Ordered(..) | Criterion::Equal(Key::Number(_)), Value::Text(_)) => 4 * value.steps(),
            _ => value.steps(),
        }
    }
}

fn parse_operand(text: &str) -> Value {
    if text.is_empty() {
        return Value::Empty;
    }
    let value = Value::from(text);
    parse_number(text.trim_start(), None)
        // Cells accept negative durations, such as -1:30.
        .or_else(|| Some(-parse_number(text.strip_prefix('-').filter(|time| time.contains(':'))?, None)?))
        .map(Value::from)
        .or_else(|| value.to_bool().ok().map(Value::Bool))
        .or_else(|| Error::from_code(text).map(Value::Error))
        .unwrap_or(value)
}

/// A range, and the test for its cells.
struct Condition {
    area: Area,
    criterion: Criterion,
}

impl Condition {
    /// Returns the matching rows if the column's index can find them.
    fn indexed_rows<'g>(&self, grid: &'g Grid) -> Option<&'g [u32]> {
        let (key, matching) = match &self.criterion {
            Criterion::Equal(key @ Key::Number(_)) => (key, Matching::Numeric),
            Criterion::Equal(key @ (Key::Text(_) | Key::Bool(_))) => (key, Matching::Exact),
            _ => return None,
        };
        let Shape { rows, cols, .. } = self.area.shape();
        let column = grid.column(self.area.sheet, self.area.left);
        (cols == 1 && rows >= INDEXED_ROWS_MIN).then(|| column.find(key, matching, self.area.rows()))
    }
}

/// Returns the condition that an index narrows down the most, by position, and its rows.
fn narrowest<'g>(conditions: &[Condition], grid: &'g Grid) -> Option<(usize, &'g [u32])> {
    let conditions = conditions.iter().enumerate();
    let indexed =
        conditions.filter_map(|(position, condition)| Some((position, condition.indexed_rows(grid)?)));
    indexed.min_by_key(|(_, rows)| rows.len())
}

fn count_ifs(call: &mut Call<'_>) -> Outcome {
    evaluate(call.engine, call.args, None)
}

fn total_if(call: &mut Call<'_>, total: Total) -> Outcome {
    let mut tested = call.area(0)?;
    // In `SUMIF(B1:B,"",C:C)`, the empty rows below the last value of column B count too.
    if call.has(2) && call.engine.frame.open_ends.get(&tested.sheet) == Some(&tested.bottom) {
        let rows = tested.shape().rows.max(call.area(2)?.shape().rows);
        tested = Area::starting_at(tested.first(), Shape::new(rows, tested.shape().cols));
    }
    // Only the first cell of the third argument matters.
    let values = if call.has(2) { Area::starting_at(call.area(2)?.first(), tested.shape()) } else { tested };
    let tested = Operand::Reference(Area::starting_at(tested.first(), values.shape()));
    evaluate(call.engine, &[tested, call.args[1].clone()], Some((total, values)))
}

fn total_ifs(call: &mut Call<'_>, total: Total) -> Outcome {
    let values = call.area(0)?;
    evaluate(call.engine, &call.args[1..], Some((total, values)))
}

/// Counts the cells that satisfy pairs of a range and a criterion, or totals the corresponding values.
fn evaluate(engine: &mut Engine, pairs: &[Operand], total: Option<(Total, Area)>) -> Outcome {
    let shape = total.map_or(pairs[0].shape(), |(_, values)| values.shape());
    let mut conditions = Vec::new();
    for pair in pairs.chunks(2) {
        let [range, criterion] = pair else { return Err(Error::SYNTAX.into()) };
        let area = range.area()?;
        if area.shape() != shape {
            return Err(Error::VALUE.because(Cause::DifferentSizes).into());
        }
        engine.read(area)?;
        conditions.push(Condition { area, criterion: Criterion::new(criterion.value_at(0, 0)) });
    }
    if let ([condition], None) = (&conditions[..], total)
        && let Some(count) = count_without_scanning(engine, condition)?
    {
        return Ok(count.into());
    }

    let values = total.map(|(_, values)| values);
    let finish = |summary| Ok(total.map_or(Total::CountNonEmpty, |(total, _)| total).of(&summary)?.into());
    let stored_shape = used_shape(engine, &conditions, values);
    let extend = |engine: &mut Engine, start: usize, summary: &mut Summary| {
        add_matches(engine, &conditions, values, start, summary)
    };
    let compute = |engine: &mut Engine| {
        let mut summary = Summary::default();
        extend(engine, 0, &mut summary)?;
        finish(summary)
    };
    if let Some(values) = values {
        engine.watch(values);
    }
    let candidates = narrowest(&conditions, &engine.grid).map_or(shape.cells(), |(_, rows)| rows.len());
    if candidates < SHARED_CANDIDATES_MIN {
        return compute(engine);
    }

    let keys = pairs.chunks(2).map(|pair| Key::new(pair[1].value_at(0, 0)));
    let keyed = conditions.iter().map(|condition| condition.area).zip(keys);
    engine.cached(CacheKey::Criteria { total, conditions: keyed.clone().collect() }, |engine| {
        if shape.cols > 1 || stored_shape.stored_rows < shape.rows {
            return compute(engine);
        }
        let key = RunningTotal::Criteria {
            values: values.map(Area::first),
            conditions: keyed.clone().map(|(area, key)| (area.first(), key)).collect(),
        };
        finish(engine.running_total(key, shape.rows, extend)?)
    })
}

fn count_without_scanning(engine: &mut Engine, condition: &Condition) -> Outcome<Option<usize>> {
    let Criterion::Ordered(operator, Value::Number(bound)) = condition.criterion else {
        return Ok(condition.indexed_rows(&engine.grid).map(<[u32]>::len));
    };
    // Sorting pays off only for a range that is searched repeatedly, as when each row counts its rank.
    if condition.area.shape().rows < INDEXED_ROWS_MIN || !engine.cache.is_popular(condition.area) {
        return Ok(None);
    }
    let sorted = match Sorted::new(engine, &[Operand::Reference(condition.area)]) {
        Err(Stop::Error(error)) if !error.is_fatal() => return Ok(None),
        sorted => sorted?,
    };
    let equal = sorted.positions(bound);
    let counts = [
        (Ordering::Less, equal.start),
        (Ordering::Equal, equal.len()),
        (Ordering::Greater, sorted.len() - equal.end),
    ];
    Ok(Some(counts.iter().filter(|(order, _)| operator.accepts(*order)).map(|(_, count)| count).sum()))
}

/// Returns the shape of the ranges, in which the last stored row is below all of their data.
fn used_shape(engine: &Engine, conditions: &[Condition], values: Option<Area>) -> Shape {
    let areas = conditions.iter().map(|condition| condition.area).chain(values);
    areas.map(|area| engine.grid.shape(area)).fold(Shape::SINGLE, Shape::broadcast)
}

/// Adds the values beside the matching cells to a summary, from a row offset on. Other values are not
/// calculated, so a formula can be in the column that it sums. Without `values`, each match adds TRUE.
fn add_matches(
    engine: &mut Engine,
    conditions: &[Condition],
    values: Option<Area>,
    start: usize,
    summary: &mut Summary,
) -> Outcome<()> {
    let is_current = values.is_none_or(|values| engine.is_current(values));
    let shape = used_shape(engine, conditions, values);
    for col in 0..shape.cols {
        let rows = matching_rows(engine, conditions, start as u32..shape.stored_rows as u32, col)?;
        let Some(values) = values else {
            let count = rows.into_iter().map(|row| shape.repetitions(row as usize)).sum();
            summary.add(0, &Value::Bool(true), count);
            continue;
        };
        engine.frame.charge(rows.len())?;
        for row in rows {
            let at = values.cell(row as usize, col);
            if !is_current {
                engine.make_current(at.into())?;
            }
            summary.add(row, engine.grid.get(at), 1);
        }
    }
    Ok(())
}

/// Returns those of the row offsets that satisfy all conditions in one column of their ranges.
fn matching_rows(
    engine: &mut Engine,
    conditions: &[Condition],
    offsets: Range<u32>,
    col: usize,
) -> Outcome<Vec<u32>> {
    let indexed = narrowest(conditions, &engine.grid);
    let mut rows: Vec<u32> = match indexed {
        Some((position, rows)) => {
            let top = conditions[position].area.top;
            let skipped = rows.partition_point(|row| row - top < offsets.start);
            rows[skipped..].iter().map(|row| row - top).collect()
        }
        None => offsets.collect(),
    };
    for (position, Condition { area, criterion }) in conditions.iter().enumerate() {
        if indexed.is_some_and(|(satisfied, _)| satisfied == position) {
            continue;
        }
        let column = engine.grid.column(area.sheet, area.left + col as u32);
        let mut steps = 1;
        rows.retain(|row| {
            let value = column.get(area.top + row);
            steps += criterion.steps(value);
            engine.frame.can_afford(steps) && criterion.matches(value)
        });
        engine.frame.charge(steps)?;
    }
    Ok(rows)
}
