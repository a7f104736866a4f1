//! Accounts, permissions, quotas and encryption.

mod acl;
mod audit;
mod budgets;
mod deleted;
mod fairness;
mod folders;
mod inbox;
mod members;
mod model;
mod permissions;
mod rejections;
mod tls;
