//! Invariants. Some must hold at all times, and the rest only after all faults are repaired.
//!
//! # Layout
//!
//! - [`saved`]: every saved write is on every node of its shard, and there are no spurious or duplicate
//!   writes.
//! - [`convergence`]: all copies of the document are the same.
//! - [`lag`]: every typed word reaches all apps promptly, even if no further edits follow.
//! - [`authors`]: the document contains every saved word and no spurious words, and each author's words are
//!   in order.
//! - [`announced`]: every saved edit reaches the snapshot, the search index and a webhook.
//! - [`snapshots`]: every snapshot identifies exactly the edits that it contains.
//! - [`writes`]: every API write is applied exactly once, in order, and to the latest text.
//! - [`liveness`]: saving continues while a majority is healthy.
//! - [`memory`]: no process leaks memory.
//! - [`prefix`]: a shard's logs are byte-identical.
//! - [`digests`]: replicas have the same data as their primaries.
//! - [`epochs`]: epochs, votes and recorded in-sync sets never regress.
//! - [`one_writer`]: one primary per term, and one node per slot.

pub(crate) mod announced;
pub(crate) mod authors;
pub(crate) mod convergence;
pub(crate) mod digests;
pub(crate) mod epochs;
pub(crate) mod lag;
pub(crate) mod liveness;
pub(crate) mod memory;
pub(crate) mod one_writer;
pub(crate) mod prefix;
pub(crate) mod saved;
pub(crate) mod snapshots;
pub(crate) mod writes;

use std::rc::Rc;

use crate::globals;
use crate::world::World;

/// Checks the invariants that must hold after all faults are repaired.
pub(crate) async fn check(world: &Rc<World>) {
    saved::check(world).await;
    globals::check(world).await;
    prefix::check(world).await;
    if world.counts.borrow().get("cold reads").is_none_or(|reads| *reads == 0) {
        world.report_failure("no command read a cold value".to_owned());
    }
}
