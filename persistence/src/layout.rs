//! File and directory names.

use std::path::{Path, PathBuf};

use shared::limits::RANGES;

/// A store's directory.
#[derive(Debug, Clone)]
pub(crate) struct StoreLayout {
    dir: PathBuf,
    /// Corrupt ranges. Empty placeholders are used instead, leaving their files untouched.
    skipped: Vec<usize>,
}

impl StoreLayout {
    pub(crate) fn new(dir: &Path) -> StoreLayout {
        StoreLayout { dir: dir.to_path_buf(), skipped: Vec::new() }
    }

    pub(crate) fn with_skipped(self, ranges: &[usize]) -> StoreLayout {
        StoreLayout { skipped: ranges.to_vec(), ..self }
    }

    /// The directory that contains the empty placeholders for corrupt ranges.
    pub(crate) fn placeholder_dir(&self) -> PathBuf {
        self.dir.join("stand-ins")
    }

    pub(crate) fn dir(&self) -> &Path {
        &self.dir
    }

    /// The lock file, held by the process that has the store open.
    pub(crate) fn lock(&self) -> PathBuf {
        self.dir.join("lock")
    }

    /// Returns the path of the `format` file, which is the last file written when a store is created.
    pub(crate) fn format(&self) -> PathBuf {
        self.dir.join("format")
    }

    /// The log history file.
    pub(crate) fn history(&self) -> PathBuf {
        self.dir.join("history")
    }

    /// Empty file that marks a store whose ranges are being copied from another node.
    pub(crate) fn incomplete_marker(&self) -> PathBuf {
        self.dir.join("incomplete")
    }

    /// The journal.
    pub(crate) fn journal(&self) -> PathBuf {
        self.dir.join("journal")
    }

    pub(crate) fn journal_new(&self) -> PathBuf {
        self.dir.join("journal.new")
    }

    /// The store id file.
    pub(crate) fn id(&self) -> PathBuf {
        self.dir.join("id")
    }

    pub(crate) fn range(&self, range: usize) -> RangeDir {
        debug_assert!(range < RANGES);
        let (name, stands_in) = (format!("range-{range:02}"), self.skipped.contains(&range));
        let path = if stands_in { self.placeholder_dir().join(name) } else { self.dir.join(name) };
        RangeDir { path, range, stands_in }
    }
}

/// A range's directory.
#[derive(Debug, Clone)]
pub(crate) struct RangeDir {
    pub(crate) path: PathBuf,
    pub(crate) range: usize,
    /// True if this is a placeholder for a corrupt range's directory.
    pub(crate) stands_in: bool,
}

impl RangeDir {
    pub(crate) fn manifest(&self) -> PathBuf {
        self.path.join("manifest")
    }

    pub(crate) fn manifest_new(&self) -> PathBuf {
        self.path.join("manifest.new")
    }

    pub(crate) fn base(&self, number: u64) -> PathBuf {
        self.path.join(format!("base.{number}"))
    }

    pub(crate) fn log(&self, number: u64) -> PathBuf {
        self.path.join(format!("log.{number}"))
    }
}

/// A parsed file name in a range directory.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum RangeFileName {
    Manifest,
    ManifestNew,
    Base(u64),
    Log(u64),
    /// A file that does not belong to the store and is left untouched.
    Foreign,
}

impl RangeFileName {
    pub(crate) fn parse(name: &str) -> RangeFileName {
        match name.split_once('.') {
            None if name == "manifest" => Self::Manifest,
            Some(("manifest", "new")) => Self::ManifestNew,
            Some(("base", number)) => parse_canonical(number).map_or(Self::Foreign, Self::Base),
            Some(("log", number)) => parse_canonical(number).map_or(Self::Foreign, Self::Log),
            _ => Self::Foreign,
        }
    }
}

/// Parses a canonical decimal number: digits only, no leading zeros.
pub(crate) fn parse_canonical(text: &str) -> Option<u64> {
    let number = text.parse().ok()?;
    (u64::to_string(&number) == text).then_some(number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distinguishes_range_files_from_unrelated_files() {
        let folder = StoreLayout::new(Path::new("/d")).range(3);
        assert_eq!(folder.log(7), Path::new("/d/range-03/log.7"));
        for (name, named) in [
            ("manifest", RangeFileName::Manifest),
            ("manifest.new", RangeFileName::ManifestNew),
            ("base.0", RangeFileName::Base(0)),
            ("log.12", RangeFileName::Log(12)),
            ("log.012", RangeFileName::Foreign),
            ("log.+1", RangeFileName::Foreign),
            ("log.", RangeFileName::Foreign),
            ("log.7.bak", RangeFileName::Foreign),
            ("notes", RangeFileName::Foreign),
        ] {
            assert_eq!(RangeFileName::parse(name), named, "{name}");
        }
    }
}
