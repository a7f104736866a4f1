//! Tests the guard with hostile updates, for texts and sheets alike.

// This file has only tests.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod hostile;
mod laws;
