//! Saving under crashes, outages and races.

mod crash;
mod disk;
mod lease;
mod outage;
mod race;
mod saving;
mod slot_migration;
mod two_services;
