//! Infrastructure that all other modules use.
//!
//! - [`outbox`]: queued messages for one client, and close reasons. [`announce`]: broadcasts to all services.
//! - [`metrics`], [`log`], [`health`]: monitoring. [`cluster_status`]: the state of the cluster's machines.
//! - `problems`: decides what is wrong, and which machine is at fault.
//! - `readiness`: decides when a starting machine has caught up.
//! - [`releases`]: the versions that run in the cluster, and the format that they share.
//! - [`fetch`]: outgoing HTTP requests. [`ticker`]: aligns timers so that they fire together.
//! - [`bad_settings`]: the error for an invalid flag. [`notifications`]: change notifications for the apps.
//! - [`rate`]: rate limits. [`mail`]: outgoing email. [`duration`]: durations as users write them.

pub mod announce;
pub mod bad_settings;
pub mod cluster_status;
pub mod duration;
pub mod fetch;
pub mod health;
pub mod log;
pub mod mail;
pub mod metrics;
pub mod notifications;
pub mod outbox;
mod problems;
pub mod rate;
mod readiness;
pub mod releases;
pub mod ticker;
