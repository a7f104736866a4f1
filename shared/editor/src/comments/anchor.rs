//! What a thread is about, and where that is now.
//!
//! Relative positions follow words through edits. They lose them when the words are deleted and written
//! again: by undo, by a restored version, by cut and paste. Then the quotation finds them. The page has the
//! same rule in `doc-service/web/src/comments/anchor.ts`.

use std::cell::OnceCell;
use std::ops::Range;

use rustidocs_document::TextDocument;
use rustidocs_document::text::anchor::Side;
use rustidocs_document::text::{Anchor, VisibleText};
use rustidocs_sheet::formula::convert::push_sheet_name;
use rustidocs_sheet::{CellKey, CellRange, Position, Sheet, Workbook};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// Characters that are kept on each side of a quotation. Fewer than these may stand elsewhere by chance.
const CONTEXT_CHARS: usize = 32;

/// The words or the cell that a thread is about.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "lowercase")]
pub enum CommentAnchor {
    /// Words of a text.
    Text(Box<TextAnchor>),
    /// A cell.
    Cell(CellAnchor),
}

/// Words of a text.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct TextAnchor {
    /// The words, as they were when the thread began.
    pub quote: String,
    /// The characters before them.
    pub before: String,
    /// The characters after them.
    pub after: String,
    /// True if the text had the words only once.
    pub unique: bool,
    /// The Yjs relative position of their first character.
    #[schema(value_type = Object)]
    pub start: Anchor,
    /// The same for their end. It is attached to their last character.
    #[schema(value_type = Object)]
    pub end: Anchor,
}

/// A cell, by ids that stay the same when rows and columns move.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
pub struct CellAnchor {
    /// The id of its sheet.
    pub sheet: String,
    /// The id of its row.
    pub row: String,
    /// The id of its column.
    pub col: String,
    /// Its content when the thread began, or the beginning of that.
    pub quote: String,
}

/// The place of an anchor in the current document.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(untagged)]
pub enum CommentPlace {
    /// In a text.
    Text {
        /// The position, in Unicode characters from 0.
        at: usize,
        /// The number of characters.
        length: usize,
        /// True if they are not the quoted ones any more.
        changed: bool,
    },
    /// In a workbook.
    Cell {
        /// The address, such as `Sheet1!B7`.
        cell: String,
    },
}

/// Finds anchors in one state of a text. It copies the text only if it must search, and then once.
pub struct Locator<'d> {
    document: &'d TextDocument,
    whole: OnceCell<String>,
}

impl CommentAnchor {
    /// The words or the content that the thread began with.
    pub fn quote(&self) -> &str {
        match self {
            CommentAnchor::Text(anchor) => &anchor.quote,
            CommentAnchor::Cell(anchor) => &anchor.quote,
        }
    }
}

impl<'d> Locator<'d> {
    /// Begins to look into a text.
    pub fn new(document: &'d TextDocument) -> Locator<'d> {
        Locator { document, whole: OnceCell::new() }
    }

    /// Makes the anchor of some characters. Returns `None` if there are none, or the document is broken.
    pub fn anchor(&self, range: Range<usize>) -> Option<TextAnchor> {
        let text = self.document.visible();
        let quote = Some(text.slice(range.clone())).filter(|quote| !quote.is_empty())?;
        Some(TextAnchor {
            before: text.slice(range.start.saturating_sub(CONTEXT_CHARS)..range.start),
            after: text.slice(range.end..range.end + CONTEXT_CHARS),
            unique: only_place(self.whole(), &quote).is_some(),
            start: self.document.anchor(range.start, Side::After).ok()?,
            end: self.document.anchor(range.end, Side::Before).ok()?,
            quote,
        })
    }

    /// Returns the characters of an anchor, or `None` if they are gone.
    pub fn range(&self, anchor: &TextAnchor) -> Option<Range<usize>> {
        let followed = self.document.position(&anchor.start).zip(self.document.position(&anchor.end));
        self.range_from(anchor, followed.map(|(start, end)| start..end.max(start)))
    }

    /// Returns the place of some characters that an anchor was found at.
    pub fn place(&self, anchor: &TextAnchor, range: Range<usize>) -> CommentPlace {
        let changed = !anchor.is_at(self.document.visible(), &range);
        CommentPlace::Text { at: range.start, length: range.len(), changed }
    }

    /// `followed` is what the relative positions say.
    pub(super) fn range_from(
        &self,
        anchor: &TextAnchor,
        followed: Option<Range<usize>>,
    ) -> Option<Range<usize>> {
        let (text, TextAnchor { quote, before, after, unique, .. }) = (self.document.visible(), anchor);
        let length = quote.chars().count();
        if let Some(range) = followed {
            // Undo writes the letters again beside the deleted ones. In "the the", those are other words.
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
        let whole = Some(self.whole()).filter(|whole| whole.contains(quote))?;
        let sides = [(&before[..], &after[..]), (before, ""), ("", after), ("", "")];
        sides.into_iter().enumerate().find_map(|(tried, (before, after))| {
            let wanted = format!("{before}{quote}{after}");
            let is_telling = tried == 0 || *unique && wanted.chars().count() >= CONTEXT_CHARS;
            let byte = is_telling.then(|| only_place(whole, &wanted))??;
            let start = text.scalar_of_byte(byte + before.len());
            Some(start..start + length)
        })
    }

    fn whole(&self) -> &str {
        self.whole.get_or_init(|| self.document.visible().to_string())
    }
}

impl TextAnchor {
    /// Returns true if these characters are the quoted ones.
    pub fn is_at(&self, text: &VisibleText, range: &Range<usize>) -> bool {
        range.len() <= self.quote.len() && text.slice(range.clone()) == self.quote
    }
}

impl CellAnchor {
    /// Maximum number of characters quoted from a cell.
    pub const QUOTE_CHARS_MAX: usize = 200;

    /// Makes the anchor of a cell. Returns `None` if it lies outside the sheet.
    pub fn new(workbook: &Workbook, sheet: &Sheet, at: Position) -> Option<CellAnchor> {
        let key = sheet.key_at(at.row, at.col)?;
        Some(CellAnchor {
            sheet: sheet.id().to_string(),
            row: sheet.rows().id(key.row).to_string(),
            col: sheet.cols().id(key.col).to_string(),
            quote: workbook.typed(sheet, key).chars().take(Self::QUOTE_CHARS_MAX).collect(),
        })
    }

    /// Returns its sheet and its position, or `None` if it is gone.
    pub fn position<'w>(&self, workbook: &'w Workbook) -> Option<(&'w Sheet, Position)> {
        let sheet = workbook.sheet(&self.sheet)?;
        let key = CellKey { row: sheet.rows().line(&self.row)?, col: sheet.cols().line(&self.col)? };
        sheet.position(key).map(|(row, col)| (sheet, Position { row, col }))
    }

    /// Returns its address, or `None` if it is gone.
    pub fn place(&self, workbook: &Workbook) -> Option<CommentPlace> {
        let ((sheet, at), mut cell) = (self.position(workbook)?, String::new());
        push_sheet_name(&mut cell, sheet.name());
        Some(CommentPlace::Cell { cell: cell + &CellRange::cell(at).name() })
    }
}

/// Returns the first byte of some words, if a text has them exactly once.
fn only_place(text: &str, words: &str) -> Option<usize> {
    let first = text.find(words)?;
    let next = first + words.chars().next()?.len_utf8();
    (!text[next..].contains(words)).then_some(first)
}
