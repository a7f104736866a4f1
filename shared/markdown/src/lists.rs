//! Handles the Enter and Tab keys in lists and block quotes.

use crate::edit::MarkdownEdit;
use crate::lines::{self, Prefix};

/// Starts the next list item or quote line. If the current line is empty, outdents it instead.
pub(crate) fn continue_block(edit: &mut MarkdownEdit) -> Option<()> {
    let (text, selected) = (&edit.text, edit.selection.range());
    let line = lines::at(text, selected.start);
    let prefix = Prefix::parse(&text[line.clone()]);
    let content = line.start + prefix.len();
    let quote = prefix.lead.rfind('>');
    if !selected.is_empty() || selected.start < content || (!prefix.is_item() && quote.is_none()) {
        return None;
    }
    if !text[content..line.end].trim().is_empty() {
        let task = if prefix.task.is_empty() { "" } else { "[ ] " };
        edit.insert(selected.start, &format!("\n{}{}{task}", prefix.lead, prefix.marker));
        renumber(edit, 1);
    } else if prefix.is_item() && item_above(text, line.start, |lead| lead < prefix.lead.len()).is_some() {
        indent(edit, false)?;
    } else {
        let kept = &prefix.lead[..quote.filter(|_| !prefix.is_item()).unwrap_or(prefix.lead.len())];
        // Without a blank line, the following text would join the item above.
        let follows = lines::above(text, line.start).next().is_some_and(|above| !above.is_empty());
        let gap = if follows { format!("\n{kept}") } else { String::new() };
        edit.replace(line.start + kept.len()..line.end, &gap);
    }
    Some(())
}

/// Indents or outdents the selected items by one level, along with their contents.
pub(crate) fn indent(edit: &mut MarkdownEdit, inwards: bool) -> Option<()> {
    let (text, selected) = (&edit.text, edit.selection.range());
    let first = lines::at(text, selected.start);
    let depth = Some(Prefix::parse(&text[first.clone()])).filter(|prefix| prefix.is_item())?.lead.len();
    let above = item_above(text, first.start, |lead| lead < depth + usize::from(inwards));
    // A child aligns with its parent's text. A list's first item cannot have a parent.
    let wanted = match above {
        Some(sibling) if inwards && sibling.lead.len() == depth => depth + sibling.marker.len(),
        Some(parent) if !inwards => parent.lead.len(),
        _ => return Some(()),
    };
    let moved: Vec<_> = lines::starting_at(text, first.start)
        .map(|line| (line.start, Prefix::parse(&text[line]).lead.len()))
        .take_while(|(start, lead)| *start == first.start || *start < selected.end || *lead > depth)
        .filter(|(_, lead)| *lead >= depth)
        .collect();
    for (start, _) in moved.iter().rev() {
        edit.replace(start + depth.min(wanted)..start + depth, &" ".repeat(wanted.saturating_sub(depth)));
    }
    renumber(edit, moved.len());
    Some(())
}

/// The nearest preceding item in the same list whose indentation matches a predicate.
fn item_above(text: &str, at: usize, test: impl Fn(usize) -> bool) -> Option<Prefix<'_>> {
    lines::above(text, at)
        .filter(|line| !line.is_empty())
        .map(|line| Prefix::parse(&text[line]))
        .take_while(|prefix| prefix.is_item() || !prefix.lead.is_empty())
        .find(|prefix| prefix.is_item() && test(prefix.lead.len()))
}

/// Renumbers `count` lines from the start of the selection. Other items are renumbered only at render time,
/// because concurrent rewrites of the same number would be concatenated.
fn renumber(edit: &mut MarkdownEdit, count: usize) {
    let own: Vec<_> = lines::starting_at(&edit.text, edit.selection.range().start).take(count + 1).collect();
    // The indentation and the last number of each open list.
    let mut open: Vec<(usize, Option<u64>)> = Vec::new();
    let mut changes = Vec::new();
    for line in lines::block(&edit.text, edit.selection.head, |line| !line.trim().is_empty()) {
        let prefix = Prefix::parse(&edit.text[line.clone()]);
        let depth = prefix.lead.len();
        let last = open.iter().find(|list| list.0 == depth).and_then(|list| list.1);
        open.retain(|list| list.0 < depth);
        if !prefix.is_item() {
            continue;
        }
        let written = prefix.digits().parse().ok();
        let number = written.map(|own| last.map_or(if open.is_empty() { own } else { 1 }, |last| last + 1));
        open.push((depth, number));
        let start = line.start + depth;
        // The following item may have become the first of a nested list, which must start at 1.
        let is_own =
            own.iter().position(|it| *it == line).is_some_and(|index| index < count || last.is_none());
        if let Some(number) = number.filter(|_| is_own) {
            // Replace the whole marker, because two concurrently inserted markers can be told apart, whereas
            // two bare numbers would run together.
            let rest = &prefix.marker[prefix.digits().len()..];
            changes.push((start..start + prefix.marker.len(), format!("{number}{rest}")));
        }
    }
    edit.replace_all(changes.iter().map(|(range, marker)| (range.clone(), &marker[..])).collect());
}
