//! The parts of a zip file with XML: an xlsx, docx or ods file (Open Packaging Conventions, ECMA-376 part 2).

use std::borrow::Cow;
use std::io::{BufReader, Cursor, Read};

use quick_xml::events::{BytesStart, Event};
use shared::limits::FILE_UNPACKED_BYTES_MAX;
use zip::ZipArchive;

use super::FileError;

/// An open file.
pub(super) struct Package<'f>(ZipArchive<Cursor<&'f [u8]>>);

/// A relationship from one part to another.
pub(super) struct Relation {
    pub(super) id: String,
    /// Last word of its type, such as `worksheet`.
    pub(super) kind: String,
    /// Path of the other part.
    pub(super) target: String,
    /// The target as it is written, which is the address of a link.
    pub(super) address: String,
}

impl<'f> Package<'f> {
    /// Opens a file, if it does not unpack to more than [`FILE_UNPACKED_BYTES_MAX`]. A file may lie about
    /// that, so its reader also needs limits of its own.
    pub(super) fn open(file: &'f [u8]) -> Result<Package<'f>, FileError> {
        let mut zip = ZipArchive::new(Cursor::new(file)).map_err(damaged)?;
        let mut bytes = 0u64;
        for at in 0..zip.len() {
            bytes = bytes.saturating_add(zip.by_index_raw(at).map_err(damaged)?.size());
        }
        if bytes > FILE_UNPACKED_BYTES_MAX {
            let most = FILE_UNPACKED_BYTES_MAX >> 20;
            return Err(FileError::TooLarge(format!("it unpacks to more than {most} MB")));
        }
        Ok(Package(zip))
    }

    /// Returns true if a part has this path, or lies in a folder with this path.
    pub(super) fn has(&self, path: &str) -> bool {
        self.count(path) > 0
    }

    /// Returns the number of parts whose paths start with this text.
    pub(super) fn count(&self, start: &str) -> usize {
        self.0.file_names().filter(|name| name.as_ref().is_ok_and(|name| name.starts_with(start))).count()
    }

    /// Returns the paths of the parts that start with this text.
    pub(super) fn paths(&self, start: &str) -> Vec<String> {
        let names = self.0.file_names().filter_map(|name| Some(name.ok()?.into_owned()));
        names.filter(|name| name.starts_with(start)).collect()
    }

    /// Returns the bytes of a part, or `None` if it is missing or has more than `bytes_max`.
    pub(super) fn bytes(&mut self, part: &str, bytes_max: usize) -> Result<Option<Vec<u8>>, FileError> {
        let Some(at) = self.0.index_for_name(part) else { return Ok(None) };
        let mut bytes = Vec::new();
        self.0
            .by_index(at)
            .map_err(damaged)?
            .take(bytes_max as u64 + 1)
            .read_to_end(&mut bytes)
            .map_err(damaged)?;
        Ok((bytes.len() <= bytes_max).then_some(bytes))
    }

    /// Visits all elements of a part in the order of their starts. A missing part has none.
    pub(super) fn elements(
        &mut self,
        part: &str,
        mut visit: impl FnMut(&BytesStart<'_>) -> Result<(), FileError>,
    ) -> Result<(), FileError> {
        self.events(part, |event| if let Event::Start(element) = event { visit(&element) } else { Ok(()) })
    }

    /// Visits all starts, ends and texts of a part in their order. A missing part has none.
    pub(super) fn events(
        &mut self,
        part: &str,
        mut visit: impl FnMut(Event<'_>) -> Result<(), FileError>,
    ) -> Result<(), FileError> {
        let Some(at) = self.0.index_for_name(part) else { return Ok(()) };
        let mut xml = quick_xml::Reader::from_reader(BufReader::new(self.0.by_index(at).map_err(damaged)?));
        let config = xml.config_mut();
        (config.check_end_names, config.expand_empty_elements) = (false, true);
        let mut buffer = Vec::new();
        loop {
            buffer.clear();
            match xml.read_event_into(&mut buffer).map_err(damaged)? {
                Event::Eof => return Ok(()),
                event => visit(event)?,
            }
        }
    }

    /// Returns the relationships of a part. Those of the whole file belong to the empty path.
    pub(super) fn relations(&mut self, part: &str) -> Result<Vec<Relation>, FileError> {
        let (folder, name) = part.rsplit_once('/').map_or(("", part), |(folder, name)| (folder, name));
        let (mut found, place) = (Vec::new(), path(folder, &format!("_rels/{name}.rels")));
        self.elements(&place, |element| {
            if element.local_name().as_ref() == "Relationship" {
                let text = |name| attribute(element, name).unwrap_or_default().into_owned();
                let kind = text("Type").rsplit('/').next().unwrap_or_default().to_owned();
                let address = quick_xml::escape::unescape(&text("Target")).unwrap_or_default().into_owned();
                found.push(Relation { id: text("Id"), kind, target: path(folder, &text("Target")), address });
            }
            Ok(())
        })?;
        Ok(found)
    }
}

/// Returns the path of a part that is named in a folder.
pub(super) fn path(folder: &str, target: &str) -> String {
    if let Some(whole) = target.strip_prefix('/') {
        return whole.to_owned();
    }
    let mut steps: Vec<&str> = folder.split('/').filter(|step| !step.is_empty()).collect();
    for step in target.split('/') {
        match step {
            ".." => drop(steps.pop()),
            "." | "" => {}
            step => steps.push(step),
        }
    }
    steps.join("/")
}

/// Returns an attribute of an element, by its name without a namespace.
pub(super) fn attribute<'a>(element: &'a BytesStart<'_>, name: &str) -> Option<Cow<'a, str>> {
    let mut all = element.attributes();
    let mut found = all.with_checks(false).flatten();
    found.find(|attribute| attribute.key.local_name().as_ref() == name).map(|attribute| attribute.value)
}

/// Returns an attribute as a number.
pub(super) fn number<T: std::str::FromStr>(element: &BytesStart<'_>, name: &str) -> Option<T> {
    attribute(element, name)?.trim().parse().ok()
}

/// Returns true if an attribute is set.
pub(super) fn flag(element: &BytesStart<'_>, name: &str) -> bool {
    matches!(attribute(element, name).as_deref(), Some("1" | "true"))
}

pub(super) fn damaged(error: impl std::fmt::Display) -> FileError {
    FileError::Damaged(error.to_string())
}
