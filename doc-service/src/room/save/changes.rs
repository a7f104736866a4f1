//! Diffs between a text document's recent snapshots, stored newest first in the list `doc:{ID}:changes`. They
//! are applied in reverse to the current snapshot to reconstruct the snapshot that a script originally read.

use rustidocs_document::TextDocument;
use rustidocs_document::guard::EnginePanic;
use rustidocs_document::rich::RichTextError;
use rustidocs_document::text::delta::common_affixes;
use rustidocs_runtime::client::Command;
use rustidocs_runtime::time::{Duration, Instant, real_deadline};
use serde::{Deserialize, Serialize};
use shared::names::DocumentId;
use shared::resp::Value;
use similar::algorithms::{Capture, Compact, Replace, myers};
use similar::{DiffOp, DiffTag};

/// Retention period for a change.
pub const KEPT: Duration = Duration::from_secs(10 * 60);

/// Maximum list length. This is the number of changes produced by typing continuously for the duration of
/// [`KEPT`].
const CHANGES_MAX: i64 = 200;

/// Maximum size of a change, in bytes. A larger deletion resets the list.
const CHANGE_BYTES_MAX: usize = 256 * 1024;

/// Timeout for finding a minimal diff. After that, the remaining text counts as replaced.
const DIFF_DEADLINE: Duration = Duration::from_millis(500);

/// Maximum combined input size for a word diff, in bytes. Diffing needs several times that much memory.
pub(super) const DIFF_BYTES_MAX: usize = 8 * 1024 * 1024;

/// The diff between a snapshot and its predecessor.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotDiff {
    /// When the older snapshot was replaced, in Unix milliseconds.
    pub at_ms: u64,
    /// True if the change came from `SET` rather than typing.
    pub is_set: bool,
    /// Length of the newer snapshot, in bytes.
    pub bytes: usize,
    /// The parts that differ, in order.
    pub hunks: Vec<Hunk>,
    /// The revision of the older snapshot, if it is known and differs from that of the newer one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old_revision: Option<u64>,
}

/// A span of text that replaces a span of the older text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hunk {
    /// Byte offset in the newer text.
    pub at: usize,
    /// Length in the newer text, in bytes.
    pub inserted: usize,
    /// The replaced text.
    pub deleted: String,
}

impl SnapshotDiff {
    /// Creates the diff for a change made by typing in an editor.
    pub fn from_typing(before: &str, after: &str, at_ms: u64) -> SnapshotDiff {
        SnapshotDiff {
            at_ms,
            is_set: false,
            bytes: after.len(),
            hunks: hunks(before, after),
            old_revision: None,
        }
    }

    /// Reconstructs the older text. Returns `None` if the diff does not lead to `newer`.
    pub fn older_text(&self, newer: &str) -> Option<String> {
        if newer.len() != self.bytes {
            return None;
        }
        let mut older = String::with_capacity(newer.len());
        let mut at = 0;
        for hunk in &self.hunks {
            older.extend([newer.get(at..hunk.at)?, &hunk.deleted]);
            at = hunk.at.checked_add(hunk.inserted)?;
        }
        Some(older + newer.get(at..)?)
    }

    /// Builds the commands that add the change to the list.
    pub fn commands(&self, id: &DocumentId) -> Vec<Command> {
        if self.hunks.is_empty() && self.old_revision.is_none() {
            return Vec::new();
        }
        let key = id.changes_key();
        match serde_json::to_vec(self) {
            Ok(json) if json.len() <= CHANGE_BYTES_MAX => vec![
                Command::new("LPUSH").key(&key).arg(json),
                Command::new("LTRIM").key(&key).int(0).int(CHANGES_MAX - 1),
                Command::new("PEXPIRE").key(&key).arg(KEPT.as_millis().to_string()),
            ],
            _ => vec![clear(id)],
        }
    }
}

/// Builds the command that reads the list. [`parse`] parses its reply.
pub fn read(id: &DocumentId) -> Command {
    Command::new("LRANGE").key(id.changes_key()).int(0).int(CHANGES_MAX - 1)
}

/// Returns the changes in a reply to [`read`], up to the first invalid entry.
pub fn parse(reply: &Value) -> Vec<SnapshotDiff> {
    let entries = reply.elements().unwrap_or_default().iter();
    entries.map_while(|entry| serde_json::from_slice(entry.as_bytes()?).ok()).collect()
}

/// Builds the command that clears the list. Used when the previous snapshot is unknown.
pub fn clear(id: &DocumentId) -> Command {
    Command::new("DEL").key(id.changes_key())
}

/// Applies hunks so that a document contains `text`, keeping its formatting and embeds. Returns the update,
/// if anything changed.
pub(crate) fn apply(
    document: &mut TextDocument,
    text: &str,
    hunks: &[Hunk],
) -> Result<Option<Vec<u8>>, RichTextError> {
    let current = document.text_without_embeds();
    let mut splices = Vec::new();
    let mut inserted_bytes = 0;
    let mut deleted_bytes = 0;
    for hunk in hunks {
        let start = current.byte_to_scalar(hunk.at + deleted_bytes - inserted_bytes);
        let inserted = text.get(hunk.at..hunk.at + hunk.inserted).ok_or(EnginePanic)?;
        splices.push((start..start + hunk.deleted.chars().count(), inserted));
        inserted_bytes += hunk.inserted;
        deleted_bytes += hunk.deleted.len();
    }
    document.replace_text(&splices)
}

/// Diffs two strings by word. Within a changed word, a hunk covers only the differing characters.
pub(crate) fn hunks(before: &str, after: &str) -> Vec<Hunk> {
    hunks_until(before, after, diff_deadline())
}

pub(super) fn diff_deadline() -> Instant {
    Instant::now() + DIFF_DEADLINE
}

pub(super) fn hunks_until(before: &str, after: &str, deadline: Instant) -> Vec<Hunk> {
    // Trim only whole words. Otherwise, inserting "tall " before "team" would be diffed as inserting "all t"
    // inside "team".
    let (head, tail) = common_affixes(before, after);
    let head = before[..head].trim_end_matches(|letter: char| !letter.is_whitespace()).len();
    let tail = before[before.len() - tail..].trim_start_matches(|letter: char| !letter.is_whitespace()).len();
    let mut old = &before[head..before.len() - tail];
    let mut new = &after[head..after.len() - tail];
    if old.is_empty() || old.len() + new.len() > DIFF_BYTES_MAX {
        return replacement_hunk(head, old, new).into_iter().collect();
    }

    let old_words = words(old);
    let new_words = words(new);
    let bytes = |words: &[&str]| words.iter().map(|word| word.len()).sum();
    let mut at = head;
    let mut found = Vec::new();
    for operation in diff(&old_words, &new_words, deadline) {
        let old_bytes = bytes(old_words.get(operation.old_range()).unwrap_or_default());
        let new_bytes = bytes(new_words.get(operation.new_range()).unwrap_or_default());
        let (removed, old_rest) = old.split_at(old_bytes);
        let (added, new_rest) = new.split_at(new_bytes);
        if operation.tag() != DiffTag::Equal {
            found.extend(replacement_hunk(at, removed, added));
        }
        at += added.len();
        old = old_rest;
        new = new_rest;
    }
    found
}

/// Splits text into words and whitespace runs.
fn words(mut text: &str) -> Vec<&str> {
    let mut words = Vec::new();
    while !text.is_empty() {
        let is_space = text.starts_with(char::is_whitespace);
        let end = text.find(|c: char| c.is_whitespace() != is_space).unwrap_or(text.len());
        words.push(&text[..end]);
        text = &text[end..];
    }
    words
}

/// Calls Myers' algorithm directly. Going through `TextDiff` instantiated the algorithm 62 times, which
/// accounted for 9% of this crate's code size.
pub(super) fn diff(old: &[&str], new: &[&str], deadline: Instant) -> Vec<DiffOp> {
    let mut hook = Compact::new(Replace::new(Capture::new()), old, new);
    let deadline = real_deadline(deadline.saturating_duration_since(Instant::now()));
    let Ok(()) = myers::diff_deadline(&mut hook, old, 0..old.len(), new, 0..new.len(), Some(deadline));
    hook.into_inner().into_inner().into_ops()
}

/// Returns the hunk for a replacement, excluding the common prefix and suffix.
fn replacement_hunk(at: usize, removed: &str, added: &str) -> Option<Hunk> {
    if removed == added {
        return None;
    }
    let (head, tail) = common_affixes(removed, added);
    let deleted = removed[head..removed.len() - tail].to_owned();
    Some(Hunk { at: at + head, inserted: added.len() - head - tail, deleted })
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn parts<'a>(before: &str, after: &'a str) -> Vec<(String, &'a str)> {
        let part = |hunk: Hunk| (hunk.deleted, &after[hunk.at..hunk.at + hunk.inserted]);
        hunks(before, after).into_iter().map(part).collect()
    }

    #[test]
    fn diff_respects_word_boundaries_for_insertions() {
        let found = parts("The red house 🙂 is old.", "The read house 🙂 is very old.");
        assert_eq!(found, [(String::new(), "a"), (String::new(), " very")]);
        assert_eq!(parts("the team", "the tall team"), [(String::new(), "tall ")]);
    }

    #[test]
    fn very_long_text_is_diffed_as_one_hunk() {
        let middle = "é ".repeat(DIFF_BYTES_MAX / 6);
        let found = hunks(&format!("same ä {middle}c 🙂"), &format!("same ö {middle}d 🙂"));
        assert_eq!((found.len(), found[0].at, found[0].inserted), (1, 5, middle.len() + 4));
    }

    proptest! {
        #[test]
        fn previous_text_can_be_reconstructed_from_hunks(before in "[abéè 🙂\n]{0,30}", after in "[abéè 🙂\n]{0,30}") {
            let mut text = after.clone();
            for hunk in hunks(&before, &after).iter().rev() {
                text.replace_range(hunk.at..hunk.at + hunk.inserted, &hunk.deleted);
            }
            prop_assert_eq!(text, before);
        }
    }
}
