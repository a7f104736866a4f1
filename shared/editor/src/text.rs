//! Commands for texts. Positions count Unicode characters, from 0.

use rustidocs_document::TextDocument;
use rustidocs_document::rich::Node;
use rustidocs_document::text::with_lf;
use rustidocs_sheet::EditError;
use serde::{Deserialize, Serialize};
use shared::limits::{LONG_MESSAGE_BYTES_MAX, TEXT_MATCHES_MAX};

use crate::outcome::Refusal;

/// One request to change a text. A searched text must be there exactly once, unless `all` is true.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
#[serde(tag = "do", rename_all = "snake_case")]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum TextCommand {
    /// Inserts a text `at` a position, or `before` or `after` a searched text.
    Insert {
        text: String,
        at: Option<usize>,
        before: Option<String>,
        after: Option<String>,
        #[serde(default)]
        all: bool,
    },
    /// Adds a text at the end.
    Append { text: String },
    /// Adds a block, or the blocks of a `doc`, at the end of a rich text. They are ProseMirror JSON.
    AppendRich { content: Node },
    /// Deletes a part.
    Delete {
        #[serde(flatten)]
        part: TextPart,
    },
    /// Replaces a part `with` another text.
    Replace {
        #[serde(flatten)]
        part: TextPart,
        with: String,
    },
}

/// A part of a text: `at` and `length`, or `find`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct TextPart {
    /// Its position.
    pub at: Option<usize>,
    /// Its number of characters.
    pub length: Option<usize>,
    /// Its text.
    pub find: Option<String>,
    /// True for every place with that text.
    #[serde(default)]
    pub all: bool,
}

/// The result of a command for a text.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TextOutcome {
    /// The updates to publish, in order.
    pub updates: Vec<Vec<u8>>,
    /// Number of places that the command meant.
    pub places: usize,
}

/// Carries out a command. The caller has checked the user's right.
///
/// # Errors
///
/// The command is for another kind of text, the place is not there or not clear, or the result would be too
/// long. Then nothing was changed.
pub fn apply_to_text(document: &mut TextDocument, command: TextCommand) -> Result<TextOutcome, Refusal> {
    if !matches!(command, TextCommand::AppendRich { .. }) {
        check_plain(document)?;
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
            _ => return Err(Refusal::NoPlace("at, before or after")),
        },
        TextCommand::Delete { part } => (part.places(document)?, String::new()),
        TextCommand::Replace { part, with } => (part.places(document)?, with),
    };
    if places.iter().any(|(at, length)| at.saturating_add(*length) > end) {
        return Err(Refusal::BeyondText(end));
    }
    if places.len().saturating_mul(text.len()) > LONG_MESSAGE_BYTES_MAX {
        return Err(EditError::TooLarge.into());
    }
    let mut outcome = TextOutcome { updates: Vec::new(), places: places.len() };
    // From the end, so that the other positions stay right.
    for (at, length) in places.into_iter().rev() {
        outcome.updates.extend(document.splice(at, length, &text, 0).map_err(EditError::from)?);
    }
    Ok(outcome)
}

/// Checks that letters can be written into a text.
///
/// # Errors
///
/// The text belongs to a rich-text editor or another program, or is broken.
pub fn check_plain(document: &TextDocument) -> Result<(), Refusal> {
    match document.elsewhere().map_err(EditError::from)? {
        Some(_) => Err(Refusal::NotPlainText),
        None => Ok(()),
    }
}

impl TextPart {
    fn places(self, document: &TextDocument) -> Result<Vec<(usize, usize)>, Refusal> {
        match (self.at, self.length, self.find) {
            (Some(at), Some(length), None) => Ok(vec![(at, length)]),
            (None, None, Some(text)) => find(document, &text, self.all),
            _ => Err(Refusal::NoPlace("at and length, or find")),
        }
    }
}

/// Returns the position and the length of each place with a text.
///
/// # Errors
///
/// The text is empty or not there, or it is there several times and `all` is false.
pub fn find(document: &TextDocument, wanted: &str, all: bool) -> Result<Vec<(usize, usize)>, Refusal> {
    let (text, wanted) = (document.visible().to_string(), with_lf(wanted));
    if wanted.is_empty() {
        return Err(Refusal::NoPlace("the searched text is empty"));
    }
    match text.matches(&*wanted).count() {
        0 => return Err(Refusal::NotFound),
        count @ 2.. if !all => return Err(Refusal::Ambiguous(count)),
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
    fn a_place_is_a_position_in_characters_or_a_text_that_is_there_once() {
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
