//! Comment anchors: a thread's target and its current location.
//!
//! Relative positions track text through edits, but break when the text is deleted and reinserted. Our
//! editors record where they paste it. After an undo, a version restore or a move by another program, the
//! anchor is resolved by searching for the quoted text.
//! The web app implements the same algorithm in `doc-service/web/src/comments/anchor.ts`.

use std::cell::OnceCell;
use std::ops::Range;

use rustidocs_document::TextDocument;
use rustidocs_document::rich::RichTextView;
use rustidocs_document::text::anchor::AnchorSide;
use rustidocs_document::text::{Anchor, VisibleText};
use rustidocs_sheet::formula::convert::push_sheet_name;
use rustidocs_sheet::{CellKey, CellRange, Position, Sheet, Workbook};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Number of characters of context stored on each side of a quote. A shorter context could match elsewhere by
/// chance.
const CONTEXT_CHARS: usize = 32;

/// The text or cell a thread is attached to.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum CommentAnchor {
    /// A text range.
    Text(Box<TextAnchor>),
    /// A cell.
    Cell(CellAnchor),
}

/// A range in a text document.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TextAnchor {
    /// The quoted text as it was when the thread was created.
    pub quote: String,
    /// The text before the quote.
    pub before: String,
    /// The text after the quote.
    pub after: String,
    /// True if the quote occurred only once in the document.
    pub unique: bool,
    /// Yjs relative position of the quote's first character.
    #[schema(value_type = Object)]
    pub start: Anchor,
    /// Yjs relative position of the end of the quote, attached to its last character.
    #[schema(value_type = Object)]
    pub end: Anchor,
}

/// A cell, identified by ids that are stable when rows and columns move.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CellAnchor {
    /// Sheet id.
    pub sheet: String,
    /// Row id.
    pub row: String,
    /// Column id.
    pub col: String,
    /// Id of the row under which the cell is stored. Unlike `row`, it stays with the cell if only the columns
    /// beside it are sorted. Older comments do not have it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub stored_row: Option<String>,
    /// The cell's content when the thread was created, possibly truncated.
    pub quote: String,
}

/// An anchor's location in the current document.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(untagged)]
pub enum CommentLocation {
    /// A location in a text document.
    Text {
        /// Zero-based offset in Unicode characters.
        at: usize,
        /// The number of characters.
        length: usize,
        /// True if the text no longer matches the quote.
        changed: bool,
    },
    /// A location in a workbook.
    Cell {
        /// The address, such as `Sheet1!B7`.
        cell: String,
    },
}

/// Resolves anchors against a fixed document state. The text is copied at most once, and only if a search is
/// needed.
pub struct Locator<'d> {
    document: &'d TextDocument,
    rich: Option<&'d RichTextView>,
    whole: OnceCell<String>,
}

impl CommentAnchor {
    /// The text or cell content when the thread was created.
    pub fn quote(&self) -> &str {
        match self {
            CommentAnchor::Text(anchor) => &anchor.quote,
            CommentAnchor::Cell(anchor) => &anchor.quote,
        }
    }
}

impl<'d> Locator<'d> {
    /// Creates a locator for a document.
    pub fn new(document: &'d TextDocument) -> Locator<'d> {
        Locator::with_view(document, None)
    }

    /// Creates a locator whose positions refer to the document's rich text, if a view is given.
    pub fn with_view(document: &'d TextDocument, rich: Option<&'d RichTextView>) -> Locator<'d> {
        Locator { document, rich, whole: OnceCell::new() }
    }

    /// Returns the text that positions refer to.
    pub fn text(&self) -> &'d VisibleText {
        self.rich.map_or(self.document.visible(), RichTextView::text)
    }

    /// Creates an anchor for a range. Returns `None` if the range is empty or the document is broken.
    pub fn anchor(&self, range: Range<usize>) -> Option<TextAnchor> {
        let quote = Some(self.text().slice(range.clone())).filter(|quote| !quote.is_empty())?;
        let unique = find_unique(self.full_text(), &quote).is_some();
        self.anchor_with_quote(range, quote, unique)
    }

    /// Returns an equivalent anchor without deleted text. Its quote is empty if the quoted text has changed.
    pub fn without_deleted(&self, anchor: &TextAnchor) -> TextAnchor {
        let current = self.range(anchor).and_then(|range| {
            let quote = if anchor.matches_at(self.text(), &range) { &anchor.quote } else { "" };
            self.anchor_with_quote(range, quote.to_owned(), anchor.unique)
        });
        let (quote, before, after) = Default::default();
        current.unwrap_or_else(|| TextAnchor { quote, before, after, ..anchor.clone() })
    }

    fn anchor_with_quote(&self, range: Range<usize>, quote: String, unique: bool) -> Option<TextAnchor> {
        let text = self.text();
        let anchor = |at, side| {
            self.rich.map_or_else(|| self.document.anchor(at, side).ok(), |it| it.anchor(at, side))
        };
        Some(TextAnchor {
            before: text.slice(range.start.saturating_sub(CONTEXT_CHARS)..range.start),
            after: text.slice(range.end..range.end + CONTEXT_CHARS),
            unique,
            start: anchor(range.start, AnchorSide::After)?,
            end: anchor(range.end, AnchorSide::Before)?,
            quote,
        })
    }

    /// Returns an anchor's range, or `None` if the anchored text no longer exists.
    pub fn range(&self, anchor: &TextAnchor) -> Option<Range<usize>> {
        if let Some(range) = self.document.moved_range([&anchor.start, &anchor.end]) {
            return Some(range);
        }
        let position =
            |end, side| self.rich.map_or_else(|| self.document.position(end), |it| it.position(end, side));
        let followed =
            position(&anchor.start, AnchorSide::After).zip(position(&anchor.end, AnchorSide::Before));
        self.resolve_range(anchor, followed.map(|(start, end)| start..end.max(start)))
    }

    /// Converts an anchor's resolved range to a [`CommentLocation`].
    pub fn location(&self, anchor: &TextAnchor, range: Range<usize>) -> CommentLocation {
        let changed = !anchor.matches_at(self.text(), &range);
        CommentLocation::Text { at: range.start, length: range.len(), changed }
    }

    /// Resolves an anchor's range. `followed` is the range that its relative positions currently point to.
    pub(super) fn resolve_range(
        &self,
        anchor: &TextAnchor,
        followed: Option<Range<usize>>,
    ) -> Option<Range<usize>> {
        let (text, TextAnchor { quote, before, after, unique, .. }) = (self.text(), anchor);
        let length = quote.chars().count();
        if let Some(range) = followed {
            // Undo reinserts text right next to the deleted characters. With a repeated word, as in "the
            // the", an adjacent match is the other occurrence rather than the restored text.
            let is_doubled = before.ends_with(quote) || after.starts_with(quote);
            if range.len() < length && !is_doubled {
                let first = range.end.saturating_sub(length);
                let near = text.slice(first..range.start + length);
                if let Some(byte) = near.find(quote) {
                    let start = first + near[..byte].chars().count();
                    return Some(start..start + length);
                }
            }
            if !range.is_empty() {
                return Some(range);
            }
        }
        let whole = Some(self.full_text()).filter(|whole| whole.contains(quote))?;
        let sides = [(&before[..], &after[..]), (before, ""), ("", after), ("", "")];
        sides.into_iter().enumerate().find_map(|(tried, (before, after))| {
            let wanted = format!("{before}{quote}{after}");
            let is_telling = tried == 0 || *unique && wanted.chars().count() >= CONTEXT_CHARS;
            let byte = is_telling.then(|| find_unique(whole, &wanted))??;
            let start = text.byte_to_scalar(byte + before.len());
            Some(start..start + length)
        })
    }

    fn full_text(&self) -> &str {
        self.whole.get_or_init(|| self.text().to_string())
    }
}

impl TextAnchor {
    /// Returns true if this range matches the quote.
    pub fn matches_at(&self, text: &VisibleText, range: &Range<usize>) -> bool {
        range.len() <= self.quote.len() && text.slice(range.clone()) == self.quote
    }
}

impl CellAnchor {
    /// Maximum number of characters quoted from a cell.
    pub const QUOTE_CHARS_MAX: usize = 200;

    /// Creates an anchor for a cell. Returns `None` if it is outside the sheet.
    pub fn new(workbook: &Workbook, sheet: &Sheet, at: Position) -> Option<CellAnchor> {
        let key = sheet.key_at(at.row, at.col)?;
        Some(CellAnchor {
            sheet: sheet.id().to_string(),
            row: sheet.rows().id(key.row).to_string(),
            col: sheet.cols().id(key.col).to_string(),
            stored_row: Some(sheet.stored_row(key).into_owned()),
            quote: workbook.input_text(sheet, key).chars().take(Self::QUOTE_CHARS_MAX).collect(),
        })
    }

    /// Returns this anchor with the cell's current content as its quote.
    pub fn without_deleted(&self, workbook: &Workbook) -> CellAnchor {
        let current = self.position(workbook).and_then(|(sheet, at)| CellAnchor::new(workbook, sheet, at));
        current.unwrap_or_else(|| CellAnchor { quote: String::new(), ..self.clone() })
    }

    /// Returns the cell's sheet and position, or `None` if it was deleted.
    pub fn position<'w>(&self, workbook: &'w Workbook) -> Option<(&'w Sheet, Position)> {
        let sheet = workbook.sheet(&self.sheet)?;
        let key = match &self.stored_row {
            Some(row) => sheet.key_for_stored_ids(row, &self.col)?,
            None => {
                CellKey { row: sheet.rows().key_for_id(&self.row)?, col: sheet.cols().key_for_id(&self.col)? }
            }
        };
        sheet.position(key).map(|(row, col)| (sheet, Position { row, col }))
    }

    /// Returns the cell's address, or `None` if it was deleted.
    pub fn location(&self, workbook: &Workbook) -> Option<CommentLocation> {
        let ((sheet, at), mut cell) = (self.position(workbook)?, String::new());
        push_sheet_name(&mut cell, sheet.name());
        Some(CommentLocation::Cell { cell: cell + &CellRange::cell(at).name() })
    }
}

/// Returns the byte offset of a substring if it occurs exactly once.
fn find_unique(text: &str, quote: &str) -> Option<usize> {
    let first = text.find(quote)?;
    let next = first + quote.chars().next()?.len_utf8();
    (!text[next..].contains(quote)).then_some(first)
}
