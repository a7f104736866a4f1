//! Checks that the rules hold in every interleaving, and that every broken rule is detected.

mod check;
mod faults;
mod rules;
mod shard_votes;
