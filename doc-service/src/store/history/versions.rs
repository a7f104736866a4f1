//! The positions in a history that are listed as versions.
//!
//! They are found when somebody asks, from the entries alone. So nothing has to be written before a mistake,
//! and the edits of every client count. A version that somebody asks for is an entry without an edit: a
//! [`Marker`].

use std::collections::BTreeMap;

use rustidocs_document::Kind;
use rustidocs_document::catalog::Meta;
use rustidocs_document::history::shapes::{Reason, Version};
use rustidocs_document::people::Author;
use rustidocs_document::update::walk::BlockKind;
use rustidocs_document::update::{Block, Bounds, Update};
use rustidocs_runtime::client::document::{LogEntry, LogId};
use rustidocs_runtime::task;
use rustidocs_sheet::conflict::removes_many_cells;
use rustidocs_sheet::grid::sort_log::SORT;
use serde::{Deserialize, Serialize};
use shared::limits::{PIECE_BYTES, VERSION_AUTHORS_MAX, VERSIONS_THINNED_DAYS};

use super::timeline::Timeline;
use crate::store::catalog::CatalogError;

/// Time without edits that makes a version, milliseconds.
const PAUSE_MS: u64 = 2 * 60_000;

/// While people go on typing, there is a version at each multiple of this time, milliseconds.
const PERIOD_MS: u64 = 15 * 60_000;

/// Longest time between two entries that are parts of one action, milliseconds.
const ACTION_MS: u64 = 5_000;

/// The minimum number of characters in a large deletion.
const LARGE_LETTERS: u64 = 20;

const DAY_MS: u64 = 24 * 3_600_000;

/// The note of an entry without an edit. It stands where an edit has its author.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Marker {
    /// The reason for a version here, if it asks for one.
    pub version: Option<Reason>,
    /// The name of that version.
    pub label: Option<String>,
    /// The edits that were just taken back.
    pub undone: Option<Undone>,
    /// The person who asks.
    #[serde(flatten)]
    pub author: Author,
}

/// Edits that a restore or a revert has taken back. What they had deleted is there again.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Undone {
    /// They were made after this time and sequence number.
    pub after: (u64, u64),
    /// Their author, or `None` for all.
    pub by: Option<Author>,
}

impl Marker {
    /// Reads the marker of an entry, if it has one.
    pub fn of(entry: &LogEntry) -> Option<Marker> {
        (entry.update[..] == [0, 0]).then(|| serde_json::from_slice(&entry.author).ok())?
    }
}

/// An entry, without its update.
#[derive(Debug, Clone, PartialEq)]
struct Step {
    id: LogId,
    author: Option<Author>,
    impact: Impact,
}

#[derive(Debug, Clone, PartialEq)]
enum Impact {
    /// Any small edit.
    Small,
    /// It deletes much. `goes_on` is true if the next entry may be another piece of the same action.
    Large {
        only_deletes: bool,
        goes_on: bool,
    },
    /// It writes only this flag. A sort or a move in a sheet begins with `true`, and ends with `false`.
    Flag(bool),
    Marker(Reason, Option<String>),
    /// The history begins here, or goes on after a gap.
    Start,
}

impl Timeline<'_> {
    /// Lists at most `limit` versions before a position, the newest first.
    ///
    /// # Errors
    ///
    /// The store does not answer, or a part is damaged.
    pub async fn versions(
        &self,
        meta: &Meta,
        before: Option<LogId>,
        limit: usize,
        now_ms: u64,
    ) -> Result<Vec<Version>, CatalogError> {
        let is_wanted = |position: LogId| before.is_none_or(|before| position < before);
        let (mut steps, starts, kind) = (BTreeMap::new(), self.starts(), meta.kind);
        let mut parts = self.edits().rev().filter(|(from, _)| is_wanted(*from)).peekable();
        // Each round reads twice as much as the last one.
        for count in (0..usize::BITS).map(|round| 1 << round) {
            for (from, to) in parts.by_ref().take(count).collect::<Vec<_>>() {
                let entries = self.entries(from, to).await?;
                let read = task::spawn_blocking(move || {
                    Vec::from_iter(entries.iter().filter_map(|it| Step::of(kind, it)))
                });
                let read = read.await.map_err(|panicked| CatalogError::Damaged(panicked.to_string()))?;
                steps.extend(read.into_iter().map(|step| (step.id, step)));
            }
            let oldest = parts.peek().map_or(LogId::START, |(_, to)| *to);
            let starts = starts.iter().filter(|id| **id >= oldest);
            steps.extend(starts.map(|id| (*id, Step { id: *id, author: None, impact: Impact::Start })));
            let mut versions = select(steps.values(), now_ms);
            versions.retain(|version| version.id.parse().is_ok_and(is_wanted));
            // The oldest one may lack authors, unless all was read.
            if versions.len() > limit || parts.peek().is_none() {
                versions.iter_mut().for_each(|version| version.time = version.time.max(meta.created));
                return Ok(versions.into_iter().rev().take(limit).collect());
            }
        }
        Ok(Vec::new())
    }
}

impl Step {
    /// Returns `None` for an entry that changes nothing.
    fn of(kind: Kind, LogEntry { id, update: bytes, author }: &LogEntry) -> Option<Step> {
        let update = Update::walk(bytes, Bounds::DOCUMENT).ok()?;
        let deleted: u64 = update.deletes.iter().map(|delete| u64::from(delete.len)).sum();
        let impact = if update.blocks.is_empty() && deleted == 0 {
            let Marker { version, label, .. } = serde_json::from_slice(author).ok()?;
            Impact::Marker(version?, label)
        } else if match kind {
            Kind::Text => deleted >= LARGE_LETTERS,
            Kind::Sheet => removes_many_cells(&update) || update.blocks.iter().any(hides_or_sorts),
        } {
            Impact::Large { only_deletes: update.blocks.is_empty(), goes_on: bytes.len() >= PIECE_BYTES / 2 }
        } else {
            update.only_flag(bytes).filter(|_| kind == Kind::Sheet).map_or(Impact::Small, Impact::Flag)
        };
        Some(Step { id: *id, author: Author::decode(author), impact })
    }
}

/// Returns true if a block marks a sheet, a row or a column as deleted, or sorts rows. Yjs deletes nothing
/// then.
fn hides_or_sorts(block: &Block<'_>) -> bool {
    matches!(block.kind, BlockKind::Item { key: Some(key), .. } if key == "d" || key.ends_with("/d") || key.ends_with(SORT))
}

/// Finds the versions among steps, which are in order.
fn select<'s>(steps: impl Iterator<Item = &'s Step>, now_ms: u64) -> Vec<Version> {
    let mut found = Selection::default();
    // The last edit of each author, and true while it is a part of a sort.
    let mut lasts: BTreeMap<&Option<Author>, (&Step, bool)> = BTreeMap::new();
    for step in steps {
        let last = lasts.get(&step.author).filter(|(last, _)| step.id.ms - last.id.ms <= ACTION_MS);
        let (before, was_sorting) =
            last.map_or((&Impact::Small, false), |(last, sorts)| (&last.impact, *sorts));
        let is_sorting = match (&step.impact, before) {
            (Impact::Marker(Reason::Named, name), _) => {
                found.add(step.id, Reason::Named, name.clone());
                continue;
            }
            (Impact::Marker(reason, _), _) => {
                found.close(*reason);
                continue;
            }
            (Impact::Start, _) => {
                found.close(Reason::Time);
                found.add(step.id, Reason::Start, None);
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
            found.close(Reason::BeforeDeletion);
        } else if !goes_on && found.last.is_some_and(|last| is_later(last.ms, step.id.ms)) {
            found.close(Reason::Time);
        }
        found.edited(step);
        lasts.insert(&step.author, (step, is_sorting));
    }
    if found.last.is_some_and(|last| now_ms.saturating_sub(last.ms) >= PAUSE_MS) {
        found.close(Reason::Time);
    }
    thinned(found.versions, now_ms)
}

/// Keeps, of the old versions without a name, only the last one of each day (UTC).
fn thinned(versions: Vec<Version>, now_ms: u64) -> Vec<Version> {
    let mut kept: Vec<Version> = Vec::new();
    for mut version in versions {
        let day = version.time / DAY_MS;
        let is_replaced = |last: &mut Version| {
            day + VERSIONS_THINNED_DAYS < now_ms / DAY_MS
                && last.time / DAY_MS == day
                && !matches!(last.reason, Reason::Named | Reason::Start)
        };
        if let Some(Version { mut authors, .. }) = kept.pop_if(is_replaced) {
            version.authors.retain(|author| !authors.contains(author));
            authors.append(&mut version.authors);
            authors.truncate(VERSION_AUTHORS_MAX);
            version.authors = authors;
        }
        kept.push(version);
    }
    kept
}

fn is_later(last_ms: u64, ms: u64) -> bool {
    ms - last_ms >= PAUSE_MS || ms / PERIOD_MS != last_ms / PERIOD_MS
}

#[derive(Default)]
struct Selection {
    versions: Vec<Version>,
    /// The last edit, and the authors, since the last version.
    last: Option<LogId>,
    authors: Vec<Author>,
}

impl Selection {
    fn edited(&mut self, step: &Step) {
        self.last = Some(step.id);
        let is_new =
            |author: &&Author| self.authors.len() < VERSION_AUTHORS_MAX && !self.authors.contains(author);
        self.authors.extend(step.author.as_ref().filter(is_new).cloned());
    }

    /// Makes a version of the last edit, unless there is one.
    fn close(&mut self, reason: Reason) {
        if let Some(last) = self.last {
            self.add(last, reason, None);
        }
    }

    fn add(&mut self, position: LogId, reason: Reason, name: Option<String>) {
        let authors = std::mem::take(&mut self.authors);
        self.versions.push(Version { id: position.to_string(), time: position.ms, reason, name, authors });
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

    /// Returns the versions of entries, each with its time and its author.
    fn versions(kind: Kind, entries: Vec<(u64, &str, Vec<u8>)>, now_ms: u64) -> Vec<(u64, Reason, String)> {
        let step = |(at, (ms, name, update)): (usize, (u64, &str, Vec<u8>))| {
            let author = Bytes::from(format!(r#"{{"name":"{name}"}}"#));
            Step::of(kind, &LogEntry { id: LogId { ms, sequence: at as u64 }, update: update.into(), author })
        };
        let steps: Vec<Step> = entries.into_iter().enumerate().filter_map(step).collect();
        let names =
            |authors: Vec<Author>| authors.into_iter().filter_map(|it| it.name).collect::<Vec<_>>().join(" ");
        select(steps.iter(), now_ms).into_iter().map(|it| (it.time, it.reason, names(it.authors))).collect()
    }

    #[test]
    fn a_text_has_versions_at_pauses_and_before_a_large_deletion() {
        let mut text = TextDocument::new(1).unwrap();
        let mut splice = |deleted, letters: &str| text.splice(0, deleted, letters, 0).unwrap().unwrap();
        let entries = vec![
            (1, "Ana", splice(0, &"x".repeat(300))),
            (2, "Ben", splice(19, "")),
            (2 + PAUSE_MS, "Ana", splice(0, "y")),
            (3 + PAUSE_MS, "Guest", splice(101, "")),
            (4 + PAUSE_MS, "Guest", splice(101, "")),
        ];
        let mut wanted =
            vec![(2, Reason::Time, "Ana Ben".into()), (2 + PAUSE_MS, Reason::BeforeDeletion, "Ana".into())];
        assert_eq!(versions(Kind::Text, entries.clone(), 5 + PAUSE_MS), wanted);
        wanted.push((4 + PAUSE_MS, Reason::Time, "Guest".into()));
        assert_eq!(versions(Kind::Text, entries, 4 + 2 * PAUSE_MS), wanted);
    }

    #[test]
    fn of_old_versions_the_last_one_of_each_day_stays_and_all_with_a_name() {
        let version =
            |(time, reason)| Version { id: String::new(), time, reason, name: None, authors: Vec::new() };
        let all = [
            (1, Reason::Time),
            (2, Reason::Named),
            (3, Reason::BeforeDeletion),
            (4, Reason::Time),
            (DAY_MS, Reason::Time),
            (DAY_MS + 1, Reason::Time),
        ];
        let kept = thinned(all.map(version).into(), (VERSIONS_THINNED_DAYS + 1) * DAY_MS);
        assert_eq!(Vec::from_iter(kept.iter().map(|it| it.time)), [2, 4, DAY_MS, DAY_MS + 1]);
    }

    #[test]
    fn a_sheet_has_one_version_before_each_sort_and_deleted_row_and_none_in_their_middle() {
        let mut sheet = SheetDocument::new(1).unwrap();
        let at = |row, col| Position { row, col };
        let typed = (0..4).flat_map(|row| {
            [(at(row, 0), ["d", "c", "b", "a"][row]), (at(row, 1), ["1", "2", "3", "4"][row])]
        });
        let column = CellRange::between(at(0, 0), at(3, 0));
        let edits = [
            sheet.type_all(FIRST_SHEET, &typed.collect::<Vec<_>>()),
            sheet.sort_rows(FIRST_SHEET, column, &[3, 2, 1, 0]),
            sheet.sort_rows(FIRST_SHEET, column, &[3, 2, 1, 0]),
            sheet.type_into(FIRST_SHEET, at(0, 0), "one cell"),
            sheet.delete_dimension(FIRST_SHEET, Axis::Row, 0, 1),
            sheet.type_into(FIRST_SHEET, at(0, 0), "replaced"),
            sheet.clear(FIRST_SHEET, CellRange::between(at(0, 0), at(1, 0))),
            sheet.type_all(FIRST_SHEET, &[0, 1, 2].map(|row| (at(row, 1), "new"))),
            sheet.clear(FIRST_SHEET, CellRange::between(at(0, 1), at(2, 1))),
        ];
        let entries = edits
            .into_iter()
            .zip(1..)
            .flat_map(|(edit, ms)| edit.unwrap().updates.into_iter().map(move |it| (ms, "Ana", it)));
        let times: Vec<u64> =
            versions(Kind::Sheet, entries.collect(), 9).into_iter().map(|(time, ..)| time).collect();
        // The first mark of a sort changes no cell, and belongs to the version before it.
        assert_eq!(times, [2, 3, 4, 7, 8]);
    }
}
