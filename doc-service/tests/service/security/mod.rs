//! Accounts, permissions, quotas and encryption.

mod acl;
mod deleted;
mod fairness;
mod members;
mod model;
mod permissions;
mod rejections;
mod tls;
