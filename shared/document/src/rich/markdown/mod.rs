//! Blocks as GitHub Flavored Markdown. `inline` writes the text inside them.

mod inline;

use inline::Place;

use super::outline::{Block, Cell, ListItem, SPAN_MAX};
use crate::text::with_lf;

/// Longest indentation, bytes. Every line repeats it, so deeper quotes and lists are not indented further.
const INDENT_BYTES_MAX: usize = 64;

#[derive(Default)]
struct Writer {
    out: String,
    /// The start of every line in the current quotes and list items.
    indent: String,
}

/// Returns the Markdown of blocks.
pub(super) fn write(blocks: &[Block<'_>]) -> String {
    let mut writer = Writer::default();
    writer.blocks(blocks, false);
    writer.out
}

impl Writer {
    /// Writes blocks with empty lines between them. `follows_text` is true after the first line of an item.
    fn blocks(&mut self, blocks: &[Block<'_>], follows_text: bool) {
        // Adjacent lists would merge, unless their markers differ.
        let mut has_other_marker = false;
        for (index, block) in blocks.iter().filter(|block| !is_empty(block)).enumerate() {
            if index > 0 || (follows_text && !interrupts_text(block)) {
                self.line("");
            }
            self.block(block, has_other_marker);
            has_other_marker = matches!(block, Block::List { .. }) && !has_other_marker;
        }
    }

    fn block(&mut self, block: &Block<'_>, has_other_marker: bool) {
        let is_too_deep = self.indent.len() >= INDENT_BYTES_MAX;
        match block {
            Block::Paragraph(runs) => self.lines(&inline::write(runs, Place::Paragraph)),
            Block::Heading { level, runs } => {
                self.line(
                    format!("{} {}", "#".repeat(*level), inline::write(runs, Place::Heading)).trim_end(),
                );
            }
            Block::Code { language, code } => {
                let longest = code.split(|letter| letter != '`').map(str::len).max().unwrap_or(0);
                let fence = "`".repeat(longest.max(2) + 1);
                self.line(&format!("{fence}{}", language.unwrap_or_default()));
                if !code.is_empty() {
                    // A carriage return ends a line too, and the next one needs its indentation.
                    self.lines(&with_lf(code));
                }
                self.line(&fence);
            }
            Block::Quote(blocks) if is_too_deep => self.blocks(blocks, false),
            Block::Quote(blocks) => self.indented("> ", |writer| writer.blocks(blocks, false)),
            Block::List { items, .. } if is_too_deep => {
                for item in items {
                    self.blocks(&item.blocks, false);
                    self.line("");
                }
            }
            Block::List { start, items } => {
                let (bullet, dot) = if has_other_marker { ("*", ")") } else { ("-", ".") };
                for (index, item) in (0..).zip(items) {
                    self.item(
                        &start.map_or(bullet.to_owned(), |start| format!("{}{dot}", start + index)),
                        item,
                    );
                }
            }
            Block::Rule => self.line("---"),
            Block::Table(rows) => self.table(rows),
        }
    }

    fn item(&mut self, marker: &str, item: &ListItem<'_>) {
        let (text, rest) = match &item.blocks[..] {
            [Block::Paragraph(runs), rest @ ..] => (inline::write(runs, Place::Paragraph), rest),
            all => (String::new(), all),
        };
        let check_box = item.checked.map_or("", |checked| if checked { "[x] " } else { "[ ] " });
        let mut lines = text.split('\n');
        self.line(format!("{marker} {check_box}{}", lines.next().unwrap_or_default()).trim_end());
        self.indented(&" ".repeat(marker.len() + 1), |writer| {
            lines.for_each(|line| writer.line(line));
            writer.blocks(rest, !text.is_empty() || item.checked.is_some());
        });
    }

    /// Writes a table. Its first row is the header, because Markdown has no table without one.
    fn table(&mut self, rows: &[Vec<Cell<'_>>]) {
        // The first row in which each of the first columns is no longer covered by a cell above.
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
            // Parsers fill short rows, but cut those that are longer than the header.
            let missing = if index == 0 { width - columns } else { usize::from(*columns == 0) };
            self.line(&format!("{line}{}", " |".repeat(missing)));
            if index == 0 {
                self.line(&format!("|{}", " --- |".repeat(width)));
            }
        }
    }

    fn indented(&mut self, indent: &str, write: impl FnOnce(&mut Writer)) {
        let before = self.indent.len();
        self.indent.push_str(indent);
        write(self);
        self.indent.truncate(before);
    }

    fn lines(&mut self, lines: &str) {
        lines.split('\n').for_each(|line| self.line(line));
    }

    fn line(&mut self, line: &str) {
        self.out.push_str(if line.is_empty() { self.indent.trim_end() } else { &self.indent });
        self.out.push_str(line);
        self.out.push('\n');
    }
}

/// Collects the text of blocks in a table cell, where Markdown has no blocks.
fn cell_lines(blocks: &[Block<'_>], lines: &mut Vec<String>) {
    for block in blocks {
        match block {
            Block::Paragraph(runs) | Block::Heading { runs, .. } => {
                lines.push(inline::write(runs, Place::Cell))
            }
            Block::Code { code, .. } => lines.extend(code.lines().map(inline::escaped)),
            Block::Quote(blocks) => cell_lines(blocks, lines),
            Block::List { items, .. } => items.iter().for_each(|item| cell_lines(&item.blocks, lines)),
            Block::Table(rows) => rows.iter().flatten().for_each(|cell| cell_lines(&cell.blocks, lines)),
            Block::Rule => {}
        }
    }
}

fn is_empty(block: &Block<'_>) -> bool {
    match block {
        Block::Paragraph(runs) => inline::is_empty(runs),
        Block::List { items, .. } => items.is_empty(),
        Block::Table(rows) => rows.iter().all(Vec::is_empty),
        _ => false,
    }
}

/// Returns true if a block needs no empty line after a paragraph (CommonMark, "List items").
fn interrupts_text(block: &Block<'_>) -> bool {
    let Block::List { start: None | Some(1), items } = block else { return false };
    let first = items.first().and_then(|item| item.blocks.first());
    matches!(first, Some(Block::Paragraph(runs)) if !inline::is_empty(runs))
}
