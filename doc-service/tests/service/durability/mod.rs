//! Tests that edits are saved correctly despite crashes, outages, and race conditions.

mod crash;
mod disk;
mod lease;
mod outage;
mod race;
mod saving;
mod slot_migration;
mod two_services;
