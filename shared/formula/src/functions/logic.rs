//! Conditions and logical operators.

use super::definition::{Function, MANY, aggregate, lazy, scalar};
use crate::engine::Engine;
use crate::eval::{Call, Operand, Outcome, Scope};
use crate::syntax::{Expr, Operator};
use crate::value::{Cause, Comparison, Error, Shape, Value, number};

pub(super) const FUNCTIONS: &[Function] = &[
    lazy("IF", 2..=3, if_then_else),
    lazy("IFS", 2..=MANY, ifs),
    lazy("SWITCH", 3..=MANY, switch),
    lazy("CHOOSE", 2..=MANY, choose),
    lazy("IFERROR", 1..=2, |engine, args, scope| replace_errors(engine, args, scope, Value::is_error)),
    lazy("IFNA", 2..=2, |engine, args, scope| {
        replace_errors(engine, args, scope, |value| *value == Value::Error(Error::NOT_AVAILABLE))
    }),
    aggregate("AND", 1..=MANY, |call| Ok((tally(call)?.false_values == 0).into())),
    aggregate("OR", 1..=MANY, |call| Ok((tally(call)?.true_values > 0).into())),
    aggregate("XOR", 1..=MANY, |call| Ok((tally(call)?.true_values % 2 == 1).into())),
    scalar("NOT", 1..=1, |call| Ok((!call.bool(0)?).into())),
    scalar("TRUE", 0..=0, |_| Ok(true.into())),
    scalar("FALSE", 0..=0, |_| Ok(false.into())),
];

/// Evaluates the branch that `selector` picks. For an array, each element picks its own.
fn select(
    engine: &mut Engine,
    selector: &Operand,
    branch_count: usize,
    pick: &dyn Fn(&Value) -> Result<usize, Error>,
    evaluate_branch: &dyn Fn(&mut Engine, usize) -> Outcome,
) -> Outcome {
    let branch = |engine: &mut Engine, number: usize| match evaluate_branch(engine, number)? {
        Operand::Missing => Ok(0.0.into()),
        result => Ok(result),
    };
    let selectors = match selector {
        Operand::Array(array) if array.shape.cells() > 1 => array,
        _ => return branch(engine, pick(selector.value_at(0, 0))?),
    };

    let mut branches = Vec::new();
    for number in 0..branch_count {
        let result = branch(engine, number)?;
        branches.push(engine.dereference(result)?);
    }
    let full = branches.iter().map(Operand::shape).fold(selectors.shape, Shape::broadcast);
    let element = |row, col| Ok(branches[pick(selectors.broadcast(row, col))?].value_at(row, col).clone());
    if let Some(sparse) = selectors.sparse()
        && full.has_size_of(selectors.shape)
        && let Ok(Operand::Value(usual)) = pick(&sparse.usual).map(|number| &branches[number])
    {
        return engine.build_sparse(selectors.shape, sparse, usual.clone(), |_, row| element(row, 0));
    }

    // Below the data, only the branches that are picked there can make the rows differ.
    let picked_last = selectors.last_row().iter().flat_map(pick).map(|number| branches[number].shape());
    let shape = picked_last.chain([selectors.shape]).fold(Shape { stored_rows: 1, ..full }, Shape::broadcast);
    engine.build_array(shape, |_, row, col| element(row, col))
}

/// Evaluates `then` where the condition holds, and `otherwise` elsewhere.
fn either(
    engine: &mut Engine,
    condition: &Operand,
    then: &Expr,
    scope: &Scope,
    otherwise: &dyn Fn(&mut Engine) -> Outcome,
) -> Outcome {
    select(engine, condition, 2, &|value| value.to_bool().map(usize::from), &|engine, number| {
        if number == 1 { engine.evaluate(then, scope) } else { otherwise(engine) }
    })
}

fn if_then_else(engine: &mut Engine, args: &[Expr], scope: &Scope) -> Outcome {
    let condition = engine.evaluate_to_values(&args[0], scope)?;
    either(engine, &condition, &args[1], scope, &|engine| match args.get(2) {
        Some(otherwise) => engine.evaluate(otherwise, scope),
        None => Ok(false.into()),
    })
}

fn ifs(engine: &mut Engine, args: &[Expr], scope: &Scope) -> Outcome {
    let [condition, then, rest @ ..] = args else {
        return Err(Error::NOT_AVAILABLE.because(Cause::NoCaseMatches).into());
    };
    let condition = engine.evaluate_to_values(condition, scope)?;
    either(engine, &condition, then, scope, &|engine| engine.nested(|engine| ifs(engine, rest, scope)))
}

fn switch(engine: &mut Engine, args: &[Expr], scope: &Scope) -> Outcome {
    let subject = engine.evaluate_to_values(&args[0], scope)?;
    switch_cases(engine, &subject, &args[1..], scope)
}

fn switch_cases(engine: &mut Engine, subject: &Operand, cases: &[Expr], scope: &Scope) -> Outcome {
    match cases {
        [] => Err(Error::NOT_AVAILABLE.because(Cause::NoCaseMatches).into()),
        [default] => engine.evaluate(default, scope),
        [case, then, rest @ ..] => {
            let case = engine.evaluate_to_values(case, scope)?;
            let is_equal = engine.apply_operator(Operator::Compare(Comparison::Equal), subject, &case)?;
            either(engine, &is_equal, then, scope, &|engine| {
                engine.nested(|engine| switch_cases(engine, subject, rest, scope))
            })
        }
    }
}

fn choose(engine: &mut Engine, args: &[Expr], scope: &Scope) -> Outcome {
    let selector = engine.evaluate_to_values(&args[0], scope)?;
    let choices = &args[1..];
    let year = engine.year;
    let pick = |value: &Value| {
        let position = number::snap_to_integer(value.to_number(year)?) as usize;
        position.checked_sub(1).filter(|index| *index < choices.len()).ok_or(Error::VALUE)
    };
    select(engine, &selector, choices.len(), &pick, &|engine, number| {
        engine.evaluate(&choices[number], scope)
    })
}

fn replace_errors(
    engine: &mut Engine,
    args: &[Expr],
    scope: &Scope,
    is_replaced: fn(&Value) -> bool,
) -> Outcome {
    let values = engine.evaluate_to_values(&args[0], scope)?;
    select(engine, &values, 2, &|value| Ok(usize::from(is_replaced(value))), &|engine, number| match (
        number,
        args.get(1),
    ) {
        (0, _) => Ok(values.clone()),
        (_, Some(fallback)) => engine.evaluate_to_values(fallback, scope),
        (_, None) => Ok("".into()),
    })
}

#[derive(Default)]
struct Tally {
    true_values: usize,
    false_values: usize,
}

/// Counts the logical values and numbers in all arguments. Fails if there are none.
fn tally(call: &mut Call<'_>) -> Outcome<Tally> {
    let mut tally = Tally::default();
    let mut add = |value: bool, times: usize| {
        if value { tally.true_values += times } else { tally.false_values += times }
    };
    for arg in call.args {
        match arg {
            Operand::Missing => add(false, 1),
            Operand::Value(Value::Empty) => {}
            Operand::Value(text @ Value::Text(_)) if text.to_bool().is_err() => {}
            Operand::Value(value) => add(value.to_bool()?, 1),
            _ => {
                for (value, times) in call.engine.array(arg)?.runs() {
                    if !matches!(value, Value::Empty | Value::Text(_)) {
                        add(value.to_bool()?, times);
                    }
                }
            }
        }
    }
    if tally.true_values + tally.false_values == 0 { Err(Error::VALUE.into()) } else { Ok(tally) }
}
