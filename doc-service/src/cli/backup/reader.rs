//! Reads an archive that may be damaged.
//!
//! A zip file lists each entry twice: in a header before its data, and in a directory at the end. Neither has
//! a checksum, so the reader compares them, and uses one where the other is unreadable.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufReader, Read, Seek, SeekFrom};

use bytes::Bytes;
use zip::ZipArchive;
use zip::read::read_zipfile_from_stream;

use crate::runtime::fetch::Failure;

/// An open archive.
pub(super) struct ArchiveReader<R> {
    file: BufReader<R>,
    /// The position of each entry's header.
    offsets: BTreeMap<String, u64>,
    /// The entries whose checksum has not been checked yet.
    pub(super) unread: BTreeSet<String>,
    /// Descriptions of the damage to the headers and the directory.
    pub(super) damage: Vec<String>,
    /// True if the zip comment is known to be empty, which means that the backup skipped something.
    pub(super) is_incomplete: bool,
}

impl<R: Read + Seek> ArchiveReader<R> {
    /// Finds the entries of an archive.
    pub(super) fn new(file: R) -> ArchiveReader<R> {
        let mut file = BufReader::new(file);
        let mut headers = read_headers(&mut file);
        let mut listed = Vec::new();
        let mut damage = Vec::new();
        let mut is_incomplete = false;

        // A directory with another offset belongs to a zip file inside the archive.
        if let Some(mut zip) = ZipArchive::new(&mut file).ok().filter(|zip| zip.offset() == 0) {
            is_incomplete = zip.comment().is_empty();
            let names: Vec<String> = zip.file_names().map(|name| name.unwrap_or_default().into()).collect();
            for (index, name) in names.into_iter().enumerate() {
                let offset = zip.by_index_raw(index).map(|entry| entry.header_start());
                match offset {
                    Ok(offset) if headers.remove(&offset).is_none_or(|other| other == name) => {
                        listed.push((offset, name));
                    }
                    _ => damage.push(format!("the header of {} is damaged", name.escape_debug())),
                }
            }
        }
        if !headers.is_empty() || listed.is_empty() {
            damage.push("the zip directory is damaged".to_owned());
        }

        let entries = headers.into_iter().chain(listed);
        let offsets: BTreeMap<_, _> = entries.map(|(offset, name)| (name, offset)).collect();
        let unread = offsets.keys().cloned().collect();
        ArchiveReader { file, offsets, unread, damage, is_incomplete }
    }

    /// Returns the names of all entries.
    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.offsets.keys().map(String::as_str)
    }

    /// Reads an entry and verifies its checksum.
    pub(super) fn read(&mut self, name: &str, bytes_max: usize) -> Result<Bytes, Failure> {
        self.read_with(name, |entry| {
            let mut bytes = Vec::new();
            if entry.take(bytes_max as u64).read_to_end(&mut bytes)? == bytes_max {
                return Err("it is too large".into());
            }
            Ok(bytes.into())
        })
    }

    /// Verifies the checksum of an entry.
    pub(super) fn verify(&mut self, name: &str) -> Result<(), Failure> {
        self.read_with(name, |entry| Ok(io::copy(entry, &mut io::sink()).map(drop)?))
    }

    /// Passes an entry to `consume`. The checksum is verified when the end of the entry is reached.
    pub(super) fn read_with<T>(
        &mut self,
        name: &str,
        consume: impl FnOnce(&mut dyn Read) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        self.unread.remove(name);
        let offset = *self.offsets.get(name).ok_or_else(|| format!("{name} is missing from the archive"))?;
        self.file.seek(SeekFrom::Start(offset))?;
        let read = match read_zipfile_from_stream(&mut self.file) {
            Ok(Some(mut entry)) if entry.name_raw() == name.as_bytes() => consume(&mut entry),
            Ok(_) => Err("invalid header".into()),
            Err(error) => Err(error.into()),
        };
        read.map_err(|why| format!("{name} is damaged in the archive: {why}").into())
    }
}

/// Returns the names in the headers by position, up to the first unreadable one. Searching for further
/// headers would not be safe, because an attachment can contain anything.
fn read_headers(file: &mut (impl Read + Seek)) -> BTreeMap<u64, String> {
    let mut names = BTreeMap::new();
    let mut offset = 0;
    while let Some((name, next)) = read_header(file, offset) {
        names.insert(offset, name);
        offset = next;
    }
    names
}

/// Reads a local file header (zip specification, 4.3.7). Returns its name and the position of the next one.
fn read_header(file: &mut (impl Read + Seek), offset: u64) -> Option<(String, u64)> {
    let mut header = [0; 30];
    file.seek(SeekFrom::Start(offset)).ok()?;
    file.read_exact(&mut header).ok()?;
    if !header.starts_with(b"PK\x03\x04") {
        return None;
    }
    let data_bytes = u32::from_le_bytes(*header[18..].first_chunk()?);
    let name_bytes = u16::from_le_bytes(*header[26..].first_chunk()?);
    let extra_bytes = u16::from_le_bytes(*header[28..].first_chunk()?);

    let mut name = vec![0; name_bytes.into()];
    file.read_exact(&mut name).ok()?;
    let next = file.stream_position().ok()? + u64::from(extra_bytes) + u64::from(data_bytes);
    Some((String::from_utf8_lossy(&name).into_owned(), next))
}

#[cfg(test)]
mod tests {
    use std::io::Cursor;

    use zip::ZipWriter;
    use zip::write::{PreparedZipFile, SimpleFileOptions};

    use super::*;

    #[test]
    fn any_flipped_bit_loses_at_most_one_entry_and_the_loss_is_reported() {
        // One bit can turn one of these names into another.
        let names = ["documents/1", "documents/2", "documents/3", "documents/é"];
        let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
        for name in names {
            let entry = PreparedZipFile::from_data(name, SimpleFileOptions::default(), name.as_bytes());
            zip.add_prepared_file(entry.unwrap()).unwrap();
        }
        let intact = zip.finish().unwrap().into_inner();
        assert!(ArchiveReader::new(Cursor::new(&intact)).damage.is_empty());

        for bit in 0..intact.len() * 8 {
            let mut bytes = intact.clone();
            bytes[bit / 8] ^= 1 << (bit % 8);
            let mut reader = ArchiveReader::new(Cursor::new(bytes));
            let mut is_reported = !reader.damage.is_empty();
            let mut lost = names.len();
            for name in reader.unread.clone() {
                match reader.read(&name, 100) {
                    Ok(content) => {
                        assert_eq!(content, name, "bit {bit}");
                        lost -= 1;
                    }
                    Err(_) => is_reported = true,
                }
            }
            assert!(lost <= usize::from(is_reported), "bit {bit} lost {lost} entries");
        }
    }
}
