//! Edits as their writers mean them, and their forms as commands and as a whole text.

use rustidocs_runtime::time::Instant;
use serde_json::{Value, json};

/// A text that a client has read, and its revision.
#[derive(Debug, Clone, Default)]
pub(super) struct Base {
    pub(super) text: String,
    pub(super) revision: String,
    /// The start of the read, or `None` if the text was built from events.
    pub(super) read_at: Option<Instant>,
}

/// What a writer means. No word is a part of another.
#[derive(Debug, Clone)]
pub(super) enum Change {
    /// Appends a line with this word.
    Append(String),
    /// Appends a line with this word, in a request whose second command fails.
    AppendAndFail(String),
    Replace {
        old: String,
        new: String,
    },
    Insert {
        before: String,
        new: String,
    },
    Delete(String),
    /// Upserts the record with this key in the spreadsheet.
    Upsert(String),
}

/// How the commands of an edit locate their word.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Locate {
    /// By searching, without a base.
    Find,
    FindInBase,
    OffsetInBase,
}

#[derive(Debug, Clone)]
pub(super) struct Edit {
    pub(super) change: Change,
    pub(super) locate: Locate,
    pub(super) base: Base,
    pub(super) id: Option<String>,
    pub(super) idempotency_key: Option<String>,
}

impl Change {
    /// Returns the word that the change adds.
    pub(super) fn added_word(&self) -> Option<&str> {
        match self {
            Change::Append(word) | Change::AppendAndFail(word) | Change::Upsert(word) => Some(word),
            Change::Replace { new, .. } | Change::Insert { new, .. } => Some(new),
            Change::Delete(_) => None,
        }
    }

    /// Returns the text with the change applied.
    pub(super) fn apply_to(&self, text: &str) -> String {
        match self {
            Change::Append(word) => format!("{text}{word}\n"),
            Change::Replace { old, new } => text.replacen(old, new, 1),
            Change::Insert { before, new } => text.replacen(before, &format!("{new} {before}"), 1),
            Change::Delete(old) => text.replacen(&format!("{old} "), "", 1),
            Change::AppendAndFail(_) | Change::Upsert(_) => panic!("{self:?} needs commands"),
        }
    }
}

impl Edit {
    /// Returns the envelope, without the `id`.
    pub(super) fn envelope(&self) -> Value {
        let mut envelope = json!({ "commands": self.commands() });
        if self.locate != Locate::Find {
            envelope["base"] = json!(self.base.revision);
        }
        if let Some(key) = &self.idempotency_key {
            envelope["idempotency_key"] = json!(key);
        }
        envelope
    }

    /// Returns the envelope with the `id`, as sent on a WebSocket or by a Redis client.
    pub(super) fn message(&self) -> Value {
        let mut message = self.envelope();
        if let Some(id) = &self.id {
            message["id"] = json!(id);
        }
        message
    }

    fn commands(&self) -> Value {
        let append = |word: &str| json!({ "do": "append", "text": format!("{word}\n") });
        let offset = |word: &str| offset_of(&self.base.text, word).expect("the base should have the word");
        let by_offset = self.locate == Locate::OffsetInBase;

        match &self.change {
            Change::Append(word) => json!([append(word)]),
            Change::AppendAndFail(word) => json!([append(word), { "do": "delete", "find": "missing" }]),
            Change::Replace { old, new } if by_offset => {
                json!([{ "do": "replace", "at": offset(old), "length": old.len(), "with": new }])
            }
            Change::Replace { old, new } => json!([{ "do": "replace", "find": old, "with": new }]),
            Change::Insert { before, new } => {
                json!([{ "do": "insert", "at": offset(before), "text": format!("{new} ") }])
            }
            Change::Delete(old) => json!([{ "do": "delete", "at": offset(old), "length": old.len() + 1 }]),
            Change::Upsert(key) => {
                let records = json!([{ "fields": { "item": key, "count": 1 } }]);
                json!([{ "do": "upsert_records", "table": "Sheet1", "key": ["item"], "records": records }])
            }
        }
    }
}

/// Returns the offset of a word in Unicode characters.
pub(super) fn offset_of(text: &str, word: &str) -> Option<usize> {
    text.find(word).map(|bytes| text[..bytes].chars().count())
}
