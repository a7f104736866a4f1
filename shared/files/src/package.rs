//! Zip containers of XML parts: xlsx, docx and ods (Open Packaging Conventions, ECMA-376 part 2).

use std::borrow::Cow;
use std::io::{BufReader, Cursor, Read};

use quick_xml::events::{BytesStart, Event};
use shared::limits::FILE_UNPACKED_BYTES_MAX;
use zip::ZipArchive;

use super::FileError;

/// An open package.
pub(super) struct Package<'f>(ZipArchive<Cursor<&'f [u8]>>);

/// A relationship from one part to another.
pub(super) struct Relationship {
    pub(super) id: String,
    /// Last segment of the relationship type, such as `worksheet`.
    pub(super) kind: String,
    /// Path of the target part.
    pub(super) target: String,
    /// The unresolved target. For a hyperlink, this is the URL.
    pub(super) address: String,
}

impl<'f> Package<'f> {
    /// Opens a package, rejecting it if its unpacked size exceeds [`FILE_UNPACKED_BYTES_MAX`]. The declared
    /// size cannot be trusted, so readers must also enforce their own limits.
    pub(super) fn open(file: &'f [u8]) -> Result<Package<'f>, FileError> {
        let mut zip = ZipArchive::new(Cursor::new(file)).map_err(corrupt_file_error)?;
        let mut bytes = 0u64;
        for at in 0..zip.len() {
            bytes = bytes.saturating_add(zip.by_index_raw(at).map_err(corrupt_file_error)?.size());
        }
        if bytes > FILE_UNPACKED_BYTES_MAX {
            let most = FILE_UNPACKED_BYTES_MAX >> 20;
            return Err(FileError::TooLarge(format!("it exceeds {most} MB when decompressed")));
        }
        Ok(Package(zip))
    }

    /// Returns true if a part exists at or under this path.
    pub(super) fn contains(&self, path: &str) -> bool {
        self.count(path) > 0
    }

    /// Returns the number of parts with this path prefix.
    pub(super) fn count(&self, start: &str) -> usize {
        self.0.file_names().filter(|name| name.as_ref().is_ok_and(|name| name.starts_with(start))).count()
    }

    /// Returns the part paths with this prefix.
    pub(super) fn paths(&self, start: &str) -> Vec<String> {
        let names = self.0.file_names().filter_map(|name| Some(name.ok()?.into_owned()));
        names.filter(|name| name.starts_with(start)).collect()
    }

    /// Returns a part's bytes, or `None` if it is missing or larger than `bytes_max`.
    pub(super) fn bytes(&mut self, part: &str, bytes_max: usize) -> Result<Option<Vec<u8>>, FileError> {
        let Some(at) = self.0.index_for_name(part) else { return Ok(None) };
        let mut bytes = Vec::new();
        self.0
            .by_index(at)
            .map_err(corrupt_file_error)?
            .take(bytes_max as u64 + 1)
            .read_to_end(&mut bytes)
            .map_err(corrupt_file_error)?;
        Ok((bytes.len() <= bytes_max).then_some(bytes))
    }

    /// Visits a part's elements in document order. A missing part is treated as empty.
    pub(super) fn visit_elements(
        &mut self,
        part: &str,
        mut visit: impl FnMut(&BytesStart<'_>) -> Result<(), FileError>,
    ) -> Result<(), FileError> {
        self.visit_events(
            part,
            |event| if let Event::Start(element) = event { visit(&element) } else { Ok(()) },
        )
    }

    /// Visits a part's start tags, end tags and text in order. A missing part is treated as empty.
    pub(super) fn visit_events(
        &mut self,
        part: &str,
        mut visit: impl FnMut(Event<'_>) -> Result<(), FileError>,
    ) -> Result<(), FileError> {
        let Some(at) = self.0.index_for_name(part) else { return Ok(()) };
        let mut xml =
            quick_xml::Reader::from_reader(BufReader::new(self.0.by_index(at).map_err(corrupt_file_error)?));
        let config = xml.config_mut();
        (config.check_end_names, config.expand_empty_elements) = (false, true);
        let mut buffer = Vec::new();
        loop {
            buffer.clear();
            match xml.read_event_into(&mut buffer).map_err(corrupt_file_error)? {
                Event::Eof => return Ok(()),
                event => visit(event)?,
            }
        }
    }

    /// Returns a part's relationships. Pass an empty path to get the package-level relationships.
    pub(super) fn relationships(&mut self, part: &str) -> Result<Vec<Relationship>, FileError> {
        let (folder, name) = part.rsplit_once('/').map_or(("", part), |(folder, name)| (folder, name));
        let (mut found, place) = (Vec::new(), resolve_path(folder, &format!("_rels/{name}.rels")));
        self.visit_elements(&place, |element| {
            if element.local_name().as_ref() == "Relationship" {
                let text = |name| attribute(element, name).unwrap_or_default().into_owned();
                let kind = text("Type").rsplit('/').next().unwrap_or_default().to_owned();
                let address = quick_xml::escape::unescape(&text("Target")).unwrap_or_default().into_owned();
                found.push(Relationship {
                    id: text("Id"),
                    kind,
                    target: resolve_path(folder, &text("Target")),
                    address,
                });
            }
            Ok(())
        })?;
        Ok(found)
    }
}

/// Resolves a part path relative to a directory.
pub(super) fn resolve_path(folder: &str, target: &str) -> String {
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

/// Returns an element's attribute by local name.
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

pub(super) fn corrupt_file_error(error: impl std::fmt::Display) -> FileError {
    FileError::Damaged(error.to_string())
}
