//! Imports documents and their images from a file, archive or clipboard.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use percent_encoding::percent_decode_str;
use pulldown_cmark::{Event, LinkType, Options, Parser, Tag};
use rustidocs_editor::comments::Comment;
use rustidocs_markdown::{DocumentImage, Embed, OPTIONS, PICTURE_BYTES_MAX, PICTURES_MAX};
use serde::{Deserialize, Serialize};
use shared::limits::FILE_BYTES_MAX;

use super::tokens::text_until_end;
use super::{CONTENT_BYTES_MAX, COPY_ATTRIBUTE, NOTES_MAX, content_too_large, docx, from_html, scheme};
use crate::FileError;
use crate::extensions::{DELIMITED, DOCUMENTS, WORKBOOKS};
use crate::import::{COMPOUND, is_binary};
use crate::losses::{LossKind, LossPlaces, Losses};
use crate::package::{Package, resolve_path};

/// The imported documents.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Notes {
    /// The documents, sorted by path.
    pub notes: Vec<Note>,
    /// The images used by the documents, with their data, keyed by name.
    #[serde(skip)]
    pub pictures: BTreeMap<String, (DocumentImage, Vec<u8>)>,
    /// Features that were not preserved.
    pub losses: Losses,
    /// Where they were.
    pub places: LossPlaces,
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
    /// Names of the images used in the document.
    pub pictures: BTreeSet<String>,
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
    let is_words = matches!(Parser::new_ext(markdown, OPTIONS).into_offset_iter().next(),
        Some((Event::Start(Tag::Paragraph), range)) if range.end == markdown.len());
    if is_words {
        return markdown.to_owned();
    }
    let missing = |around: &mut dyn Iterator<Item = char>| match (around.next(), around.next()) {
        (None, _) | (Some('\n'), None | Some('\n')) => "",
        (Some('\n'), _) => "\n",
        _ => "\n\n",
    };
    format!("{}{markdown}{}", missing(&mut before.chars().rev()), missing(&mut after.chars()))
}

/// Imports the named file on the current thread.
pub(crate) fn read(file: &[u8], name: &str) -> Result<Notes, FileError> {
    let (mut reader, (stem, ending)) = (Reader::default(), split_extension(name));
    if ending == "zip" {
        return reader.read_archive(file, stem);
    }
    reader.add_note(file, name)?;
    Ok(reader.read)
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
        self.places.add(kind, paragraph.chars().filter(|it| !super::marks::is_mark(*it)));
    }

    /// Stores an image. Returns its name, or `None` if it is not allowed in a document.
    pub(crate) fn store_image(&mut self, bytes: Vec<u8>) -> Option<String> {
        let picture = DocumentImage::from_bytes(&bytes).ok()?;
        let name = picture.name.clone();
        self.pictures.insert(name.clone(), (picture, bytes));
        Some(name)
    }
}

#[derive(Default)]
struct Reader<'f> {
    read: Notes,
    archive: Option<Package<'f>>,
    /// The paths of the archive's files.
    paths: BTreeSet<String>,
    /// Maps each archive file referenced by a note to the name of the stored image.
    shown: BTreeMap<String, Option<String>>,
    /// Total bytes of text and images so far.
    bytes: usize,
}

impl<'f> Reader<'f> {
    fn read_archive(mut self, file: &'f [u8], name: &str) -> Result<Notes, FileError> {
        let archive = Package::open(file)?;
        let is_hidden = |path: &str| path.split('/').any(|step| step.starts_with('.') || step == "__MACOSX");
        self.paths =
            archive.paths("").into_iter().filter(|it| !it.ends_with('/') && !is_hidden(it)).collect();
        let is_skipped_note = |path: &&String| {
            is_hidden(path) && !path.contains("__MACOSX") && DOCUMENTS.contains(&&*split_extension(path).1)
        };
        self.read.losses.add(LossKind::Files, archive.paths("").iter().filter(is_skipped_note).count());
        self.archive = Some(archive);
        let notes: Vec<_> =
            self.paths.iter().filter(|it| DOCUMENTS.contains(&&*split_extension(it).1)).cloned().collect();
        if notes.len() > NOTES_MAX {
            return Err(FileError::TooLarge(format!("it has more than {NOTES_MAX} notes")));
        }
        let top = |path: &str| path.split_once('/').map(|(top, _)| top.to_owned());
        let first = notes.first().ok_or(FileError::Unknown)?;
        let has_one_top = top(first).is_some() && notes.iter().all(|note| top(note) == top(first));
        for note in &notes {
            let bytes = self.read_entry(note, FILE_BYTES_MAX)?.ok_or_else(content_too_large)?;
            match self.add_note(&bytes, note) {
                Ok(read) if notes.len() > 1 => {
                    read.folder = resolve_path(if has_one_top { "" } else { name }, folder_of(note));
                }
                Ok(_) => {}
                Err(error @ FileError::TooLarge(_)) => return Err(error),
                Err(error) => return Err(FileError::Damaged(format!("{note}: {error}"))),
            }
        }
        let others = self.paths.iter().filter(|it| !self.shown.contains_key(*it)).count();
        self.read.losses.add(LossKind::Files, others.saturating_sub(notes.len()));
        Ok(self.read)
    }

    /// Adds the note with this path.
    fn add_note(&mut self, file: &[u8], path: &str) -> Result<&mut Note, FileError> {
        let (name, folder) = (path.rsplit('/').next().unwrap_or(path), folder_of(path));
        let (stem, ending) = split_extension(name);
        let (note, title) = match ending.as_str() {
            _ if file.starts_with(COMPOUND) => return Err(FileError::LockedOrOld),
            "docx" => {
                let note = docx::read(file, &mut self.read)?;
                self.count_bytes(
                    note.pictures
                        .iter()
                        .filter_map(|it| self.read.pictures.get(it))
                        .map(|it| it.1.len())
                        .sum(),
                )?;
                (note, stem)
            }
            _ if is_binary(file) || file.starts_with(b"%PDF") => return Err(FileError::Unknown),
            "html" | "htm" => {
                let markdown = from_html::convert(&decode_text(file), &mut self.read)?.markdown;
                (self.import_images(&markdown, folder)?, stem)
            }
            "md" | "markdown" => (self.import_images(&decode_text(file), folder)?, stem),
            _ => (Note { text: decode_text(file), ..Note::default() }, name),
        };
        self.count_bytes(note.text.len())?;
        let title = if title.trim().is_empty() { name } else { title }.replace(char::is_control, " ");
        Ok(self.read.notes.push_mut(Note { title, ..note }))
    }

    /// Stores a document's images and rewrites their URLs to point to the stored files. Images come from the
    /// archive or from data URLs.
    fn import_images(&mut self, source: &str, folder: &str) -> Result<Note, FileError> {
        let (mut note, mut copied) = (Note::default(), 0);
        for (range, address, words) in self.find_images(source) {
            let is_data = scheme(&address) == Some("data");
            let name = if is_data {
                decode_data_url(&address).and_then(|bytes| self.read.store_image(bytes))
            } else {
                self.import_archive_image(folder, &address)?
            };
            let name = name.filter(|name| note.pictures.len() < PICTURES_MAX || note.pictures.contains(name));
            self.read.losses.add_if(LossKind::Pictures, name.is_none());
            let new = match name {
                Some(name) => {
                    if note.pictures.insert(name.clone()) {
                        self.count_bytes(self.read.pictures.get(&name).map_or(0, |(_, bytes)| bytes.len()))?;
                    }
                    let picture = Embed::Picture(name);
                    if picture.url() == address {
                        continue;
                    }
                    picture.markdown(&words)
                }
                None if is_data => words,
                // Keep the URL so the user can see which image is missing.
                None => continue,
            };
            note.text.extend([&source[copied..range.start], &new]);
            copied = range.end;
        }
        note.text.push_str(&source[copied..]);
        Ok(note)
    }

    /// Returns the range, URL and alt text of each non-remote image. Also counts links to other notes.
    fn find_images(&mut self, source: &str) -> Vec<(Range<usize>, String, String)> {
        // Obsidian writes `![[picture.png]]` and `[[Other note]]`.
        let mut events = Parser::new_ext(source, OPTIONS | Options::ENABLE_WIKILINKS).into_offset_iter();
        let mut pictures = Vec::new();
        while let Some((event, range)) = events.next() {
            match event {
                Event::Start(Tag::Image { dest_url: address, link_type, .. }) => {
                    let words = text_until_end(events.by_ref().map(|(event, _)| event));
                    let is_remote = matches!(scheme(&address), Some("http" | "https"));
                    if !is_remote && matches!(Embed::parse(&address), None | Some(Embed::Picture(_))) {
                        let is_wiki = matches!(link_type, LinkType::WikiLink { .. });
                        pictures.push((
                            range,
                            address.to_string(),
                            if is_wiki { String::new() } else { words },
                        ));
                    }
                }
                Event::Start(Tag::Link { dest_url: address, link_type, .. }) if self.archive.is_some() => {
                    let file = address.split('#').next().unwrap_or_default();
                    let is_note = matches!(link_type, LinkType::WikiLink { .. })
                        || scheme(file).is_none() && DOCUMENTS.contains(&&*split_extension(file).1);
                    self.read.losses.add_if(LossKind::NoteLinks, is_note);
                }
                _ => {}
            }
        }
        pictures
    }

    /// Stores an image referenced by a note in `folder`. Returns its new name.
    fn import_archive_image(&mut self, folder: &str, address: &str) -> Result<Option<String>, FileError> {
        let address = percent_decode_str(address).decode_utf8_lossy();
        let end = format!("/{}", address.trim_start_matches('/'));
        // Obsidian resolves an image in any folder if its name is unique.
        let elsewhere = || {
            let mut found = self.paths.iter().filter(|path| path.ends_with(&end) || **path == end[1..]);
            found.next().filter(|_| found.next().is_none())
        };
        let Some(file) = self.paths.get(&resolve_path(folder, &address)).or_else(elsewhere).cloned() else {
            return Ok(None);
        };
        if !self.shown.contains_key(&file) {
            let name =
                self.read_entry(&file, PICTURE_BYTES_MAX)?.and_then(|bytes| self.read.store_image(bytes));
            self.shown.insert(file.clone(), name);
        }
        Ok(self.shown.get(&file).cloned().flatten())
    }

    fn read_entry(&mut self, path: &str, bytes_max: usize) -> Result<Option<Vec<u8>>, FileError> {
        self.archive.as_mut().map_or(Ok(None), |archive| archive.bytes(path, bytes_max))
    }

    fn count_bytes(&mut self, bytes: usize) -> Result<(), FileError> {
        self.bytes += bytes;
        if self.bytes > CONTENT_BYTES_MAX { Err(content_too_large()) } else { Ok(()) }
    }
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
