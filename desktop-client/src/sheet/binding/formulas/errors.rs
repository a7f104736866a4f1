//! User-facing explanations of formula errors.

use crate::i18n::tr;

/// Returns an explanation of an error such as `#DIV/0!`, or `None` if the error is not recognized. `decimal`
/// is the user's decimal separator.
pub(crate) fn explain_error(error: &str, decimal: char) -> Option<&'static str> {
    Some(match error {
        "#ERROR!" if decimal == ',' => {
            tr("Invalid formula. Use a period for decimals (1.5) and commas between arguments")
        }
        "#ERROR!" => tr("Invalid formula"),
        "#DIV/0!" => tr("Division by zero"),
        "#NAME?" => tr("Unknown function or named range"),
        "#REF!" => tr("The referenced cell or sheet doesn’t exist"),
        "#VALUE!" => tr("Wrong value type"),
        "#NUM!" => tr("Number out of range"),
        "#N/A" => tr("Value not available"),
        "#NULL!" => tr("The ranges don’t intersect"),
        "#CIRC!" => tr("Circular reference"),
        "#SPILL!" => tr("Not enough empty cells to expand the result"),
        "#CALC!" | "#N/IMPL!" => tr("This formula can’t be calculated"),
        "#LIMIT!" => tr("The calculation exceeded the time or memory limit"),
        _ => return None,
    })
}
