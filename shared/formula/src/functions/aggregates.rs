//! Sums, counts and subtotals.
//!
//! Text and logical values are skipped in ranges and arrays, but converted when they are passed directly.

use std::ops::Range;
use std::sync::Arc;

use super::definition::{Function, MANY, aggregate};
use crate::engine::Engine;
use crate::eval::{Call, Operand, Outcome, RunningTotal, Skipped, SkippedRows};
use crate::grid::Area;
use crate::value::number::{self, Sum};
use crate::value::{Array, Contents, Error, Shape, Summary, Total, Value};

pub(super) const FUNCTIONS: &[Function] = &[
    aggregate("SUM", 1..=MANY, |call| total(call, Total::Sum)),
    aggregate("AVERAGE", 1..=MANY, |call| total(call, Total::Average)),
    aggregate("MIN", 1..=MANY, |call| total(call, Total::Min)),
    aggregate("MAX", 1..=MANY, |call| total(call, Total::Max)),
    aggregate("COUNT", 1..=MANY, |call| total(call, Total::Count)),
    aggregate("COUNTA", 1..=MANY, |call| total(call, Total::CountNonEmpty)),
    aggregate("COUNTBLANK", 1..=1, count_blank).per_reference(),
    aggregate("SUMPRODUCT", 1..=MANY, sum_product),
    aggregate("PERCENTOF", 2..=2, percent_of),
    aggregate("SUBTOTAL", 2..=MANY, subtotal).scalars(&[0]).per_reference().subtotal(),
    aggregate("AGGREGATE", 3..=MANY, aggregate_with_options).scalars(&[0, 1]).per_reference().subtotal(),
];

/// The functions that `SUBTOTAL` and `AGGREGATE` select by number, starting at 1.
const NUMBERED_FUNCTIONS: [&str; 19] = [
    "average",
    "count",
    "counta",
    "max",
    "min",
    "product",
    "stdev.s",
    "stdev.p",
    "sum",
    "var.s",
    "var.p",
    "median",
    "mode.sngl",
    "large",
    "small",
    "percentile.inc",
    "quartile.inc",
    "percentile.exc",
    "quartile.exc",
];

/// A column in which this many groups of rows are skipped is totaled cell by cell, not in parts.
const SCANNED_GAPS_MIN: usize = 8;

fn total(call: &mut Call<'_>, total: Total) -> Outcome {
    let mut summary = Summary::default();
    for arg in call.args {
        let first_error = summary.error;
        summary.merge(&summarize(call.engine, arg)?);
        summary.error = first_error.or(summary.error);
    }
    Ok(total.of(&summary)?.into())
}

fn summarize(engine: &mut Engine, operand: &Operand) -> Outcome<Summary> {
    let mut summary = Summary::default();
    match operand {
        Operand::Reference(_) | Operand::Union(_) => {
            for &area in operand.areas()? {
                engine.read(area)?;
                for column in engine.grid.columns(area) {
                    engine.frame.charge(column.summarize(area.rows(), &mut summary))?;
                }
            }
        }
        Operand::Array(_) | Operand::References(_) => {
            for (value, times) in engine.array_with_cost(operand, Array::run_steps)?.runs() {
                summary.add(0, value, times);
            }
        }
        Operand::Value(Value::Empty) => {}
        direct => {
            summary.add(0, &engine.number(direct.value_at(0, 0)).map_or_else(Value::Error, Value::Number), 1)
        }
    }
    Ok(summary)
}

fn count_blank(call: &mut Call<'_>) -> Outcome {
    let values = call.array(0)?;
    Ok(values.runs().filter(|(value, _)| value.is_blank()).map(|(_, times)| times).sum::<usize>().into())
}

fn percent_of(call: &mut Call<'_>) -> Outcome {
    let part = Total::Sum.of(&summarize(call.engine, &call.args[0])?)?;
    let whole = Total::Sum.of(&summarize(call.engine, &call.args[1])?)?;
    Ok(number::divide(part, whole)?.into())
}

fn sum_product(call: &mut Call<'_>) -> Outcome {
    let arrays = call.args.iter().map(|arg| call.engine.array_with_cost(arg.checked()?, |_| 1));
    let arrays = arrays.collect::<Outcome<Vec<_>>>()?;
    let shape = arrays.iter().map(|array| array.shape).fold(Shape::SINGLE, Shape::broadcast);
    if arrays.iter().any(|array| !array.shape.has_size_of(shape)) {
        return Err(Error::VALUE.into());
    }

    let sparse = Array::sparsest_factor(arrays.iter().map(Arc::as_ref));
    let rows: Vec<usize> = match sparse {
        Some((_, sparse)) if arrays.iter().all(|array| array.contents() != Contents::Errors) => {
            sparse.rows.iter().map(|row| *row as usize).collect()
        }
        _ => (0..shape.stored_rows).collect(),
    };
    call.engine.frame.charge(rows.len() * shape.cols * arrays.len())?;
    let mut sum = Sum::default();
    for row in rows {
        for col in 0..shape.cols {
            let mut product = 1.0;
            for array in &arrays {
                product *= array.get(row, col).checked()?.as_number().unwrap_or(0.0);
            }
            sum.add(product * shape.repetitions(row) as f64);
        }
    }
    Ok(sum.total().into())
}

fn subtotal(call: &mut Call<'_>) -> Outcome {
    let number = call.count(0)?;
    let rows = match number {
        1..=11 => SkippedRows::Filtered,
        101..=111 => SkippedRows::FilteredOrHidden,
        _ => return Err(Error::VALUE.into()),
    };
    let skipped = Skipped { rows, subtotals: true, errors: false };
    call_numbered(call.engine, number % 100, &call.args[1..], skipped, None)
}

fn aggregate_with_options(call: &mut Call<'_>) -> Outcome {
    let number = call.count(0)?;
    let options = call.count(1)?;
    let (data, rank) = match (number, options, &call.args[2..]) {
        (1..=13, 0..=7, data) => (data, None),
        (14..=19, 0..=7, [data, rank]) => (std::slice::from_ref(data), Some(rank.clone())),
        _ => return Err(Error::VALUE.into()),
    };
    let skipped = Skipped {
        rows: if options & 1 != 0 { SkippedRows::FilteredOrHidden } else { SkippedRows::None },
        errors: options & 2 != 0,
        subtotals: options & 4 == 0,
    };
    call_numbered(call.engine, number, data, skipped, rank)
}

/// Calls one of the [`NUMBERED_FUNCTIONS`] without the skipped cells.
fn call_numbered(
    engine: &mut Engine,
    number: usize,
    data: &[Operand],
    skipped: Skipped,
    rank: Option<Operand>,
) -> Outcome {
    let name = NUMBERED_FUNCTIONS[number - 1];
    // `=SUBTOTAL(3,B$2:B2)` numbers the visible rows. Splitting each range would take quadratic time.
    if let [Operand::Reference(area)] = *data
        && area.left == area.right
        && let Some(total) = total_by_name(name)
        && (skipped.errors || skipped_rows(engine, area, skipped.rows).len() >= SCANNED_GAPS_MIN)
    {
        return Ok(total.of(&summarize_column(engine, area, skipped)?)?.into());
    }
    let mut args = included_values(engine, data, &skipped)?;
    args.extend(rank);
    engine.call_by_name(name, args)
}

fn total_by_name(name: &str) -> Option<Total> {
    Some(match name {
        "average" => Total::Average,
        "count" => Total::Count,
        "counta" => Total::CountNonEmpty,
        "max" => Total::Max,
        "min" => Total::Min,
        "sum" => Total::Sum,
        _ => return None,
    })
}

fn summarize_column(engine: &mut Engine, area: Area, skipped: Skipped) -> Outcome<Summary> {
    engine.watch(area);
    let key = RunningTotal::Subtotal { values: area.first(), skipped };
    engine.running_total(key, area.shape().rows, |engine, start, summary| {
        let rest = Area { top: area.top + start as u32, ..area };
        for &part in &*included_areas(engine, &[rest], &skipped)? {
            engine.make_current(part)?;
            engine.frame.charge(engine.grid.shape(part).stored_rows)?;
            for (at, value) in engine.grid.filled_cells(part) {
                if !(skipped.errors && value.is_error()) {
                    summary.add(at.row, value, 1);
                }
            }
        }
        Ok(())
    })
}

/// Returns the groups of skipped rows that overlap an area.
fn skipped_rows(engine: &Engine, area: Area, skipped: SkippedRows) -> &[Range<u32>] {
    let sheet = &engine.settings.sheets[area.sheet as usize];
    let groups: &[Range<u32>] = match skipped {
        SkippedRows::None => &[],
        SkippedRows::Filtered => &sheet.filtered_rows,
        SkippedRows::FilteredOrHidden => &sheet.hidden_rows,
    };
    let groups = &groups[groups.partition_point(|rows| rows.end <= area.top)..];
    &groups[..groups.partition_point(|rows| rows.start <= area.bottom)]
}

/// Returns each argument without its skipped cells.
fn included_values(engine: &mut Engine, args: &[Operand], skipped: &Skipped) -> Outcome<Vec<Operand>> {
    let mut included = Vec::new();
    for arg in args {
        let operand = match arg.areas() {
            Ok(areas) => Operand::Union(included_areas(engine, areas, skipped)?),
            Err(_) => Operand::Array(engine.array(arg.checked()?)?),
        };
        let has_skipped_errors = skipped.errors && summarize(engine, &operand)?.error.is_some();
        included.push(if has_skipped_errors { without_errors(engine, &operand)? } else { operand });
    }
    Ok(included)
}

/// Splits ranges around the skipped cells. Those are not read, so a subtotal can lie within its own range.
fn included_areas(engine: &mut Engine, areas: &[Area], skipped: &Skipped) -> Outcome<Arc<[Area]>> {
    let mut included = Vec::new();
    for &area in areas {
        engine.watch(area);
        for col in area.cols() {
            let mut gaps = skipped_rows(engine, area, skipped.rows).to_vec();
            if skipped.subtotals {
                let subtotals = engine.grid.column(area.sheet, col).subtotals.range(area.rows());
                gaps.extend(subtotals.map(|&row| row..row + 1));
                gaps.sort_by_key(|gap| gap.start);
            }
            gaps.push(area.bottom + 1..area.bottom + 1);
            engine.frame.allocate_list::<Area>(gaps.len())?;

            let mut top = area.top;
            for gap in gaps {
                if top < gap.start {
                    included.push(Area { top, bottom: gap.start - 1, left: col, right: col, ..area });
                }
                top = top.max(gap.end);
            }
        }
    }
    Ok(included.into())
}

fn without_errors(engine: &mut Engine, operand: &Operand) -> Outcome {
    let mut values = Vec::new();
    for array in engine.arrays(operand)? {
        for (value, times) in array.runs().filter(|(value, _)| !value.is_error() && !value.is_empty()) {
            engine.frame.allocate_list::<Value>(times)?;
            values.extend(std::iter::repeat_n(value, times).cloned());
        }
    }
    Ok(list(values))
}

/// Returns values as an argument for an aggregate function. The list may be empty.
pub(super) fn list(mut values: Vec<Value>) -> Operand {
    if values.is_empty() {
        values.push(Value::Empty);
    }
    Operand::Array(Arc::new(Array::new(Shape::new(values.len(), 1), values)))
}
