//! Converts lists and tasks.

use std::collections::BTreeSet;

use htmd::node::Node;

use super::css::StyleSheet;
use super::products::{list_part, task_state};
use super::style::InlineFormat;
use super::{Normalizer, attribute, children, descendants, writer};
use crate::FileError;
use crate::losses::LossKind;

/// Parts of the names of list styles that count with something other than digits.
const LETTERED: [&str; 4] = ["alpha", "latin", "roman", "greek"];

/// Returns the names of the Google Docs lists that are checklists. The export gives them ordinary bullets,
/// and only differs in that it strikes out the whole `li` element of a finished task.
pub(super) fn checklists(root: &Node<'_>, styles: &StyleSheet<'_>) -> BTreeSet<String> {
    let checklist = |list: &Node<'_>| {
        let part = list_part(list).filter(|it| it.is_from_google)?;
        items(list).any(|item| is_struck(&item, styles)).then_some(part.list)
    };
    descendants(root).iter().filter_map(checklist).collect()
}

impl Normalizer<'_> {
    /// Writes adjacent list elements, joining and nesting those that are parts of one list.
    pub(super) fn lists(&mut self, mut parts: &[Node<'_>], look: &InlineFormat) -> Result<(), FileError> {
        while let [first, rest @ ..] = parts {
            let belongs = |next: &&Node<'_>| level(next) > level(first) || continues(first, next);
            let (list, after) = parts.split_at(1 + rest.iter().take_while(belongs).count());
            if self.out.is_in_line() {
                for part in list {
                    if let Some(look) = self.enter_part(part, look) {
                        self.list_in_cell(part, &look)?;
                    }
                }
            } else {
                self.list(first, list, look)?;
            }
            parts = after;
        }
        Ok(())
    }

    /// Returns the formatting inside a list, or `None` if it is hidden. `look` already includes the style of
    /// an ordinary list.
    fn enter_part(&mut self, list: &Node<'_>, look: &InlineFormat) -> Option<InlineFormat> {
        if list_part(list).is_some() { self.enter(list, look) } else { Some(look.clone()) }
    }

    /// Writes a list as lines of text, since a Markdown cell cannot contain blocks.
    fn list_in_cell(&mut self, list: &Node<'_>, look: &InlineFormat) -> Result<(), FileError> {
        let mut numbers = item_numbers(list).into_iter();
        let indent = "\u{2003}".repeat(self.lists + usize::from(level(list)));
        self.lists += 1;
        for child in children(list) {
            if child.tag_name() == Some("li")
                && let Some(number) = numbers.next()
            {
                let marker = match self.task_state(&child) {
                    Some(true) => "☒",
                    Some(false) => "☐",
                    None if list.tag_name() == Some("ol") => &format!("{number}."),
                    None => "•",
                };
                self.out.write_prefix(&format!("{indent}{marker} "), true);
            }
            self.descend(|walk| walk.node(&child, look))?;
        }
        self.lists -= 1;
        Ok(())
    }

    /// Writes the parts of one list, which start with `first`. Google Docs and LibreOffice put a nested list
    /// after its parent item rather than inside it, so each item stays open until the next item begins.
    fn list(&mut self, first: &Node<'_>, parts: &[Node<'_>], look: &InlineFormat) -> Result<(), FileError> {
        let is_nested = |part: &Node<'_>| level(part) > level(first);
        let is_ordered = first.tag_name() == Some("ol");
        let own = parts.iter().filter(|it| is_ordered && !is_nested(it));
        let numbers: Vec<_> = own.flat_map(item_numbers).collect();
        // Markdown lists must be numbered consecutively. Any other numbering is written as literal text.
        let is_counted = numbers.windows(2).all(|pair| pair[0] + 1 == pair[1]);
        let start =
            u16::try_from(numbers.first().copied().unwrap_or(1)).ok().filter(|it| is_counted && *it > 0);
        let tag = if is_ordered && start.is_some() { "ol" } else { "ul" };
        let mut labels = numbers.into_iter().filter(|_| start.is_none());
        if is_ordered && self.is_lettered(first) {
            self.lose(LossKind::Numbering);
        }

        // Markdown would continue the numbers of an adjacent list.
        if tag == "ol" && (self.out.ends_with("</ol>") || self.out.ends_with("</ol></div>")) {
            self.out.block(&format!("<p>{}</p>", writer::source("<!-- -->")));
        }
        // A nested list needs a blank line before it, unless it starts at 1.
        let (open, close) = if start > Some(1) { ("<div>", "</div>") } else { ("", "") };
        self.out.block(&format!("{open}<{tag} start=\"{}\">", start.unwrap_or(1)));
        let mut has_item = false;
        for group in parts.chunk_by(|one, next| is_nested(one) && is_nested(next)) {
            if is_nested(&group[0]) {
                self.descend(|walk| walk.lists(group, look))?;
                continue;
            }
            let Some(look) = self.enter_part(&group[0], look) else { continue };
            for child in children(&group[0]) {
                let is_item = child.tag_name() == Some("li");
                if is_item || child.tag_name().is_some() && !has_item {
                    self.out.begin_item(std::mem::replace(&mut has_item, true));
                }
                if is_item && let Some(number) = labels.next() {
                    self.out.write_prefix(&format!("{number}\\. "), false);
                }
                let state = if is_item { self.task_state(&child) } else { None };
                if let Some(is_done) = state {
                    self.out.write_task_checkbox(is_done);
                }
                self.descend(|walk| walk.node(&child, &look.in_task(state == Some(true))))?;
            }
        }
        self.out.block(&format!("{}</{tag}>{close}", if has_item { "</li>" } else { "" }));
        Ok(())
    }

    /// Returns the state of an item that is a task: true if it is done.
    fn task_state(&self, item: &Node<'_>) -> Option<bool> {
        if let Some(is_done) = task_state(item) {
            return Some(is_done);
        }
        let bullet = self.styles.generated_content(item).unwrap_or_default();
        let has = |signs: [&str; 2]| signs.iter().any(|it| bullet.contains(it));
        if has(["☑", "2611"]) || has(["☒", "2612"]) {
            return Some(true);
        }
        let part = item.parent().and_then(|list| list_part(&list));
        let is_task = has(["☐", "2610"]) || part.is_some_and(|it| self.checklists.contains(&it.list));
        is_task.then(|| is_struck(item, self.styles))
    }

    /// Returns true if a list is numbered with letters or Roman numerals, or with several counters.
    fn is_lettered(&self, list: &Node<'_>) -> bool {
        let marker = items(list).next().and_then(|it| self.styles.generated_content(&it)).unwrap_or_default();
        let style = self.styles.properties(list).remove("list-style-type").unwrap_or_default();
        attribute(list, "type").is_some_and(|it| it != "1")
            || LETTERED.iter().any(|it| marker.contains(it) || style.contains(it))
            || marker.matches("counter(").count() > 1
    }
}

fn level(list: &Node<'_>) -> u8 {
    list_part(list).map_or(0, |it| it.level)
}

/// Returns true if `next` holds more items of the same list and level as `first`.
fn continues(first: &Node<'_>, next: &Node<'_>) -> bool {
    let identity = |node: &Node<'_>| list_part(node).map(|it| (it.list, it.level));
    let restarts = next.tag_name() == Some("ol") && item_numbers(next).first() == Some(&1);
    identity(first) == identity(next) && first.tag_name() == next.tag_name() && !restarts
}

fn is_struck(item: &Node<'_>, styles: &StyleSheet<'_>) -> bool {
    styles.properties(item).get("text-decoration").is_some_and(|it| it.contains("line-through"))
}

fn items<'a>(list: &Node<'a>) -> impl Iterator<Item = Node<'a>> + use<'a> {
    children(list).filter(|it| it.tag_name() == Some("li"))
}

/// Returns the numbers of a list's items.
fn item_numbers(list: &Node<'_>) -> Vec<i64> {
    let number = |node: &Node<'_>, name| attribute(node, name)?.trim().parse::<i32>().ok().map(i64::from);
    let items: Vec<_> = items(list).collect();
    let (first, step) = if list.attr("reversed").is_some() { (items.len() as i64, -1) } else { (1, 1) };
    let mut last = number(list, "start").unwrap_or(first) - step;
    let next = |item| {
        last = number(item, "value").unwrap_or(last + step);
        last
    };
    items.iter().map(next).collect()
}
