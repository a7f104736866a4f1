//! Lua scripts and functions. A script is a transaction: it holds the locks of the keys that it has used, and
//! its effects are one write to the log. The language is in the crate `rustidocs-lua`.
//!
//! # Layout
//!
//! - [`eval`]: EVAL and FCALL. [`script`]: SCRIPT. [`function`]: FUNCTION.
//! - [`host`]: the commands that a script calls. [`interpreters`]: the compiled code of each thread.
//! - [`slow`]: scripts that run for long.

pub mod eval;
mod function;
mod host;
mod interpreters;
mod script;
pub mod slow;

use super::command::{Command, Handler, SessionHandler};
use crate::command::flag::{READ, SCRIPT, STALE};
use crate::command::{Group, KeySpec};

const fn call(name: &'static str, flags: u32, since: &'static str, summary: &'static str) -> Command {
    const KEYS: KeySpec = KeySpec::Counted { count: 2, destination: 0 };
    Command {
        spec: Group::Scripting.spec(name, -3, flags | SCRIPT, KEYS, since, summary),
        handler: Handler::Session(eval::eval),
    }
}

const fn family(
    name: &'static str,
    since: &'static str,
    summary: &'static str,
    run: SessionHandler,
) -> Command {
    Command {
        spec: Group::Scripting.spec(name, -2, STALE, KeySpec::None, since, summary),
        handler: Handler::Session(run),
    }
}

/// The commands of this module.
#[rustfmt::skip]
pub const COMMANDS: &[Command] = &[
    call("eval", 0, "2.6.0", "Runs a Lua script."),
    call("eval_ro", READ, "7.0.0", "Runs a Lua script that only reads."),
    call("evalsha", 0, "2.6.0", "Runs a known script by its SHA-1."),
    call("evalsha_ro", READ, "7.0.0", "Runs a known script that only reads, by its SHA-1."),
    call("fcall", 0, "7.0.0", "Calls a function."),
    call("fcall_ro", READ, "7.0.0", "Calls a function that only reads."),
    family("script", "2.6.0", "Commands about scripts.", script::script),
    family("function", "7.0.0", "Commands about libraries of functions.", function::function),
];
