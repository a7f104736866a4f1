//! Parses a number format.

use std::iter::Peekable;
use std::str::Chars;

/// One section of a format: positive, negative or zero.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct FormatSection {
    pub(super) condition: Option<SectionCondition>,
    pub(super) color: Option<&'static str>,
    pub(super) parts: Vec<FormatToken>,
    /// Whether the section contains unsupported codes, such as an era code. Other apps interpret these codes,
    /// but we treat them as literal text.
    pub(super) is_foreign: bool,
}

/// A condition such as `[<100]`.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct SectionCondition {
    relation: ComparisonOperator,
    bound: f64,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum ComparisonOperator {
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    Equal,
    Unequal,
}

/// A format token.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum FormatToken {
    /// Literal text.
    Text(String),
    /// A currency symbol.
    Symbol(String),
    /// A digit placeholder: `0`, `#` or `?`.
    Digit(char),
    Point,
    Comma,
    Percent,
    /// `E+`, which always writes the sign, or `E-`.
    Exponent {
        signed: bool,
    },
    /// The slash of a fraction.
    Slash,
    General,
    /// `@`: the unmodified value.
    Value,
    /// Date and time fields. Each holds the number of letters in its format code.
    Year(usize),
    Month(usize),
    Day(usize),
    Hour(usize),
    Minute(usize),
    Second(usize),
    /// Fractional seconds.
    Fraction(usize),
    /// AM or PM.
    HalfDay,
    /// Elapsed hours, minutes or seconds, with the number of letters in the format code.
    Elapsed(char, usize),
}

/// The parts of a value that a section displays.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(super) struct DisplayDetail {
    pub(super) date: bool,
    /// True if hours may exceed 24.
    pub(super) duration: bool,
    /// The time precision: 0 if no time is shown, 1 for minutes, or 2 for seconds.
    pub(super) time: usize,
    pub(super) places: usize,
}

impl SectionCondition {
    pub(super) fn matches(self, number: f64) -> bool {
        match self.relation {
            ComparisonOperator::Less => number < self.bound,
            ComparisonOperator::LessOrEqual => number <= self.bound,
            ComparisonOperator::Greater => number > self.bound,
            ComparisonOperator::GreaterOrEqual => number >= self.bound,
            ComparisonOperator::Equal => number == self.bound,
            ComparisonOperator::Unequal => number != self.bound,
        }
    }

    /// Returns true if the condition matches only negative numbers. In that case, the section is responsible
    /// for displaying the minus sign.
    pub(super) fn matches_only_negatives(self) -> bool {
        match self.relation {
            ComparisonOperator::Less => self.bound <= 0.0,
            ComparisonOperator::LessOrEqual => self.bound < 0.0,
            _ => false,
        }
    }

    /// Parses a condition such as `<=100`.
    fn read(text: &str) -> Option<SectionCondition> {
        let relations = [
            ("<=", ComparisonOperator::LessOrEqual),
            (">=", ComparisonOperator::GreaterOrEqual),
            ("<>", ComparisonOperator::Unequal),
            ("<", ComparisonOperator::Less),
            (">", ComparisonOperator::Greater),
            ("=", ComparisonOperator::Equal),
        ];
        let found =
            relations.into_iter().find_map(|(sign, relation)| Some((relation, text.strip_prefix(sign)?)));
        let (relation, bound) = found?;
        Some(SectionCondition { relation, bound: bound.trim().parse().ok()? })
    }
}

impl FormatToken {
    /// Returns true if the token is a date field.
    pub(super) fn is_date(&self) -> bool {
        matches!(self, FormatToken::Year(_) | FormatToken::Month(_) | FormatToken::Day(_))
    }

    fn is_time(&self) -> bool {
        matches!(
            self,
            FormatToken::Hour(_)
                | FormatToken::Minute(_)
                | FormatToken::Second(_)
                | FormatToken::HalfDay
                | FormatToken::Elapsed(..)
        )
    }
}

impl FormatSection {
    pub(super) const EMPTY: FormatSection =
        FormatSection { condition: None, color: None, parts: Vec::new(), is_foreign: false };

    /// Returns true if the section shows dates or times.
    pub(super) fn is_date_time(&self) -> bool {
        self.parts.iter().any(|part| part.is_date() || part.is_time())
    }

    pub(super) fn detail(&self) -> DisplayDetail {
        let mut detail = DisplayDetail::default();
        let mut after_point = false;
        for part in &self.parts {
            detail.duration |= matches!(part, FormatToken::Elapsed(..));
            match part {
                part if part.is_date() => detail.date = true,
                FormatToken::Second(_) | FormatToken::Elapsed('s', _) => detail.time = 2,
                part if part.is_time() => detail.time = detail.time.max(1),
                FormatToken::Fraction(places) => detail.places = *places,
                FormatToken::Point => after_point = true,
                FormatToken::Exponent { .. } => after_point = false,
                FormatToken::Digit(_) if after_point => detail.places += 1,
                FormatToken::Percent => detail.places += 2,
                _ => {}
            }
        }
        detail
    }

    fn push_text(&mut self, letter: char) {
        match self.parts.last_mut() {
            Some(FormatToken::Text(text)) => text.push(letter),
            _ => self.parts.push(FormatToken::Text(letter.to_string())),
        }
    }

    /// Resolves ambiguous month and minute codes, and identifies the literal text in a date format.
    fn finish(mut self) -> FormatSection {
        if !self.is_date_time() {
            return self;
        }
        let mut parts: Vec<FormatToken> = Vec::with_capacity(self.parts.len());
        for at in 0..self.parts.len() {
            let is_part = |part: &&FormatToken| part.is_date() || part.is_time();
            let before = parts.iter().rev().find(is_part);
            let after = self.parts[at + 1..].iter().find(is_part);
            let part = match &self.parts[at] {
                FormatToken::Month(letters @ 1..=2)
                    if matches!(before, Some(FormatToken::Hour(_) | FormatToken::Elapsed('h', _)))
                        || matches!(after, Some(FormatToken::Second(_) | FormatToken::Elapsed('s', _))) =>
                {
                    FormatToken::Minute(*letters)
                }
                FormatToken::Point if matches!(self.parts.get(at + 1), Some(FormatToken::Digit(_))) => {
                    FormatToken::Fraction(0)
                }
                FormatToken::Digit(digit) => match parts.last_mut() {
                    Some(FormatToken::Fraction(places)) => {
                        *places += 1;
                        continue;
                    }
                    _ => FormatToken::Text(digit.to_string()),
                },
                FormatToken::Point => FormatToken::Text(".".to_owned()),
                FormatToken::Comma => FormatToken::Text(",".to_owned()),
                FormatToken::Slash => FormatToken::Text("/".to_owned()),
                FormatToken::Percent => FormatToken::Text("%".to_owned()),
                part => part.clone(),
            };
            parts.push(part);
        }
        self.parts = parts;
        self
    }
}

/// Splits a format into its sections and parses them.
pub(super) fn parse(code: &str) -> Vec<FormatSection> {
    let mut sections = Vec::new();
    let mut section = FormatSection::EMPTY;
    let mut rest = code.chars().peekable();
    while let Some(letter) = rest.next() {
        match letter {
            ';' => sections.push(std::mem::replace(&mut section, FormatSection::EMPTY).finish()),
            '"' => {
                rest.by_ref().take_while(|letter| *letter != '"').for_each(|letter| section.push_text(letter))
            }
            '\\' => rest.next().into_iter().for_each(|letter| section.push_text(letter)),
            // A space as wide as the next character.
            '_' => {
                rest.next();
                section.push_text(' ');
            }
            // Repeating the next character to fill the cell is not supported.
            '*' => drop(rest.next()),
            '[' => {
                let inside: String = rest.by_ref().take_while(|letter| *letter != ']').collect();
                parse_bracket(&inside, &mut section);
            }
            '0' | '#' | '?' => section.parts.push(FormatToken::Digit(letter)),
            '.' => section.parts.push(FormatToken::Point),
            ',' => section.parts.push(FormatToken::Comma),
            '%' => section.parts.push(FormatToken::Percent),
            '@' => section.parts.push(FormatToken::Value),
            '/' if section.parts.iter().any(|part| matches!(part, FormatToken::Digit(_))) => {
                section.parts.push(FormatToken::Slash)
            }
            '$' | '€' | '£' | '¥' | '₩' | '₪' | '₫' | '₱' | '₹' | '₺' | '₽' | '₦' | '฿' =>
            {
                section.parts.push(FormatToken::Symbol(letter.to_string()));
            }
            _ if letter.is_ascii_alphabetic() => parse_word(letter, &mut rest, &mut section),
            _ => section.push_text(letter),
        }
    }
    sections.push(section.finish());
    sections
}

/// Parses bracketed text: a currency, color, duration or condition. Calendars are ignored.
fn parse_bracket(inside: &str, section: &mut FormatSection) {
    const COLORS: [(&str, &str); 7] = [
        ("red", "#ff0000"),
        ("green", "#00a000"),
        ("blue", "#0000ff"),
        ("yellow", "#ffff00"),
        ("cyan", "#00ffff"),
        ("magenta", "#ff00ff"),
        ("white", "#ffffff"),
    ];
    if let Some((_, color)) = COLORS.iter().find(|(name, _)| name.eq_ignore_ascii_case(inside)) {
        section.color = Some(color);
    }
    if let Some(symbol) = inside.strip_prefix('$') {
        let symbol = symbol.split_once('-').map_or(symbol, |(symbol, _)| symbol);
        if !symbol.is_empty() {
            section.parts.push(FormatToken::Symbol(symbol.to_owned()));
        }
        return;
    }
    let unit = inside.chars().next().map(|letter| letter.to_ascii_lowercase());
    match unit {
        Some(unit @ ('h' | 'm' | 's'))
            if inside.chars().all(|letter| letter.to_ascii_lowercase() == unit) =>
        {
            section.parts.push(FormatToken::Elapsed(unit, inside.len()));
        }
        _ => section.condition = section.condition.or(SectionCondition::read(inside)),
    }
}

/// Parses letters: date fields, `General`, `AM/PM` or an exponent. Anything else is literal text.
fn parse_word(first: char, rest: &mut Peekable<Chars<'_>>, section: &mut FormatSection) {
    let mut ahead = rest.clone();
    let mut takes = |word: &str| {
        let same = word
            .chars()
            .skip(1)
            .all(|letter| ahead.next().is_some_and(|next| next.eq_ignore_ascii_case(&letter)));
        let matches = same && word.starts_with(first.to_ascii_uppercase());
        if matches {
            *rest = ahead.clone();
        } else {
            ahead = rest.clone();
        }
        matches
    };
    if takes("GENERAL") || takes("STANDARD") {
        return section.parts.push(FormatToken::General);
    }
    if takes("AM/PM") || takes("A/P") {
        return section.parts.push(FormatToken::HalfDay);
    }
    if matches!(first, 'E' | 'e')
        && let Some(sign @ ('+' | '-')) = rest.peek().copied()
    {
        rest.next();
        return section.parts.push(FormatToken::Exponent { signed: sign == '+' });
    }
    let mut letters = 1;
    while rest.next_if(|letter| letter.eq_ignore_ascii_case(&first)).is_some() {
        letters += 1;
    }
    section.parts.push(match first.to_ascii_lowercase() {
        'y' => FormatToken::Year(letters),
        'm' => FormatToken::Month(letters),
        'd' => FormatToken::Day(letters),
        'h' => FormatToken::Hour(letters),
        's' => FormatToken::Second(letters),
        other => {
            section.is_foreign |= "begn".contains(other) || other == 'a' && letters > 2;
            return (0..letters).for_each(|_| section.push_text(first));
        }
    });
}
