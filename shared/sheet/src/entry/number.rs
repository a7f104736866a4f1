//! Parses user-entered numbers, currency amounts and percentages.

use crate::locale::Locale;

/// Integers this large or larger lose precision in a 64-bit float.
const EXACT_INTEGERS: u64 = 1 << 53;
/// An integer with a plus sign and at least this many digits is treated as a phone number.
const PHONE_DIGITS: usize = 8;
/// Minimum decimal places for a currency amount.
const AMOUNT_PLACES: usize = 2;
/// Maximum number of digits in the integer part, numerator or denominator of `1 3/4`.
const FRACTION_DIGITS_MAX: usize = 3;

/// Currency symbols, plus the ISO 4217 codes that cannot be mistaken for units or ordinary words. If one
/// entry is a prefix of another, the longer entry comes first.
const CURRENCIES: &[&str] = &[
    "US$", "CA$", "AU$", "NZ$", "HK$", "MX$", "NT$", "CN¥", "R$", "A$", "C$", "zł", "Kč", "kr.", "kr", "Fr.",
    "Rs.", "Rs", "TL", "AED", "ARS", "AUD", "BGN", "BRL", "CAD", "CHF", "CLP", "CNY", "CZK", "DKK", "EGP",
    "EUR", "GBP", "HKD", "HUF", "IDR", "ILS", "INR", "ISK", "JPY", "KES", "KRW", "KWD", "KZT", "MXN", "MYR",
    "NGN", "NOK", "NZD", "PHP", "PKR", "PLN", "QAR", "RON", "RSD", "RUB", "SAR", "SEK", "SGD", "THB", "TRY",
    "TWD", "UAH", "USD", "VND", "ZAR",
];

/// The digits of a number.
struct Digits {
    /// The number in Rust syntax, without sign or exponent.
    plain: String,
    exponent: Option<i32>,
    places: usize,
    grouped: bool,
    integer: bool,
}

/// The sign, parentheses and currency around the digits. Each can appear at most once.
#[derive(Default)]
struct Affixes<'a> {
    sign: Option<char>,
    in_brackets: bool,
    is_percent: bool,
    currency: Option<Currency<'a>>,
}

/// A currency symbol or code as it appears in the input.
#[derive(Clone, Copy)]
struct Currency<'a> {
    name: &'a str,
    is_before: bool,
    is_spaced: bool,
}

/// Parses a number and the format it was written in, which is `None` for a plain number.
pub(super) fn read(text: &str, locale: &Locale) -> Option<(f64, Option<String>)> {
    if let Some((number, format)) = parse_fraction(text) {
        return Some((number, Some(format)));
    }
    let mut marks = Affixes::default();
    let mut rest = text;
    while let Some(inside) = marks.strip_outermost(rest, locale) {
        rest = inside;
    }
    let is_signed = marks.sign.is_some() || marks.in_brackets;
    let without_cents = strip_cents_dash(rest, locale);
    // Accept a trailing minus as in the bank notation `123.45-`, but not in `2-`, which is a school grade.
    let minus_after = rest.strip_suffix('-').filter(|_| without_cents.is_none() && !is_signed);
    let digits = parse_digits(without_cents.or(minus_after).unwrap_or(rest), locale)?;
    let is_amount = marks.currency.is_some();
    let is_marked = digits.places > 0 || digits.grouped || is_amount;
    let is_phone =
        marks.sign == Some('+') && digits.integer && (digits.grouped || digits.plain.len() >= PHONE_DIGITS);
    if minus_after.is_some() && !is_marked
        || is_phone && !is_amount
        || marks.is_percent && digits.exponent.is_some()
    {
        return None;
    }
    let exponent = digits.exponent.unwrap_or(0) - if marks.is_percent { 2 } else { 0 };
    let size: f64 = format!("{}e{exponent}", digits.plain).parse().ok()?;
    let is_lost = size == 0.0 && digits.plain.bytes().any(|digit| matches!(digit, b'1'..=b'9'));
    if !size.is_finite() || is_lost {
        return None;
    }
    let is_negative = marks.in_brackets || marks.sign == Some('-') || minus_after.is_some();
    Some((if is_negative { -size } else { size }, format(&digits, &marks)))
}

impl<'a> Affixes<'a> {
    /// Strips the outermost affix. Returns `None` if there is no affix or it is not allowed in that position.
    fn strip_outermost(&mut self, text: &'a str, locale: &Locale) -> Option<&'a str> {
        if self.sign.is_none() && !self.in_brackets {
            if let Some((sign, rest)) = split_sign(text) {
                self.sign = Some(sign);
                return Some(rest);
            }
            if let Some(inside) = text.strip_prefix('(').and_then(|rest| rest.strip_suffix(')')) {
                self.in_brackets = true;
                return Some(inside.trim());
            }
        }
        if self.is_percent || self.currency.is_some() {
            return None;
        }
        if let Some(rest) = text.strip_suffix('%') {
            self.is_percent = true;
            return Some(rest.trim_end());
        }
        let (currency, rest) = split_currency(text, locale)?;
        self.currency = Some(currency);
        Some(rest)
    }
}

fn format(digits: &Digits, marks: &Affixes<'_>) -> Option<String> {
    let places = |at_least: usize| match digits.places.max(at_least) {
        0 => String::new(),
        places => format!(".{}", "0".repeat(places)),
    };
    if let Some(Currency { name, is_before, is_spaced }) = marks.currency {
        let symbol = if name == "$" { "$".to_owned() } else { format!("[${name}]") };
        let space = if is_spaced { " " } else { "" };
        let amount = format!("#,##0{}", places(AMOUNT_PLACES));
        return Some(match is_before {
            true => format!("{symbol}{space}{amount}"),
            false => format!("{amount}{space}{symbol}"),
        });
    }
    Some(match digits {
        _ if marks.is_percent => format!("{}{}%", if digits.grouped { "#,##0" } else { "0" }, places(0)),
        Digits { exponent: Some(_), .. } => format!("0{}E+00", places(AMOUNT_PLACES)),
        Digits { grouped: true, places: 0, .. } => "#,##0".to_owned(),
        Digits { grouped: true, .. } => format!("#,##0{}", places(AMOUNT_PLACES)),
        _ => return None,
    })
}

/// Parses a mixed fraction such as `1 3/4`. Rejects a bare `3/4`, which is a date in many locales, and input
/// such as `7 24/7`, which is not a number.
fn parse_fraction(text: &str) -> Option<(f64, String)> {
    let (sign, size) = split_sign(text).unwrap_or(('+', text));
    let (whole, part) = size.split_once(' ')?;
    let (over, under) = part.split_once('/')?;
    let number = |text: &str| {
        let is_number = text.len() <= FRACTION_DIGITS_MAX && text.bytes().all(|digit| digit.is_ascii_digit());
        text.parse::<u16>().ok().filter(|_| is_number).map(f64::from)
    };
    let places = "?".repeat(under.len());
    let (whole, over, under) = (number(whole)?, number(over)?, number(under)?);
    let size = whole + over / under;
    (over < under).then(|| (if sign == '-' { -size } else { size }, format!("# {places}/{places}")))
}

/// Splits off a leading sign. Also accepts the Unicode minus sign and dash, which web pages often use in
/// place of a hyphen.
pub(super) fn split_sign(text: &str) -> Option<(char, &str)> {
    let sign = text.chars().next().filter(|sign| matches!(sign, '+' | '-' | '−' | '–'))?;
    Some((if sign == '+' { '+' } else { '-' }, text[sign.len_utf8()..].trim_start()))
}

/// Splits off a leading or trailing currency.
fn split_currency<'a>(text: &'a str, locale: &Locale) -> Option<(Currency<'a>, &'a str)> {
    let known = CURRENCIES.iter().copied().chain([locale.currency]).filter(|name| !name.is_empty());
    let is_digit = |letter: Option<char>| letter.is_some_and(|letter| letter.is_ascii_digit());
    let sign_bytes =
        |letter: Option<char>| letter.filter(|letter| is_currency_sign(*letter)).map(char::len_utf8);
    if !is_digit(text.chars().next()) {
        let named = known.clone().find(|name| text.starts_with(name)).map(str::len);
        if let Some(len) = named.or_else(|| sign_bytes(text.chars().next())) {
            let (name, rest) = text.split_at(len);
            let is_spaced = rest.starts_with(char::is_whitespace);
            return Some((Currency { name, is_before: true, is_spaced }, rest.trim_start()));
        }
    }
    if is_digit(text.chars().next_back()) {
        return None;
    }
    let named = known.clone().find(|name| text.ends_with(name)).map(str::len);
    let len = named.or_else(|| sign_bytes(text.chars().next_back()))?;
    let (rest, name) = text.split_at(text.len() - len);
    let is_spaced = rest.ends_with(char::is_whitespace);
    Some((Currency { name, is_before: false, is_spaced }, rest.trim_end()))
}

/// Returns true for Unicode currency symbols, except the cent and generic currency signs.
fn is_currency_sign(letter: char) -> bool {
    let is_usual = matches!(letter, '$' | '£' | '¥' | '฿' | '\u{20a0}'..='\u{20cf}');
    is_usual || matches!(letter, '֏' | '؋' | '৳' | '៛' | '﷼' | '＄' | '￡' | '￥' | '￦')
}

/// Returns the integer part of an amount such as `12,-`, `12.–` or `12,--`.
fn strip_cents_dash<'a>(text: &'a str, locale: &Locale) -> Option<&'a str> {
    let is_dash = |letter: char| matches!(letter, '-' | '–' | '—');
    text.ends_with(is_dash).then(|| text.trim_end_matches(is_dash).strip_suffix(locale.decimal))?
}

/// Parses digits with thousands and decimal separators.
fn parse_digits(text: &str, locale: &Locale) -> Option<Digits> {
    let (mantissa, exponent) = match text.split_once(['e', 'E']) {
        Some((mantissa, exponent)) => {
            let digits = exponent.trim_start_matches(['+', '-']);
            let usable = (1..=3).contains(&digits.len()) && exponent.len() <= digits.len() + 1;
            (mantissa, Some(exponent.parse::<i32>().ok().filter(|_| usable)?))
        }
        None => (text, None),
    };
    let (whole, after) = mantissa.split_once(locale.decimal).unwrap_or((mantissa, ""));
    let is_number = |text: &str| text.bytes().all(|digit| digit.is_ascii_digit());
    let separator = whole.chars().find(|letter| !letter.is_ascii_digit());
    let groups: Vec<&str> = match separator {
        Some(separator) if is_separator(separator, !after.is_empty(), locale) && exponent.is_none() => {
            whole.split(separator).collect()
        }
        Some(_) => return None,
        None => vec![whole],
    };
    let whole: String = groups.concat();
    let is_address =
        groups.len() == 4 && separator == Some('.') && groups.iter().all(|group| group.parse::<u8>().is_ok());
    let right = is_number(&whole)
        && is_number(after)
        && whole.len() + after.len() > 0
        && is_valid_grouping(&groups, separator)
        && !is_address
        // `007` is not a number in any locale.
        && !(whole.len() > 1 && whole.starts_with('0'))
        && (exponent.is_some() || whole.is_empty() || whole.parse().is_ok_and(|whole: u64| whole < EXACT_INTEGERS));
    right.then(|| Digits {
        plain: if after.is_empty() { whole.clone() } else { format!("{whole}.{after}") },
        exponent,
        places: after.len(),
        grouped: groups.len() > 1,
        integer: after.is_empty() && exponent.is_none(),
    })
}

/// Returns true if the character can be a thousands separator, meaning that it is the locale's separator or
/// has no other use in numbers. If the number has decimal places, a space, period or comma is also accepted.
fn is_separator(letter: char, has_places: bool, locale: &Locale) -> bool {
    const NARROW_SPACES: [char; 4] = ['\u{a0}', '\u{2007}', '\u{2009}', '\u{202f}'];
    match letter {
        ' ' => has_places || locale.thousands.is_whitespace(),
        '.' | ',' => has_places || letter == locale.thousands,
        '\'' | '’' => true,
        _ => letter == locale.thousands || NARROW_SPACES.contains(&letter),
    }
}

/// Checks that the digits are grouped in threes, or follow the Indian numbering system, which uses
/// comma-separated pairs before the final group.
fn is_valid_grouping(groups: &[&str], separator: Option<char>) -> bool {
    let [first, between @ .., last] = groups else { return true };
    let of =
        |size: usize| (1..=size).contains(&first.len()) && between.iter().all(|group| group.len() == size);
    last.len() == 3 && !first.starts_with('0') && (of(3) || separator == Some(',') && of(2))
}
