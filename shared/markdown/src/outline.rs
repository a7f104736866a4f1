//! The headings of a text.

use pulldown_cmark::{Event, Tag, TagEnd};

use crate::dialect::parse;

/// Most headings in an outline. Nobody finds one in a longer list.
const HEADINGS_MAX: usize = 500;

/// An entry of the outline.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Heading {
    /// The start of the heading.
    pub at: usize,
    /// Its level, from 1.
    pub level: u8,
    /// Its words without marks.
    pub words: String,
}

/// Returns the first headings that have words.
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
