//! Reads any bytes as RDB payloads and snapshots. Each value that is accepted must come back from the log.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    cluster::rdb::laws::any_bytes(bytes);
});
