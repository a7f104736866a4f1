//! Gives any bytes to scripts as their arguments.

#![no_main]

use rustidocs_lua::{Call, Command, Host, Interpreter};

#[path = "../script_body.rs"]
mod body;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    body::arguments(bytes);
});
