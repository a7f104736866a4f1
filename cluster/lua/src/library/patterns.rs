//! `string.find`, `match`, `gmatch` and `gsub` (Lua 5.1 manual, section 5.4.1).
//!
//! Pattern matching can take arbitrarily long, and rilua's matcher cannot be interrupted. This implementation
//! polls the host so that the script can be aborted.

use std::ops::Range;

use crate::values::{Functions, Result, State, Val, Values, fail, number};
use crate::{heap, scope};

pub(super) const FUNCTIONS: Functions = &[
    ("find", |state| search(state, true)),
    ("match", |state| search(state, false)),
    ("gmatch", all_matches),
    ("gfind", all_matches),
    ("gsub", substitute),
];

/// Maximum number of captures per pattern.
const CAPTURES_MAX: usize = 32;

/// Maximum backtracking depth, in pattern items.
const DEPTH_MAX: usize = 200;

/// Number of bytes to examine before polling the host again.
const STEPS_PER_CHECK: usize = 10_000;

#[derive(Clone)]
enum Capture {
    /// A capture that starts at this position and has not been closed yet.
    Open(usize),
    Text(Range<usize>),
    /// A position capture, written `()`.
    Position(usize),
}

/// A full match and its captures.
struct Match {
    whole: Range<usize>,
    captures: Vec<Capture>,
}

impl Match {
    /// Returns the captures, or the full match if there are none.
    fn results(&self) -> Vec<Capture> {
        if self.captures.is_empty() { vec![Capture::Text(self.whole.clone())] } else { self.captures.clone() }
    }
}

struct Matcher<'m> {
    subject: &'m [u8],
    captures: Vec<Capture>,
    depth: usize,
    steps: usize,
}

/// Returns the first match at or after `from`. An anchored pattern can only match at `from`.
fn first_match(subject: &[u8], pattern: &[u8], from: usize, is_anchored: bool) -> Result<Option<Match>> {
    let mut matcher = Matcher { subject, captures: Vec::new(), depth: 0, steps: 0 };
    for start in from..=if is_anchored { from } else { subject.len() } {
        if let Some(end) = matcher.match_at(start, pattern)? {
            return Ok(Some(Match { whole: start..end, captures: matcher.captures }));
        }
    }
    Ok(None)
}

impl Matcher<'_> {
    /// Matches the pattern at `at` and returns the end position.
    fn match_at(&mut self, at: usize, pattern: &[u8]) -> Result<Option<usize>> {
        if self.depth >= DEPTH_MAX {
            return fail("pattern too complex");
        }
        self.depth += 1;
        let end = self.match_items(at, pattern);
        self.depth -= 1;
        end
    }

    fn charge_steps(&mut self, steps: usize) -> Result<()> {
        self.steps += steps;
        if self.steps > STEPS_PER_CHECK {
            self.steps = 0;
            scope::with_current(|scope| scope.host.check()).or_else(fail)?;
        }
        Ok(())
    }

    fn match_items(&mut self, mut at: usize, mut pattern: &[u8]) -> Result<Option<usize>> {
        loop {
            self.charge_steps(1)?;
            let ahead = &self.subject[at..];
            let (length, rest) = match pattern {
                [] => return Ok(Some(at)),
                [b'$'] => return Ok(ahead.is_empty().then_some(at)),
                [b'(', b')', rest @ ..] => return self.open(Capture::Position(at), at, rest),
                [b'(', rest @ ..] => return self.open(Capture::Open(at), at, rest),
                [b')', rest @ ..] => return self.close_capture(at, rest),
                [b'%', b'b', open, close, rest @ ..] => {
                    let length = balanced_len(ahead, *open, *close);
                    self.charge_steps(length.unwrap_or(ahead.len()))?;
                    (length, rest)
                }
                [b'%', b'b', ..] => return fail("unbalanced pattern"),
                [b'%', b'f', rest @ ..] => {
                    if rest.first() != Some(&b'[') {
                        return fail("missing '[' after '%f' in pattern");
                    }
                    let (set, rest) = split_class(rest)?;
                    let before = at.checked_sub(1).map_or(0, |before| self.subject[before]);
                    let after = ahead.first().copied().unwrap_or(0);
                    ((!matches_class(set, before) && matches_class(set, after)).then_some(0), rest)
                }
                [b'%', digit @ b'0'..=b'9', rest @ ..] => {
                    let index = usize::from(digit.wrapping_sub(b'1'));
                    let Some(Capture::Text(earlier)) = self.captures.get(index).cloned() else {
                        return fail("invalid capture index");
                    };
                    self.charge_steps(earlier.len())?;
                    (ahead.starts_with(&self.subject[earlier.clone()]).then_some(earlier.len()), rest)
                }
                _ => {
                    let (class, rest) = split_class(pattern)?;
                    self.charge_steps(class.len())?;
                    match rest {
                        [kind @ (b'?' | b'*' | b'+' | b'-'), rest @ ..] => {
                            return self.match_repetition(at, class, *kind, rest);
                        }
                        _ => (ahead.first().filter(|byte| matches_class(class, **byte)).map(|_| 1), rest),
                    }
                }
            };
            let Some(length) = length else { return Ok(None) };
            (at, pattern) = (at + length, rest);
        }
    }

    /// Matches a character class with a quantifier (`?`, `*`, `+` or `-`), followed by the rest of the
    /// pattern.
    fn match_repetition(&mut self, at: usize, class: &[u8], kind: u8, rest: &[u8]) -> Result<Option<usize>> {
        let mut end = at;
        loop {
            if kind == b'-'
                && let found @ Some(_) = self.match_at(end, rest)?
            {
                return Ok(found);
            }
            self.charge_steps(class.len())?;
            if kind == b'?' && end > at
                || !self.subject.get(end).is_some_and(|byte| matches_class(class, *byte))
            {
                break;
            }
            end += 1;
        }
        for end in (at + usize::from(kind == b'+')..=end).rev().take_while(|_| kind != b'-') {
            if let found @ Some(_) = self.match_at(end, rest)? {
                return Ok(found);
            }
        }
        Ok(None)
    }

    fn open(&mut self, capture: Capture, at: usize, rest: &[u8]) -> Result<Option<usize>> {
        if self.captures.len() >= CAPTURES_MAX {
            return fail("too many captures");
        }
        self.captures.push(capture);
        let end = self.match_at(at, rest)?;
        self.captures.truncate(self.captures.len() - usize::from(end.is_none()));
        Ok(end)
    }

    fn close_capture(&mut self, at: usize, rest: &[u8]) -> Result<Option<usize>> {
        let open = self.captures.iter().enumerate().rev().find_map(|(index, capture)| match capture {
            Capture::Open(start) => Some((index, *start)),
            _ => None,
        });
        let Some((index, start)) = open else { return fail("invalid pattern capture") };
        self.captures[index] = Capture::Text(start..at);
        let end = self.match_at(at, rest)?;
        if end.is_none() {
            self.captures[index] = Capture::Open(start);
        }
        Ok(end)
    }
}

/// Returns the length of the substring from the `open` delimiter to the matching `close` delimiter.
fn balanced_len(text: &[u8], open: u8, close: u8) -> Option<usize> {
    let mut depth = 1_usize;
    let closes = |byte: &u8| {
        depth = if *byte == close { depth - 1 } else { depth + usize::from(*byte == open) };
        depth == 0
    };
    Some(text.strip_prefix(&[open])?.iter().position(closes)? + 2)
}

/// Splits a pattern after its first class: a byte, `%a`, or a set in brackets.
fn split_class(pattern: &[u8]) -> Result<(&[u8], &[u8])> {
    let length = match pattern {
        [b'%'] => return fail("malformed pattern (ends with '%')"),
        [b'%', ..] => 2,
        [b'[', rest @ ..] => {
            // The first member may be `]`.
            let mut at = 1 + usize::from(rest.first() == Some(&b'^'));
            loop {
                let Some(byte) = pattern.get(at) else { return fail("malformed pattern (missing ']')") };
                at += 1 + usize::from(*byte == b'%');
                if pattern.get(at) == Some(&b']') {
                    break at + 1;
                }
            }
        }
        _ => 1,
    };
    Ok(pattern.split_at(length.min(pattern.len())))
}

fn matches_class(class: &[u8], byte: u8) -> bool {
    match class {
        [b'.'] => true,
        [b'%', letter] => matches_named_class(*letter, byte),
        [b'[', b'^', members @ .., b']'] => !matches_set(members, byte),
        [b'[', members @ .., b']'] => matches_set(members, byte),
        _ => class == [byte],
    }
}

fn matches_set(mut members: &[u8], byte: u8) -> bool {
    loop {
        let (found, rest) = match members {
            [] => return false,
            [b'%', letter, rest @ ..] => (matches_named_class(*letter, byte), rest),
            [low, b'-', high, rest @ ..] => ((*low..=*high).contains(&byte), rest),
            [member, rest @ ..] => (*member == byte, rest),
        };
        if found {
            return true;
        }
        members = rest;
    }
}

fn matches_named_class(letter: u8, byte: u8) -> bool {
    let is = match letter.to_ascii_lowercase() {
        b'a' => byte.is_ascii_alphabetic(),
        b'c' => byte.is_ascii_control(),
        b'd' => byte.is_ascii_digit(),
        b'l' => byte.is_ascii_lowercase(),
        b'p' => byte.is_ascii_punctuation(),
        b's' => byte.is_ascii_whitespace() || byte == 0x0b,
        b'u' => byte.is_ascii_uppercase(),
        b'w' => byte.is_ascii_alphanumeric(),
        b'x' => byte.is_ascii_hexdigit(),
        b'z' => byte == 0,
        _ => return letter == byte,
    };
    is == letter.is_ascii_lowercase()
}

/// Returns the value of a capture in the string `subject`.
fn capture_value(state: &mut State, subject: Val, capture: &Capture) -> Result<Val> {
    match capture {
        Capture::Open(_) => fail("unfinished capture"),
        Capture::Position(at) => Ok(number(at + 1)),
        Capture::Text(range) => {
            heap::check_capacity(state, range.len())?;
            let text = state.bytes(subject)[range.clone()].to_vec();
            Ok(state.string(text))
        }
    }
}

fn push_captures(state: &mut State, subject: Val, captures: &[Capture]) -> Result<u32> {
    for capture in captures {
        let value = capture_value(state, subject, capture)?;
        state.push(value);
    }
    Ok(captures.len() as u32)
}

fn strip_anchor(pattern: &[u8]) -> (&[u8], bool) {
    pattern.strip_prefix(b"^").map_or((pattern, false), |rest| (rest, true))
}

/// Implements `match` and `find`. `find` also returns the match positions, before the captures.
fn search(state: &mut State, is_find: bool) -> Result<u32> {
    let (subject, pattern) = (state.string_argument(1)?, state.string_argument(2)?);
    let (text, from) = (state.bytes(subject), state.opt_integer(3, 1)?);
    let from =
        if from < 0 { from + text.len() as i64 } else { from - 1 }.clamp(0, text.len() as i64) as usize;
    let found = if is_find && state.argument(4).is_truthy() {
        let escaped = |byte: &u8| [b'%', *byte].into_iter().skip(byte.is_ascii_alphanumeric().into());
        first_match(text, &state.bytes(pattern).iter().flat_map(escaped).collect::<Vec<_>>(), from, false)?
    } else {
        let (pattern, is_anchored) = strip_anchor(state.bytes(pattern));
        first_match(text, pattern, from, is_anchored)?
    };
    match found {
        None => state.return_value(Val::Nil),
        Some(found) if is_find => {
            state.push(number(found.whole.start + 1));
            state.push(number(found.whole.end));
            Ok(2 + push_captures(state, subject, &found.captures)?)
        }
        Some(found) => push_captures(state, subject, &found.results()),
    }
}

fn all_matches(state: &mut State) -> Result<u32> {
    let next = |state: &mut State| {
        let &mut [subject, pattern, Val::Num(from)] = state.upvalues() else { return Ok(0) };
        let found = first_match(state.bytes(subject), state.bytes(pattern), from as usize, false)?;
        let Some(found) = found else { return Ok(0) };
        state.upvalues()[2] = number(found.whole.end + usize::from(found.whole.is_empty()));
        push_captures(state, subject, &found.results())
    };
    let upvalues = [state.string_argument(1)?, state.string_argument(2)?, number(0)];
    let next = state.function(next, &upvalues);
    state.return_value(next)
}

fn substitute(state: &mut State) -> Result<u32> {
    let (subject, pattern) = (state.string_argument(1)?, state.string_argument(2)?);
    let with = match state.argument(3) {
        with @ (Val::Table(_) | Val::Function(_)) => with,
        Val::Str(_) | Val::Num(_) => state.string_argument(3)?,
        _ => return Err(state.arg_error(3, "string/function/table expected")),
    };
    let (length, most) = (state.bytes(subject).len(), state.opt_integer(4, i64::MAX)?);
    let (mut out, mut copied, mut from, mut count) = (Vec::new(), 0, 0, 0);
    while count < most && from <= length {
        heap::tick(state)?;
        let (pattern, is_anchored) = strip_anchor(state.bytes(pattern));
        let Some(found) = first_match(state.bytes(subject), pattern, from, is_anchored)? else { break };
        out.extend_from_slice(&state.bytes(subject)[copied..found.whole.start]);
        append_replacement(state, subject, &found, with, &mut out)?;
        (copied, from) = (found.whole.end, found.whole.end + usize::from(found.whole.is_empty()));
        count += 1;
        if is_anchored {
            break;
        }
    }
    out.extend_from_slice(&state.bytes(subject)[copied..]);
    state.return_string(out)?;
    state.push(Val::Num(count as f64));
    Ok(2)
}

/// Appends the replacement for one match.
fn append_replacement(
    state: &mut State,
    subject: Val,
    found: &Match,
    with: Val,
    out: &mut Vec<u8>,
) -> Result<()> {
    let (captures, whole) = (found.results(), Capture::Text(found.whole.clone()));
    let append = |state: &mut State, out: &mut Vec<u8>, piece: Val| {
        let piece = if piece.is_truthy() { piece } else { capture_value(state, subject, &whole)? };
        match piece {
            Val::Str(_) => out.extend_from_slice(state.bytes(piece)),
            Val::Num(_) => out.extend_from_slice(piece.to_string().as_bytes()),
            _ => return fail(format!("invalid replacement value (a {})", piece.type_name())),
        }
        heap::check_capacity(state, out.len())
    };
    if let Val::Str(_) = with {
        let mut template = state.bytes(with).to_vec().into_iter();
        while let Some(byte) = template.next() {
            match (byte == b'%').then(|| template.next().unwrap_or(0)) {
                Some(b'0') => append(state, out, Val::Nil)?,
                Some(digit @ b'1'..=b'9') => {
                    let Some(capture) = captures.get(usize::from(digit - b'1')) else {
                        return fail("invalid capture index");
                    };
                    let piece = capture_value(state, subject, capture)?;
                    append(state, out, piece)?;
                }
                escaped => out.push(escaped.unwrap_or(byte)),
            }
        }
        return heap::check_capacity(state, out.len());
    }
    let values =
        captures.iter().map(|capture| capture_value(state, subject, capture)).collect::<Result<Vec<_>>>()?;
    let piece = match (with, values.first()) {
        (Val::Table(_), Some(key)) => state.gettable(with, *key)?,
        _ => state.call(with, &values)?,
    };
    append(state, out, piece)
}
