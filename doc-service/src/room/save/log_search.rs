//! Finds the log entries that make up a revision, in the log or in the history.

use std::collections::BTreeMap;

use rustidocs_document::DocumentOptions;
use rustidocs_runtime::client::document::{CatchUp, DocumentClient, LogEntry, LogId};

use super::load;
use crate::room::Context;
use crate::room::writes::EditSource;
use crate::store::catalog::{CatalogError, Meta};
use crate::store::history::timeline::Timeline;
use crate::store::memory::MemoryBudget;

/// Length of the searched history, in milliseconds before the last edit.
const SEARCHED_MS: u64 = 24 * 3_600_000;

/// A revision, in terms of the log.
#[derive(Debug)]
struct FoundRevision {
    /// The revision contains all entries up to this position.
    position: LogId,
    /// It also contains these later ones. They are API writes that a user's edit has overtaken.
    writes: Vec<LogEntry>,
}

/// Returns the content with this hash, or `None` if neither the log nor the history has it. The search does
/// not notice gaps in the log, so the caller must check the hash when it loads the content.
pub(crate) async fn find(context: &Context, meta: &Meta, hash: u64) -> Result<Option<CatchUp>, CatalogError> {
    let options = meta.options();
    let mut log = DocumentClient::new(&context.client, &meta.id).load().await?;
    if let Some(found) = search(&context.memory, options, log.clone(), hash).await? {
        log.entries.retain(|entry| entry.id <= found.position);
        log.entries.extend(found.writes);
        return Ok(Some(log));
    }

    let Some(history) = &context.history else { return Ok(None) };
    find_in_history(&context.memory, &history.timeline(meta).await?, options, hash).await
}

/// Returns the content with this hash, or `None` if the recent history does not have it.
pub(crate) async fn find_in_history(
    memory: &MemoryBudget,
    timeline: &Timeline<'_>,
    options: DocumentOptions,
    hash: u64,
) -> Result<Option<CatchUp>, CatalogError> {
    let content_if_equal = async |FoundRevision { position, writes }| {
        let mut content = match timeline.content(position).await? {
            Some(content) => content,
            None => CatchUp { state: None, entries: Vec::new(), position: LogId::START },
        };
        content.entries.extend(writes);
        let found_hash = hash_of(memory, options, content.clone()).await?;
        Ok::<_, CatalogError>((found_hash == hash).then_some(content))
    };

    let latest = FoundRevision { position: timeline.end, writes: Vec::new() };
    if let Some(content) = content_if_equal(latest).await? {
        return Ok(Some(content));
    }
    let since = LogId { ms: timeline.end.ms.saturating_sub(SEARCHED_MS), sequence: 0 };
    match search(memory, options, timeline.read_range(since, timeline.end).await?, hash).await? {
        Some(found) => content_if_equal(found).await,
        None => Ok(None),
    }
}

async fn hash_of(
    memory: &MemoryBudget,
    options: DocumentOptions,
    content: CatchUp,
) -> Result<u64, CatalogError> {
    let measured = load::measure(memory, content).await?;
    let weight = measured.weight();
    let read =
        move || load::merge(options, measured.content)?.document.revision().map_err(CatalogError::corrupt);
    memory.with_copy_reservation(weight, read).await?
}

/// Replays a log until the document has this hash, or the hash from which API writes have led to it.
async fn search(
    memory: &MemoryBudget,
    options: DocumentOptions,
    content: CatchUp,
    hash: u64,
) -> Result<Option<FoundRevision>, CatalogError> {
    let measured = load::measure(memory, content).await?;
    let weight = measured.weight();
    memory.with_copy_reservation(weight, move || replay(options, measured.content, hash)).await?
}

fn replay(
    options: DocumentOptions,
    content: CatchUp,
    hash: u64,
) -> Result<Option<FoundRevision>, CatalogError> {
    let CatchUp { state, entries, .. } = content;
    let (writes, missing_writes) = writes_leading_to(&entries, hash);
    let start = state.as_ref().map_or(LogId::START, |state| state.covers);
    let mut document =
        load::merge(options, CatchUp { state, entries: Vec::new(), position: start })?.document;

    let mut found = document.revision().ok().and_then(|now| Some((start, *missing_writes.get(&now)?)));
    for entry in &entries {
        // Invalid entries are skipped, as they are whenever a document is loaded.
        let _ = document.apply_log(&[&entry.update[..]]);
        match document.revision().ok().and_then(|now| missing_writes.get(&now)) {
            Some(missing) => found = Some((entry.id, *missing)),
            None if found.is_some_and(|(_, missing)| missing == 0) => break,
            None => {}
        }
    }
    Ok(found.map(|(position, missing)| FoundRevision {
        position,
        writes: writes[..missing].iter().rev().copied().cloned().collect(),
    }))
}

/// Returns the entries of the consecutive API writes that have produced a revision, newest first. Also
/// returns, for each revision on the way, how many of these entries it lacks.
fn writes_leading_to(entries: &[LogEntry], hash: u64) -> (Vec<&LogEntry>, BTreeMap<u64, usize>) {
    let mut writes = Vec::new();
    let mut missing_writes = BTreeMap::from([(hash, 0)]);
    for entry in entries.iter().rev() {
        // A large write has several entries with the same revisions.
        if let Some(revisions) = EditSource::decode(&entry.author).revisions
            && revisions.before != revisions.after
            && missing_writes.contains_key(&revisions.after)
        {
            writes.push(entry);
            missing_writes.insert(revisions.before, writes.len());
        }
    }
    (writes, missing_writes)
}
