//! Configuration and monitoring.

mod configuration;
mod info;
mod latency;
mod monitor;
mod command_stats;
mod settings;
