//! Tests for each command family that go beyond the randomized comparison with Redis.

mod blocking;
mod conditions;
mod consumer_groups;
pub(crate) mod databases;
mod dumps;
mod field_expiry;
mod hyperloglogs;
mod lua;
mod notifications;
mod scan;
mod script_rollback;
mod sort;
mod transactions;
