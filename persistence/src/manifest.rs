//! A range's manifest, which lists its live files. See FORMAT.md, "Manifest".

use std::io::Write;
use std::path::Path;

use rustidocs_runtime::fs::File;
use shared::limits::RANGES;

use crate::disk;
use crate::error::{Error, IoContext};
use crate::layout::{RangeDir, parse_canonical};

const TITLE: &str = "rustidocs range manifest ";
const VERSION: u16 = 1;
/// Keyword for a range without a base file.
const NONE: &str = "none";
/// Keyword for a range that has no base file yet because it is still being received.
const RECEIVING: &str = "receiving";

/// Lists a range's live files.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Manifest {
    /// The range, 0 to 15.
    pub range: usize,
    /// The number and size in bytes of the base file, if there is one.
    pub base: Option<(u64, u64)>,
    /// True while the range is being received from another node. It has no base file yet and is treated as
    /// empty.
    pub receiving: bool,
    /// Offset in the log stream where the first incremental file starts.
    pub start: u64,
    /// The sequence numbers of the incremental files, in order. Never empty.
    pub logs: Vec<u64>,
    /// The log stream was durable up to this offset.
    pub reaches: u64,
}

/// A manifest decoding error.
#[derive(Debug, PartialEq, Eq)]
pub enum ManifestError {
    /// The manifest is malformed.
    Form(&'static str),
    /// The manifest is valid but has an unsupported version.
    Version(u16),
}

impl Manifest {
    /// The manifest for a new range.
    pub(crate) fn initial(range: usize) -> Manifest {
        Manifest { range, base: None, receiving: false, start: 0, logs: vec![1], reaches: 0 }
    }

    /// Encodes the manifest as text, with its CRC.
    pub fn encode(&self) -> String {
        let none = if self.receiving { RECEIVING } else { NONE };
        let base = self.base.map_or(none.to_owned(), |(number, length)| format!("{number} {length}"));
        let logs: String = self.logs.iter().map(|number| format!(" {number}")).collect();
        let text = format!(
            "{TITLE}{VERSION}\nrange {}\nbase {base}\nlogs {}{logs}\nreaches {}\n",
            self.range, self.start, self.reaches
        );
        let crc = crc32fast::hash(text.as_bytes());
        format!("{text}crc {crc:08x}\n")
    }

    /// Parses a manifest. Accepts only the exact output of [`Manifest::encode`].
    ///
    /// # Errors
    ///
    /// Returns [`ManifestError::Version`] if the version is unknown, or [`ManifestError::Form`] if the CRC is
    /// wrong or the input is malformed.
    pub fn decode(bytes: &[u8]) -> Result<Manifest, ManifestError> {
        let text = std::str::from_utf8(bytes).map_err(|_| ManifestError::Form("not valid UTF-8"))?;
        let body = text.len().checked_sub("crc 00000000\n".len()).and_then(|at| text.split_at_checked(at));
        let (body, crc) = body.ok_or(ManifestError::Form("too short"))?;
        if crc != format!("crc {:08x}\n", crc32fast::hash(body.as_bytes())) {
            return Err(ManifestError::Form("wrong CRC"));
        }
        let mut lines = body.lines();
        let mut field = |name: &'static str| lines.next().and_then(|line| line.strip_prefix(name));
        let version = field(TITLE).and_then(|version| version.parse().ok());
        match version {
            Some(VERSION) => {}
            Some(version) => return Err(ManifestError::Version(version)),
            None => return Err(ManifestError::Form("invalid header line")),
        }
        let range = field("range ").and_then(parse_canonical).ok_or(ManifestError::Form("invalid range"))?;
        let base = field("base ").ok_or(ManifestError::Form("invalid base"))?;
        let logs = field("logs ").ok_or(ManifestError::Form("invalid logs"))?;
        let mut numbers = logs.split(' ').map(parse_canonical);
        let reaches =
            field("reaches ").and_then(parse_canonical).ok_or(ManifestError::Form("invalid end"))?;
        let manifest = Manifest {
            range: usize::try_from(range).unwrap_or(usize::MAX),
            receiving: base == RECEIVING,
            base: parse_base(base).ok_or(ManifestError::Form("invalid base"))?,
            start: numbers.next().flatten().ok_or(ManifestError::Form("invalid logs"))?,
            logs: numbers.collect::<Option<_>>().unwrap_or_default(),
            reaches,
        };
        if manifest.range >= RANGES {
            return Err(ManifestError::Form("no such range"));
        }
        if manifest.logs.is_empty() || !manifest.logs.is_sorted_by(|a, b| a < b) {
            return Err(ManifestError::Form("invalid logs"));
        }
        if manifest.encode().as_bytes() != bytes {
            return Err(ManifestError::Form("not in canonical form"));
        }
        Ok(manifest)
    }

    /// Reads a range's manifest. Returns `None` if the file does not exist.
    pub(crate) fn read(folder: &RangeDir) -> Result<Option<Manifest>, Error> {
        let path = folder.manifest();
        let Some(bytes) = disk::read_if_exists(&path)? else { return Ok(None) };
        match Manifest::decode(&bytes) {
            Ok(manifest) if manifest.range == folder.range => Ok(Some(manifest)),
            Ok(manifest) => {
                Err(Error::damaged(&path, 0, format!("the manifest belongs to range {}", manifest.range)))
            }
            Err(ManifestError::Form(what)) => Err(Error::damaged(&path, 0, what)),
            Err(ManifestError::Version(found)) => Err(Error::Version { file: path, found, known: VERSION }),
        }
    }

    /// Reads a range's manifest, which must exist in a complete store.
    pub(crate) fn read_required(folder: &RangeDir) -> Result<Manifest, Error> {
        Manifest::read(folder)?.ok_or_else(|| {
            Error::damaged(&folder.manifest(), 0, "the file is missing, but the store was fully initialized")
        })
    }

    /// Replaces the old manifest with this one, using a crash-safe `rename`.
    ///
    /// Returns [`InstallError::Before`] if the old manifest is still in effect, or [`InstallError::Unknown`]
    /// if either manifest may be in effect after a crash.
    pub(crate) fn install(&self, folder: &RangeDir) -> Result<(), InstallError> {
        let (new, path) = (folder.manifest_new(), folder.manifest());
        write_durably(&new, self.encode().as_bytes()).map_err(InstallError::Before)?;
        disk::rename(&new, &path).and_then(|()| disk::sync_dir(&folder.path)).map_err(InstallError::Unknown)
    }

    /// Returns a file number never used by this or any earlier manifest.
    pub(crate) fn next_number(&self) -> u64 {
        let base = self.base.map_or(0, |(number, _)| number);
        self.logs.iter().copied().fold(base, u64::max) + 1
    }
}

/// A failure to install a manifest.
#[derive(Debug)]
pub(crate) enum InstallError {
    Before(Error),
    Unknown(Error),
}

impl InstallError {
    pub(crate) fn cause(self) -> Error {
        let (InstallError::Before(error) | InstallError::Unknown(error)) = self;
        error
    }
}

/// Writes a new file and syncs its data. Its directory entry is not durable yet.
pub(crate) fn write_durably(path: &Path, bytes: &[u8]) -> Result<(), Error> {
    let mut file = File::create(path).io_context("cannot create", path)?;
    file.write_all(bytes).io_context("cannot write", path)?;
    disk::sync_all(&file, path)
}

fn parse_base(text: &str) -> Option<Option<(u64, u64)>> {
    if text == NONE || text == RECEIVING {
        return Some(None);
    }
    let (number, length) = text.split_once(' ')?;
    Some(Some((parse_canonical(number)?, parse_canonical(length)?)))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn manifest() -> Manifest {
        Manifest {
            range: 3,
            base: Some((7, 4_096)),
            receiving: false,
            start: 12_345,
            logs: vec![9, 10],
            reaches: 99_887,
        }
    }

    #[test]
    fn encoding_matches_documented_format() {
        let text = manifest().encode();
        let head = "rustidocs range manifest 1\nrange 3\nbase 7 4096\nlogs 12345 9 10\nreaches 99887\ncrc ";
        assert!(text.starts_with(head), "{text}");
        assert_eq!(Manifest::decode(text.as_bytes()), Ok(manifest()));
        let first = Manifest::initial(0);
        assert_eq!(Manifest::decode(first.encode().as_bytes()), Ok(first));
        assert_eq!(manifest().next_number(), 11);
    }

    #[test]
    fn rejects_any_bit_flip_or_truncation() {
        let text = manifest().encode().into_bytes();
        for bit in 0..text.len() * 8 {
            let mut flipped = text.clone();
            flipped[bit / 8] ^= 1 << (bit % 8);
            assert!(Manifest::decode(&flipped).is_err(), "bit {bit}");
        }
        for end in 0..text.len() {
            assert!(Manifest::decode(&text[..end]).is_err(), "truncated at {end}");
        }
    }

    #[test]
    fn rejects_malformed_manifest_with_valid_crc() {
        let sealed = |body: &str| format!("{body}crc {:08x}\n", crc32fast::hash(body.as_bytes()));
        let good = "rustidocs range manifest 1\nrange 3\nbase none\nlogs 0 1\nreaches 0\n";
        assert!(Manifest::decode(sealed(good).as_bytes()).is_ok());
        for (from, to) in [
            ("range 3", "range 16"),
            ("range 3", "range 03"),
            ("base none", "base 7"),
            ("logs 0 1", "logs 0"),
            ("logs 0 1", "logs 0 2 1"),
            ("logs 0 1", "logs 0 1 1"),
            ("logs 0 1", "logs 0 1 x"),
            ("reaches 0\n", "reaches 0\nmore\n"),
            ("reaches 0\n", "reaches 0\r\n"),
            ("reaches 0\n", ""),
        ] {
            assert!(Manifest::decode(sealed(&good.replace(from, to)).as_bytes()).is_err(), "{to}");
        }
        let other = sealed(&good.replace("manifest 1", "manifest 2"));
        assert_eq!(Manifest::decode(other.as_bytes()), Err(ManifestError::Version(2)));
    }

    proptest! {
        #[test]
        fn decoded_manifest_reencodes_identically(
            range in 0..RANGES, base in proptest::option::of(any::<(u64, u64)>()), receives: bool, start: u64, reaches: u64,
            logs in proptest::collection::btree_set(any::<u64>(), 1..5),
        ) {
            let receiving = receives && base.is_none();
            let manifest = Manifest { range, base, receiving, start, logs: logs.into_iter().collect(), reaches };
            prop_assert_eq!(Manifest::decode(manifest.encode().as_bytes()), Ok(manifest));
        }

        #[test]
        fn decode_accepts_only_canonical_form(bytes: Vec<u8>) {
            if let Ok(manifest) = Manifest::decode(&bytes) {
                prop_assert_eq!(manifest.encode().into_bytes(), bytes);
            }
        }
    }
}
