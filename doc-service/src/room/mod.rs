//! One open document: its clients, its merged state, and its traffic with the cluster.
//!
//! # Layout
//!
//! - [`state`]: the state machine of a room: events go in, effects come out. It has no socket and no task.
//! - [`participants`]: its clients. [`presence`]: their awareness states, and the right to send them.
//!   `echo`: answers of clients that may only read. [`in_flight`]: published edits that are not yet seen or
//!   saved.
//! - [`registry`]: all open rooms. [`save`]: writes snapshots and loads documents.
//! - [`long_edit`]: splits a long edit into short ones.
//! - [`authorship`]: the author of a client's edits.
//! - [`request`]: requests of clients. `questions`: those that take long. [`message`]: all messages to a
//!   room.
//! - [`life`]: opens and closes a document. [`actor`]: the task that drives the state machine.
//! - [`loading`]: reads from the cluster. [`publications`]: writes to it.
//! - [`saving`]: starts saves and handles their results. [`size`]: the size of the document, and its bound.
//!   [`unlogged`]: edits that the log may lack.
//!
//! # When the cluster cannot be reached
//!
//! An edit that cannot be logged is never relayed as seen, and never reported as saved. The client library
//! retries until its deadline. A failover of a few seconds is therefore only a pause, and the queues stay
//! within their limits.
//!
//! After the deadline the room closes, and each client gets close code 1013. The clients keep their edits in
//! their own documents and reconnect after a while. The first sync with the new room brings every edit that
//! the log does not have. The same happens if the channel is lost for too long. So a client never keeps
//! typing into a room whose edits nobody else will see.

mod actor;
pub mod authorship;
mod echo;
pub mod in_flight;
mod life;
mod loading;
pub mod long_edit;
pub mod message;
pub mod participants;
pub mod presence;
mod publications;
mod questions;
pub mod registry;
pub mod request;
pub mod save;
mod saving;
pub mod size;
pub mod state;
pub mod unlogged;

use std::sync::Arc;

pub use life::live;
pub use message::RoomMessage;
pub use participants::ParticipantId;
pub use request::{Edit, Question, Request};
use rustidocs_runtime::client::Client;
use rustidocs_runtime::time::Duration;
pub use state::{Effects, Room};

use crate::runtime::metrics::Metrics;
use crate::runtime::ticker::Beat;
use crate::store::catalog::Catalog;
use crate::store::export::LiveWorkbooks;
use crate::store::history::History;
use crate::store::memory::Memory;

/// State that all rooms share.
#[derive(Debug)]
pub struct Context {
    /// Client of the cluster.
    pub client: Client,
    /// The list of documents.
    pub catalog: Catalog,
    /// The source of formula values.
    pub live_workbooks: Arc<LiveWorkbooks>,
    /// The history, if the service has an object store.
    pub history: Option<Arc<History>>,
    /// The memory of all documents.
    pub memory: Arc<Memory>,
    /// Counters of the service.
    pub metrics: Arc<Metrics>,
    /// Name of this service as holder of the save lease.
    pub holder: String,
    /// Delay from a change of a document to its snapshot.
    pub save_every: Duration,
    /// The beat on which saves begin.
    pub beat: Beat,
    /// Time that a document without clients and edits stays open.
    pub idle_after: Duration,
}
