//! Proves that edits can be *saved* now: every primary gets a write like an edit, and a barrier after it.
//!
//! The write removes its own key in the same transaction, so nobody ever sees it.

use futures_util::future::try_join_all;

use super::barrier;
use super::log::UPDATE_FIELD;
use crate::client::address::Address;
use crate::client::command::{Command, Route};
use crate::client::core::{Core, NotedLane, Payload};
use crate::client::error::ClientError;
use crate::client::handle::Client;
use crate::client::nodes::Lane;
use crate::client::slot_map::SlotMap;
use crate::resp::Value;
use crate::rt::time::{Duration, Instant, timeout_at};
use crate::slot::Slot;

impl Client {
    /// Saves a small write on every primary, in the way of an edit.
    ///
    /// # Errors
    /// A primary refuses the write, or does not confirm it within this time.
    pub async fn prove_saving(&self, within: Duration) -> Result<(), ClientError> {
        let (map, deadline) = (self.slot_map(), Instant::now() + within);
        let keys = map.shards().iter().filter_map(|shard| key_at(&map, &shard.primary));
        try_join_all(keys.map(|key| save(self.core(), key, deadline))).await.map(drop)
    }
}

/// Returns a key that belongs to this primary, if it has slots. It matches the patterns that allow a user
/// the keys and channels of documents.
fn key_at(map: &SlotMap, primary: &Address) -> Option<String> {
    let is_its = |slot| map.owner(slot) == Some(primary);
    Slot::all().find(|slot| is_its(*slot))?;
    // The numbers below 110,000 reach every slot.
    (0..u32::MAX).map(|tag| format!("doc:{{{tag}}}:health")).find(|key| is_its(Slot::of_key(key.as_bytes())))
}

async fn save(core: &Core, key: String, deadline: Instant) -> Result<(), ClientError> {
    let commands = [
        Command::new("XADD").key(&key).arg("*").arg(UPDATE_FIELD).arg(""),
        Command::new("SPUBLISH").key(&key).arg(""),
        Command::new("DEL").key(&key),
    ];
    let route = Route::Slot(Slot::of_key(key.as_bytes()));
    let payload = Payload::transaction(route, &commands.map(Command::idempotent));
    let written = core.deliver_until(&payload, &NotedLane(Lane::Proof), deadline).await?;
    if let Some(error) = written.values.iter().find_map(Value::as_error) {
        return Err(error.clone().into());
    }
    let primary = written.guard;
    let saved = timeout_at(deadline, barrier::wait(core, &primary, Lane::Proof, written.connection)).await;
    let late = || Err("its disk or its replica does not confirm a write in time".to_owned());
    saved.unwrap_or_else(|_| late()).map_err(|why| ClientError::NotSaved { address: primary, why })
}
