//! Shows numbers as fractions: `# ?/?` shows 2.5 as `2 1/2`.

use super::code::Part;

/// Maximum number of digits in a denominator.
const DIGITS_MAX: usize = 4;

/// Returns the absolute value of a number as text. The flag is true if it is shown as zero.
pub(super) fn show(parts: &[Part], slash: usize, size: f64) -> (String, bool) {
    let is_digit = |part: &&Part| matches!(part, Part::Digit(_));
    let (before, after) = (&parts[..slash], &parts[slash + 1..]);
    let numerator = before.iter().rev().take_while(is_digit).count();
    let has_whole = before[..slash - numerator].iter().any(|part| is_digit(&part));
    let denominator_parts =
        after.iter().take_while(|part| fixed_digit(part).is_some() || is_digit(part)).count();
    let fixed: String = after[..denominator_parts].iter().filter_map(fixed_digit).collect();
    let (whole, rest) = if has_whole { (size.trunc(), size.fract()) } else { (0.0, size) };
    let (mut over, under) = match fixed.parse::<u32>() {
        Ok(under) if under > 0 => ((rest * f64::from(under)).round(), f64::from(under)),
        _ => nearest(rest, 10_u32.pow(denominator_parts.clamp(1, DIGITS_MAX) as u32) - 1),
    };
    let mut whole = whole;
    if has_whole && over == under {
        (whole, over) = (whole + 1.0, 0.0);
    }
    let mut out = String::new();
    for text in before.iter().take_while(|part| !is_digit(part)).filter_map(text) {
        out.push_str(text);
    }
    if whole > 0.0 || has_whole && (over == 0.0 || before[..slash - numerator].contains(&Part::Digit('0'))) {
        out.push_str(&whole.to_string());
    }
    // A `?` keeps the room of a missing digit, so that the slashes of a column stand below each other.
    let room = |parts: &[Part]| parts.iter().filter(|part| **part == Part::Digit('?')).count();
    let (left, right) = (room(&before[slash - numerator..]), room(&after[..denominator_parts]));
    let fraction = format!("{}{over:>left$}/{under:<right$}", if has_whole { " " } else { "" });
    if over > 0.0 || !has_whole {
        out.push_str(&fraction);
    } else if left > 0 {
        out.push_str(&" ".repeat(fraction.len()));
    }
    for text in after[denominator_parts..].iter().filter_map(text) {
        out.push_str(text);
    }
    (out, whole == 0.0 && over == 0.0)
}

/// Returns a digit of a denominator that is part of the format, as in `# ?/8`.
fn fixed_digit(part: &Part) -> Option<&str> {
    match part {
        Part::Text(text) if text.bytes().all(|letter| letter.is_ascii_digit()) => Some(text),
        Part::Digit('0') => Some("0"),
        _ => None,
    }
}

fn text(part: &Part) -> Option<&str> {
    if let Part::Text(text) | Part::Symbol(text) = part { Some(text) } else { None }
}

/// Returns the nearest fraction with a denominator up to `most`.
fn nearest(number: f64, most: u32) -> (f64, f64) {
    let fractions = (1..=most).map(|under| {
        let under = f64::from(under);
        ((number * under).round(), under)
    });
    let error = |(over, under): &(f64, f64)| (number - over / under).abs();
    // Of equally good fractions, the first one is the shortest.
    fractions.min_by(|one, other| error(one).total_cmp(&error(other))).unwrap_or((0.0, 1.0))
}
