//! Optimistic transactions, which only run if the values they depend on are unchanged: `WATCH`, reads, then
//! `MULTI` … `EXEC`.
//!
//! `WATCH` state is per connection, but regular calls share connections, so each node has several dedicated
//! connections for watched transactions. Each connection runs one transaction at a time.

use std::sync::Arc;

use tokio::sync::{Mutex, MutexGuard};

use super::address::Address;
use super::command::{Command, Route};
use super::connection::Failure;
use super::core::{Core, Payload};
use super::error::ClientError;
use super::handle::Client;
use super::nodes::Lane;
use super::redirect::RetryDecision;
use crate::time::Instant;
use shared::resp::Value;
use shared::slot::Slot;

/// Number of watched transactions on different slots that can run concurrently on one node.
const LANES: usize = 16;

/// One lock per dedicated `WATCH` connection.
pub(crate) type Watches = [Mutex<()>; LANES];

/// Result of a watched transaction.
#[derive(Debug, Clone, PartialEq)]
pub enum WatchOutcome {
    /// The transaction was executed. Contains the reply to each command.
    Done(Vec<Value>),
    /// A key changed after it was read, or its slot migrated. Nothing was executed, and the caller should
    /// read the keys again.
    Changed,
    /// The `decide` callback chose not to run the transaction, so nothing was executed.
    NotWanted,
}

impl Client {
    /// Watches keys in one slot, runs `reads` and passes the replies to `decide`. If no watched key has
    /// changed, runs the commands `decide` returns as one transaction.
    ///
    /// # Errors
    ///
    /// Same as [`Client::transaction`]. Also fails if the server rejects a read.
    pub async fn watched_transaction<K: AsRef<[u8]>>(
        &self,
        keys: &[K],
        reads: Vec<Command>,
        decide: impl FnOnce(&[Value]) -> Option<Vec<Command>>,
    ) -> Result<WatchOutcome, ClientError> {
        let slot = keys.first().map_or(Slot::for_key(b""), |key| Slot::for_key(key.as_ref()));
        let watch = keys.iter().fold(Command::new("WATCH"), |command, key| command.key(key));
        if watch.route == Route::Cross {
            return Err(ClientError::CrossSlot);
        }
        let number = slot.index() % LANES;
        let turn = self.watches[number].lock().await;
        let lane = Lane::Watch(number as u8);
        // A canceled earlier transaction may have left its watch behind. `UNWATCH` clears it.
        let series = Vec::from_iter([Command::new("UNWATCH"), watch].into_iter().chain(reads));
        let read = self.core.deliver(&Payload::read_batch(Route::Slot(slot), &series), &lane).await?;
        let Some(commands) = decide(read.values.get(2..).unwrap_or_default()) else {
            return Ok(WatchOutcome::NotWanted);
        };
        let payload = Payload::transaction(Route::Slot(slot), &commands);
        execute(&self.core, &read.node, lane, read.connection, &payload, turn).await
    }
}

async fn execute(
    core: &Arc<Core>,
    node: &Address,
    lane: Lane,
    connection: u64,
    payload: &Payload,
    turn: MutexGuard<'_, ()>,
) -> Result<WatchOutcome, ClientError> {
    let mut request = payload.request(false, core.config.reply_deadline);
    request.only_on = Some(connection);
    let deadline = Instant::now() + core.config.call_deadline;
    // The next transaction's `WATCH` can follow this `EXEC` in the same write.
    let mut values = match core.nodes.link(node, lane).send_in_turn(request, deadline, turn).await {
        Ok(reply) => reply.values,
        // The connection was lost, and its `WATCH` state with it.
        Err(Failure::NotSent(_)) => return Ok(WatchOutcome::Changed),
        Err(failure) => return Err(failure.into_error(node)),
    };
    let executed = values.pop().unwrap_or(Value::Null);
    let refused = values.iter().find_map(Value::as_error).cloned();
    match (executed, refused) {
        (Value::Array(values), None) => Ok(WatchOutcome::Done(values)),
        (Value::Null, None) => Ok(WatchOutcome::Changed),
        (Value::Error(_), Some(error)) if RetryDecision::classify(&error, node) == RetryDecision::Final => {
            Err(ClientError::Discarded(error))
        }
        (Value::Error(_), Some(_)) => {
            core.topology.request_refresh();
            Ok(WatchOutcome::Changed)
        }
        (Value::Error(error), None) => Err(error.into()),
        (other, _) => Err(ClientError::unexpected_reply("EXEC", &other)),
    }
}
