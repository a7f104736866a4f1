//! Sandboxed Lua 5.1 with the libraries that Redis scripts expect. It has no keyspace access: commands go to
//! a [`ScriptHost`]. The interpreter is rilua (docs/decisions/lua.md).
//!
//! # Layout
//!
//! - `interpreter`: compiles and runs scripts. `compile`: bytecode generation and its limits.
//! - `scope`: the running script's host and state. `heap`: garbage collection and memory limits.
//! - `sandbox`: the read-only globals. `library`: the functions they expose.
//! - `resp`: conversion between replies and Lua values. `values`: Rust access to tables and strings.
//! - [`header`]: the `#!lua` line and script flags. `frames`: the call stack.

mod compile;
mod frames;
pub mod header;
mod heap;
mod interpreter;
mod library;
mod resp;
mod sandbox;
mod scope;
#[cfg(test)]
mod tests;
mod values;

pub use self::interpreter::{Interpreter, ScriptCall, ScriptError};
pub use self::library::redis::sha1_hex;
pub use self::scope::{Function, RegisteredFunction, ScriptCommand, ScriptHost};
