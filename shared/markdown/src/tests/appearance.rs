//! Describes how each word of a document is rendered, for the oracle of concurrent edits.

use std::collections::{BTreeMap, BTreeSet};

use pulldown_cmark::{Event, Tag, TagEnd};

use super::intent_test::TABLE;
use super::*;

/// The properties of each word, by word and property name. A repeated word can have several values.
pub(super) type Appearance = BTreeMap<(String, &'static str), BTreeSet<String>>;

/// Describes how each word is rendered. Fails if any markup is visible, or if a table row has the wrong
/// number of cells.
pub(super) fn appearance(text: &str) -> Result<Appearance, String> {
    let mut words = Appearance::new();
    let mut open = Vec::new();
    let mut task = None;
    let mut headers = BTreeMap::new();
    let mut column = 0;
    for (event, range) in parse(text) {
        match &event {
            Event::Start(tag) => open.push((tag.clone(), range.start)),
            Event::End(_) => drop(open.pop()),
            _ => {}
        }
        match &event {
            Event::Start(Tag::Table(_)) => headers.clear(),
            Event::Start(Tag::TableHead | Tag::TableRow) => {
                let line = &text[lines::at(text, range.start)];
                let fits = |tag: &Tag<'_>| matches!(tag, Tag::Table(it) if it.len() + 1 == line.matches('|').count());
                if !line.ends_with('|') || !open.iter().any(|(tag, _)| fits(tag)) {
                    return Err(format!("the row {line:?} is broken"));
                }
            }
            Event::End(TagEnd::TableCell) => column += 1,
            Event::End(TagEnd::TableHead | TagEnd::TableRow) => column = 0,
            Event::Start(Tag::Item) => task = None,
            Event::TaskListMarker(is_done) => task = Some(*is_done),
            _ => {}
        }
        let (Event::Text(content) | Event::Code(content)) = &event else { continue };
        for word in content.split_whitespace() {
            let mut set = |name, value: String| {
                let values: &mut BTreeSet<_> = words.entry((word.to_owned(), name)).or_default();
                // Only the innermost block is considered.
                values.retain(|_| name != "block");
                values.replace(value)
            };
            if word.len() != 3 || !word.chars().all(char::is_alphanumeric) {
                return Err(format!("{word:?} shows"));
            }
            set("exists", String::new()).and_then(|_| set("repeated", String::new()));
            let is_code = matches!(event, Event::Code(_));
            is_code.then(|| set("code", String::new()));
            for (tag, start) in &open {
                let starts_line = !text[*start..range.start].trim_start().contains('\n');
                match tag {
                    Tag::Strong => set("bold", String::new()),
                    Tag::Emphasis => set("italic", String::new()),
                    Tag::Strikethrough => set("strike", String::new()),
                    Tag::Link { .. } => set("link", String::new()),
                    Tag::Heading { level, .. } => set("block", level.to_string()),
                    Tag::BlockQuote(_)
                        if lines::Prefix::parse(&text[lines::at(text, range.start)]).lead.contains('>') =>
                    {
                        set("block", "quote".into())
                    }
                    Tag::Item if starts_line => {
                        let is_numbered = text[*start..].trim_start().starts_with(char::is_numeric);
                        set("block", format!("item, numbered: {is_numbered}, done: {task:?}"))
                    }
                    Tag::Table(aligns) => {
                        // New words start with `w`, so the original header sorts first.
                        let name = headers.entry(column).or_insert_with(|| {
                            let cell = text[range.start..].split(" |").next().unwrap().replace("https", "");
                            cell.split(|it: char| !it.is_alphanumeric())
                                .filter(|it| !it.is_empty())
                                .min()
                                .unwrap()
                                .to_owned()
                        });
                        set("column", if name.starts_with('w') { "new".into() } else { name.clone() });
                        let line = &text[lines::at(text, range.start)];
                        let is_same =
                            |row: &str| row.split(' ').any(|word| word.len() == 3 && line.contains(word));
                        set("row", format!("{:?}", TABLE.lines().position(is_same)));
                        (name == word).then(|| set("align", format!("{:?}", aligns[column]))).flatten()
                    }
                    _ => None,
                };
            }
        }
    }
    Ok(words)
}
