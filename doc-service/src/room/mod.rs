//! A room manages one open document, including its clients, its merged state and its communication with the
//! cluster.
//!
//! # Layout
//!
//! - [`state`]: a room's state machine, which turns events into actions. It has no socket or task.
//! - [`participants`]: the room's clients. [`presence`]: awareness states and their owners. `echo`: replies
//!   from read-only clients. [`in_flight`]: published edits that are not yet seen or saved.
//! - [`held`]: edits with missing dependencies. [`sync_status`]: save confirmations for y-sweet's client.
//! - [`registry`]: all open rooms. [`save`]: writes snapshots and loads documents.
//! - [`writes`]: the ordered path for writes that are not Yjs updates.
//! - [`chunked_edit`]: splits a large edit into small ones.
//! - [`authorship`]: the author of a client's edits.
//! - [`request`]: client requests. `queries`: slow, whole-document requests. [`message`]: all messages to a
//!   room.
//! - [`lifecycle`]: opens and closes a document. [`actor`]: the task that drives the state machine.
//! - [`loading`]: reads from the cluster. [`publications`]: writes to it. `renewals`: delayed awareness
//!   updates.
//! - [`save_coordinator`]: starts saves and handles their results. [`size`]: tracks and limits the document
//!   size. [`unlogged`]: edits that may be missing from the log.
//!
//! # When the cluster cannot be reached
//!
//! An edit that cannot be logged is never relayed as seen, and never reported as saved. The client library
//! retries until its deadline. A failover of a few seconds is therefore only a pause, and the queues stay
//! within their limits.
//!
//! After the deadline, the room closes with code 1013. Clients keep their edits locally and reconnect later.
//! The first sync with the new room delivers every edit that is missing from the log. The same happens if the
//! channel is disconnected for too long. This ensures that clients never keep sending edits to a room that
//! cannot deliver them.

mod actor;
pub mod authorship;
pub mod chunked_edit;
mod echo;
pub mod held;
pub mod in_flight;
mod lifecycle;
mod loading;
pub mod message;
pub mod participants;
pub mod presence;
mod publications;
mod queries;
pub mod registry;
mod renewals;
pub mod request;
pub mod save;
mod save_coordinator;
pub mod size;
pub mod state;
pub mod sync_status;
pub mod unlogged;
pub mod writes;

use std::sync::Arc;

pub use lifecycle::run;
pub use message::RoomMessage;
pub use participants::ParticipantId;
pub use renewals::Renewals;
pub use request::{RoomQuery, RoomRequest, ValidatedEdit};
use rustidocs_runtime::client::Client;
use rustidocs_runtime::time::Duration;
pub use state::{Effects, Room};

use crate::runtime::metrics::Metrics;
use crate::runtime::notifications::ListChanges;
use crate::store::catalog::Catalog;
use crate::store::export::LiveWorkbooks;
use crate::store::history::HistoryStore;
use crate::store::memory::MemoryBudget;
use save::ticker::SaveSchedule;

/// State that all rooms share.
#[derive(Debug)]
pub struct Context {
    /// The cluster client.
    pub client: Client,
    /// The list of documents.
    pub catalog: Catalog,
    /// The source of formula values.
    pub live_workbooks: Arc<LiveWorkbooks>,
    /// The history, if the service has an object store.
    pub history: Option<Arc<HistoryStore>>,
    /// The memory budget for all documents.
    pub memory: Arc<MemoryBudget>,
    /// Service metrics.
    pub metrics: Arc<Metrics>,
    /// The name that this service uses when it holds a save lease.
    pub holder: String,
    /// Assigns a time to each save.
    pub schedule: Arc<SaveSchedule>,
    /// Announces that saves have changed a document list.
    pub list_changes: ListChanges,
    /// Publishes the awareness renewals of all rooms.
    pub renewals: Renewals,
    /// How long a document stays open without clients or edits.
    pub idle_after: Duration,
}
