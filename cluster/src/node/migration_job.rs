//! A migration of slots, as `CLUSTER GETSLOTMIGRATIONS` shows it.

use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use rustidocs_runtime::time;
use shared::node_id::NodeId;
use shared::slot_set::SlotSet;
use tokio::sync::watch;

use crate::topology::TransferId;

/// The role of a node in a migration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Operation {
    /// Its slots move to another node.
    Export,
    /// Slots move to it.
    Import,
}

impl Operation {
    /// The word for it in replies.
    pub fn name(self) -> &'static str {
        match self {
            Operation::Export => "EXPORT",
            Operation::Import => "IMPORT",
        }
    }
}

/// The state of a migration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum State {
    /// Other migrations come first.
    Waiting,
    /// This node connects to the other one.
    Connecting,
    /// The data of the slots is being sent.
    Snapshotting,
    /// New writes are being sent.
    Streaming,
    /// The handover is running. Requests for the slots wait.
    HandingOver,
    /// The slots belong to the other node now.
    Success,
    /// The migration failed, and the slots stay with their owner.
    Failed,
    /// A person cancelled the migration, and the slots stay with their owner.
    Cancelled,
}

impl State {
    /// The word for it in replies.
    pub fn name(self) -> &'static str {
        match self {
            State::Waiting => "waiting",
            State::Connecting => "connecting",
            State::Snapshotting => "snapshotting",
            State::Streaming => "streaming",
            State::HandingOver => "handing-over",
            State::Success => "success",
            State::Failed => "failed",
            State::Cancelled => "cancelled",
        }
    }

    /// True if the migration is not over.
    pub fn is_active(self) -> bool {
        !matches!(self, State::Success | State::Failed | State::Cancelled)
    }
}

/// One migration.
#[derive(Debug)]
pub struct Job {
    /// Its id, the same on both nodes.
    pub id: TransferId,
    /// The role of this node.
    pub operation: Operation,
    /// The slots that move.
    pub slots: SlotSet,
    /// The old owner.
    pub source: NodeId,
    /// The new owner.
    pub target: NodeId,
    /// Time of the order, Unix milliseconds.
    pub created_ms: u64,
    progress: Mutex<Progress>,
    /// Number of slots whose entries were sent or received.
    pub slots_done: AtomicU64,
    /// Least number of bytes that were written here and that the other node has not confirmed.
    pub remaining_bytes: AtomicU64,
    cancelled: watch::Sender<bool>,
}

#[derive(Debug)]
struct Progress {
    state: State,
    message: String,
    updated_ms: u64,
    acked_ms: u64,
}

/// The status of a migration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Status {
    /// Its state.
    pub state: State,
    /// The reason of an error, or empty.
    pub message: String,
    /// Time of the last progress, Unix milliseconds.
    pub updated_ms: u64,
    /// Time of the other node's last confirmation, Unix milliseconds; 0 for never.
    pub acked_ms: u64,
}

impl Job {
    /// A migration that waits to begin.
    pub fn new(id: TransferId, operation: Operation, slots: SlotSet, source: NodeId, target: NodeId) -> Job {
        let now = time::now_ms();
        let progress =
            Progress { state: State::Waiting, message: String::new(), updated_ms: now, acked_ms: 0 };
        Job {
            id,
            operation,
            slots,
            source,
            target,
            created_ms: now,
            progress: Mutex::new(progress),
            slots_done: AtomicU64::new(0),
            remaining_bytes: AtomicU64::new(0),
            cancelled: watch::Sender::new(false),
        }
    }

    /// The present state.
    pub fn state(&self) -> State {
        self.progress.lock().state
    }

    /// The present status.
    pub fn status(&self) -> Status {
        let Progress { state, message, updated_ms, acked_ms } = &*self.progress.lock();
        Status { state: *state, message: message.clone(), updated_ms: *updated_ms, acked_ms: *acked_ms }
    }

    /// Enters a new state.
    pub(crate) fn enters(&self, state: State) {
        self.ends(state, String::new());
    }

    /// Enters a state, with the reason.
    pub(crate) fn ends(&self, state: State, message: String) {
        let mut progress = self.progress.lock();
        (progress.state, progress.message, progress.updated_ms) = (state, message, time::now_ms());
    }

    /// Records a confirmation of the other node.
    pub(crate) fn acked(&self) {
        let mut progress = self.progress.lock();
        (progress.acked_ms, progress.updated_ms) = (time::now_ms(), time::now_ms());
        self.remaining_bytes.store(0, Ordering::Relaxed);
    }

    /// Cancels the migration, unless the handover has begun.
    pub fn cancel(&self) {
        self.cancelled.send_replace(true);
    }

    /// True if the migration was cancelled.
    pub fn is_cancelled(&self) -> bool {
        *self.cancelled.borrow()
    }

    /// Waits until the migration is cancelled.
    pub(crate) async fn until_cancelled(&self) {
        let mut cancelled = self.cancelled.subscribe();
        // The sender lives as long as `self`.
        let _cancelled = cancelled.wait_for(|cancelled| *cancelled).await;
    }
}
