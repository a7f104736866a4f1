//! Parses the number formats of `TEXT` (`#,##0.00;-0`, `dd/mm/yyyy hh:mm`).

/// A parsed format.
#[derive(Debug, Clone, PartialEq)]
pub(super) struct NumberFormat {
    /// One section for all numbers, two for numbers from 0 on and below 0, or three for numbers above 0,
    /// below 0, and 0.
    pub(super) sections: Vec<Section>,
    /// Text before and after a text value, if the format has such a section.
    pub(super) text: Option<(String, String)>,
}

/// Format for numbers of one sign.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Section {
    /// As short as possible.
    General,
    /// The same text for every number.
    Literal(String),
    /// With digits. `format` is for the engine, and `decimals` is the decimal to which the number must be
    /// rounded.
    Number { format: String, decimals: i32 },
    /// A format such as `0.00E+00`, in parts.
    Scientific { mantissa: String, decimals: i32, plus: bool, exponent: String, after: String },
    /// A fraction such as `# ?/?`, with the digit of the whole number if there is one, and the widths above
    /// and below the line.
    Fraction { whole: Option<char>, top: usize, bottom: usize, denominator: Denominator },
    /// A date or time.
    Date { pieces: Vec<Piece>, has_time: bool },
}

/// Denominator of a fraction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Denominator {
    /// The smallest one with the best result, up to this one.
    UpTo(u32),
    /// This one.
    Just(u32),
}

/// Part of a date or time.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum Piece {
    /// A format that the engine gets right.
    Plain(String),
    /// Text as it is.
    Literal(String),
    /// Minutes without an hour before them. The engine takes them for months.
    Minutes(String),
    /// Seconds with decimals.
    Seconds { format: String, decimals: i32 },
    /// Total number of seconds.
    AllSeconds(String),
}

/// Part of a section with a meaning.
#[derive(Debug, Clone, PartialEq)]
enum Token {
    Literal(String),
    /// `_x` or `*x`, shown as a space.
    Space(char, char),
    /// A run of the same letter, in lower case, and its length.
    Letters(char, usize),
    /// `[h]`, `[mm]`.
    Elapsed(char, usize),
    /// `AM/PM` or `A/P`.
    HalfDay(String),
    Sign(char),
}

impl NumberFormat {
    /// Parses a format. Returns `None` if it has parts that the engine does not write correctly.
    pub(super) fn read(format: &str) -> Option<NumberFormat> {
        let mut sections = split(format);
        if sections.len() > 4 {
            return None;
        }
        let text = if sections.len() == 4 || sections.iter().any(|section| section.trim() == "@") {
            Some(around_text(&tokens(&sections.pop()?)?)?)
        } else {
            None
        };
        if sections.is_empty() {
            return Some(NumberFormat { sections: vec![Section::General], text });
        }
        let sections = sections.iter().map(|section| Section::read(section)).collect::<Option<Vec<_>>>()?;
        Some(NumberFormat { sections, text })
    }
}

impl Section {
    fn read(section: &str) -> Option<Section> {
        if section.trim().eq_ignore_ascii_case("general") {
            return Some(Section::General);
        }
        let tokens = tokens(section)?;
        let is_date = |token: &Token| match token {
            Token::Letters(letter, _) => "ymdhs".contains(*letter),
            Token::Elapsed(..) | Token::HalfDay(_) => true,
            _ => false,
        };
        if tokens.iter().any(is_date) {
            return read_date(&tokens);
        }
        read_number(&tokens)
    }
}

fn read_number(tokens: &[Token]) -> Option<Section> {
    let is_digit = |token: &Token| matches!(token, Token::Sign('0' | '#' | '?'));
    let Some(last_digit) = tokens.iter().rposition(is_digit) else {
        let literal = |token: &Token| match token {
            Token::Literal(text) => Some(text.clone()),
            Token::Space(..) => Some(" ".to_owned()),
            Token::Sign(sign) => Some(sign.to_string()),
            // Unquoted letters. Some mean quarters, eras and other parts that the engine does not know.
            Token::Letters(letter, times) if !"qegbn".contains(*letter) || tokens.len() > 2 => {
                Some(letter.to_string().repeat(*times))
            }
            _ => None,
        };
        return Some(Section::Literal(tokens.iter().map(literal).collect::<Option<String>>()?));
    };
    let exponent = tokens.iter().position(|token| matches!(token, Token::Letters('e', 1)));
    let point = tokens.iter().position(|token| *token == Token::Sign('.')).unwrap_or(tokens.len());
    if let Some(at) = exponent {
        let sign = tokens.get(at + 1)?;
        let plus = *sign == Token::Sign('+');
        let digits = tokens[at + 2..].iter().take_while(|token| is_digit(token)).count();
        let whole = tokens[..at.min(point)].iter().filter(|token| is_digit(token)).count();
        if !(plus || *sign == Token::Sign('-')) || digits == 0 || whole != 1 {
            return None;
        }
        return Some(Section::Scientific {
            mantissa: written(&tokens[..at]),
            decimals: tokens[point.min(at)..at].iter().filter(|token| is_digit(token)).count() as i32,
            plus,
            exponent: written(&tokens[at + 2..at + 2 + digits]),
            after: around_text(&tokens[at + 2 + digits..]).map(|(after, _)| after)?,
        });
    }
    if let Some(line) = tokens.iter().position(|token| *token == Token::Sign('/')) {
        return read_fraction(&tokens[..line], &tokens[line + 1..]);
    }
    let has_letters = tokens.iter().any(|token| matches!(token, Token::Letters(..)));
    let comma_between = |two: &[Token]| two[0] == Token::Sign(',') && is_digit(&two[1]);
    if has_letters || tokens[point..].windows(2).any(comma_between) {
        return None;
    }
    // Each comma after all digits, or directly before the point, divides by a thousand.
    let commas =
        |from: usize| tokens[from + 1..].iter().take_while(|token| **token == Token::Sign(',')).count();
    let last_whole = tokens[..point].iter().rposition(is_digit).filter(|last| *last != last_digit);
    let thousands = commas(last_digit) + last_whole.map_or(0, commas);
    let decimals = tokens[point..].iter().filter(|token| is_digit(token)).count();
    let percents = tokens.iter().filter(|token| **token == Token::Sign('%')).count();
    let decimals = decimals as i32 + 2 * percents as i32 - 3 * thousands as i32;
    Some(Section::Number { format: written(tokens), decimals })
}

fn read_fraction(above: &[Token], below: &[Token]) -> Option<Section> {
    let is_digit = |token: &&Token| matches!(token, Token::Sign('0' | '#' | '?'));
    let width = |tokens: &[Token]| tokens.iter().filter(|token| **token == Token::Sign('?')).count();
    let digits = above.iter().rev().take_while(is_digit).count();
    let (before, above) = above.split_at(above.len() - digits);
    let whole = match before {
        [] => None,
        [whole @ .., Token::Literal(space)] if space == " " && whole.iter().all(|token| is_digit(&token)) => {
            Some(if whole.contains(&Token::Sign('0')) { '0' } else { '#' })
        }
        _ => return None,
    };
    let literal = |token: &Token| match token {
        Token::Literal(digit) => Some(digit.clone()),
        _ => None,
    };
    let denominator = if below.iter().all(|token| is_digit(&token)) {
        Denominator::UpTo(
            10_u32.pow(u32::try_from(below.len()).ok().filter(|digits| (1..=3).contains(digits))?) - 1,
        )
    } else {
        Denominator::Just(
            below.iter().map(literal).collect::<Option<String>>()?.parse().ok().filter(|n| *n > 0)?,
        )
    };
    (digits > 0).then_some(Section::Fraction { whole, top: width(above), bottom: width(below), denominator })
}

fn read_date(tokens: &[Token]) -> Option<Section> {
    let mut pieces = Vec::new();
    // Formats for one call of the engine, and true if they have more than literal text.
    let (mut plain, mut plain_text, mut has_part) = (Vec::new(), String::new(), false);
    let mut after_hour = false;
    let mut has_time = false;
    let half_day = tokens.iter().any(|token| matches!(token, Token::HalfDay(_)));
    let mut at = 0;
    while let Some(token) = tokens.get(at) {
        at += 1;
        let special = match token {
            Token::Letters('m', count @ 1..=2) if !after_hour && before_seconds(&tokens[at..]) => {
                Some(Piece::Minutes("0".repeat(*count)))
            }
            Token::Letters('s', count) if tokens.get(at) == Some(&Token::Sign('.')) => {
                let decimals =
                    tokens[at + 1..].iter().take_while(|token| **token == Token::Sign('0')).count();
                if decimals == 0 || half_day {
                    return None;
                }
                at += 1 + decimals;
                let format = format!("{}.{}", "0".repeat(*count), "0".repeat(decimals));
                Some(Piece::Seconds { format, decimals: decimals as i32 })
            }
            Token::Elapsed('s', count) => Some(Piece::AllSeconds("0".repeat(*count))),
            _ => None,
        };
        match token {
            Token::Letters('h' | 's', _) | Token::Elapsed(..) => has_time = true,
            Token::Letters(letter, _) if !"ymd".contains(*letter) => return None,
            _ => {}
        }
        match token {
            Token::Letters(letter, _) | Token::Elapsed(letter, _) => after_hour = *letter == 'h',
            _ => {}
        }
        if let Some(piece) = special {
            has_time = true;
            flush(&mut pieces, &mut plain, &mut plain_text, &mut has_part);
            pieces.push(piece);
            continue;
        }
        has_part |= matches!(token, Token::Letters(..) | Token::Elapsed(..) | Token::HalfDay(_));
        match token {
            Token::Literal(text) => plain_text.push_str(text),
            Token::Sign(sign) => plain_text.push(*sign),
            Token::Space(..) => plain_text.push(' '),
            _ => {}
        }
        plain.push(token.clone());
    }
    flush(&mut pieces, &mut plain, &mut plain_text, &mut has_part);
    Some(Section::Date { pieces, has_time })
}

fn flush(pieces: &mut Vec<Piece>, plain: &mut Vec<Token>, text: &mut String, has_part: &mut bool) {
    let (plain, text) = (std::mem::take(plain), std::mem::take(text));
    if std::mem::take(has_part) {
        pieces.push(Piece::Plain(written(&plain)));
    } else if !text.is_empty() {
        pieces.push(Piece::Literal(text));
    }
}

/// Returns true if the next letters are seconds.
fn before_seconds(tokens: &[Token]) -> bool {
    let mut letters = tokens.iter().filter(|token| matches!(token, Token::Letters(..) | Token::Elapsed(..)));
    matches!(letters.next(), Some(Token::Letters('s', _) | Token::Elapsed('s', _)))
}

/// Splits a format into sections at semicolons that are not part of a text.
fn split(format: &str) -> Vec<String> {
    let mut sections = vec![String::new()];
    let (mut quoted, mut escaped, mut bracket) = (false, false, false);
    for c in format.chars() {
        let plain = !quoted && !escaped && !bracket;
        if c == ';' && plain {
            sections.push(String::new());
            continue;
        }
        match c {
            '"' if !escaped => quoted = !quoted,
            '[' if plain => bracket = true,
            ']' if bracket => bracket = false,
            _ => {}
        }
        escaped = plain && matches!(c, '\\' | '_' | '*');
        if let Some(section) = sections.last_mut() {
            section.push(c);
        }
    }
    sections
}

/// Splits a section into tokens. Returns `None` if it has conditions or other brackets.
fn tokens(section: &str) -> Option<Vec<Token>> {
    let mut tokens = Vec::new();
    let mut rest = section;
    while let Some(c) = rest.chars().next() {
        let after = &rest[c.len_utf8()..];
        let lower = c.to_ascii_lowercase();
        rest = match c {
            '"' => {
                let end = after.find('"')?;
                tokens.push(Token::Literal(after[..end].to_owned()));
                &after[end + 1..]
            }
            '\\' | '_' | '*' => {
                let next = after.chars().next()?;
                tokens.push(if c == '\\' { Token::Literal(next.to_string()) } else { Token::Space(c, next) });
                &after[next.len_utf8()..]
            }
            '[' => {
                let end = after.find(']')?;
                tokens.extend(bracket(&after[..end])?);
                &after[end + 1..]
            }
            _ if rest.get(..5).is_some_and(|start| start.eq_ignore_ascii_case("am/pm")) => {
                tokens.push(Token::HalfDay(rest[..5].to_owned()));
                &rest[5..]
            }
            _ if c.is_ascii_alphabetic() => {
                let end = rest.find(|next: char| next.to_ascii_lowercase() != lower).unwrap_or(rest.len());
                let means_something = "abdeghmnqsy".contains(lower);
                tokens.push(match means_something {
                    true => Token::Letters(lower, end),
                    false => Token::Literal(rest[..end].to_owned()),
                });
                &rest[end..]
            }
            '0' | '#' | '?' | '.' | ',' | '%' | '/' | '+' | '-' | '@' => {
                tokens.push(Token::Sign(c));
                after
            }
            _ => {
                tokens.push(Token::Literal(c.to_string()));
                after
            }
        };
    }
    Some(tokens)
}

/// Parses the text in brackets: a colour (ignored), elapsed hours that may exceed 24, or a currency sign.
fn bracket(inside: &str) -> Option<Option<Token>> {
    const COLOURS: [&str; 8] = ["black", "blue", "cyan", "green", "magenta", "red", "white", "yellow"];
    let lower = inside.to_ascii_lowercase();
    if COLOURS.contains(&&*lower) || lower.starts_with("color") {
        return Some(None);
    }
    if let Some(currency) = inside.strip_prefix('$') {
        let sign = currency.split('-').next().unwrap_or_default();
        return Some((!sign.is_empty()).then(|| Token::Literal(sign.to_owned())));
    }
    let letter = lower.chars().next().filter(|letter| "hms".contains(*letter))?;
    lower.chars().all(|other| other == letter).then_some(Some(Token::Elapsed(letter, lower.len())))
}

/// Returns the text on both sides of an `@`.
fn around_text(tokens: &[Token]) -> Option<(String, String)> {
    let (mut before, mut after, mut passed) = (String::new(), String::new(), false);
    for token in tokens {
        let side = if passed { &mut after } else { &mut before };
        match token {
            Token::Sign('@') if !passed => passed = true,
            Token::Literal(text) => side.push_str(text),
            Token::Space(..) => side.push(' '),
            Token::Sign(sign @ ('+' | '-' | '/' | ',' | '.')) => side.push(*sign),
            _ => return None,
        }
    }
    Some((before, after))
}

/// Writes tokens as a format.
fn written(tokens: &[Token]) -> String {
    let mut format = String::new();
    for token in tokens {
        match token {
            Token::Literal(text)
                if text.len() == 1
                    && !text.starts_with(|c: char| c.is_alphanumeric() || matches!(c, '"' | '\\')) =>
            {
                format.push_str(text);
            }
            Token::Literal(text) => {
                format.push('"');
                format.push_str(text);
                format.push('"');
            }
            Token::Space(kind, width) => format.extend([kind, width]),
            Token::Letters(letter, count) => format.extend(std::iter::repeat_n(letter, *count)),
            Token::Elapsed(letter, count) => {
                format.push('[');
                format.extend(std::iter::repeat_n(letter, *count));
                format.push(']');
            }
            Token::HalfDay(text) => format.push_str(text),
            Token::Sign(sign) => format.push(*sign),
        }
    }
    format
}
