//! Spreadsheet number formats, such as `#,##0.00` or `dd.mm.yyyy` (ECMA-376, part 1, 18.8.31), which control
//! how a cell displays a number.
//!
//! Each client uses its own [`Locale`]: `#,##0.00` displays as `1.234,50` in Germany.
//!
//! # Layout
//!
//! - `code`: parses format codes. `number`, `fraction`, `time`: apply a format to a number.
//! - [`presets`]: menu presets and helpers for changing the number of decimal places.
//! - `decimal`: decimal digits and rounding. `calendar`: date and time serial numbers.

pub(super) mod calendar;
mod code;
mod decimal;
mod fraction;
mod number;
pub mod presets;
mod time;

pub use calendar::month_starts;

use code::{FormatSection, FormatToken};
use decimal::Decimal;

use super::locale::Locale;

/// Maximum length of a format code, in bytes.
const CODE_BYTES_MAX: usize = 200;

/// A parsed number format.
#[derive(Debug, Clone, PartialEq)]
pub struct NumberFormat {
    sections: Vec<FormatSection>,
}

/// The category of a number format.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NumberKind {
    /// The default format, which displays a number in its shortest form.
    General,
    /// Plain numbers.
    Number,
    /// Currency amounts.
    Currency,
    /// Percentages.
    Percent,
    /// Fractions, such as `1 3/4`.
    Fraction,
    /// Dates, times and durations.
    DateTime,
    /// Text: input is kept as typed.
    Text,
}

/// Formats a number for display in a cell. Falls back to the shortest representation if the format is missing
/// or has no placeholder for the number.
pub fn format_value(number: f64, format: Option<&str>, locale: &Locale) -> String {
    let format = format.and_then(NumberFormat::try_parse);
    format.map_or_else(|| format_general(number, locale), |format| format.format(number, locale))
}

/// Formats a plain number to fit within a maximum number of characters (`letters`), dropping decimal places
/// or using scientific notation if needed. Returns `None` if the number still does not fit.
pub fn fit_to_width(number: f64, letters: usize, locale: &Locale) -> Option<String> {
    let decimal = Decimal::for_display(number);
    let usual = (0..=decimal.decimal_places()).rev().map(|places| decimal.clone().rounded(places as i32));
    // 0.00001 must not be shown as 0.
    let usual = usual.filter(|rounded| !rounded.is_zero() || decimal.is_zero());
    let usual = usual.map(|rounded| format_signed(number, &rounded, locale.decimal));
    let powers = ["0.####E+00", "0.###E+00", "0.##E+00", "0.#E+00", "0E+00"];
    let powers = powers.into_iter().map(|format| format_value(number, Some(format), locale));
    // These formats keep the separator even if no digit follows it.
    let powers = powers.map(|text| text.replace(&format!("{}E", locale.decimal), "E"));
    usual.chain(powers).find(|text| text.chars().count() <= letters)
}

/// Formats a number for export, with the fewest digits that round-trip.
pub fn format_exact(number: f64) -> String {
    // The standard library writes the same digits much faster, but never uses scientific notation.
    match (1e-5..1e15).contains(&number.abs()) {
        true if number.fract() == 0.0 => (number as i64).to_string(),
        true => number.to_string(),
        false => format_signed(number, &Decimal::exact(number), '.'),
    }
}

/// Formats a computed number for export. Only 15 digits are kept, since any further digits are floating-point
/// noise.
pub fn format_computed(number: f64) -> String {
    format_signed(number, &Decimal::for_display(number), '.')
}

/// Scales a number by a power of ten and formats it at full precision for editing.
pub(super) fn format_for_editing(number: f64, shift: i32, locale: &Locale) -> String {
    format_signed(number, &Decimal::exact(number).shifted(shift), locale.decimal)
}

fn format_general(number: f64, locale: &Locale) -> String {
    format_signed(number, &Decimal::for_display(number), locale.decimal)
}

fn format_signed(number: f64, decimal: &Decimal, point: char) -> String {
    let mut out = String::from(if number < 0.0 { "-" } else { "" });
    decimal.write(&mut out, point);
    out
}

impl NumberFormat {
    /// Parses a format. Never fails, because unrecognized parts are treated as literal text.
    pub fn parse(code: &str) -> NumberFormat {
        NumberFormat { sections: code::parse(code) }
    }

    /// Formats a number.
    pub fn format(&self, number: f64, locale: &Locale) -> String {
        let (section, with_sign) = self.section(number);
        if section.is_date_time() {
            return time::format_date_time(&section.parts, number, locale)
                .unwrap_or_else(|| format_general(number, locale));
        }
        let (text, is_zero) = number::format_digits(&section.parts, number.abs(), locale);
        if with_sign && number < 0.0 && !is_zero { format!("-{text}") } else { text }
    }

    /// Parses a format supplied by a formula. `None` if it is too long.
    pub fn try_parse(code: &str) -> Option<NumberFormat> {
        (code.len() <= CODE_BYTES_MAX).then(|| NumberFormat::parse(code))
    }

    /// Formats a number like the `TEXT` function. Returns `None` if the number is invalid for a date or time
    /// format, or if the format uses another locale's notation, such as `#.##0,00`.
    pub fn try_format(&self, number: f64, locale: &Locale) -> Option<String> {
        let (section, _) = self.section(number);
        let decimals: Vec<&FormatToken> =
            section.parts.iter().skip_while(|part| **part != FormatToken::Point).collect();
        if section.is_foreign
            || decimals.windows(2).any(|pair| matches!(pair, [FormatToken::Comma, FormatToken::Digit(_)]))
        {
            return None;
        }
        if !section.is_date_time() {
            return Some(if section.parts.is_empty() { String::new() } else { self.format(number, locale) });
        }
        let is_duration = section.parts.iter().any(|part| matches!(part, FormatToken::Elapsed(..)));
        time::format_date_time(&section.parts, number, locale).filter(|_| number >= 0.0 || is_duration)
    }

    /// Formats a string using the format's fourth section, or its last section if that contains `@`. Other
    /// sections do not apply to text.
    pub fn format_text(&self, text: &str) -> String {
        let with_place = self.sections.last().filter(|section| section.parts.contains(&FormatToken::Value));
        let Some(section) = self.sections.get(3).or(with_place) else { return text.to_owned() };
        let parts = section.parts.iter().map(|part| match part {
            FormatToken::Text(literal) | FormatToken::Symbol(literal) => literal,
            FormatToken::Value | FormatToken::General => text,
            FormatToken::Point => ".",
            FormatToken::Comma => ",",
            _ => "",
        });
        parts.collect()
    }

    /// Returns true if the format only has a text section, such as `@` or `"No. "@`.
    pub fn is_for_text(&self) -> bool {
        matches!(&self.sections[..], [only] if only.parts.contains(&FormatToken::Value))
    }

    /// Returns the color that the format specifies for a number (for example with `[Red]`), in `#rrggbb`
    /// notation.
    pub fn color(&self, number: f64) -> Option<&'static str> {
        self.section(number).0.color
    }

    /// Returns the format's category.
    pub fn number_kind(&self) -> NumberKind {
        let Some(section) = self.sections.first() else { return NumberKind::General };
        let has = |is: fn(&FormatToken) -> bool| section.parts.iter().any(is);
        if section.is_date_time() {
            NumberKind::DateTime
        } else if has(|part| matches!(part, FormatToken::Symbol(_))) {
            NumberKind::Currency
        } else if has(|part| matches!(part, FormatToken::Percent)) {
            NumberKind::Percent
        } else if has(|part| matches!(part, FormatToken::Slash)) {
            NumberKind::Fraction
        } else if has(|part| matches!(part, FormatToken::Digit(_))) {
            NumberKind::Number
        } else if has(|part| matches!(part, FormatToken::Value)) {
            NumberKind::Text
        } else {
            NumberKind::General
        }
    }

    /// Returns true if a format code displays a date, a time or a duration.
    pub fn is_date_time(code: &str) -> bool {
        NumberFormat::parse(code).number_kind() == NumberKind::DateTime
    }

    /// Returns true if this format shows at least as much detail as the other format, such as all decimal
    /// places or both date and time.
    pub fn is_as_detailed_as(&self, other: &NumberFormat) -> bool {
        let of =
            |format: &NumberFormat| format.sections.first().map(FormatSection::detail).unwrap_or_default();
        let (own, other) = (of(self), of(other));
        let same_days = (own.date || !other.date) && (own.duration || !other.duration);
        self.number_kind() == NumberKind::General
            || same_days && own.time >= other.time && own.places >= other.places
    }

    /// Returns true if dates start with the year.
    pub(super) fn is_year_first(&self) -> bool {
        let parts = self.sections.first().map_or(&[][..], |section| &section.parts);
        matches!(parts.iter().find(|part| part.is_date()), Some(FormatToken::Year(_)))
    }

    /// Returns two flags: whether the format includes a day, month or year, and whether it can display more
    /// than 24 hours.
    pub fn date_and_duration_flags(&self) -> (bool, bool) {
        let has =
            |is: fn(&FormatToken) -> bool| self.sections.iter().any(|section| section.parts.iter().any(is));
        (has(FormatToken::is_date), has(|part| matches!(part, FormatToken::Elapsed(..))))
    }

    /// Returns the format section that applies to a number, and whether a minus sign is needed.
    fn section(&self, number: f64) -> (&FormatSection, bool) {
        const EMPTY: &FormatSection = &FormatSection::EMPTY;
        if let Some(at) = self.sections.iter().position(|section| section.condition.is_some()) {
            let holds = |section: &&FormatSection| {
                section.condition.is_none_or(|condition| condition.matches(number))
            };
            let found = self.sections.iter().find(holds).or_else(|| self.sections.get(at));
            let section = found.unwrap_or(EMPTY);
            return (section, !section.condition.is_some_and(|condition| condition.matches_only_negatives()));
        }
        match &self.sections[..] {
            [] => (EMPTY, true),
            [all] => (all, true),
            [_, negative, ..] if number < 0.0 => (negative, false),
            [_, _, zero, ..] if number == 0.0 => (zero, false),
            [positive, ..] => (positive, true),
        }
    }
}

#[cfg(test)]
mod tests;
