//! Calls ironcalc for the financial, statistical and engineering functions.
//!
//! The library cannot be interrupted, and its cost can only be estimated. The caller must therefore be
//! prepared to end the process.

mod bounds;

use std::sync::Arc;

use rustidocs_sheet::formula::functions::{self as catalog, FunctionTrait, ParameterKind};

use super::definition::{Body, Function, MANY};
use crate::eval::{Call, Operand, Outcome};
use crate::ironcalc::Arguments;
use crate::syntax::{Returns, Scalars};
use crate::value::number::snap_to_integer;
use crate::value::{Error, Value};

const STEPS_PER_CALL: usize = 200;
const STEPS_PER_CELL: usize = 10;

/// Returns a definition for every function in the catalog.
pub(super) fn functions() -> impl Iterator<Item = Function> {
    catalog::FUNCTIONS.iter().map(|entry| {
        // The library checks the number of arguments, but not always the minimum.
        let required = entry.parameters.iter().filter(|name| !name.starts_with(['[', '…'])).count();
        let returns_array = catalog::has_trait(entry.name, FunctionTrait::Array);
        Function::new(entry.name, required..=MANY, Body::Library, Scalars::AsInCatalog)
            .returning(if returns_array { Returns::Array } else { Returns::Value })
    })
}

/// Calls the library's function with this uppercase name.
pub(crate) fn call(name: &'static str, call: &mut Call<'_>) -> Outcome {
    call.engine.frame.charge(STEPS_PER_CALL)?;
    bounds::check(name, call)?;
    let mut arguments = Arguments::new();
    for (position, arg) in call.args.iter().enumerate() {
        match arg {
            Operand::Missing => arguments.push_missing(),
            Operand::Value(value) => arguments.push_value(&convert(name, position, value, call)?)?,
            _ => {
                for array in call.engine.arrays(arg)? {
                    let is_empty_below = array.last_row().iter().all(Value::is_empty);
                    let copied = if is_empty_below { array.stored().len() } else { array.shape.cells() };
                    call.engine
                        .frame
                        .charge(copied.saturating_mul(STEPS_PER_CELL) + array.shape.cells() / 4)?;
                    call.engine.frame.allocate(copied * Arguments::CELL_BYTES)?;
                    arguments.push_array(&array, copied)?;
                }
            }
        }
    }

    let result = call.engine.library.evaluate(name, arguments).ok_or(Error::NUMBER)?;
    match result.stored() {
        // A complex number that is not finite is written like "infNaNi".
        [Value::Text(text)] if name.starts_with("IM") && text.contains(['n', 'N']) => {
            Err(Error::NUMBER.into())
        }
        [value] => Ok(value.checked()?.clone().into()),
        _ => {
            call.engine.frame.allocate(result.bytes)?;
            call.engine.frame.charge(result.shape.cells() * STEPS_PER_CELL)?;
            Ok(Operand::Array(Arc::new(result)))
        }
    }
}

/// Applies our rules for coercion, so that the library never applies its own.
fn convert(name: &str, position: usize, value: &Value, call: &Call<'_>) -> Result<Value, Error> {
    Ok(match (catalog::parameter(name, position), value) {
        (ParameterKind::Text, _) => Value::Text(value.to_text()?),
        // The library truncates, so 0.57*100 would count as 56.
        (_, Value::Number(number)) => snap_to_integer(*number).into(),
        (_, Value::Text(_)) => call.engine.number(value).map_or_else(|_| value.clone(), Value::from),
        _ => value.clone(),
    })
}
