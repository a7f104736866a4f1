//! Edits the parts of a finished file, for markup that `rust_xlsxwriter` cannot write.

use std::io::{Cursor, Read, Write};

use zip::write::SimpleFileOptions;
use zip::{ZipArchive, ZipWriter};

use crate::FileError;
use crate::package::corrupt_file_error;

/// Replaces every part whose path starts with `parts`. `rewrite` receives its path and its content.
pub(super) fn rewrite_parts(
    file: &[u8],
    parts: &str,
    rewrite: impl Fn(&str, String) -> String,
) -> Result<Vec<u8>, FileError> {
    let mut from = ZipArchive::new(Cursor::new(file)).map_err(corrupt_file_error)?;
    let mut to = ZipWriter::new(Cursor::new(Vec::with_capacity(file.len())));
    for at in 0..from.len() {
        let part = from.by_index_raw(at).map_err(corrupt_file_error)?;
        let name = part.name().map_err(corrupt_file_error)?.into_owned();
        if !name.starts_with(parts) {
            to.raw_copy_file(part).map_err(corrupt_file_error)?;
            continue;
        }
        drop(part);
        let mut xml = String::new();
        from.by_index(at)
            .map_err(corrupt_file_error)?
            .read_to_string(&mut xml)
            .map_err(corrupt_file_error)?;
        let xml = rewrite(&name, xml);
        to.start_file(name, SimpleFileOptions::default()).map_err(corrupt_file_error)?;
        to.write_all(xml.as_bytes()).map_err(corrupt_file_error)?;
    }
    Ok(to.finish().map_err(corrupt_file_error)?.into_inner())
}
