//! Replies as Lua values, and Lua values as replies (Redis Lua API reference, data type conversion).

use shared::resp::{Protocol, write};

use crate::values::{Result, State, Table, Val, Values, fail, number};
use crate::{heap, scope};

/// Deepest reply of a script. A table may contain itself.
const DEPTH_MAX: usize = 200;

/// The field of an error that the server has counted already.
pub(crate) const COUNTED: &str = "ignore_error_stats_update";

/// Takes one reply of the server from the front of `input`.
pub(crate) fn read(state: &mut State, input: &mut &[u8]) -> Result<Val> {
    let end = input.iter().position(|byte| *byte == b'\r').filter(|end| *end > 0);
    let Some((&[kind, ref line @ ..], [_, _, rest @ ..])) = end.map(|end| input.split_at(end)) else {
        return fail("the command gave no reply");
    };
    *input = rest;
    let float =
        || std::str::from_utf8(line).ok().and_then(|text| text.parse::<f64>().ok()).unwrap_or(f64::NAN);
    let size = || line.iter().fold(0, |size, digit| size * 10 + usize::from(digit & 0xf));
    let (name, value) = match kind {
        b':' => return Ok(Val::Num(float())),
        b'_' => return Ok(Val::Nil),
        b'#' => return Ok(Val::Bool(line == b"t")),
        b'$' | b'*' if line == b"-1" => return Ok(Val::Bool(false)),
        b'$' | b'=' => {
            let Some((bytes, [_, _, rest @ ..])) = input.split_at_checked(size()) else {
                return fail("the reply is cut short");
            };
            *input = rest;
            heap::fits(state, bytes.len())?;
            let (b'=', [a, b, c, _, text @ ..]) = (kind, bytes) else { return Ok(state.string(bytes)) };
            let (table, format, text) = (state.table(0), state.string([*a, *b, *c]), state.string(text));
            state.set_field(table, "string", text)?;
            state.set_field(table, "format", format)?;
            ("verbatim_string", Val::Table(table))
        }
        b'*' | b'>' => {
            heap::fits(state, size() * size_of::<Val>())?;
            let table = state.table(size());
            for index in 1..=size() {
                let element = read(state, input)?;
                state.set(table, number(index), element)?;
            }
            return Ok(Val::Table(table));
        }
        // Scripts do not see attributes, only the reply after them.
        b'|' => {
            (0..2 * size()).try_for_each(|_| read(state, input).map(drop))?;
            return read(state, input);
        }
        b'%' | b'~' => {
            let table = state.table(0);
            for _ in 0..size() {
                let key = read(state, input)?;
                let value = if kind == b'%' { read(state, input)? } else { Val::Bool(true) };
                state.set(table, key, value)?;
            }
            (if kind == b'%' { "map" } else { "set" }, Val::Table(table))
        }
        b'-' => {
            let (table, text) = (state.table(0), state.string(line));
            state.set_field(table, "err", text)?;
            state.set_field(table, COUNTED, Val::Bool(true))?;
            return Ok(Val::Table(table));
        }
        b',' => ("double", Val::Num(float())),
        b'(' => ("big_number", state.string(line)),
        _ => ("ok", state.string(line)),
    };
    state.record(name, value)
}

/// Writes the result of a script as a reply.
pub(crate) struct Writer<'w> {
    pub(crate) state: &'w mut State,
    pub(crate) out: &'w mut Vec<u8>,
    /// Length of `out` before the reply.
    pub(crate) start: usize,
    /// The protocol of the client.
    pub(crate) protocol: Protocol,
    /// True if the script has chosen RESP3. Only then booleans stay booleans.
    pub(crate) has_booleans: bool,
}

impl Writer<'_> {
    /// Appends a value that lies inside `depth` tables.
    pub(crate) fn value(&mut self, value: Val, depth: usize) -> Result<()> {
        scope::visit(self.state)?;
        if self.out.len() - self.start > heap::HEAP_BYTES_MAX {
            return fail("the reply of the script is too long");
        }
        match value {
            Val::Str(_) => write::bulk(self.out, self.state.bytes(value)),
            Val::Num(number) => write::integer(self.out, number as i64),
            Val::Bool(value) if self.has_booleans => write::boolean(self.out, self.protocol, value),
            Val::Bool(true) => write::integer(self.out, 1),
            Val::Table(_) if depth >= DEPTH_MAX => write::error(self.out, "ERR reached lua stack limit"),
            Val::Table(table) if self.special(table, depth + 1)? => {}
            Val::Table(table) => {
                let count = (1..).take_while(|index| !self.state.get(table, number(*index)).is_nil()).count();
                write::array(self.out, count);
                for index in 1..=count {
                    self.value(self.state.get(table, number(index)), depth + 1)?;
                }
            }
            _ => write::null(self.out, self.protocol),
        }
        Ok(())
    }

    /// Appends a table that stands for another type than an array. Returns false for other tables.
    fn special(&mut self, table: Table, depth: usize) -> Result<bool> {
        if self.state.gc.tables.get(table).is_none_or(|table| table.hash_size() == 0) {
            return Ok(false);
        }
        if let Some(text) = self.line(table, "err") {
            write::error(self.out, &text);
        } else if let Some(text) = self.line(table, "ok") {
            write::simple(self.out, &text);
        } else if let Val::Num(number) = self.state.field(table, "double") {
            write::double(self.out, self.protocol, number);
        } else if let Some(digits) = self.line(table, "big_number") {
            write::big_number(self.out, self.protocol, &digits);
        } else if let Val::Table(verbatim) = self.state.field(table, "verbatim_string")
            && let Some(format) = self.line(verbatim, "format")
            && let text @ Val::Str(_) = self.state.field(verbatim, "string")
        {
            let format = std::array::from_fn(|at| format.as_bytes().get(at).copied().unwrap_or(b' '));
            write::verbatim(self.out, self.protocol, format, self.state.bytes(text));
        } else if let Val::Table(map) = self.state.field(table, "map") {
            let entries = self.state.entries(map)?;
            write::map(self.out, self.protocol, entries.len());
            entries.into_iter().flat_map(<[Val; 2]>::from).try_for_each(|value| self.value(value, depth))?;
        } else if let Val::Table(set) = self.state.field(table, "set") {
            let entries = self.state.entries(set)?;
            write::set(self.out, self.protocol, entries.len());
            entries.into_iter().try_for_each(|(member, _)| self.value(member, depth))?;
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    /// Returns a field that is a string, with spaces for its line ends.
    fn line(&mut self, table: Table, name: &str) -> Option<String> {
        let value @ Val::Str(_) = self.state.field(table, name) else { return None };
        Some(self.state.text(value)?.replace(['\r', '\n'], " "))
    }
}
