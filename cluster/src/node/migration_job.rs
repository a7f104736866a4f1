//! A slot migration, as reported by `CLUSTER GETSLOTMIGRATIONS`.

use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;
use rustidocs_runtime::time;
use shared::node_id::NodeId;
use shared::slot_set::SlotSet;
use tokio::sync::watch;

use crate::topology::TransferId;

/// A node's role in a migration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MigrationDirection {
    /// Slots are moving to another node.
    Export,
    /// Slots are moving to this node.
    Import,
}

impl MigrationDirection {
    /// The name used in replies.
    pub fn name(self) -> &'static str {
        match self {
            MigrationDirection::Export => "EXPORT",
            MigrationDirection::Import => "IMPORT",
        }
    }
}

/// The state of a migration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MigrationState {
    /// Queued behind other migrations.
    Waiting,
    /// Connecting to the other node.
    Connecting,
    /// Sending the slots' data.
    Snapshotting,
    /// Streaming new writes.
    Streaming,
    /// Handover in progress. Requests for the slots are blocked.
    HandingOver,
    /// The other node now owns the slots.
    Success,
    /// The migration failed; ownership is unchanged.
    Failed,
    /// A user canceled the migration; ownership is unchanged.
    Cancelled,
}

impl MigrationState {
    /// The name used in replies.
    pub fn name(self) -> &'static str {
        match self {
            MigrationState::Waiting => "waiting",
            MigrationState::Connecting => "connecting",
            MigrationState::Snapshotting => "snapshotting",
            MigrationState::Streaming => "streaming",
            MigrationState::HandingOver => "handing-over",
            MigrationState::Success => "success",
            MigrationState::Failed => "failed",
            MigrationState::Cancelled => "cancelled",
        }
    }

    /// True if the migration has not finished.
    pub fn is_active(self) -> bool {
        !matches!(self, MigrationState::Success | MigrationState::Failed | MigrationState::Cancelled)
    }
}

/// A slot migration.
#[derive(Debug)]
pub struct MigrationJob {
    /// The ID, shared by both nodes.
    pub id: TransferId,
    /// The role of this node.
    pub operation: MigrationDirection,
    /// The slots being migrated.
    pub slots: SlotSet,
    /// The old owner.
    pub source: NodeId,
    /// The new owner.
    pub target: NodeId,
    /// Request time, in Unix milliseconds.
    pub created_ms: u64,
    progress: Mutex<MigrationStatus>,
    /// Number of slots whose entries were sent or received.
    pub slots_done: AtomicU64,
    /// Lower bound on the bytes written locally but not yet acknowledged by the other node.
    pub remaining_bytes: AtomicU64,
    cancelled: watch::Sender<bool>,
}

/// The status of a migration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MigrationStatus {
    /// The current state.
    pub state: MigrationState,
    /// The error message, or an empty string if there is none.
    pub message: String,
    /// When progress was last made, in Unix milliseconds.
    pub updated_ms: u64,
    /// Time of the other node's last acknowledgment, in Unix milliseconds, or 0 if there has been none.
    pub acked_ms: u64,
}

impl MigrationJob {
    /// Creates a queued migration.
    pub fn new(
        id: TransferId,
        operation: MigrationDirection,
        slots: SlotSet,
        source: NodeId,
        target: NodeId,
    ) -> MigrationJob {
        let now = time::now_ms();
        let progress = MigrationStatus {
            state: MigrationState::Waiting,
            message: String::new(),
            updated_ms: now,
            acked_ms: 0,
        };
        MigrationJob {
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

    /// The current state.
    pub fn state(&self) -> MigrationState {
        self.progress.lock().state
    }

    /// The current status.
    pub fn status(&self) -> MigrationStatus {
        self.progress.lock().clone()
    }

    /// Enters a new state.
    pub(crate) fn set_state(&self, state: MigrationState) {
        self.set_state_with_message(state, String::new());
    }

    /// Sets the state and records the reason for the change.
    pub(crate) fn set_state_with_message(&self, state: MigrationState, message: String) {
        let mut progress = self.progress.lock();
        (progress.state, progress.message, progress.updated_ms) = (state, message, time::now_ms());
    }

    /// Records an acknowledgment from the other node.
    pub(crate) fn record_ack(&self) {
        let mut progress = self.progress.lock();
        (progress.acked_ms, progress.updated_ms) = (time::now_ms(), time::now_ms());
        self.remaining_bytes.store(0, Ordering::Relaxed);
    }

    /// Cancels the migration, unless the handover has begun.
    pub fn cancel(&self) {
        self.cancelled.send_replace(true);
    }

    /// True if the migration was canceled.
    pub fn is_cancelled(&self) -> bool {
        *self.cancelled.borrow()
    }

    /// Waits until the migration is canceled.
    pub(crate) async fn wait_cancelled(&self) {
        let mut cancelled = self.cancelled.subscribe();
        // The sender lives as long as `self`.
        let _cancelled = cancelled.wait_for(|cancelled| *cancelled).await;
    }
}
