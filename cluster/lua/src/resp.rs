//! Conversion between replies and Lua values (Redis Lua API reference, data type conversion).

use shared::resp::{Protocol, write};

use crate::values::{LuaTable, Result, State, Val, Values, fail, number};
use crate::{heap, scope};

/// Maximum nesting depth of a script reply. The limit is needed because tables can contain cycles.
const DEPTH_MAX: usize = 200;

/// Field marking an error that the server has already counted.
pub(crate) const COUNTED: &str = "ignore_error_stats_update";

/// Consumes one server reply from the front of `input`.
pub(crate) fn read(state: &mut State, input: &mut &[u8]) -> Result<Val> {
    let end = input.iter().position(|byte| *byte == b'\r').filter(|end| *end > 0);
    let Some((&[kind, ref line @ ..], [_, _, rest @ ..])) = end.map(|end| input.split_at(end)) else {
        return fail("the command returned no reply");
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
                return fail("the reply is truncated");
            };
            *input = rest;
            heap::check_capacity(state, bytes.len())?;
            let (b'=', [a, b, c, _, text @ ..]) = (kind, bytes) else { return Ok(state.string(bytes)) };
            let (table, format, text) = (state.table(0), state.string([*a, *b, *c]), state.string(text));
            state.set_field(table, "string", text)?;
            state.set_field(table, "format", format)?;
            ("verbatim_string", Val::Table(table))
        }
        b'*' | b'>' => {
            heap::check_capacity(state, size() * size_of::<Val>())?;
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
pub(crate) struct ReplyWriter<'w> {
    pub(crate) state: &'w mut State,
    pub(crate) out: &'w mut Vec<u8>,
    /// Length of `out` before the reply.
    pub(crate) start: usize,
    /// The client's protocol.
    pub(crate) protocol: Protocol,
    /// True if the script selected RESP3, in which case booleans are preserved.
    pub(crate) has_booleans: bool,
}

impl ReplyWriter<'_> {
    /// Appends a value to the reply. `depth` is the current table nesting depth.
    pub(crate) fn write_value(&mut self, value: Val, depth: usize) -> Result<()> {
        scope::check_traversal_limits(self.state)?;
        if self.out.len() - self.start > heap::HEAP_BYTES_MAX {
            return heap::out_of_memory();
        }
        match value {
            Val::Str(_) => write::bulk(self.out, self.state.bytes(value)),
            Val::Num(number) => write::integer(self.out, number as i64),
            Val::Bool(value) if self.has_booleans => write::boolean(self.out, self.protocol, value),
            Val::Bool(true) => write::integer(self.out, 1),
            Val::Table(_) if depth >= DEPTH_MAX => write::error(self.out, "ERR reached lua stack limit"),
            Val::Table(table) if self.write_typed_table(table, depth + 1)? => {}
            Val::Table(table) => {
                let count = (1..).take_while(|index| !self.state.get(table, number(*index)).is_nil()).count();
                write::array(self.out, count);
                for index in 1..=count {
                    self.write_value(self.state.get(table, number(index)), depth + 1)?;
                }
            }
            _ => write::null(self.out, self.protocol),
        }
        Ok(())
    }

    /// Appends a table that represents a non-array type. Returns false for other tables.
    fn write_typed_table(&mut self, table: LuaTable, depth: usize) -> Result<bool> {
        if self.state.gc.tables.get(table).is_none_or(|table| table.hash_size() == 0) {
            return Ok(false);
        }
        if let Some(text) = self.single_line_field(table, "err") {
            write::error(self.out, &text);
        } else if let Some(text) = self.single_line_field(table, "ok") {
            write::simple(self.out, &text);
        } else if let Val::Num(number) = self.state.field(table, "double") {
            write::double(self.out, self.protocol, number);
        } else if let Some(digits) = self.single_line_field(table, "big_number") {
            write::big_number(self.out, self.protocol, &digits);
        } else if let Val::Table(verbatim) = self.state.field(table, "verbatim_string")
            && let Some(format) = self.single_line_field(verbatim, "format")
            && let text @ Val::Str(_) = self.state.field(verbatim, "string")
        {
            let format = std::array::from_fn(|at| format.as_bytes().get(at).copied().unwrap_or(b' '));
            write::verbatim(self.out, self.protocol, format, self.state.bytes(text));
        } else if let Val::Table(map) = self.state.field(table, "map") {
            let entries = self.state.entries(map)?;
            write::map(self.out, self.protocol, entries.len());
            entries
                .into_iter()
                .flat_map(<[Val; 2]>::from)
                .try_for_each(|value| self.write_value(value, depth))?;
        } else if let Val::Table(set) = self.state.field(table, "set") {
            let entries = self.state.entries(set)?;
            write::set(self.out, self.protocol, entries.len());
            entries.into_iter().try_for_each(|(member, _)| self.write_value(member, depth))?;
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    /// Returns a string field with newlines replaced by spaces.
    fn single_line_field(&mut self, table: LuaTable, name: &str) -> Option<String> {
        let value @ Val::Str(_) = self.state.field(table, name) else { return None };
        Some(self.state.text(value)?.replace(['\r', '\n'], " "))
    }
}
