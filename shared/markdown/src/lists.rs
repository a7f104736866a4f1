//! Enter and Tab in lists and quotes.

use crate::edit::Edit;
use crate::lines::{self, Prefix};

/// Begins the next item, or the next line of a quote. An empty one goes one level out.
pub(crate) fn go_on(edit: &mut Edit) -> Option<()> {
    let (text, selected) = (&edit.text, edit.selection.range());
    let line = lines::at(text, selected.start);
    let prefix = Prefix::of(&text[line.clone()]);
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
        // Without an empty line, the next words would belong to the item above.
        let follows = lines::above(text, line.start).next().is_some_and(|above| !above.is_empty());
        let gap = if follows { format!("\n{kept}") } else { String::new() };
        edit.replace(line.start + kept.len()..line.end, &gap);
    }
    Some(())
}

/// Moves the selected items one level in or out, together with all that belongs to them.
pub(crate) fn indent(edit: &mut Edit, inwards: bool) -> Option<()> {
    let (text, selected) = (&edit.text, edit.selection.range());
    let first = lines::at(text, selected.start);
    let depth = Some(Prefix::of(&text[first.clone()])).filter(|prefix| prefix.is_item())?.lead.len();
    let above = item_above(text, first.start, |lead| lead < depth + usize::from(inwards));
    // A child begins below the words of its parent. The first item of a list can have no parent.
    let wanted = match above {
        Some(sibling) if inwards && sibling.lead.len() == depth => depth + sibling.marker.len(),
        Some(parent) if !inwards => parent.lead.len(),
        _ => return Some(()),
    };
    let moved: Vec<_> = lines::from(text, first.start)
        .map(|line| (line.start, Prefix::of(&text[line]).lead.len()))
        .take_while(|(start, lead)| *start == first.start || *start < selected.end || *lead > depth)
        .filter(|(_, lead)| *lead >= depth)
        .collect();
    for (start, _) in moved.iter().rev() {
        edit.replace(start + depth.min(wanted)..start + depth, &" ".repeat(wanted.saturating_sub(depth)));
    }
    renumber(edit, moved.len());
    Some(())
}

/// The nearest item above in the same list whose indentation passes a test.
fn item_above(text: &str, at: usize, test: impl Fn(usize) -> bool) -> Option<Prefix<'_>> {
    lines::above(text, at)
        .filter(|line| !line.is_empty())
        .map(|line| Prefix::of(&text[line]))
        .take_while(|prefix| prefix.is_item() || !prefix.lead.is_empty())
        .find(|prefix| prefix.is_item() && test(prefix.lead.len()))
}

/// Numbers `count` lines from the start of the selection. The other items are numbered when they are
/// rendered, because concurrent rewrites of a number would add up.
fn renumber(edit: &mut Edit, count: usize) {
    let own: Vec<_> = lines::from(&edit.text, edit.selection.range().start).take(count + 1).collect();
    // The indentation and the last number of each open list.
    let mut open: Vec<(usize, Option<u64>)> = Vec::new();
    let mut changes = Vec::new();
    for line in lines::block(&edit.text, edit.selection.head, |line| !line.trim().is_empty()) {
        let prefix = Prefix::of(&edit.text[line.clone()]);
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
            // Unlike two numbers, two whole markers can be told apart if they collide.
            let rest = &prefix.marker[prefix.digits().len()..];
            changes.push((start..start + prefix.marker.len(), format!("{number}{rest}")));
        }
    }
    edit.replace_all(changes.iter().map(|(range, marker)| (range.clone(), &marker[..])).collect());
}
