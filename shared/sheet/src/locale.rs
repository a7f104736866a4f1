//! Locale conventions for numbers, dates and currency. Used to parse input and display cells; not part of a
//! document.

use pure_rust_locales::{Locale as Country, locale_match};

/// Number, date and currency conventions.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Locale {
    /// Decimal separator.
    pub decimal: char,
    /// Thousands separator.
    pub thousands: char,
    /// Size of the digit groups to the left of the last three digits: 2 in India, otherwise 3.
    pub group: usize,
    /// Order of day, month and year in a numeric date.
    pub order: DateOrder,
    /// Separator between day, month and year.
    pub date_separator: char,
    /// Currency symbol.
    pub currency: &'static str,
    /// Whether the symbol precedes the amount.
    pub currency_first: bool,
    /// Whether a space separates symbol and amount.
    pub currency_spaced: bool,
    /// Month names, starting with January.
    pub months: &'static [&'static str],
    /// Abbreviated month names.
    pub months_short: &'static [&'static str],
    /// Day names, starting with Sunday.
    pub days: &'static [&'static str],
    /// Abbreviated day names.
    pub days_short: &'static [&'static str],
    /// Locale used for collation.
    pub(super) alphabet: Country,
}

/// Order of day, month and year.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DateOrder {
    /// 31.12.2026
    DayMonthYear,
    /// 12/31/2026
    MonthDayYear,
    /// 2026-12-31
    YearMonthDay,
}

impl Default for Locale {
    /// Returns US English, the locale used in formulas.
    fn default() -> Locale {
        Locale::from_categories(Country::en_US, Country::en_US, Country::en_US)
    }
}

impl Locale {
    /// Reads the locale from the environment: `LC_ALL`, then `LC_NUMERIC`, `LC_TIME` and `LC_MONETARY`, then
    /// `LANG` (POSIX, Environment Variables). Unknown names fall back to English.
    pub fn from_environment(variable: impl Fn(&str) -> Option<String>) -> Locale {
        let country = |category: &str| {
            let named = ["LC_ALL", category, "LANG"].into_iter().filter_map(&variable);
            locale_or_default(&named.into_iter().find(|name| !name.is_empty()).unwrap_or_default())
        };
        Locale::from_categories(country("LC_NUMERIC"), country("LC_TIME"), country("LC_MONETARY"))
    }

    /// Looks up a locale such as `de_DE`, falling back to English.
    pub fn from_name(name: &str) -> Locale {
        Locale::from_environment(|variable| (variable == "LANG").then(|| name.to_owned()))
    }

    /// Looks up a locale such as `de_DE` or `de-DE`. Returns `None` for an unknown language.
    pub fn try_from_name(name: &str) -> Option<Locale> {
        find_locale(&name.replace('-', "_")).map(|country| Locale::from_categories(country, country, country))
    }

    /// Returns the locale name, such as `de_DE`. If the settings come from several locales, returns the name
    /// of the collation locale.
    pub fn name(&self) -> String {
        self.alphabet.to_string()
    }

    fn from_categories(numeric: Country, time: Country, monetary: Country) -> Locale {
        let decimal = locale_match!(numeric => LC_NUMERIC::DECIMAL_POINT).chars().next().unwrap_or('.');
        let thousands = locale_match!(numeric => LC_NUMERIC::THOUSANDS_SEP).chars().next();
        let grouping = locale_match!(numeric => LC_NUMERIC::GROUPING);
        let (order, date_separator) = parse_date_order(locale_match!(time => LC_TIME::D_FMT));
        let usual = if decimal == '.' { ',' } else { '.' };
        Locale {
            decimal,
            thousands: thousands.filter(|thousands| *thousands != decimal).unwrap_or(usual),
            group: if grouping.get(1) == Some(&2) { 2 } else { 3 },
            order,
            date_separator,
            currency: locale_match!(monetary => LC_MONETARY::CURRENCY_SYMBOL),
            currency_first: locale_match!(monetary => LC_MONETARY::P_CS_PRECEDES) == 1,
            currency_spaced: locale_match!(monetary => LC_MONETARY::P_SEP_BY_SPACE) != 0,
            months: locale_match!(time => LC_TIME::MON),
            months_short: locale_match!(time => LC_TIME::ABMON),
            days: locale_match!(time => LC_TIME::DAY),
            days_short: locale_match!(time => LC_TIME::ABDAY),
            alphabet: time,
        }
    }

    /// Returns the collation language tag, such as `sv-SE`.
    pub fn collation_tag(&self) -> String {
        self.alphabet.to_string().split('@').next().unwrap_or_default().replace('_', "-")
    }

    /// Returns the full numeric date format.
    pub fn date_format(&self) -> String {
        match self.order {
            DateOrder::YearMonthDay => "yyyy-mm-dd".to_owned(),
            DateOrder::DayMonthYear => format!("dd{0}mm{0}yyyy", self.date_separator),
            DateOrder::MonthDayYear => format!("mm{0}dd{0}yyyy", self.date_separator),
        }
    }

    /// Returns this locale with the given decimal separator, which is a period or a comma. The other
    /// character becomes the thousands separator.
    pub fn with_decimal(self, decimal: char) -> Locale {
        Locale { decimal, thousands: if decimal == '.' { ',' } else { '.' }, ..self }
    }
}

fn locale_or_default(name: &str) -> Country {
    find_locale(name).unwrap_or(Country::en_US)
}

fn find_locale(name: &str) -> Option<Country> {
    let name = name.split('.').next().unwrap_or_default();
    let plain = name.split('@').next().unwrap_or_default();
    // A bare language, or one with an unsupported region, uses its default region: `de` means `de_DE`.
    let language = plain.split('_').next().unwrap_or_default();
    let home =
        if language == "en" { "en_US".to_owned() } else { format!("{language}_{}", language.to_uppercase()) };
    let known = [name, plain, &home].into_iter().find_map(|name| Country::try_from(name).ok());
    known.filter(|country| *country != Country::POSIX)
}

/// Parses a date format such as `%d.%m.%Y` (strftime).
fn parse_date_order(format: &str) -> (DateOrder, char) {
    let format = match format {
        "%D" => "%m/%d/%y",
        "%F" => "%Y-%m-%d",
        format => format,
    };
    let place = |letters: &str| format.find(|letter| letters.contains(letter));
    let (day, month, year) = (place("de"), place("mbB"), place("yYC"));
    let order = match (day < month, year < month) {
        (_, true) => DateOrder::YearMonthDay,
        (true, false) => DateOrder::DayMonthYear,
        (false, false) => DateOrder::MonthDayYear,
    };
    let usual = if order == DateOrder::YearMonthDay { '-' } else { '/' };
    // `%-d` is a day without a leading zero.
    let separator = format.replace("%-", "%").chars().find(|letter| matches!(letter, '.' | '/' | '-'));
    (order, separator.unwrap_or(usual))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn number_and_date_formats_vary_by_locale() {
        use DateOrder::{DayMonthYear, MonthDayYear, YearMonthDay};
        for (name, decimal, thousands, order, separator, currency) in [
            ("en_US.UTF-8", '.', ',', MonthDayYear, '/', "$"),
            ("en_GB", '.', ',', DayMonthYear, '/', "£"),
            ("de_DE@euro", ',', '.', DayMonthYear, '.', "€"),
            ("de", ',', '.', DayMonthYear, '.', "€"),
            ("de_CH", '.', '’', DayMonthYear, '.', "CHF"),
            ("fr_FR", ',', '\u{202f}', DayMonthYear, '/', "€"),
            ("cs_CZ", ',', '\u{202f}', DayMonthYear, '.', "Kč"),
            ("nl_NL", ',', '.', DayMonthYear, '-', "€"),
            ("sv_SE", ',', '\u{202f}', YearMonthDay, '-', "kr"),
            ("pt_PT", ',', '.', DayMonthYear, '/', "€"),
            ("C.UTF-8", '.', ',', MonthDayYear, '/', "$"),
            ("", '.', ',', MonthDayYear, '/', "$"),
            ("tlh_QO", '.', ',', MonthDayYear, '/', "$"),
        ] {
            let locale = Locale::from_name(name);
            assert_eq!((locale.decimal, locale.thousands), (decimal, thousands), "{name}");
            assert_eq!((locale.order, locale.date_separator), (order, separator), "{name}");
            assert_eq!(locale.currency, currency, "{name}");
            assert_eq!((locale.months.len(), locale.days.len()), (12, 7), "{name}");
        }
        assert_eq!(Locale::from_name("en_IN").group, 2);
    }

    #[test]
    fn locale_variables_follow_posix_precedence() {
        let of = |variables: &[(&str, &str)]| {
            let find = |name: &str| variables.iter().find(|(known, _)| *known == name);
            Locale::from_environment(|name| find(name).map(|(_, value)| (*value).to_owned()))
        };
        let mixed = of(&[("LANG", "en_US.UTF-8"), ("LC_NUMERIC", "de_DE.UTF-8"), ("LC_ALL", "")]);
        assert_eq!((mixed.decimal, mixed.order), (',', DateOrder::MonthDayYear));
        assert_eq!(of(&[("LANG", "en_US.UTF-8"), ("LC_ALL", "de_DE.UTF-8")]), Locale::from_name("de_DE"));
    }
}
