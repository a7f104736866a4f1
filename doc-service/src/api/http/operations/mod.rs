//! Routes for operators and integrators.
//!
//! - [`health`]: `/healthz`, `/metrics` and `/cluster`. [`webhooks`]: `/webhooks`.
//! - [`help`]: `/help`. [`openapi`]: `/openapi.json`.

#[cfg(test)]
mod conventions_test;
pub mod health;
pub mod help;
pub mod openapi;
pub mod webhooks;

#[cfg(test)]
mod typescript_test;
