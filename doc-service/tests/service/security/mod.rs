//! Accounts, permissions, quotas and encryption.

mod confined;
mod encrypted;
mod members;
mod neighbours;
mod permissions;
mod refusals;
