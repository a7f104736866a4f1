//! Formatting toggled by toolbar buttons.

use std::ops::Range;

use crate::edit::{MarkdownEdit, Selection};
use crate::lines::{self, Prefix, leading_run_len};
use crate::{inline, tables};

/// Adds or removes a marker at the start of each selected line. `mark` receives the line index.
pub(crate) fn toggle_line_prefix(edit: &mut MarkdownEdit, mark: impl Fn(usize) -> String) {
    let lines = edit.selected_lines().into_iter().filter(|line| !tables::is_row(&edit.text[line.clone()]));
    let old: Vec<_> = lines.map(|line| line_marker(&edit.text, line)).collect();
    let has_all =
        old.iter().all(|old| canonical_marker(&edit.text[old.clone()]) == canonical_marker(&mark(0)));
    for (index, old) in old.into_iter().enumerate().rev() {
        edit.replace(old, &if has_all { String::new() } else { mark(index) });
    }
}

/// The range of a line's heading, list or quote marker. These are mutually exclusive.
pub(crate) fn line_marker(text: &str, line: Range<usize>) -> Range<usize> {
    let start = line.start + leading_run_len(&text[line.clone()], " \t");
    let rest = &text[start..line.end];
    let length = match (heading_level(rest), Prefix::parse(rest)) {
        (level @ 1.., _) => level + 1,
        (_, prefix) if prefix.lead.is_empty() => prefix.len(),
        _ if rest.starts_with("> ") => 2,
        _ => 0,
    };
    start..start + length
}

/// Returns the canonical form of equivalent markers, such as `1. ` and `7) `.
fn canonical_marker(mark: &str) -> &str {
    match Prefix::parse(mark) {
        prefix if !prefix.task.is_empty() => "- [ ] ",
        prefix if !prefix.digits().is_empty() => "1. ",
        prefix if prefix.is_item() => "- ",
        _ => mark,
    }
}

fn heading_level(line: &str) -> usize {
    Some(leading_run_len(line, "#"))
        .filter(|level| *level <= 6 && line[*level..].starts_with(' '))
        .unwrap_or(0)
}

pub(crate) fn heading(edit: &mut MarkdownEdit, level: usize) {
    toggle_line_prefix(edit, |_| format!("{} ", "#".repeat(level)));
}

pub(crate) fn next_heading(edit: &mut MarkdownEdit) {
    let level = heading_level(&edit.text[lines::at(&edit.text, edit.selection.head)]);
    // Requesting level 3 again toggles it off.
    heading(edit, if level > 3 { 1 } else { (level + 1).min(3) });
}

pub(crate) fn link(edit: &mut MarkdownEdit) {
    const ADDRESS: &str = "https://";
    let range = edit.selection.range();
    edit.replace_all(vec![(range.start..range.start, "["), (range.end..range.end, &format!("]({ADDRESS})"))]);
    let address = range.end + "[](".len();
    edit.select(if range.is_empty() {
        range.end + 1..range.end + 1
    } else {
        address..address + ADDRESS.len()
    });
}

pub(crate) fn code(edit: &mut MarkdownEdit) {
    let [first, .., last] = &edit.selected_lines()[..] else { return inline::toggle(edit, "`") };
    let Selection { anchor, head } = edit.selection;
    edit.replace_all(vec![(first.start..first.start, "```\n"), (last.end..last.end, "\n```")]);
    let inside = |at: usize| at.min(last.end) + "```\n".len();
    edit.selection = Selection { anchor: inside(anchor), head: inside(head) };
}
