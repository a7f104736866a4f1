//! Configuration and monitoring.

mod command_stats;
mod configuration;
mod info;
mod latency;
mod monitor;
mod settings;
