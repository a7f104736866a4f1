//! Accounts, permissions, quotas and encryption.

mod acl;
mod audit;
mod budgets;
mod deleted;
mod email;
mod fairness;
mod folders;
mod inbox;
mod members;
mod model;
mod permissions;
mod races;
mod rejections;
mod tls;
