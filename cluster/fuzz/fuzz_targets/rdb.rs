//! Parses arbitrary bytes as RDB payloads and snapshots. Every accepted value must round-trip through the
//! log.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    cluster::rdb::invariants::check_input(bytes);
});
