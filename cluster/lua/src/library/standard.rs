//! Wrappers for Lua standard library functions that could modify a read-only table, exceed the time or
//! memory limits, or return a different result than in Redis.

use rilua::RustFn;
use rilua::stdlib::{base, string, table};

use crate::compile::compile;
use crate::values::{Functions, RESULTS_MAX, Result, State, Val, Values, fail, number};
use crate::{frames, heap, sandbox, scope};

/// Maximum amount of source code that a script can compile with `loadstring`, in bytes. Compiled code does
/// not count toward the heap limit.
const COMPILED_BYTES_MAX: usize = 8 << 20;

pub(super) const BASE: Functions = &[
    ("assert", assert),
    ("collectgarbage", collect_garbage),
    ("error", error),
    ("load", load),
    ("loadstring", |state| state.check_string(1).and_then(|source| load_source(state, &source))),
    ("next", |state| call_unproxied(state, base::lua_next)),
    ("pcall", protected_call),
    ("rawget", |state| call_unproxied(state, base::lua_rawget)),
    ("rawset", raw_set),
    ("select", select),
    ("setmetatable", |state| sandbox::writable_table(state).and_then(|_| base::lua_setmetatable(state))),
    ("unpack", unpack),
    ("xpcall", |state| call_with_heap_check(state, |state| heap::call_catching(state, base::lua_xpcall))),
];

pub(super) const STRING: Functions = &[
    ("byte", byte),
    ("char", from_codes),
    ("format", super::format::format),
    ("lower", |state| call_with_heap_check(state, string::str_lower)),
    ("rep", repeat),
    ("reverse", |state| call_with_heap_check(state, string::str_reverse)),
    ("sub", sub),
    ("upper", |state| call_with_heap_check(state, string::str_upper)),
];

pub(super) const TABLE: Functions = &[("concat", concat), ("insert", insert), ("remove", remove)];

/// Calls a function that may copy a string, after checking that there is enough heap space.
fn call_with_heap_check(state: &mut State, function: RustFn) -> Result<u32> {
    heap::reserve(state, 0)?;
    function(state)
}

/// Calls a raw table accessor on a proxy's underlying table, bypassing metamethods.
fn call_unproxied(state: &mut State, function: RustFn) -> Result<u32> {
    if let Some(real) = sandbox::proxy_target(state, state.argument(1)) {
        state.stack_set(state.base, Val::Table(real));
    }
    function(state)
}

/// Implements `pairs`. The `next` function is stored as an upvalue.
pub(super) fn pairs(state: &mut State) -> Result<u32> {
    let (table, next) = (state.table_argument(1)?, state.upvalues().first().copied().unwrap_or(Val::Nil));
    [next, Val::Table(table), Val::Nil].into_iter().for_each(|value| state.push(value));
    Ok(3)
}

/// Converts an argument in place, for rilua functions that reject numeric strings such as those in `ARGV`.
fn convert_to_integer(state: &mut State, number: usize) -> Result<i64> {
    let value = state.check_integer(number)?;
    state.stack_set(state.base + number - 1, Val::Num(value as f64));
    Ok(value)
}

fn select(state: &mut State) -> Result<u32> {
    if state.bytes(state.argument(1)) != b"#" {
        convert_to_integer(state, 1)?;
    }
    base::lua_select(state)
}

fn assert(state: &mut State) -> Result<u32> {
    if state.argument(1).is_truthy() || state.argument(2).is_nil() {
        return base::lua_assert(state);
    }
    let message = state.string_argument(2)?;
    raise_at(state, message, 1)
}

fn error(state: &mut State) -> Result<u32> {
    raise_at(state, state.argument(1), state.opt_integer(2, 1)?)
}

/// Raises a value. A message is prefixed with the location `level` calls up, and need not be UTF-8.
pub(super) fn raise_at(state: &mut State, value: Val, level: i64) -> Result<u32> {
    let text = match value {
        Val::Str(_) if level > 0 => state.bytes(value).to_vec(),
        Val::Num(_) if level > 0 => value.to_string().into_bytes(),
        _ => return Err(state.raise(value)),
    };
    // A function that made a tail call still counts as a level, but has no location.
    let mut levels = state.call_stack[..=state.ci].iter().rev().flat_map(|frame| {
        std::iter::once(Some(frame)).chain(std::iter::repeat_n(None, frame.tail_calls as usize))
    });
    let location = levels.nth(level as usize).flatten().and_then(|frame| frames::location(state, frame));
    let prefix = location.map(|location| location + ": ").unwrap_or_default();
    heap::check_capacity(state, text.len())?;
    let message = state.string([prefix.as_bytes(), &text].concat());
    Err(state.raise(message))
}

fn raw_set(state: &mut State) -> Result<u32> {
    let table = sandbox::writable_table(state)?;
    if state.count() < 3 {
        return Err(state.arg_error(state.count() + 1, "value expected"));
    }
    state.set(table, state.argument(2), state.argument(3))?;
    state.return_value(Val::Table(table))
}

/// Implements `pcall`. As in Redis, a command error is caught as a string.
fn protected_call(state: &mut State) -> Result<u32> {
    let results = call_with_heap_check(state, |state| heap::call_catching(state, base::lua_pcall))?;
    if let (2, Val::Bool(false), Val::Table(error)) = (results, state.argument(1), state.argument(2))
        && let text @ Val::Str(_) = state.field(error, "err")
    {
        state.stack_set(state.top - 1, text);
    }
    Ok(results)
}

/// Implements `collectgarbage`. Scripts cannot control when garbage collection runs.
fn collect_garbage(state: &mut State) -> Result<u32> {
    let result = match &state.opt_string(1)?.unwrap_or_else(|| b"collect".into())[..] {
        b"count" => Val::Num(state.gc.total_alloc() as f64 / 1024.0),
        b"collect" => heap::collect(state).map(|()| number(0))?,
        b"step" => heap::collect(state).map(|()| Val::Bool(true))?,
        b"stop" | b"restart" | b"setpause" | b"setstepmul" => number(0),
        _ => return Err(state.arg_error(1, "invalid option")),
    };
    state.return_value(result)
}

fn load(state: &mut State) -> Result<u32> {
    let reader @ Val::Function(_) = state.argument(1) else { return Err(state.type_error(1, "function")) };
    let mut source = Vec::new();
    while source.len() <= COMPILED_BYTES_MAX {
        let piece = state.call(reader, &[])?;
        match state.bytes(piece) {
            [] => break,
            piece => source.extend_from_slice(piece),
        }
    }
    load_source(state, &source)
}

fn load_source(state: &mut State, source: &[u8]) -> Result<u32> {
    let compiled = scope::with_current(|scope| {
        scope.run.compiled += source.len();
        scope.run.compiled
    });
    if compiled > COMPILED_BYTES_MAX {
        return heap::out_of_memory();
    }
    let name = state.opt_string(2)?;
    let name = name.as_deref().unwrap_or(source);
    // Every function in the chunk stores a copy of the name, and messages show only a prefix.
    let name = String::from_utf8_lossy(&name[..name.len().min(80)]).into_owned();
    match compile(state, source, &name, state.global) {
        Ok(function) => state.return_value(function),
        Err(error) => {
            state.push(Val::Nil);
            state.return_string(error.to_string()).map(|_| 2)
        }
    }
}

fn unpack(state: &mut State) -> Result<u32> {
    let table = state.table_argument(1)?;
    let (first, last) = (state.opt_integer(2, 1)?, state.opt_integer(3, state.length(table) as i64)?);
    if last.saturating_sub(first) >= RESULTS_MAX as i64 {
        return fail("too many results to unpack");
    }
    (first..=last).for_each(|index| state.push(state.get(table, Val::Num(index as f64))));
    Ok((first..=last).count() as u32)
}

/// Returns the range between two Lua string positions, which are 1-based or relative to the end.
fn string_range(length: usize, first: i64, last: i64) -> std::ops::Range<usize> {
    let absolute = |position: i64| if position < 0 { position + length as i64 + 1 } else { position };
    let end = absolute(last).clamp(0, length as i64) as usize;
    (absolute(first).max(1) as usize - 1).min(end)..end
}

/// Implements `string.sub`. The version in rilua copies the entire string, which makes it slow to scan long
/// strings.
fn sub(state: &mut State) -> Result<u32> {
    let text = state.string_argument(1)?;
    let span = string_range(state.bytes(text).len(), state.check_integer(2)?, state.opt_integer(3, -1)?);
    heap::reserve(state, span.len())?;
    let part = state.bytes(text)[span].to_vec();
    state.return_string(part)
}

fn byte(state: &mut State) -> Result<u32> {
    let (text, first) = (state.string_argument(1)?, state.opt_integer(2, 1)?);
    let span = string_range(state.bytes(text).len(), first, state.opt_integer(3, first)?);
    if span.len() > RESULTS_MAX {
        return fail("stack overflow (string slice too long)");
    }
    span.clone().for_each(|at| state.push(number(state.bytes(text)[at].into())));
    Ok(span.len() as u32)
}

/// `string.char`. rilua's version turns negative codes into zero.
fn from_codes(state: &mut State) -> Result<u32> {
    let code = |number| {
        u8::try_from(state.check_integer(number)?).map_err(|_| state.arg_error(number, "invalid value"))
    };
    let bytes = (1..=state.count()).map(code).collect::<Result<Vec<u8>>>()?;
    state.return_string(bytes)
}

fn repeat(state: &mut State) -> Result<u32> {
    let (text, times) = (state.string_argument(1)?, state.check_integer(2)?.max(0) as usize);
    heap::reserve(state, state.bytes(text).len().saturating_mul(times))?;
    let repeated = state.bytes(text).repeat(times);
    state.return_string(repeated)
}

fn concat(state: &mut State) -> Result<u32> {
    let (table, separator) = (state.table_argument(1)?, state.opt_string(2)?.unwrap_or_default());
    let (first, last) = (state.opt_integer(3, 1)?, state.opt_integer(4, state.length(table) as i64)?);
    heap::reserve(state, 0)?;
    let mut joined = Vec::new();
    for index in first..=last {
        match state.get(table, Val::Num(index as f64)) {
            value @ Val::Str(_) => joined.extend_from_slice(state.bytes(value)),
            value @ Val::Num(_) => joined.extend_from_slice(value.to_string().as_bytes()),
            value => {
                return fail(format!(
                    "invalid value ({}) at index {index} in table for 'concat'",
                    value.type_name()
                ));
            }
        }
        joined.extend_from_slice(if index < last { &separator } else { &[] });
        heap::check_capacity(state, joined.len())?;
    }
    state.return_string(joined)
}

fn insert(state: &mut State) -> Result<u32> {
    let list = sandbox::writable_table(state)?;
    if state.count() == 2 {
        return state.set(list, number(state.length(list) + 1), state.argument(2)).map(|()| 0);
    }
    // The operation iterates over every index from this position to the end of the table.
    if state.count() == 3 && convert_to_integer(state, 2)? < -(RESULTS_MAX as i64) {
        return Err(state.arg_error(2, "position out of bounds"));
    }
    state.gc.gc_state.total_bytes += size_of::<Val>();
    table::tab_insert(state)
}

/// `table.remove`. rilua's version removes the last element if the position is out of range.
fn remove(state: &mut State) -> Result<u32> {
    let length = state.length(state.table_argument(1)?) as i64;
    if !state.argument(2).is_nil() && !(1..=length).contains(&convert_to_integer(state, 2)?) {
        return Ok(0);
    }
    table::tab_remove(state)
}
