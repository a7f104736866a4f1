//! Cell notes in the format used by Excel 2007 and later. The newer threaded comments are not imported.

use rustidocs_sheet::Position;
use rustidocs_sheet::exchange::imported_workbook::ImportedNote;
use shared::limits::NOTE_BYTES_MAX;

use crate::FileError;
use crate::element::Element;
use crate::losses::{LossKind, Losses};
use crate::package::{Package, number};

/// Author name prefix that identifies a threaded comment. The accompanying note is only a placeholder telling
/// the user to open the file in a newer application.
const CONVERSATION: &str = "tc=";

/// Reads a worksheet part's notes.
pub(super) fn read(
    package: &mut Package<'_>,
    sheet: &str,
    losses: &mut Losses,
) -> Result<Vec<ImportedNote>, FileError> {
    let mut notes = Vec::new();
    for relation in package.relationships(sheet)?.iter().filter(|relation| relation.kind == "comments") {
        let mut authors = Vec::new();
        package.visit_trees(&relation.target, &["author", "comment"], |element| match element.name() {
            "author" => authors.push(element.text),
            _ => notes.extend(note(&element, &authors, losses)),
        })?;
    }
    Ok(notes)
}

fn note(comment: &Element, authors: &[String], losses: &mut Losses) -> Option<ImportedNote> {
    let at = Position::from_a1(&comment.attribute("ref")?)?;
    let author = number(&comment.start, "authorId").and_then(|at: usize| authors.get(at));
    let author = author.map_or("", |name| name.trim());
    if author.starts_with(CONVERSATION) {
        losses.add(LossKind::Notes, 1);
        return None;
    }
    // Most applications start a note with the author's name.
    let text = comment.joined_text("t");
    let after_name = text.trim().strip_prefix(author).and_then(|rest| rest.strip_prefix(':'));
    let text = after_name.filter(|_| !author.is_empty()).unwrap_or(&text).trim();
    let kept = &text[..text.floor_char_boundary(NOTE_BYTES_MAX)];
    losses.add_if(LossKind::LongTexts, kept.len() < text.len());
    (!kept.is_empty()).then(|| ImportedNote { at, author: author.to_owned(), text: kept.to_owned() })
}
