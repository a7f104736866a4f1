//! The audit log, stored in the cluster stream `docs:audit`. Failed sign-ins use a separate stream, so
//! unauthenticated clients cannot push out other entries.

use std::collections::HashSet;
use std::hash::{BuildHasher, RandomState};

use parking_lot::Mutex;
use rustidocs_document::users::member::{AuditAction, AuditEntry};
use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, now_ms, timeout};
use serde_json::json;
use shared::limits::{AUDIT_ENTRIES_MAX, AUDIT_LISTED_MAX};
use shared::names::DocumentId;
use shared::resp::Value;

use super::Claims;

const KEY: &str = "docs:audit";
const FAILURES_KEY: &str = "docs:audit:failures";

/// Deduplication window for export and failure entries, in milliseconds. API clients tend to generate the
/// same entries repeatedly.
const REPEAT_MS: u64 = 10 * 60_000;

/// Maximum number of distinct exports and failures tracked per deduplication window. Further failures are not
/// recorded.
const REMEMBERED_MAX: usize = 10_000;

/// How long a request waits for its audit entry to be written. After this timeout, the write continues in the
/// background.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// The audit log of a cluster.
#[derive(Debug)]
pub struct Audit {
    client: Client,
    /// The index of the current deduplication window, and the hashes of the exports and failures recorded in
    /// it.
    recent: Mutex<(u64, HashSet<u64>)>,
    hasher: RandomState,
}

impl Audit {
    /// Opens the audit log using the given cluster client.
    pub fn new(client: Client) -> Audit {
        Audit { client, recent: Mutex::default(), hasher: RandomState::new() }
    }

    /// Records a user action. If the entry cannot be stored in the cluster, it is written to the service log
    /// instead.
    pub async fn record(
        &self,
        claims: &Claims,
        action: AuditAction,
        document: Option<&DocumentId>,
        detail: impl ToString,
    ) {
        let (by, from, document) =
            (claims.author(), claims.from.clone(), document.map(DocumentId::to_string));
        let mut entry =
            AuditEntry { id: String::new(), time: 0, action, by, from, document, detail: detail.to_string() };
        if matches!(action, AuditAction::Exported | AuditAction::SignInFailed) && !self.should_record(&entry)
        {
            return;
        }
        entry.time = now_ms();
        let (client, json) = (self.client.clone(), json!(entry).to_string());
        let add =
            Command::new("XADD").key(if action == AuditAction::SignInFailed { FAILURES_KEY } else { KEY });
        let add = add.arg("MAXLEN").arg("~").arg(AUDIT_ENTRIES_MAX.to_string()).arg("*").arg("e").arg(&json);
        let written = task::spawn(async move {
            if let Err(error) = client.call(add).await {
                tracing::error!(%error, entry = json, "failed to write an audit log entry");
            }
        });
        let _ = timeout(WAIT_MAX, written).await;
    }

    /// Returns up to [`AUDIT_LISTED_MAX`] entries before the given one, newest first.
    ///
    /// # Errors
    ///
    /// Fails if the request to the cluster is unsuccessful.
    pub async fn entries(&self, before: Option<LogId>) -> Result<Vec<AuditEntry>, ClientError> {
        let (end, mut entries) = (before.map_or("+".to_owned(), |id| format!("({id}")), Vec::new());
        for key in [KEY, FAILURES_KEY] {
            let read = Command::new("XREVRANGE")
                .key(key)
                .arg(&end)
                .arg("-")
                .arg("COUNT")
                .int(AUDIT_LISTED_MAX as i64);
            entries.extend(
                self.client.call(read).await?.elements().unwrap_or_default().iter().filter_map(entry),
            );
        }
        entries.sort_by_key(|(id, _)| std::cmp::Reverse(*id));
        Ok(entries.into_iter().take(AUDIT_LISTED_MAX).map(|(_, entry)| entry).collect())
    }

    fn should_record(&self, entry: &AuditEntry) -> bool {
        let (period, mut recent) = (now_ms() / REPEAT_MS, self.recent.lock());
        if recent.0 != period {
            *recent = (period, HashSet::new());
        }
        if recent.1.len() >= REMEMBERED_MAX {
            return entry.action != AuditAction::SignInFailed;
        }
        recent.1.insert(self.hasher.hash_one(json!(entry).to_string()))
    }
}

fn entry(reply: &Value) -> Option<(LogId, AuditEntry)> {
    let [id, fields] = reply.elements()? else { return None };
    let (id, entry) = (id.as_str()?, serde_json::from_slice(fields.elements()?.get(1)?.as_bytes()?).ok()?);
    Some((id.parse().ok()?, AuditEntry { id: id.to_owned(), ..entry }))
}
