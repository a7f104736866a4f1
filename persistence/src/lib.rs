//! On-disk storage for slot ranges: log files, base files, manifests and recovery. This crate does not deal
//! with commands or peers.
//!
//! The crate's `FORMAT.md` describes the format, the assumptions about the disk, and why rewriting is
//! correct.
//!
//! # Examples
//!
//! An append returns immediately, and the data is written to disk later.
//!
//! ```
//! use persistence::{Config, Store};
//! use shared::slot::Slot;
//!
//! let dir = rustidocs_runtime::testing::TestDir::new("example");
//! let (store, _recovered) = Store::open(&Config::new(dir.path()), &())?;
//! store.start()?;
//! store.append(Slot::for_key(b"notes"), |record| record.extend(b"any bytes"))?;
//! store.wait_durable_blocking(store.generation())?;
//! store.close()?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Layout
//!
//! - [`Store`] (`store`): the API: open, append, wait, close. [`Config`] (`config`), [`Error`] (`error`).
//!   `state`: shared state. `range`: per-range state. `store_id`: the store's id.
//! - `layout`: file and directory names. `lock`: exclusive access to a directory. `manifest`: a range's live
//!   files.
//! - `record`: records and their items. `record_buffer`: encodes items in place. `record_reader`: reads them
//!   back. `header`: file headers.
//! - `log`: a range's pending buffer, the writer that drains it, the reader, and compaction into a new base
//!   file.
//! - `atomic`: multi-slot writes. `dependency`: the log items that link the parts of a multi-slot write.
//! - `base`: writes and reads base files.
//! - `recovery`: opens a directory as a store; [`RecoveryReport`]. [`check`] and [`repair`] handle
//!   corruption.
//! - `follow`: log followers. `history`: the primaries that wrote the log. `receive`: receives a range from
//!   another node. `unapplied`: log records received from another node.
//! - `generation`: write and sync progress. `sync`: group commit, through the `journal` or the logs
//!   themselves. `sync_threads`: syncs files in parallel. `signal`: wakes the threads in `threads`, which are
//!   tasks in a simulation.
//! - `disk`: the operations that crash safety depends on. `poison`: rejects everything after a failed write
//!   or fsync.
//!
//! # The way of a write to the disk
//!
//! [`Store::append`] encodes the mutation directly into its range's pending buffer, under one uncontended
//! mutex. It returns the [`Generation`] that will contain the mutation.
//!
//! One thread ([`Store::start`]) takes all buffers, writes them, and publishes the generation as written.
//! Another calls fdatasync, according to the policy or as soon as a caller waits, and publishes the
//! generation as durable. [`Store::wait_durable`] then returns.
//!
//! `examples/append_cost.rs` measured the cost of an append on two shared cores (AMD EPYC, Linux 6.18, ext4,
//! `appendfsync everysec`). Each thread appended 500,000 mutations of 157 bytes per second across all slots.
//! The median was 32 ns, of which 13 ns was encoding. The mean was 45 ns with either one or two threads.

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
pub use config::{Config, Fsync, RewritePolicy};
pub use dependency::RequiredOffsets;
pub use error::Error;
pub use follow::{FollowerBatch, LogFollower, RecordRun};
pub use generation::{AppendOutcome, Generation};
pub use history::{HistorySegment, LogHistory, Offsets, STRETCH_ID_CHARS};
pub use log::backlog::Backlog;
pub use log::piece::LogChunk;
pub use log::rewrite::{Rewrite, RewriteStep, SlotDump};
pub use log::writer::LogWriter;
pub use range::RangeStatus;
pub use receive::RangeReceiver;
pub use recovery::live::Checkpoint;
pub use recovery::repair::{Damage, RepairMode, RepairReport, check, format_slot_range, loss_marker, repair};
pub use recovery::{RangeReport, RecoveryReport, Replay, TornTail, check_version, renew_id};
pub use state::AppendBatch;
pub use store::{Store, StoreStatus};
pub use store_id::StoreId;
pub use sync::{NextSync, Syncer};
pub use unapplied::UnappliedRecords;

/// Parsers for fuzz targets and property tests. They are not part of the stable API.
#[doc(hidden)]
pub mod parsing {
    pub use crate::manifest::Manifest;
    pub use crate::record::{Items, RecordItem};
}
