//! Read-only tables. Scripts from all clients run in the same interpreter, so they must not be able to modify
//! shared state.
//!
//! A read-only table is an empty proxy whose metatable forwards reads to the real table and rejects writes.

use crate::values::{LuaTable, Result, State, Val, Values, fail};

/// Key that marks a proxy's metatable. Scripts cannot construct it.
const REAL: Val = Val::LightUserdata(1);

/// Returns a proxy for a table.
pub(crate) fn read_only_proxy(state: &mut State, real: LuaTable) -> Result<LuaTable> {
    // `getmetatable` returns `shown`, an empty read-only proxy that also appears as its own metatable.
    let (shown, nothing) = (state.table(0), state.table(0));
    let proxy = state.table(0);
    for (proxy, real) in [(shown, nothing), (proxy, real)] {
        let (metatable, refuse) = (state.table(0), state.function(|_| read_only_error(), &[]));
        state.set_field(metatable, "__newindex", refuse)?;
        state.set_field(metatable, "__metatable", Val::Table(shown))?;
        state.set_metatable(proxy, metatable);
        set_proxy_target(state, proxy, real)?;
    }
    Ok(proxy)
}

/// Points a proxy at a different table.
pub(crate) fn set_proxy_target(state: &mut State, proxy: LuaTable, real: LuaTable) -> Result<()> {
    let Some(metatable) = state.metatable(proxy) else { return Ok(()) };
    state.set(metatable, REAL, Val::Table(real))?;
    state.set_field(metatable, "__index", Val::Table(real))
}

/// Returns the table behind a proxy, or `None` for other values.
pub(crate) fn proxy_target(state: &State, value: Val) -> Option<LuaTable> {
    let Val::Table(table) = value else { return None };
    if let Val::Table(real) = state.get(state.metatable(table)?, REAL) { Some(real) } else { None }
}

/// Returns the first argument, which must be a writable table.
pub(crate) fn writable_table(state: &State) -> Result<LuaTable> {
    if proxy_target(state, state.argument(1)).is_some() { read_only_error() } else { state.table_argument(1) }
}

/// Makes the table raise an error when an undefined name is read.
pub(crate) fn make_strict(state: &mut State, table: LuaTable) -> Result<()> {
    let missing = |state: &mut State| {
        let name = state.text(state.argument(2)).unwrap_or_default();
        fail(format!("Script attempted to access nonexistent global variable '{name}'"))
    };
    let (metatable, missing) = (state.table(0), state.function(missing, &[]));
    state.set_field(metatable, "__index", missing)?;
    state.set_metatable(table, metatable);
    Ok(())
}

fn read_only_error<T>() -> Result<T> {
    fail("Attempt to modify a readonly table")
}
