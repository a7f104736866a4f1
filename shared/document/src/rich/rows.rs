//! Inserts a row into a table, without touching the other rows.

use std::ops::Range;

use super::blocks::path_to;
use super::losses::type_name;
use super::view::RichTextView;
use super::{
    Dialect, RichTextError, RichTextNode, blocknote, encode, lexical, mark_budget, prosemirror, schema,
    with_roots,
};
use crate::Document;
use crate::history::writer::UpdateWriter;
use crate::text::contents::formats::ByteBudget;
use crate::text::contents::tree::TypeNode;
use crate::text::normalize_newlines;
use crate::update::parser::{Id, Parent};

/// The position of a new row. Ranges are character offsets in the [`RichTextView`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RowPlacement {
    /// Above the row that contains this text.
    Before(Range<usize>),
    /// Below the row that contains this text.
    After(Range<usize>),
}

/// Returns the update that inserts a row, without applying it.
pub(crate) fn insert_row_update(
    document: &Document,
    placement: &RowPlacement,
    cells: &[String],
) -> Result<Vec<u8>, RichTextError> {
    let (RowPlacement::Before(range) | RowPlacement::After(range)) = placement;
    let no_row = || RichTextError::invalid("The search text must be inside one row of a table.");

    with_roots(document, |tree, roots, _| {
        let [start, end] = RichTextView::from_roots(tree, &roots)?.end_types(range).ok_or_else(no_row)?;
        let root = roots.iter().find(|root| path_to(&root.shared, start).is_some()).ok_or_else(no_row)?;
        let (row, table) = enclosing_row(&root.shared, start).ok_or_else(no_row)?;
        if enclosing_row(&root.shared, end).is_none_or(|(other, _)| other.id != row.id) {
            return Err(no_row());
        }
        check_shape(table, row, cells.len())?;

        let new_table = parse_table(cells)?;
        schema::check(root.dialect, &root.read(&mark_budget(tree))?, &new_table)
            .map_err(|error| RichTextError::invalid(error.to_string()))?;
        let new_rows = match root.dialect {
            Dialect::Tiptap => prosemirror::write(new_table.children()),
            Dialect::BlockNote => prosemirror::write(blocknote::convert_node(&new_table).children()),
            Dialect::Lexical => lexical::write(new_table.children()),
        };

        let parent = Parent::Type(table.id.ok_or_else(no_row)?);
        let siblings = tree.items.all(parent, None);
        let index = siblings.iter().position(|block| Some(block.id) == row.id).ok_or_else(no_row)?;
        let (above, below) =
            siblings.split_at(index + usize::from(matches!(placement, RowPlacement::After(_))));
        let left = above.last().map(|block| Id { clock: block.end() - 1, ..block.id });
        let right = below.first().map(|block| block.id);

        let mut out = UpdateWriter::new(document.next_id());
        encode::insert(&mut out, parent, (left, right), &new_rows);
        Ok(out.finish())
    })
}

/// Returns the innermost row around a shared type, and the row's table.
fn enclosing_row<'t, 'a>(root: &'t TypeNode<'a>, id: Id) -> Option<(&'t TypeNode<'a>, &'t TypeNode<'a>)> {
    let mut path = path_to(root, id)?.into_iter();
    let row = path.find(|node| matches!(type_name(node), "tableRow" | "tablerow"))?;
    Some((row, path.next()?))
}

fn check_shape(table: &TypeNode<'_>, row: &TypeNode<'_>, cell_count: usize) -> Result<(), RichTextError> {
    let span = |cell: &TypeNode<'_>, keys: [&str; 2]| {
        let attributes = prosemirror::attributes(cell, &ByteBudget::with_limit(0));
        keys.iter().find_map(|key| attributes.get(*key)?.as_u64()).unwrap_or(1)
    };
    let mut cells = table.child_types().flat_map(TypeNode::child_types);
    if cells.any(|cell| span(cell, ["rowspan", "__rowSpan"]) > 1) {
        return Err(RichTextError::invalid("Rows cannot be added to a table with vertically merged cells."));
    }

    let columns =
        row.child_types().map(|cell| span(cell, ["colspan", "__colSpan"])).fold(0, u64::saturating_add);
    if columns != cell_count as u64 {
        let reason = format!("The table has {columns} columns, so `cells` must have {columns} strings.");
        return Err(RichTextError::invalid(reason));
    }
    Ok(())
}

/// Returns a table with one row. The cells are parsed as part of a table, so `- 5` is not a list.
fn parse_table(cells: &[String]) -> Result<RichTextNode, RichTextError> {
    let escape = |cell: &String| {
        normalize_newlines(cell).replace("\\|", "|").replace('|', "\\|").replace('\n', "<br>")
    };
    let line = cells.iter().map(escape).collect::<Vec<_>>().join(" | ");
    let markdown = format!("|{}\n|{}\n| {line} |\n", " h |".repeat(cells.len()), "-|".repeat(cells.len()));

    let doc = RichTextNode::from_markdown(&markdown)?;
    match doc.children().first().map(RichTextNode::children) {
        Some([_header, row]) if doc.children().len() == 1 && row.children().len() == cells.len() => {
            Ok(RichTextNode::new("table", vec![row.clone()]))
        }
        _ => Err(RichTextError::invalid("Each cell must be inline Markdown.")),
    }
}
