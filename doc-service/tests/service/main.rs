//! Tests the document service as a process, with unmodified clients, on real clusters.
//!
//! Most tests run on our own nodes. Tests for which a Redis 7 Cluster could behave differently run there as
//! well. They cover the whole way: edits of Yjs clients, *saved*, snapshots, SIGKILL, HTTP, `docs:control`,
//! messages of RESP clients, two services, and a full disk.
//!
//! Each directory covers one topic. [`support`] has the shared helpers.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

mod api;
mod browser;
mod clients;
mod content;
mod durability;
mod operations;
mod processes;
mod security;
mod support;
