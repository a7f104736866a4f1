//! Failover tests, checking the engine's invariants on a simulated network and disks. Each run is
//! reproducible from its seed.

mod healing;
mod minimum;
mod random;
mod scaling;
mod scenarios;
mod shard_votes;
mod shards;
mod transfers;
mod voting;
