//! Runs the fuzz targets on random bytes, so that they are exercised in every test run without requiring a
//! fuzzer.

use proptest::prelude::*;

#[path = "../../fuzz/bodies.rs"]
#[allow(unreachable_pub, reason = "in the fuzz targets it is a module of a binary")]
mod bodies;

fn bytes(most: usize) -> impl Strategy<Value = Vec<u8>> {
    // Favor small values, which are more likely to be valid lengths.
    let byte = prop_oneof![4 => Just(0u8), 2 => 0..32u8, 1 => any::<u8>()];
    prop::collection::vec(byte, 0..most)
}

proptest! {
    #[test]
    fn item_parsing_stays_within_payload_bounds(payload in bytes(300)) {
        bodies::items(&payload);
    }

    #[test]
    fn only_canonical_manifests_are_accepted(
        bytes in bytes(200), text in "rustidocs range manifest 1\nrange [0-9]{1,2}\nbase (none|[0-9]{1,3} [0-9]{1,3})\nlogs [0-9]( [0-9]){0,3}\nreaches [0-9]{1,3}\n",
    ) {
        bodies::manifest(&bytes);
        bodies::manifest(text.as_bytes());
    }

    #[test]
    fn arbitrary_log_is_recovered_or_rejected(bytes in bytes(600)) {
        bodies::log(&bytes);
    }
}
