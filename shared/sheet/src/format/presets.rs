//! Number format presets for menus, and helpers for changing the number of decimal places.

use serde::Serialize;
use ts_rs::TS;
use utoipa::ToSchema;

use super::code::FormatToken;
use super::decimal::Decimal;
use super::{CODE_BYTES_MAX, NumberFormat, NumberKind, format_value};
use crate::locale::Locale;

/// A number format offered in menus.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, TS, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Choice {
    /// The shortest representation.
    General,
    /// Two decimal places with thousands separators.
    Number,
    /// The user's local currency.
    Currency,
    /// Currency with negative amounts in parentheses.
    Accounting,
    /// A percentage with two decimal places.
    Percent,
    /// A date in the user's locale.
    Date,
    /// Hours, minutes and seconds.
    Time,
    /// Date and time.
    DateTime,
    /// A duration, which can exceed 24 hours.
    Duration,
    /// Input is kept as text.
    Text,
}

/// Maximum number of decimal places that a user can choose. The limit matches other spreadsheet apps.
const PLACES_MAX: usize = 30;

impl Choice {
    /// All presets, in menu order.
    pub const ALL: [Choice; 10] = [
        Choice::General,
        Choice::Number,
        Choice::Currency,
        Choice::Accounting,
        Choice::Percent,
        Choice::Date,
        Choice::Time,
        Choice::DateTime,
        Choice::Duration,
        Choice::Text,
    ];

    /// Returns the format code, or `None` for General.
    pub fn code(self, locale: &Locale) -> Option<String> {
        Some(match self {
            Choice::General => return None,
            Choice::Number => "#,##0.00".to_owned(),
            Choice::Currency => currency_pattern("", "#,##0.00", locale),
            Choice::Accounting => {
                let [more, less, zero] =
                    ["#,##0.00", "#,##0.00", "\"-\""].map(|digits| currency_pattern("* ", digits, locale));
                format!("_({more}_);_(({less});_({zero}_)")
            }
            Choice::Percent => "0.00%".to_owned(),
            Choice::Date => locale.date_format(),
            Choice::Time => "hh:mm:ss".to_owned(),
            Choice::DateTime => format!("{} hh:mm:ss", locale.date_format()),
            Choice::Duration => "[h]:mm:ss".to_owned(),
            Choice::Text => "@".to_owned(),
        })
    }

    /// Returns a sample value in this format.
    pub fn example(self, locale: &Locale) -> String {
        let number = match self {
            Choice::General | Choice::Number | Choice::Currency => 1234.5,
            Choice::Accounting => -1234.5,
            Choice::Percent => 0.125,
            Choice::Duration => 1.5625,
            // 30 September 2026, 15:45.
            Choice::Date | Choice::Time | Choice::DateTime => 46_295.656_25,
            Choice::Text => return "Abc".to_owned(),
        };
        format_value(number, self.code(locale).as_deref(), locale).trim().to_owned()
    }

    /// Returns the preset that best matches a format, or `None` for a custom format.
    pub fn from_code(code: Option<&str>) -> Option<Choice> {
        let Some(code) = code else { return Some(Choice::General) };
        let format = NumberFormat::parse(code);
        let has_time = format.sections.first().is_some_and(|section| section.detail().time > 0);
        Some(match format.number_kind() {
            NumberKind::General if code.eq_ignore_ascii_case("general") => Choice::General,
            NumberKind::Number => Choice::Number,
            NumberKind::Currency if code.contains('*') => Choice::Accounting,
            NumberKind::Currency => Choice::Currency,
            NumberKind::Percent => Choice::Percent,
            NumberKind::Text => Choice::Text,
            NumberKind::DateTime => match (format.date_and_duration_flags(), has_time) {
                ((true, _), true) => Choice::DateTime,
                ((true, _), false) => Choice::Date,
                ((false, true), _) => Choice::Duration,
                _ => Choice::Time,
            },
            NumberKind::General | NumberKind::Fraction => return None,
        })
    }
}

/// Adds the currency symbol to a digit pattern. `gap` is the padding next to the symbol.
fn currency_pattern(gap: &str, digits: &str, locale: &Locale) -> String {
    let symbol = match locale.currency {
        "$" => "$".to_owned(),
        symbol => format!("[${symbol}]"),
    };
    let space = if locale.currency_spaced { " " } else { "" };
    match (locale.currency_first, gap) {
        (true, "") => format!("{symbol}{space}{digits}"),
        (true, gap) => format!("{symbol}{gap}{digits}"),
        (false, gap) => format!("{gap}{digits}{space}{symbol}"),
    }
}

/// Returns the format with one decimal place added or removed. If there is no format, the number's displayed
/// decimal places are the starting point. Returns `None` if the format has no decimal places to change.
pub fn adjust_decimal_places(code: Option<&str>, number: f64, more: bool) -> Option<String> {
    let general = code.is_none_or(|code| code.eq_ignore_ascii_case("general"));
    let Some(code) = code.filter(|_| !general) else {
        let places = Decimal::for_display(number).decimal_places();
        let places = if more { places + 1 } else { places.checked_sub(1)? };
        let places = places.min(PLACES_MAX);
        return Some(if places == 0 { "0".to_owned() } else { format!("0.{}", "0".repeat(places)) });
    };
    let format = NumberFormat::parse(code);
    let has_slash = format.sections.iter().any(|section| section.parts.contains(&FormatToken::Slash));
    if has_slash || format.number_kind() == NumberKind::DateTime {
        return None;
    }
    let mut changed = code.to_owned();
    for DigitOffsets { point, end } in digit_offsets(code).into_iter().rev() {
        let Some(end) = end else { continue };
        let places = point.filter(|point| *point < end).map_or(0, |point| end - point - 1);
        match (more, places) {
            (true, 0) => changed.insert_str(end, ".0"),
            (true, 1..PLACES_MAX) => changed.insert(end, '0'),
            (false, 1) => changed.replace_range(end - 2..end, ""),
            (false, 2..) => changed.replace_range(end - 1..end, ""),
            _ => {}
        }
    }
    (changed != code && changed.len() <= CODE_BYTES_MAX).then_some(changed)
}

/// Offsets within one format section.
#[derive(Debug, Default)]
struct DigitOffsets {
    /// Position of the decimal point.
    point: Option<usize>,
    /// Position after the last digit, excluding the exponent.
    end: Option<usize>,
}

fn digit_offsets(code: &str) -> Vec<DigitOffsets> {
    let mut sections = Vec::new();
    let (mut section, mut has_exponent) = (DigitOffsets::default(), false);
    let mut rest = code.char_indices();
    while let Some((at, letter)) = rest.next() {
        match letter {
            ';' => {
                sections.push(std::mem::take(&mut section));
                has_exponent = false;
            }
            '"' => drop(rest.by_ref().find(|(_, letter)| *letter == '"')),
            '[' => drop(rest.by_ref().find(|(_, letter)| *letter == ']')),
            '\\' | '_' | '*' => drop(rest.next()),
            'E' | 'e' => has_exponent = true,
            '.' if !has_exponent => section.point = Some(at),
            '0' | '#' | '?' if !has_exponent => section.end = Some(at + 1),
            _ => {}
        }
    }
    sections.push(section);
    sections
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn preset_examples_follow_the_locale() {
        let examples = |name| Choice::ALL.map(|choice| choice.example(&Locale::from_name(name))).join(" | ");
        assert_eq!(
            examples("en_US"),
            "1234.5 | 1,234.50 | $1,234.50 | ($1,234.50) | 12.50% | 09/30/2026 | 15:45:00 | 09/30/2026 15:45:00 \
             | 37:30:00 | Abc"
        );
        assert_eq!(
            examples("es_ES"),
            "1234,5 | 1.234,50 | 1.234,50 € | (1.234,50 €) | 12,50% | 30/09/2026 | 15:45:00 | 30/09/2026 15:45:00 \
             | 37:30:00 | Abc"
        );
        for name in ["en_US", "es_ES", "de_CH", "ja_JP"] {
            let locale = Locale::from_name(name);
            for choice in Choice::ALL {
                assert_eq!(Choice::from_code(choice.code(&locale).as_deref()), Some(choice), "{name}");
            }
        }
    }

    #[test]
    fn changing_decimal_places_updates_every_format_section() {
        for (code, more, fewer) in [
            (None, Some("0.000"), Some("0.0")),
            (Some("0"), Some("0.0"), None),
            (Some("#,##0.00"), Some("#,##0.000"), Some("#,##0.0")),
            (Some("0.0%"), Some("0.00%"), Some("0%")),
            (Some("0.00E+00"), Some("0.000E+00"), Some("0.0E+00")),
            (Some("$#,##0;[Red]-$#,##0"), Some("$#,##0.0;[Red]-$#,##0.0"), None),
            (Some("0.0\" 0.0 m\";\"-\""), Some("0.00\" 0.0 m\";\"-\""), Some("0\" 0.0 m\";\"-\"")),
            (Some("yyyy-mm-dd"), None, None),
            (Some("@"), None, None),
        ] {
            assert_eq!(adjust_decimal_places(code, 1.25, true).as_deref(), more, "{code:?}");
            assert_eq!(adjust_decimal_places(code, 1.25, false).as_deref(), fewer, "{code:?}");
        }
    }
}
