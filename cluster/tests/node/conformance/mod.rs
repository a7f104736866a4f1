//! Systematic comparisons with redis-server.

mod command_table;
mod compatibility;
mod differential;
pub(crate) mod scripts;
mod side_effects;
pub(crate) mod templates;
