//! Evaluates one formula.
//!
//! # Layout
//!
//! - `expression`: walks the syntax tree.
//! - `operand`: intermediate results, and how they become values and arrays.
//! - `operators`: arithmetic, comparison and the operators on references.
//! - `compact`: conditions on long columns, without visiting each row.
//! - `dispatch`: calls a function, and repeats the call over arrays. `call`: the function's arguments.
//! - `frame`: the running formula's budget. `cache`: results that formulas share.

mod cache;
mod call;
mod compact;
mod dispatch;
mod expression;
mod frame;
mod operand;
mod operators;

use std::sync::Arc;

pub(crate) use cache::{Cache, CacheKey, RunningTotal, Skipped, SkippedRows};
pub(crate) use call::Call;
pub(crate) use frame::Frame;
pub(crate) use operand::{Closure, Operand, OperandArray};

use crate::value::Error;

/// The reason why an evaluation ended without a result.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Stop {
    Error(Error),
    /// Other cells must be calculated first, and too many formulas are already waiting.
    Suspended,
    /// The workbook as a whole is too expensive, or the calculation was canceled.
    Interrupted,
}

pub(crate) type Outcome<T = Operand> = Result<T, Stop>;

impl From<Error> for Stop {
    fn from(error: Error) -> Stop {
        Stop::Error(error)
    }
}

/// Turns an ordinary error into a value, which functions such as `IFERROR` can inspect. Everything else keeps
/// propagating, which is why no function can hide `#LIMIT!` or `#CIRC!`.
pub(crate) fn catch<T: From<Error>>(outcome: Outcome<T>) -> Outcome<T> {
    match outcome {
        Err(Stop::Error(error)) if !error.is_fatal() => Ok(error.into()),
        other => other,
    }
}

/// The variables that an expression can see, as a list that starts with the most recent one.
#[derive(Clone, Default)]
pub(crate) struct Scope(Option<Arc<(Operand, Scope)>>);

impl Scope {
    fn with(self, value: Operand) -> Scope {
        Scope(Some(Arc::new((value, self))))
    }

    fn get(&self, distance: usize) -> Option<&Operand> {
        let mut bindings = std::iter::successors(self.0.as_deref(), |(_, outer)| outer.0.as_deref());
        bindings.nth(distance).map(|(value, _)| value)
    }
}
