//! Gets a document from its room, for a replica in this service.

use std::collections::VecDeque;

use rustidocs_document::DocumentOptions;
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, timeout};
use shared::names::DocumentId;
use shared::protocol::StateVector;

use super::Problem;
use crate::replica::room_connection::RoomConnection;
use crate::room::save::load::Size;
use crate::runtime::outbox::{Extras, Frame};
use crate::service::Service;
use crate::store::memory::Reservation;

/// Time limit for the document to arrive from its room, and for an edit to be saved.
pub(crate) const ROOM_DEADLINE: Duration = Duration::from_secs(20);

/// A replica that was just loaded.
pub(crate) struct Loaded<T> {
    pub(crate) replica: T,
    pub(crate) connection: RoomConnection,
    pub(crate) memory: ReplicaMemory,
    /// The other messages of the room so far.
    pub(crate) frames: VecDeque<Frame>,
}

/// The share of a replica in the memory of the service.
pub(crate) struct ReplicaMemory {
    reservation: Reservation,
    weight: usize,
}

/// Joins the room, and makes a replica of its state on another thread.
pub(crate) async fn load<T: Send + 'static>(
    service: &Service,
    id: &DocumentId,
    extras: Extras,
    make: fn(DocumentOptions, &[u8]) -> Result<T, Problem>,
) -> Result<Loaded<T>, Problem> {
    let options = service.options(id).await?;
    let connection = RoomConnection::join(service, id, StateVector::new(), extras).await?;
    let arrived = timeout(ROOM_DEADLINE, connection.first_state()).await;
    let (state, frames) = arrived.map_err(|_| Problem::busy("the document did not arrive in time"))??;
    let mut reservation = service.memory.reserve();
    let load = move || {
        let weight = Size::of_entry(&state).weight;
        if !reservation.try_resize(weight) {
            return Err(Problem::busy("the service has no memory for this document now"));
        }
        Ok((make(options, &state)?, ReplicaMemory { reservation, weight }))
    };
    let (replica, memory) = task::spawn_blocking(load).await.map_err(Problem::damaged)??;
    Ok(Loaded { replica, connection, memory, frames })
}

impl ReplicaMemory {
    /// Counts the memory that an update takes in the replica.
    pub(crate) fn grow(&mut self, update: &[u8]) {
        self.weight = (self.weight + Size::of_entry(update).weight).min(self.reservation.memory().load_max());
        self.reservation.resize(self.weight);
    }
}
