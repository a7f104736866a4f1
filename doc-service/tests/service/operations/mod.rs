//! Running the service: setup, monitoring, backups and upgrades.

mod backup;
mod clock;
mod health;
mod machines;
mod memory;
mod outgoing_proxy;
mod retention;
mod standalone;
mod upgrade;
