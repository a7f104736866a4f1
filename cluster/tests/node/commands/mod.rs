//! Command families, beyond what the random comparison with Redis covers.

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
mod sort;
mod transactions;
