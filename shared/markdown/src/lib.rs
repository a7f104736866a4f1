//! Markdown editing: live preview styling, and keyboard and toolbar commands.
//!
//! This crate contains no UI code. Positions are byte offsets. The web app implements the same rules in
//! TypeScript, and both implementations are tested against `cases.tsv`.
//!
//! # Layout
//!
//! - `dialect`: the parser that the editor and the exports share.
//! - `spans`: the live preview, as styled source ranges.
//! - `edit`: commands and their changes. The rules are in `inline`, `formats`, `lists` and `tables`.
//! - `repair`: cleans up colliding markup and concurrently edited tables.
//! - `embeds`: content embedded with `![words](address)`. `images`: the images a document can contain.
//! - `outline`: a document's headings. `plain`: a document's text without markup.
//! - `lines`: lines and their leading markers. `links`: wiki links and relative links.
//!
//! # Examples
//!
//! ```
//! use rustidocs_markdown::{MarkdownCommand, Selection, edit};
//!
//! let bold = edit("a word", Selection { anchor: 2, head: 6 }, MarkdownCommand::Bold);
//! assert_eq!(bold.map(|edit| edit.text).as_deref(), Some("a **word**"));
//! ```

mod dialect;
mod edit;
mod embeds;
mod formats;
mod images;
mod inline;
mod lines;
mod links;
mod lists;
mod outline;
mod plain;
mod repair;
mod spans;
mod tables;

pub use dialect::{
    COMMENT, FRONT_MATTER, OPTIONS, PAGE_BREAK, callout_color, front_matter_len, has_comments, parse,
    split_image_width,
};
pub use edit::{MarkdownCommand, MarkdownEdit, Selection, Splice};
pub use embeds::{Embed, has_spreadsheet_embeds};
pub use images::{
    DocumentImage, InvalidImage, PICTURE_BYTES_MAX, PICTURES_MAX, attachment_name, check_file, content_hash,
};
pub use inline::fix_typed_format;
pub use links::{Link, file_name, file_names, links, local_path, wiki_link};
pub use outline::{Heading, find_anchor, outline};
pub use plain::plain_text;
pub use repair::{ChangeCause, TableRepairState, repair};
pub use spans::{Grid, Span, SpanKind, find_parse_start, spans};
pub use tables::{Align, caret_in_cell, fit_to_table, keep_caret_in_cell};

/// The extensions of source code and log files. The web app lists them in `text/syntax/languages.ts`.
const CODE_EXTENSIONS: &str = "log c cc cpp cxx h hh hpp css go html htm java js jsx mjs cjs json py rs sh \
                               bash zsh sql toml ts tsx mts cts xml svg yaml yml";

/// Returns true if a document with this title is Markdown. It is, unless the title ends in `.txt` or is the
/// name of a source code file: a single word with a known extension. `main.rs` is code, and *Why we chose
/// Node.js* is Markdown.
pub fn is_markdown(title: &str) -> bool {
    let title = title.trim();
    let Some((name, extension)) = title.rsplit_once('.') else { return true };
    if extension.eq_ignore_ascii_case("txt") {
        return false;
    }
    let is_code = CODE_EXTENSIONS.split(' ').any(|known| known.eq_ignore_ascii_case(extension));
    !is_code || name.contains(char::is_whitespace)
}

/// Returns a title for an imported file, under which [`is_markdown`] matches the file's content. `name` is
/// the file name, without its extension if the content is Markdown.
pub fn title_for_import(name: &str, has_markdown: bool) -> String {
    if is_markdown(name) == has_markdown {
        return name.to_owned();
    }
    if has_markdown {
        return format!("{name}.md");
    }
    let one_word = name.trim().replace(char::is_whitespace, "_");
    if is_markdown(&one_word) { name.to_owned() } else { one_word }
}

/// Runs a command. Returns `None` if the selection is not on character boundaries or if no rule applies. In
/// the latter case, the key should keep its default behavior.
pub fn edit(text: &str, selection: Selection, command: MarkdownCommand) -> Option<MarkdownEdit> {
    text.get(selection.range())?;
    let mut edit = MarkdownEdit { text: text.to_owned(), selection, splices: Vec::new() };
    let in_code = || {
        let at = selection.head;
        let is_around =
            |span: &Span| span.kind == SpanKind::CodeBlock && span.range.contains(&at.saturating_sub(1));
        spans(text, at..at, None).iter().any(is_around)
    };
    match command {
        MarkdownCommand::Bold => inline::toggle(&mut edit, "**"),
        MarkdownCommand::Italic => inline::toggle(&mut edit, "*"),
        MarkdownCommand::Strike => inline::toggle(&mut edit, "~~"),
        MarkdownCommand::Code => formats::code(&mut edit),
        MarkdownCommand::Link => formats::link(&mut edit),
        MarkdownCommand::NextHeading => formats::next_heading(&mut edit),
        MarkdownCommand::Heading(level) => formats::heading(&mut edit, level.into()),
        MarkdownCommand::List => formats::toggle_line_prefix(&mut edit, |_| "- ".into()),
        MarkdownCommand::NumberedList => {
            formats::toggle_line_prefix(&mut edit, |line| format!("{}. ", line + 1))
        }
        MarkdownCommand::TaskList => formats::toggle_line_prefix(&mut edit, |_| "- [ ] ".into()),
        MarkdownCommand::Quote => formats::toggle_line_prefix(&mut edit, |_| "> ".into()),
        MarkdownCommand::Table => tables::insert(&mut edit)?,
        _ if in_code() => return None,
        MarkdownCommand::PageBreak => {
            return insert_block(text, selection, selection.range().end, PAGE_BREAK);
        }
        MarkdownCommand::RowAbove => tables::insert_row(&mut edit, false)?,
        MarkdownCommand::RowBelow => tables::insert_row(&mut edit, true)?,
        MarkdownCommand::ColumnLeft => tables::insert_column(&mut edit, false)?,
        MarkdownCommand::ColumnRight => tables::insert_column(&mut edit, true)?,
        MarkdownCommand::MoveRowUp => tables::move_row(&mut edit, false)?,
        MarkdownCommand::MoveRowDown => tables::move_row(&mut edit, true)?,
        MarkdownCommand::MoveColumnLeft => tables::move_column(&mut edit, false)?,
        MarkdownCommand::MoveColumnRight => tables::move_column(&mut edit, true)?,
        MarkdownCommand::DeleteRow => tables::delete_row(&mut edit)?,
        MarkdownCommand::DeleteColumn => tables::delete_column(&mut edit)?,
        MarkdownCommand::Align(align) => tables::align(&mut edit, align)?,
        MarkdownCommand::Backspace | MarkdownCommand::Delete => {
            let forward = command == MarkdownCommand::Delete;
            tables::protect_cell_border(&mut edit, forward)
                .or_else(|| tables::protect_margin(&mut edit, forward))?
        }
        MarkdownCommand::Enter => {
            let has_moved = inline::exit_formatting(&mut edit);
            (tables::select_cell_below(&mut edit).or_else(|| lists::continue_block(&mut edit)))
                .or_else(|| has_moved.then(|| edit.insert(edit.selection.head, "\n")))?;
        }
        MarkdownCommand::Tab => {
            tables::select_adjacent_cell(&mut edit, true).or_else(|| lists::indent(&mut edit, true))?
        }
        MarkdownCommand::BackTab => {
            tables::select_adjacent_cell(&mut edit, false).or_else(|| lists::indent(&mut edit, false))?
        }
    }
    Some(edit)
}

/// Inserts a block, such as an image, below the line containing `at`. If the caret is at that position, it
/// moves past the new block. Returns `None` if a position is not on a character boundary.
pub fn insert_block(text: &str, selection: Selection, at: usize, block: &str) -> Option<MarkdownEdit> {
    text.get(selection.range()).and(text.get(at..))?;
    let mut edit = MarkdownEdit { text: text.to_owned(), selection, splices: Vec::new() };
    let end = tables::end_of_block(text, at);
    let (left, right) = text.split_at(end);
    let ends = left.len() - left.trim_end_matches('\n').len();
    let before = if ends == left.len() { "" } else { &"\n\n"[ends.min(2)..] };
    edit.insert(end, &format!("{before}{block}{}", &"\n\n"[lines::leading_run_len(right, "\n").min(2)..]));
    if selection.range().end == at {
        let behind = end + before.len() + block.len() + "\n\n".len();
        edit.select(behind..behind);
    }
    Some(edit)
}

#[cfg(test)]
mod tests;
