//! Helpers for starting nodes, sending them commands and comparing their data.

pub(crate) mod contents;
pub(crate) mod load;
pub(crate) mod raw;
pub(crate) mod redis_data;
pub(crate) mod server;
