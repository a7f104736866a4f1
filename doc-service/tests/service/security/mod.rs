//! Accounts, permissions, quotas and encryption.

mod acl;
mod audit;
mod budgets;
mod deleted;
mod email;
mod fairness;
mod folders;
mod groups;
mod guests;
mod inbox;
mod members;
mod model;
mod permissions;
mod personal_tokens;
mod races;
mod rejections;
mod sharing_model;
mod sharing_rules;
mod single_sign_on;
mod tls;
