//! Systematic comparisons with redis-server.

mod command_table;
mod compatibility;
mod differential;
mod redis_7_2;
pub(crate) mod scripts;
mod side_effects;
pub(crate) mod templates;
