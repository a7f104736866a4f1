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

use calls::queue::{CallQueues, Work};
use calls::{ApiCall, CallResponse, Problem};
use registry::Registry;
use tokio::sync::oneshot;
use view::tabs::BrowserTabs;

use crate::auth::AuthorizedDocument;
use crate::service::Service;
use crate::store::export::ReplicaUse;

/// The entry point for all access to document content.
#[derive(Debug)]
pub struct Replicas {
    /// The open replicas.
    pub registry: Arc<Registry>,
    /// The browser tabs that show spreadsheets.
    pub(crate) pages: BrowserTabs,
    calls: Arc<CallQueues>,
}

impl Replicas {
    /// Creates a new `Replicas` instance. From then on, save operations read formula values from the
    /// replicas.
    pub fn new(service: Arc<Service>) -> Replicas {
        let registry = Registry::new(service);
        let calls = Arc::new(CallQueues::default());
        let sources = (Arc::downgrade(&registry), Arc::downgrade(&calls));
        registry.service.live_workbooks.set_provider(move |id, usage| {
            let sources = sources.0.upgrade().zip(sources.1.upgrade());
            Box::pin(async move {
                let (registry, calls) = sources?;
                match registry.state_for_save(&id, usage).await {
                    None if usage == ReplicaUse::IfOpen => calls.scratch_workbook(&id).await,
                    state => state,
                }
            })
        });
        Replicas { registry, pages: BrowserTabs::default(), calls }
    }

    /// The service that the documents belong to.
    pub fn service(&self) -> &Arc<Service> {
        &self.registry.service
    }

    /// Executes an API call. Once a write has started, it continues
    /// even if the future is dropped.
    ///
    /// # Errors
    ///
    /// Returns a [`Problem`] describing the failure. The document is unchanged unless the error code is
    /// `unconfirmed`.
    pub async fn call(&self, id: &AuthorizedDocument, call: ApiCall) -> Result<CallResponse, Problem> {
        self.submit(id, call).await?.await
    }

    /// Queues an API call, and returns the future for its result. Calls run in the order in which they were
    /// queued, so a transport can submit the next one without waiting for the result.
    ///
    /// # Errors
    ///
    /// Fails if the queue is full, or a revision in the call cannot be looked up right now.
    pub async fn submit(
        &self,
        id: &AuthorizedDocument,
        mut call: ApiCall,
    ) -> Result<impl Future<Output = Result<CallResponse, Problem>> + use<>, Problem> {
        calls::revision::resolve_call(self.service(), id, &mut call).await?;
        let (reply, result) = oneshot::channel();
        self.calls.push(&self.registry, id, Work::Call(Box::new(call), reply))?;
        Ok(async { result.await.map_err(|_| Problem::unconfirmed("the request was interrupted"))? })
    }
}
