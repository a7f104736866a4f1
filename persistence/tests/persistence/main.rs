//! Integration tests that use real files to check that the store recovers all appended data.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod append;
mod atomic;
mod child;
mod crash;
mod durable_order;
mod every_byte;
mod format;
mod fuzz_bodies;
mod group_commit;
mod lock;
mod model;
mod order;
mod poison;
mod replication;
mod rewrite;
mod script;
mod tail;
mod test_dir;
