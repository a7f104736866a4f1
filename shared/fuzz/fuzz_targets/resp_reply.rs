//! Fuzzes the RESP reply parser. It must never panic, and splitting the input must not change the result.
#![no_main]

use shared::resp::Protocol;

libfuzzer_sys::fuzz_target!(|input: (Vec<usize>, bool, &[u8])| {
    let (cuts, three, bytes) = input;
    let protocol = if three { Protocol::Resp3 } else { Protocol::Resp2 };
    rustidocs_runtime::testing::resp_properties::check_chunked_replies(bytes, &cuts, protocol);
});
