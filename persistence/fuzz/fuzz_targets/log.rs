//! Uses arbitrary bytes as a range's active log, with or without valid CRCs. The log must be either recovered
//! or rejected, and a second recovery must give the same result.

#![no_main]

#[path = "../bodies.rs"]
#[allow(dead_code, reason = "each fuzz target uses only part of this module")]
mod bodies;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| bodies::log(bytes));
