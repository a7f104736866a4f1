//! The supported subset of HTML. Tags are translated, and never copied to the output.

use html5gum::{Token, Tokenizer};

/// Parses the start or end tag that `text` begins with. Returns the name of an equivalent element, such as
/// `b` for `<strong>`, and the tag itself.
pub(super) fn parse_tag(text: &str) -> Option<(&'static str, &str)> {
    let rest = text.strip_prefix("</").or(text.strip_prefix('<'))?;
    let (inside, end) = rest.split_at(rest.find(['<', '>', '`'])?);
    let name = match &*inside.split([' ', '\t', '\r', '\n', '/']).next()?.to_ascii_lowercase() {
        "b" | "strong" => "b",
        "i" | "em" | "cite" | "var" => "i",
        "s" | "del" | "strike" => "s",
        "u" | "ins" => "u",
        "code" | "kbd" | "samp" | "tt" => "code",
        "span" | "font" | "small" | "big" | "abbr" => "span",
        "div" | "p" | "center" | "figure" | "figcaption" => "div",
        "summary" | "h1" | "h2" | "h3" | "h4" | "h5" | "h6" => "summary",
        name => ["a", "br", "details", "img", "mark", "sub", "sup"].into_iter().find(|it| *it == name)?,
    };
    let is_in_one_paragraph = !["\n\n", "\n- ", "\n--"].iter().any(|it| inside.contains(it));
    (end.starts_with('>') && is_in_one_paragraph).then(|| (name, &text[..=text.len() - end.len()]))
}

/// Returns the decoded value of a start tag's attribute, or an empty string.
pub(super) fn attribute(tag: &str, name: &str) -> String {
    let Some(Ok(Token::StartTag(tag))) = Tokenizer::new(tag).next() else { return String::new() };
    tag.attributes.get(name.as_bytes()).map(|it| String::from_utf8_lossy(it).into()).unwrap_or_default()
}

pub(super) fn is_page_break(tag: &str) -> bool {
    let style = attribute(tag, "style").replace(' ', "").replace("before", "after");
    style.contains("break-after:always") || style.contains("break-after:page")
}
