//! Inline HTML formatting, from either tags or styles.

use htmd::node::Node;

use super::{attribute, attribute_equals};

/// The inline formatting that Markdown supports.
#[derive(Debug, Clone, Default)]
pub(super) struct InlineFormat {
    pub(super) link: Option<String>,
    pub(super) is_bold: bool,
    pub(super) is_italic: bool,
    pub(super) is_struck: bool,
    pub(super) is_code: bool,
    pub(super) is_underlined: bool,
    pub(super) is_highlighted: bool,
    /// True for superscript, false for subscript.
    pub(super) is_raised: Option<bool>,
    /// True in headings and table headers, which are already bold.
    is_title: bool,
}

/// An element's parsed inline style. `None` inherits the surrounding format.
#[derive(Debug, Default)]
pub(super) struct ElementStyle {
    is_bold: Option<bool>,
    is_italic: Option<bool>,
    is_struck: bool,
    is_underlined: bool,
    is_monospace: bool,
    pub(super) is_hidden: bool,
    /// True for superscript, false for subscript.
    is_raised: Option<bool>,
    /// True for monospaced text that does not wrap.
    pub(super) is_source: bool,
    /// True if the element has formatting that Markdown cannot express.
    pub(super) has_other_looks: bool,
}

impl InlineFormat {
    /// Returns the formatting that applies inside an element. Styles override tags, because Google Docs wraps
    /// all content in a `b` element that is styled as non-bold.
    pub(super) fn for_element(&self, node: &Node<'_>, style: &ElementStyle) -> InlineFormat {
        let tag = node.tag_name().unwrap_or_default();
        InlineFormat {
            link: self.link.clone(),
            is_bold: style.is_bold.unwrap_or(self.is_bold || matches!(tag, "b" | "strong")) && !self.is_title,
            is_italic: style.is_italic.unwrap_or(self.is_italic || matches!(tag, "i" | "em" | "cite")),
            is_struck: self.is_struck || style.is_struck || matches!(tag, "s" | "del" | "strike"),
            is_code: self.is_code
                || matches!(tag, "code" | "tt" | "kbd" | "samp")
                || style.is_monospace && matches!(tag, "span" | "font"),
            is_underlined: self.is_underlined || style.is_underlined || tag == "u",
            is_highlighted: self.is_highlighted || tag == "mark",
            is_raised: style.is_raised.or(self.is_raised),
            is_title: self.is_title,
        }
    }

    pub(super) fn without_bold(&self) -> InlineFormat {
        InlineFormat { is_bold: false, is_title: true, ..self.clone() }
    }
}

/// Returns true if a font, or one in a list of fonts, is monospaced.
pub(in crate::prose) fn is_monospace(fonts: &str) -> bool {
    let fonts = fonts.to_lowercase().replace("monotype", "");
    ["mono", "courier", "consol", "menlo"].iter().any(|it| fonts.contains(it))
}

impl ElementStyle {
    pub(super) fn from_node(node: &Node<'_>) -> ElementStyle {
        let mut style = ElementStyle {
            is_hidden: node.attr("hidden").is_some()
                || attribute_equals(node, "aria-hidden", "true")
                // Google Docs renders task checkboxes as images.
                || attribute_equals(node, "aria-roledescription", "checkbox"),
            is_monospace: attribute(node, "face").is_some_and(|fonts| is_monospace(&fonts)),
            has_other_looks: matches!(node.tag_name(), Some("font" | "center")),
            is_raised: node.tag_name().filter(|tag| matches!(*tag, "sup" | "sub")).map(|tag| tag == "sup"),
            ..ElementStyle::default()
        };
        let declarations = attribute(node, "style").unwrap_or_default().to_lowercase();
        for (name, value) in declarations.split(';').filter_map(|it| it.split_once(':')) {
            let value = value.trim().trim_end_matches("!important").trim_end();
            match name.trim() {
                "font-weight" if value != "inherit" => {
                    style.is_bold =
                        Some(value.starts_with("bold") || value.parse().is_ok_and(|it: u16| it >= 600));
                }
                "font-style" if value != "inherit" => style.is_italic = Some(value != "normal"),
                "text-decoration" | "text-decoration-line" => {
                    style.is_struck = value.contains("line-through");
                    style.is_underlined = value.contains("underline");
                }
                "font-family" => style.is_monospace = is_monospace(value),
                "vertical-align" if matches!(value, "super" | "sub") && node.tag_name() == Some("span") => {
                    style.is_raised = Some(value == "super");
                }
                "display" => style.is_hidden |= value == "none",
                "white-space" => style.is_source = value == "pre",
                "color" | "background-color" | "font-size" | "text-align" => style.has_other_looks = true,
                _ => {}
            }
        }
        style.is_source &= style.is_monospace;
        style
    }
}
