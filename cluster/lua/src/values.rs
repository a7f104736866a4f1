//! Arguments, tables and strings of Lua, for functions that are written in Rust.
//!
//! Garbage is collected only in [`crate::heap`] and while Lua code runs. Between these, values may be held in
//! Rust alone.

pub(crate) use rilua::vm::state::LuaState as State;
pub(crate) use rilua::{LuaResult as Result, Val};

use rilua::vm::closure::{Closure, RustClosure};
use rilua::vm::gc::arena::GcRef;
use rilua::vm::table;
use rilua::{LuaError, RustFn};

/// A table.
pub(crate) type Table = GcRef<table::Table>;

/// Most values that a function may return, as in the reference implementation.
pub(crate) const RESULTS_MAX: usize = 7_999;

/// Access to the values of an interpreter. Arguments are counted from 1.
pub(crate) trait Values {
    /// Returns the number of arguments.
    fn count(&self) -> usize;
    /// Returns an argument; nil beyond the last.
    fn argument(&self, number: usize) -> Val;
    /// Returns an argument that must be a string. A number becomes one, also on the stack.
    fn string_argument(&mut self, number: usize) -> Result<Val>;
    /// Returns an argument that must be a table.
    fn table_argument(&self, number: usize) -> Result<Table>;
    /// Returns the bytes of a string, and nothing for other values.
    fn bytes(&self, value: Val) -> &[u8];
    /// Returns a string or number as text.
    fn text(&self, value: Val) -> Option<String>;
    /// Creates a string.
    fn string(&mut self, bytes: impl AsRef<[u8]>) -> Val;
    /// Creates a table with room for this many elements.
    fn table(&mut self, elements: usize) -> Table;
    /// Creates a table with one field.
    fn record(&mut self, name: &str, value: Val) -> Result<Val>;
    /// Creates a function.
    fn function(&mut self, function: RustFn, upvalues: &[Val]) -> Val;
    /// Returns the upvalues of the running function.
    fn upvalues(&mut self) -> &mut [Val];
    /// Reads from a table, without metamethods.
    fn get(&self, table: Table, key: Val) -> Val;
    /// Reads a field by its name.
    fn field(&mut self, table: Table, name: &str) -> Val;
    /// Writes to a table, without metamethods, and counts its growth.
    fn set(&mut self, table: Table, key: Val, value: Val) -> Result<()>;
    /// Writes a field by its name.
    fn set_field(&mut self, table: Table, name: &str, value: Val) -> Result<()>;
    /// Returns `#table`.
    fn length(&self, table: Table) -> usize;
    /// Returns the keys and values of a table, in the order of `next`.
    fn entries(&self, table: Table) -> Result<Vec<(Val, Val)>>;
    /// Returns the metatable of a table.
    fn metatable(&self, table: Table) -> Option<Table>;
    /// Sets the metatable of a table.
    fn set_metatable(&mut self, table: Table, metatable: Table);
    /// Calls a function, and returns its first result.
    fn call(&mut self, function: Val, arguments: &[Val]) -> Result<Val>;
    /// Ends a function with one result.
    fn give(&mut self, value: Val) -> Result<u32>;
    /// Ends a function with a string.
    fn give_string(&mut self, bytes: impl AsRef<[u8]>) -> Result<u32>;
    /// Returns an error that carries a value, as `error(value)` does.
    fn raise(&mut self, value: Val) -> LuaError;
}

impl Values for State {
    fn count(&self) -> usize {
        self.top.saturating_sub(self.base)
    }

    fn argument(&self, number: usize) -> Val {
        if number <= self.count() { self.stack_get(self.base + number - 1) } else { Val::Nil }
    }

    fn string_argument(&mut self, number: usize) -> Result<Val> {
        match self.argument(number) {
            value @ Val::Str(_) => Ok(value),
            value @ Val::Num(_) => {
                let string = self.string(value.to_string());
                self.stack_set(self.base + number - 1, string);
                Ok(string)
            }
            _ => Err(self.type_error(number, "string")),
        }
    }

    fn table_argument(&self, number: usize) -> Result<Table> {
        match self.argument(number) {
            Val::Table(table) => Ok(table),
            _ => Err(self.type_error(number, "table")),
        }
    }

    fn bytes(&self, value: Val) -> &[u8] {
        let Val::Str(string) = value else { return &[] };
        self.gc.string_arena.get(string).map_or(&[], |string| string.data())
    }

    fn text(&self, value: Val) -> Option<String> {
        match value {
            Val::Str(_) => Some(String::from_utf8_lossy(self.bytes(value)).into_owned()),
            Val::Num(_) => Some(value.to_string()),
            _ => None,
        }
    }

    fn string(&mut self, bytes: impl AsRef<[u8]>) -> Val {
        Val::Str(self.gc.intern_string(bytes.as_ref()))
    }

    fn table(&mut self, elements: usize) -> Table {
        self.gc.alloc_table(table::Table::with_sizes(elements, 0))
    }

    fn record(&mut self, name: &str, value: Val) -> Result<Val> {
        let table = self.gc.alloc_table(table::Table::with_sizes(0, 1));
        self.set_field(table, name, value)?;
        Ok(Val::Table(table))
    }

    fn function(&mut self, function: RustFn, upvalues: &[Val]) -> Val {
        let closure = RustClosure { upvalues: upvalues.to_vec(), ..RustClosure::new(function, "") };
        Val::Function(self.gc.alloc_closure(Closure::Rust(closure)))
    }

    fn upvalues(&mut self) -> &mut [Val] {
        let Val::Function(running) = self.stack_get(self.call_stack[self.ci].func) else { return &mut [] };
        let closure = self.gc.closures.get_mut(running).and_then(Closure::as_rust_mut);
        closure.map_or(&mut [], |closure| &mut closure.upvalues)
    }

    fn get(&self, table: Table, key: Val) -> Val {
        self.gc.tables.get(table).map_or(Val::Nil, |table| table.get(key, &self.gc.string_arena))
    }

    fn field(&mut self, table: Table, name: &str) -> Val {
        let key = self.string(name);
        self.get(table, key)
    }

    fn set(&mut self, table: Table, key: Val, value: Val) -> Result<()> {
        let Some(table) = self.gc.tables.get_mut(table) else { return fail("invalid table") };
        let before = table.estimated_memory();
        table.raw_set(key, value, &self.gc.string_arena)?;
        self.gc.gc_state.total_bytes += table.estimated_memory().saturating_sub(before);
        self.gc.check_alloc_limit()
    }

    fn set_field(&mut self, table: Table, name: &str, value: Val) -> Result<()> {
        let key = self.string(name);
        self.set(table, key, value)
    }

    fn length(&self, table: Table) -> usize {
        self.gc.tables.get(table).map_or(0, |table| table.len(&self.gc.string_arena))
    }

    fn entries(&self, table: Table) -> Result<Vec<(Val, Val)>> {
        let Some(table) = self.gc.tables.get(table) else { return fail("invalid table") };
        let (mut entries, mut key) = (Vec::new(), Val::Nil);
        while let Some(entry) = table.next(key, &self.gc.string_arena)? {
            key = entry.0;
            entries.push(entry);
        }
        Ok(entries)
    }

    fn metatable(&self, table: Table) -> Option<Table> {
        self.gc.tables.get(table)?.metatable()
    }

    fn set_metatable(&mut self, table: Table, metatable: Table) {
        self.gc.tables.get_mut(table).into_iter().for_each(|table| table.set_metatable(Some(metatable)));
    }

    fn call(&mut self, function: Val, arguments: &[Val]) -> Result<Val> {
        let position = self.top;
        self.push(function);
        arguments.iter().for_each(|argument| self.push(*argument));
        self.call_function(position, 1)?;
        self.top = position;
        Ok(self.stack_get(position))
    }

    fn give(&mut self, value: Val) -> Result<u32> {
        self.push(value);
        Ok(1)
    }

    fn give_string(&mut self, bytes: impl AsRef<[u8]>) -> Result<u32> {
        let string = self.string(bytes);
        self.give(string)
    }

    fn raise(&mut self, value: Val) -> LuaError {
        self.error_object = Some(value);
        rilua::runtime_error("")
    }
}

/// Returns a count or an index as a value.
pub(crate) fn number(count: usize) -> Val {
    Val::Num(count as f64)
}

/// Returns an error with this message. The interpreter puts the place in front of it.
pub(crate) fn fail<T>(message: impl Into<String>) -> Result<T> {
    Err(rilua::runtime_error(message))
}

/// Functions with their names.
pub(crate) type Functions = &'static [(&'static str, RustFn)];

/// Puts functions into a table.
pub(crate) fn add(state: &mut State, table: Table, functions: Functions) -> Result<()> {
    functions.iter().try_for_each(|(name, function)| {
        let function = state.function(*function, &[]);
        state.set_field(table, name, function)
    })
}
