//! Slot ranges on disk: logs, bases, manifests, recovery. This crate knows no command and no peer.
//!
//! `FORMAT.md` beside this crate describes the format, the assumptions about the disk, and why rewriting is
//! correct.
//!
//! # Examples
//!
//! A record is appended at once, and is on the disk later.
//!
//! ```
//! use persistence::{Config, Store};
//! use shared::slot::Slot;
//!
//! let folder = rustidocs_runtime::testing::TempFolder::new("example");
//! let (store, _recovered) = Store::open(&Config::new(folder.path()), &())?;
//! store.start()?;
//! store.append(Slot::of_key(b"notes"), |record| record.extend(b"any bytes"))?;
//! store.wait_durable_blocking(store.generation())?;
//! store.close()?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Layout
//!
//! - [`Store`] (`store`): the API: open, append, wait, close. [`Config`] (`config`), [`Error`] (`error`).
//!   `state`: the state that its parts share. `range`: the state of one range. `store_id`: the store's name.
//! - `layout`: names of files and folders. `lock`: only one process uses a directory. `manifest`: the files
//!   that count in a range.
//! - `record`: records and their items. `record_buffer`: many items, encoded in place. `record_reader`: reads
//!   them back. `header`: the first bytes of a file.
//! - `log`: the pending buffer of a range, the writer that empties it, the reader, and rewriting into a new
//!   base.
//! - `atomic`: writes over several slots. `dependency`: the items that bind their parts together.
//! - `base`: writer and reader of a base.
//! - `recovery`: opens a directory as a store; [`RecoveryReport`]. [`check`] and [`repair`] deal with damage.
//! - `follow`: followers of the log. `history`: the primaries that wrote it. `receive`: a range that comes
//!   from another node. `unapplied`: the log of such a range.
//! - `generation`: progress of writing and syncing. `sync`: group commit, in the `journal` or in the logs
//!   themselves. `sync_threads`: syncs several files at once. `signal`: wakes the threads of `threads`. In a
//!   simulation these are tasks.
//! - `disk`: the steps on which crash safety depends. `poison`: refuses everything after a failed write or
//!   fsync.
//!
//! # The way of a write to the disk
//!
//! [`Store::append`] encodes the effect in place into the pending buffer of its range, under one uncontended
//! mutex. It returns the [`Generation`] that will hold the effect.
//!
//! A thread ([`Store::start`]) takes all buffers, writes them, and publishes the generation as written.
//! Another thread calls fdatasync, as the policy says or as soon as somebody waits, and publishes the
//! generation as durable. Now [`Store::wait_durable`] returns.
//!
//! `examples/append_cost.rs` measured the cost of an append, on two shared cores (AMD EPYC, Linux 6.18, ext4,
//! `appendfsync everysec`). Each thread appended 500,000 effects of 157 bytes a second, over all slots. The
//! median was 32 ns, of which 13 were the encoding itself. The mean was 45 ns, with one thread as with two.

mod atomic;
mod base;
mod config;
mod dependency;
mod disk;
mod error;
mod follow;
mod generation;
mod header;
mod history;
mod journal;
mod layout;
mod lock;
mod log;
mod manifest;
mod poison;
mod range;
mod receive;
mod record;
mod record_buffer;
mod record_reader;
mod recovery;
#[cfg_attr(feature = "sim", path = "signal_sim.rs")]
mod signal;
mod state;
mod store;
mod store_id;
mod sync;
mod sync_threads;
#[cfg_attr(feature = "sim", path = "threads_sim.rs")]
mod threads;
mod unapplied;

pub use base::SlotEntries;
pub use base::new::RewriteReport;
pub use config::{Config, Fsync, Rewriting};
pub use dependency::RequiredEnds;
pub use error::Error;
pub use follow::{Batch, Follower, Written};
pub use generation::{Appended, Generation};
pub use history::{History, Offsets, STRETCH_ID_CHARS, Stretch};
pub use log::backlog::Backlog;
pub use log::piece::LogPiece;
pub use log::rewrite::{Rewrite, RewriteStep, SlotDump};
pub use log::writer::Writer;
pub use range::RangeStatus;
pub use receive::Receive;
pub use recovery::repair::{Damage, Remedy, Repaired, check, repair, slots_of};
pub use recovery::{RangeReport, RecoveryReport, Replay, TornTail};
pub use store::{Status, Store};
pub use store_id::StoreId;
pub use sync::{Syncer, When};
pub use unapplied::Unapplied;

/// Parsers for fuzz targets and property tests. They are not part of the stable API.
#[doc(hidden)]
pub mod parsing {
    pub use crate::manifest::Manifest;
    pub use crate::record::{Item, Items};
}
