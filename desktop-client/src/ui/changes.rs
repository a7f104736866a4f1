//! Renders the service's diffs, colored by author.

use std::collections::HashMap;

use gtk::prelude::*;
use gtk::{gdk, pango};
use relm4::gtk;
use rustidocs_document::history::schema::{Changes, DiffKind, DiffRun, SheetChanges};

use super::accessible::named;
use super::panel::name_of;
use crate::i18n::tr;

/// Maximum number of characters shown per cell.
const CELL_CHARS_MAX: usize = 40;

/// Creates a view with a tooltip naming the author of the hovered text.
pub fn view() -> gtk::TextView {
    let view: gtk::TextView = named(tr("Version preview"));
    view.set_editable(false);
    view.set_monospace(true);
    view.set_has_tooltip(true);
    for margin in ["left-margin", "right-margin", "top-margin", "bottom-margin"] {
        view.set_property(margin, 16);
    }
    view.connect_query_tooltip(|view, x, y, _, tooltip| {
        let (x, y) = view.window_to_buffer_coords(gtk::TextWindowType::Widget, x, y);
        let name = view.iter_at_location(x, y).and_then(|at| at.tags().first()?.name());
        // A tag's name is its number followed by its author's name.
        tooltip.set_text(name.as_deref().and_then(|name| Some(name.split_once(' ')?.1)));
        name.is_some()
    });
    view
}

/// Shows a document, or sheets as tables, starting at the first change.
pub fn show(view: &gtk::TextView, changes: &Changes) {
    let (buffer, tables) =
        (gtk::TextBuffer::new(None), changes.sheets.iter().flat_map(table).collect::<Vec<_>>());
    let (mut tags, mut first) = (HashMap::new(), None);
    for DiffRun { text, change, author } in changes.runs.iter().chain(&tables) {
        let (by, text) = (author.and_then(|at| changes.authors.get(at)), text.replace('\0', "\u{fffd}"));
        if *change == DiffKind::Kept && by.is_none() {
            buffer.insert(&mut buffer.end_iter(), &text);
            continue;
        }
        if *change != DiffKind::Kept {
            first.get_or_insert_with(|| buffer.create_mark(None, &buffer.end_iter(), true));
        }
        let number = tags.len();
        let tag = tags.entry((*author, *change as u8)).or_insert_with(|| {
            let mut color = by
                .and_then(|by| gdk::RGBA::parse(&by.color).ok())
                .unwrap_or(gdk::RGBA::new(0.5, 0.5, 0.5, 1.0));
            color.set_alpha(0.3);
            let tag = gtk::TextTag::builder()
                .name(format!("{number} {}", by.map_or(tr("Someone"), |by| name_of(&by.author))))
                .background_rgba(&color)
                .strikethrough(*change == DiffKind::Removed)
                .underline(if *change == DiffKind::Added {
                    pango::Underline::Single
                } else {
                    pango::Underline::None
                })
                .build();
            buffer.tag_table().add(&tag);
            tag
        });
        buffer.insert_with_tags(&mut buffer.end_iter(), &text, &[tag]);
    }
    view.set_wrap_mode(if changes.sheets.is_empty() { gtk::WrapMode::WordChar } else { gtk::WrapMode::None });
    view.set_buffer(Some(&buffer));
    if let Some(first) = first {
        view.scroll_mark_onscreen(&first);
    }
}

/// Returns true if anything was added or removed.
pub fn has_any(changes: &Changes) -> bool {
    let cells =
        changes.sheets.iter().flat_map(|sheet| &sheet.rows).flat_map(|row| row.cells.iter().flatten());
    changes.runs.iter().chain(cells).any(|run| run.change != DiffKind::Kept)
}

/// Lays out a sheet as monospaced text. Thousands of cells would need too many widgets.
fn table(sheet: &SheetChanges) -> Vec<DiffRun> {
    let plain = |text: &str| DiffRun { text: text.to_owned(), change: DiffKind::Kept, author: None };
    let name = |name: &String| vec![plain(if name.is_empty() { "–" } else { name })];
    let cut = |run: &DiffRun| {
        let mut letters = run.text.chars().map(|letter| if letter.is_control() { ' ' } else { letter });
        let text: String = letters.by_ref().take(CELL_CHARS_MAX).collect();
        DiffRun { text: text + letters.next().map_or("", |_| "…"), ..*run }
    };
    let mut rows: Vec<Vec<Vec<DiffRun>>> =
        vec![[Vec::new()].into_iter().chain(sheet.columns.iter().map(name)).collect()];
    for row in &sheet.rows {
        rows.push(
            [name(&row.name)]
                .into_iter()
                .chain(row.cells.iter().map(|cell| cell.iter().map(cut).collect()))
                .collect(),
        );
    }
    let width = |cell: &Vec<DiffRun>| cell.iter().map(|run| run.text.chars().count() + 1).sum::<usize>();
    let widest = |column| rows.iter().filter_map(|row| row.get(column)).map(width).max().unwrap_or(0);
    let widths: Vec<usize> = (0..=sheet.columns.len()).map(widest).collect();
    let mut runs = vec![plain(&sheet.name)];
    if sheet.omitted > 0 {
        runs.push(plain(&format!(
            " · {}",
            tr!("rows and columns not shown: {count}", count = sheet.omitted)
        )));
    }
    for row in rows {
        runs.push(plain("\n"));
        for (cell, widest) in row.into_iter().zip(&widths) {
            let rest = plain(&format!("{}│ ", " ".repeat(widest - width(&cell))));
            runs.extend(cell.into_iter().flat_map(|run| [run, plain(" ")]).chain([rest]));
        }
    }
    runs.push(plain("\n\n"));
    runs
}
