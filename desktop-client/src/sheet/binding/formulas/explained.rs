//! Errors of formulas, in words for the person.

use crate::i18n::tr;

/// The sentence for an error such as `#DIV/0!`. `None` if this version does not know the error. `decimal` is
/// the decimal sign of the person.
pub(crate) fn explained(error: &str, decimal: char) -> Option<&'static str> {
    Some(match error {
        "#ERROR!" if decimal == ',' => {
            tr("This formula cannot be read. Write 1.5 for 1,5, and commas between values")
        }
        "#ERROR!" => tr("This formula cannot be read"),
        "#DIV/0!" => tr("Something is divided by zero"),
        "#NAME?" => tr("A name or function is not known"),
        "#REF!" => tr("It refers to a cell or sheet that is not there"),
        "#VALUE!" => tr("A value is of the wrong kind"),
        "#NUM!" => tr("A number is out of range"),
        "#N/A" => tr("A value is not available"),
        "#NULL!" => tr("Two ranges have no cell in common"),
        "#CIRC!" => tr("It refers to itself"),
        "#SPILL!" => tr("There is no room for all values"),
        "#CALC!" | "#N/IMPL!" => tr("This cannot be computed"),
        "#LIMIT!" => tr("It takes too much time or memory"),
        _ => return None,
    })
}
