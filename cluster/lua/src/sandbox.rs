//! Read-only tables. Scripts of all clients share one interpreter, so none may change what the others see.
//!
//! A read-only table is an empty proxy. Its metatable leads reads to the real table, and refuses writes.

use crate::values::{Result, State, Table, Val, Values, fail};

/// The key that marks the metatable of a proxy. No script can name it.
const REAL: Val = Val::LightUserdata(1);

/// Returns a proxy of a table.
pub(crate) fn read_only(state: &mut State, real: Table) -> Result<Table> {
    // `getmetatable` gives this, which is its own read-only metatable's proxy.
    let (shown, nothing) = (state.table(0), state.table(0));
    let proxy = state.table(0);
    for (proxy, real) in [(shown, nothing), (proxy, real)] {
        let (metatable, refuse) = (state.table(0), state.function(|_| refused(), &[]));
        state.set_field(metatable, "__newindex", refuse)?;
        state.set_field(metatable, "__metatable", Val::Table(shown))?;
        state.set_metatable(proxy, metatable);
        redirect(state, proxy, real)?;
    }
    Ok(proxy)
}

/// Makes a proxy show another table.
pub(crate) fn redirect(state: &mut State, proxy: Table, real: Table) -> Result<()> {
    let Some(metatable) = state.metatable(proxy) else { return Ok(()) };
    state.set(metatable, REAL, Val::Table(real))?;
    state.set_field(metatable, "__index", Val::Table(real))
}

/// Returns the table behind a proxy, or `None` for other values.
pub(crate) fn real(state: &State, value: Val) -> Option<Table> {
    let Val::Table(table) = value else { return None };
    if let Val::Table(real) = state.get(state.metatable(table)?, REAL) { Some(real) } else { None }
}

/// Returns the first argument, which must be a table that scripts may change.
pub(crate) fn writable(state: &State) -> Result<Table> {
    if real(state, state.argument(1)).is_some() { refused() } else { state.table_argument(1) }
}

/// Makes it an error to read a name that a table does not have.
pub(crate) fn strict(state: &mut State, table: Table) -> Result<()> {
    let missing = |state: &mut State| {
        let name = state.text(state.argument(2)).unwrap_or_default();
        fail(format!("Script attempted to access nonexistent global variable '{name}'"))
    };
    let (metatable, missing) = (state.table(0), state.function(missing, &[]));
    state.set_field(metatable, "__index", missing)?;
    state.set_metatable(table, metatable);
    Ok(())
}

fn refused<T>() -> Result<T> {
    fail("Attempt to modify a readonly table")
}
