//! End-to-end tests that run the document service as a separate process against real clusters and unmodified
//! clients.
//!
//! Most tests run against our own nodes. Tests for which a Redis 7 Cluster could behave differently run
//! against Redis as well. Coverage is end to end: Yjs client edits, *saved* acknowledgments, snapshots,
//! SIGKILL, HTTP, `docs:control`, RESP client messages, two services, and a full disk.
//!
//! Each directory covers one topic. [`support`] has the shared helpers.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

mod api;
mod browser;
mod clients;
mod content;
mod contract;
mod durability;
mod operations;
mod processes;
mod security;
mod support;
