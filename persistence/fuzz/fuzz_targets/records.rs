//! Checks that the items of any payload stay within its bounds.

#![no_main]

#[path = "../bodies.rs"]
#[allow(dead_code, reason = "each fuzz target uses only part of this module")]
mod bodies;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| bodies::items(bytes));
