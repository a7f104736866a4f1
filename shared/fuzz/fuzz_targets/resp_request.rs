//! Requests: no input panics, splitting it never changes the result, and redis-protocol agrees.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: (Vec<usize>, &[u8])| {
    let (cuts, bytes) = input;
    rustidocs_runtime::testing::resp_properties::check_chunked_requests(bytes, &cuts);
    rustidocs_runtime::testing::resp_properties::requests_agree_with_redis_protocol(bytes);
});
