//! Inline HTML formatting, from either tags or styles.

use htmd::node::Node;

use super::css::Properties;
use super::{attribute, attribute_equals, has_class};
use crate::losses::{LossKind, is_listed};

/// The first words of properties that only affect spacing, page layout or interaction.
const LAYOUT: &str = "margin padding border outline width height min max line letter word overflow box flex \
                      grid gap row column columns align justify place float clear table caption empty page \
                      break orphans widows cursor pointer user touch transition animation will scroll resize \
                      caret appearance object aspect position top right bottom left inset z fill stroke \
                      counter list hyphens tab font text white vertical background color contain isolation \
                      opacity visibility display zoom print mso";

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
    /// True if line breaks in the source are displayed.
    pub(super) keeps_line_breaks: bool,
    /// True in headings and table headers, which are already bold.
    is_title: bool,
    /// True in a finished task, whose checkbox replaces the line through it.
    is_done: bool,
}

/// An element's parsed style. `None` inherits the surrounding format.
#[derive(Debug, Default)]
pub(super) struct ElementStyle {
    is_bold: Option<bool>,
    is_italic: Option<bool>,
    is_struck: bool,
    is_underlined: bool,
    is_highlighted: bool,
    is_monospace: bool,
    pub(super) is_hidden: bool,
    /// True for superscript, false for subscript.
    is_raised: Option<bool>,
    /// True for monospaced text that does not wrap.
    pub(super) is_source: bool,
    keeps_line_breaks: Option<bool>,
    /// True if the style makes the element a block.
    pub(super) is_block: bool,
    /// True for a box within a line.
    pub(super) is_box: bool,
    /// True for the title of a Google document, which is a paragraph.
    pub(super) is_title: bool,
    /// True if the background is removed. Notion uses `mark` elements for colored text.
    is_transparent: bool,
    /// The formatting that Markdown cannot express.
    pub(super) losses: Vec<LossKind>,
    /// The names of unknown properties.
    pub(super) unrecognized: Vec<String>,
}

impl InlineFormat {
    /// Returns the formatting that applies inside an element. Styles override tags, because Google Docs wraps
    /// all content in a `b` element that is styled as non-bold.
    pub(super) fn for_element(&self, node: &Node<'_>, style: &ElementStyle) -> InlineFormat {
        let tag = node.tag_name().unwrap_or_default();
        let marks_done = self.is_done && tag != "span" || has_class(node, "to-do-children-checked");
        InlineFormat {
            link: self.link.clone(),
            is_bold: style.is_bold.unwrap_or(self.is_bold || matches!(tag, "b" | "strong")) && !self.is_title,
            is_italic: style
                .is_italic
                .unwrap_or(self.is_italic || matches!(tag, "i" | "em" | "cite" | "var" | "dfn")),
            is_struck: self.is_struck
                || style.is_struck && !marks_done
                || matches!(tag, "s" | "del" | "strike"),
            is_code: self.is_code
                || matches!(tag, "code" | "tt" | "kbd" | "samp")
                || style.is_monospace && matches!(tag, "span" | "font"),
            is_underlined: self.is_underlined || style.is_underlined || matches!(tag, "u" | "ins"),
            is_highlighted: self.is_highlighted
                || style.is_highlighted
                || tag == "mark" && !style.is_transparent,
            is_raised: style.is_raised.or(self.is_raised),
            keeps_line_breaks: style.keeps_line_breaks.unwrap_or(self.keeps_line_breaks),
            is_title: self.is_title,
            is_done: self.is_done,
        }
    }

    pub(super) fn in_task(&self, is_done: bool) -> InlineFormat {
        InlineFormat { is_done, ..self.clone() }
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

/// Returns true for a property that sets a color, a size or the alignment.
pub(super) fn is_look(name: &str) -> bool {
    matches!(name, "color" | "background-color" | "font-size" | "text-align")
}

/// Returns true if text could be misread without these properties.
pub(super) fn has_meaning(properties: &Properties) -> bool {
    let has = |name: &str, value| properties.get(name).is_some_and(|it| it.contains(value));
    has("text-decoration", "line-through") || has("vertical-align", "su") || has("display", "none")
}

impl ElementStyle {
    pub(super) fn new(node: &Node<'_>, properties: &Properties) -> ElementStyle {
        let tag = node.tag_name().unwrap_or_default();
        let mut style = ElementStyle {
            is_hidden: node.attr("hidden").is_some() || attribute_equals(node, "aria-hidden", "true")
                // Google Docs renders task checkboxes as images.
                || attribute_equals(node, "aria-roledescription", "checkbox"),
            is_monospace: attribute(node, "face").is_some_and(|fonts| is_monospace(&fonts)),
            is_raised: matches!(tag, "sup" | "sub").then_some(tag == "sup"),
            is_title: tag == "p" && has_class(node, "title") && properties.contains_key("page-break-after"),
            ..ElementStyle::default()
        };
        for (name, value) in properties.iter().filter(|(_, value)| *value != "inherit") {
            style.add_property(tag, name, value);
        }
        style.is_source &= style.is_monospace;

        if matches!(tag, "font" | "center") || properties.keys().any(|it| is_look(it)) {
            style.losses.push(LossKind::TextLooks);
        }
        // An offset can turn text into a superscript or subscript.
        let is_offset =
            |side| properties.get(side).is_some_and(|it| it.contains(|it| matches!(it, '1'..='9')));
        if tag == "span" && style.is_raised.is_none() && (is_offset("top") || is_offset("bottom")) {
            style.unrecognized.push("top".to_owned());
        }
        style
    }

    fn add_property(&mut self, tag: &str, name: &str, value: &str) {
        let is_inline = matches!(tag, "span" | "a" | "font" | "small" | "b" | "i" | "em" | "strong");
        match (name, value) {
            ("text-decoration" | "vertical-align" | "display", _) if value.starts_with("var(") => {
                self.unrecognized.push(name.to_owned());
            }
            ("background-color", "#ffff00" | "#ff0" | "yellow") if is_inline => self.is_highlighted = true,
            ("font-weight", _) => {
                self.is_bold =
                    Some(value.starts_with("bold") || value.parse().is_ok_and(|it: u16| it >= 600));
            }
            ("font-style", _) => self.is_italic = Some(value != "normal"),
            ("font-family", _) => self.is_monospace = is_monospace(value),
            ("text-decoration", _) => {
                self.is_struck = value.contains("line-through");
                self.is_underlined = value.contains("underline");
                self.losses.extend(value.contains("overline").then_some(LossKind::Markings));
            }
            ("vertical-align", "super" | "sub") if is_inline => self.is_raised = Some(value == "super"),
            ("vertical-align", _) if is_inline && value.contains(|it| matches!(it, '1'..='9')) => {
                self.unrecognized.push(name.to_owned());
            }
            ("display", "none") | ("visibility", "hidden" | "collapse") | ("opacity" | "font-size", "0") => {
                self.is_hidden = true;
            }
            ("display", "block" | "flex" | "grid" | "list-item") => self.is_block = is_inline,
            ("display", "inline-block" | "inline-flex") => self.is_box = true,
            ("white-space", _) => {
                self.is_source = value == "pre";
                self.keeps_line_breaks = Some(value.starts_with("pre") || value == "break-spaces");
            }
            ("white-space-collapse", _) => self.keeps_line_breaks = Some(value != "collapse"),
            ("background-color", _) => self.is_transparent = matches!(value, "transparent" | "none"),
            (_, "none" | "normal" | "initial" | "unset" | "auto") => {}
            ("text-transform", _) => self.losses.push(LossKind::Capitals),
            ("background-image" | "list-style-image", _) if value.contains("url(") => {
                self.losses.push(LossKind::Pictures);
            }
            // Google Docs sets this on every image.
            ("transform", "rotate(0.00rad) translatez(0px)") | ("direction", "ltr") => {}
            _ if name.starts_with('-') || is_listed(LAYOUT, name.split('-').next().unwrap_or(name)) => {}
            _ => self.unrecognized.push(name.to_owned()),
        }
    }
}
