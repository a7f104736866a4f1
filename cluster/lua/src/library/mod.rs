//! The global variables available to scripts. Any global that is not listed here is inaccessible.
//!
//! - [`redis`]: the server API.
//! - [`standard`]: Lua's built-in functions, with limits that rilua does not enforce. [`patterns`]:
//!   `string.find` and related functions. [`mod@format`]: `string.format`. [`coroutines`], [`numbers`]:
//!   corrections to rilua.
//! - [`json`], [`msgpack`], [`bit`], [`packing`]: `cjson`, `cmsgpack`, `bit` and `struct`.

mod bit;
mod coroutines;
mod format;
pub(crate) mod json;
mod msgpack;
pub(crate) mod numbers;
mod packing;
mod patterns;
pub(crate) mod redis;
mod standard;

use rilua::StdLib;

use crate::sandbox;
use crate::values::{Functions, LuaTable, Result, State, Val, Values, add_functions};

/// rilua globals that are exposed to scripts unchanged.
const TAKEN: &str = "_VERSION gcinfo getmetatable ipairs rawequal tostring type";

/// The global tables.
pub(crate) struct Globals {
    /// The read-only table that scripts see as `_G`.
    pub(crate) proxy: LuaTable,
    /// The backing table while a script or function is running.
    pub(crate) running: LuaTable,
    /// The backing table while a library is loading.
    pub(crate) loading: LuaTable,
    /// The strings `KEYS` and `ARGV`.
    argument_names: [Val; 2],
}

impl Globals {
    /// Sets `KEYS` and `ARGV`.
    pub(crate) fn set_arguments(&self, state: &mut State, values: [Val; 2]) -> Result<()> {
        let [keys, arguments] = self.argument_names;
        state.set(self.running, keys, values[0])?;
        state.set(self.running, arguments, values[1])
    }
}

/// Creates the globals.
pub(crate) fn open(state: &mut State) -> Result<Globals> {
    let libraries =
        StdLib::BASE | StdLib::STRING | StdLib::TABLE | StdLib::MATH | StdLib::COROUTINE | StdLib::OS;
    rilua::stdlib::open_libs_selective(state, libraries)?;
    let (original, running) = (state.global, state.table(0));
    for name in TAKEN.split(' ') {
        let value = state.field(original, name);
        state.set_field(running, name, value)?;
    }
    add_functions(state, running, standard::BASE)?;
    add_functions(state, running, numbers::BASE)?;
    let next = state.field(running, "next");
    let pairs = state.function(standard::pairs, &[next]);
    state.set_field(running, "pairs", pairs)?;
    let libraries: [(&str, Functions); 10] = [
        ("string", standard::STRING),
        ("string", patterns::FUNCTIONS),
        ("table", standard::TABLE),
        ("math", numbers::MATH),
        ("coroutine", coroutines::FUNCTIONS),
        ("cjson", json::FUNCTIONS),
        ("cmsgpack", msgpack::FUNCTIONS),
        ("bit", bit::FUNCTIONS),
        ("struct", packing::FUNCTIONS),
        ("os", &[("clock", rilua::stdlib::os::os_clock)]),
    ];
    for (name, functions) in libraries {
        let table = match state.field(original, name) {
            Val::Table(table) if name != "os" => table,
            _ => state.table(0),
        };
        add_functions(state, table, functions)?;
        state.set_field(table, "dump", Val::Nil)?;
        if name == "cjson" {
            state.set_field(table, "null", json::NULL)?;
        }
        expose_global(state, running, &[name], table)?;
    }
    // Scripts must not reach the real `string` table through the string metatable.
    if let Some(strings) = state.gc.type_metatables.into_iter().flatten().next() {
        let shown = sandbox::read_only_proxy(state, strings)?;
        let string = state.field(running, "string");
        state.set_field(strings, "__index", string)?;
        state.set_field(strings, "__metatable", Val::Table(shown))?;
    }
    let (loading, proxy) = (state.table(0), sandbox::read_only_proxy(state, running)?);
    for (globals, is_loading) in [(running, false), (loading, true)] {
        let api = redis::create_api(state, is_loading)?;
        expose_global(state, globals, &["redis", "server"], api)?;
        sandbox::make_strict(state, globals)?;
    }
    state.set_field(running, "_G", Val::Table(proxy))?;
    let argument_names = [state.string("KEYS"), state.string("ARGV")];
    for kept in [proxy, running, loading].map(Val::Table).into_iter().chain(argument_names) {
        state.set(state.registry, kept, Val::Bool(true))?;
    }
    state.global = proxy;
    Ok(Globals { proxy, running, loading, argument_names })
}

/// Exposes a table as a read-only global.
fn expose_global(state: &mut State, globals: LuaTable, names: &[&str], table: LuaTable) -> Result<()> {
    let proxy = Val::Table(sandbox::read_only_proxy(state, table)?);
    names.iter().try_for_each(|name| state.set_field(globals, name, proxy))
}
