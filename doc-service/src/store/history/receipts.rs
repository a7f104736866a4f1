//! Keeps a deleted document's idempotency keys with its history. Otherwise, a request that is retried after
//! the document has been restored would be applied twice.

use std::collections::BTreeMap;

use rustidocs_runtime::client::Command;
use rustidocs_runtime::time::now_ms;
use serde::{Deserialize, Serialize};
use shared::resp::Value;

use super::{HistoryStore, history_dir};
use crate::store::catalog::{CatalogError, Meta};

/// The stored form of the two keys in [`shared::names::DocumentId::idempotency_keys`].
#[derive(Serialize, Deserialize)]
struct TrashedReceipts {
    /// In Unix milliseconds.
    expires: u64,
    /// The hashed idempotency keys and their responses, oldest first.
    receipts: Vec<(Vec<u8>, String)>,
}

impl HistoryStore {
    /// Stores the receipts of a document that is about to be deleted.
    pub(super) async fn put_receipts_in_trash(&self, meta: &Meta) -> Result<(), CatalogError> {
        let [hash, order] = meta.id.idempotency_keys();
        let read = |command: Command| self.client.call(command.idempotent());
        let keys = read(Command::new("LRANGE").key(&order).int(0).int(-1)).await?;
        let fields = read(Command::new("HGETALL").key(&hash)).await?.into_pairs().unwrap_or_default();
        let ms_left = read(Command::new("PTTL").key(&hash)).await?.as_int().unwrap_or(0);

        let responses: BTreeMap<&[u8], &str> =
            fields.iter().filter_map(|(key, response)| key.as_bytes().zip(response.as_str())).collect();
        let keys = keys.elements().unwrap_or_default().iter().filter_map(Value::as_bytes);
        let receipts: Vec<_> =
            keys.filter_map(|key| Some((key.to_vec(), (*responses.get(key)?).to_owned()))).collect();
        if receipts.is_empty() {
            return self.store.delete(&object_name(meta)).await;
        }
        let expires = now_ms().saturating_add_signed(ms_left);
        let json =
            serde_json::to_vec(&TrashedReceipts { expires, receipts }).map_err(CatalogError::corrupt)?;
        self.store.put(&object_name(meta), json.into()).await
    }

    /// Returns the commands that restore a trashed document's idempotency keys, unless they have expired.
    ///
    /// # Errors
    ///
    /// Fails if the store is unavailable.
    pub async fn commands_to_restore_receipts(&self, meta: &Meta) -> Result<Vec<Command>, CatalogError> {
        let json = self.store.get(&object_name(meta)).await?;
        // A damaged object must not keep the document in the trash.
        let trashed = json.and_then(|json| serde_json::from_slice::<TrashedReceipts>(&json).ok());
        let Some(trashed) = trashed.filter(|it| it.expires > now_ms() && !it.receipts.is_empty()) else {
            return Ok(Vec::new());
        };

        let [hash, order] = meta.id.idempotency_keys();
        let mut set = Command::new("HSET").key(&hash);
        let mut push = Command::new("RPUSH").key(&order);
        for (key, response) in &trashed.receipts {
            set = set.arg(key).arg(response);
            push = push.arg(key);
        }
        let expire = |key: &str| Command::new("PEXPIREAT").key(key).arg(trashed.expires.to_string());
        Ok(vec![set, push, expire(&hash), expire(&order)])
    }

    /// Deletes the stored copy of a restored document's idempotency keys.
    pub(super) async fn delete_trashed_receipts(&self, meta: &Meta) -> Result<(), CatalogError> {
        self.store.delete(&object_name(meta)).await
    }
}

fn object_name(meta: &Meta) -> String {
    format!("{}/receipts", history_dir(meta.id.as_str(), meta.created))
}
