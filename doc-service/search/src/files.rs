//! The index directory. tantivy writes checksums, but does not verify them when it reads a file.

use std::collections::HashMap;
use std::fs::{self, File};
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use tantivy::directory::MmapDirectory;
use tantivy::{Index, IndexSettings, Result};

use crate::{read_segments, schema};

/// A directory that is reserved for this process.
pub(crate) struct IndexDirectory {
    pub(crate) path: PathBuf,
    files: MmapDirectory,
    _lock: File,
}

impl IndexDirectory {
    /// Creates a directory if needed, and locks it.
    pub(crate) fn lock(path: &Path) -> Result<IndexDirectory> {
        fs::create_dir_all(path)?;
        let lock = File::create(path.with_extension("lock"))?;
        lock.try_lock().map_err(io::Error::from)?;
        Ok(IndexDirectory { path: path.to_owned(), files: MmapDirectory::open(path)?, _lock: lock })
    }

    /// Removes the files that are no longer in use, from the disk and from memory.
    pub(crate) fn clean_up(&self, index: &Index) -> Result<()> {
        // tantivy keeps a cache entry for every file that it has ever opened. Only this call prunes them.
        self.files.get_cache_info();
        remove_unused(index, &self.path).map(drop)
    }
}

/// Opens an intact index, or creates an empty one.
pub(crate) fn open(directory: Option<&IndexDirectory>) -> Result<Index> {
    // Only ids are stored, and reading one copies its whole block.
    let settings = IndexSettings { docstore_blocksize: 1_024, ..IndexSettings::default() };
    let builder = Index::builder().schema(schema()).settings(settings);
    let Some(directory) = directory else { return builder.create_in_ram() };
    if let Ok(Some(index)) = catch_unwind(AssertUnwindSafe(|| open_if_intact(directory))) {
        return Ok(index);
    }
    fs::remove_dir_all(&directory.path)?;
    fs::create_dir(&directory.path)?;
    builder.open_or_create(directory.files.clone())
}

fn open_if_intact(directory: &IndexDirectory) -> Option<Index> {
    let index = Index::open(directory.files.clone()).ok().filter(|index| index.schema() == schema())?;
    let files = remove_unused(&index, &directory.path).ok()?;
    let is_intact = files.iter().all(|file| index.directory().validate_checksum(file).unwrap_or(false))
        // The list of segments has no checksum.
        && read_segments(&index).ok()?.iter().all(|it| it.reader.max_doc() == it.columns[0].num_docs());
    is_intact.then_some(index)
}

/// Removes the segment files that a merge or a crash left behind. Returns the names of those in use.
fn remove_unused(index: &Index, path: &Path) -> Result<Vec<PathBuf>> {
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
