//! The number formats that menus offer, and formats with more or fewer decimals.

use serde::Serialize;
use ts_rs::TS;
use utoipa::ToSchema;

use super::code::Part;
use super::decimal::Decimal;
use super::{CODE_BYTES_MAX, NumberFormat, NumberKind, show};
use crate::locale::Locale;

/// A number format that menus offer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, TS, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum Choice {
    /// As short as possible.
    General,
    /// Two decimals, and groups of thousands.
    Number,
    /// An amount of the person's own currency.
    Currency,
    /// The same with negative amounts in brackets.
    Accounting,
    /// Percent with two decimals.
    Percent,
    /// A date, as it is written in the person's country.
    Date,
    /// Hours, minutes and seconds.
    Time,
    /// Date and time.
    DateTime,
    /// Hours that may exceed 24.
    Duration,
    /// Typed input stays a text.
    Text,
}

/// Most decimals that a person can choose, as in other spreadsheets.
const PLACES_MAX: usize = 30;

impl Choice {
    /// All choices, in the order of a menu.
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

    /// Returns the format, or `None` for numbers without one.
    pub fn code(self, locale: &Locale) -> Option<String> {
        Some(match self {
            Choice::General => return None,
            Choice::Number => "#,##0.00".to_owned(),
            Choice::Currency => amount("", "#,##0.00", locale),
            Choice::Accounting => {
                let [more, less, zero] =
                    ["#,##0.00", "#,##0.00", "\"-\""].map(|digits| amount("* ", digits, locale));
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

    /// Returns a value in this format.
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
        show(number, self.code(locale).as_deref(), locale).trim().to_owned()
    }

    /// Returns the choice that a format is closest to. `None` for a format that is in no menu.
    pub fn of(code: Option<&str>) -> Option<Choice> {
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
            NumberKind::DateTime => match (format.is_dated(), has_time) {
                ((true, _), true) => Choice::DateTime,
                ((true, _), false) => Choice::Date,
                ((false, true), _) => Choice::Duration,
                _ => Choice::Time,
            },
            NumberKind::General | NumberKind::Fraction => return None,
        })
    }
}

/// Returns digits with the currency at its place. `gap` fills the room beside the currency.
fn amount(gap: &str, digits: &str, locale: &Locale) -> String {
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

/// Returns a format with one decimal more, or one less. Without a format, it starts from the decimals that
/// the number shows. `None` if the format has no decimals to change.
pub fn with_decimals(code: Option<&str>, number: f64, more: bool) -> Option<String> {
    let general = code.is_none_or(|code| code.eq_ignore_ascii_case("general"));
    let Some(code) = code.filter(|_| !general) else {
        let places = Decimal::shown(number).places();
        let places = if more { places + 1 } else { places.checked_sub(1)? };
        let places = places.min(PLACES_MAX);
        return Some(if places == 0 { "0".to_owned() } else { format!("0.{}", "0".repeat(places)) });
    };
    let format = NumberFormat::parse(code);
    let has_slash = format.sections.iter().any(|section| section.parts.contains(&Part::Slash));
    if has_slash || format.number_kind() == NumberKind::DateTime {
        return None;
    }
    let mut changed = code.to_owned();
    for Digits { point, end } in digits(code).into_iter().rev() {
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

/// Positions in one section of a format.
#[derive(Debug, Default)]
struct Digits {
    /// Position of the decimal point.
    point: Option<usize>,
    /// Position after the last digit, except those of an exponent.
    end: Option<usize>,
}

fn digits(code: &str) -> Vec<Digits> {
    let mut sections = Vec::new();
    let (mut section, mut has_exponent) = (Digits::default(), false);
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
    fn menus_show_each_format_as_the_country_writes_it() {
        let examples = |name| Choice::ALL.map(|choice| choice.example(&Locale::named(name))).join(" | ");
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
            let locale = Locale::named(name);
            for choice in Choice::ALL {
                assert_eq!(Choice::of(choice.code(&locale).as_deref()), Some(choice), "{name}");
            }
        }
    }

    #[test]
    fn decimals_come_and_go_in_every_section() {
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
            assert_eq!(with_decimals(code, 1.25, true).as_deref(), more, "{code:?}");
            assert_eq!(with_decimals(code, 1.25, false).as_deref(), fewer, "{code:?}");
        }
    }
}
