//! Accounts, permissions, quotas and encryption.

mod acl;
mod fairness;
mod members;
mod permissions;
mod rejections;
mod tls;
