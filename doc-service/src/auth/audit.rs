//! The audit log, kept in the cluster: the stream `docs:audit`. Failed sign-ins have a stream of their own,
//! so that strangers cannot push the other entries out.

use std::collections::HashSet;
use std::hash::{BuildHasher, RandomState};

use parking_lot::Mutex;
use rustidocs_document::people::member::{Action, AuditEntry};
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

/// Time in which the same export or failure is recorded once, milliseconds. Programs repeat them all the
/// time.
const REPEAT_MS: u64 = 10 * 60_000;

/// Most different exports and failures that are remembered in that time. Further failures are not recorded.
const REMEMBERED_MAX: usize = 10_000;

/// Longest wait of a request for its entry. The entry is still written afterwards.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// The audit log of a cluster.
#[derive(Debug)]
pub struct Audit {
    client: Client,
    /// The number of the present period, and digests of its exports and failures.
    recent: Mutex<(u64, HashSet<u64>)>,
    hasher: RandomState,
}

impl Audit {
    /// The log in the cluster of this client.
    pub fn new(client: Client) -> Audit {
        Audit { client, recent: Mutex::default(), hasher: RandomState::new() }
    }

    /// Records what somebody has done. An entry that the cluster does not take goes into the log of the
    /// service.
    pub async fn record(
        &self,
        claims: &Claims,
        action: Action,
        document: Option<&DocumentId>,
        detail: impl ToString,
    ) {
        let (by, from, document) =
            (claims.author(), claims.from.clone(), document.map(DocumentId::to_string));
        let mut entry =
            AuditEntry { id: String::new(), time: 0, action, by, from, document, detail: detail.to_string() };
        if matches!(action, Action::Exported | Action::SignInFailed) && !self.is_news(&entry) {
            return;
        }
        entry.time = now_ms();
        let (client, json) = (self.client.clone(), json!(entry).to_string());
        let add = Command::new("XADD").key(if action == Action::SignInFailed { FAILURES_KEY } else { KEY });
        let add = add.arg("MAXLEN").arg("~").arg(AUDIT_ENTRIES_MAX.to_string()).arg("*").arg("e").arg(&json);
        let written = task::spawn(async move {
            if let Err(error) = client.call(add).await {
                tracing::error!(%error, entry = json, "this is not in the audit log");
            }
        });
        let _ = timeout(WAIT_MAX, written).await;
    }

    /// Returns at most [`AUDIT_LISTED_MAX`] entries before one, the newest first.
    ///
    /// # Errors
    ///
    /// The cluster fails.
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

    fn is_news(&self, entry: &AuditEntry) -> bool {
        let (period, mut recent) = (now_ms() / REPEAT_MS, self.recent.lock());
        if recent.0 != period {
            *recent = (period, HashSet::new());
        }
        if recent.1.len() >= REMEMBERED_MAX {
            return entry.action != Action::SignInFailed;
        }
        recent.1.insert(self.hasher.hash_one(json!(entry).to_string()))
    }
}

fn entry(reply: &Value) -> Option<(LogId, AuditEntry)> {
    let [id, fields] = reply.elements()? else { return None };
    let (id, entry) = (id.as_str()?, serde_json::from_slice(fields.elements()?.get(1)?.as_bytes()?).ok()?);
    Some((id.parse().ok()?, AuditEntry { id: id.to_owned(), ..entry }))
}
