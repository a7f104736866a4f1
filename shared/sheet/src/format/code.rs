//! Parses a number format.

use std::iter::Peekable;
use std::str::Chars;

/// One section of a format: for positive numbers, for negative ones, or for zero.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct Section {
    pub(super) condition: Option<Condition>,
    pub(super) color: Option<&'static str>,
    pub(super) parts: Vec<Part>,
    /// True if it has letters that mean something to other programs, such as an era, and are literal here.
    pub(super) is_foreign: bool,
}

/// A condition such as `[<100]`.
#[derive(Debug, Clone, Copy, PartialEq)]
pub(super) struct Condition {
    relation: Relation,
    bound: f64,
}

#[derive(Debug, Clone, Copy, PartialEq)]
enum Relation {
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
    Equal,
    Unequal,
}

/// Part of a format.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Part {
    /// Literal text.
    Text(String),
    /// A currency symbol.
    Symbol(String),
    /// Placeholder for a digit: `0`, `#` or `?`.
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
    /// `@`: the value as it is.
    Value,
    /// Parts of a date or time, with their number of letters.
    Year(usize),
    Month(usize),
    Day(usize),
    Hour(usize),
    Minute(usize),
    Second(usize),
    /// Decimal digits of the seconds.
    Fraction(usize),
    /// AM or PM.
    HalfDay,
    /// All hours, minutes or seconds of a duration, with their number of letters.
    Elapsed(char, usize),
}

/// Parts of a value that a section shows.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub(super) struct Detail {
    pub(super) date: bool,
    /// True if hours may exceed 24.
    pub(super) duration: bool,
    /// 0 for no time, 1 for minutes, 2 for seconds.
    pub(super) time: usize,
    pub(super) places: usize,
}

impl Condition {
    pub(super) fn holds(self, number: f64) -> bool {
        match self.relation {
            Relation::Less => number < self.bound,
            Relation::LessOrEqual => number <= self.bound,
            Relation::Greater => number > self.bound,
            Relation::GreaterOrEqual => number >= self.bound,
            Relation::Equal => number == self.bound,
            Relation::Unequal => number != self.bound,
        }
    }

    /// Returns true if the condition is true only for negative numbers. The section then writes the minus
    /// sign itself.
    pub(super) fn is_negative(self) -> bool {
        match self.relation {
            Relation::Less => self.bound <= 0.0,
            Relation::LessOrEqual => self.bound < 0.0,
            _ => false,
        }
    }

    /// Parses a condition such as `<=100`.
    fn read(text: &str) -> Option<Condition> {
        let relations = [
            ("<=", Relation::LessOrEqual),
            (">=", Relation::GreaterOrEqual),
            ("<>", Relation::Unequal),
            ("<", Relation::Less),
            (">", Relation::Greater),
            ("=", Relation::Equal),
        ];
        let found =
            relations.into_iter().find_map(|(sign, relation)| Some((relation, text.strip_prefix(sign)?)));
        let (relation, bound) = found?;
        Some(Condition { relation, bound: bound.trim().parse().ok()? })
    }
}

impl Part {
    /// Returns true if the part belongs to a date.
    pub(super) fn is_date(&self) -> bool {
        matches!(self, Part::Year(_) | Part::Month(_) | Part::Day(_))
    }

    fn is_time(&self) -> bool {
        matches!(self, Part::Hour(_) | Part::Minute(_) | Part::Second(_) | Part::HalfDay | Part::Elapsed(..))
    }
}

impl Section {
    pub(super) const EMPTY: Section =
        Section { condition: None, color: None, parts: Vec::new(), is_foreign: false };

    /// Returns true if the section shows dates or times.
    pub(super) fn is_date_time(&self) -> bool {
        self.parts.iter().any(|part| part.is_date() || part.is_time())
    }

    pub(super) fn detail(&self) -> Detail {
        let mut detail = Detail::default();
        let mut after_point = false;
        for part in &self.parts {
            detail.duration |= matches!(part, Part::Elapsed(..));
            match part {
                part if part.is_date() => detail.date = true,
                Part::Second(_) | Part::Elapsed('s', _) => detail.time = 2,
                part if part.is_time() => detail.time = detail.time.max(1),
                Part::Fraction(places) => detail.places = *places,
                Part::Point => after_point = true,
                Part::Exponent { .. } => after_point = false,
                Part::Digit(_) if after_point => detail.places += 1,
                Part::Percent => detail.places += 2,
                _ => {}
            }
        }
        detail
    }

    fn push_text(&mut self, letter: char) {
        match self.parts.last_mut() {
            Some(Part::Text(text)) => text.push(letter),
            _ => self.parts.push(Part::Text(letter.to_string())),
        }
    }

    /// Distinguishes minutes from months, and finds the literal text in a date.
    fn finish(mut self) -> Section {
        if !self.is_date_time() {
            return self;
        }
        let mut parts: Vec<Part> = Vec::with_capacity(self.parts.len());
        for at in 0..self.parts.len() {
            let is_part = |part: &&Part| part.is_date() || part.is_time();
            let before = parts.iter().rev().find(is_part);
            let after = self.parts[at + 1..].iter().find(is_part);
            let part = match &self.parts[at] {
                Part::Month(letters @ 1..=2)
                    if matches!(before, Some(Part::Hour(_) | Part::Elapsed('h', _)))
                        || matches!(after, Some(Part::Second(_) | Part::Elapsed('s', _))) =>
                {
                    Part::Minute(*letters)
                }
                Part::Point if matches!(self.parts.get(at + 1), Some(Part::Digit(_))) => Part::Fraction(0),
                Part::Digit(digit) => match parts.last_mut() {
                    Some(Part::Fraction(places)) => {
                        *places += 1;
                        continue;
                    }
                    _ => Part::Text(digit.to_string()),
                },
                Part::Point => Part::Text(".".to_owned()),
                Part::Comma => Part::Text(",".to_owned()),
                Part::Slash => Part::Text("/".to_owned()),
                Part::Percent => Part::Text("%".to_owned()),
                part => part.clone(),
            };
            parts.push(part);
        }
        self.parts = parts;
        self
    }
}

/// Splits a format into its sections and parses them.
pub(super) fn parse(code: &str) -> Vec<Section> {
    let mut sections = Vec::new();
    let mut section = Section::EMPTY;
    let mut rest = code.chars().peekable();
    while let Some(letter) = rest.next() {
        match letter {
            ';' => sections.push(std::mem::replace(&mut section, Section::EMPTY).finish()),
            '"' => {
                rest.by_ref().take_while(|letter| *letter != '"').for_each(|letter| section.push_text(letter))
            }
            '\\' => rest.next().into_iter().for_each(|letter| section.push_text(letter)),
            // A space with the width of the next character.
            '_' => {
                rest.next();
                section.push_text(' ');
            }
            // Would fill the cell with the next character.
            '*' => drop(rest.next()),
            '[' => {
                let inside: String = rest.by_ref().take_while(|letter| *letter != ']').collect();
                bracket(&inside, &mut section);
            }
            '0' | '#' | '?' => section.parts.push(Part::Digit(letter)),
            '.' => section.parts.push(Part::Point),
            ',' => section.parts.push(Part::Comma),
            '%' => section.parts.push(Part::Percent),
            '@' => section.parts.push(Part::Value),
            '/' if section.parts.iter().any(|part| matches!(part, Part::Digit(_))) => {
                section.parts.push(Part::Slash)
            }
            '$' | '€' | '£' | '¥' | '₩' | '₪' | '₫' | '₱' | '₹' | '₺' | '₽' | '₦' | '฿' =>
            {
                section.parts.push(Part::Symbol(letter.to_string()));
            }
            _ if letter.is_ascii_alphabetic() => word(letter, &mut rest, &mut section),
            _ => section.push_text(letter),
        }
    }
    sections.push(section.finish());
    sections
}

/// Parses the text in brackets: a currency, a colour, a duration or a condition. Calendars are ignored.
fn bracket(inside: &str, section: &mut Section) {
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
        let symbol = symbol.rsplit_once('-').map_or(symbol, |(symbol, _)| symbol);
        if !symbol.is_empty() {
            section.parts.push(Part::Symbol(symbol.to_owned()));
        }
        return;
    }
    let unit = inside.chars().next().map(|letter| letter.to_ascii_lowercase());
    match unit {
        Some(unit @ ('h' | 'm' | 's'))
            if inside.chars().all(|letter| letter.to_ascii_lowercase() == unit) =>
        {
            section.parts.push(Part::Elapsed(unit, inside.len()));
        }
        _ => section.condition = section.condition.or(Condition::read(inside)),
    }
}

/// Parses letters: parts of dates, `General`, `AM/PM`, or an exponent. Others are literal text.
fn word(first: char, rest: &mut Peekable<Chars<'_>>, section: &mut Section) {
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
        return section.parts.push(Part::General);
    }
    if takes("AM/PM") || takes("A/P") {
        return section.parts.push(Part::HalfDay);
    }
    if matches!(first, 'E' | 'e')
        && let Some(sign @ ('+' | '-')) = rest.peek().copied()
    {
        rest.next();
        return section.parts.push(Part::Exponent { signed: sign == '+' });
    }
    let mut letters = 1;
    while rest.next_if(|letter| letter.eq_ignore_ascii_case(&first)).is_some() {
        letters += 1;
    }
    section.parts.push(match first.to_ascii_lowercase() {
        'y' => Part::Year(letters),
        'm' => Part::Month(letters),
        'd' => Part::Day(letters),
        'h' => Part::Hour(letters),
        's' => Part::Second(letters),
        other => {
            section.is_foreign |= "begn".contains(other) || other == 'a' && letters > 2;
            return (0..letters).for_each(|_| section.push_text(first));
        }
    });
}
