//! A document's text without markup, for word counts and search results.

use pulldown_cmark::{Event, Tag, TagEnd};

use crate::dialect::parse;

/// Returns the text that a reader sees, with a line for each block and a tab after each table cell. Images,
/// comments, front matter, footnote labels and the table of contents are omitted.
///
/// # Examples
///
/// ```
/// assert_eq!(rustidocs_markdown::plain_text("# A **bold** [plan](https://example.org)"), "A bold plan\n");
/// ```
pub fn plain_text(source: &str) -> String {
    let (mut text, mut skipped_until) = (String::new(), 0);
    for (event, range) in parse(source) {
        match event {
            Event::End(TagEnd::TableCell) => text.push('\t'),
            Event::End(
                TagEnd::Emphasis | TagEnd::Strong | TagEnd::Strikethrough | TagEnd::Link | TagEnd::Image,
            ) => {}
            Event::End(_) | Event::HardBreak | Event::Rule => text.push('\n'),
            // In a tight list, no event ends the text before a nested block.
            Event::Start(Tag::List(_) | Tag::CodeBlock(_) | Tag::BlockQuote(_)) => text.push('\n'),
            _ if range.end <= skipped_until => {}
            Event::Start(Tag::Image { .. }) => skipped_until = range.end,
            Event::Start(Tag::Paragraph) if source[range.clone()].trim().eq_ignore_ascii_case("[toc]") => {
                skipped_until = range.end;
            }
            Event::Text(part) | Event::Code(part) | Event::InlineMath(part) | Event::DisplayMath(part) => {
                text.push_str(&part)
            }
            _ => {}
        }
    }
    text
}
