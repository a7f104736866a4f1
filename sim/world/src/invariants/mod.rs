//! Invariants. Some of them must always hold, and others after all repairs.
//!
//! # Layout
//!
//! - [`saved`]: every saved write is in every copy. Nothing was invented or done twice.
//! - [`equal`]: all copies of the document are the same.
//! - [`lag`]: every word soon appears in every window, even if nothing is typed after it.
//! - [`authors`]: every saved word is in the document. None was invented, and each author's words are in
//!   order.
//! - [`memory`]: no process keeps data that nobody needs.
//! - [`prefix`]: the logs of one shard have the same bytes.
//! - [`digests`]: replicas have the same data as their primaries.
//! - [`epochs`]: epochs, votes and recorded in-sync sets never go back.
//! - [`one_writer`]: there is one primary for each term, and one node for each slot.

pub(crate) mod authors;
pub(crate) mod digests;
pub(crate) mod epochs;
pub(crate) mod equal;
pub(crate) mod lag;
pub(crate) mod memory;
pub(crate) mod one_writer;
pub(crate) mod prefix;
pub(crate) mod saved;

use std::rc::Rc;

use crate::globals;
use crate::world::World;

/// Checks the invariants that must hold after all repairs.
pub(crate) async fn check(world: &Rc<World>) {
    saved::check(world).await;
    globals::check(world).await;
    prefix::check(world).await;
}
