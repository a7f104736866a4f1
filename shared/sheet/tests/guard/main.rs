//! Tests update validation by applying malicious updates to text documents and spreadsheets.

// This file contains only tests.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod hostile;
mod invariants;
