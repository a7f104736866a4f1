//! Links to documents, headings and attached files (`docs/decisions/links.md`). A `[[wiki link]]` is another
//! way to write a relative URL.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;

use percent_encoding::percent_decode_str;
use pulldown_cmark::{Event, LinkType, Parser, Tag, TagEnd};

use crate::{COMMENT, DocumentImage, Embed, FRONT_MATTER, parse};

/// Maximum number of bytes that are searched for files. Parsing can use 100 times as much memory.
const SEARCHED_BYTES_MAX: usize = 4 << 20;

/// A link or an image in a document.
#[derive(Debug, Default)]
pub struct Link {
    /// The byte range of its markup.
    pub range: Range<usize>,
    /// The URL.
    pub url: String,
    /// The link text or alt text.
    pub text: String,
    /// True for an image, unless it is in a comment or in front matter.
    pub is_image: bool,
}

impl Link {
    /// Returns the byte range of the URL, unless it is escaped or defined elsewhere.
    pub fn url_range(&self, source: &str) -> Option<Range<usize>> {
        let is_url =
            |at: &usize| ["](", "](<", "[[", "=\"", "='"].iter().any(|it| source[..*at].ends_with(it));
        let starts = source[self.range.clone()].match_indices(&self.url);
        starts.map(|(at, _)| self.range.start + at).find(is_url).map(|at| at..at + self.url.len())
    }
}

/// Returns a document's links and images, in order.
pub fn links(source: &str) -> Vec<Link> {
    let mut links: Vec<Link> = Vec::new();
    for (event, range) in parse(if source.contains(['[', '<']) { source } else { "" }) {
        let is_image = matches!(event, Event::Start(Tag::Image { .. }));
        match (event, links.last_mut()) {
            (Event::Start(Tag::Link { link_type: LinkType::Email, .. }), _) => {}
            (Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }), _) => {
                links.push(Link { range, url: dest_url.into_string(), text: String::new(), is_image });
            }
            (Event::InlineHtml(html), _) if [COMMENT, FRONT_MATTER].contains(&&*html) => {
                let hidden = source[range.clone()].trim_start_matches("<!--");
                for (event, _) in with_wiki_links(hidden, Parser::new(hidden).into_offset_iter()) {
                    if let Event::Start(Tag::Link { dest_url: url, .. } | Tag::Image { dest_url: url, .. }) =
                        event
                    {
                        links.push(Link { range: range.clone(), url: url.to_string(), ..Link::default() });
                    }
                }
            }
            (Event::Text(text), Some(link)) if range.end <= link.range.end => link.text.push_str(&text),
            _ => {}
        }
    }
    links
}

/// Returns the decoded path of a relative URL, or `None` if the URL is external or only has a fragment.
pub fn local_path(url: &str) -> Option<String> {
    let path = url.split(['#', '?']).next()?.trim();
    let is_local = !path.is_empty() && !path.starts_with("//") && !path.split('/').next()?.contains(':');
    is_local.then(|| percent_decode_str(path).decode_utf8_lossy().into_owned())
}

/// Returns the name of the image or attachment that a URL may refer to: the path, or only the
/// [hash name](DocumentImage::name) of an uploaded image. If there is no such file, it may be a title.
pub fn file_name(url: &str) -> Option<String> {
    let has_extension = |path: &str| Path::new(path).extension().is_some_and(|it| it != "md");
    let path = local_path(url).filter(|path| has_extension(path) || path.starts_with("files/"))?;
    Some(path.strip_prefix("pictures/").filter(|it| DocumentImage::is_hash_name(it)).unwrap_or(&path).into())
}

/// Returns the [`file_name`] of each link and image.
pub fn file_names(source: &str) -> BTreeSet<String> {
    let links = links(&source[..source.floor_char_boundary(SEARCHED_BYTES_MAX)]);
    links.iter().filter_map(|link| file_name(&link.url)).collect()
}

/// Formats a wiki link that displays `title`.
pub fn wiki_link(path: &str, title: &str) -> String {
    let encode = |it| if "#[]|%\\`$<".contains(it) { format!("%{:X}", it as u8) } else { String::from(it) };
    let target: String = path.chars().map(encode).collect();
    if target == title {
        format!("[[{title}]]")
    } else {
        format!("[[{target}|{}]]", title.replace(['[', ']'], ""))
    }
}

/// Turns `[[target|text]]` into a link, and `![[image.png|text]]` into an image. pulldown-cmark's own option
/// would break citations such as `[[1]](url)`.
pub(crate) fn with_wiki_links<'a>(
    source: &'a str,
    events: impl Iterator<Item = (Event<'a>, Range<usize>)>,
) -> impl Iterator<Item = (Event<'a>, Range<usize>)> {
    let (mut out, mut is_verbatim) = (Vec::new(), false);
    for (event, range) in events {
        match event {
            Event::Start(Tag::CodeBlock(_) | Tag::Link { .. } | Tag::Image { .. }) => is_verbatim = true,
            Event::End(TagEnd::CodeBlock | TagEnd::Link | TagEnd::Image) => is_verbatim = false,
            Event::Text(_) if !is_verbatim && close_wiki_link(&source[..range.end], &mut out).is_some() => {
                continue;
            }
            _ => {}
        }
        out.push((event, range));
    }
    out.into_iter()
}

/// Replaces the last events if `source` ends in a wiki link. The parser emits each bracket as separate text.
fn close_wiki_link<'a>(source: &'a str, events: &mut Vec<(Event<'a>, Range<usize>)>) -> Option<()> {
    let (_, body) = source.strip_suffix("]]")?.rsplit_once(['[', ']', '\n'])?;
    let before =
        source[..source.len() - body.len() - 2].strip_suffix("[[").filter(|it| !it.ends_with('\\'))?;
    let first =
        events.iter().rposition(|(_, range)| range.start <= before.len() || range.end > source.len())?;
    let has_html = events[first..].iter().any(|(event, range)| {
        matches!(event, Event::InlineHtml(_))
            || source.get(range.clone()).is_none_or(|it| it.starts_with("</"))
    });
    let (Event::Text(opener), Range { start, .. }) = events[first].clone() else { return None };
    (matches!(&*opener, "[" | "![") && !has_html).then_some(())?;
    let (target, alias) = body.split_once('|').unwrap_or((body, ""));
    // In a table, the pipe is escaped.
    let url = Some(target.trim_end_matches('\\').trim()).filter(|it| !it.is_empty())?;
    let (url, link_type) =
        (url.replace(':', "%3A").replace('?', "%3F"), LinkType::WikiLink { has_pothole: false });
    let (tag, text) = if start < before.len() && Embed::parse(&url).is_some() {
        (
            Tag::Image { link_type, dest_url: url.into(), title: "".into(), id: "".into() },
            &body[target.len()..],
        )
    } else {
        let text = if alias.is_empty() { body } else { alias };
        (Tag::Link { link_type, dest_url: url.into(), title: "".into(), id: "".into() }, text)
    };
    let (whole, end) = (start..source.len(), Event::End(tag.to_end()));
    let text = (Event::Text(text.into()), whole.end - 2 - text.len()..whole.end - 2);
    events.splice(first.., [(Event::Start(tag), whole.clone()), text, (end, whole)]);
    Some(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::find_anchor;

    #[test]
    fn wiki_links_are_relative_urls() {
        let source = "[[a: b?#c|d]] [[1]](e) %%[[x]]%%\n\n|[[f\\|g]]|[[h|i]]|\n|-|-|-|\n\n    [[code]]";
        let found: Vec<_> = links(source).iter().map(|it| format!("{} {}", it.url, it.text)).collect();
        assert_eq!(found, ["a%3A b%3F#c d", "e [1]", "x ", "f g"]);
        for title in ["Plan", "C# [draft] | 100%25", "Q: why?", "`a` $b$ <c>", "*a* & b\\"] {
            assert_eq!(local_path(&links(&wiki_link(title, title))[0].url).unwrap(), title);
        }
    }

    #[test]
    fn fragments_find_headings_and_blocks() {
        let text = "# A b!\n# A b\nc ^d";
        let found = ["x#A%20b", "#a-b-1", "#^d", "#e", "a-b"].map(|url| find_anchor(text, url));
        assert_eq!(found, [Some(0), Some(7), Some(15), None, None]);
    }
}
