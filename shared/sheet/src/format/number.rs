//! Formats a number using digit placeholders.

use super::code::FormatToken;
use super::decimal::{Decimal, push_digits};
use crate::locale::Locale;

/// The digit layout of a format.
struct DigitLayout {
    /// Number of digits before the decimal point.
    whole: usize,
    /// Number of digits after the decimal point.
    after: usize,
    /// Number of digits in the exponent, or `None` if there is no exponent.
    exponent: Option<usize>,
    /// Whether thousands separators are used.
    grouped: bool,
    /// Power-of-ten scale: percent signs multiply the number, and trailing commas divide it.
    shift: i32,
}

impl DigitLayout {
    fn from_parts(parts: &[FormatToken]) -> DigitLayout {
        let mut places = DigitLayout { whole: 0, after: 0, exponent: None, grouped: false, shift: 0 };
        let (mut after_point, mut commas) = (false, 0);
        for part in parts {
            match part {
                FormatToken::Digit(_) => {
                    places.grouped |=
                        commas > 0 && !after_point && places.whole > 0 && places.exponent.is_none();
                    commas = 0;
                    match (&mut places.exponent, after_point) {
                        (Some(digits), _) => *digits += 1,
                        (None, true) => places.after += 1,
                        (None, false) => places.whole += 1,
                    }
                }
                FormatToken::Comma if places.whole + places.after > 0 => commas += 1,
                FormatToken::Point => {
                    places.shift -= 3 * commas;
                    (after_point, commas) = (true, 0);
                }
                FormatToken::Percent => places.shift += 2,
                FormatToken::Exponent { .. } => places.exponent = Some(0),
                _ => {}
            }
        }
        places.shift -= 3 * commas;
        places
    }
}

/// Formats a number's absolute value. The returned flag is true if the number is displayed as zero.
pub(super) fn format_digits(parts: &[FormatToken], size: f64, locale: &Locale) -> (String, bool) {
    let places = DigitLayout::from_parts(parts);
    let decimal = Decimal::for_display(size).shifted(places.shift);
    if let Some(slash) = parts.iter().position(|part| *part == FormatToken::Slash) {
        return super::fraction::format_fraction(parts, slash, size);
    }
    let (decimal, exponent) = match places.exponent {
        Some(_) => to_scientific(decimal, &places),
        None => (decimal.rounded(places.after as i32), 0),
    };
    let (whole, after) = decimal.split(places.after);
    let mut out = String::new();
    let (mut whole_at, mut after_at, mut after_point) = (0, 0, false);
    let mut after_exponent = false;
    for part in parts {
        match part {
            // The exponent was already written along with its sign.
            FormatToken::Digit(_) if after_exponent => {}
            FormatToken::Digit(digit) if !after_point => {
                let from_right = places.whole - 1 - whole_at;
                if whole_at == 0 && whole.len() > places.whole {
                    for at in (places.whole..whole.len()).rev() {
                        let value = Some(whole[whole.len() - 1 - at]);
                        push_integer_digit(&mut out, value, '0', at, &places, locale);
                    }
                }
                let value = whole.len().checked_sub(from_right + 1).map(|at| whole[at]);
                push_integer_digit(&mut out, value, *digit, from_right, &places, locale);
                whole_at += 1;
            }
            FormatToken::Digit(digit) => {
                let is_end = after[after_at..].iter().all(|digit| *digit == 0);
                match (is_end, digit) {
                    (true, '#') => {}
                    (true, '?') => out.push(' '),
                    _ => push_digits(&mut out, &after[after_at..=after_at]),
                }
                after_at += 1;
            }
            FormatToken::Point => {
                if places.whole == 0 {
                    push_digits(&mut out, &whole);
                }
                after_point = true;
                // `#.##` shows 5 without a point, as in LibreOffice. `0.##` shows `5.`, as in Excel.
                let is_required = |part: &FormatToken| matches!(part, FormatToken::Digit('0' | '?'));
                if after.iter().any(|digit| *digit != 0) || after.is_empty() || parts.iter().any(is_required)
                {
                    out.push(locale.decimal);
                }
            }
            FormatToken::Exponent { signed } => {
                out.push('E');
                match (exponent < 0, signed) {
                    (true, _) => out.push('-'),
                    (false, true) => out.push('+'),
                    (false, false) => {}
                }
                let digits = places.exponent.unwrap_or_default();
                out.push_str(&format!("{:0digits$}", exponent.abs()));
                after_exponent = true;
            }
            FormatToken::Percent => out.push('%'),
            FormatToken::Text(text) | FormatToken::Symbol(text) => out.push_str(text),
            FormatToken::General | FormatToken::Value => {
                Decimal::for_display(size).write(&mut out, locale.decimal)
            }
            // Commas were handled earlier. All other tokens appear only in dates.
            _ => {}
        }
    }
    (out, decimal.is_zero() && places.whole + places.after > 0)
}

/// Writes one integer digit, or its placeholder if the number is too short. `from_right` counts from the
/// decimal point.
fn push_integer_digit(
    out: &mut String,
    digit: Option<u8>,
    place: char,
    from_right: usize,
    places: &DigitLayout,
    locale: &Locale,
) {
    match (digit, place) {
        (Some(digit), _) => push_digits(out, &[digit]),
        (None, '0') => out.push('0'),
        (None, '?') => out.push(' '),
        (None, _) => return,
    }
    let ends_group = from_right == 3 || from_right > 3 && (from_right - 3).is_multiple_of(locale.group);
    if places.grouped && ends_group {
        out.push(if digit.is_none() && place == '?' { ' ' } else { locale.thousands });
    }
}

/// Returns the mantissa and exponent. If the format has several integer digits, as in `##0.0E+0`, the
/// exponent is a multiple of the number of integer digits.
fn to_scientific(decimal: Decimal, places: &DigitLayout) -> (Decimal, i32) {
    let step = places.whole.max(1) as i32;
    let mut exponent = decimal.exponent().div_euclid(step) * step;
    let mut mantissa = decimal.clone().shifted(-exponent).rounded(places.after as i32);
    if mantissa.exponent() >= step {
        exponent += step;
        mantissa = decimal.shifted(-exponent).rounded(places.after as i32);
    }
    (mantissa, exponent)
}
