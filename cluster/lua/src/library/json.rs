//! The `cjson` library. It is compatible with Lua CJSON 2.1 and supports a subset of its settings. Strings
//! are raw bytes and need not be UTF-8.

use crate::heap;
use crate::scope::{self, JsonSettings};
use crate::values::{Functions, LuaTable, Result, State, Val, Values, fail, number};

pub(super) const FUNCTIONS: Functions = &[
    ("encode", encode),
    ("decode", decode),
    ("encode_max_depth", |state| set_depth(state, |settings| &mut settings.encode_depth)),
    ("decode_max_depth", |state| set_depth(state, |settings| &mut settings.decode_depth)),
    ("encode_invalid_numbers", |state| {
        set_enum_option(state, &["off", "on", "null"], |settings| &mut settings.invalid_numbers)
    }),
    ("encode_keep_buffer", |state| {
        set_enum_option(state, &["off", "on"], |settings| &mut settings.keep_buffer)
    }),
];

/// `cjson.null`.
pub(super) const NULL: Val = Val::LightUserdata(0);

/// Maximum nesting depth of arrays and objects.
const DEPTH_MAX: usize = 1_000;

/// Initial settings for each script.
pub(crate) const DEFAULTS: JsonSettings = JsonSettings {
    encode_depth: DEPTH_MAX,
    decode_depth: DEPTH_MAX,
    invalid_numbers: "off",
    keep_buffer: "on",
};

fn settings() -> JsonSettings {
    scope::with_current(|scope| scope.run.json)
}

/// Gets or sets a depth limit. The limit cannot exceed [`DEPTH_MAX`] because of the stack size.
fn set_depth(state: &mut State, setting: fn(&mut JsonSettings) -> &mut usize) -> Result<u32> {
    if !matches!(state.argument(1), Val::Nil) {
        let depth = state.text(state.argument(1)).and_then(|text| text.parse().ok());
        let Some(depth @ 1..=DEPTH_MAX) = depth else {
            return Err(state.arg_error(1, &format!("expected integer between 1 and {DEPTH_MAX}")));
        };
        scope::with_current(|scope| *setting(&mut scope.run.json) = depth);
    }
    state.return_value(number(*setting(&mut settings())))
}

/// Gets or sets an option that has a fixed set of values. Booleans map to `on` and `off`.
fn set_enum_option(
    state: &mut State,
    choices: &[&'static str],
    setting: fn(&mut JsonSettings) -> &mut &'static str,
) -> Result<u32> {
    let choice = match state.argument(1) {
        Val::Nil => Some(*setting(&mut settings())),
        Val::Bool(is_on) => Some(if is_on { "on" } else { "off" }),
        word => choices.iter().copied().find(|choice| choice.as_bytes() == state.bytes(word)),
    };
    let Some(choice) = choice else { return Err(state.arg_error(1, "invalid option")) };
    scope::with_current(|scope| *setting(&mut scope.run.json) = choice);
    match choice {
        "on" | "off" => state.return_value(Val::Bool(choice == "on")),
        _ => state.return_string(choice),
    }
}

fn encode(state: &mut State) -> Result<u32> {
    if state.count() != 1 {
        return Err(state.arg_error(1, "expected 1 argument"));
    }
    heap::reserve(state, 0)?;
    let mut out = Vec::new();
    write(state, state.argument(1), 0, &mut out)?;
    state.return_string(out)
}

fn write(state: &mut State, value: Val, depth: usize, out: &mut Vec<u8>) -> Result<()> {
    scope::check_traversal_limits(state)?;
    match value {
        Val::Nil | Val::LightUserdata(0) => out.extend_from_slice(b"null"),
        Val::Num(number) if !number.is_finite() => match settings().invalid_numbers {
            "on" if number.is_nan() => out.extend_from_slice(b"nan"),
            "on" => out.extend_from_slice(if number > 0.0 { b"inf" } else { b"-inf" }),
            "null" => out.extend_from_slice(b"null"),
            _ => return fail("Cannot serialise number: must not be NaN or Inf"),
        },
        Val::Num(_) | Val::Bool(_) => out.extend_from_slice(value.to_string().as_bytes()),
        Val::Str(_) => write_string(state.bytes(value), out),
        Val::Table(table) => write_table(state, table, depth + 1, out)?,
        _ => return fail(format!("Cannot serialise {}: type not supported", value.type_name())),
    }
    heap::check_capacity(state, out.len())
}

fn write_table(state: &mut State, table: LuaTable, depth: usize, out: &mut Vec<u8>) -> Result<()> {
    if depth > settings().encode_depth {
        return fail(format!("Cannot serialise, excessive nesting ({depth})"));
    }
    scope::check_can_continue(state)?;
    let entries = state.entries(table)?;
    let length = array_length(&entries).filter(|length| *length > 0);
    if length.is_some_and(|length| length > 10 && length > 2 * entries.len()) {
        return fail("Cannot serialise table: excessively sparse array");
    }
    if let Some(length) = length {
        drop(entries);
        for index in 1..=length {
            out.push(if index == 1 { b'[' } else { b',' });
            write(state, state.get(table, number(index)), depth, out)?;
        }
        out.push(b']');
        return Ok(());
    }
    // A large self-referencing table is traversed again at every nesting level.
    heap::check_capacity(state, size_of_val(&entries[..]) * depth)?;
    out.push(b'{');
    for (index, (key, value)) in entries.into_iter().enumerate() {
        out.extend((index > 0).then_some(b','));
        match key {
            Val::Str(_) => write_string(state.bytes(key), out),
            Val::Num(_) => write_string(key.to_string().as_bytes(), out),
            _ => {
                return fail(format!(
                    "Cannot serialise {}: table key must be a number or string",
                    key.type_name()
                ));
            }
        }
        out.push(b':');
        write(state, value, depth, out)?;
    }
    out.push(b'}');
    Ok(())
}

/// Returns the largest key if all keys are positive integers.
pub(super) fn array_length(entries: &[(Val, Val)]) -> Option<usize> {
    entries.iter().try_fold(0, |length, (key, _)| {
        let index = key.as_number().filter(|index| *index >= 1.0 && index.fract() == 0.0)?;
        Some(length.max(index as usize))
    })
}

fn write_string(bytes: &[u8], out: &mut Vec<u8>) {
    out.push(b'"');
    for &byte in bytes {
        match b"\"\\/\x08\x0c\n\r\t".iter().position(|special| *special == byte) {
            Some(at) => out.extend([b'\\', b"\"\\/bfnrt"[at]]),
            None if byte.is_ascii_control() => out.extend_from_slice(format!("\\u{byte:04x}").as_bytes()),
            None => out.push(byte),
        }
    }
    out.push(b'"');
}

fn decode(state: &mut State) -> Result<u32> {
    if state.count() != 1 {
        return Err(state.arg_error(1, "expected 1 argument"));
    }
    let text = state.check_string(1)?;
    heap::reserve(state, text.len())?;
    let mut reader = JsonParser { text: &text, at: 0 };
    let value = reader.parse_value(state, 1)?;
    if reader.peek().is_some() { reader.expected("the end") } else { state.return_value(value) }
}

struct JsonParser<'r> {
    text: &'r [u8],
    at: usize,
}

impl JsonParser<'_> {
    /// Returns the next non-whitespace byte.
    fn peek(&mut self) -> Option<u8> {
        self.at += self.text[self.at..].iter().take_while(|byte| b" \t\r\n".contains(byte)).count();
        self.text.get(self.at).copied()
    }

    fn skip(&mut self, byte: u8) -> bool {
        let is_next = self.peek() == Some(byte);
        self.at += usize::from(is_next);
        is_next
    }

    fn expected<T>(&mut self, what: &str) -> Result<T> {
        let found = match self.peek() {
            None => "T_END",
            Some(b'{') => "T_OBJ_BEGIN",
            Some(b'}') => "T_OBJ_END",
            Some(b'[') => "T_ARR_BEGIN",
            Some(b']') => "T_ARR_END",
            Some(b',') => "T_COMMA",
            Some(b':') => "T_COLON",
            Some(b'"') => "T_STRING",
            Some(b'0'..=b'9') => "T_NUMBER",
            Some(_) => "invalid token",
        };
        self.syntax_error(what, found)
    }

    fn syntax_error<T>(&self, what: &str, found: &str) -> Result<T> {
        fail(format!("Expected {what} but found {found} at character {}", self.at + 1))
    }

    fn parse_value(&mut self, state: &mut State, depth: usize) -> Result<Val> {
        scope::check_traversal_limits(state)?;
        match self.peek() {
            Some(b'"') => self.parse_string().map(|string| state.string(string)),
            Some(open @ (b'[' | b'{')) => self.parse_table(state, open == b'{', depth),
            _ => self.parse_literal(),
        }
    }

    fn parse_table(&mut self, state: &mut State, is_object: bool, depth: usize) -> Result<Val> {
        self.at += 1;
        if depth > settings().decode_depth {
            return fail(format!("Found too many nested data structures ({depth}) at character {}", self.at));
        }
        let (table, close) = (state.table(0), if is_object { b'}' } else { b']' });
        let mut count = 0;
        while !self.skip(close) {
            if count > 0 && !self.skip(b',') {
                return self.expected(if is_object { "comma or object end" } else { "comma or array end" });
            }
            count += 1;
            let key = if is_object { state.string(self.parse_key()?) } else { number(count) };
            let value = self.parse_value(state, depth + 1)?;
            state.set(table, key, value)?;
        }
        Ok(Val::Table(table))
    }

    fn parse_key(&mut self) -> Result<Vec<u8>> {
        if self.peek() != Some(b'"') {
            return self.expected("object key string");
        }
        let key = self.parse_string()?;
        if self.skip(b':') { Ok(key) } else { self.expected("colon") }
    }

    /// Parses a number or keyword. Like CJSON, also accepts `nan`, `inf` and hexadecimal numbers.
    fn parse_literal(&mut self) -> Result<Val> {
        let rest = &self.text[self.at..];
        let length =
            rest.iter().take_while(|byte| byte.is_ascii_alphanumeric() || b"+-.".contains(byte)).count();
        let value = match std::str::from_utf8(&rest[..length]).unwrap_or_default() {
            "true" => Some(Val::Bool(true)),
            "false" => Some(Val::Bool(false)),
            "null" => Some(NULL),
            word if word.starts_with("0x") => {
                u64::from_str_radix(&word[2..], 16).ok().map(|n| Val::Num(n as f64))
            }
            word => word.parse().ok().filter(|_| !word.starts_with('.')).map(Val::Num),
        };
        let Some(value) = value else { return self.expected("value") };
        self.at += length;
        Ok(value)
    }

    fn parse_string(&mut self) -> Result<Vec<u8>> {
        let mut string = Vec::new();
        self.at += 1;
        loop {
            match self.text[self.at..] {
                [] | [0, ..] => return self.syntax_error("value", "unexpected end of string"),
                [b'"', ..] => {
                    self.at += 1;
                    return Ok(string);
                }
                [b'\\', b'u', ..] => {
                    let units = [self.at, self.at + 6].into_iter().map_while(|at| self.parse_code_unit(at));
                    let Some(Ok(character)) = char::decode_utf16(units).next() else {
                        return self.syntax_error("value", "invalid unicode escape code");
                    };
                    string.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
                    self.at += 6 * character.len_utf16();
                }
                [b'\\', ref rest @ ..] => {
                    let known = b"\"\\/bfnrt".iter().position(|letter| rest.first() == Some(letter));
                    let Some(known) = known else { return self.syntax_error("value", "invalid escape code") };
                    string.push(b"\"\\/\x08\x0c\n\r\t"[known]);
                    self.at += 2;
                }
                [byte, ..] => {
                    string.push(byte);
                    self.at += 1;
                }
            }
        }
    }

    /// Returns the UTF-16 code unit of a `\uXXXX` escape.
    fn parse_code_unit(&self, at: usize) -> Option<u16> {
        let digits = self.text.get(at..at + 6)?.strip_prefix(b"\\u")?;
        digits.iter().try_fold(0, |unit, digit| Some(unit << 4 | char::from(*digit).to_digit(16)? as u16))
    }
}
