//! Maintains one live copy of each document that is in use by the web app, the API or a save operation
//! (`docs/decisions/one-replica.md`).
//!
//! # Layout
//!
//! - [`registry`]: finds or starts the replica of a document. `task`: the task that owns it.
//! - `content`: the replica's document. `room_connection`: its connection to the room. `presence`: the users
//!   who have the document open.
//! - [`view`]: spreadsheet views for web clients. [`calls`]: API reads and writes. [`events`]: change events.

pub mod calls;
mod content;
pub mod events;
mod presence;
pub mod registry;
mod room_connection;
mod task;
pub mod view;

use std::sync::Arc;

use calls::queue::CallQueues;
use calls::{ApiCall, CallResponse, Problem};
use registry::Registry;
use shared::names::DocumentId;
use view::tabs::BrowserTabs;

use crate::service::Service;

/// The entry point for all access to document content.
#[derive(Debug)]
pub struct Replicas {
    /// The open replicas.
    pub registry: Arc<Registry>,
    /// The browser tabs that show spreadsheets.
    pub(crate) pages: BrowserTabs,
    calls: CallQueues,
}

impl Replicas {
    /// Creates a new `Replicas` instance. From then on, save operations read formula values from the
    /// replicas.
    pub fn new(service: Arc<Service>) -> Replicas {
        Replicas {
            registry: Registry::new(service),
            pages: BrowserTabs::default(),
            calls: CallQueues::default(),
        }
    }

    /// The service that the documents belong to.
    pub fn service(&self) -> &Arc<Service> {
        &self.registry.service
    }

    /// Executes an API call. The caller must have checked permissions. Once a write has started, it continues
    /// even if the future is dropped.
    ///
    /// # Errors
    ///
    /// Returns a [`Problem`] describing the failure. The document is unchanged unless the error code is
    /// `unconfirmed`.
    pub async fn call(&self, id: &DocumentId, mut call: ApiCall) -> Result<CallResponse, Problem> {
        calls::revision::resolve_call(self.service(), id, &mut call).await?;
        let answer = self.calls.push(&self.registry, id, call)?;
        answer.await.map_err(|_| Problem::unconfirmed("the request was interrupted"))?
    }
}
