//! Tests the cluster client and the test helpers with real servers.

// This file contains only tests.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod calls;
mod document_client;
mod encryption;
mod faults;
mod proxy;
mod rustidocs_node;
mod servers;
mod subscriptions;
mod support;
