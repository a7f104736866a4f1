//! The differences between the last snapshots of a text: the list `doc:{ID}:changes`, the newest first. They
//! lead back from the current snapshot to the one that a script has read.

use rustidocs_runtime::client::Command;
use rustidocs_runtime::time::Duration;
use serde::{Deserialize, Serialize};
use shared::names::DocumentId;
use shared::resp::Value;
use similar::algorithms::{Capture, Compact, Replace, myers};
use similar::{DiffOp, DiffTag};

/// Time for which a change is kept.
pub const KEPT: Duration = Duration::from_secs(10 * 60);

/// Most changes in the list. Somebody who types for [`KEPT`] makes as many.
const CHANGES_MAX: i64 = 200;

/// Longest change in the list, bytes. After a larger deletion the list begins anew.
const CHANGE_BYTES_MAX: usize = 256 * 1024;

/// Time limit for finding the smallest difference between two texts. After it, the remaining text counts as
/// replaced.
const DIFF_DEADLINE: Duration = Duration::from_millis(500);

/// Maximum length of two texts together that are compared word by word, bytes. A comparison needs several
/// times their memory.
const DIFF_BYTES_MAX: usize = 8 * 1024 * 1024;

/// The difference between a snapshot and the one before it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Change {
    /// Time at which the older snapshot was replaced, Unix milliseconds.
    pub at_ms: u64,
    /// True if the change came by `SET`. Otherwise people have typed it.
    pub is_set: bool,
    /// Length of the newer snapshot, bytes.
    pub bytes: usize,
    /// The parts that differ, in order.
    pub hunks: Vec<Hunk>,
}

/// A part of a text that replaces a part of an older one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hunk {
    /// Position in the newer text, bytes.
    pub at: usize,
    /// Length in the newer text, bytes.
    pub inserted: usize,
    /// The part of the older text.
    pub deleted: String,
}

impl Change {
    /// Makes the change by which people have turned one text into another.
    pub fn typed(before: &str, after: &str, at_ms: u64) -> Change {
        Change { at_ms, is_set: false, bytes: after.len(), hunks: hunks(before, after) }
    }

    /// Makes the commands that add the change to the list.
    pub fn commands(&self, id: &DocumentId) -> Vec<Command> {
        if self.hunks.is_empty() {
            return Vec::new();
        }
        let key = id.changes_key();
        match serde_json::to_vec(self) {
            Ok(json) if json.len() <= CHANGE_BYTES_MAX => vec![
                Command::new("LPUSH").key(&key).arg(json),
                Command::new("LTRIM").key(&key).int(0).int(CHANGES_MAX - 1),
                Command::new("PEXPIRE").key(&key).arg(KEPT.as_millis().to_string()),
            ],
            _ => vec![forget(id)],
        }
    }
}

/// Makes the command that reads the list. [`parse`] reads its reply.
pub fn read(id: &DocumentId) -> Command {
    Command::new("LRANGE").key(id.changes_key()).int(0).int(CHANGES_MAX - 1)
}

/// Returns the changes in a reply to [`read`], up to the first entry that is none.
pub fn parse(reply: &Value) -> Vec<Change> {
    let entries = reply.elements().unwrap_or_default().iter();
    entries.map_while(|entry| serde_json::from_slice(entry.as_bytes()?).ok()).collect()
}

/// Makes the command that empties the list, for a snapshot whose predecessor is not known.
pub fn forget(id: &DocumentId) -> Command {
    Command::new("DEL").key(id.changes_key())
}

/// Compares two texts word by word. Of a changed word, only the letters that differ are in a hunk.
pub fn hunks(before: &str, after: &str) -> Vec<Hunk> {
    // Only whole words are cut off. Otherwise "tall " before "team" would be "all t" inside it.
    let (head, tail) = common_ends(before, after);
    let head = before[..head].trim_end_matches(|letter: char| !letter.is_whitespace()).len();
    let tail = before[before.len() - tail..].trim_start_matches(|letter: char| !letter.is_whitespace()).len();
    let (mut old, mut new) = (&before[head..before.len() - tail], &after[head..after.len() - tail]);
    if old.len() + new.len() > DIFF_BYTES_MAX {
        return replaced(head, old, new).into_iter().collect();
    }
    let (old_words, new_words) = (words(old), words(new));
    let (mut at, mut found) = (head, Vec::new());
    for operation in diff(&old_words, &new_words) {
        let bytes = |words: &[&str]| words.iter().map(|word| word.len()).sum();
        let (gone, came);
        (gone, old) = old.split_at(bytes(old_words.get(operation.old_range()).unwrap_or_default()));
        (came, new) = new.split_at(bytes(new_words.get(operation.new_range()).unwrap_or_default()));
        if operation.tag() != DiffTag::Equal {
            found.extend(replaced(at, gone, came));
        }
        at += came.len();
    }
    found
}

/// Splits a text into words and the runs of whitespace between them.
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

/// Calls Myers' algorithm directly. `TextDiff` would instantiate it 62 times, which was 9 % of this crate's
/// code.
fn diff(old: &[&str], new: &[&str]) -> Vec<DiffOp> {
    let mut hook = Compact::new(Replace::new(Capture::new()), old, new);
    let deadline = Some(rustidocs_runtime::time::real_deadline(DIFF_DEADLINE));
    let Ok(()) = myers::diff_deadline(&mut hook, old, 0..old.len(), new, 0..new.len(), deadline);
    hook.into_inner().into_inner().into_ops()
}

/// Returns the hunk for one text that replaces another, without their common start and end.
fn replaced(at: usize, gone: &str, came: &str) -> Option<Hunk> {
    let (head, tail) = common_ends(gone, came);
    let deleted = gone[head..gone.len() - tail].to_owned();
    (gone != came).then(|| Hunk { at: at + head, inserted: came.len() - head - tail, deleted })
}

/// Returns the lengths of the common start and of the common end of two texts, bytes. They do not overlap.
fn common_ends(one: &str, other: &str) -> (usize, usize) {
    let head = one.floor_char_boundary(one.bytes().zip(other.bytes()).take_while(|(a, b)| a == b).count());
    let (one, other) = (&one[head..], &other[head..]);
    let tail = one.bytes().rev().zip(other.bytes().rev()).take_while(|(a, b)| a == b).count();
    (head, one.len() - one.ceil_char_boundary(one.len() - tail))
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
    fn new_words_are_whole_and_of_a_changed_word_only_the_letters_that_differ_are_replaced() {
        let found = parts("The red house 🙂 is old.", "The read house 🙂 is very old.");
        assert_eq!(found, [(String::new(), "a"), (String::new(), " very")]);
        assert_eq!(parts("the team", "the tall team"), [(String::new(), "tall ")]);
    }

    #[test]
    fn of_a_very_long_text_the_middle_that_differs_is_replaced_at_once() {
        let middle = "é ".repeat(DIFF_BYTES_MAX / 6);
        let found = hunks(&format!("same ä {middle}c 🙂"), &format!("same ö {middle}d 🙂"));
        assert_eq!((found.len(), found[0].at, found[0].inserted), (1, 5, middle.len() + 4));
    }

    proptest! {
        #[test]
        fn hunks_lead_back(before in "[abéè 🙂\n]{0,30}", after in "[abéè 🙂\n]{0,30}") {
            let mut text = after.clone();
            for hunk in hunks(&before, &after).iter().rev() {
                text.replace_range(hunk.at..hunk.at + hunk.inserted, &hunk.deleted);
            }
            prop_assert_eq!(text, before);
        }
    }
}
