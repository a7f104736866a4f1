//! A document's headings.

use percent_encoding::percent_decode_str;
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
    pub title: String,
}

/// Returns the non-empty headings, up to `HEADINGS_MAX`.
pub fn outline(text: &str) -> Vec<Heading> {
    let (mut headings, mut open) = (Vec::new(), None);
    for (event, range) in parse(text) {
        match (event, &mut open) {
            (Event::Start(Tag::Heading { level, .. }), _) => {
                open = Some(Heading { at: range.start, level: level as u8, title: String::new() });
            }
            (Event::Text(title) | Event::Code(title), Some(heading)) => heading.title.push_str(&title),
            (Event::InlineMath(tex), Some(heading)) => heading.title.extend(["$", &tex, "$"]),
            (Event::FootnoteReference(label), Some(heading)) => heading.title.push_str(&label),
            (Event::HardBreak, Some(heading)) => heading.title.push(' '),
            (Event::End(TagEnd::Heading(_)), _) => {
                headings.extend(open.take().filter(|it| !it.title.is_empty()))
            }
            _ => {}
        }
    }
    headings.truncate(HEADINGS_MAX);
    headings
}

/// Returns the byte offset that a URL's fragment refers to: a heading, by its text or GitHub-style anchor,
/// or the line that ends in a block id such as `^a1`.
pub fn find_anchor(text: &str, url: &str) -> Option<usize> {
    let fragment = percent_decode_str(url.rsplit_once('#')?.1).decode_utf8_lossy();
    if fragment.starts_with('^') {
        return text.find(&format!("{fragment}\n")).or(text.strip_suffix(&*fragment).map(str::len));
    }
    let (headings, key) =
        (outline(text), |it: &str| it.to_lowercase().replace(|it: char| !it.is_alphanumeric(), ""));
    let find = |name, index| Some(headings.iter().filter(|it| key(&it.title) == key(name)).nth(index)?.at);
    find(&fragment, 0)
        .or_else(|| fragment.rsplit_once('-').and_then(|(name, at)| find(name, at.parse().ok()?)))
}
