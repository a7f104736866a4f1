//! Writes zip files.

use std::io::{Cursor, Write};

use rustidocs_markdown::DocumentImage;
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

use crate::FileError;
use crate::package::corrupt_file_error;

/// Returns a zip file with these paths and contents.
///
/// # Errors
///
/// Fails if the same path appears more than once.
pub fn zip<'f>(files: impl IntoIterator<Item = (String, &'f [u8])>) -> Result<Vec<u8>, FileError> {
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    for (path, bytes) in files {
        let is_packed = path.rsplit('/').next().and_then(DocumentImage::media_type_for_name).is_some();
        let method = if is_packed { CompressionMethod::Stored } else { CompressionMethod::Deflated };
        zip.start_file(path, SimpleFileOptions::default().compression_method(method))
            .map_err(corrupt_file_error)?;
        zip.write_all(bytes).map_err(corrupt_file_error)?;
    }
    Ok(zip.finish().map_err(corrupt_file_error)?.into_inner())
}
