//! Markdown for people who write it: how a text looks, and what keys and buttons do to it.
//!
//! The crate has no widgets. Positions count bytes. The web app has the same rules in TypeScript, and
//! `cases.tsv` tests both.
//!
//! # Layout
//!
//! - `dialect`: the parser that the editor and the exports share.
//! - `spans`: the live preview, as styled parts of the source.
//! - `edit`: commands and their changes. The rules are in `inline`, `formats`, `lists` and `tables`.
//! - `repair`: cleans up markup that several users inserted at the same place, and tables that they changed.
//! - `embeds`: what `![words](address)` shows. `pictures`: the files that a text may hold.
//! - `outline`: the headings of a text.
//! - `lines`: lines, and the marks at their start.
//!
//! # Examples
//!
//! ```
//! use rustidocs_markdown::{Command, Selection, edit};
//!
//! let bold = edit("a word", Selection { anchor: 2, head: 6 }, Command::Bold);
//! assert_eq!(bold.map(|edit| edit.text).as_deref(), Some("a **word**"));
//! ```

mod dialect;
mod edit;
mod embeds;
mod formats;
mod inline;
mod lines;
mod lists;
mod outline;
mod pictures;
mod repair;
mod spans;
mod tables;

pub use dialect::{OPTIONS, parse};
pub use edit::{Command, Edit, Selection, Splice};
pub use embeds::Embed;
pub use outline::{Heading, outline};
pub use pictures::{BadPicture, PICTURE_BYTES_MAX, PICTURES_MAX, Picture};
pub use repair::{Cause, TableMemory, repair};
pub use spans::{Grid, Kind, Span, restart, spans};
pub use tables::{Align, caret_in_cell, fit_to_table, follow_cell};

/// Endings of titles that mean plain text or source code. The page has them in `text/languages.ts`.
const OTHER_ENDINGS: &str = "txt log c cc cpp cxx h hh hpp css go html htm java js jsx mjs cjs json py rs sh \
                             bash zsh sql toml ts tsx mts cts xml svg yaml yml";

/// Returns true if a text with this title is Markdown. Without an ending, people write Markdown.
pub fn is_markdown(title: &str) -> bool {
    let Some((_, ending)) = title.trim().rsplit_once('.') else { return true };
    !OTHER_ENDINGS.split(' ').any(|other| other.eq_ignore_ascii_case(ending))
}

/// Runs a command on a text. Returns `None` if a key has no rule here, so that it does what it always does.
/// A selection that is not at characters of the text gives `None` too.
pub fn edit(text: &str, selection: Selection, command: Command) -> Option<Edit> {
    text.get(selection.range())?;
    let mut edit = Edit { text: text.to_owned(), selection, splices: Vec::new() };
    let in_code = || {
        let at = selection.head;
        let is_around =
            |span: &Span| span.kind == Kind::CodeBlock && span.range.contains(&at.saturating_sub(1));
        spans(text, at..at, None).iter().any(is_around)
    };
    match command {
        Command::Bold => inline::toggle(&mut edit, "**"),
        Command::Italic => inline::toggle(&mut edit, "*"),
        Command::Strike => inline::toggle(&mut edit, "~~"),
        Command::Code => formats::code(&mut edit),
        Command::Link => formats::link(&mut edit),
        Command::NextHeading => formats::next_heading(&mut edit),
        Command::Heading(level) => formats::heading(&mut edit, level.into()),
        Command::List => formats::before(&mut edit, |_| "- ".into()),
        Command::NumberedList => formats::before(&mut edit, |line| format!("{}. ", line + 1)),
        Command::TaskList => formats::before(&mut edit, |_| "- [ ] ".into()),
        Command::Quote => formats::before(&mut edit, |_| "> ".into()),
        Command::Table => tables::insert(&mut edit)?,
        _ if in_code() => return None,
        Command::RowAbove => tables::insert_row(&mut edit, false)?,
        Command::RowBelow => tables::insert_row(&mut edit, true)?,
        Command::ColumnLeft => tables::insert_column(&mut edit, false)?,
        Command::ColumnRight => tables::insert_column(&mut edit, true)?,
        Command::MoveRowUp => tables::move_row(&mut edit, false)?,
        Command::MoveRowDown => tables::move_row(&mut edit, true)?,
        Command::MoveColumnLeft => tables::move_column(&mut edit, false)?,
        Command::MoveColumnRight => tables::move_column(&mut edit, true)?,
        Command::DeleteRow => tables::delete_row(&mut edit)?,
        Command::DeleteColumn => tables::delete_column(&mut edit)?,
        Command::Align(align) => tables::align(&mut edit, align)?,
        Command::Backspace => tables::guard_border(&mut edit, false)?,
        Command::Delete => tables::guard_border(&mut edit, true)?,
        Command::Enter => {
            let has_moved = inline::leave(&mut edit);
            (tables::down(&mut edit).or_else(|| lists::go_on(&mut edit)))
                .or_else(|| has_moved.then(|| edit.insert(edit.selection.head, "\n")))?;
        }
        Command::Tab => tables::walk(&mut edit, true).or_else(|| lists::indent(&mut edit, true))?,
        Command::BackTab => tables::walk(&mut edit, false).or_else(|| lists::indent(&mut edit, false))?,
    }
    Some(edit)
}

/// Inserts a paragraph, such as a picture, below the line with the position `at`. A caret at that position
/// goes behind it. Returns `None` if a position is not at a character of the text.
pub fn insert_block(text: &str, selection: Selection, at: usize, block: &str) -> Option<Edit> {
    text.get(selection.range()).and(text.get(at..))?;
    let mut edit = Edit { text: text.to_owned(), selection, splices: Vec::new() };
    let end = tables::end_of_block(text, at);
    let (left, right) = text.split_at(end);
    let ends = left.len() - left.trim_end_matches('\n').len();
    let before = if ends == left.len() { "" } else { &"\n\n"[ends.min(2)..] };
    edit.insert(end, &format!("{before}{block}{}", &"\n\n"[lines::run(right, "\n").min(2)..]));
    if selection.range().end == at {
        let behind = end + before.len() + block.len() + "\n\n".len();
        edit.select(behind..behind);
    }
    Some(edit)
}

#[cfg(test)]
mod tests;
