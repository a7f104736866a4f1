//! A document being exported, with its embedded images and cells.

use std::collections::{BTreeMap, BTreeSet};

use pulldown_cmark::{Event, Tag, TagEnd};
use rustidocs_editor::comments::Thread;
use rustidocs_markdown::{
    DocumentImage, Embed, PICTURES_MAX, file_name, file_names, is_markdown, links, local_path, parse,
};
use rustidocs_sheet::style::Align;
use shared::names::path_segment;

use super::excerpt::{Excerpt, ExcerptCell};
use super::flow::Flow;
use super::tokens::{ParsedMarkdown, text_until_end};
use super::{
    CONTENT_BYTES_MAX, COPY_ATTRIBUTE, RANGES_MAX, SOURCE_BYTES_MAX, content_too_large, docx, escape_markup,
    line_endings, to_html, zip,
};
use crate::FileError;
use crate::Format;
use crate::losses::{LossKind, Losses};
use crate::package::resolve_path;

/// Maximum number of folders around the note in a zip file.
const NESTING_MAX: usize = 16;

/// The content of an [`Embed`].
#[derive(Debug, Clone)]
pub enum EmbedContent {
    /// An image, an attachment, or a rendered chart.
    Picture(Vec<u8>),
    /// The cells of a range.
    Cells(Excerpt),
}

/// A document to export. The caller fetches each item listed by [`TextExport::embeds`], using the user's
/// permissions, and [adds](TextExport::add) it to the export. Missing items are reported as lost.
#[derive(Debug, Clone, Default)]
pub struct TextExport {
    title: String,
    source: String,
    /// The comments and suggestions, with their places. Only docx files include them.
    pub threads: Vec<Thread>,
    /// The document's URL in the web app, through which its links to documents and attachments are opened.
    pub url: Option<String>,
    /// The line endings of the file that the document was imported from. Only [`Format::Bundle`] uses them.
    pub line_endings: String,
    /// Attachments by name.
    attachments: BTreeMap<String, Vec<u8>>,
    /// Distinct images, by the URL of their hash name.
    pub(super) pictures: BTreeMap<String, (DocumentImage, Vec<u8>)>,
    /// The Markdown table lines for each embedded range, and whether the range was truncated.
    tables: BTreeMap<String, (Vec<String>, bool)>,
    /// The entry in `pictures` for the URL of each image and chart.
    stored_as: BTreeMap<String, Embed>,
    /// Total size in bytes of the embedded content.
    bytes: usize,
}

/// An exported text document.
#[derive(Debug, Clone)]
pub struct TextFile {
    /// The file contents.
    pub bytes: Vec<u8>,
    /// Suggested file name, including the extension.
    pub name: String,
    /// The file's media type.
    pub content_type: &'static str,
    /// Features that were not preserved.
    pub losses: Losses,
}

impl TextExport {
    /// Creates an export. The title's extension determines whether the source is Markdown.
    pub fn new(title: &str, source: impl Into<String>) -> TextExport {
        TextExport { title: title.to_owned(), source: source.into(), ..TextExport::default() }
    }

    /// Returns the embedded images, ranges and charts, without duplicates.
    pub fn embeds(&self) -> Vec<Embed> {
        if !self.has_embeds() || self.source.len() > SOURCE_BYTES_MAX {
            return Vec::new();
        }
        let images = links(&self.source).into_iter().filter(|link| link.is_image);
        let embeds: BTreeSet<Embed> = images.filter_map(|link| Embed::parse(&link.url)).collect();
        let all = || embeds.iter().cloned();
        let pictures = all().filter(|it| matches!(it, Embed::Picture(_))).take(PICTURES_MAX);
        pictures.chain(all().filter(|it| !matches!(it, Embed::Picture(_))).take(RANGES_MAX)).collect()
    }

    /// Returns the [embeds](Self::embeds), plus any linked files if the format can contain them.
    pub fn needed_for(&self, format: Format) -> BTreeSet<Embed> {
        let files = file_names(if format == Format::Bundle { &self.source } else { "" });
        files.into_iter().take(PICTURES_MAX).map(Embed::Picture).chain(self.embeds()).collect()
    }

    /// Supplies the content of an image, range or chart.
    ///
    /// # Errors
    ///
    /// Fails if the combined content is too large for one file.
    pub fn add(&mut self, embed: &Embed, content: EmbedContent) -> Result<(), FileError> {
        match content {
            EmbedContent::Picture(bytes) => {
                self.bytes += bytes.len();
                if let Ok(picture) = DocumentImage::from_bytes(&bytes) {
                    let own = Embed::Picture(picture.name.clone());
                    self.pictures.insert(own.url(), (picture, bytes));
                    self.stored_as.extend([(own.url(), own.clone()), (embed.url(), own)]);
                } else if let Embed::Picture(name) = embed {
                    self.attachments.insert(name.clone(), bytes);
                }
            }
            EmbedContent::Cells(Excerpt { rows, is_cut, .. }) => {
                let lines = table(&rows);
                self.bytes += lines.iter().map(String::len).sum::<usize>();
                self.tables.insert(embed.url(), (lines, is_cut));
            }
        }
        if self.bytes > CONTENT_BYTES_MAX { Err(content_too_large()) } else { Ok(()) }
    }

    /// Creates an HTML, docx or [`Format::Bundle`] file.
    ///
    /// # Errors
    ///
    /// Fails if the document is too large, or if its images make the exported file too large.
    pub fn export(&self, format: Format) -> Result<TextFile, FileError> {
        let mut losses = Losses::default();
        let (bytes, ending) = match format {
            Format::Bundle => return self.markdown(),
            Format::Html => {
                let source = self.expand(&self.source, &mut losses)?;
                let body = to_html::body(&ParsedMarkdown::parse(&source, self, &mut losses), self)?;
                (to_html::page(&escape_markup(&self.title), &body).into_bytes(), "html")
            }
            Format::Docx => {
                check_length(&self.source)?;
                let mut source = self.source.clone();
                let mut tracking = docx::Tracking::new(&mut source, self.threads.clone());
                let source = tracking.take_marks(&self.expand(&source, &mut losses)?);
                let parsed = ParsedMarkdown::parse(&source, self, &mut losses);
                losses.add_if(LossKind::Properties, parsed.front_matter.is_some());
                let file = docx::write(&Flow::from_markdown(&parsed), self, &self.title, &mut tracking)?;
                losses.add(LossKind::Comments, tracking.omitted());
                (file, "docx")
            }
            _ => return Err(FileError::WrongFormat),
        };
        Ok(TextFile { bytes, name: self.file_name(ending), content_type: format.content_type(), losses })
    }

    /// Returns HTML for the clipboard. If this content is pasted back into a document, the plain text version
    /// is used instead, and its files are copied from the document with this id.
    ///
    /// # Errors
    ///
    /// Fails if the text is too large.
    pub fn for_clipboard(&self, id: &str) -> Result<String, FileError> {
        let losses = &mut Losses::default();
        let body =
            to_html::body(&ParsedMarkdown::parse(&self.expand(&self.source, losses)?, self, losses), self)?;
        Ok(format!("<meta charset=\"utf-8\"><div {COPY_ATTRIBUTE}=\"{}\">{body}</div>", path_segment(id)))
    }

    /// Returns the document as paragraphs and tables, along with any features that were lost in the
    /// conversion.
    ///
    /// # Errors
    ///
    /// Fails if the text is too large.
    pub fn flow(&self) -> Result<(Flow, Losses), FileError> {
        let mut losses = Losses::default();
        let source = self.expand(&self.source, &mut losses)?;
        Ok((Flow::from_markdown(&ParsedMarkdown::parse(&source, self, &mut losses)), losses))
    }

    /// Returns an image referenced by a [`Flow`], with its data.
    pub fn image(&self, address: &str) -> Option<&(DocumentImage, Vec<u8>)> {
        self.pictures.get(&self.stored_as.get(&Embed::Picture(file_name(address)?).url())?.url())
    }

    /// Returns a file name for this document.
    pub fn file_name(&self, ending: &str) -> String {
        let name = self.title.replace(['/', '\\'], "-");
        format!("{}.{ending}", name.strip_suffix(".md").unwrap_or(&name))
    }

    fn has_embeds(&self) -> bool {
        is_markdown(&self.title) && ["![", "<img", "<IMG"].iter().any(|it| self.source.contains(it))
    }

    fn markdown(&self) -> Result<TextFile, FileError> {
        let mut losses = Losses::default();
        let source = if self.has_embeds() {
            self.with_tables(&self.source, &mut losses)?
        } else {
            self.source.clone()
        };
        let bytes = line_endings::restore(&source, &self.line_endings).into_bytes();
        if !is_markdown(&self.title) {
            let (name, content_type) = (self.title.replace(['/', '\\'], "-"), "text/plain; charset=utf-8");
            return Ok(TextFile { bytes, name, content_type, losses });
        }
        let name = self.file_name("md");
        let mut files = BTreeMap::new();
        for link in links(if source.len() > SOURCE_BYTES_MAX { "" } else { &source }) {
            let Some(path) = local_path(&link.url) else { continue };
            let bytes = self.image(&link.url).map(|(_, bytes)| bytes).or(self.attachments.get(&path));
            losses.add_if(LossKind::Files, bytes.is_none() && !link.is_image && path.starts_with("files/"));
            files.extend(bytes.map(|bytes| (path.replace('\\', "/"), &bytes[..])));
        }
        if files.is_empty() {
            let content_type = Format::Markdown.content_type();
            return Ok(TextFile { bytes, name, content_type, losses });
        }
        // The note is nested deeply enough for paths such as `../a.png` to stay inside the archive.
        let depth = files.keys().map(|it| it.matches("../").count()).max().unwrap_or(0);
        let folder = "notes/".repeat(depth.min(NESTING_MAX));
        files.insert(name, &bytes);
        let files = files.iter().map(|(path, bytes)| (resolve_path(&folder, &format!("./{path}")), *bytes));
        let bytes = zip(files.collect::<BTreeMap<_, _>>())?;
        Ok(TextFile { bytes, name: self.file_name("zip"), content_type: "application/zip", losses })
    }

    /// Returns the document as Markdown for rendering. Plain text and source code are wrapped in a code
    /// block.
    fn expand(&self, source: &str, losses: &mut Losses) -> Result<String, FileError> {
        check_length(source)?;
        if self.has_embeds() {
            return self.with_tables(source, losses);
        }
        if is_markdown(&self.title) {
            return Ok(source.to_owned());
        }
        let longest = source.split(|letter| letter != '`').map(str::len).max().unwrap_or(0);
        let fence = "`".repeat(longest.max(2) + 1);
        Ok(format!("{fence}\n{}\n{fence}", source.trim_end_matches('\n')))
    }

    /// Returns the Markdown source with embedded ranges replaced by tables and charts replaced by images.
    /// Also counts the embeds whose content is missing.
    fn with_tables(&self, source: &str, losses: &mut Losses) -> Result<String, FileError> {
        check_length(source)?;
        let mut events = parse(source).into_iter();
        let (mut out, mut copied, mut open) = (String::new(), 0, Vec::new());
        while let Some((event, range)) = events.next() {
            let embed = match event {
                Event::Start(Tag::Image { dest_url, .. }) => Embed::parse(&dest_url),
                Event::Start(tag) => {
                    open.push(tag.to_end());
                    continue;
                }
                Event::End(_) => {
                    open.pop();
                    continue;
                }
                _ => continue,
            };
            let text = text_until_end(events.by_ref().map(|(event, _)| event));
            let Some(embed) = embed else { continue };
            let table = self.tables.get(&embed.url());
            match (&embed, table.and_then(|lines| Some((lines, indent(&source[..range.start], &open)?)))) {
                (Embed::Range { .. }, Some(((lines, is_cut), indent))) => {
                    losses.add_if(LossKind::CutRanges, *is_cut);
                    let (before, after) =
                        (source[copied..range.start].trim_end_matches(' '), &source[range.end..]);
                    let (gap, line) = (format!("\n{}\n{indent}", indent.trim_end()), format!("\n{indent}"));
                    let begins_block = range.start == 0 || before.ends_with("\n\n");
                    let ends_block = after.starts_with("\n\n") || after == "\n" || after.is_empty();
                    let table = lines.join(&line);
                    let (start, end) =
                        (if begins_block { "" } else { &gap }, if ends_block { "" } else { &gap });
                    out.extend([before, start, &table, end]);
                    copied = range.end;
                    check_length(&out)?;
                }
                (Embed::Range { .. }, None) => losses.add(LossKind::Ranges, 1),
                (Embed::Chart { .. }, _) if let Some(picture) = self.stored_as.get(&embed.url()) => {
                    out.extend([&source[copied..range.start], &picture.markdown(&text)]);
                    copied = range.end;
                }
                (Embed::Chart { .. }, _) => losses.add(LossKind::Charts, 1),
                (Embed::Picture(_), _) => {
                    losses.add_if(LossKind::Pictures, !self.stored_as.contains_key(&embed.url()));
                }
            }
        }
        out.push_str(&source[copied..]);
        Ok(out)
    }
}

fn check_length(source: &str) -> Result<(), FileError> {
    let too_long = || FileError::TooLarge(format!("the limit is {} MB of text", SOURCE_BYTES_MAX >> 20));
    if source.len() > SOURCE_BYTES_MAX { Err(too_long()) } else { Ok(()) }
}

/// Returns the line prefix for a table, given the preceding text (`before`) and the enclosing elements.
/// Returns `None` if a table is not allowed at that position.
fn indent(before: &str, open: &[TagEnd]) -> Option<String> {
    /// Maximum line prefix length in quotes and lists, in bytes.
    const INDENT_BYTES_MAX: usize = 64;
    if open == [TagEnd::Paragraph] {
        return Some(String::new());
    }
    let is_block = |tag: &TagEnd| {
        matches!(tag, TagEnd::Paragraph | TagEnd::BlockQuote(_) | TagEnd::List(_) | TagEnd::Item)
    };
    let marks: Vec<u8> = before.bytes().rev().take_while(|it| *it != b'\n').take(INDENT_BYTES_MAX).collect();
    let only_marks =
        marks.len() < INDENT_BYTES_MAX && marks.iter().all(|it| b"> \t-*+.)0123456789".contains(it));
    let blanked = marks.iter().rev().map(|mark| if b">\t".contains(mark) { char::from(*mark) } else { ' ' });
    (only_marks && open.iter().all(is_block)).then(|| blanked.collect())
}

/// Returns the lines of a Markdown table. Each column takes the alignment of its last non-empty cell.
fn table(rows: &[Vec<ExcerptCell>]) -> Vec<String> {
    let columns = rows.iter().map(Vec::len).max().unwrap_or(0).max(1);
    let line = |cells: &dyn Fn(usize) -> String| {
        format!("| {} |", (0..columns).map(cells).collect::<Vec<_>>().join(" | "))
    };
    let written = |cell: &ExcerptCell| {
        let letters = cell.text.trim().chars().map(|letter| if letter.is_control() { ' ' } else { letter });
        let text: String = letters
            .flat_map(|it| "\\`*_[]<&~|$".contains(it).then_some('\\').into_iter().chain([it]))
            .collect();
        let text = text.replace("%%", r"\%\%").replace("==", r"\=\=");
        if cell.bold && !text.is_empty() { format!("**{text}**") } else { text }
    };
    let row = |row: &[ExcerptCell]| line(&|column| row.get(column).map(written).unwrap_or_default());
    let rule = line(&|column| {
        let last = rows.iter().filter_map(|row| row.get(column)).rfind(|cell| !cell.text.is_empty());
        match last.map(|cell| cell.align) {
            Some(Align::Right) => "--:",
            Some(Align::Center) => ":-:",
            _ => "---",
        }
        .to_owned()
    });
    let head = row(rows.first().map_or(&[], Vec::as_slice));
    [head, rule].into_iter().chain(rows.iter().skip(1).map(|it| row(it))).collect()
}
