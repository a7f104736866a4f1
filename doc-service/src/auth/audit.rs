//! Records audit log entries in cluster streams, from which they move to the object store
//! (`docs/decisions/audit-log.md`).
//!
//! Readers and strangers can repeat some actions at will. Those actions are folded, and have their own stream
//! so that they cannot push out other entries while there is no object store.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use rustidocs_document::api::Stored;
use rustidocs_document::users::member::{AuditAction, AuditEntry};
use rustidocs_runtime::client::{Client, Command};
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, now_ms, timeout};
use serde_json::json;
use shared::limits::AUDIT_ENTRIES_MAX;
use shared::names::DocumentId;

use super::Claims;

/// The stream for changes, and the stream for folded actions.
pub const STREAMS: [&str; 2] = ["docs:audit", "docs:audit:failures"];

/// Time window in which repeated actions are combined into one entry, in milliseconds.
const FOLD_MS: u64 = 10 * 60_000;

/// Number of entries with different addresses or details that are recorded before those are folded, too.
const VARIANTS_MAX: usize = 20;

/// Maximum number of actions that are being folded. At the limit, all of them are written.
const FOLDS_MAX: usize = 10_000;

/// How long a request waits for its audit entry to be written. After this timeout, the write continues in the
/// background.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// The audit log of a cluster.
#[derive(Debug)]
pub struct Audit {
    client: Client,
    /// Recent actions, by action, user and document.
    folds: Mutex<BTreeMap<String, Fold>>,
}

#[derive(Debug, Default)]
struct Fold {
    since: u64,
    /// The address, document and details of each recorded entry, and its repeats.
    variants: BTreeMap<(String, Option<String>, String), Repeats>,
    /// The actions beyond [`VARIANTS_MAX`].
    others: Repeats,
}

/// The last action that was not recorded, with the number of such actions. It is boxed because most actions
/// are not repeated, and a map allocates space for many values at once.
#[derive(Debug, Default)]
struct Repeats(Option<Box<AuditEntry>>);

impl Repeats {
    fn add(&mut self, entry: AuditEntry) {
        let earlier = self.0.as_ref().and_then(|last| last.repeats).unwrap_or(0);
        self.0 = Some(Box::new(AuditEntry { repeats: Some(earlier + 1), ..entry }));
    }
}

impl Audit {
    /// Opens the audit log using the given cluster client.
    pub fn new(client: Client) -> Audit {
        Audit { client, folds: Mutex::default() }
    }

    /// Records a sign-in that failed before anyone was identified.
    pub async fn record_failed_sign_in(&self, from: String, reason: &str) {
        let claims = Claims { from, ..Claims::unrestricted() };
        self.record(&claims, AuditAction::SignInFailed, None, reason).await;
    }

    /// Records that the rules for folders have rejected a request, which the caller's role had allowed.
    pub async fn record_denial(&self, claims: &Claims, document: Option<&DocumentId>, reason: impl ToString) {
        self.record(claims, AuditAction::Denied, document, reason).await;
    }

    /// Records an action of the caller.
    pub(super) async fn record(
        &self,
        claims: &Claims,
        action: AuditAction,
        document: Option<&DocumentId>,
        detail: impl ToString,
    ) {
        self.append(AuditEntry { detail: detail.to_string(), ..entry(claims, action, document) }).await;
    }

    /// Adds an entry with the current time. If it cannot be stored in the cluster, it is written to the
    /// service log instead.
    pub(super) async fn append(&self, mut entry: AuditEntry) {
        entry.time = now_ms();
        let action = entry.action;
        if self.folds.lock().len() >= FOLDS_MAX {
            self.flush(true).await;
        }
        let entry = if is_folded(action) { self.fold(entry) } else { Some(entry) };
        // Opening a document, or refusing to, must not depend on the shard that stores the log.
        let wait = if matches!(action, AuditAction::Opened | AuditAction::Denied) {
            Duration::ZERO
        } else {
            WAIT_MAX
        };
        self.write(Vec::from_iter(entry), wait).await;
    }

    /// Writes an entry for the repeats of each action whose folding period is over, or of `all` actions.
    pub async fn flush(&self, all: bool) {
        let now = now_ms();
        let entries = (self.folds.lock())
            .extract_if(.., |_, fold| all || now.abs_diff(fold.since) >= FOLD_MS)
            .flat_map(|(_, fold)| fold.variants.into_values().chain([fold.others]))
            .filter_map(|repeats| repeats.0.map(|entry| *entry))
            .collect();
        self.write(entries, WAIT_MAX).await;
    }

    /// Returns the entry, or `None` if it only counts as a repeat.
    fn fold(&self, entry: AuditEntry) -> Option<AuditEntry> {
        // A caller can be denied any number of documents, even ones that do not exist.
        let document = entry.document.as_ref().filter(|_| entry.action != AuditAction::Denied);
        let key = json!([entry.action, entry.by, document]).to_string();
        let mut folds = self.folds.lock();
        let fold = folds.entry(key).or_insert_with(|| Fold { since: entry.time, ..Fold::default() });
        let variant = (entry.from.clone(), entry.document.clone(), entry.detail.clone());
        if let Some(repeats) = fold.variants.get_mut(&variant) {
            repeats.add(entry);
        } else if fold.variants.len() < VARIANTS_MAX {
            fold.variants.insert(variant, Repeats::default());
            return Some(entry);
        } else if entry.action == AuditAction::Denied {
            fold.others.add(AuditEntry { document: None, detail: "various actions".into(), ..entry });
        } else {
            fold.others.add(entry);
        }
        None
    }

    async fn write(&self, entries: Vec<AuditEntry>, wait: Duration) {
        if entries.is_empty() {
            return;
        }
        let client = self.client.clone();
        let written = task::spawn(async move {
            for entry in entries {
                let (json, stream) =
                    (entry.to_stored().to_string(), STREAMS[usize::from(is_folded(entry.action))]);
                let add =
                    Command::new("XADD").key(stream).arg("MAXLEN").arg("~").int(AUDIT_ENTRIES_MAX as i64);
                if let Err(error) = client.call(add.arg("*").arg("e").arg(&json)).await {
                    tracing::error!(%error, entry = json, "failed to write an audit log entry");
                }
            }
        });
        let _ = timeout(wait, written).await;
    }
}

/// Returns an entry without a time or details.
pub(super) fn entry(claims: &Claims, action: AuditAction, document: Option<&DocumentId>) -> AuditEntry {
    let mut by = claims.author();
    // What a personal token does is listed under its owner.
    by.id = claims.member().map(str::to_owned).or(by.id);
    AuditEntry {
        id: String::new(),
        time: 0,
        action,
        by,
        from: claims.from.clone(),
        document: document.map(DocumentId::to_string),
        detail: String::new(),
        repeats: None,
    }
}

fn is_folded(action: AuditAction) -> bool {
    use AuditAction::{Denied, Exported, Opened, RequestedAccess, SignInFailed};
    matches!(action, Denied | Exported | Opened | RequestedAccess | SignInFailed)
}
