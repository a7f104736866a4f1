//! Transfers and claims: fault-tolerant agreement between two shards on who owns a slot.
//!
//! - [`transfer`]: streamed slot migration (`CLUSTER MIGRATESLOTS`).
//! - [`claim`]: key-by-key migration (`CLUSTER SETSLOT`, `MIGRATE`).

mod claim;
pub mod transfer;
