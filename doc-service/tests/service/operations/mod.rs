//! Running the service: setup, monitoring, backups and upgrades.

mod alone;
mod backup;
mod health;
mod machines;
mod memory;
mod upgrading;
