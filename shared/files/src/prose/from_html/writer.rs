//! Writes plain HTML. Neighbours with equal formats share their tags, and spaces stay outside of them.

use super::look::Look;
use crate::prose::escaped;

/// An element whose `title` is Markdown already.
pub(super) const SOURCE_TAG: &str = "markdown-source";

/// Stands for an ampersand that needs no escape. `htmd` escapes them all, also in the addresses of links.
pub(super) const AMPERSAND: &str = "\u{fdd0}";

/// The place that the next words go to.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Place {
    #[default]
    BetweenBlocks,
    Paragraph,
    /// The first paragraph of an item. It has no tag, so the list stays tight.
    Item,
    /// A heading or a cell.
    Line,
}

#[derive(Debug, Default)]
pub(super) struct Writer {
    html: String,
    place: Place,
    /// True if the current paragraph, item or line has words.
    has_words: bool,
    /// The space or break that comes before the next words.
    space: &'static str,
    /// Starts and ends of the open formats, the outermost first.
    open: Vec<(String, String)>,
    /// True if there is more than paragraphs of plain words.
    pub(super) has_formats: bool,
}

impl Writer {
    pub(super) fn is_empty(&self) -> bool {
        self.html.is_empty()
    }

    pub(super) fn is_in_line(&self) -> bool {
        self.place == Place::Line
    }

    pub(super) fn finish(mut self) -> String {
        self.end_paragraph();
        self.html
    }

    pub(super) fn words(&mut self, text: &str, look: &Look) {
        // Browsers copy the spaces around formats as spaces that do not break.
        let is_space = |letter: char| letter.is_ascii_whitespace() || letter == '\u{a0}';
        let words = text.trim_matches(is_space);
        if text.starts_with(is_space) && self.space.is_empty() {
            self.space = " ";
        }
        if !words.is_empty() {
            self.write(&text_of(words), look);
            self.space = if text.ends_with(is_space) { " " } else { "" };
        }
    }

    /// Writes an element inside a line.
    pub(super) fn inline(&mut self, html: &str, look: &Look) {
        let mut look = look.clone();
        look.is_code = false;
        self.has_formats = true;
        self.write(html, &look);
    }

    pub(super) fn source(&mut self, markdown: &str, look: &Look) {
        self.inline(&source(markdown), look);
    }

    /// Writes the box of a task, if an item begins here.
    pub(super) fn task(&mut self, is_done: bool) {
        self.label(if is_done { "[x] " } else { "[ ] " });
    }

    /// Writes Markdown before the words of an item, if one begins here.
    pub(super) fn label(&mut self, markdown: &str) {
        if self.place == Place::Item && !self.has_words {
            self.html.push_str(&source(markdown));
        }
    }

    /// Two breaks end a paragraph.
    pub(super) fn line_break(&mut self) {
        if self.is_in_line() || self.space == "<br>" {
            self.gap();
        } else {
            self.space = "<br>";
        }
    }

    /// Separates the words before from those after, by a paragraph if there can be one.
    pub(super) fn gap(&mut self) {
        if self.is_in_line() {
            self.space = " ";
        } else if self.has_words {
            self.end_paragraph();
        }
    }

    /// Writes tags of blocks. In a line, a space stands for them.
    pub(super) fn block(&mut self, html: &str) {
        if self.is_in_line() {
            return self.gap();
        }
        self.end_paragraph();
        self.has_formats = true;
        self.html.push_str(html);
    }

    pub(super) fn begin_item(&mut self, follows_item: bool) {
        self.block(if follows_item { "</li><li>" } else { "<li>" });
        self.place = Place::Item;
    }

    pub(super) fn begin_line(&mut self, tag: &str) {
        self.block(&format!("<{tag}>"));
        self.place = Place::Line;
    }

    pub(super) fn end_line(&mut self, tag: &str) {
        self.end_paragraph();
        let start = format!("<{tag}>");
        // An empty heading is only room.
        match self.html.strip_suffix(&start).filter(|_| tag.starts_with('h')) {
            Some(before) => self.html.truncate(before.len()),
            None => self.html.push_str(&format!("</{tag}>")),
        }
    }

    fn write(&mut self, html: &str, look: &Look) {
        if self.place == Place::BetweenBlocks {
            self.html.push_str("<p>");
            self.place = Place::Paragraph;
        }
        let wanted = tags(look);
        let space = std::mem::take(&mut self.space);
        // Code cannot hold a break.
        let stays = |(open, wanted): &(&(String, String), _)| *open == *wanted && space != "<br>";
        let kept = self.open.iter().zip(&wanted).take_while(stays).count();
        // `**Note:**word` is not bold in Markdown, but `**Note**:word` is.
        let is_tight = space.is_empty() && html.starts_with(char::is_alphanumeric);
        let ends_emphasis =
            kept < self.open.len() && self.open.last().is_some_and(|(start, _)| start != "<code>");
        let end =
            if is_tight && ends_emphasis { without_last_signs(&self.html).len() } else { self.html.len() };
        let signs = self.html.split_off(end);
        // The same holds at the start: `a**(b**` is not bold.
        let begins_emphasis = kept < wanted.len() && !look.is_code && look.link.is_none();
        let words = without_first_signs(html);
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
        self.html.push_str(if self.place == Place::Paragraph { "</p>" } else { "" });
        (self.place, self.has_words, self.space) = (Place::BetweenBlocks, false, "");
    }
}

/// True for punctuation that is no part of a tag or an entity.
fn is_sign(letter: char) -> bool {
    !letter.is_alphanumeric() && !letter.is_whitespace() && !"<>&;".contains(letter)
}

fn without_first_signs(html: &str) -> &str {
    let rest = html.trim_start_matches(is_sign);
    rest.trim_start_matches("&quot;").trim_start_matches(is_sign)
}

fn without_last_signs(html: &str) -> &str {
    html.trim_end_matches(is_sign).trim_end_matches("&quot;").trim_end_matches(is_sign)
}

/// Escapes words or an address for HTML. Without a semicolon, they have no entity.
pub(super) fn text_of(words: &str) -> String {
    if words.contains(';') { escaped(words) } else { escaped(&words.replace('&', AMPERSAND)) }
}

pub(super) fn source(markdown: &str) -> String {
    format!("<{SOURCE_TAG} title=\"{}\"></{SOURCE_TAG}>", escaped(markdown))
}

/// Returns the starts and ends of a look's formats, the outermost first.
fn tags(look: &Look) -> Vec<(String, String)> {
    let tag = |name: &str| (format!("<{name}>"), format!("</{name}>"));
    let formats = [
        look.link.as_ref().map(|address| (format!("<a href=\"{}\">", text_of(address)), "</a>".to_owned())),
        look.is_struck.then(|| (source("~~"), source("~~"))),
        look.is_bold.then(|| tag("strong")),
        look.is_italic.then(|| tag("em")),
        look.is_code.then(|| tag("code")),
    ];
    formats.into_iter().flatten().collect()
}
