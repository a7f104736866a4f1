//! Saving under crashes, outages and races.

mod crash;
mod disk;
mod lease;
mod moving;
mod outage;
mod race;
mod saving;
mod two_services;
