//! Formats numbers as fractions: `# ?/?` shows 2.5 as `2 1/2`.

use super::code::FormatToken;

/// Maximum number of digits in a denominator.
const DIGITS_MAX: usize = 4;

/// Formats a number's absolute value. The returned flag is true if the number is displayed as zero.
pub(super) fn format_fraction(parts: &[FormatToken], slash: usize, size: f64) -> (String, bool) {
    let is_digit = |part: &&FormatToken| matches!(part, FormatToken::Digit(_));
    let (before, after) = (&parts[..slash], &parts[slash + 1..]);
    let numerator = before.iter().rev().take_while(is_digit).count();
    let has_whole = before[..slash - numerator].iter().any(|part| is_digit(&part));
    let denominator_parts =
        after.iter().take_while(|part| fixed_digit(part).is_some() || is_digit(part)).count();
    let fixed: String = after[..denominator_parts].iter().filter_map(fixed_digit).collect();
    let (mut whole, rest) = if has_whole { (size.trunc(), size.fract()) } else { (0.0, size) };
    let (mut over, under) = match fixed.parse::<u32>() {
        Ok(under) if under > 0 => ((rest * f64::from(under)).round(), f64::from(under)),
        _ => nearest_fraction(rest, 10_u32.pow(denominator_parts.clamp(1, DIGITS_MAX) as u32) - 1),
    };
    if has_whole && over == under {
        (whole, over) = (whole + 1.0, 0.0);
    }
    let mut out: String = before.iter().take_while(|part| !is_digit(part)).filter_map(text).collect();
    if whole > 0.0
        || has_whole && (over == 0.0 || before[..slash - numerator].contains(&FormatToken::Digit('0')))
    {
        out.push_str(&whole.to_string());
    }
    // A `?` adds padding in place of a missing digit, so that the slashes in a column line up.
    let room = |parts: &[FormatToken]| parts.iter().filter(|part| **part == FormatToken::Digit('?')).count();
    let (left, right) = (room(&before[slash - numerator..]), room(&after[..denominator_parts]));
    let fraction = format!("{}{over:>left$}/{under:<right$}", if has_whole { " " } else { "" });
    if over > 0.0 || !has_whole {
        out.push_str(&fraction);
    } else if left > 0 {
        out.push_str(&" ".repeat(fraction.len()));
    }
    out.extend(after[denominator_parts..].iter().filter_map(text));
    (out, whole == 0.0 && over == 0.0)
}

/// Returns a digit of a fixed denominator, as in `# ?/8`.
fn fixed_digit(part: &FormatToken) -> Option<&str> {
    match part {
        FormatToken::Text(text) if text.bytes().all(|letter| letter.is_ascii_digit()) => Some(text),
        FormatToken::Digit('0') => Some("0"),
        _ => None,
    }
}

fn text(part: &FormatToken) -> Option<&str> {
    if let FormatToken::Text(text) | FormatToken::Symbol(text) = part { Some(text) } else { None }
}

/// Returns the nearest fraction whose denominator does not exceed `most`.
fn nearest_fraction(number: f64, most: u32) -> (f64, f64) {
    let fractions = (1..=most).map(|under| {
        let under = f64::from(under);
        ((number * under).round(), under)
    });
    let error = |(over, under): &(f64, f64)| (number - over / under).abs();
    // If several fractions are equally close, pick the first, which is the simplest.
    fractions.min_by(|one, other| error(one).total_cmp(&error(other))).unwrap_or((0.0, 1.0))
}
