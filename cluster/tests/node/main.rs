//! Integration tests that use real clients and run each node in its own process.
//!
//! Each directory covers one topic. [`support`] has the shared helpers.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test that cannot go on ends")]

mod caching;
mod clustering;
mod commands;
mod conformance;
mod connections;
mod durability;
mod interop;
mod operations;
mod programs;
mod replication;
mod resharding;
mod support;
