//! Helpers that start nodes, talk to them and compare their data.

pub(crate) mod contents;
pub(crate) mod load;
pub(crate) mod raw;
pub(crate) mod redis_data;
pub(crate) mod server;
