//! Coordinates API writes across services through the cluster.
//!
//! For a request with an `Idempotency-Key`, a *receipt* is written before the edit is published. The receipt
//! contains the response, and also the Yjs update until the edit is saved. A retry republishes the same
//! bytes, which has no effect on replicas that have already applied them. Receipts are in the same slot as
//! their document, so they are saved no later than the edit.

use bytes::Bytes;
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::time::{Duration, Instant, sleep};
use serde::{Deserialize, Serialize};
use sha1::{Digest, Sha1};
use shared::error_code::ErrorCode;
use shared::limits::{IDEMPOTENCY_KEPT_SECONDS, IDEMPOTENCY_KEYS_MAX};
use shared::names::DocumentId;
use shared::resp::Value;

use super::Problem;

/// How long a revision claim lasts. This is long enough for every service instance to receive the edit.
const CLAIM: Duration = Duration::from_secs(10);

/// The revision that is claimed by writes that apply to any revision.
const ANY_REVISION: u64 = 0;

/// Interval between attempts to claim [`ANY_REVISION`].
const CLAIM_RETRY: Duration = Duration::from_millis(10);

/// The record of a request.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Receipt {
    pub(super) digest: String,
    pub(super) revision: u64,
    pub(super) answer: serde_json::Value,
    /// The edit. Empty once it is known to be saved.
    #[serde(skip)]
    pub(super) update: Bytes,
}

/// Storage for one receipt.
pub(super) struct Receipts<'a> {
    client: &'a Client,
    hash: String,
    order: String,
    field: Vec<u8>,
}

impl<'a> Receipts<'a> {
    /// Creates the storage for a receipt. Idempotency keys are scoped to the token holder.
    pub(super) fn new(client: &'a Client, id: &DocumentId, holder: Option<&str>, key: &str) -> Receipts<'a> {
        let [hash, order] = id.idempotency_keys();
        let field = Sha1::new().chain_update(Sha1::digest(holder.unwrap_or_default())).chain_update(key);
        Receipts { client, hash, order, field: field.finalize().to_vec() }
    }

    pub(super) async fn get(&self) -> Result<Option<Receipt>, ClientError> {
        let stored = self.client.call(self.command("HGET").idempotent()).await?;
        Ok(stored.as_bytes().and_then(|stored| {
            let (json, update) = stored.split_at(stored.iter().position(|byte| *byte == b'\n')? + 1);
            Some(Receipt { update: Bytes::copy_from_slice(update), ..serde_json::from_slice(json).ok()? })
        }))
    }

    /// Stores the receipt. Returns false if another service has already stored one.
    pub(super) async fn begin(&self, receipt: &Receipt) -> Result<bool, ClientError> {
        let keep = |key: &str| Command::new("EXPIRE").key(key).arg(IDEMPOTENCY_KEPT_SECONDS.to_string());
        let commands = vec![
            self.command("HSETNX").arg(encode_receipt(receipt, &receipt.update)),
            Command::new("RPUSH").key(&self.order).arg(&self.field),
            keep(&self.hash),
            keep(&self.order),
        ];
        let replies = self.client.transaction(&self.hash, commands).await?;
        let number = |at: usize| replies.get(at).and_then(Value::as_int).unwrap_or(0);
        if number(1) > IDEMPOTENCY_KEYS_MAX as i64
            && let Some(oldest) = self.client.call(Command::new("LPOP").key(&self.order)).await?.as_bytes()
        {
            self.client.call(Command::new("HDEL").key(&self.hash).arg(oldest).idempotent()).await?;
        }
        Ok(number(0) == 1)
    }

    /// Removes the update from a receipt once the edit is saved. If the removal fails, retrying the request
    /// simply republishes the update.
    pub(super) async fn mark_saved(&self, receipt: &Receipt) {
        let _ = self.client.call(self.command("HSET").arg(encode_receipt(receipt, &[])).idempotent()).await;
    }

    /// Deletes the receipt for a rejected edit. If the deletion fails, a retried request is simply rejected
    /// again.
    pub(super) async fn discard(&self) {
        let _ = self.client.call(self.command("HDEL").idempotent()).await;
    }

    fn command(&self, name: &'static str) -> Command {
        Command::new(name).key(&self.hash).arg(&self.field)
    }
}

fn encode_receipt(receipt: &Receipt, update: &[u8]) -> Vec<u8> {
    [&serde_json::to_vec(receipt).unwrap_or_default()[..], b"\n", update].concat()
}

/// Claims a revision for a conditional write. Returns false if another service has already claimed it for a
/// write that has not reached this service yet.
pub(super) async fn claim(client: &Client, id: &DocumentId, revision: u64) -> Result<bool, ClientError> {
    client.claim(&id.revision_key(revision), CLAIM).await
}

/// Releases the claim for a write that changed nothing. If this fails, the claim eventually expires.
pub(super) async fn release(client: &Client, id: &DocumentId, revision: u64) {
    let _ = client.call(Command::new("DEL").key(id.revision_key(revision)).idempotent()).await;
}

/// Runs an [exclusive](super::call::WriteOp::is_exclusive) write while no other service runs one.
pub(super) async fn exclusively<T>(
    client: &Client,
    id: &DocumentId,
    write: impl Future<Output = Result<T, Problem>>,
) -> Result<T, Problem> {
    let (deadline, mut claimed_at) = (Instant::now() + 2 * CLAIM, Instant::now());
    while !claim(client, id, ANY_REVISION).await? {
        sleep(CLAIM_RETRY).await;
        claimed_at = Instant::now();
        if claimed_at > deadline {
            return Err(Problem::busy("too many concurrent writes to this document"));
        }
    }
    let result = write.await;
    // An unconfirmed edit may still arrive, and an expired claim may belong to another service by now.
    if claimed_at.elapsed() < CLAIM
        && !result.as_ref().is_err_and(|problem| problem.code == ErrorCode::Unconfirmed)
    {
        release(client, id, ANY_REVISION).await;
    }
    result
}
