//! Converts code blocks and callouts.

use htmd::Element;
use htmd::element_handler::{HandlerResult, Handlers};
use htmd::node::Node;

use super::products::{CODE_DELIMITERS, code_language, is_callout_emoji};
use super::style::{ElementStyle, InlineFormat};
use super::{Normalizer, children, descendants, text_content, writer};
use crate::FileError;
use crate::losses::LossKind;
use crate::prose::marks::is_mark;

/// Maximum length of an emoji, which can consist of several characters.
const EMOJI_BYTES_MAX: usize = 32;

impl Normalizer<'_> {
    pub(super) fn code(&mut self, node: &Node<'_>, look: &mut InlineFormat) -> Result<(), FileError> {
        let code = text_content(node);
        for lost in descendants(node).iter().filter(|it| it.tag_name() == Some("wbr")) {
            self.node(lost, look)?;
        }
        // A code block can only contain plain text, which turns 10³ into 103.
        let has_meaning = |inner: &Node<'_>| {
            let style = ElementStyle::new(inner, &self.styles.properties(inner));
            let look = InlineFormat::default().for_element(inner, &style);
            look.is_struck || look.is_raised.is_some()
        };
        if descendants(node).iter().filter(|it| it.tag_name().is_some()).any(has_meaning) {
            self.lose(LossKind::Unrecognized);
        }
        if self.out.is_in_line() || code.replace(is_mark, "").trim().is_empty() {
            look.is_code = true;
            for line in code.lines() {
                self.out.write_text(line, look);
                self.out.write_separator();
            }
        } else {
            self.out.write_code(code.trim_end(), code_language(node).as_deref());
        }
        Ok(())
    }

    /// Returns true for a paragraph of plain, monospaced spans, which is how word processors format code.
    pub(super) fn is_code_line(&self, node: &Node<'_>) -> bool {
        let is_code = |child: Node<'_>| match child.tag_name() {
            Some("span") => {
                let style = ElementStyle::new(&child, &self.styles.properties(&child));
                let look = InlineFormat::default().for_element(&child, &style);
                let is_text = children(&child).all(|it| matches!(it.tag_name(), None | Some("br")));
                is_text && look.is_code && !look.is_struck && look.is_raised.is_none() && !style.is_hidden
            }
            Some(_) => false,
            None => child.text().is_none_or(|it| it.trim().is_empty()),
        };
        node.tag_name() == Some("p")
            && !self.out.is_in_line()
            && children(node).any(|it| it.tag_name().is_some())
            && children(node).all(is_code)
    }

    /// Writes [lines of code](Self::is_code_line) as a block. A single line stays inline code.
    pub(super) fn code_lines(&mut self, lines: &[Node<'_>], look: &InlineFormat) -> Result<(), FileError> {
        let code: Vec<String> = lines.iter().map(displayed_line).collect();
        let code = code.join("\n").replace('\u{a0}', " ").replace(CODE_DELIMITERS, "");
        if !code.trim().contains('\n') {
            return lines.iter().try_for_each(|line| self.node(line, look));
        }
        self.out.write_code(code.trim_start_matches('\n').trim_end(), None);
        Ok(())
    }

    /// Writes a callout. Its emoji becomes its title.
    pub(super) fn callout(
        &mut self,
        node: &Node<'_>,
        kind: &str,
        look: &InlineFormat,
    ) -> Result<(), FileError> {
        let mut content: Vec<_> = children(node).collect();
        let mut marker = format!("[!{kind}]");
        if content.first().is_some_and(is_callout_emoji)
            && text_content(&content[0]).trim().len() <= EMOJI_BYTES_MAX
        {
            marker = format!("{marker} {}", text_content(&content.remove(0)).trim());
        }
        self.out.block(&format!("<blockquote><p>{}</p>", writer::source(marker.trim_end())));
        self.descend(|walk| walk.siblings(&content, look))?;
        self.out.block("</blockquote>");
        Ok(())
    }
}

/// Returns the text of a paragraph. Line breaks in the HTML source, and their indentation, are not part of
/// it.
fn displayed_line(paragraph: &Node<'_>) -> String {
    let text = |node: &Node<'_>| match node.text() {
        Some(text) if text.contains('\n') => text.split_ascii_whitespace().collect::<Vec<_>>().join(" "),
        Some(text) => text.to_string(),
        None if node.tag_name() == Some("br") => "\n".to_owned(),
        None => String::new(),
    };
    descendants(paragraph).iter().map(text).collect()
}

/// Converts a quote to Markdown. If the first line of a callout is bold, it becomes the title.
pub(super) fn quote(handlers: &dyn Handlers, element: &Element) -> Option<HandlerResult> {
    let quote = handlers.fallback(element)?.content;
    let mut lines = quote.trim().lines().peekable();
    let Some(marker) = lines.next().filter(|it| it.starts_with("> [!")) else { return Some(quote.into()) };
    let is_blank = |line: &&str| line.trim_end() == ">";
    lines.next_if(is_blank);

    let mut marker = marker.to_owned();
    let bold = lines.peek().and_then(|it| it.trim_end().strip_prefix("> **")?.strip_suffix("**"));
    if let Some(title) = bold.filter(|it| !it.contains("**")) {
        // The kind is the default title.
        if !marker.eq_ignore_ascii_case(&format!("> [!{title}]")) {
            marker = format!("{marker} {title}");
        }
        lines.next();
        lines.next_if(is_blank);
    }
    // Not every block can interrupt the paragraph that the marker starts.
    let starts_block =
        |line: &&str| !line[1..].trim_start().starts_with(|it: char| it.is_alphabetic() || it == '*');
    let gap = lines.peek().is_some_and(starts_block).then_some(">");
    let all: Vec<_> = [marker.as_str()].into_iter().chain(gap).chain(lines).collect();
    Some(format!("\n\n{}\n\n", all.join("\n")).into())
}
