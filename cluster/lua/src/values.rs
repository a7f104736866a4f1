//! Access to Lua arguments, tables and strings from Rust functions.
//!
//! Garbage is collected only in [`crate::heap`] and while Lua code runs. At other times, Rust can hold
//! unrooted values.

pub(crate) use rilua::vm::state::LuaState as State;
pub(crate) use rilua::{LuaResult as Result, Val};

use rilua::vm::closure::{Closure, RustClosure};
use rilua::vm::gc::arena::GcRef;
use rilua::vm::table;
use rilua::{LuaError, RustFn};

/// A Lua table.
pub(crate) type LuaTable = GcRef<table::Table>;

/// Maximum number of return values, as in the reference implementation.
pub(crate) const RESULTS_MAX: usize = 7_999;

/// Access to an interpreter's values. Arguments are 1-based.
pub(crate) trait Values {
    /// Returns the number of arguments.
    fn count(&self) -> usize;
    /// Returns an argument, or nil if out of range.
    fn argument(&self, number: usize) -> Val;
    /// Returns a required string argument. Numbers are converted in place on the stack.
    fn string_argument(&mut self, number: usize) -> Result<Val>;
    /// Returns a required table argument.
    fn table_argument(&self, number: usize) -> Result<LuaTable>;
    /// Returns a string's bytes, or an empty slice for other values.
    fn bytes(&self, value: Val) -> &[u8];
    /// Returns a string or number as text.
    fn text(&self, value: Val) -> Option<String>;
    /// Creates a string.
    fn string(&mut self, bytes: impl AsRef<[u8]>) -> Val;
    /// Creates a table with the given capacity.
    fn table(&mut self, elements: usize) -> LuaTable;
    /// Creates a table with one field.
    fn record(&mut self, name: &str, value: Val) -> Result<Val>;
    /// Creates a function.
    fn function(&mut self, function: RustFn, upvalues: &[Val]) -> Val;
    /// Returns the upvalues of the running function.
    fn upvalues(&mut self) -> &mut [Val];
    /// Reads from a table, without metamethods.
    fn get(&self, table: LuaTable, key: Val) -> Val;
    /// Reads a field by name.
    fn field(&mut self, table: LuaTable, name: &str) -> Val;
    /// Writes to a table without invoking metamethods, and tracks any additional memory that the table uses.
    fn set(&mut self, table: LuaTable, key: Val, value: Val) -> Result<()>;
    /// Writes a field by name.
    fn set_field(&mut self, table: LuaTable, name: &str, value: Val) -> Result<()>;
    /// Returns `#table`.
    fn length(&self, table: LuaTable) -> usize;
    /// Returns a table's keys and values in `next` order.
    fn entries(&self, table: LuaTable) -> Result<Vec<(Val, Val)>>;
    /// Returns the metatable of a table.
    fn metatable(&self, table: LuaTable) -> Option<LuaTable>;
    /// Sets the metatable of a table.
    fn set_metatable(&mut self, table: LuaTable, metatable: LuaTable);
    /// Calls a function, and returns its first result.
    fn call(&mut self, function: Val, arguments: &[Val]) -> Result<Val>;
    /// Returns a single value to Lua.
    fn return_value(&mut self, value: Val) -> Result<u32>;
    /// Returns a string to Lua.
    fn return_string(&mut self, bytes: impl AsRef<[u8]>) -> Result<u32>;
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

    fn table_argument(&self, number: usize) -> Result<LuaTable> {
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

    fn table(&mut self, elements: usize) -> LuaTable {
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

    fn get(&self, table: LuaTable, key: Val) -> Val {
        self.gc.tables.get(table).map_or(Val::Nil, |table| table.get(key, &self.gc.string_arena))
    }

    fn field(&mut self, table: LuaTable, name: &str) -> Val {
        let key = self.string(name);
        self.get(table, key)
    }

    fn set(&mut self, table: LuaTable, key: Val, value: Val) -> Result<()> {
        let Some(table) = self.gc.tables.get_mut(table) else { return fail("invalid table") };
        let before = table.estimated_memory();
        table.raw_set(key, value, &self.gc.string_arena)?;
        self.gc.gc_state.total_bytes += table.estimated_memory().saturating_sub(before);
        self.gc.check_alloc_limit()
    }

    fn set_field(&mut self, table: LuaTable, name: &str, value: Val) -> Result<()> {
        let key = self.string(name);
        self.set(table, key, value)
    }

    fn length(&self, table: LuaTable) -> usize {
        self.gc.tables.get(table).map_or(0, |table| table.len(&self.gc.string_arena))
    }

    fn entries(&self, table: LuaTable) -> Result<Vec<(Val, Val)>> {
        let Some(table) = self.gc.tables.get(table) else { return fail("invalid table") };
        let (mut entries, mut key) = (Vec::new(), Val::Nil);
        while let Some(entry) = table.next(key, &self.gc.string_arena)? {
            key = entry.0;
            entries.push(entry);
        }
        Ok(entries)
    }

    fn metatable(&self, table: LuaTable) -> Option<LuaTable> {
        self.gc.tables.get(table)?.metatable()
    }

    fn set_metatable(&mut self, table: LuaTable, metatable: LuaTable) {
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

    fn return_value(&mut self, value: Val) -> Result<u32> {
        self.push(value);
        Ok(1)
    }

    fn return_string(&mut self, bytes: impl AsRef<[u8]>) -> Result<u32> {
        let string = self.string(bytes);
        self.return_value(string)
    }

    fn raise(&mut self, value: Val) -> LuaError {
        self.error_object = Some(value);
        rilua::runtime_error("")
    }
}

/// Converts a count or an index to a Lua value.
pub(crate) fn number(count: usize) -> Val {
    Val::Num(count as f64)
}

/// Returns an error with this message. The interpreter prepends the location.
pub(crate) fn fail<T>(message: impl Into<String>) -> Result<T> {
    Err(rilua::runtime_error(message))
}

/// A list of named functions.
pub(crate) type Functions = &'static [(&'static str, RustFn)];

/// Adds functions to a table.
pub(crate) fn add_functions(state: &mut State, table: LuaTable, functions: Functions) -> Result<()> {
    functions.iter().try_for_each(|(name, function)| {
        let function = state.function(*function, &[]);
        state.set_field(table, name, function)
    })
}
