//! Accounts, permissions, quotas and encryption.

mod acl;
mod tls;
mod members;
mod fairness;
mod permissions;
mod rejections;
