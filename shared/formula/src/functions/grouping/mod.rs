//! `GROUPBY` and `PIVOTBY`. A *record* is a row of their input, and a *field* is a column to group by.
//!
//! - `measures`: the values, and the functions that summarize them.
//! - `axis`: the groups and totals along one side of the result.
//! - `report`: the layout of the result.
//! - `pivot_table`: `PIVOTTABLE`, which lays out the same report differently. `pivot_data`: `GETPIVOTDATA`.
//! - `source_totals`: the rows of a list that `PIVOTTABLE` leaves out.

mod axis;
mod measures;
mod pivot_data;
mod pivot_table;
mod report;
mod source_totals;

use super::definition::{Function, MANY, array, scalar};
use crate::eval::{Call, Outcome};
use crate::value::{Cause, Error, Shape, Value};
use axis::{Axis, AxisArguments};
use measures::Measures;
pub use pivot_table::is_pivot_item;
use report::{Headers, RelativeTo, Report};

pub(super) const FUNCTIONS: &[Function] = &[
    array("GROUPBY", 3..=8, group_by).scalars(&[3, 4, 7]),
    array("PIVOTBY", 4..=11, pivot_by).scalars(&[4, 5, 7, 10]),
    array("PIVOTTABLE", 1..=MANY, pivot_table::pivot_table).positional(),
    scalar("GETPIVOTDATA", 2..=MANY, pivot_data::get_pivot_data).ranges(&[1]),
];

fn group_by(call: &mut Call<'_>) -> Outcome {
    let shape = input_shape(call, &[1, 0, 6])?;
    let measures = Measures::new(call.array(1)?, call.arg(2), shape)?;
    let headers = headers(call, 3, &measures)?;
    let records = records(call, 6, shape, headers)?;

    let arguments = AxisArguments { fields: 0, total_depth: 4, sort_order: 5, is_flat: call.flag(7)? };
    let rows = Axis::new(call, &arguments, &records, &measures)?;
    let cols = Axis::ungrouped(&records);
    Report { rows, cols, measures, headers, records, relative_to: RelativeTo::All }.build(call.engine)
}

fn pivot_by(call: &mut Call<'_>) -> Outcome {
    let shape = input_shape(call, &[2, 0, 1, 9])?;
    let measures = Measures::new(call.array(2)?, call.arg(3), shape)?;
    let headers = headers(call, 4, &measures)?;
    let records = records(call, 9, shape, headers)?;
    let relative_to = match call.integer(10)? {
        0 => RelativeTo::Column,
        1 => RelativeTo::Row,
        2 => RelativeTo::All,
        3 => RelativeTo::ParentColumn,
        4 => RelativeTo::ParentRow,
        _ => return Err(Error::VALUE.into()),
    };

    let arguments = AxisArguments { fields: 0, total_depth: 5, sort_order: 6, is_flat: false };
    let rows = Axis::new(call, &arguments, &records, &measures)?;
    let arguments = AxisArguments { fields: 1, total_depth: 7, sort_order: 8, is_flat: false };
    let cols = Axis::new(call, &arguments, &records, &measures)?;
    Report { rows, cols, measures, headers, records, relative_to }.build(call.engine)
}

/// Returns the common shape of the arguments that have a row for each record.
fn input_shape(call: &mut Call<'_>, positions: &[usize]) -> Outcome<Shape> {
    let rows = call.arg(positions[0]).checked()?.shape().rows;
    // A header must not be the row that stands for all remaining ones.
    let mut common = Shape { rows, cols: 1, stored_rows: rows.min(2) };
    for &position in positions {
        if call.has(position) {
            let shape = call.array(position)?.shape;
            if shape.rows != rows {
                return Err(Error::VALUE.because(Cause::DifferentSizes).into());
            }
            common.stored_rows = common.stored_rows.max(shape.stored_rows);
        }
    }
    Ok(common)
}

fn headers(call: &Call<'_>, position: usize, measures: &Measures) -> Result<Headers, Error> {
    let values = &measures.values;
    let has_header = matches!((values.get(0, 0), values.get(1, 0)), (Value::Text(_), Value::Number(_)));
    match call.integer_or(position, has_header.into())? {
        0 => Ok(Headers::Absent),
        1 => Ok(Headers::Hidden),
        2 => Ok(Headers::Generated),
        3 => Ok(Headers::Shown),
        _ => Err(Error::VALUE),
    }
}

/// Returns the rows below the header that pass the filter at this position.
fn records(call: &mut Call<'_>, position: usize, shape: Shape, headers: Headers) -> Outcome<Vec<usize>> {
    let filter = call.array(position)?;
    let first = usize::from(matches!(headers, Headers::Hidden | Headers::Shown));
    let mut records = Vec::new();
    for row in first..shape.stored_rows {
        if !call.has(position) || filter.get(row, 0).to_bool()? {
            records.push(row);
        }
    }
    match &records[..] {
        _ if filter.shape.cols > 1 => Err(Error::VALUE.into()),
        [] => Err(Error::VALUE.because(Cause::EmptyArray).into()),
        _ => Ok(records),
    }
}
