//! Tests that edits are saved correctly despite crashes, outages, and race conditions.

mod crash;
mod disk;
mod lease;
mod outage;
mod race;
mod redis_clients;
mod saving;
mod slot_migration;
mod tail;
mod two_services;
