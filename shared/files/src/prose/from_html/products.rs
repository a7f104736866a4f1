//! The markup that Google Docs, Notion, Confluence and Outline use where HTML has no element of its own.

use htmd::node::Node;
use percent_encoding::percent_decode_str;

use super::{attribute, attribute_equals, children, classes, descendants, has_class, text_content};

/// The characters that Google Docs puts at the start and the end of a code block.
pub(super) const CODE_DELIMITERS: [char; 2] = ['\u{ec03}', '\u{ec02}'];

/// The classes of Notion's lists. Each item has a list element of its own.
const NOTION_LISTS: [&str; 4] = ["bulleted-list", "numbered-list", "to-do-list", "toggle"];

/// A part of a list that was exported as several adjacent elements.
pub(super) struct ListPart {
    /// The name that all parts of the list share.
    pub(super) list: String,
    /// The zero-based nesting level.
    pub(super) level: u8,
    pub(super) is_from_google: bool,
}

/// Recognizes a part of a list. Google Docs does not nest lists, but gives each the class `lst-kix_ID-LEVEL`.
pub(super) fn list_part(node: &Node<'_>) -> Option<ListPart> {
    node.tag_name().filter(|tag| matches!(*tag, "ul" | "ol"))?;
    classes(node).into_iter().find_map(|class| {
        if NOTION_LISTS.contains(&class.as_str()) {
            return Some(ListPart { list: class, level: 0, is_from_google: false });
        }
        let (list, level) = class.strip_prefix("lst-")?.rsplit_once('-')?;
        Some(ListPart { list: list.to_owned(), level: level.parse().ok()?, is_from_google: true })
    })
}

/// Returns the state of a list item that is a task: true if it is done.
pub(super) fn task_state(item: &Node<'_>) -> Option<bool> {
    if let Some(state) = attribute(item, "aria-checked").or(attribute(item, "data-checked")) {
        return Some(state == "true");
    }
    let is_task = item.attr("data-inline-task-id").is_some()
        || attribute_equals(item, "data-type", "checkbox_item")
        || item.parent().is_some_and(|list| has_class(&list, "inline-task-list"));
    is_task.then(|| has_class(item, "checked"))
}

/// Returns the state of an element that is displayed as a checkbox: true if it is checked.
pub(super) fn checkbox_state(node: &Node<'_>) -> Option<bool> {
    match node.tag_name()? {
        "input" if attribute_equals(node, "type", "checkbox") => Some(node.attr("checked").is_some()),
        "img" if attribute_equals(node, "alt", "checked") => Some(true),
        "img" if attribute_equals(node, "alt", "unchecked") => Some(false),
        "li" => None,
        _ if has_class(node, "checkbox-on") => Some(true),
        _ if has_class(node, "checkbox-off") => Some(false),
        _ if attribute_equals(node, "role", "checkbox") && text_content(node).trim().is_empty() => {
            Some(attribute_equals(node, "aria-checked", "true"))
        }
        _ => None,
    }
}

/// Returns the kind of a callout, as written in Markdown.
pub(super) fn callout_kind(node: &Node<'_>) -> Option<&'static str> {
    node.tag_name().filter(|tag| matches!(*tag, "div" | "figure" | "aside" | "blockquote"))?;
    let is_notice = has_class(node, "notice-block") || has_class(node, "admonition");
    let kind = classes(node).into_iter().find_map(|class| match class.as_str() {
        "confluence-information-macro-tip" | "markdown-alert-tip" => Some("TIP"),
        // Confluence's notes are yellow, and its warnings are red.
        "confluence-information-macro-note" | "markdown-alert-warning" => Some("WARNING"),
        "confluence-information-macro-warning" | "markdown-alert-caution" => Some("CAUTION"),
        "markdown-alert-important" => Some("IMPORTANT"),
        "tip" | "success" if is_notice => Some("TIP"),
        "warning" if is_notice => Some("WARNING"),
        _ => None,
    });
    let general = ["callout", "confluence-information-macro", "markdown-alert-note"];
    kind.or((is_notice || general.iter().any(|it| has_class(node, it))).then_some("NOTE"))
}

/// Returns true for an image that decorates a callout or a property, and for a user's avatar.
pub(super) fn is_icon(node: &Node<'_>) -> bool {
    has_class(node, "icon") && (text_content(node).trim().is_empty() || has_class(node, "user-icon"))
}

/// Returns true for the child of a callout that holds only its emoji.
pub(super) fn is_callout_emoji(node: &Node<'_>) -> bool {
    let mut inside = children(node);
    inside.next().is_some_and(|it| has_class(&it, "icon")) && inside.next().is_none()
}

/// Returns true for our own page break, and for that of Google Docs.
pub(super) fn is_page_break(node: &Node<'_>) -> bool {
    let styles = ["page-break-after: always", "page-break-before:always;display:none;"];
    matches!(node.tag_name(), Some("div" | "hr"))
        && node.first_child().is_none()
        && styles.iter().any(|it| attribute_equals(node, "style", it))
}

/// Returns the language of a `pre` element, which may also be set on an element in it or around it.
pub(super) fn code_language(pre: &Node<'_>) -> Option<String> {
    let declared = |node: &Node<'_>| {
        let settings = attribute(node, "data-syntaxhighlighter-params").or(attribute(node, "class"));
        let brush = settings.and_then(|it| Some(it.split_once("brush:")?.1.split(';').next()?.to_owned()));
        let class = classes(node).into_iter().find_map(|class| {
            let prefixes = ["language-", "lang-", "highlight-source-"];
            prefixes.iter().find_map(|it| class.strip_prefix(it)).map(str::to_owned)
        });
        attribute(node, "data-language").or(attribute(node, "data-lang")).or(brush).or(class)
    };
    let language = descendants(pre).iter().chain(&pre.parent()).find_map(declared)?.to_lowercase();
    let word = language.split_whitespace().next()?;
    (!matches!(word, "plain" | "none") && !word.contains('`')).then(|| word.to_owned())
}

/// Returns the destination of a link that goes through Google's redirect, and any other URL unchanged.
pub(super) fn direct_url(url: String) -> String {
    let redirects = ["https://www.google.com/url?", "http://www.google.com/url?"];
    let query = redirects.iter().find_map(|it| url.strip_prefix(it));
    let target = query.and_then(|query| query.split('&').find_map(|it| it.strip_prefix("q=")));
    match target.and_then(|it| percent_decode_str(it).decode_utf8().ok()) {
        Some(target) => target.into_owned(),
        None => url,
    }
}

/// Returns the Markdown for a Google Docs link to a footnote, or for the link back that starts the footnote.
pub(super) fn footnote_label(node: &Node<'_>) -> Option<String> {
    let url = attribute(node, "href")?;
    let name = url.strip_prefix("#ftnt")?;
    match name.strip_prefix("_ref") {
        Some(number) => Some(format!("[^{}]:", number.parse::<u32>().ok()?)),
        None => Some(format!("[^{}]", name.parse::<u32>().ok()?)),
    }
}
