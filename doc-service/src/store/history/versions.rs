//! The positions in a history that are listed as versions.
//!
//! Versions are derived on demand from the log entries alone. Users can therefore undo a mistake without
//! having saved a version beforehand, and edits from all clients are covered. An explicitly requested version
//! is stored as a [`Marker`], which is an entry without an edit.

use std::collections::BTreeMap;

use rustidocs_document::DocumentKind;
use rustidocs_document::catalog::Meta;
use rustidocs_document::history::schema::{HistoryEntry, HistoryReason};
use rustidocs_document::update::parser::BlockKind;
use rustidocs_document::update::{Update, UpdateBlock, UpdateLimits};
use rustidocs_document::users::Author;
use rustidocs_runtime::client::document::{LogEntry, LogId};
use rustidocs_runtime::task;
use rustidocs_sheet::conflict::removes_many_cells;
use rustidocs_sheet::grid::sort_log::SORT;
use serde::{Deserialize, Serialize};
use shared::limits::{PIECE_BYTES, VERSION_AUTHORS_MAX, VERSIONS_THINNED_DAYS};

use super::timeline::Timeline;
use crate::store::catalog::CatalogError;

/// Idle time after which a version is created, in milliseconds.
const PAUSE_MS: u64 = 2 * 60_000;

/// Interval between versions during continuous typing, in milliseconds. Versions are aligned to multiples of
/// this interval.
const PERIOD_MS: u64 = 15 * 60_000;

/// Maximum gap between entries of the same action, in milliseconds.
const ACTION_MS: u64 = 5_000;

/// Minimum number of characters for a deletion to count as large.
const LARGE_LETTERS: u64 = 20;

const DAY_MS: u64 = 24 * 3_600_000;

/// An annotation for a log entry that contains no edit. It is stored in the entry's author field.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Marker {
    /// The reason for creating a version at this entry, if a version was requested.
    pub version: Option<HistoryReason>,
    /// The name of the requested version.
    pub label: Option<String>,
    /// The edits that were just reverted.
    pub undone: Option<RevertedEdits>,
    /// The requesting user.
    #[serde(flatten)]
    pub author: Author,
}

/// The edits that were undone by a restore or revert. Any content that these edits deleted has been restored.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RevertedEdits {
    /// The timestamp and sequence number after which the edits were made.
    pub after: (u64, u64),
    /// The author of the reverted edits, or `None` for all authors.
    pub by: Option<Author>,
}

impl Marker {
    /// Parses an entry's marker, if it has one.
    pub fn from_entry(entry: &LogEntry) -> Option<Marker> {
        (entry.update[..] == [0, 0]).then(|| serde_json::from_slice(&entry.author).ok())?
    }
}

/// A summary of a log entry that omits the update itself.
#[derive(Debug, Clone, PartialEq)]
struct EntrySummary {
    id: LogId,
    author: Option<Author>,
    impact: Impact,
}

#[derive(Debug, Clone, PartialEq)]
enum Impact {
    /// Any small edit.
    Small,
    /// A large deletion. `goes_on` is true if the next entry may continue the same action.
    Large {
        only_deletes: bool,
        goes_on: bool,
    },
    /// An edit that only sets a flag to this value. A spreadsheet sort or move sets the flag to `true` at the
    /// start and `false` at the end.
    Flag(bool),
    Marker(HistoryReason, Option<String>),
    /// The history starts here, or resumes after a gap.
    Start,
}

impl Timeline<'_> {
    /// Lists up to `limit` versions before a position, newest first.
    ///
    /// # Errors
    ///
    /// Fails if the store is unavailable or a part is corrupt.
    pub async fn versions(
        &self,
        meta: &Meta,
        before: Option<LogId>,
        limit: usize,
        now_ms: u64,
    ) -> Result<Vec<HistoryEntry>, CatalogError> {
        let is_wanted = |position: LogId| before.is_none_or(|before| position < before);
        let (mut steps, starts, kind) = (BTreeMap::new(), self.segment_starts(), meta.kind);
        let mut parts = self.edits().rev().filter(|(from, _)| is_wanted(*from)).peekable();
        // Each round reads twice as much as the last one.
        for count in (0..usize::BITS).map(|round| 1 << round) {
            for (from, to) in parts.by_ref().take(count).collect::<Vec<_>>() {
                let entries = self.entries(from, to).await?;
                let read = task::spawn_blocking(move || {
                    Vec::from_iter(entries.iter().filter_map(|it| EntrySummary::from_entry(kind, it)))
                });
                let read = read.await.map_err(CatalogError::corrupt)?;
                steps.extend(read.into_iter().map(|step| (step.id, step)));
            }
            let oldest = parts.peek().map_or(LogId::START, |(_, to)| *to);
            let starts = starts.iter().filter(|id| **id >= oldest);
            steps.extend(
                starts.map(|id| (*id, EntrySummary { id: *id, author: None, impact: Impact::Start })),
            );
            let preserved = self.preserved_versions().filter(|at| *at >= oldest && is_wanted(*at));
            for at in preserved.rev().take(limit).collect::<Vec<_>>() {
                let entry = self.marker_entry(at).await?;
                steps.extend(EntrySummary::from_entry(kind, &entry).map(|step| (at, step)));
            }
            let mut versions = select(steps.values(), now_ms);
            versions.retain(|version| version.revision.parse().is_ok_and(is_wanted));
            // The oldest version may be missing authors unless everything was read.
            if versions.len() > limit || parts.peek().is_none() {
                versions.iter_mut().for_each(|version| version.time = version.time.max(meta.created));
                return Ok(versions.into_iter().rev().take(limit).collect());
            }
        }
        Ok(Vec::new())
    }
}

impl EntrySummary {
    /// Returns `None` for an entry that changes nothing.
    fn from_entry(kind: DocumentKind, entry: &LogEntry) -> Option<EntrySummary> {
        let LogEntry { id, update: bytes, author } = entry;
        let update = Update::parse(bytes, UpdateLimits::DOCUMENT).ok()?;
        let deleted: u64 = update.deletes.iter().map(|delete| u64::from(delete.len)).sum();
        let impact = if update.blocks.is_empty() && deleted == 0 {
            let Marker { version, label, .. } = serde_json::from_slice(author).ok()?;
            Impact::Marker(version?, label)
        } else if match kind {
            DocumentKind::Text => deleted >= LARGE_LETTERS,
            DocumentKind::Sheet => {
                removes_many_cells(&update) || update.blocks.iter().any(has_deletion_or_sort)
            }
        } {
            Impact::Large { only_deletes: update.blocks.is_empty(), goes_on: bytes.len() >= PIECE_BYTES / 2 }
        } else if kind == DocumentKind::Sheet {
            update.as_single_bool(bytes).map_or(Impact::Small, Impact::Flag)
        } else {
            Impact::Small
        };
        Some(EntrySummary { id: *id, author: Author::decode(author), impact })
    }
}

/// Returns true if a block marks a sheet, row or column as deleted, or sorts rows. These are not Yjs
/// deletions.
fn has_deletion_or_sort(block: &UpdateBlock<'_>) -> bool {
    matches!(block.kind, BlockKind::Item { key: Some(key), .. } if key == "d" || key.ends_with("/d") || key.ends_with(SORT))
}

/// Selects the versions from sorted entries.
fn select<'s>(steps: impl Iterator<Item = &'s EntrySummary>, now_ms: u64) -> Vec<HistoryEntry> {
    let mut found = VersionSelector::default();
    // Each author's last edit, and whether it is part of an ongoing sort.
    let mut lasts: BTreeMap<&Option<Author>, (&EntrySummary, bool)> = BTreeMap::new();
    for step in steps {
        let last = lasts.get(&step.author).filter(|(last, _)| step.id.ms - last.id.ms <= ACTION_MS);
        let (before, was_sorting) =
            last.map_or((&Impact::Small, false), |(last, sorts)| (&last.impact, *sorts));
        let is_sorting = match (&step.impact, before) {
            (Impact::Marker(HistoryReason::Named, name), _) => {
                found.add(step.id, HistoryReason::Named, name.clone());
                continue;
            }
            (Impact::Marker(reason, _), _) => {
                found.close(*reason);
                continue;
            }
            (Impact::Start, _) => {
                found.close(HistoryReason::Time);
                found.add(step.id, HistoryReason::Start, None);
                continue;
            }
            (Impact::Flag(false), _) => false,
            (Impact::Large { .. }, Impact::Flag(true)) => true,
            _ => was_sorting,
        };
        let goes_on = match (before, &step.impact) {
            (Impact::Large { only_deletes: true, .. }, Impact::Large { only_deletes: true, .. }) => {
                found.last.is_none() || found.last == last.map(|(last, _)| last.id)
            }
            (Impact::Large { goes_on, .. }, _) => *goes_on || was_sorting,
            _ => was_sorting,
        };
        if matches!(step.impact, Impact::Large { .. }) && !goes_on {
            found.close(HistoryReason::BeforeDeletion);
        } else if !goes_on && found.last.is_some_and(|last| starts_new_version(last.ms, step.id.ms)) {
            found.close(HistoryReason::Time);
        }
        found.record_edit(step);
        lasts.insert(&step.author, (step, is_sorting));
    }
    if found.last.is_some_and(|last| now_ms.saturating_sub(last.ms) >= PAUSE_MS) {
        found.close(HistoryReason::Time);
    }
    prune_old_versions(found.versions, now_ms)
}

/// Prunes old unnamed versions, keeping only the last one of each day (UTC).
fn prune_old_versions(versions: Vec<HistoryEntry>, now_ms: u64) -> Vec<HistoryEntry> {
    let mut kept: Vec<HistoryEntry> = Vec::new();
    for mut version in versions {
        let day = version.time / DAY_MS;
        let is_replaced = |last: &mut HistoryEntry| {
            day + VERSIONS_THINNED_DAYS < now_ms / DAY_MS
                && last.time / DAY_MS == day
                && !matches!(last.reason, HistoryReason::Named | HistoryReason::Start)
        };
        if let Some(HistoryEntry { mut authors, .. }) = kept.pop_if(is_replaced) {
            version.authors.retain(|author| !authors.contains(author));
            authors.append(&mut version.authors);
            authors.truncate(VERSION_AUTHORS_MAX);
            version.authors = authors;
        }
        kept.push(version);
    }
    kept
}

fn starts_new_version(last_ms: u64, ms: u64) -> bool {
    ms - last_ms >= PAUSE_MS || ms / PERIOD_MS != last_ms / PERIOD_MS
}

#[derive(Default)]
struct VersionSelector {
    versions: Vec<HistoryEntry>,
    /// The latest edit since the previous version, and the authors of all edits since that version.
    last: Option<LogId>,
    authors: Vec<Author>,
}

impl VersionSelector {
    fn record_edit(&mut self, step: &EntrySummary) {
        self.last = Some(step.id);
        let is_new =
            |author: &&Author| self.authors.len() < VERSION_AUTHORS_MAX && !self.authors.contains(author);
        self.authors.extend(step.author.as_ref().filter(is_new).cloned());
    }

    /// Creates a version at the last edit, unless that edit already has a version.
    fn close(&mut self, reason: HistoryReason) {
        if let Some(last) = self.last {
            self.add(last, reason, None);
        }
    }

    fn add(&mut self, position: LogId, reason: HistoryReason, name: Option<String>) {
        let authors = std::mem::take(&mut self.authors);
        self.versions.push(HistoryEntry {
            revision: position.to_string(),
            time: position.ms,
            reason,
            name,
            authors,
        });
        self.last = None;
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use rustidocs_document::TextDocument;
    use rustidocs_sheet::document::genesis::FIRST_SHEET;
    use rustidocs_sheet::{Axis, CellRange, Position, SheetDocument};

    use super::*;

    /// Returns the versions for entries with the given times and authors.
    fn versions(
        kind: DocumentKind,
        entries: Vec<(u64, &str, Vec<u8>)>,
        now_ms: u64,
    ) -> Vec<(u64, HistoryReason, String)> {
        let step = |(at, (ms, name, update)): (usize, (u64, &str, Vec<u8>))| {
            let author = Bytes::from(format!(r#"{{"name":"{name}"}}"#));
            EntrySummary::from_entry(
                kind,
                &LogEntry { id: LogId { ms, sequence: at as u64 }, update: update.into(), author },
            )
        };
        let steps: Vec<EntrySummary> = entries.into_iter().enumerate().filter_map(step).collect();
        let names =
            |authors: Vec<Author>| authors.into_iter().filter_map(|it| it.name).collect::<Vec<_>>().join(" ");
        select(steps.iter(), now_ms).into_iter().map(|it| (it.time, it.reason, names(it.authors))).collect()
    }

    #[test]
    fn editing_pauses_and_large_deletions_create_versions() {
        let mut text = TextDocument::new(1).unwrap();
        let mut splice = |deleted, letters: &str| text.splice(0, deleted, letters, 0).unwrap().unwrap();
        let entries = vec![
            (1, "Ana", splice(0, &"x".repeat(300))),
            (2, "Ben", splice(19, "")),
            (2 + PAUSE_MS, "Ana", splice(0, "y")),
            (3 + PAUSE_MS, "Guest", splice(101, "")),
            (4 + PAUSE_MS, "Guest", splice(101, "")),
        ];
        let mut wanted = vec![
            (2, HistoryReason::Time, "Ana Ben".into()),
            (2 + PAUSE_MS, HistoryReason::BeforeDeletion, "Ana".into()),
        ];
        assert_eq!(versions(DocumentKind::Text, entries.clone(), 5 + PAUSE_MS), wanted);
        wanted.push((4 + PAUSE_MS, HistoryReason::Time, "Guest".into()));
        assert_eq!(versions(DocumentKind::Text, entries, 4 + 2 * PAUSE_MS), wanted);
    }

    #[test]
    fn pruning_keeps_named_and_daily_versions() {
        let version = |(time, reason)| HistoryEntry {
            revision: String::new(),
            time,
            reason,
            name: None,
            authors: Vec::new(),
        };
        let all = [
            (1, HistoryReason::Time),
            (2, HistoryReason::Named),
            (3, HistoryReason::BeforeDeletion),
            (4, HistoryReason::Time),
            (DAY_MS, HistoryReason::Time),
            (DAY_MS + 1, HistoryReason::Time),
        ];
        let kept = prune_old_versions(all.map(version).into(), (VERSIONS_THINNED_DAYS + 1) * DAY_MS);
        assert_eq!(Vec::from_iter(kept.iter().map(|it| it.time)), [2, 4, DAY_MS, DAY_MS + 1]);
    }

    #[test]
    fn versions_are_created_before_sorts_and_row_deletions() {
        let mut sheet = SheetDocument::new(1).unwrap();
        let at = |row, col| Position { row, col };
        let typed = (0..4).flat_map(|row| {
            [(at(row, 0), ["d", "c", "b", "a"][row]), (at(row, 1), ["1", "2", "3", "4"][row])]
        });
        let column = CellRange::between(at(0, 0), at(3, 0));
        let edits = [
            sheet.enter_inputs(FIRST_SHEET, &typed.collect::<Vec<_>>()),
            sheet.sort_rows(FIRST_SHEET, column, &[3, 2, 1, 0]),
            sheet.sort_rows(FIRST_SHEET, column, &[3, 2, 1, 0]),
            sheet.enter_input(FIRST_SHEET, at(0, 0), "one cell"),
            sheet.delete_dimension(FIRST_SHEET, Axis::Row, 0, 1),
            sheet.enter_input(FIRST_SHEET, at(0, 0), "replaced"),
            sheet.clear(FIRST_SHEET, CellRange::between(at(0, 0), at(1, 0))),
            sheet.enter_inputs(FIRST_SHEET, &[0, 1, 2].map(|row| (at(row, 1), "new"))),
            sheet.clear(FIRST_SHEET, CellRange::between(at(0, 1), at(2, 1))),
        ];
        let entries = edits
            .into_iter()
            .zip(1..)
            .flat_map(|(edit, ms)| edit.unwrap().updates.into_iter().map(move |it| (ms, "Ana", it)));
        let times: Vec<u64> =
            versions(DocumentKind::Sheet, entries.collect(), 9).into_iter().map(|(time, ..)| time).collect();
        // Setting the flag at the start of a sort does not change any cells, so that edit belongs to the
        // preceding version.
        assert_eq!(times, [2, 3, 4, 7, 8]);
    }
}
