//! Text document commands. Positions are zero-based Unicode character offsets, and do not count embeds.

use std::ops::Range;

use rustidocs_document::TextDocument;
use rustidocs_document::data::PatchError;
use rustidocs_document::rich::{
    Placement, RichFormat, RichTextError, RichTextNode, RichTextView, RootChoice, RowPlacement,
};
use rustidocs_document::text::conflicts::ResolveError;
use rustidocs_document::text::{EMBED, VisibleText, normalize_newlines, words};
use rustidocs_sheet::EditError;
use serde::{Deserialize, Serialize};
use serde_json::Value;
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
    /// Appends text. In rich text, it is read as Markdown.
    Append { text: String },
    /// Adds blocks to rich text: at the end, or after the block that contains the text `after`.
    AppendRich {
        #[serde(flatten)]
        blocks: RichContent,
        #[serde(flatten)]
        target: RootChoice,
        after: Option<String>,
    },
    /// Replaces the rich text block that contains the text `find`. A single paragraph keeps the block's type
    /// and attributes, and empty content deletes the block.
    ReplaceBlock {
        find: String,
        #[serde(flatten)]
        blocks: RichContent,
    },
    /// Inserts a row into a rich text table, next to the row that contains the text `before` or `after`.
    /// `cells` has inline Markdown for each column.
    InsertRow { cells: Vec<String>, before: Option<String>, after: Option<String> },
    /// Changes a Yjs application's maps and arrays with a JSON Patch (RFC 6902). Paths start with the name of
    /// a root.
    Patch {
        #[schema(value_type = Vec<Object>)]
        patch: Vec<Value>,
    },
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
    /// Resolves a conflict by keeping its version 0 or 1. Without `keep`, the text stays as it is.
    ResolveConflict { conflict: String, keep: Option<usize> },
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

/// Rich text in exactly one of three formats.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize, utoipa::ToSchema)]
pub struct RichContent {
    /// ProseMirror JSON: a `doc` or one block.
    content: Option<RichTextNode>,
    /// GitHub Flavored Markdown.
    markdown: Option<String>,
    /// An HTML fragment.
    html: Option<String>,
}

/// The result of a text command.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TextOutcome {
    /// The updates to publish, in order.
    pub updates: Vec<Vec<u8>>,
    /// Number of locations the command matched, or of operations in a patch.
    pub places: usize,
    /// The changes to plain text, in order. `None` if the command has changed other content.
    pub splices: Option<Vec<Splice>>,
}

/// One change to plain text.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Splice {
    /// The replaced characters, as offsets before the command.
    pub range: Range<usize>,
    /// The number of inserted characters.
    pub inserted: usize,
}

impl TextCommand {
    /// Returns the plain text that the command inserts, before its line endings are normalized.
    pub fn inserted_text(&self) -> &str {
        match self {
            TextCommand::Insert { text, .. } | TextCommand::Append { text } => text,
            TextCommand::Replace { with, .. } => with,
            _ => "",
        }
    }

    /// Returns the offset and the length of the target, if the command has an offset.
    pub fn offset_mut(&mut self) -> Option<(&mut usize, usize)> {
        match self {
            TextCommand::Insert { at, .. } => Some((at.as_mut()?, 0)),
            TextCommand::Delete { part } | TextCommand::Replace { part, .. } => {
                Some((part.at.as_mut()?, part.length?))
            }
            _ => None,
        }
    }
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
    // Only commands that search need the view.
    let needs_no_view =
        matches!(command, TextCommand::AppendRich { after: None, .. } | TextCommand::Patch { .. });
    let view = if needs_no_view { None } else { rich_view(document)? };
    let text = view.as_ref().map_or_else(|| document.text_without_embeds(), |view| view.text().clone());
    let (end, search) = (text.len(), |wanted: &str, all| find(&text, wanted, all));
    let at_offset = |at: usize, length| match at.saturating_add(length) {
        _ if view.is_some() => Err(CommandRejection::NoPlace("rich text has no offsets, so search for text")),
        stop if stop > end => Err(CommandRejection::BeyondText(end)),
        stop => Ok(Vec::from_iter(Some(at..stop))),
    };
    let resolve = |part: TextTarget| match (part.at, part.length, part.find) {
        (Some(at), Some(length), None) => at_offset(at, length),
        (None, None, Some(text)) => search(&text, part.all),
        _ => Err(CommandRejection::NoPlace("at and length, or find")),
    };
    let block = |wanted: &str| match view {
        Some(_) => Ok(search(wanted, false)?.remove(0)),
        None => Err(CommandRejection::NoPlace("plain text has no blocks, so use `insert` or `replace`")),
    };
    let mut write = |target, placement, (content, format)| {
        let updates = Vec::from_iter(document.write_rich(&target, placement, &content, format)?);
        Ok(TextOutcome { updates, places: 1, splices: None })
    };
    let (places, text) = match command {
        TextCommand::AppendRich { blocks, target, after } => {
            let placement = after.as_deref().map(block).transpose()?.map_or(Placement::End, Placement::After);
            return write(target, placement, blocks.parse()?);
        }
        TextCommand::ReplaceBlock { find, blocks } => {
            return write(RootChoice::default(), Placement::Instead(block(&find)?), blocks.parse()?);
        }
        TextCommand::Append { text } if view.is_some() => {
            let content = RichTextNode::from_markdown(&text)?;
            return write(RootChoice::default(), Placement::End, (content, RichFormat::Markdown));
        }
        TextCommand::InsertRow { cells, before, after } => {
            let placement = match (before, after) {
                (Some(next), None) => RowPlacement::Before(block(&next)?),
                (None, Some(previous)) => RowPlacement::After(block(&previous)?),
                _ => return Err(CommandRejection::NoPlace("before or after")),
            };
            let updates = Vec::from_iter(document.insert_table_row(&placement, &cells)?);
            return Ok(TextOutcome { updates, places: 1, splices: None });
        }
        TextCommand::Patch { patch } => {
            let updates = Vec::from_iter(document.patch(&patch).map_err(patch_rejection)?);
            return Ok(TextOutcome { updates, places: patch.len(), splices: None });
        }
        TextCommand::ResolveConflict { conflict, keep } => {
            return resolve_conflict(document, &conflict, keep);
        }
        TextCommand::Append { text } => (at_offset(end, 0)?, text),
        // In rich text, the match is included so that it lends its formatting to the new text.
        TextCommand::Insert { text, at, before, after, all } => match (at, before, after) {
            (Some(at), None, None) => (at_offset(at, 0)?, text),
            (None, Some(next), None) if view.is_some() => (search(&next, all)?, text + &next),
            (None, None, Some(last)) if view.is_some() => (search(&last, all)?, last + &text),
            (None, Some(next), None) => {
                (search(&next, all)?.iter().map(|it| it.start..it.start).collect(), text)
            }
            (None, None, Some(last)) => (search(&last, all)?.iter().map(|it| it.end..it.end).collect(), text),
            _ => return Err(CommandRejection::NoPlace("at, before or after")),
        },
        TextCommand::Delete { part } => (resolve(part)?, String::new()),
        TextCommand::Replace { part, with } => (resolve(part)?, with),
    };
    replace_places(document, view.as_ref(), &places, &text)
}

fn resolve_conflict(
    document: &mut TextDocument,
    id: &str,
    keep: Option<usize>,
) -> Result<TextOutcome, CommandRejection> {
    let version = document.conflict_version(id, keep.unwrap_or_default());
    let mut replacements = match (version, keep) {
        (Err(ResolveError::Resolved), _) => return Err(EditError::NoConflict.into()),
        (_, None) => Vec::new(),
        (Err(ResolveError::NoVersion), _) => {
            return Err(CommandRejection::NoPlace("a version for which `can_keep` is true"));
        }
        (Ok(replacements), _) => replacements,
    };
    replacements.iter_mut().for_each(|(range, _)| *range = document.range_without_embeds(range));
    let splices = replacements
        .iter()
        .map(|(range, text)| Splice { range: range.clone(), inserted: text.chars().count() });
    let splices = Vec::from_iter(splices.rev());

    let ascending = Vec::from_iter(replacements.iter().rev().map(|(range, text)| (range.clone(), &text[..])));
    let mut updates = Vec::from_iter(document.replace_text(&ascending)?);
    updates.extend(document.dismiss_conflict(id).map_err(EditError::from)?);
    Ok(TextOutcome { updates, places: 1, splices: Some(splices) })
}

fn patch_rejection(PatchError { code, message, pointer }: PatchError) -> CommandRejection {
    CommandRejection::Record { code, message, pointer: format!("/patch{pointer}") }
}

/// Replaces the matches of a search in the [`rich_view`], or else in the visible text, whose embeds are kept.
/// Returns the updates.
///
/// # Errors
///
/// Fails if the result would be too long, or rich text cannot be changed in this way.
pub fn replace(
    document: &mut TextDocument,
    view: Option<&RichTextView>,
    places: &[Range<usize>],
    with: &str,
) -> Result<Vec<Vec<u8>>, CommandRejection> {
    if view.is_some() {
        return Ok(replace_places(document, view, places, with)?.updates);
    }
    let without_embeds: Vec<_> = places.iter().map(|place| document.range_without_embeds(place)).collect();
    let has_embeds = places.iter().zip(&without_embeds).any(|(place, letters)| place.len() > letters.len());
    let with = if has_embeds { with.replace(EMBED, "") } else { with.to_owned() };
    Ok(replace_places(document, None, &without_embeds, &with)?.updates)
}

/// Like [`replace`], but positions in plain text do not count embeds.
fn replace_places(
    document: &mut TextDocument,
    view: Option<&RichTextView>,
    places: &[Range<usize>],
    with: &str,
) -> Result<TextOutcome, CommandRejection> {
    EditError::check_limit(places.len().saturating_mul(with.len()), LONG_MESSAGE_BYTES_MAX)?;
    if let Some(view) = view {
        let updates = Vec::from_iter(document.replace_rich(view, places, with)?);
        return Ok(TextOutcome { updates, places: places.len(), splices: None });
    }
    // Words that only served as context keep their authors, comments and concurrent edits.
    let old = document.text_without_embeds().slice(places.first().cloned().unwrap_or_default());
    let with = normalize_newlines(with);
    let (old, new) = (words(&old), words(&with));
    let head = old.iter().zip(&new).take_while(|(one, other)| one == other).count();
    let tail = old[head..]
        .iter()
        .rev()
        .zip(new[head..].iter().rev())
        .take_while(|(one, other)| one == other)
        .count();
    let [skipped, deleted] =
        [&old[..head], &old[head..old.len() - tail]].map(|it| it.concat().chars().count());
    let with = new[head..new.len() - tail].concat();
    let inserted = with.chars().count();
    let splice = |place: &Range<usize>| {
        let start = place.start + skipped;
        Splice { range: start..start + deleted, inserted }
    };
    let splices = Vec::from_iter(places.iter().map(splice));

    let replacements = Vec::from_iter(splices.iter().map(|splice| (splice.range.clone(), &with[..])));
    let updates = Vec::from_iter(document.replace_text(&replacements)?);
    Ok(TextOutcome { updates, places: places.len(), splices: Some(splices) })
}

/// Returns the searchable text of a rich text document, or `None` for plain text.
///
/// # Errors
///
/// Fails if the document is neither, or cannot be read.
pub fn rich_view(document: &TextDocument) -> Result<Option<RichTextView>, CommandRejection> {
    check_plain_text(document)
        .map(|()| None)
        .or_else(|why| RichTextView::read(document.document())?.map(Some).ok_or(why))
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

impl RichContent {
    fn parse(self) -> Result<(RichTextNode, RichFormat), CommandRejection> {
        match (self.content, self.markdown, self.html) {
            (Some(node), None, None) => Ok((node, RichFormat::Json)),
            (None, Some(markdown), None) => {
                Ok((RichTextNode::from_markdown(&markdown)?, RichFormat::Markdown))
            }
            (None, None, Some(html)) => Ok((RichTextNode::from_html(&html)?, RichFormat::Html)),
            _ => {
                let reason = "Specify exactly one of `content`, `markdown` and `html`.".to_owned();
                Err(RichTextError::Invalid { pointer: String::new(), reason }.into())
            }
        }
    }
}

/// Returns the range of each match.
///
/// # Errors
///
/// Fails if the search text is empty or not found, or if it occurs more than once and `all` is false.
pub fn find(text: &VisibleText, wanted: &str, all: bool) -> Result<Vec<Range<usize>>, CommandRejection> {
    let (text, wanted) = (text.to_string(), normalize_newlines(wanted));
    if wanted.is_empty() {
        return Err(CommandRejection::NoPlace("the search text is empty"));
    }
    match text.matches(&*wanted).count() {
        0 => return Err(CommandRejection::NotFound),
        count @ 2.. if !all => return Err(CommandRejection::Ambiguous(count)),
        // The matches can overlap.
        1 if !all && text.find(&*wanted) != text.rfind(&*wanted) => {
            return Err(CommandRejection::Ambiguous(2));
        }
        count if count > TEXT_MATCHES_MAX => return Err(EditError::TooLarge.into()),
        _ => {}
    }
    let (length, mut byte, mut at) = (wanted.chars().count(), 0, 0);
    let place = |(found, _)| {
        at += text[byte..found].chars().count();
        byte = found;
        at..at + length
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
            (json!({"do": "delete", "find": "tea"}), Err("no_match")),
            (json!({"do": "delete", "at": 4, "length": 5}), Err("beyond")),
            (json!({"do": "delete", "at": 4}), Err("no_place")),
            (json!({"do": "insert", "text": "x"}), Err("no_place")),
        ] {
            let mut document = TextDocument::new(7).unwrap();
            document.splice(0, 0, "😀 té, té", 0).unwrap();
            let outcome = apply_to_text(&mut document, serde_json::from_value(command.clone()).unwrap());
            assert_eq!(
                outcome.map(drop).map_err(|refusal| refusal.code().as_str()),
                due.map(drop),
                "{command}"
            );
            assert_eq!(document.visible().to_string(), due.unwrap_or("😀 té, té"), "{command}");
        }
    }
}
