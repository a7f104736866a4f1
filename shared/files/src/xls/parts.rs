//! Builds the xlsx file.

use std::collections::BTreeMap;
use std::io::{Cursor, Write};

use quick_xml::escape::escape;
use zip::result::ZipResult;
use zip::write::SimpleFileOptions;

pub(super) const RELATIONSHIPS: &str = "http://schemas.openxmlformats.org/officeDocument/2006/relationships";

/// The parts of a file, and the relationships between them.
#[derive(Default)]
pub(super) struct PackageBuilder {
    files: Vec<(String, Vec<u8>)>,
    /// The elements of each relationships part, by path.
    relationships: BTreeMap<String, Vec<String>>,
}

impl PackageBuilder {
    pub(super) fn add(&mut self, path: &str, content: impl Into<Vec<u8>>) {
        self.files.push((path.to_owned(), content.into()));
    }

    /// Adds a relationship from the part at `from` to another part or a URL. Returns its id.
    pub(super) fn add_relationship(&mut self, from: &str, kind: &str, target: &str) -> String {
        let (folder, name) = from.split_at(from.rfind('/').map_or(0, |slash| slash + 1));
        let all = self.relationships.entry(format!("{folder}_rels/{name}.rels")).or_default();
        let id = format!("r{}", all.len());
        all.push(format!(
            "<Relationship Id='{id}' Type='{RELATIONSHIPS}/{kind}' Target='{}'/>",
            escape(target)
        ));
        id
    }

    pub(super) fn into_file(mut self) -> ZipResult<Vec<u8>> {
        for (path, all) in std::mem::take(&mut self.relationships) {
            self.add(&path, format!("<Relationships>{}</Relationships>", all.concat()));
        }
        build_zip(self.files)
    }
}

/// Builds an uncompressed zip file from paths and contents.
pub(crate) fn build_zip(parts: Vec<(String, impl AsRef<[u8]>)>) -> ZipResult<Vec<u8>> {
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    for (path, content) in parts {
        zip.start_file(
            path,
            SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored),
        )?;
        zip.write_all(content.as_ref())?;
    }
    Ok(zip.finish()?.into_inner())
}
