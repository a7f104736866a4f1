//! A document's headings.

use pulldown_cmark::{Event, Tag, TagEnd};

use crate::dialect::parse;

/// Maximum number of headings in an outline. A longer list would be unusable.
const HEADINGS_MAX: usize = 500;

/// An outline entry.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Heading {
    /// The start of the heading.
    pub at: usize,
    /// The heading level, starting at 1.
    pub level: u8,
    /// The heading text, without markup.
    pub words: String,
}

/// Returns the non-empty headings, up to `HEADINGS_MAX`.
pub fn outline(text: &str) -> Vec<Heading> {
    let (mut headings, mut open) = (Vec::new(), None);
    for (event, range) in parse(text) {
        match (event, &mut open) {
            (Event::Start(Tag::Heading { level, .. }), _) => {
                open = Some(Heading { at: range.start, level: level as u8, words: String::new() });
            }
            (Event::Text(words) | Event::Code(words), Some(heading)) => heading.words.push_str(&words),
            (Event::InlineMath(tex), Some(heading)) => heading.words.extend(["$", &tex, "$"]),
            (Event::FootnoteReference(label), Some(heading)) => heading.words.push_str(&label),
            (Event::HardBreak, Some(heading)) => heading.words.push(' '),
            (Event::End(TagEnd::Heading(_)), _) => {
                headings.extend(open.take().filter(|it| !it.words.is_empty()))
            }
            _ => {}
        }
    }
    headings.truncate(HEADINGS_MAX);
    headings
}
