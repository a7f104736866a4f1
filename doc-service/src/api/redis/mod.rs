//! Serves Redis clients: their requests on `doc:{ID}` and `docs:control`, and the events that they subscribe
//! to. See `doc-service/CONTROL.md` for the protocol, and `docs/decisions/redis-clients.md` for the design.
//!
//! # Layout
//!
//! - `receiver`: subscribes to the channels, and routes requests by document. `request`: a single request.
//! - `redelivery`: recognizes a message that may have arrived twice.
//! - `claims`: decides which service handles a request. `relay`: forwards or executes a document's requests.
//! - `session`: applies a document's stream of edits, and publishes its events.
//! - `listeners`: finds the documents that have subscribers.

mod claims;
mod listeners;
mod receiver;
mod redelivery;
mod relay;
mod request;
mod session;

use std::sync::Arc;

use listeners::Listeners;
pub use receiver::Subscriptions;
use rustidocs_runtime::client::Client;
use rustidocs_runtime::rng;
use session::Sessions;
use shared::limits::CONTROL_REQUESTS_MAX;
use tokio::sync::{Semaphore, watch};

use crate::replica::Replicas;

/// State shared by all per-document tasks.
struct Context {
    replicas: Arc<Replicas>,
    client: Client,
    /// Identifies this service in claims and leases.
    name: String,
    listeners: Listeners,
    sessions: Sessions,
    /// Limits the number of documents whose `docs:control` requests run concurrently.
    control_permits: Semaphore,
    /// Closed when the service stops.
    is_serving: watch::Receiver<()>,
}

/// Serves Redis clients until the future is dropped.
pub async fn serve(replicas: Arc<Replicas>, subscriptions: Subscriptions) -> ! {
    let service = replicas.service().clone();
    let (_serving, is_serving) = watch::channel(());
    let context = Arc::new(Context {
        replicas,
        client: service.client.clone(),
        name: rng::random_id(),
        listeners: Listeners::default(),
        sessions: Sessions::default(),
        control_permits: Semaphore::new(CONTROL_REQUESTS_MAX),
        is_serving,
    });

    let weak = Arc::downgrade(&context);
    let on_edits = move |id: &_| weak.upgrade().is_none_or(|context| session::notify_edits(&context, id));
    tokio::select! {
        biased;
        never = listeners::poll(&context) => never,
        never = Box::pin(service.directory.follow_writes(on_edits)) => never,
        never = Box::pin(receiver::run(&context, subscriptions)) => never,
    }
}
