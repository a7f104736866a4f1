//! Configuration and monitoring.

mod configuration;
mod info;
mod latency;
mod monitor;
mod observing;
mod settings;
