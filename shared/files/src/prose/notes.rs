//! The texts of a file, an archive or a clipboard, with their pictures.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use chardetng::{EncodingDetector, Iso2022JpDetection, Utf8Detection};
use percent_encoding::percent_decode_str;
use pulldown_cmark::{Event, LinkType, Options, Parser, Tag};
use rustidocs_markdown::{Embed, OPTIONS, PICTURE_BYTES_MAX, PICTURES_MAX, Picture};
use serde::{Deserialize, Serialize};
use shared::limits::FILE_BYTES_MAX;

use super::pieces::words_until_end;
use super::{CONTENT_BYTES_MAX, COPY_ATTRIBUTE, NOTES_MAX, docx, from_html, scheme, too_much_content};
use crate::FileError;
use crate::extensions::{DELIMITED, DOCUMENTS, WORKBOOKS};
use crate::import::{COMPOUND, is_binary};
use crate::losses::{Losses, Lost};
use crate::package::{Package, path};

/// The texts that were read.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Notes {
    /// The texts, in the order of their paths.
    pub notes: Vec<Note>,
    /// The pictures of all texts with their bytes, by their names.
    #[serde(skip)]
    pub pictures: BTreeMap<String, (Picture, Vec<u8>)>,
    /// Parts that are not kept.
    pub losses: Losses,
}

/// One text that was read.
#[derive(Debug, Default, Serialize, Deserialize)]
pub struct Note {
    /// The name of its file. It keeps its ending if the text is not Markdown.
    pub title: String,
    /// Its folder, such as `Notes/2026`. It is empty for a single text.
    pub folder: String,
    /// Its source.
    pub text: String,
    /// The names of the pictures that it shows.
    pub pictures: BTreeSet<String>,
}

/// Returns true if a file with this name is read as a text, and not as a spreadsheet.
pub fn is_text(name: &str) -> bool {
    let (_, ending) = split(name);
    !ending.is_empty() && !WORKBOOKS.contains(&&*ending) && !DELIMITED.contains(&&*ending)
}

/// Returns pasted Markdown with the empty lines that its blocks need. `before` and `after` are the text
/// around it; two characters of each are enough.
pub fn fitted(markdown: &str, before: &str, after: &str) -> String {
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

/// Reads a file with this name, on this thread.
pub(crate) fn read(file: &[u8], name: &str) -> Result<Notes, FileError> {
    let (mut reader, (stem, ending)) = (Reader::default(), split(name));
    if ending == "zip" {
        return reader.archive(file, stem);
    }
    reader.file(file, name)?;
    Ok(reader.read)
}

/// Reads the HTML of a clipboard, on this thread.
pub(crate) fn read_clipboard(html: &[u8]) -> Result<Notes, FileError> {
    let (mut reader, html) = (Reader::default(), decoded(html));
    let converted = from_html::convert(&html, &mut reader.read.losses)?;
    if !converted.is_plain && !html.contains(&format!("<div {COPY_ATTRIBUTE}")) {
        let note = reader.with_pictures(&converted.markdown, "", None)?;
        reader.read.notes.push(note);
    }
    Ok(reader.read)
}

impl Notes {
    /// Keeps a picture. Returns its name, or `None` if no text may hold it.
    pub(crate) fn keep(&mut self, bytes: Vec<u8>) -> Option<String> {
        let picture = Picture::of(&bytes).ok()?;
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
    /// The files of the archive that notes show, with their names as pictures.
    shown: BTreeMap<String, Option<String>>,
    /// Bytes of the texts and pictures so far.
    bytes: usize,
}

impl<'f> Reader<'f> {
    fn archive(mut self, file: &'f [u8], name: &str) -> Result<Notes, FileError> {
        let archive = Package::open(file)?;
        let is_hidden = |path: &str| path.split('/').any(|step| step.starts_with('.') || step == "__MACOSX");
        self.paths =
            archive.paths("").into_iter().filter(|it| !it.ends_with('/') && !is_hidden(it)).collect();
        let is_skipped_note = |path: &&String| {
            is_hidden(path) && !path.contains("__MACOSX") && DOCUMENTS.contains(&&*split(path).1)
        };
        self.read.losses.add(Lost::Files, archive.paths("").iter().filter(is_skipped_note).count());
        self.archive = Some(archive);
        let notes: Vec<_> =
            self.paths.iter().filter(|it| DOCUMENTS.contains(&&*split(it).1)).cloned().collect();
        if notes.len() > NOTES_MAX {
            return Err(FileError::TooLarge(format!("it has more than {NOTES_MAX} notes")));
        }
        let top = |path: &str| path.split_once('/').map(|(top, _)| top.to_owned());
        let first = notes.first().ok_or(FileError::Unknown)?;
        let has_one_top = top(first).is_some() && notes.iter().all(|note| top(note) == top(first));
        for note in &notes {
            let bytes = self.bytes_of(note, FILE_BYTES_MAX)?.ok_or_else(too_much_content)?;
            match self.file(&bytes, note) {
                Ok(read) if notes.len() > 1 => {
                    read.folder = path(if has_one_top { "" } else { name }, folder_of(note));
                }
                Ok(_) => {}
                Err(error @ FileError::TooLarge(_)) => return Err(error),
                Err(error) => return Err(FileError::Damaged(format!("{note}: {error}"))),
            }
        }
        let others = self.paths.iter().filter(|it| !self.shown.contains_key(*it)).count();
        self.read.losses.add(Lost::Files, others.saturating_sub(notes.len()));
        Ok(self.read)
    }

    /// Adds the note with this path.
    fn file(&mut self, file: &[u8], path: &str) -> Result<&mut Note, FileError> {
        let (name, folder) = (path.rsplit('/').next().unwrap_or(path), folder_of(path));
        let (stem, ending) = split(name);
        let (note, title) = match ending.as_str() {
            _ if file.starts_with(COMPOUND) => return Err(FileError::LockedOrOld),
            "docx" => {
                let mut package = Package::open(file)?;
                let markdown = docx::read(&mut package, &mut self.read.losses)?;
                (self.with_pictures(&markdown, "", Some(&mut package))?, stem)
            }
            _ if is_binary(file) || file.starts_with(b"%PDF") => return Err(FileError::Unknown),
            "html" | "htm" => {
                let markdown = from_html::convert(&decoded(file), &mut self.read.losses)?.markdown;
                (self.with_pictures(&markdown, folder, None)?, stem)
            }
            "md" | "markdown" => (self.with_pictures(&decoded(file), folder, None)?, stem),
            _ => (Note { text: decoded(file), ..Note::default() }, name),
        };
        self.count(note.text.len())?;
        let title = if title.trim().is_empty() { name } else { title }.replace(char::is_control, " ");
        Ok(self.read.notes.push_mut(Note { title, ..note }))
    }

    /// Keeps the pictures of a text, and gives them our addresses. They lie in its `docx` file, in the
    /// archive, or in their own addresses.
    fn with_pictures(
        &mut self,
        source: &str,
        folder: &str,
        mut docx: Option<&mut Package<'_>>,
    ) -> Result<Note, FileError> {
        let (mut note, mut copied) = (Note::default(), 0);
        for (range, address, words) in self.pictures_in(source) {
            let is_data = scheme(&address) == Some("data");
            let name = match &mut docx {
                _ if is_data => unpacked(&address).and_then(|bytes| self.read.keep(bytes)),
                Some(docx) => {
                    docx.bytes(&address, PICTURE_BYTES_MAX)?.and_then(|bytes| self.read.keep(bytes))
                }
                None => self.in_archive(folder, &address)?,
            };
            let name = name.filter(|name| note.pictures.len() < PICTURES_MAX || note.pictures.contains(name));
            self.read.losses.add(Lost::Pictures, name.is_none().into());
            let new = match name {
                Some(name) => {
                    if note.pictures.insert(name.clone()) {
                        self.count(self.read.pictures.get(&name).map_or(0, |(_, bytes)| bytes.len()))?;
                    }
                    let picture = Embed::Picture(name);
                    if picture.address() == address {
                        continue;
                    }
                    picture.markdown(&words)
                }
                None if is_data || docx.is_some() => words,
                // The address tells the person which picture is missing.
                None => continue,
            };
            note.text.extend([&source[copied..range.start], &new]);
            copied = range.end;
        }
        note.text.push_str(&source[copied..]);
        Ok(note)
    }

    /// Returns the place, the address and the words of each picture that is not on a server. It also counts
    /// the links to other notes.
    fn pictures_in(&mut self, source: &str) -> Vec<(Range<usize>, String, String)> {
        // Obsidian writes `![[picture.png]]` and `[[Other note]]`.
        let mut events = Parser::new_ext(source, OPTIONS | Options::ENABLE_WIKILINKS).into_offset_iter();
        let mut pictures = Vec::new();
        while let Some((event, range)) = events.next() {
            match event {
                Event::Start(Tag::Image { dest_url: address, link_type, .. }) => {
                    let words = words_until_end(events.by_ref().map(|(event, _)| event));
                    let is_remote = matches!(scheme(&address), Some("http" | "https"));
                    if !is_remote && matches!(Embed::of(&address), None | Some(Embed::Picture(_))) {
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
                        || scheme(file).is_none() && DOCUMENTS.contains(&&*split(file).1);
                    self.read.losses.add(Lost::NoteLinks, is_note.into());
                }
                _ => {}
            }
        }
        pictures
    }

    /// Keeps the picture that a note in `folder` names. Returns its new name.
    fn in_archive(&mut self, folder: &str, address: &str) -> Result<Option<String>, FileError> {
        let address = percent_decode_str(address).decode_utf8_lossy();
        let end = format!("/{}", address.trim_start_matches('/'));
        // Obsidian finds a picture anywhere, if its name is unique.
        let elsewhere = || {
            let mut found = self.paths.iter().filter(|path| path.ends_with(&end) || **path == end[1..]);
            found.next().filter(|_| found.next().is_none())
        };
        let Some(file) = self.paths.get(&path(folder, &address)).or_else(elsewhere).cloned() else {
            return Ok(None);
        };
        if !self.shown.contains_key(&file) {
            let name = self.bytes_of(&file, PICTURE_BYTES_MAX)?.and_then(|bytes| self.read.keep(bytes));
            self.shown.insert(file.clone(), name);
        }
        Ok(self.shown.get(&file).cloned().flatten())
    }

    fn bytes_of(&mut self, path: &str, bytes_max: usize) -> Result<Option<Vec<u8>>, FileError> {
        self.archive.as_mut().map_or(Ok(None), |archive| archive.bytes(path, bytes_max))
    }

    fn count(&mut self, bytes: usize) -> Result<(), FileError> {
        self.bytes += bytes;
        if self.bytes > CONTENT_BYTES_MAX { Err(too_much_content()) } else { Ok(()) }
    }
}

/// Returns a name without its ending, and the ending in lower case.
fn split(name: &str) -> (&str, String) {
    name.rsplit_once('.').map_or((name, String::new()), |(stem, ending)| (stem, ending.to_lowercase()))
}

fn folder_of(path: &str) -> &str {
    path.rsplit_once('/').map_or("", |(folder, _)| folder)
}

/// Returns the letters of a file, with line feeds as the ends of lines. A byte order mark decides about the
/// encoding. Without one, it is guessed.
fn decoded(file: &[u8]) -> String {
    let encoding = if std::str::from_utf8(file).is_ok() {
        encoding_rs::UTF_8
    } else {
        let mut detector = EncodingDetector::new(Iso2022JpDetection::Deny);
        detector.feed(file, true);
        detector.guess(None, Utf8Detection::Allow)
    };
    encoding.decode(file).0.replace("\r\n", "\n").replace('\r', "\n")
}

/// Returns the bytes of an address such as `data:image/png;base64,…`.
fn unpacked(address: &str) -> Option<Vec<u8>> {
    let digits = percent_decode_str(address.split_once(";base64,")?.1);
    STANDARD_NO_PAD
        .decode(digits.filter(|it| !it.is_ascii_whitespace() && *it != b'=').collect::<Vec<_>>())
        .ok()
}
