//! The responses to requests with an idempotency key.
//!
//! A *receipt* is stored in the transaction that commits its write, so a retry finds the receipt if and only
//! if the write takes effect.

use std::collections::BTreeMap;

use rustidocs_runtime::client::{Client, ClientError, Command};
use serde::{Deserialize, Serialize};
use sha1::{Digest, Sha1};
use shared::error_code::ErrorCode;
use shared::limits::{IDEMPOTENCY_KEPT_SECONDS, IDEMPOTENCY_KEYS_MAX};
use shared::names::DocumentId;
use shared::resp::Value;

use super::Problem;
use super::call::CallOptions;

/// The record of a request.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Receipt {
    pub(super) digest: String,
    pub(super) revision: u64,
    pub(super) answer: serde_json::Value,
}

/// An idempotency key, scoped to the token holder. It is the receipt's field in the hash.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct ReceiptKey([u8; 20]);

/// The stored receipts that a batch of writes refers to.
#[derive(Debug, Default)]
pub(super) struct Receipts {
    pub(super) found: BTreeMap<ReceiptKey, Result<Receipt, Problem>>,
    /// The oldest receipts, which must be evicted if every write adds one.
    oldest: Vec<Value>,
}

impl ReceiptKey {
    /// Returns the key of a call, if it has one.
    pub(super) fn of(options: &CallOptions) -> Option<ReceiptKey> {
        let holder = Sha1::digest(options.holder.as_deref().unwrap_or_default());
        let key = &options.idempotency.as_ref()?.key;
        Some(ReceiptKey(Sha1::new().chain_update(holder).chain_update(key).finalize().into()))
    }
}

impl Receipts {
    /// Reads the receipts with these keys. The caller must hold the document's turn.
    pub(super) async fn read(
        client: &Client,
        id: &DocumentId,
        keys: Vec<ReceiptKey>,
    ) -> Result<Receipts, ClientError> {
        if keys.is_empty() {
            return Ok(Receipts::default());
        }
        let [hash, order] = id.idempotency_keys();
        let kept = IDEMPOTENCY_KEYS_MAX.saturating_sub(keys.len()) as i64;
        let reads = vec![
            keys.iter().fold(Command::new("HMGET").key(&hash), |command, key| command.arg(key.0)),
            Command::new("LRANGE").key(&order).int(0).int(-kept - 1),
        ];
        let mut replies = client.transaction(&hash, reads).await?.into_iter();
        let stored = replies.next().unwrap_or(Value::Null).into_result()?;
        let oldest = replies.next().unwrap_or(Value::Null).into_result()?;

        let stored = keys.into_iter().zip(stored.elements().unwrap_or_default());
        let found = stored.filter_map(|(key, value)| Some((key, decode(value.as_bytes()?)?))).collect();
        Ok(Receipts { found, oldest: oldest.elements().unwrap_or_default().to_vec() })
    }

    /// Builds the commands that store new receipts, and evict the oldest ones beyond the limit.
    pub(super) fn store(&self, id: &DocumentId, new: &[(&ReceiptKey, &Receipt)]) -> Vec<Command> {
        if new.is_empty() {
            return Vec::new();
        }
        let [hash, order] = id.idempotency_keys();
        let mut commands = Vec::new();
        let evicted = &self.oldest[..self.oldest.len().min(new.len())];
        if !evicted.is_empty() {
            let fields = evicted.iter().filter_map(Value::as_bytes);
            commands.push(fields.fold(Command::new("HDEL").key(&hash), Command::arg));
            commands.push(Command::new("LTRIM").key(&order).int(evicted.len() as i64).int(-1));
        }

        let mut set = Command::new("HSET").key(&hash);
        let mut push = Command::new("RPUSH").key(&order);
        for (key, receipt) in new {
            set = set.arg(key.0).arg(encode(receipt));
            push = push.arg(key.0);
        }
        let keep = |key: &str| Command::new("EXPIRE").key(key).arg(IDEMPOTENCY_KEPT_SECONDS.to_string());
        commands.extend([set, push, keep(&hash), keep(&order)]);
        commands
    }
}

/// Encodes a receipt as one line of JSON.
fn encode(receipt: &Receipt) -> Vec<u8> {
    let mut line = serde_json::to_vec(receipt).unwrap_or_default();
    line.push(b'\n');
    line
}

fn decode(stored: &[u8]) -> Option<Result<Receipt, Problem>> {
    let (line, rest) = stored.split_at(stored.iter().position(|byte| *byte == b'\n')? + 1);
    // Earlier versions stored the edit after the line, until the edit was saved.
    if !rest.is_empty() {
        let message = "the first request with this Idempotency-Key has not finished: read the document to \
            see whether it was applied";
        return Some(Err(Problem::new(ErrorCode::InProgress, message)));
    }
    serde_json::from_slice(line).ok().map(Ok)
}
