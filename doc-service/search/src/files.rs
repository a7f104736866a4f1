//! The index directory. tantivy writes checksums, but does not verify them when it reads a file.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io;
use std::panic::catch_unwind;
use std::path::{Path, PathBuf};

use tantivy::{Index, IndexSettings, Result};

use crate::{read_segments, schema};

/// Creates a directory if needed, and reserves it for this process.
pub(crate) fn lock(path: &Path) -> io::Result<File> {
    fs::create_dir_all(path)?;
    let file = File::create(path.with_extension("lock"))?;
    file.try_lock()?;
    Ok(file)
}

/// Opens an intact index, or creates an empty one.
pub(crate) fn open(path: Option<&Path>) -> Result<Index> {
    // Only ids are stored, and reading one copies its whole block.
    let settings = IndexSettings { docstore_blocksize: 1_024, ..IndexSettings::default() };
    let builder = Index::builder().schema(schema()).settings(settings);
    let Some(path) = path else { return builder.create_in_ram() };
    if let Ok(Some(index)) = catch_unwind(|| open_if_intact(path)) {
        return Ok(index);
    }
    fs::remove_dir_all(path)?;
    fs::create_dir(path)?;
    builder.create_in_dir(path)
}

fn open_if_intact(path: &Path) -> Option<Index> {
    let index = Index::open_in_dir(path).ok().filter(|index| index.schema() == schema())?;
    let files = remove_unused(&index, path).ok()?;
    let is_intact = files.iter().all(|file| index.directory().validate_checksum(file).unwrap_or(false))
        // The list of segments has no checksum.
        && read_segments(&index).ok()?.iter().all(|it| it.reader.max_doc() == it.columns[0].num_docs());
    is_intact.then_some(index)
}

/// Removes the segment files that a merge or a crash left behind. Returns the names of those in use.
pub(crate) fn remove_unused(index: &Index, path: &Path) -> Result<Vec<PathBuf>> {
    let segments = index.searchable_segment_metas()?.into_iter();
    let deletions: HashMap<_, _> = segments.map(|it| (it.id().uuid_string(), it.delete_opstamp())).collect();
    let mut used = Vec::new();
    for file in fs::read_dir(path)? {
        let name = file?.file_name().to_string_lossy().into_owned();
        let Some((id, ending)) = name.split_once('.').filter(|(id, _)| id.len() == 32) else { continue };
        let stamp = ending.strip_suffix(".del").map(|stamp| stamp.parse().ok());
        if deletions.get(id).is_some_and(|current| stamp.is_none_or(|stamp| stamp == *current)) {
            used.push(name.into());
        } else {
            fs::remove_file(path.join(name))?;
        }
    }
    Ok(used)
}
