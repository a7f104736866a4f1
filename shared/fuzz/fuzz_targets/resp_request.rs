//! Fuzzes the RESP request parser. It must never panic, splitting the input must not change the result, and
//! the result must match redis-protocol's.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: (Vec<usize>, &[u8])| {
    let (cuts, bytes) = input;
    rustidocs_runtime::testing::resp_properties::check_chunked_requests(bytes, &cuts);
    rustidocs_runtime::testing::resp_properties::requests_agree_with_redis_protocol(bytes);
});
