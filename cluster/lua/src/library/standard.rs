//! Wrappers for Lua standard library functions that could modify a read-only table or exceed the time or
//! memory limits.

use rilua::RustFn;
use rilua::stdlib::{base, coroutine, string, table};

use crate::compile::compile;
use crate::values::{Functions, RESULTS_MAX, Result, State, Val, Values, fail, number};
use crate::{heap, sandbox, scope};

/// Maximum amount of source code that a script can compile with `loadstring`, in bytes. Compiled code does
/// not count toward the heap limit.
const COMPILED_BYTES_MAX: usize = 8 << 20;

/// Maximum coroutine nesting depth.
const COROUTINES_NESTED_MAX: usize = 32;

pub(super) const BASE: Functions = &[
    ("collectgarbage", collect_garbage),
    ("load", load),
    ("loadstring", load_string),
    ("next", |state| call_unproxied(state, base::lua_next)),
    ("pcall", protected_call),
    ("rawget", |state| call_unproxied(state, base::lua_rawget)),
    ("rawset", raw_set),
    ("setmetatable", |state| sandbox::writable_table(state).and_then(|_| base::lua_setmetatable(state))),
    ("unpack", unpack),
    ("xpcall", |state| call_with_heap_check(state, base::lua_xpcall)),
];

pub(super) const STRING: Functions = &[
    ("byte", byte),
    ("format", format),
    ("lower", |state| call_with_heap_check(state, string::str_lower)),
    ("rep", repeat),
    ("reverse", |state| call_with_heap_check(state, string::str_reverse)),
    ("sub", sub),
    ("upper", |state| call_with_heap_check(state, string::str_upper)),
];

pub(super) const TABLE: Functions = &[("concat", concat), ("insert", insert)];

pub(super) const COROUTINE: Functions = &[("resume", resume), ("wrap", wrap)];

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

fn raw_set(state: &mut State) -> Result<u32> {
    let table = sandbox::writable_table(state)?;
    state.set(table, state.argument(2), state.argument(3))?;
    state.return_value(Val::Table(table))
}

/// Implements `pcall`. As in Redis, a command error is caught as a string.
fn protected_call(state: &mut State) -> Result<u32> {
    let results = call_with_heap_check(state, base::lua_pcall)?;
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

fn load_string(state: &mut State) -> Result<u32> {
    let source = state.check_string(1)?;
    load_source(state, &source)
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
        return Err(rilua::LuaError::Memory);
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

fn repeat(state: &mut State) -> Result<u32> {
    let (text, times) = (state.string_argument(1)?, state.check_integer(2)?.max(0) as usize);
    heap::reserve(state, state.bytes(text).len().saturating_mul(times))?;
    let repeated = state.bytes(text).repeat(times);
    state.return_string(repeated)
}

/// Implements `string.format`. Integers are formatted in advance, because rilua loses their sign and
/// precision.
fn format(state: &mut State) -> Result<u32> {
    let format = state.check_string(1)?;
    let (mut rest, mut number) = (&format[..], 1);
    let (mut passed, mut size) = (Vec::with_capacity(format.len()), format.len());
    while let Some(at) = rest.iter().position(|byte| *byte == b'%') {
        passed.extend_from_slice(&rest[..=at]);
        rest = &rest[at + 1..];
        let (options, after) =
            rest.split_at(rest.iter().take_while(|byte| b"-+ #.0123456789".contains(byte)).count());
        let mut numbers = options.split(|byte| !byte.is_ascii_digit());
        if numbers.any(|digits| digits.iter().skip_while(|digit| **digit == b'0').count() > 2) {
            return fail("invalid format (width or precision too long)");
        }
        number += usize::from(after.first() != Some(&b'%'));
        let length = state.bytes(state.argument(number)).len();
        size += if after.first() == Some(&b'q') { 4 * length } else { length };
        let (directive, next) = rest.split_at(rest.len().min(options.len() + 1));
        match after.first() {
            Some(b's') if !matches!(state.argument(number), Val::Str(_) | Val::Num(_)) => {
                return Err(state.type_error(number, "string"));
            }
            Some(&kind @ (b'd' | b'i' | b'o' | b'u' | b'x' | b'X')) => {
                let text = format_integer(state.check_number(number)?, options, kind);
                let text = state.string(text);
                state.stack_set(state.base + number - 1, text);
                passed.push(b's');
            }
            _ => passed.extend_from_slice(directive),
        }
        rest = next;
    }
    passed.extend_from_slice(rest);
    let passed = state.string(passed);
    state.stack_set(state.base, passed);
    heap::reserve(state, size)?;
    string::str_format(state)
}

/// Formats a number as a 64-bit integer, like C's `printf`. `options` is the part between `%` and `kind`.
fn format_integer(value: f64, options: &[u8], kind: u8) -> String {
    let (flags, sizes) = options.split_at(options.iter().take_while(|byte| b"-+ #0".contains(byte)).count());
    let size = |digits: &[u8]| {
        digits
            .iter()
            .filter(|it| it.is_ascii_digit())
            .fold(0, |size, digit| size * 10 + usize::from(digit - b'0'))
    };
    let mut sizes = sizes.split(|byte| *byte == b'.').map(size);
    let (width, precision, has) = (sizes.next().unwrap_or(0), sizes.next(), |flag| flags.contains(&flag));
    let (signed, bits) =
        (value as i64, if value < 0.0 { (value as i64).cast_unsigned() } else { value as u64 });
    let is_marked = has(b'#') && bits != 0;
    let (prefix, digits) = match kind {
        b'x' => (if is_marked { "0x" } else { "" }, format!("{bits:x}")),
        b'X' => (if is_marked { "0X" } else { "" }, format!("{bits:X}")),
        b'o' => ("", format!("{}{bits:o}", if is_marked { "0" } else { "" })),
        b'u' => ("", bits.to_string()),
        _ if signed < 0 => ("-", signed.unsigned_abs().to_string()),
        _ => (
            if has(b'+') {
                "+"
            } else if has(b' ') {
                " "
            } else {
                ""
            },
            signed.to_string(),
        ),
    };
    let digits = if precision == Some(0) && digits == "0" { "" } else { &digits };
    let least =
        precision.unwrap_or(if has(b'0') && !has(b'-') { width.saturating_sub(prefix.len()) } else { 0 });
    let text = format!("{prefix}{digits:0>least$}");
    if has(b'-') { format!("{text:<width$}") } else { format!("{text:>width$}") }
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
    if state.count() == 3 && state.check_integer(2)? < -(RESULTS_MAX as i64) {
        return Err(state.arg_error(2, "position out of bounds"));
    }
    state.gc.gc_state.total_bytes += size_of::<Val>();
    table::tab_insert(state)
}

/// Implements `coroutine.resume`. The coroutine inherits its caller's hook and depth, so the limits still
/// apply.
fn resume(state: &mut State) -> Result<u32> {
    heap::tick(state)?;
    if state.saved_threads.len() >= COROUTINES_NESTED_MAX {
        return fail("C stack overflow");
    }
    let Val::Thread(thread) = state.argument(1) else { return Err(state.arg_error(1, "coroutine expected")) };
    let size = |state: &State| state.gc.threads.get(thread).map_or(0, heap::stack_bytes);
    let before = size(state);
    if let Some(thread) = state.gc.threads.get_mut(thread) {
        (thread.hook, thread.call_depth) = (state.hook.clone(), state.call_depth);
    }
    let results = coroutine::co_resume(state);
    state.gc.gc_state.total_bytes += size(state).saturating_sub(before);
    results
}

fn wrap(state: &mut State) -> Result<u32> {
    let resume_it = |state: &mut State| {
        let thread = state.upvalues().first().copied().unwrap_or(Val::Nil);
        state.push(thread);
        state.stack[state.base..state.top].rotate_right(1);
        let results = resume(state)?;
        if state.argument(1).is_truthy() { Ok(results - 1) } else { Err(state.raise(state.argument(2))) }
    };
    coroutine::co_create(state)?;
    let wrapped = state.function(resume_it, &[state.stack_get(state.top - 1)]);
    state.return_value(wrapped)
}
