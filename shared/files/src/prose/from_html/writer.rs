//! Writes normalized HTML. Adjacent text with the same formatting is wrapped in a single set of tags, with
//! surrounding spaces placed outside the tags.

use super::style::InlineFormat;
use crate::prose::escape_markup;

/// Tag name of an element whose `title` attribute holds raw Markdown.
pub(super) const SOURCE_TAG: &str = "markdown-source";

/// Placeholder for an ampersand that should not be escaped. `htmd` escapes every ampersand, even in link
/// URLs.
pub(super) const AMPERSAND: &str = "\u{fdd0}";

/// The context in which subsequent text will be written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum TextContext {
    #[default]
    BetweenBlocks,
    Paragraph,
    /// The first paragraph of a list item. It is written without a tag to produce a tight Markdown list.
    Item,
    /// A heading or a cell.
    Line,
}

#[derive(Debug, Default)]
pub(super) struct HtmlWriter {
    html: String,
    place: TextContext,
    /// True if the current paragraph, item or line contains text.
    has_words: bool,
    /// Pending space or break to emit before the next text.
    space: &'static str,
    /// Opening and closing tags of the open formats, outermost first.
    open: Vec<(String, String)>,
    /// True if the output contains anything other than plain text paragraphs.
    pub(super) has_formats: bool,
}

impl HtmlWriter {
    pub(super) fn is_empty(&self) -> bool {
        self.html.is_empty()
    }

    pub(super) fn is_in_line(&self) -> bool {
        self.place == TextContext::Line
    }

    pub(super) fn finish(mut self) -> String {
        self.end_paragraph();
        self.html
    }

    pub(super) fn write_text(&mut self, text: &str, look: &InlineFormat) {
        // Browsers copy the spaces around formatted text as non-breaking spaces.
        let is_space = |letter: char| letter.is_ascii_whitespace() || letter == '\u{a0}';
        let words = text.trim_matches(is_space);
        if text.starts_with(is_space) && self.space.is_empty() {
            self.space = " ";
        }
        if !words.is_empty() {
            self.write(&escape_text(words), look);
            self.space = if text.ends_with(is_space) { " " } else { "" };
        }
    }

    /// Writes an inline element.
    pub(super) fn inline(&mut self, html: &str, look: &InlineFormat) {
        let mut look = look.clone();
        look.is_code = false;
        self.has_formats = true;
        self.write(html, &look);
    }

    pub(super) fn write_raw_markdown(&mut self, markdown: &str, look: &InlineFormat) {
        self.inline(&source(markdown), look);
    }

    /// Writes a task checkbox if the writer is at the start of a list item.
    pub(super) fn write_task_checkbox(&mut self, is_done: bool) {
        self.write_item_prefix(if is_done { "[x] " } else { "[ ] " });
    }

    /// Writes a Markdown prefix if the writer is at the start of a list item.
    pub(super) fn write_item_prefix(&mut self, markdown: &str) {
        if self.place == TextContext::Item && !self.has_words {
            self.html.push_str(&source(markdown));
        }
    }

    /// Writes a line break. Two consecutive breaks end the paragraph.
    pub(super) fn line_break(&mut self) {
        if self.is_in_line() || self.space == "<br>" {
            self.write_separator();
        } else {
            self.space = "<br>";
        }
    }

    /// Separates the preceding text from what follows, with a paragraph break if possible.
    pub(super) fn write_separator(&mut self) {
        if self.is_in_line() {
            self.space = " ";
        } else if self.has_words {
            self.end_paragraph();
        }
    }

    /// Writes block tags, or a space in an inline context.
    pub(super) fn block(&mut self, html: &str) {
        if self.is_in_line() {
            return self.write_separator();
        }
        self.end_paragraph();
        self.has_formats = true;
        self.html.push_str(html);
    }

    pub(super) fn begin_item(&mut self, follows_item: bool) {
        self.block(if follows_item { "</li><li>" } else { "<li>" });
        self.place = TextContext::Item;
    }

    pub(super) fn begin_line(&mut self, tag: &str) {
        self.block(&format!("<{tag}>"));
        self.place = TextContext::Line;
    }

    pub(super) fn end_line(&mut self, tag: &str) {
        self.end_paragraph();
        let start = format!("<{tag}>");
        // An empty heading is just spacing.
        match self.html.strip_suffix(&start).filter(|_| tag.starts_with('h')) {
            Some(before) => self.html.truncate(before.len()),
            None => self.html.push_str(&format!("</{tag}>")),
        }
    }

    fn write(&mut self, html: &str, look: &InlineFormat) {
        if self.place == TextContext::BetweenBlocks {
            self.html.push_str("<p>");
            self.place = TextContext::Paragraph;
        }
        let wanted = tags(look);
        let space = std::mem::take(&mut self.space);
        // Inline code cannot contain a line break.
        let stays = |(open, wanted): &(&(String, String), _)| *open == *wanted && space != "<br>";
        let kept = self.open.iter().zip(&wanted).take_while(stays).count();
        // `**Note:**word` is not bold in Markdown, but `**Note**:word` is.
        let is_tight = space.is_empty() && html.starts_with(char::is_alphanumeric);
        let ends_emphasis =
            kept < self.open.len() && self.open.last().is_some_and(|(start, _)| start != "<code>");
        let end = if is_tight && ends_emphasis {
            trim_trailing_punctuation(&self.html).len()
        } else {
            self.html.len()
        };
        let signs = self.html.split_off(end);
        // The same applies at the start of emphasis: `a**(b**` is not bold.
        let begins_emphasis = kept < wanted.len() && !look.is_code && look.link.is_none();
        let words = trim_leading_punctuation(html);
        let is_joined = space.is_empty() && self.has_words && !words.is_empty();
        let (first_signs, html) =
            html.split_at(if is_joined && begins_emphasis { html.len() - words.len() } else { 0 });
        self.close(kept);
        self.html.extend([signs.as_str(), if self.has_words { space } else { "" }, first_signs]);
        self.html.extend(wanted[kept..].iter().map(|(start, _)| start.as_str()));
        self.html.push_str(html);
        self.has_formats |= !wanted.is_empty();
        (self.open, self.has_words) = (wanted, true);
    }

    fn close(&mut self, kept: usize) {
        self.html.extend(self.open.drain(kept..).rev().map(|(_, end)| end));
    }

    fn end_paragraph(&mut self) {
        self.close(0);
        self.html.push_str(if self.place == TextContext::Paragraph { "</p>" } else { "" });
        (self.place, self.has_words, self.space) = (TextContext::BetweenBlocks, false, "");
    }
}

/// True for punctuation that is not part of a tag or entity.
fn is_punctuation(letter: char) -> bool {
    !letter.is_alphanumeric() && !letter.is_whitespace() && !"<>&;".contains(letter)
}

fn trim_leading_punctuation(html: &str) -> &str {
    let rest = html.trim_start_matches(is_punctuation);
    rest.trim_start_matches("&quot;").trim_start_matches(is_punctuation)
}

fn trim_trailing_punctuation(html: &str) -> &str {
    html.trim_end_matches(is_punctuation).trim_end_matches("&quot;").trim_end_matches(is_punctuation)
}

/// Escapes text or a URL for HTML. Input that has no semicolon cannot contain an entity.
pub(super) fn escape_text(words: &str) -> String {
    if words.contains(';') { escape_markup(words) } else { escape_markup(&words.replace('&', AMPERSAND)) }
}

pub(super) fn source(markdown: &str) -> String {
    format!("<{SOURCE_TAG} title=\"{}\"></{SOURCE_TAG}>", escape_markup(markdown))
}

/// Returns the opening and closing tags for a set of formats, outermost first.
fn tags(look: &InlineFormat) -> Vec<(String, String)> {
    let tag = |name: &str| (format!("<{name}>"), format!("</{name}>"));
    let formats = [
        look.link
            .as_ref()
            .map(|address| (format!("<a href=\"{}\">", escape_text(address)), "</a>".to_owned())),
        look.is_struck.then(|| (source("~~"), source("~~"))),
        look.is_bold.then(|| tag("strong")),
        look.is_italic.then(|| tag("em")),
        look.is_code.then(|| tag("code")),
    ];
    formats.into_iter().flatten().collect()
}
