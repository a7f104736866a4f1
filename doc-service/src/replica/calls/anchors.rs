//! Comment operations on a replica: creating anchors, resolving them, and applying suggestions.

use std::ops::Range;

use rustidocs_document::TextDocument;
use rustidocs_editor::address::resolve_embedded;
use rustidocs_editor::comments::{CellAnchor, CommentAnchor, CommentLocation, Locator, TextAnchor};
use rustidocs_editor::text::{self, find, rich_view};
use rustidocs_sheet::{Position, Workbook};
use shared::error_code::ErrorCode;

use super::{Problem, workbook};

/// Creates an anchor for text that occurs exactly once.
pub(super) fn for_text(document: &TextDocument, text: &str) -> Result<CommentAnchor, Problem> {
    let view = rich_view(document)?;
    let locator = Locator::with_view(document, view.as_ref());
    let places =
        find(locator.text(), text, true).map_err(|refusal| Problem::from(refusal).with_pointer("/find"))?;
    let [range] = &places[..] else {
        let text = format!("the text was found {} times: use a more specific search", places.len());
        return Err(Problem::new(ErrorCode::Ambiguous, text).with_pointer("/find"));
    };
    let anchor = locator.anchor(range.clone());
    Ok(CommentAnchor::Text(
        anchor.ok_or_else(|| Problem::invalid("the text must not start or end between blocks"))?.into(),
    ))
}

/// Creates an anchor for the cell at this address.
pub(super) fn for_cell(workbook: &Workbook, address: &str) -> Result<CommentAnchor, Problem> {
    // A comment is on a cell, so a sheet with the same name cannot be meant.
    let (sheet, range) = resolve_embedded(workbook, address).map_err(workbook::range_error)?;
    let anchor = CellAnchor::new(workbook, sheet, Position { row: range.first_row, col: range.first_col });
    let anchor = anchor.filter(|_| range.cell_count() == 1);
    anchor
        .map(CommentAnchor::Cell)
        .ok_or_else(|| Problem::invalid("specify a single cell").with_pointer("/cell"))
}

pub(super) fn resolve_in_text(
    document: &TextDocument,
    anchors: &[CommentAnchor],
) -> Vec<Option<CommentLocation>> {
    let view = rich_view(document).ok().flatten();
    let locator = Locator::with_view(document, view.as_ref());
    let place = |anchor: &CommentAnchor| match anchor {
        CommentAnchor::Text(anchor) => Some(locator.location(anchor, locator.range(anchor)?)),
        CommentAnchor::Cell(_) => None,
    };
    anchors.iter().map(place).collect()
}

pub(super) fn resolve_in_workbook(
    workbook: &Workbook,
    anchors: &[CommentAnchor],
) -> Vec<Option<CommentLocation>> {
    let place = |anchor: &CommentAnchor| match anchor {
        CommentAnchor::Cell(anchor) => anchor.location(workbook),
        CommentAnchor::Text(_) => None,
    };
    anchors.iter().map(place).collect()
}

pub(super) fn redact_in_text(document: &TextDocument, anchors: &[CommentAnchor]) -> Vec<CommentAnchor> {
    let view = rich_view(document).ok().flatten();
    let locator = Locator::with_view(document, view.as_ref());
    let redact = |anchor: &CommentAnchor| match anchor {
        CommentAnchor::Text(anchor) => CommentAnchor::Text(locator.without_deleted(anchor).into()),
        CommentAnchor::Cell(_) => anchor.clone(),
    };
    anchors.iter().map(redact).collect()
}

pub(super) fn redact_in_workbook(workbook: &Workbook, anchors: &[CommentAnchor]) -> Vec<CommentAnchor> {
    let redact = |anchor: &CommentAnchor| match anchor {
        CommentAnchor::Cell(anchor) => CommentAnchor::Cell(anchor.without_deleted(workbook)),
        CommentAnchor::Text(_) => anchor.clone(),
    };
    anchors.iter().map(redact).collect()
}

/// Replaces the anchored text if it still matches the quoted text. Returns the resulting updates.
pub(super) fn replace(
    document: &mut TextDocument,
    anchor: &TextAnchor,
    with: String,
) -> Result<Vec<Vec<u8>>, Problem> {
    let view = rich_view(document)?;
    let locator = Locator::with_view(document, view.as_ref());
    let range = locator.range(anchor).filter(|range| {
        anchor.matches_at(locator.text(), range) && !is_part_of_longer_word(&locator, anchor, range)
    });
    let range = range.ok_or_else(|| {
        let text =
            "the text has changed since this suggestion was made: reject it, or edit the text manually";
        Problem::new(ErrorCode::SuggestionOutdated, text)
    })?;
    Ok(text::replace(document, view.as_ref(), &[range], &with)?)
}

/// Returns true if a user has continued the first or the last quoted word, as from `100` to `1000`.
fn is_part_of_longer_word(locator: &Locator<'_>, anchor: &TextAnchor, range: &Range<usize>) -> bool {
    let are_joined = |left: &str, right: &str| {
        left.ends_with(char::is_alphanumeric) && right.starts_with(char::is_alphanumeric)
    };
    let before = locator.text().slice(range.start.saturating_sub(1)..range.start);
    let after = locator.text().slice(range.end..range.end + 1);
    are_joined(&before, &anchor.quote) && !are_joined(&anchor.before, &anchor.quote)
        || are_joined(&anchor.quote, &after) && !are_joined(&anchor.quote, &anchor.after)
}
