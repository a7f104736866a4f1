//! Passes arbitrary bytes as script arguments.

#![no_main]

use rustidocs_lua::{Interpreter, ScriptCall, ScriptCommand, ScriptHost};

#[path = "../script_body.rs"]
mod body;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    body::fuzz_arguments(bytes);
});
