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
use crate::time::{Duration, Instant, timeout_at};
use shared::resp::Value;
use shared::slot::Slot;

/// Most keys that are tried on one primary.
const KEYS_MAX: usize = 8;

impl Client {
    /// Saves a small write on every primary, in the way of an edit.
    ///
    /// # Errors
    /// A primary refuses the write, or does not confirm it within this time.
    pub async fn prove_saving(&self, within: Duration) -> Result<(), ClientError> {
        let (map, deadline) = (self.slot_map(), Instant::now() + within);
        let prove = async |primary| {
            let mut saved = Ok(());
            for key in keys_at(&map, primary) {
                saved = save(self.core(), key, deadline).await;
                // A node with a damaged range saves in its other ones.
                if !saved.as_ref().is_err_and(ClientError::is_damage) {
                    break;
                }
            }
            saved
        };
        try_join_all(map.shards().iter().map(|shard| prove(&shard.primary))).await.map(drop)
    }
}

/// Returns a few keys that belong to this primary, if it has slots. They match the patterns that allow a user
/// the keys and channels of documents.
fn keys_at(map: &SlotMap, primary: &Address) -> Vec<String> {
    let is_its = |slot| map.owner(slot) == Some(primary);
    let count = Slot::all().filter(|slot| is_its(*slot)).take(KEYS_MAX).count();
    // The numbers below 110,000 reach every slot.
    let keys = (0..u32::MAX).map(|tag| format!("doc:{{{tag}}}:health"));
    keys.filter(|key| is_its(Slot::of_key(key.as_bytes()))).take(count).collect()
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
