//! Text document commands. Positions are zero-based Unicode character offsets.

use rustidocs_document::TextDocument;
use rustidocs_document::rich::RichTextNode;
use rustidocs_document::text::normalize_newlines;
use rustidocs_sheet::EditError;
use serde::{Deserialize, Serialize};
use shared::limits::{LONG_MESSAGE_BYTES_MAX, TEXT_MATCHES_MAX};

use crate::outcome::CommandRejection;

/// A request to edit a text document. Search text must occur exactly once, unless `all` is true.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(tag = "do", rename_all = "snake_case")]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum TextCommand {
    /// Inserts text at a position (`at`), or next to a search match (`before` or `after`).
    Insert {
        text: String,
        at: Option<usize>,
        before: Option<String>,
        after: Option<String>,
        #[serde(default)]
        all: bool,
    },
    /// Appends text.
    Append { text: String },
    /// Appends a block, or the blocks of a `doc`, to a rich text document. The content is ProseMirror JSON.
    AppendRich { content: RichTextNode },
    /// Deletes text.
    Delete {
        #[serde(flatten)]
        part: TextTarget,
    },
    /// Replaces the target with the text in `with`.
    Replace {
        #[serde(flatten)]
        part: TextTarget,
        with: String,
    },
}

/// The text to edit: either `at` and `length`, or `find`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct TextTarget {
    /// Start position.
    pub at: Option<usize>,
    /// Length in characters.
    pub length: Option<usize>,
    /// Text to search for.
    pub find: Option<String>,
    /// True to target every match.
    #[serde(default)]
    pub all: bool,
}

/// The result of a text command.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TextOutcome {
    /// The updates to publish, in order.
    pub updates: Vec<Vec<u8>>,
    /// Number of locations the command matched.
    pub places: usize,
}

/// Executes a command. The caller must have checked the user's permissions.
///
/// # Errors
///
/// Fails if the command does not apply to this kind of document, the target is missing or ambiguous, or the
/// result would be too long. The document is left unchanged.
pub fn apply_to_text(
    document: &mut TextDocument,
    command: TextCommand,
) -> Result<TextOutcome, CommandRejection> {
    if !matches!(command, TextCommand::AppendRich { .. }) {
        check_plain_text(document)?;
    }
    let end = document.visible().len();
    let (places, text) = match command {
        TextCommand::AppendRich { content } => {
            return Ok(TextOutcome {
                updates: document.append_rich(&content)?.into_iter().collect(),
                places: 1,
            });
        }
        TextCommand::Append { text } => (vec![(end, 0)], text),
        TextCommand::Insert { text, at, before, after, all } => match (at, before, after) {
            (Some(at), None, None) => (vec![(at, 0)], text),
            (None, Some(next), None) => {
                (find(document, &next, all)?.iter().map(|(at, _)| (*at, 0)).collect(), text)
            }
            (None, None, Some(last)) => {
                (find(document, &last, all)?.iter().map(|(at, length)| (at + length, 0)).collect(), text)
            }
            _ => return Err(CommandRejection::NoPlace("at, before or after")),
        },
        TextCommand::Delete { part } => (part.resolve(document)?, String::new()),
        TextCommand::Replace { part, with } => (part.resolve(document)?, with),
    };
    if places.iter().any(|(at, length)| at.saturating_add(*length) > end) {
        return Err(CommandRejection::BeyondText(end));
    }
    if places.len().saturating_mul(text.len()) > LONG_MESSAGE_BYTES_MAX {
        return Err(EditError::TooLarge.into());
    }
    let mut outcome = TextOutcome { updates: Vec::new(), places: places.len() };
    // Work backward so that earlier positions stay valid.
    for (at, length) in places.into_iter().rev() {
        outcome.updates.extend(document.splice(at, length, &text, 0).map_err(EditError::from)?);
    }
    Ok(outcome)
}

/// Checks that a document accepts plain text edits.
///
/// # Errors
///
/// Fails if the document belongs to a rich-text editor or another application, or if it is broken.
pub fn check_plain_text(document: &TextDocument) -> Result<(), CommandRejection> {
    match document.text_outside_content().map_err(EditError::from)? {
        Some(_) => Err(CommandRejection::NotPlainText),
        None => Ok(()),
    }
}

impl TextTarget {
    fn resolve(self, document: &TextDocument) -> Result<Vec<(usize, usize)>, CommandRejection> {
        match (self.at, self.length, self.find) {
            (Some(at), Some(length), None) => Ok(vec![(at, length)]),
            (None, None, Some(text)) => find(document, &text, self.all),
            _ => Err(CommandRejection::NoPlace("at and length, or find")),
        }
    }
}

/// Returns the position and length of each match.
///
/// # Errors
///
/// Fails if the search text is empty or not found, or if it occurs more than once and `all` is false.
pub fn find(
    document: &TextDocument,
    wanted: &str,
    all: bool,
) -> Result<Vec<(usize, usize)>, CommandRejection> {
    let (text, wanted) = (document.visible().to_string(), normalize_newlines(wanted));
    if wanted.is_empty() {
        return Err(CommandRejection::NoPlace("the search text is empty"));
    }
    match text.matches(&*wanted).count() {
        0 => return Err(CommandRejection::NotFound),
        count @ 2.. if !all => return Err(CommandRejection::Ambiguous(count)),
        count if count > TEXT_MATCHES_MAX => return Err(EditError::TooLarge.into()),
        _ => {}
    }
    let (length, mut byte, mut at) = (wanted.chars().count(), 0, 0);
    let place = |(found, _)| {
        at += text[byte..found].chars().count();
        byte = found;
        (at, length)
    };
    Ok(text.match_indices(&*wanted).map(place).collect())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn edit_position_can_be_a_character_offset_or_a_unique_text_match() {
        for (command, due) in [
            (json!({"do": "append", "text": "!\r\n"}), Ok("😀 té, té!\n")),
            (json!({"do": "insert", "at": 1, "text": "x"}), Ok("😀x té, té")),
            (json!({"do": "insert", "before": ",", "text": "s"}), Ok("😀 tés, té")),
            (json!({"do": "insert", "after": "té", "text": "s", "all": true}), Ok("😀 tés, tés")),
            (json!({"do": "delete", "at": 4, "length": 4}), Ok("😀 té")),
            (json!({"do": "replace", "find": "té", "with": "milk", "all": true}), Ok("😀 milk, milk")),
            (json!({"do": "replace", "find": "té", "with": "milk"}), Err("ambiguous")),
            (json!({"do": "delete", "find": "tea"}), Err("not_found")),
            (json!({"do": "delete", "at": 4, "length": 5}), Err("beyond")),
            (json!({"do": "delete", "at": 4}), Err("no_place")),
            (json!({"do": "insert", "text": "x"}), Err("no_place")),
        ] {
            let mut document = TextDocument::new(7).unwrap();
            document.splice(0, 0, "😀 té, té", 0).unwrap();
            let outcome = apply_to_text(&mut document, serde_json::from_value(command.clone()).unwrap());
            assert_eq!(outcome.map(drop).map_err(|refusal| refusal.code()), due.map(drop), "{command}");
            assert_eq!(document.visible().to_string(), due.unwrap_or("😀 té, té"), "{command}");
        }
    }
}
