//! The seed from which randomized tests derive their input. `RUSTIDOCS_SEED` overrides it, to replay a run.

use std::hash::{BuildHasher, RandomState};
use std::sync::OnceLock;

/// The environment variable that passes the seed to tests.
pub(crate) const VARIABLE: &str = "RUSTIDOCS_SEED";

/// The seed of both tiers.
pub(crate) fn fixed() -> Result<u64, String> {
    requested_or(0)
}

/// A new seed, for `cargo xtask test --all` and its parts. It stays the same until xtask exits.
pub(crate) fn fresh() -> Result<u64, String> {
    static SEED: OnceLock<u64> = OnceLock::new();
    // The keys of `RandomState` come from the operating system. libFuzzer takes at most 32 bits.
    requested_or(*SEED.get_or_init(|| RandomState::new().hash_one(()) >> 33))
}

/// Returns the seed that the environment asks for, or `default`, and prints it.
fn requested_or(default: u64) -> Result<u64, String> {
    let seed = match std::env::var(VARIABLE) {
        Ok(text) => text.parse().map_err(|_| format!("{VARIABLE} must be a number, but is '{text}'"))?,
        Err(_) => default,
    };
    println!("xtask: using {VARIABLE}={seed}");
    Ok(seed)
}
