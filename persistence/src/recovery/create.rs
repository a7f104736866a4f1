//! Creates a new store.

use std::io::ErrorKind;
use std::path::Path;

use rustidocs_runtime::fs;
use shared::limits::RANGES;

use crate::disk;
use crate::error::{Error, IoContext};
use crate::layout::{RangeDir, RangeFileName, StoreLayout, parse_canonical};
use crate::manifest::{InstallError, Manifest, write_durably};
use crate::recovery::in_parallel;
use crate::recovery::range::parse_file_name;

const FORMAT_TITLE: &str = "rustidocs store ";
const FORMAT_VERSION: u16 = 1;

/// Durably creates a directory and any missing parents.
pub(super) fn directory(dir: &Path) -> Result<(), Error> {
    match fs::create_dir(dir) {
        Ok(()) => {}
        Err(error) if error.kind() == ErrorKind::AlreadyExists && is_dir(dir) => return Ok(()),
        Err(error) if error.kind() == ErrorKind::NotFound && parent(dir) != dir => {
            directory(parent(dir))?;
            fs::create_dir(dir).io_context("cannot create", dir)?;
        }
        Err(error) => return Err(error).io_context("cannot create", dir),
    }
    disk::sync_dir(parent(dir))
}

fn is_dir(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|metadata| metadata.is_dir())
}

fn parent(dir: &Path) -> &Path {
    match dir.parent() {
        None => dir,
        Some(parent) if parent.as_os_str().is_empty() => Path::new("."),
        Some(parent) => parent,
    }
}

/// Initializes every range as empty, then writes the `format` file to mark the store as complete.
pub(super) fn store(layout: &StoreLayout) -> Result<(), Error> {
    if fs::metadata(layout.journal()).is_ok() {
        let what = "the file is missing, but a journal exists";
        return Err(Error::damaged(&layout.format(), 0, what));
    }
    for range in 0..RANGES {
        reject_orphaned_data(layout, &layout.range(range))?;
    }
    in_parallel(0..RANGES, |range| create_range(&layout.range(range)))?;
    write_format(layout)
}

/// Creates empty placeholders for corrupt ranges, replacing any from an earlier run.
pub(super) fn placeholders(layout: &StoreLayout) -> Result<(), Error> {
    if is_dir(&layout.placeholder_dir()) {
        fs::remove_dir_all(layout.placeholder_dir())
            .io_context("cannot remove", &layout.placeholder_dir())?;
    }
    (0..RANGES)
        .map(|range| layout.range(range))
        .filter(|it| it.stands_in)
        .try_for_each(|it| create_range(&it))
}

pub(super) fn write_format(layout: &StoreLayout) -> Result<(), Error> {
    let new = layout.dir().join("format.new");
    write_durably(&new, format!("{FORMAT_TITLE}{FORMAT_VERSION}\n").as_bytes())?;
    disk::rename(&new, &layout.format())?;
    disk::sync_dir(layout.dir())
}

pub(super) fn check_format(layout: &StoreLayout, bytes: &[u8]) -> Result<(), Error> {
    let text = std::str::from_utf8(bytes).ok();
    let version =
        text.and_then(|text| text.strip_prefix(FORMAT_TITLE)?.strip_suffix('\n')).and_then(parse_canonical);
    match version.and_then(|version| u16::try_from(version).ok()) {
        Some(FORMAT_VERSION) => Ok(()),
        Some(found) => Err(Error::Version { file: layout.format(), found, known: FORMAT_VERSION }),
        None => Err(Error::damaged(&layout.format(), 0, "invalid store header")),
    }
}

/// Returns an error if an incomplete store contains data. This means that its `format` file was lost, so the
/// data must not be overwritten.
fn reject_orphaned_data(layout: &StoreLayout, folder: &RangeDir) -> Result<(), Error> {
    let entries = match fs::read_dir(&folder.path) {
        Ok(entries) => entries,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(error).io_context("cannot read", &folder.path),
    };
    for entry in entries {
        let entry = entry.io_context("cannot read", &folder.path)?;
        if let RangeFileName::Base(_) | RangeFileName::Log(_) = parse_file_name(&entry.path())
            && entry.metadata().io_context("cannot stat", &entry.path())?.len() > 0
        {
            let what = format!("the file is missing, but {} contains data", entry.path().display());
            return Err(Error::damaged(&layout.format(), 0, what));
        }
    }
    Ok(())
}

fn create_range(folder: &RangeDir) -> Result<(), Error> {
    fs::create_dir_all(&folder.path).io_context("cannot create", &folder.path)?;
    let manifest = Manifest::initial(folder.range);
    let log = folder.log(1);
    fs::File::create(&log).io_context("cannot create", &log)?;
    manifest.install(folder).map_err(InstallError::cause)
}
