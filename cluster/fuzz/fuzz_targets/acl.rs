//! Applies any bytes as the rules of a user.

#![no_main]

#[path = "../acl_body.rs"]
mod body;

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    body::rules(bytes);
});
