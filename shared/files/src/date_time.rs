//! ISO 8601 dates, times and durations, as stored in files.

use rustidocs_sheet::{CellInput, InputContext};

/// Parses `2026-02-14`, `2026-02-14T12:30:00` or `PT02H30M00S` into a number with a format that shows every
/// component. Any other input is kept as text.
pub(super) fn read(text: String) -> CellInput {
    let (sign, length) = text.strip_prefix('-').map_or((1.0, &*text), |length| (-1.0, length));
    if let Some(days) = length.strip_prefix("PT").and_then(parse_duration) {
        return CellInput::Number(sign * days, Some("[hh]:mm:ss".to_owned()));
    }
    let plain = text.trim_end_matches('Z').replace('T', " ");
    match CellInput::parse(&plain, &InputContext::default()) {
        CellInput::Number(number, format) => CellInput::Number(number, format),
        _ => CellInput::Text(text),
    }
}

/// Parses hours, minutes and seconds, such as `02H30M00.5S`, into days.
fn parse_duration(text: &str) -> Option<f64> {
    let (mut seconds, mut rest) = (0.0, text);
    for (unit, length) in [('H', 3_600.0), ('M', 60.0), ('S', 1.0)] {
        if let Some((number, after)) = rest.split_once(unit) {
            seconds += number.replace(',', ".").parse::<f64>().ok()? * length;
            rest = after;
        }
    }
    (rest.is_empty() && seconds.is_finite()).then_some(seconds / 86_400.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_and_times_parse_to_serial_numbers() {
        let number = |text: &str| match read(text.to_owned()) {
            CellInput::Number(number, _) => number,
            other => panic!("{text}: {other:?}"),
        };
        assert_eq!(number("2026-02-14"), 46_067.0);
        assert_eq!(number("2026-02-14T12:00:00"), 46_067.5);
        assert_eq!(number("PT30H00M00S"), 1.25);
        assert_eq!(number("-PT06H00M00S"), -0.25);
        assert_eq!(read("PTA".into()), CellInput::Text("PTA".into()));
    }
}
