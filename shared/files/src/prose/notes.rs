//! Imports documents and their images from a file, archive or clipboard.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use percent_encoding::percent_decode_str;
use pulldown_cmark::{Event, Parser, Tag};
use rustidocs_document::catalog::search::normalize;
use rustidocs_editor::comments::Comment;
use rustidocs_markdown::{
    DocumentImage, Embed, Link, OPTIONS, PICTURE_BYTES_MAX, PICTURES_MAX, check_file, content_hash,
    file_name, links, local_path,
};
use serde::{Deserialize, Serialize};
use shared::limits::FILE_BYTES_MAX;

use super::{
    ARCHIVE_PARTS_MAX, CONTENT_BYTES_MAX, COPY_ATTRIBUTE, NOTES_MAX, content_too_large, docx, from_html,
    line_endings, notion, scheme,
};
use crate::FileError;
use crate::extensions::{DELIMITED, DOCUMENTS, WORKBOOKS};
use crate::import::{COMPOUND, is_binary};
use crate::losses::{LossKind, LossPlaces, Losses};
use crate::package::{Package, resolve_path};

/// Number of bytes at the start of clipboard HTML that are searched for its source.
const COPY_HEAD_BYTES_MAX: usize = 4_096;

/// Maximum size of a linked style sheet, in bytes.
const STYLE_SHEET_BYTES_MAX: usize = 1 << 20;

/// The imported documents.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Notes {
    /// The documents, sorted by path.
    pub notes: Vec<Note>,
    /// The images and attachments used by the documents, keyed by content hash.
    #[serde(skip)]
    pub pictures: BTreeMap<String, Vec<u8>>,
    /// Features that were not preserved.
    pub losses: Losses,
    /// The locations of the losses.
    pub places: LossPlaces,
    /// The name of the document being read, if there are several. It is the location of any loss.
    #[serde(skip)]
    current: Option<String>,
}

/// An imported document.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Note {
    /// The document's file name. The extension is kept unless the document is Markdown.
    pub title: String,
    /// The containing folder, such as `Notes/2026`. Empty when importing a single document.
    pub folder: String,
    /// The document's source text.
    pub text: String,
    /// True if the text is CSV, from which a spreadsheet is to be created.
    pub is_spreadsheet: bool,
    /// The file's line endings and byte order mark, for [`TextExport`](super::TextExport).
    pub line_endings: String,
    /// Maps the name of each image and attachment to its key in [`Notes::pictures`].
    pub pictures: BTreeMap<String, String>,
    /// The document's comments and suggestions.
    pub threads: Vec<ImportedThread>,
}

/// A comment thread or tracked change from a file.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct ImportedThread {
    /// A non-empty byte range in the document's text.
    pub range: Range<usize>,
    /// The suggested replacement for the range.
    pub suggestion: Option<String>,
    /// True if the thread was marked as done.
    pub is_resolved: bool,
    /// At least one comment. They have no ids yet.
    pub comments: Vec<Comment>,
}

/// Returns true if a file with this name is imported as a text document rather than a spreadsheet.
pub fn is_text(name: &str) -> bool {
    let (_, ending) = split_extension(name);
    !ending.is_empty() && !WORKBOOKS.contains(&&*ending) && !DELIMITED.contains(&&*ending)
}

/// Adds the blank lines needed to separate pasted Markdown blocks from the surrounding text. `before` and
/// `after` only need to contain the two characters on either side of the insertion point.
pub fn pad_for_paste(markdown: &str, before: &str, after: &str) -> String {
    let markdown = markdown.trim_end();
    let is_text = matches!(Parser::new_ext(markdown, OPTIONS).into_offset_iter().next(),
        Some((Event::Start(Tag::Paragraph), range)) if range.end == markdown.len());
    if is_text {
        return markdown.to_owned();
    }
    let missing = |around: &mut dyn Iterator<Item = char>| match (around.next(), around.next()) {
        (None, _) | (Some('\n'), None | Some('\n')) => "",
        (Some('\n'), _) => "\n",
        _ => "\n\n",
    };
    format!("{}{markdown}{}", missing(&mut before.chars().rev()), missing(&mut after.chars()))
}

/// Returns the percent-encoded id of the document that clipboard HTML was copied from.
pub fn copy_source(html: &[u8]) -> Option<String> {
    let html = decode_text(&html[..html.len().min(COPY_HEAD_BYTES_MAX)]);
    Some(html.split_once(&format!("<div {COPY_ATTRIBUTE}=\""))?.1.split_once('"')?.0.to_owned())
}

/// Imports the named file on the current thread.
pub(crate) fn read(file: &[u8], name: &str) -> Result<Notes, FileError> {
    let (stem, ending) = split_extension(name);
    if ending != "zip" {
        let mut reader = Reader::default();
        reader.add_note(file, name)?;
        return Ok(reader.read);
    }
    let mut outer = Package::open(file)?;
    let parts = inner_archives(&mut outer)?;
    let archives = match &parts[..] {
        [] => vec![outer],
        parts => parts.iter().map(|part| Package::open(part)).collect::<Result<_, _>>()?,
    };
    Reader { archives, ..Reader::default() }.read_archives(stem)
}

/// Returns the zip files in an archive that contains nothing else, such as Notion's download.
fn inner_archives(outer: &mut Package<'_>) -> Result<Vec<Vec<u8>>, FileError> {
    let paths: Vec<_> = outer.paths("").into_iter().filter(|it| is_visible_file(it)).collect();
    if paths.iter().any(|it| split_extension(it).1 != "zip") {
        return Ok(Vec::new());
    }
    if paths.len() > ARCHIVE_PARTS_MAX {
        return Err(FileError::TooLarge(format!("it contains more than {ARCHIVE_PARTS_MAX} zip files")));
    }
    let mut parts = Vec::new();
    let mut room = CONTENT_BYTES_MAX;
    for path in paths {
        let part = outer.bytes(&path, room)?.ok_or_else(content_too_large)?;
        room -= part.len();
        parts.push(part);
    }
    Ok(parts)
}

fn is_visible_file(path: &str) -> bool {
    !path.ends_with('/') && !path.split('/').any(|step| step.starts_with('.') || step == "__MACOSX")
}

fn is_document(path: &str) -> bool {
    DOCUMENTS.contains(&&*split_extension(path).1)
}

/// Reads clipboard HTML on this thread.
pub(crate) fn read_clipboard(html: &[u8]) -> Result<Notes, FileError> {
    let (mut reader, html) = (Reader::default(), decode_text(html));
    let converted = from_html::convert(&html, &mut reader.read)?;
    if !converted.is_plain && !html.contains(&format!("<div {COPY_ATTRIBUTE}")) {
        let note = reader.import_images(&converted.markdown, "")?;
        reader.read.notes.push(note);
    }
    Ok(reader.read)
}

impl Notes {
    /// Records a loss in or after the paragraph with this text.
    pub(super) fn record_loss(&mut self, kind: LossKind, paragraph: &str) {
        self.losses.add(kind, 1);
        let place = self.current.as_deref().unwrap_or(paragraph);
        self.places.add(kind, place.chars().filter(|it| !super::marks::is_mark(*it)));
    }

    /// Stores a file and returns its key.
    pub(crate) fn store(&mut self, bytes: Vec<u8>) -> String {
        self.pictures.entry(content_hash(&bytes)).insert_entry(bytes).key().clone()
    }

    /// Returns the name and the content of a note's images and attachments.
    pub fn files<'n>(&'n self, note: &'n Note) -> impl Iterator<Item = (&'n String, &'n Vec<u8>)> {
        note.pictures.iter().filter_map(|(name, key)| Some((name, self.pictures.get(key)?)))
    }
}

#[derive(Default)]
struct Reader<'f> {
    read: Notes,
    /// The archive, or the parts that it is split into.
    archives: Vec<Package<'f>>,
    is_from_notion: bool,
    /// The paths of the archive's files.
    paths: BTreeSet<String>,
    /// Maps each archive file referenced by a note to its key, or to `None` if it was rejected.
    shown: BTreeMap<String, Option<String>>,
    /// Total bytes of text and images so far.
    bytes: usize,
}

impl Reader<'_> {
    fn read_archives(mut self, name: &str) -> Result<Notes, FileError> {
        let all = self.archives.iter().flat_map(|archive| archive.paths(""));
        let (visible, hidden): (BTreeSet<_>, _) = all.partition(|it| is_visible_file(it));
        let skipped = hidden.iter().filter(|it| !it.contains("__MACOSX") && is_document(it));
        self.read.losses.add(LossKind::Files, skipped.count());

        let pages: Vec<_> = visible.iter().filter(|it| is_document(it) || notion::is_database(it)).collect();
        self.is_from_notion = notion::is_export(&pages);
        let is_wanted = |path: &&String| !self.is_from_notion || !notion::is_redundant(path, &visible);
        let is_note = |path: &&String| self.is_from_notion || is_document(path);
        let notes: Vec<_> = pages.into_iter().filter(is_wanted).filter(is_note).cloned().collect();
        self.paths = visible.iter().filter(is_wanted).cloned().collect();
        if notes.len() > NOTES_MAX {
            return Err(FileError::TooLarge(format!("it has more than {NOTES_MAX} notes")));
        }
        let top = |path: &str| path.split_once('/').map(|(top, _)| top.to_owned());
        let first = notes.first().ok_or(FileError::Unknown)?;
        let has_one_top = top(first).is_some() && notes.iter().all(|note| top(note) == top(first));
        for note in &notes {
            let bytes =
                read_entry(&mut self.archives, note, FILE_BYTES_MAX)?.ok_or_else(content_too_large)?;
            let file_name = note.rsplit('/').next().unwrap_or(note);
            let place = if self.is_from_notion { notion::title(note, "") } else { file_name.to_owned() };
            self.read.current = (notes.len() > 1).then_some(place);
            match self.add_note(&bytes, note) {
                Ok(read) if notes.len() > 1 => {
                    read.folder = resolve_path(if has_one_top { "" } else { name }, folder_of(note));
                }
                Ok(_) => {}
                Err(error @ FileError::TooLarge(_)) => return Err(error),
                Err(error) => return Err(FileError::Damaged(format!("{note}: {error}"))),
            }
        }
        self.read.current = None;
        if self.is_from_notion {
            notion::arrange(&mut self.read, &notes);
        }
        let others = self.paths.iter().filter(|it| !self.shown.contains_key(*it)).count();
        self.read.losses.add(LossKind::Files, others.saturating_sub(notes.len()));
        Ok(self.read)
    }

    /// Adds the note with this path.
    fn add_note(&mut self, file: &[u8], path: &str) -> Result<&mut Note, FileError> {
        let (name, folder) = (path.rsplit('/').next().unwrap_or(path), folder_of(path));
        let (stem, ending) = split_extension(name);
        let (mut note, title) = match ending.as_str() {
            _ if file.starts_with(COMPOUND) => return Err(FileError::LockedOrOld),
            "docx" => {
                let note = docx::read(file, &mut self.read)?;
                self.count_bytes(self.read.files(&note).map(|(_, bytes)| bytes.len()).sum())?;
                (note, stem)
            }
            _ if is_binary(file) || file.starts_with(b"%PDF") => return Err(FileError::Unknown),
            "html" | "htm" => {
                let markdown = self.convert_page(&decode_text(file), folder)?;
                (self.import_images(&markdown, folder)?, stem)
            }
            "md" if self.is_from_notion => {
                let has_file = |path: &str| self.paths.contains(&resolve_path(folder, path));
                let markdown = notion::convert(&decode_text(file), has_file);
                (self.import_images(&markdown, folder)?, stem)
            }
            "md" | "markdown" => (self.import_images(&decode_text(file), folder)?, stem),
            "csv" if self.is_from_notion => {
                (Note { text: decode_text(file), is_spreadsheet: true, ..Note::default() }, stem)
            }
            _ => (Note { text: decode_text(file), ..Note::default() }, name),
        };
        self.count_bytes(note.text.len())?;
        if !matches!(&*ending, "docx" | "html" | "htm") && !self.is_from_notion {
            note.line_endings = line_endings::detect(file);
            if line_endings::restore(&note.text, &note.line_endings).as_bytes() != file {
                self.read.record_loss(LossKind::ExactSource, name);
            }
        }
        let has_markdown = matches!(&*ending, "docx" | "html" | "htm" | "md" | "markdown");
        let title = if title.trim().is_empty() { name } else { title }.replace(char::is_control, " ");
        let title = match self.is_from_notion {
            true => notion::title(path, if has_markdown { &note.text } else { "" }),
            false => title,
        };
        let title = if note.is_spreadsheet {
            title
        } else {
            rustidocs_markdown::title_for_import(&title, has_markdown)
        };
        Ok(self.read.notes.push_mut(Note { title, ..note }))
    }

    /// Converts a page in `folder` to Markdown, using any of its style sheets that are in the archive.
    fn convert_page(&mut self, html: &str, folder: &str) -> Result<String, FileError> {
        let mut load = |url: &str| {
            let path = resolve_path(folder, &local_path(url)?);
            let css = read_entry(&mut self.archives, &path, STYLE_SHEET_BYTES_MAX).ok()??;
            self.shown.insert(path, None);
            Some(decode_text(&css))
        };
        Ok(from_html::convert_with_styles(html, &mut self.read, &mut load)?.markdown)
    }

    /// Stores a document's images and attachments. Only data URLs and absolute URLs are rewritten.
    fn import_images(&mut self, source: &str, folder: &str) -> Result<Note, FileError> {
        let (mut note, mut copied) = (Note::default(), 0);
        for link in links(source) {
            let Link { url, is_image, .. } = &link;
            let is_inline = *is_image && scheme(url) == Some("data");
            let is_remote = matches!(scheme(url), Some("http" | "https")) || url.starts_with("/documents/");
            let key = match is_inline {
                true => decode_data_url(url).map(|it| self.read.store(it)),
                false => self.import_archive_file(folder, &link)?,
            };
            let bytes = key.as_ref().and_then(|key| self.read.pictures.get(key));
            let needs_url = *is_image && Embed::parse(url).is_none();
            let renamed =
                bytes.filter(|_| needs_url).and_then(|it| Some(DocumentImage::from_bytes(it).ok()?.name));
            let name = renamed.clone().or(file_name(url).filter(|_| key.is_some()));
            let name = name.filter(|it| note.pictures.len() < PICTURES_MAX || note.pictures.contains_key(it));
            // An SVG image is attached, but not displayed.
            let is_shown = name.as_deref().and_then(DocumentImage::media_type_for_name).is_some();
            let is_svg = source[link.range.start..].starts_with('!') && url.contains(".svg");
            let is_lost = (*is_image || is_svg) && !is_remote && !is_shown;
            self.read.losses.add_if(LossKind::Pictures, is_lost);
            if let Some(document) = self.read.current.as_ref().filter(|_| is_lost) {
                self.read.places.add(LossKind::Pictures, document.chars());
            }
            self.read.losses.add_if(LossKind::Files, !is_image && key.is_some() && name.is_none());
            if name.zip(key).is_some_and(|(name, key)| note.pictures.insert(name, key).is_none()) {
                self.count_bytes(bytes.map_or(0, Vec::len))?;
            }
            let (range, new) =
                match (renamed.filter(|_| is_shown).map(Embed::Picture), link.url_range(source)) {
                    (Some(image), Some(range)) => (range, image.url()),
                    (Some(image), None) => (link.range, image.markdown(&link.text)),
                    (None, _) if is_inline => (link.range, link.text),
                    (None, _) => continue,
                };
            if let Some(before) = source.get(copied..range.start) {
                note.text.extend([before, &new]);
                copied = range.end;
            }
        }
        note.text.push_str(&source[copied..]);
        Ok(note)
    }

    /// Stores the file that a note in `folder` refers to, unless it is another note. Returns its key.
    fn import_archive_file(&mut self, folder: &str, link: &Link) -> Result<Option<String>, FileError> {
        // HedgeDoc refers to its `uploads` directory by absolute URL.
        let upload =
            link.url.rfind("/uploads/").filter(|_| link.is_image).map(|at| link.url[at..].to_owned());
        let is_database = |path: &str| self.is_from_notion && notion::is_database(path);
        let is_file = |path: &String| path.contains('.') && !is_document(path) && !is_database(path);
        let Some(path) = local_path(&link.url).or(upload).filter(is_file) else { return Ok(None) };
        // Like Obsidian, ignore case and fall back to the nearest file whose path ends like this.
        let end = normalize(&format!("/{}", path.trim_start_matches('/')));
        let nearness = |it: &&String| {
            (it.split('/').zip(folder.split('/')).take_while(|(a, b)| a == b).count(), Reverse(it.len()))
        };
        let elsewhere = self.paths.iter().filter(|it| normalize(&format!("/{it}")).ends_with(&end));
        let found = self.paths.get(&resolve_path(folder, &path)).or_else(|| elsewhere.max_by_key(nearness));
        let Some(file) = found.cloned() else { return Ok(None) };
        if !self.shown.contains_key(&file) {
            let bytes = read_entry(&mut self.archives, &file, PICTURE_BYTES_MAX)?
                .filter(|it| check_file(&file, it).is_ok());
            self.read.losses.add_if(LossKind::Files, bytes.is_none() && !link.is_image);
            self.shown.insert(file.clone(), bytes.map(|bytes| self.read.store(bytes)));
        }
        Ok(self.shown.get(&file).cloned().flatten())
    }

    fn count_bytes(&mut self, bytes: usize) -> Result<(), FileError> {
        self.bytes += bytes;
        if self.bytes > CONTENT_BYTES_MAX { Err(content_too_large()) } else { Ok(()) }
    }
}

/// Returns a file from the first archive that has it, unless it is larger than `bytes_max`.
fn read_entry(
    archives: &mut [Package<'_>],
    path: &str,
    bytes_max: usize,
) -> Result<Option<Vec<u8>>, FileError> {
    archives.iter_mut().find_map(|archive| archive.bytes(path, bytes_max).transpose()).transpose()
}

/// Splits a file name into its stem and lowercased extension.
fn split_extension(name: &str) -> (&str, String) {
    name.rsplit_once('.').map_or((name, String::new()), |(stem, ending)| (stem, ending.to_lowercase()))
}

fn folder_of(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}

/// Decodes a file and normalizes line endings to LF. The encoding comes from the byte order mark, or is
/// guessed if there is none.
fn decode_text(file: &[u8]) -> String {
    crate::text::guess_encoding(file).decode(file).0.replace("\r\n", "\n").replace('\r', "\n")
}

/// Decodes a URL such as `data:image/png;base64,…`.
fn decode_data_url(address: &str) -> Option<Vec<u8>> {
    let digits = percent_decode_str(address.split_once(";base64,")?.1);
    STANDARD_NO_PAD
        .decode(digits.filter(|it| !it.is_ascii_whitespace() && *it != b'=').collect::<Vec<_>>())
        .ok()
}
