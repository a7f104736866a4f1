//! The work of comments on a replica: makes anchors, finds their places, and makes the edit of a suggestion.

use axum::http::StatusCode;
use rustidocs_document::TextDocument;
use rustidocs_editor::comments::{CellAnchor, CommentAnchor, CommentPlace, Locator, TextAnchor};
use rustidocs_editor::text::{TextCommand, TextPart, apply_to_text, check_plain, find};
use rustidocs_sheet::{Position, Workbook};

use super::{Problem, workbook};

/// Makes the anchor of words that are there once.
pub(super) fn of_words(document: &TextDocument, words: &str) -> Result<CommentAnchor, Problem> {
    check_plain(document)?;
    let places = find(document, words, true).map_err(|refusal| Problem::from(refusal).within("/find"))?;
    let [(at, length)] = places[..] else {
        let words = format!("the text was found {} times: search for a longer one", places.len());
        return Err(Problem::new(StatusCode::UNPROCESSABLE_ENTITY, "ambiguous", words).within("/find"));
    };
    let anchor = Locator::new(document).anchor(at..at + length);
    Ok(CommentAnchor::Text(anchor.ok_or_else(|| Problem::damaged("the text cannot be read"))?.into()))
}

/// Makes the anchor of the cell with this address.
pub(super) fn of_cell(workbook: &Workbook, address: &str) -> Result<CommentAnchor, Problem> {
    let (sheet, range) = workbook::place(workbook, address)?;
    let anchor = CellAnchor::new(workbook, sheet, Position { row: range.first_row, col: range.first_col });
    let anchor = anchor.filter(|_| range.cells() == 1);
    anchor.map(CommentAnchor::Cell).ok_or_else(|| Problem::invalid("name one cell").within("/cell"))
}

pub(super) fn in_text(document: &TextDocument, anchors: &[CommentAnchor]) -> Vec<Option<CommentPlace>> {
    let locator = Locator::new(document);
    let place = |anchor: &CommentAnchor| match anchor {
        CommentAnchor::Text(anchor) => Some(locator.place(anchor, locator.range(anchor)?)),
        CommentAnchor::Cell(_) => None,
    };
    anchors.iter().map(place).collect()
}

pub(super) fn in_workbook(workbook: &Workbook, anchors: &[CommentAnchor]) -> Vec<Option<CommentPlace>> {
    let place = |anchor: &CommentAnchor| match anchor {
        CommentAnchor::Cell(anchor) => anchor.place(workbook),
        CommentAnchor::Text(_) => None,
    };
    anchors.iter().map(place).collect()
}

/// Replaces the words of an anchor, if they are still the quoted ones. Returns the updates.
pub(super) fn replace(
    document: &mut TextDocument,
    anchor: &TextAnchor,
    with: String,
) -> Result<Vec<Vec<u8>>, Problem> {
    let range = Locator::new(document).range(anchor).filter(|range| anchor.is_at(document.visible(), range));
    let range = range.ok_or_else(|| {
        let words = "the words have changed since this was suggested: reject it, or edit the text yourself";
        Problem::new(StatusCode::CONFLICT, "words_changed", words)
    })?;
    let part = TextPart { at: Some(range.start), length: Some(range.len()), find: None, all: false };
    Ok(apply_to_text(document, TextCommand::Replace { part, with })?.updates)
}
