//! Property tests of the RESP encoder and decoders.

#![allow(clippy::unwrap_used, reason = "tests may panic")]

mod properties;
