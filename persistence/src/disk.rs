//! All file operations that crash safety depends on. Each is traced on completion so that tests can check
//! their order.

use std::io;
use std::path::Path;

use rustidocs_runtime::fs::{self, File};

use crate::error::{Error, IoContext};

/// Makes a file's data durable.
pub(crate) fn sync_data(file: &File, path: &Path) -> Result<(), Error> {
    #[cfg(feature = "sim")]
    if rustidocs_runtime::sim::trigger_bug("skipped-fsync") {
        return Ok(());
    }
    trace_result("fsync", "cannot fsync", path, file.sync_data())
}

/// Makes a new or truncated file durable, including its length.
pub(crate) fn sync_all(file: &File, path: &Path) -> Result<(), Error> {
    trace_result("fsync", "cannot fsync", path, file.sync_all())
}

/// Makes a directory's entries durable.
pub(crate) fn sync_dir(path: &Path) -> Result<(), Error> {
    trace_result("fsync", "cannot fsync", path, fs::sync_dir(path))
}

/// Renames a file, replacing the destination.
pub(crate) fn rename(from: &Path, to: &Path) -> Result<(), Error> {
    trace_result("rename", "cannot rename", from, fs::rename(from, to))
}

/// Removes a file.
pub(crate) fn remove(path: &Path) -> Result<(), Error> {
    trace_result("remove", "cannot remove", path, fs::remove_file(path))
}

/// Truncates a file to `length` bytes, and makes its new length durable.
pub(crate) fn truncate(file: &File, length: u64, path: &Path) -> Result<(), Error> {
    trace_result("cut", "cannot truncate", path, file.set_len(length))?;
    sync_all(file, path)
}

fn trace_result(step: &str, failed: &'static str, path: &Path, result: io::Result<()>) -> Result<(), Error> {
    result.io_context(failed, path)?;
    tracing::trace!(step, file = %path.display());
    Ok(())
}

/// Returns the contents of a file, or `None` if it does not exist.
pub(crate) fn read_if_exists(path: &Path) -> Result<Option<Vec<u8>>, Error> {
    match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        read => read.map(Some).io_context("cannot read", path),
    }
}

/// Returns true if a file exists.
pub(crate) fn exists(path: &Path) -> Result<bool, Error> {
    match fs::metadata(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        found => found.map(|_| true).io_context("cannot stat", path),
    }
}
