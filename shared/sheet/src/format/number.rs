//! Writes a number with the digits of a format.

use super::code::Part;
use super::decimal::{Decimal, push_digits};
use crate::locale::Locale;

/// Digits in a format.
struct Places {
    /// Number of digits before the point.
    whole: usize,
    /// Number of digits after the point.
    after: usize,
    /// Number of digits in the exponent, or `None` without an exponent.
    exponent: Option<usize>,
    /// True if thousands are separated.
    grouped: bool,
    /// Power of ten for the number: percent signs multiply it, and commas at the end divide it.
    shift: i32,
}

impl Places {
    fn of(parts: &[Part]) -> Places {
        let mut places = Places { whole: 0, after: 0, exponent: None, grouped: false, shift: 0 };
        let (mut after_point, mut commas) = (false, 0);
        for part in parts {
            match part {
                Part::Digit(_) => {
                    places.grouped |=
                        commas > 0 && !after_point && places.whole > 0 && places.exponent.is_none();
                    commas = 0;
                    match (&mut places.exponent, after_point) {
                        (Some(digits), _) => *digits += 1,
                        (None, true) => places.after += 1,
                        (None, false) => places.whole += 1,
                    }
                }
                Part::Comma if places.whole + places.after > 0 => commas += 1,
                Part::Point => {
                    places.shift -= 3 * commas;
                    (after_point, commas) = (true, 0);
                }
                Part::Percent => places.shift += 2,
                Part::Exponent { .. } => places.exponent = Some(0),
                _ => {}
            }
        }
        places.shift -= 3 * commas;
        places
    }
}

/// Returns the absolute value of a number as text. The flag is true if it shows only zeros.
pub(super) fn show(parts: &[Part], size: f64, locale: &Locale) -> (String, bool) {
    let places = Places::of(parts);
    let decimal = Decimal::shown(size).shifted(places.shift);
    if let Some(slash) = parts.iter().position(|part| *part == Part::Slash) {
        return super::fraction::show(parts, slash, size);
    }
    let (decimal, exponent) = match places.exponent {
        Some(_) => scientific(decimal, &places),
        None => (decimal.rounded(places.after as i32), 0),
    };
    let (whole, after) = decimal.split(places.after);
    let mut out = String::new();
    let (mut whole_at, mut after_at, mut after_point) = (0, 0, false);
    let mut after_exponent = false;
    for part in parts {
        match part {
            // The whole exponent was written together with its sign.
            Part::Digit(_) if after_exponent => {}
            Part::Digit(digit) if !after_point => {
                let from_right = places.whole - 1 - whole_at;
                if whole_at == 0 && whole.len() > places.whole {
                    for at in (places.whole..whole.len()).rev() {
                        push_whole(&mut out, Some(whole[whole.len() - 1 - at]), '0', at, &places, locale);
                    }
                }
                let value = whole.len().checked_sub(from_right + 1).map(|at| whole[at]);
                push_whole(&mut out, value, *digit, from_right, &places, locale);
                whole_at += 1;
            }
            Part::Digit(digit) => {
                let is_end = after[after_at..].iter().all(|digit| *digit == 0);
                match (is_end, digit) {
                    (true, '#') => {}
                    (true, '?') => out.push(' '),
                    _ => push_digits(&mut out, &after[after_at..=after_at]),
                }
                after_at += 1;
            }
            Part::Point => {
                if places.whole == 0 {
                    push_digits(&mut out, &whole);
                }
                after_point = true;
                // `#.##` shows 5 without a point, as in LibreOffice. `0.##` shows `5.`, as in Excel.
                let is_required = |part: &Part| matches!(part, Part::Digit('0' | '?'));
                if after.iter().any(|digit| *digit != 0) || after.is_empty() || parts.iter().any(is_required)
                {
                    out.push(locale.decimal);
                }
            }
            Part::Exponent { signed } => {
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
            Part::Percent => out.push('%'),
            Part::Text(text) | Part::Symbol(text) => out.push_str(text),
            Part::General | Part::Value => Decimal::shown(size).write(&mut out, locale.decimal),
            // Commas were counted before. All other parts appear only in dates.
            _ => {}
        }
    }
    (out, decimal.is_zero() && places.whole + places.after > 0)
}

/// Writes one digit before the point, or its placeholder if the number has fewer digits. `from_right` counts
/// from the point.
fn push_whole(
    out: &mut String,
    digit: Option<u8>,
    place: char,
    from_right: usize,
    places: &Places,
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

/// Returns mantissa and exponent. If there are several digits before the point (`##0.0E+0`), the exponent is
/// a multiple of their number.
fn scientific(decimal: Decimal, places: &Places) -> (Decimal, i32) {
    let step = places.whole.max(1) as i32;
    let mut exponent = decimal.exponent().div_euclid(step) * step;
    let mut mantissa = decimal.clone().shifted(-exponent).rounded(places.after as i32);
    if mantissa.exponent() >= step {
        exponent += step;
        mantissa = decimal.shifted(-exponent).rounded(places.after as i32);
    }
    (mantissa, exponent)
}
