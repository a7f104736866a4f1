//! Transactions that are executed only if the values they depend on have not changed: `WATCH`, reads, and
//! then `MULTI` … `EXEC`.
//!
//! A `WATCH` belongs to its connection, but calls share connections. So watched transactions have connections
//! of their own, several to each node. Each of these carries one transaction at a time.

use std::sync::Arc;

use tokio::sync::Mutex;

use super::address::Address;
use super::command::{Command, Route};
use super::connection::Failure;
use super::core::{Core, NotedLane, Payload};
use super::error::ClientError;
use super::handle::Client;
use super::nodes::Lane;
use super::redirect::Refusal;
use crate::time::Instant;
use shared::resp::Value;
use shared::slot::Slot;

/// Number of watched transactions of different slots that can run on one node at the same time.
const LANES: usize = 8;

/// A lock for each lane.
#[derive(Debug, Default)]
pub(crate) struct Watches {
    turns: [Mutex<()>; LANES],
}

/// Result of a watched transaction.
#[derive(Debug, Clone, PartialEq)]
pub enum Watched {
    /// The transaction was executed. These are the replies to its commands.
    Done(Vec<Value>),
    /// A key was changed after it was read, or its slot has moved to another node. Nothing was executed. Read
    /// again.
    Changed,
    /// `decide` did not want a transaction, so nothing was executed.
    NotWanted,
}

impl Client {
    /// Watches keys of one slot, executes `reads`, and gives their replies to `decide`. If no watched key has
    /// changed, executes the commands that `decide` returns, in one transaction.
    ///
    /// # Errors
    ///
    /// The same as for [`Client::transaction`]. If the server refuses a read, this is an error too.
    pub async fn watched<K: AsRef<[u8]>>(
        &self,
        keys: &[K],
        reads: Vec<Command>,
        decide: impl FnOnce(&[Value]) -> Option<Vec<Command>>,
    ) -> Result<Watched, ClientError> {
        let slot = keys.first().map_or(Slot::of_key(b""), |key| Slot::of_key(key.as_ref()));
        let watch = keys.iter().fold(Command::new("WATCH"), |command, key| command.key(key));
        if *watch.route() == Route::Cross {
            return Err(ClientError::CrossSlot);
        }
        let number = slot.index() % LANES;
        let _turn = self.watches().turns[number].lock().await;
        let lane = Lane::Watch(number as u8);
        // If the caller of an earlier transaction stopped waiting, its watch may still exist. `UNWATCH` ends
        // it.
        let series = [vec![Command::new("UNWATCH"), watch], reads].concat();
        let read =
            self.core().deliver(&Payload::series(Route::Slot(slot), &series), &NotedLane(lane)).await?;
        let Some(commands) = decide(read.values.get(2..).unwrap_or_default()) else {
            return Ok(Watched::NotWanted);
        };
        let payload = Payload::transaction(Route::Slot(slot), &commands);
        execute(self.core(), &read.guard, lane, read.connection, &payload).await
    }
}

async fn execute(
    core: &Arc<Core>,
    node: &Address,
    lane: Lane,
    connection: u64,
    payload: &Payload,
) -> Result<Watched, ClientError> {
    let mut request = payload.request(false, core.config.reply_deadline);
    request.only_on = Some(connection);
    let deadline = Instant::now() + core.config.call_deadline;
    let mut values = match core.nodes.link(node, lane).send(request, deadline).await {
        Ok(reply) => reply.values,
        // The watch was lost with its connection.
        Err(Failure::NotSent(_)) => return Ok(Watched::Changed),
        Err(failure) => return Err(failure.into_error(node)),
    };
    let executed = values.pop().unwrap_or(Value::Null);
    let refused = values.iter().find_map(Value::as_error).cloned();
    match (executed, refused) {
        (Value::Array(values), None) => Ok(Watched::Done(values)),
        (Value::Null, None) => Ok(Watched::Changed),
        (Value::Error(_), Some(error)) if Refusal::of(&error, node) == Refusal::Final => {
            Err(ClientError::Discarded(error))
        }
        (Value::Error(_), Some(_)) => {
            core.topology.request_refresh();
            Ok(Watched::Changed)
        }
        (Value::Error(error), None) => Err(error.into()),
        (other, _) => Err(ClientError::unexpected("EXEC", &other)),
    }
}
