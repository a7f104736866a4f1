//! Moves audit log entries from the cluster to the object store, and searches both places
//! (`docs/decisions/audit-log.md`).
//!
//! Each object, `audit/LAST-FIRST`, is a JSON array of the entries between those ids. Several services may
//! archive the same entries, so readers deduplicate them.

use std::collections::BTreeMap;

use rustidocs_document::api::Stored;
use rustidocs_document::users::member::AuditEntry;
use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::client::{Client, Command};
use rustidocs_runtime::time::now_ms;
use serde_json::json;
use shared::limits::AUDIT_DAYS;
use shared::resp::Value;

use super::catalog::CatalogError;
use super::history::HistoryStore;
use crate::auth::audit::STREAMS;

/// The object store directory for the audit log.
pub const FOLDER: &str = "audit";

/// Entries are archived once there are this many, or once the oldest is [`UNARCHIVED_MS_MAX`] old.
const PART_ENTRIES: usize = 1_000;
const UNARCHIVED_MS_MAX: u64 = 3_600_000;

/// Maximum number of objects that one search reads.
const PARTS_READ_MAX: usize = 100;

/// The entries to search for.
#[derive(Debug, Clone, Default)]
pub struct AuditFilter {
    /// The id of a member or a share link.
    pub user: Option<String>,
    /// A document id.
    pub document: Option<String>,
}

/// Returns up to `limit` entries before the given id, newest first. Also returns the id to
/// continue from, if there may be more.
///
/// # Errors
///
/// Fails if the cluster or the object store is unavailable, or if an object is corrupt.
pub async fn search(
    client: &Client,
    history: Option<&HistoryStore>,
    filter: &AuditFilter,
    before: Option<LogId>,
    limit: usize,
) -> Result<(Vec<AuditEntry>, Option<LogId>), CatalogError> {
    let before = before.unwrap_or(LogId { ms: u64::MAX, sequence: 0 });
    let is_wanted = |(id, entry): &(LogId, AuditEntry)| {
        *id < before
            && (filter.user.is_none() || [&entry.by.id, &entry.by.link].contains(&&filter.user))
            && (filter.document.is_none() || entry.document == filter.document)
    };
    // The streams come first, because their entries move to the store.
    let mut found = BTreeMap::new();
    for stream in 0..STREAMS.len() {
        let mut end = before.ms.to_string();
        let enough = found.len() + limit;
        while found.len() <= enough {
            let (entries, last) = read(client, stream, "XREVRANGE", &end, "-").await?;
            let is_last_page = entries.len() < PART_ENTRIES;
            found.extend(entries.into_iter().filter(is_wanted));
            let Some(last) = last.filter(|_| !is_last_page) else { break };
            end = format!("({last}");
        }
    }
    let mut next = None;
    if let Some(store) = history.map(|history| &history.store) {
        let names = store.list(FOLDER).await?;
        let mut parts: Vec<_> = names.iter().filter_map(|name| Some((name, id_range(name)?))).collect();
        parts.retain(|(_, (first, _))| *first < before);
        for (count, (name, (_, last))) in parts.into_iter().rev().enumerate() {
            let is_complete = found.range(last.next()..).count() >= limit;
            if is_complete || count >= PARTS_READ_MAX && last.next() < before {
                next = Some(last.next());
                break;
            }
            let Some(json) = store.get(&format!("{FOLDER}/{name}")).await? else { continue };
            let entries: Vec<AuditEntry> = serde_json::from_slice(&json).map_err(CatalogError::corrupt)?;
            found.extend(
                entries.into_iter().filter_map(|it| Some((it.id.parse().ok()?, it))).filter(is_wanted),
            );
        }
    }
    // Older entries may be incomplete.
    let found = found.split_off(&next.unwrap_or_default());
    if found.len() > limit {
        next = found.keys().nth_back(limit - 1).copied();
    }
    Ok((found.into_values().rev().take(limit).collect(), next))
}

/// Moves the entries that are due to the object store, and deletes those older than [`AUDIT_DAYS`].
///
/// # Errors
///
/// Fails if the cluster or the object store is unavailable. No entry is lost in that case.
pub async fn archive(client: &Client, history: &HistoryStore) -> Result<(), CatalogError> {
    for (stream, key) in STREAMS.into_iter().enumerate() {
        loop {
            let (entries, Some(end)) = read(client, stream, "XRANGE", "-", "+").await? else { break };
            let (Some((first, _)), Some((last, _))) = (entries.first(), entries.last()) else { break };
            if entries.len() < PART_ENTRIES && now_ms().abs_diff(first.ms) < UNARCHIVED_MS_MAX {
                break;
            }
            let name = format!("{FOLDER}/{:016}-{:08}-{first}", last.ms, last.sequence);
            let json = json!(entries.iter().map(|(_, entry)| entry.to_stored()).collect::<Vec<_>>());
            history.store.put(&name, json.to_string().into()).await?;
            let trim = Command::new("XTRIM").key(key).arg("MINID").arg(end.next().to_string());
            client.call(trim.idempotent()).await?;
            // The trash clock cannot jump ahead with the wall clock.
            let now = history.trash_clock().await?.unwrap_or(0).min(now_ms());
            for name in history.store.list(FOLDER).await? {
                if id_range(&name).is_some_and(|(_, last)| last.ms + AUDIT_DAYS * 24 * 3_600_000 < now) {
                    history.store.delete(&format!("{FOLDER}/{name}")).await?;
                }
            }
        }
    }
    Ok(())
}

/// Returns the first and the last id in an object.
fn id_range(name: &str) -> Option<(LogId, LogId)> {
    let (at, _) = name.match_indices('-').nth(1)?;
    let (ms, sequence) = name[..at].split_once('-')?;
    Some((name[at + 1..].parse().ok()?, LogId { ms: ms.parse().ok()?, sequence: sequence.parse().ok()? }))
}

/// Reads a page of a stream, and returns its entries and the stream's own id of the last one. The entries get
/// ids that are unique across both streams.
async fn read(
    client: &Client,
    stream: usize,
    command: &'static str,
    from: &str,
    to: &str,
) -> Result<(Vec<(LogId, AuditEntry)>, Option<LogId>), CatalogError> {
    let range = Command::new(command).key(STREAMS[stream]).arg(from).arg(to);
    let reply = client.call(range.arg("COUNT").int(PART_ENTRIES as i64)).await?;
    let mut last = None;
    let entry = |reply: &Value| {
        let [id, fields] = reply.elements()? else { return None };
        let LogId { ms, sequence } = *last.insert(id.as_str()?.parse().ok()?);
        let id = LogId { ms, sequence: sequence.checked_mul(2)? + stream as u64 };
        let entry = serde_json::from_slice(fields.elements()?.get(1)?.as_bytes()?).ok()?;
        Some((id, AuditEntry { id: id.to_string(), ..entry }))
    };
    let entries = reply.elements().unwrap_or_default().iter().filter_map(entry).collect();
    Ok((entries, last))
}

#[cfg(test)]
mod tests {
    use rustidocs_runtime::testing::{TestDir, TestNode};

    use super::super::history::store::{Store, StoreAddress};
    use super::*;

    #[tokio::test]
    async fn entries_leave_the_cluster_and_expire_only_by_age() {
        let temporary = TestDir::new("audit");
        let node = TestNode::start_redis(temporary.path(), &[]);
        let client = Client::connect_url(&node.url()).await.unwrap();
        let store = Store::open(&StoreAddress::Folder(temporary.path().join("objects"))).unwrap();
        let (history, now) = (HistoryStore::new(client.clone(), store), now_ms());
        let add = async |stream: usize, ms: u64, user: u64| {
            let entry = json!({ "time": ms, "action": "shared", "by": { "id": user.to_string() }, "from": "",
                "detail": "" });
            let add = Command::new("XADD").key(STREAMS[stream]).arg(format!("{ms}-0"));
            client.call(add.arg("e").arg(entry.to_string())).await.unwrap();
        };
        client.call(Command::new("SET").key("docs:trash-clock").arg(now.to_string())).await.unwrap();
        add(0, now - (AUDIT_DAYS + 1) * 24 * 3_600_000, 0).await;
        archive(&client, &history).await.unwrap();
        for number in 0..2_300 {
            add(usize::from(number % 2 == 1), now - 10_000 + number / 2, number % 5).await;
        }
        archive(&client, &history).await.unwrap();
        assert_eq!(client.call(Command::new("XLEN").key(STREAMS[0])).await.unwrap().as_int(), Some(150));

        for (user, count) in [(None, 2_300), (Some("3".to_owned()), 460)] {
            let (filter, mut ids, mut before) = (AuditFilter { user, document: None }, Vec::new(), None);
            loop {
                let (entries, next) = search(&client, Some(&history), &filter, before, 200).await.unwrap();
                ids.extend(entries.iter().map(|entry| entry.id.parse::<LogId>().unwrap()));
                before = next;
                if next.is_none() {
                    break;
                }
            }
            assert!(ids.is_sorted_by(|newer, older| newer > older));
            assert_eq!(ids.len(), count);
        }
    }
}
