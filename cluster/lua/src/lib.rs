//! Lua 5.1 in a sandbox, with the libraries that Redis scripts expect. It knows no keys: commands go to a
//! [`Host`]. The interpreter is rilua (docs/decisions/lua.md).
//!
//! # Layout
//!
//! - `interpreter`: compiles and runs scripts. `compile`: source text, within bounds.
//! - `scope`: the host and the state of the running script. `heap`: collects garbage, and bounds memory.
//! - `sandbox`: the read-only globals. `library`: the functions in them.
//! - `resp`: replies as Lua values, and Lua values as replies. `values`: tables and strings, for Rust.
//! - [`header`]: the line `#!lua`, and the flags of scripts.

mod compile;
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

pub use self::interpreter::{Call, Failure, Interpreter};
pub use self::library::redis::sha1_hex;
pub use self::scope::{Command, Function, Host, Registered};
