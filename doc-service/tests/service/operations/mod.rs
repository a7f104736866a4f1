//! Running the service: setup, monitoring, backups and upgrades.

mod standalone;
mod backup;
mod health;
mod machines;
mod memory;
mod upgrade;
