//! Formats that a button turns on and off.

use std::ops::Range;

use crate::edit::{Edit, Selection};
use crate::lines::{self, Prefix, run};
use crate::{inline, tables};

/// Begins each selected line with a mark, or takes it away. `mark` gets the index of the line.
pub(crate) fn before(edit: &mut Edit, mark: impl Fn(usize) -> String) {
    let lines = edit.selected_lines().into_iter().filter(|line| !tables::is_row(&edit.text[line.clone()]));
    let old: Vec<_> = lines.map(|line| line_mark(&edit.text, line)).collect();
    let has_all = old.iter().all(|old| kind_of(&edit.text[old.clone()]) == kind_of(&mark(0)));
    for (index, old) in old.into_iter().enumerate().rev() {
        edit.replace(old, &if has_all { String::new() } else { mark(index) });
    }
}

/// The place of the mark of a heading, an item or a quote. These exclude each other.
pub(crate) fn line_mark(text: &str, line: Range<usize>) -> Range<usize> {
    let start = line.start + run(&text[line.clone()], " \t");
    let rest = &text[start..line.end];
    let length = match (heading_level(rest), Prefix::of(rest)) {
        (level @ 1.., _) => level + 1,
        (_, prefix) if prefix.lead.is_empty() => prefix.len(),
        _ if rest.starts_with("> ") => 2,
        _ => 0,
    };
    start..start + length
}

/// Returns the common form of marks that mean the same, such as `1. ` and `7) `.
fn kind_of(mark: &str) -> &str {
    match Prefix::of(mark) {
        prefix if !prefix.task.is_empty() => "- [ ] ",
        prefix if !prefix.digits().is_empty() => "1. ",
        prefix if prefix.is_item() => "- ",
        _ => mark,
    }
}

fn heading_level(line: &str) -> usize {
    Some(run(line, "#")).filter(|level| *level <= 6 && line[*level..].starts_with(' ')).unwrap_or(0)
}

pub(crate) fn heading(edit: &mut Edit, level: usize) {
    before(edit, |_| format!("{} ", "#".repeat(level)));
}

pub(crate) fn next_heading(edit: &mut Edit) {
    let level = heading_level(&edit.text[lines::at(&edit.text, edit.selection.head)]);
    // The third level is taken away by asking for it again.
    heading(edit, if level > 3 { 1 } else { (level + 1).min(3) });
}

pub(crate) fn link(edit: &mut Edit) {
    const ADDRESS: &str = "https://";
    let words = edit.selection.range();
    edit.replace_all(vec![(words.start..words.start, "["), (words.end..words.end, &format!("]({ADDRESS})"))]);
    let address = words.end + "[](".len();
    edit.select(if words.is_empty() {
        words.end + 1..words.end + 1
    } else {
        address..address + ADDRESS.len()
    });
}

pub(crate) fn code(edit: &mut Edit) {
    let [first, .., last] = &edit.selected_lines()[..] else { return inline::toggle(edit, "`") };
    let Selection { anchor, head } = edit.selection;
    edit.replace_all(vec![(first.start..first.start, "```\n"), (last.end..last.end, "\n```")]);
    let inside = |at: usize| at.min(last.end) + "```\n".len();
    edit.selection = Selection { anchor: inside(anchor), head: inside(head) };
}
