//! Functions that call a `LAMBDA`.

use super::definition::{Function, MANY, aggregate, array};
use crate::engine::Engine;
use crate::eval::{Call, Operand, Outcome};
use crate::value::{Cause, Error, Shape};

pub(super) const FUNCTIONS: &[Function] = &[
    array("MAP", 2..=MANY, map),
    array("REDUCE", 2..=3, reduce),
    array("SCAN", 2..=3, scan),
    array("BYROW", 2..=2, by_row),
    array("BYCOL", 2..=2, by_column),
    array("MAKEARRAY", 3..=3, make_array).ranges(&[2]),
    aggregate("ISOMITTED", 1..=1, |call| Ok((!call.has(0)).into())),
];

/// Returns the last argument, which must be a function with this many parameters.
fn callback<'a>(call: &Call<'a>, parameters: usize) -> Result<&'a Operand, Error> {
    let function = call.arg(call.args.len() - 1).checked()?;
    if function.accepts_arguments(parameters) { Ok(function) } else { Err(Error::VALUE) }
}

/// Builds an array from a callback's results. Arrays cannot be nested, so each must be a single value.
fn collect(
    call: &mut Call<'_>,
    shape: Shape,
    element: &mut dyn FnMut(&mut Engine, usize, usize) -> Outcome,
) -> Outcome {
    if shape.cells() == 1 {
        let result = element(call.engine, 0, 0)?;
        return Ok(Operand::Array(call.engine.array(&result)?));
    }
    let mut is_nested = false;
    let array = call.engine.build_array(shape.fully_stored(), |engine, row, col| {
        let result = element(engine, row, col)?;
        is_nested |= result.shape().cells() > 1;
        match result {
            Operand::Closure(_) => Ok(Error::CALC.because(Cause::NestedArray).into()),
            _ => engine.first_value(&result),
        }
    })?;
    if is_nested { Err(Error::CALC.because(Cause::NestedArray).into()) } else { Ok(array) }
}

fn map(call: &mut Call<'_>) -> Outcome {
    let arrays = &call.args[..call.args.len() - 1];
    let function = callback(call, arrays.len())?;
    let shape = arrays.iter().map(Operand::shape).fold(Shape::SINGLE, Shape::broadcast);
    collect(call, shape, &mut |engine, row, col| {
        engine.apply(function, arrays.iter().map(|array| array.element(row, col)).collect())
    })
}

/// Returns the initial value of `REDUCE` or `SCAN`, if there is one, and the array.
fn fold_arguments<'a>(call: &Call<'a>) -> (Option<Operand>, &'a Operand) {
    let has_initial_value = call.args.len() == 3 && call.has(0);
    (has_initial_value.then(|| call.arg(0).clone()), call.arg(call.args.len() - 2))
}

fn accumulate(engine: &mut Engine, function: &Operand, total: Option<Operand>, next: Operand) -> Outcome {
    match total {
        Some(total) => engine.apply(function, vec![total, next]),
        None => Ok(next),
    }
}

fn reduce(call: &mut Call<'_>) -> Outcome {
    let function = callback(call, 2)?;
    let (mut total, array) = fold_arguments(call);
    let held_bytes = call.engine.frame.held_bytes;
    for row in 0..array.shape().rows {
        for col in 0..array.shape().cols {
            let result = accumulate(call.engine, function, total, array.element(row, col))?;
            call.engine.frame.release(held_bytes, &result);
            total = Some(result);
        }
    }
    Ok(total.ok_or(Error::CALC)?)
}

fn scan(call: &mut Call<'_>) -> Outcome {
    let function = callback(call, 2)?;
    let (mut total, array) = fold_arguments(call);
    collect(call, array.shape(), &mut |engine, row, col| {
        let result = accumulate(engine, function, total.take(), array.element(row, col))?;
        total = Some(engine.first_value(&result)?.into());
        Ok(result)
    })
}

fn by_row(call: &mut Call<'_>) -> Outcome {
    let function = callback(call, 1)?;
    let table = call.arg(0);
    let Shape { rows, cols, .. } = table.shape();
    collect(call, Shape::new(rows, 1), &mut |engine, row, _| {
        let cells = engine.part(table, row..row + 1, 0..cols)?;
        engine.apply(function, vec![cells])
    })
}

fn by_column(call: &mut Call<'_>) -> Outcome {
    let function = callback(call, 1)?;
    let table = call.arg(0);
    let Shape { rows, cols, .. } = table.shape();
    collect(call, Shape::new(1, cols), &mut |engine, _, col| {
        let cells = engine.part(table, 0..rows, col..col + 1)?;
        engine.apply(function, vec![cells])
    })
}

fn make_array(call: &mut Call<'_>) -> Outcome {
    let function = callback(call, 2)?;
    let shape = Shape::new(call.count_or(0, 1)?, call.count_or(1, 1)?);
    if shape.cells() == 0 {
        return Err(Error::VALUE.into());
    }
    collect(call, shape, &mut |engine, row, col| {
        engine.apply(function, vec![(row + 1).into(), (col + 1).into()])
    })
}
