//! Number formats of spreadsheets, such as `#,##0.00` or `dd.mm.yyyy` (ECMA-376, part 1, 18.8.31). They
//! define how a cell shows a number.
//!
//! Every window uses its own [`Locale`]: `#,##0.00` is shown as `1.234,50` in Germany.
//!
//! # Layout
//!
//! - `code`: parses a format. `number`, `fraction`, `time`: apply it to a number.
//! - [`choices`]: the formats that menus offer, and formats with more or fewer decimals.
//! - `decimal`: digits of a number, and rounding. `calendar`: dates and times as numbers.

pub(super) mod calendar;
pub mod choices;
mod code;
mod decimal;
mod fraction;
mod number;
mod time;

pub use calendar::month_starts;

use code::{Part, Section};
use decimal::Decimal;

use super::locale::Locale;

/// Maximum length of a format that is parsed, bytes.
const CODE_BYTES_MAX: usize = 200;

/// A parsed number format.
#[derive(Debug, Clone, PartialEq)]
pub struct NumberFormat {
    sections: Vec<Section>,
}

/// Kind of numbers for which a format is.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum NumberKind {
    /// Any number, as short as possible.
    General,
    /// Plain numbers.
    Number,
    /// Amounts with a currency.
    Currency,
    /// Percentages.
    Percent,
    /// Fractions, such as `1 3/4`.
    Fraction,
    /// Dates, times and durations.
    DateTime,
    /// Texts: typed input is kept as a text.
    Text,
}

/// Returns a number as a cell shows it. Without a format, or with one that has no place for the number, it is
/// as short as possible.
pub fn show(number: f64, format: Option<&str>, locale: &Locale) -> String {
    let format = format.filter(|code| code.len() <= CODE_BYTES_MAX).map(NumberFormat::parse);
    format.map_or_else(|| general(number, locale), |format| format.show(number, locale))
}

/// Returns a plain number with at most `letters` characters. It has fewer decimals or an exponent if
/// necessary. Returns `None` if it does not fit.
pub fn fitted(number: f64, letters: usize, locale: &Locale) -> Option<String> {
    let decimal = Decimal::shown(number);
    let usual = (0..=decimal.places()).rev().map(|places| decimal.clone().rounded(places as i32));
    // 0.00001 must not be shown as 0.
    let usual = usual.filter(|rounded| !rounded.is_zero() || decimal.is_zero());
    let usual = usual.map(|rounded| signed(number, &rounded, locale.decimal));
    let powers = ["0.####E+00", "0.###E+00", "0.##E+00", "0.#E+00", "0E+00"];
    let powers = powers.into_iter().map(|format| show(number, Some(format), locale));
    // These formats keep the separator even if no digit follows it.
    let powers = powers.map(|text| text.replace(&format!("{}E", locale.decimal), "E"));
    usual.chain(powers).find(|text| text.chars().count() <= letters)
}

/// Returns a number for other programs, with the shortest digits that identify it exactly.
pub fn exact(number: f64) -> String {
    signed(number, &Decimal::exact(number), '.')
}

/// Returns a computed number for other programs. It has 15 digits, because the others are rounding errors of
/// binary arithmetic.
pub fn computed(number: f64) -> String {
    signed(number, &Decimal::shown(number), '.')
}

/// Returns a number times a power of ten as it is typed, with all its digits.
pub(super) fn typed(number: f64, shift: i32, locale: &Locale) -> String {
    signed(number, &Decimal::exact(number).shifted(shift), locale.decimal)
}

fn general(number: f64, locale: &Locale) -> String {
    signed(number, &Decimal::shown(number), locale.decimal)
}

fn signed(number: f64, decimal: &Decimal, point: char) -> String {
    let mut out = String::from(if number < 0.0 { "-" } else { "" });
    decimal.write(&mut out, point);
    out
}

impl NumberFormat {
    /// Parses a format. Every text is valid, because unknown parts are literal text.
    pub fn parse(code: &str) -> NumberFormat {
        NumberFormat { sections: code::parse(code) }
    }

    /// Returns a number in this format.
    pub fn show(&self, number: f64, locale: &Locale) -> String {
        let (section, with_sign) = self.section(number);
        if section.is_date_time() {
            return time::show(&section.parts, number, locale).unwrap_or_else(|| general(number, locale));
        }
        let (text, is_zero) = number::show(&section.parts, number.abs(), locale);
        if with_sign && number < 0.0 && !is_zero { format!("-{text}") } else { text }
    }

    /// Parses a format of a formula. `None` if it is too long.
    pub fn checked(code: &str) -> Option<NumberFormat> {
        (code.len() <= CODE_BYTES_MAX).then(|| NumberFormat::parse(code))
    }

    /// Returns a number as `TEXT` does. `None` if the format asks for a date or time that it is not, or is
    /// written for another country, as `#.##0,00` is.
    pub fn text_of(&self, number: f64, locale: &Locale) -> Option<String> {
        let (section, _) = self.section(number);
        let decimals: Vec<&Part> = section.parts.iter().skip_while(|part| **part != Part::Point).collect();
        if section.is_foreign || decimals.windows(2).any(|pair| matches!(pair, [Part::Comma, Part::Digit(_)]))
        {
            return None;
        }
        if !section.is_date_time() {
            return Some(if section.parts.is_empty() { String::new() } else { self.show(number, locale) });
        }
        let is_duration = section.parts.iter().any(|part| matches!(part, Part::Elapsed(..)));
        time::show(&section.parts, number, locale).filter(|_| number >= 0.0 || is_duration)
    }

    /// Returns a text in this format. Only the fourth section counts, or a last one with `@`.
    pub fn show_text(&self, text: &str) -> String {
        let with_place = self.sections.last().filter(|section| section.parts.contains(&Part::Value));
        let Some(section) = self.sections.get(3).or(with_place) else { return text.to_owned() };
        let parts = section.parts.iter().map(|part| match part {
            Part::Text(literal) | Part::Symbol(literal) => literal,
            Part::Value | Part::General => text,
            Part::Point => ".",
            Part::Comma => ",",
            _ => "",
        });
        parts.collect()
    }

    /// Returns the colour that the format gives to a number, such as `[Red]`, as `#rrggbb`.
    pub fn color(&self, number: f64) -> Option<&'static str> {
        self.section(number).0.color
    }

    /// Returns the kind of numbers for which the format is.
    pub fn number_kind(&self) -> NumberKind {
        let Some(section) = self.sections.first() else { return NumberKind::General };
        let has = |is: fn(&Part) -> bool| section.parts.iter().any(is);
        if section.is_date_time() {
            NumberKind::DateTime
        } else if has(|part| matches!(part, Part::Symbol(_))) {
            NumberKind::Currency
        } else if has(|part| matches!(part, Part::Percent)) {
            NumberKind::Percent
        } else if has(|part| matches!(part, Part::Slash)) {
            NumberKind::Fraction
        } else if has(|part| matches!(part, Part::Digit(_))) {
            NumberKind::Number
        } else if has(|part| matches!(part, Part::Value)) {
            NumberKind::Text
        } else {
            NumberKind::General
        }
    }

    /// Returns true if this format shows everything that the other one shows, such as all decimals, or the
    /// time as well as the date.
    pub fn shows_all_of(&self, other: &NumberFormat) -> bool {
        let of = |format: &NumberFormat| format.sections.first().map(Section::detail).unwrap_or_default();
        let (own, other) = (of(self), of(other));
        let same_days = (own.date || !other.date) && (own.duration || !other.duration);
        self.number_kind() == NumberKind::General
            || same_days && own.time >= other.time && own.places >= other.places
    }

    /// Returns true if dates start with the year.
    pub(super) fn is_year_first(&self) -> bool {
        let parts = self.sections.first().map_or(&[][..], |section| &section.parts);
        matches!(parts.iter().find(|part| part.is_date()), Some(Part::Year(_)))
    }

    /// Returns two flags: true if the format has a day, month or year, and true if hours may exceed 24.
    pub fn is_dated(&self) -> (bool, bool) {
        let has = |is: fn(&Part) -> bool| self.sections.iter().any(|section| section.parts.iter().any(is));
        (has(Part::is_date), has(|part| matches!(part, Part::Elapsed(..))))
    }

    /// Returns the section for a number, and true if a minus sign must be written.
    fn section(&self, number: f64) -> (&Section, bool) {
        const EMPTY: &Section = &Section::EMPTY;
        if let Some(at) = self.sections.iter().position(|section| section.condition.is_some()) {
            let holds =
                |section: &&Section| section.condition.is_none_or(|condition| condition.holds(number));
            let found = self.sections.iter().find(holds).or_else(|| self.sections.get(at));
            let section = found.unwrap_or(EMPTY);
            return (section, !section.condition.is_some_and(|condition| condition.is_negative()));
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
