//! Writes normalized HTML. Adjacent text with the same formatting is wrapped in a single set of tags, with
//! surrounding spaces placed outside the tags.

use super::style::InlineFormat;
use crate::prose::escape_markup;
use crate::prose::marks::is_mark;

/// Tag name of an element whose `title` attribute holds raw Markdown.
pub(super) const SOURCE_TAG: &str = "markdown-source";

/// Placeholder for an ampersand that should not be escaped. `htmd` escapes every ampersand, even in link
/// URLs.
pub(super) const AMPERSAND: &str = "\u{fdd0}";

/// Placeholder for a backslash that escapes syntax unknown to `htmd`.
pub(super) const BACKSLASH: &str = "\u{fdd1}";

/// The context in which subsequent text will be written.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum TextContext {
    #[default]
    BetweenBlocks,
    Paragraph,
    /// The first paragraph of a list item. It is written without a tag to produce a tight Markdown list.
    Item,
    /// A heading or cell, which must be a single line of Markdown.
    Line,
}

/// A format whose tags are written when it ends, because they depend on the text on both sides.
#[derive(Debug)]
struct OpenFormat {
    /// The element's name and attributes.
    tag: String,
    /// The position of its content in the HTML.
    start: usize,
    /// True if it directly follows a word or another format.
    is_joined: bool,
}

#[derive(Debug, Default)]
pub(super) struct HtmlWriter {
    html: String,
    place: TextContext,
    /// True if the current paragraph, item or line contains text.
    has_text: bool,
    /// True if the current item is a task. Some products mark one both on the item and inside it.
    is_task: bool,
    /// Pending space or break to emit before the next text.
    space: &'static str,
    /// The open formats, outermost first.
    open: Vec<OpenFormat>,
    /// The end of the last text in `html`, where a mark for the previous text goes.
    text_end: usize,
    /// Marks that precede all text.
    pub(super) first_marks: String,
    /// Marks to write before the next text.
    prefix: String,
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

    pub(super) fn finish(&mut self) -> String {
        self.end_paragraph();
        std::mem::take(&mut self.html)
    }

    pub(super) fn write_text(&mut self, text: &str, look: &InlineFormat) {
        if !look.keeps_line_breaks {
            return self.write_line(text, look);
        }
        for (index, line) in text.split('\n').enumerate() {
            // Before any text, a line break is only the indentation of the source.
            if index > 0 && self.has_text {
                self.line_break();
            }
            self.write_line(line, look);
        }
    }

    fn write_line(&mut self, text: &str, look: &InlineFormat) {
        for part in text.split_inclusive(is_mark) {
            self.write_formatted(part.trim_end_matches(is_mark), look);
            match part.chars().next_back().filter(|it| is_mark(*it)) {
                Some(mark) if u32::from(mark) % 2 == 1 => self.prefix.push(mark),
                Some(mark) if self.text_end > 0 => {
                    self.html.insert(self.text_end, mark);
                    self.text_end += mark.len_utf8();
                }
                mark => self.first_marks.extend(mark),
            }
        }
    }

    fn write_formatted(&mut self, text: &str, look: &InlineFormat) {
        // Browsers copy the spaces around formatted text as non-breaking spaces.
        let is_space = |letter: char| letter.is_ascii_whitespace() || letter == '\u{a0}';
        let content = text.trim_matches(is_space);
        if text.starts_with(is_space) && self.space.is_empty() {
            self.space = " ";
        }
        if !content.is_empty() {
            let content = &content
                .strip_prefix(":::")
                .filter(|_| !look.is_code)
                .map_or(content.into(), |it| format!("{BACKSLASH}:::{it}"));
            let escape =
                |html: String, it| html.replace(&format!("{it}{it}"), &format!("{it}{BACKSLASH}{it}"));
            let signs = |word: &str| if look.is_code || word.contains("://") { "" } else { "=%" };
            let mut html = escape_text(content);
            // A last word like `^3f9a1c` would be hidden as a block id.
            let caret = html.rfind('^').filter(|at| html.len() - at == "^3f9a1c".len() && !look.is_code);
            caret.inspect(|at| html.insert_str(*at, BACKSLASH));
            let content = html.split_inclusive(' ').map(|it| signs(it).chars().fold(it.to_owned(), escape));
            self.write(&content.collect::<String>(), look);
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

    /// Writes a task checkbox at the start of a list item, and a checkbox symbol elsewhere.
    pub(super) fn write_task_checkbox(&mut self, is_done: bool) {
        if self.place == TextContext::Item && !self.has_text {
            if !std::mem::replace(&mut self.is_task, true) {
                self.write_prefix(if is_done { "[x] " } else { "[ ] " }, false);
            }
        } else if self.is_in_line() && !self.has_text {
            self.write_prefix(if is_done { "☒ " } else { "☐ " }, false);
        } else {
            self.write_text(if is_done { "☒ " } else { "☐ " }, &InlineFormat::default());
        }
    }

    /// Writes Markdown that the next text follows without a break. It can start a new line in a cell.
    pub(super) fn write_prefix(&mut self, markdown: &str, starts_line: bool) {
        self.close(0, false);
        let is_first = self.ends_with("<td>") || self.ends_with("<th>");
        self.html += &source(&format!("{}{markdown}", if starts_line && !is_first { "<br>" } else { "" }));
        self.has_text = false;
    }

    /// Writes a code block.
    pub(super) fn write_code(&mut self, code: &str, language: Option<&str>) {
        let class = language.map(|it| format!("language-{}", escape_markup(it))).unwrap_or_default();
        let code = std::mem::take(&mut self.prefix) + &escape_markup(code);
        self.block(&format!("<pre><code class=\"{class}\">{code}"));
        self.text_end = self.html.trim_end().len();
        self.block("</code></pre>");
    }

    /// Returns true if the last thing written was this HTML.
    pub(super) fn ends_with(&self, html: &str) -> bool {
        self.html.ends_with(html)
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
            self.space = "<br>";
        } else if self.has_text {
            self.end_paragraph();
        }
    }

    /// Writes block tags, or a separator in an inline context.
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
        self.is_task = false;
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
        let (wanted, space) = (tags(look), std::mem::take(&mut self.space));
        // Inline code cannot contain a line break.
        let kept = self
            .open
            .iter()
            .zip(&wanted)
            .take_while(|(open, tag)| open.tag == **tag && space != "<br>")
            .count();
        let is_tight = space.is_empty() && self.has_text;
        // A dollar sign before a digit does not end an equation.
        if is_tight && html.starts_with(char::is_numeric) && self.ends_with(&format!("$\"></{SOURCE_TAG}>")) {
            self.html += &source("<!-- -->");
        }
        let is_joined = is_tight && (kept < self.open.len() || ends_in_word(&self.html));
        self.close(kept, is_tight && (kept < wanted.len() || html.starts_with(char::is_alphanumeric)));
        // `[^1](2020)` would be a link.
        let has_suffix = is_tight && kept == wanted.len() && html.starts_with(['(', ':']);
        if has_suffix && self.html.trim_end_matches(is_mark).ends_with(&format!("]\"></{SOURCE_TAG}>")) {
            self.html += BACKSLASH;
        }
        let space = if space == "<br>" && self.is_in_line() { &source(space) } else { space };
        self.html.push_str(if self.has_text { space } else { "" });
        let start = self.html.len();
        self.open.extend(wanted.into_iter().skip(kept).map(|tag| OpenFormat { tag, start, is_joined }));
        // At the start of the text, a mark would prevent `htmd` from escaping a list or heading marker.
        let marks = std::mem::take(&mut self.prefix);
        self.html.extend([&if marks.is_empty() || look.is_code { marks } else { source(&marks) }, html]);
        self.text_end = self.html.len();
        self.has_formats |= !self.open.is_empty();
        self.has_text = true;
    }

    /// Closes all but the first `kept` formats. `is_followed` is true if a word or format comes right after.
    fn close(&mut self, kept: usize, is_followed: bool) {
        for OpenFormat { tag, start, is_joined } in self.open.drain(kept..).rev() {
            // `**Note:**word` and `a**(b)**` are not bold in Markdown, so they need HTML tags.
            let can_delimit = (!is_joined || self.html[start..].starts_with(char::is_alphanumeric))
                && (!is_followed || ends_in_word(&self.html));
            let name = tag.split(' ').next().unwrap_or_default();
            let tags = [format!("<{tag}>"), format!("</{name}>")];
            let [open, close] = match (name, can_delimit) {
                ("a" | "code", _) | ("b" | "i", true) => tags,
                ("s", true) => ["~~"; 2].map(source),
                ("mark", true) => ["=="; 2].map(source),
                _ => tags.map(|it| source(&it)),
            };
            self.html.insert_str(start, &open);
            self.html.push_str(&close);
            self.text_end += open.len();
        }
    }

    fn end_paragraph(&mut self) {
        self.close(0, false);
        self.html.push_str(if self.place == TextContext::Paragraph { "</p>" } else { "" });
        (self.place, self.has_text, self.space) = (TextContext::BetweenBlocks, false, "");
    }
}

fn ends_in_word(html: &str) -> bool {
    html.trim_end_matches(is_mark).ends_with(char::is_alphanumeric)
}

/// Escapes text or a URL for HTML. Input that has no semicolon cannot contain an entity.
pub(super) fn escape_text(text: &str) -> String {
    if text.contains(';') { escape_markup(text) } else { escape_markup(&text.replace('&', AMPERSAND)) }
}

pub(super) fn source(markdown: &str) -> String {
    format!("<{SOURCE_TAG} title=\"{}\"></{SOURCE_TAG}>", escape_markup(markdown))
}

/// Returns the elements for a set of formats, outermost first.
fn tags(look: &InlineFormat) -> Vec<String> {
    let formats = [
        (look.is_underlined && look.link.is_none(), "u"),
        (look.is_raised == Some(true), "sup"),
        (look.is_raised == Some(false), "sub"),
        (look.is_highlighted, "mark"),
        (look.is_struck, "s"),
        (look.is_bold, "b"),
        (look.is_italic, "i"),
        (look.is_code, "code"),
    ];
    let link = look.link.iter().map(|address| format!("a href=\"{}\"", escape_text(address)));
    link.chain(formats.into_iter().filter(|it| it.0).map(|it| it.1.to_owned())).collect()
}
