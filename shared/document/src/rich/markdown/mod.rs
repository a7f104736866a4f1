//! Renders blocks as GitHub Flavored Markdown. `inline` renders the text inside them.

mod inline;

use inline::InlineContext;

use super::outline::{ListItem, OutlineBlock, OutlineCell, SPAN_MAX};
use crate::text::normalize_newlines;

/// Maximum indentation in bytes. Indentation is repeated on every line, so quotes and lists nested beyond
/// this limit are not indented any further.
const INDENT_BYTES_MAX: usize = 64;

#[derive(Default)]
struct Writer {
    out: String,
    /// Line prefix for the currently open quotes and list items.
    indent: String,
}

/// Renders blocks as Markdown.
pub(super) fn write(blocks: &[OutlineBlock<'_>]) -> String {
    let mut writer = Writer::default();
    writer.write_blocks(blocks, false);
    writer.out
}

impl Writer {
    /// Writes blocks separated by blank lines. `follows_text` is true after an item's first line.
    fn write_blocks(&mut self, blocks: &[OutlineBlock<'_>], follows_text: bool) {
        // Adjacent lists merge unless their markers differ.
        let mut has_other_marker = false;
        for (index, block) in blocks.iter().filter(|block| !is_empty(block)).enumerate() {
            if index > 0 || (follows_text && !can_interrupt_paragraph(block)) {
                self.write_line("");
            }
            self.write_block(block, has_other_marker);
            has_other_marker = matches!(block, OutlineBlock::List { .. }) && !has_other_marker;
        }
    }

    fn write_block(&mut self, block: &OutlineBlock<'_>, has_other_marker: bool) {
        let is_too_deep = self.indent.len() >= INDENT_BYTES_MAX;
        match block {
            OutlineBlock::Paragraph(runs) => self.write_lines(&inline::write(runs, InlineContext::Paragraph)),
            OutlineBlock::Heading { level, runs } => {
                let text = inline::write(runs, InlineContext::Heading);
                self.write_line(format!("{} {text}", "#".repeat(*level)).trim_end());
            }
            OutlineBlock::Code { language, code } => {
                let longest = code.split(|letter| letter != '`').map(str::len).max().unwrap_or(0);
                let fence = "`".repeat(longest.max(2) + 1);
                self.write_line(&format!("{fence}{}", language.unwrap_or_default()));
                if !code.is_empty() {
                    // A carriage return also ends a line, and the next line needs indenting.
                    self.write_lines(&normalize_newlines(code));
                }
                self.write_line(&fence);
            }
            OutlineBlock::Quote(blocks) if is_too_deep => self.write_blocks(blocks, false),
            OutlineBlock::Quote(blocks) => {
                self.with_indent("> ", |writer| writer.write_blocks(blocks, false))
            }
            OutlineBlock::List { items, .. } if is_too_deep => {
                for item in items {
                    self.write_blocks(&item.blocks, false);
                    self.write_line("");
                }
            }
            OutlineBlock::List { start, items } => {
                let (bullet, dot) = if has_other_marker { ("*", ")") } else { ("-", ".") };
                for (index, item) in (0..).zip(items) {
                    let marker = start.map_or(bullet.to_owned(), |start| format!("{}{dot}", start + index));
                    self.write_item(&marker, item);
                }
            }
            OutlineBlock::Rule => self.write_line("---"),
            OutlineBlock::Table(rows) => self.write_table(rows),
        }
    }

    fn write_item(&mut self, marker: &str, item: &ListItem<'_>) {
        let (text, rest) = match &item.blocks[..] {
            [OutlineBlock::Paragraph(runs), rest @ ..] => {
                (inline::write(runs, InlineContext::Paragraph), rest)
            }
            all => (String::new(), all),
        };
        let check_box = item.checked.map_or("", |checked| if checked { "[x] " } else { "[ ] " });
        let mut lines = text.split('\n');
        self.write_line(format!("{marker} {check_box}{}", lines.next().unwrap_or_default()).trim_end());
        self.with_indent(&" ".repeat(marker.len() + 1), |writer| {
            lines.for_each(|line| writer.write_line(line));
            writer.write_blocks(rest, !text.is_empty() || item.checked.is_some());
        });
    }

    /// Writes a table. The first row becomes the header, since Markdown requires one.
    fn write_table(&mut self, rows: &[Vec<OutlineCell<'_>>]) {
        // For each leading column, the first row not covered by a cell spanning from above.
        let mut free_from = [0; SPAN_MAX as usize];
        let mut lines = Vec::new();
        for (row, cells) in (0..).zip(rows) {
            let (mut line, mut column) = (String::from("|"), 0);
            for cell in cells {
                while free_from.get(column).is_some_and(|free| *free > row) {
                    line.push_str(" |");
                    column += 1;
                }
                let mut parts = Vec::new();
                cell_lines(&cell.blocks, &mut parts);
                let columns = cell.columns as usize;
                line.push_str(&format!(" {}{}", parts.join("<br>"), " |".repeat(columns)));
                free_from.iter_mut().skip(column).take(columns).for_each(|free| *free = row + cell.rows);
                column += columns;
            }
            lines.push((line, column));
        }
        let width = lines.iter().map(|(_, columns)| *columns).max().unwrap_or(0);
        for (index, (line, columns)) in lines.iter().enumerate() {
            // Parsers pad short rows but truncate rows longer than the header.
            let missing = if index == 0 { width - columns } else { usize::from(*columns == 0) };
            self.write_line(&format!("{line}{}", " |".repeat(missing)));
            if index == 0 {
                self.write_line(&format!("|{}", " --- |".repeat(width)));
            }
        }
    }

    fn with_indent(&mut self, indent: &str, write: impl FnOnce(&mut Writer)) {
        let before = self.indent.len();
        self.indent.push_str(indent);
        write(self);
        self.indent.truncate(before);
    }

    fn write_lines(&mut self, lines: &str) {
        lines.split('\n').for_each(|line| self.write_line(line));
    }

    fn write_line(&mut self, line: &str) {
        self.out.push_str(if line.is_empty() { self.indent.trim_end() } else { &self.indent });
        self.out.push_str(line);
        self.out.push('\n');
    }
}

/// Flattens a table cell's blocks to text, since Markdown cells cannot contain blocks.
fn cell_lines(blocks: &[OutlineBlock<'_>], lines: &mut Vec<String>) {
    for block in blocks {
        match block {
            OutlineBlock::Paragraph(runs) | OutlineBlock::Heading { runs, .. } => {
                lines.push(inline::write(runs, InlineContext::Cell))
            }
            OutlineBlock::Code { code, .. } => lines.extend(code.lines().map(inline::escape)),
            OutlineBlock::Quote(blocks) => cell_lines(blocks, lines),
            OutlineBlock::List { items, .. } => items.iter().for_each(|item| cell_lines(&item.blocks, lines)),
            OutlineBlock::Table(rows) => {
                rows.iter().flatten().for_each(|cell| cell_lines(&cell.blocks, lines))
            }
            OutlineBlock::Rule => {}
        }
    }
}

fn is_empty(block: &OutlineBlock<'_>) -> bool {
    match block {
        OutlineBlock::Paragraph(runs) => inline::is_empty(runs),
        OutlineBlock::List { items, .. } => items.is_empty(),
        OutlineBlock::Table(rows) => rows.iter().all(Vec::is_empty),
        _ => false,
    }
}

/// Returns true if a block can follow a paragraph without a blank line (CommonMark, "List items").
fn can_interrupt_paragraph(block: &OutlineBlock<'_>) -> bool {
    let OutlineBlock::List { start: None | Some(1), items } = block else { return false };
    let first = items.first().and_then(|item| item.blocks.first());
    matches!(first, Some(OutlineBlock::Paragraph(runs)) if !inline::is_empty(runs))
}
