//! Lua scripts and functions. A script is a transaction: it holds locks on the keys it has accessed, and its
//! changes are logged as one write. The language is implemented in the `rustidocs-lua` crate.
//!
//! # Layout
//!
//! - [`eval`]: EVAL and FCALL. [`script`]: SCRIPT. [`function`]: FUNCTION.
//! - [`host`]: commands called from scripts. [`interpreters`]: per-thread compiled code.
//! - [`slow`]: long-running scripts.

pub mod eval;
mod function;
mod host;
mod interpreters;
mod script;
pub mod slow;

use super::command::{CommandEntry, SessionHandler};
use crate::command::flag::{READ, SCRIPT, STALE};
use crate::command::{CommandGroup, KeySpec, with};
use crate::server::command::subcommand;

const fn eval_command(name: &'static str, flags: u32, summary: &'static str) -> CommandEntry {
    const KEYS: KeySpec = KeySpec::Counted { count: 2, destination: 0 };
    CommandGroup::Scripting.spec(name, -3, flags | SCRIPT, KEYS, summary).handled_by(eval::eval)
}

const fn container_command(name: &'static str, summary: &'static str, run: SessionHandler) -> CommandEntry {
    CommandGroup::Scripting.spec(name, -2, STALE, KeySpec::None, summary).handled_by(run)
}

/// This module's commands.
#[rustfmt::skip]
pub const COMMANDS: &[CommandEntry] = &[
    eval_command("eval", 0, "Runs a Lua script."),
    eval_command("eval_ro", READ, "Runs a read-only Lua script."),
    eval_command("evalsha", 0, "Runs a cached script by its SHA-1."),
    eval_command("evalsha_ro", READ, "Runs a cached read-only script by its SHA-1."),
    eval_command("fcall", 0, "Calls a function."),
    eval_command("fcall_ro", READ, "Calls a read-only function."),
    container_command("script", "Manages scripts.", with!(subcommand::run, "script", script::MEMBERS)),
    container_command("function", "Manages function libraries.", with!(subcommand::run, "function", function::MEMBERS)),
];
