//! Parses arbitrary bytes as a manifest, with or without a valid CRC. Anything not in canonical form must be
//! rejected.

#![no_main]

#[path = "../bodies.rs"]
#[allow(dead_code, reason = "each fuzz target uses only part of this module")]
mod bodies;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| bodies::manifest(bytes));
