//! Verifies that edits can currently be *saved*. Each primary is sent a test write that mimics an edit,
//! followed by a durability barrier.
//!
//! The write deletes its own key in the same transaction, so it is never visible.

use futures_util::future::join_all;

use super::barrier;
use super::log::UPDATE_FIELD;
use crate::client::address::Address;
use crate::client::command::{Command, Route};
use crate::client::core::{Core, Payload};
use crate::client::error::ClientError;
use crate::client::handle::Client;
use crate::client::nodes::Lane;
use crate::client::slot_map::SlotMap;
use crate::time::{Duration, Instant, timeout_at};
use shared::names::DocumentId;
use shared::resp::Value;
use shared::slot::Slot;

/// Maximum number of keys to try per primary.
const KEYS_MAX: usize = 8;

impl Client {
    /// Performs a small write on every primary and waits for it to be saved, just like an edit.
    ///
    /// # Errors
    /// Fails if a primary rejects the write or does not confirm it in time.
    pub async fn verify_durable_writes(&self, within: Duration) -> Result<(), ClientError> {
        let map = self.slot_map();
        // Wait for every shard, so that a failure in one does not leave the others unconfirmed.
        let shards = map.shards().iter().map(|shard| self.verify_shard_writes(&shard.primary, within));
        join_all(shards).await.into_iter().collect()
    }

    /// Like [`Client::verify_durable_writes`], but only for the shard with this primary.
    ///
    /// # Errors
    /// Fails if the primary rejects the write or does not confirm it in time.
    pub async fn verify_shard_writes(&self, primary: &Address, within: Duration) -> Result<(), ClientError> {
        let (deadline, mut saved) = (Instant::now() + within, Ok(()));
        for key in probe_keys(&self.slot_map(), primary) {
            saved = save(&self.core, key, deadline).await;
            // A node with a corrupt range can still save to its other ranges.
            if !saved.as_ref().is_err_and(ClientError::is_corruption) {
                break;
            }
        }
        saved
    }

    /// Like [`Client::verify_durable_writes`], but only for the shard that stores this document.
    ///
    /// # Errors
    /// Fails if the primary rejects the write or does not confirm it in time.
    pub async fn verify_document_writes(&self, id: &DocumentId, within: Duration) -> Result<(), ClientError> {
        save(&self.core, probe_key(id), Instant::now() + within).await
    }

    /// Like [`Client::transaction`], but also waits until the writes are saved.
    ///
    /// # Errors
    /// Fails if the primary rejects a command or does not confirm the writes in time.
    pub async fn durable_transaction(
        &self,
        key: &str,
        commands: &[Command],
    ) -> Result<Vec<Value>, ClientError> {
        write_durably(&self.core, key, commands, Instant::now() + self.core.config.call_deadline).await
    }
}

fn probe_key(tag: impl std::fmt::Display) -> String {
    format!("doc:{{{tag}}}:health")
}

/// Returns a few keys owned by this primary, provided it owns any slots. The keys match the ACL patterns for
/// document keys and channels.
fn probe_keys(map: &SlotMap, primary: &Address) -> Vec<String> {
    let is_its = |slot| map.owner(slot) == Some(primary);
    let count = Slot::all().filter(|slot| is_its(*slot)).take(KEYS_MAX).count();
    // Hash tags below 110,000 are enough to reach every slot.
    let keys = (0..u32::MAX).map(probe_key);
    keys.filter(|key| is_its(Slot::for_key(key.as_bytes()))).take(count).collect()
}

async fn save(core: &Core, key: String, deadline: Instant) -> Result<(), ClientError> {
    let commands = [
        Command::new("XADD").key(&key).arg("*").arg(UPDATE_FIELD).arg(""),
        Command::new("SPUBLISH").key(&key).arg(""),
        Command::new("DEL").key(&key),
    ];
    write_durably(core, &key, &commands.map(Command::idempotent), deadline).await.map(drop)
}

async fn write_durably(
    core: &Core,
    key: &str,
    commands: &[Command],
    deadline: Instant,
) -> Result<Vec<Value>, ClientError> {
    let payload = Payload::transaction(Route::Slot(Slot::for_key(key.as_bytes())), commands);
    let written = core.deliver_until(&payload, &Lane::Proof, deadline).await?;
    if let Some(error) = written.values.iter().find_map(Value::as_error) {
        return Err(error.clone().into());
    }
    let primary = written.node;
    let saved = barrier::wait_for_durability(core, &primary, Lane::Proof, written.connection, None);
    let saved = timeout_at(deadline, saved).await;
    let late = || Err("timed out waiting for its disk or replica to confirm a write".to_owned());
    saved.unwrap_or_else(|_| late()).map_err(|why| ClientError::NotSaved { address: primary, why })?;
    Ok(written.values)
}
