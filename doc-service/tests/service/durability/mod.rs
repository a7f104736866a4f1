//! Saving under crashes, outages and races.

mod crash;
mod disk;
mod lease;
mod slot_migration;
mod outage;
mod race;
mod saving;
mod two_services;
