//! Applies arbitrary bytes as ACL rules.

#![no_main]

#[path = "../acl_body.rs"]
mod body;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    body::fuzz_rules(bytes);
});
