//! The reasons for errors and surprising results, and their messages for both apps.
//!
//! The web app's build finds the messages in this file, so each must be on one line.

use serde::{Deserialize, Serialize};
use shared::messages::msgid;

/// A function's position in the registry.
pub(crate) type FunctionId = u16;

/// The reason for an error, or for a result that the user probably did not expect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Cause {
    NoIntersection,
    DivisionByZero,
    WrongType,
    TextIsNotNumber,
    TextIsNotCondition,
    InvalidRegex,
    DifferentSizes,
    MissingCell,
    UnknownName,
    OutOfRange,
    NotAvailable,
    NoCaseMatches,
    Entered,
    SpillBlocked,
    SpillBeyondSheet,
    EmptyArray,
    NestedArray,
    UncalledLambda,
    Syntax,
    Unsupported,
    Circular,
    Limit,
    Query,
    SecondFilterCondition,
    OmittedResult,
    IgnoredGroup,
    PivotSource,
    NoPivotTable,
    NoPivotResult,
    ArgumentCount(FunctionId),
    InvalidArgument(FunctionId),
    ArgumentOutOfRange(FunctionId),
    InvalidPosition(FunctionId),
    NotFound(FunctionId),
    NoResults(FunctionId),
}

impl Cause {
    /// Makes a general cause name the function that has failed.
    pub(crate) fn within(self, function: FunctionId) -> Cause {
        match self {
            Cause::WrongType => Cause::InvalidArgument(function),
            Cause::OutOfRange => Cause::ArgumentOutOfRange(function),
            Cause::MissingCell => Cause::InvalidPosition(function),
            Cause::NotAvailable => Cause::NotFound(function),
            Cause::EmptyArray => Cause::NoResults(function),
            Cause::Syntax => Cause::ArgumentCount(function),
            specific => specific,
        }
    }

    pub(crate) fn function(self) -> Option<FunctionId> {
        match self {
            Cause::ArgumentCount(function)
            | Cause::InvalidArgument(function)
            | Cause::ArgumentOutOfRange(function)
            | Cause::InvalidPosition(function)
            | Cause::NotFound(function)
            | Cause::NoResults(function) => Some(function),
            _ => None,
        }
    }

    /// Returns the English message. `decimal` is the user's decimal separator.
    pub(crate) fn message(self, decimal: char) -> &'static str {
        match self {
            Cause::Syntax | Cause::ArgumentCount(_) if decimal == ',' => {
                msgid("Invalid formula. Use a period for decimals (1.5) and commas between arguments")
            }
            Cause::NoIntersection => msgid("The ranges don’t intersect"),
            Cause::DivisionByZero => msgid("Division by zero"),
            Cause::WrongType => msgid("Wrong value type"),
            Cause::TextIsNotNumber => msgid("Expected a number, but found text"),
            Cause::TextIsNotCondition => msgid("Expected TRUE or FALSE, but found text"),
            Cause::InvalidRegex => msgid("The regular expression is invalid or unsupported"),
            Cause::DifferentSizes => msgid("The ranges have different sizes"),
            Cause::MissingCell => msgid("The referenced cell or sheet doesn’t exist"),
            Cause::UnknownName => msgid("Unknown function or named range"),
            Cause::OutOfRange => msgid("Number out of range"),
            Cause::NotAvailable => msgid("Value not available"),
            Cause::NoCaseMatches => msgid("None of the conditions is met"),
            Cause::Entered => msgid("The formula returns this error explicitly"),
            Cause::SpillBlocked => msgid("Not enough empty cells to expand the result"),
            Cause::SpillBeyondSheet => msgid("The result extends beyond the edge of the sheet"),
            Cause::EmptyArray => msgid("The result is empty"),
            Cause::NestedArray => msgid("The function must return a single value for each item"),
            Cause::UncalledLambda => msgid("The LAMBDA function is never called"),
            Cause::Syntax => msgid("Invalid formula"),
            Cause::Unsupported => msgid("This formula can’t be calculated"),
            Cause::Circular => msgid("Circular reference"),
            Cause::Limit => msgid("The calculation exceeded the time or memory limit"),
            Cause::Query => {
                msgid("QUERY isn’t supported. Use FILTER to select rows and GROUPBY to summarize")
            }
            Cause::SecondFilterCondition => {
                msgid("FILTER takes one condition. To combine two, multiply them: (A1:A9>0)*(B1:B9>0)")
            }
            Cause::OmittedResult => msgid("An omitted result of IF is 0. For a blank, use empty text"),
            Cause::IgnoredGroup => {
                msgid("REGEXEXTRACT returns the whole match. For its groups, add the argument 2")
            }
            Cause::PivotSource => msgid("A column of the pivot table’s data was deleted or moved away"),
            Cause::NoPivotTable => msgid("The cell isn’t part of a pivot table"),
            Cause::NoPivotResult => msgid("The pivot table doesn’t show this result"),
            Cause::ArgumentCount(_) => msgid("Wrong number of arguments for {function}"),
            Cause::InvalidArgument(_) => msgid("An argument of {function} is invalid"),
            Cause::ArgumentOutOfRange(_) => msgid("{function} has no result for these numbers"),
            Cause::InvalidPosition(_) => msgid("{function} refers to a cell outside the range or sheet"),
            Cause::NotFound(_) => msgid("{function} found no match"),
            Cause::NoResults(_) => msgid("{function} returned no results"),
        }
    }
}
