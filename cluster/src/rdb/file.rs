//! Snapshots: `dump.rdb`, the base file of an append-only directory, and full sync payloads.

use std::io::{self, Read, Seek, Write};

use super::encoding::{CUT_SHORT, RdbInput, put_length, put_string};
use super::error::Error;
use super::libraries::{self, LIBRARY};
use super::value;
use super::version::{HEADER_BYTES, RunningChecksum, Version};
use crate::keyspace::cold::Unreadable;
use crate::keyspace::database::Database;
use crate::keyspace::entry::{KeyEntry, NEVER};

// Opcodes, which appear in place of a type.
/// An opcode that marks module key metadata in Redis and a partially imported slot in Valkey.
const KEY_METADATA_OR_SLOT_IMPORT: u8 = 0xf3;
const SLOT_SIZES: u8 = 0xf4;
const MODULE_DATA: u8 = 0xf7;
const IDLE_TIME: u8 = 0xf8;
const FREQUENCY: u8 = 0xf9;
const AUX_FIELD: u8 = 0xfa;
const DATABASE_SIZES: u8 = 0xfb;
const DEADLINE_MS: u8 = 0xfc;
const DEADLINE_S: u8 = 0xfd;
const DATABASE: u8 = 0xfe;
const END: u8 = 0xff;

/// Number of bytes that are buffered between a snapshot and its file.
const BUFFER_BYTES: usize = 256 * 1024;

/// Maximum number of bytes of a key to quote in a message.
const QUOTED_BYTES_MAX: usize = 256;

/// Formats a key on a single line for use in messages.
pub fn quoted(key: &[u8]) -> String {
    let shown = &key[..key.len().min(QUOTED_BYTES_MAX)];
    match std::str::from_utf8(shown) {
        Ok(text) => text.escape_debug().to_string(),
        Err(_) => shown.escape_ascii().to_string(),
    }
}

/// Returns true if the bytes begin with a snapshot header of any version.
pub fn is_snapshot(bytes: &[u8]) -> bool {
    bytes.starts_with(b"REDIS") || bytes.starts_with(b"VALKEY")
}

/// The contents of a snapshot.
#[derive(Default)]
pub struct Snapshot {
    /// The keys, including expired ones. To save memory, a caller can remove them as they are read.
    pub entries: Vec<KeyEntry>,
    /// Function library sources.
    pub libraries: Vec<Vec<u8>>,
    /// The database selected when the command stream starts after a full sync.
    pub selected: Database,
    /// Creation time in Unix seconds; 0 if not recorded.
    pub taken_s: u64,
}

/// Reads a snapshot one record at a time, so the caller can interleave other work.
pub struct SnapshotReader<R> {
    source: R,
    /// Bytes from the source, of which the first `parsed` have been used. It grows to fit a record.
    buffer: Vec<u8>,
    parsed: usize,
    /// The checksum of the header and the records so far.
    checksum: RunningChecksum,
    version: Version,
    database: Database,
    /// The next key's expiry.
    deadline: u64,
    /// The access clock for all entries.
    clock: u32,
    /// The records read so far. They must not be trusted until the final checksum has been verified.
    pub snapshot: Snapshot,
}

impl<R: Read> SnapshotReader<R> {
    /// Reads the header. `clock` is the access clock assigned to entries.
    ///
    /// # Errors
    ///
    /// Fails if the input is not a snapshot or has an unknown version.
    pub fn open(mut source: R, clock: u32) -> Result<SnapshotReader<R>, Error> {
        let mut header = Vec::new();
        source.by_ref().take(HEADER_BYTES as u64).read_to_end(&mut header)?;
        if header.len() < HEADER_BYTES || !is_snapshot(&header) {
            return Err(Error::Damaged("missing RDB header"));
        }
        let newer = || Error::Lacks(format!("RDB format {}", quoted(&header)));
        let version = Version::from_header(&header).ok_or_else(newer)?;
        let snapshot = Snapshot::default();
        Ok(SnapshotReader {
            source,
            buffer: Vec::new(),
            parsed: 0,
            checksum: version.begin_checksum(),
            version,
            database: Database::FIRST,
            deadline: NEVER,
            clock,
            snapshot,
        })
    }

    /// Returns the number of bytes that were taken from the source but not parsed. In a Redis 6 append-only
    /// file, commands follow the snapshot.
    pub fn buffered_bytes(&self) -> usize {
        self.buffer.len() - self.parsed
    }

    /// Reads one record. Returns false at the end, once the checksum is verified.
    ///
    /// # Errors
    ///
    /// Fails if the snapshot is corrupt or contains unsupported data. [`Error::InKey`] identifies the key.
    pub fn advance(&mut self) -> Result<bool, Error> {
        loop {
            let buffer = std::mem::take(&mut self.buffer);
            let result = self.read_record(&buffer[self.parsed..]);
            self.buffer = buffer;
            if !result.as_ref().is_err_and(is_cut_short) || !self.refill()? {
                return result;
            }
        }
    }

    /// At least doubles the unparsed input, so that retrying a large record takes linear time overall.
    /// Returns false at the end of the source.
    fn refill(&mut self) -> io::Result<bool> {
        self.buffer.drain(..self.parsed);
        self.parsed = 0;
        let wanted = self.buffer.len().max(BUFFER_BYTES);
        Ok(self.source.by_ref().take(wanted as u64).read_to_end(&mut self.buffer)? > 0)
    }

    /// Reads the record at the start of `bytes`. Changes nothing if it fails.
    fn read_record(&mut self, bytes: &[u8]) -> Result<bool, Error> {
        let mut input = RdbInput::new(bytes);
        let opcode = input.byte()?;
        match opcode {
            END if self.version >= Version::WITH_CHECKSUM => {
                let sum = input.array()?;
                let mut expected = self.checksum.clone();
                expected.update(&[END]);
                // `rdbchecksum no` writes zeros.
                if sum != [0; 8] && sum != expected.finalize().to_le_bytes() {
                    return Err(Error::Damaged("checksum mismatch"));
                }
            }
            END => {}
            DATABASE => self.database = database(input.length()?)?,
            DEADLINE_MS => self.deadline = input.signed(8)?.max(1) as u64,
            DEADLINE_S => self.deadline = (input.signed(4)? * 1_000).max(1) as u64,
            // Hash table and eviction hints.
            SLOT_SIZES => (0..3).try_for_each(|_| input.length().map(drop))?,
            DATABASE_SIZES => (0..2).try_for_each(|_| input.length().map(drop))?,
            IDLE_TIME => input.length().map(drop)?,
            FREQUENCY => input.byte().map(drop)?,
            AUX_FIELD => {
                let (name, value) = (input.string()?, input.string()?);
                match (&*name, std::str::from_utf8(&value).ok().and_then(|value| value.parse().ok())) {
                    (b"repl-stream-db", Some(number)) => self.snapshot.selected = database(number)?,
                    (b"ctime", Some(seconds)) => self.snapshot.taken_s = seconds,
                    _ => {}
                }
            }
            LIBRARY => self.snapshot.libraries.push(input.string()?.into_owned()),
            MODULE_DATA => {
                return Err(Error::Lacks(format!("data from module {}", value::module_name(&mut input)?)));
            }
            KEY_METADATA_OR_SLOT_IMPORT => {
                let what = match self.version {
                    Version::VALKEY => "slots with an unfinished migration",
                    _ => "module metadata on keys",
                };
                return Err(Error::Lacks(what.into()));
            }
            kind => self.read_key(&mut input, kind)?,
        }
        let record = &bytes[..bytes.len() - input.rest().len()];
        self.checksum.update(record);
        self.parsed += record.len();
        Ok(opcode != END)
    }

    fn read_key(&mut self, input: &mut RdbInput<'_>, kind: u8) -> Result<(), Error> {
        let name = input.string()?;
        let key = self.database.stored_key(&name);
        let entry = value::read(input, (kind, self.version), &key, self.deadline, self.clock);
        let database = self.database.number();
        let named = |error| Error::InKey { key: quoted(&name), database, error: Box::new(error) };
        self.snapshot.entries.extend(entry.map_err(named)?);
        self.deadline = NEVER;
        Ok(())
    }
}

fn is_cut_short(error: &Error) -> bool {
    match error {
        Error::InKey { error, .. } => is_cut_short(error),
        _ => *error == CUT_SHORT,
    }
}

fn database(number: u64) -> Result<Database, Error> {
    let database = usize::try_from(number).ok().and_then(Database::new);
    database.ok_or_else(|| Error::Lacks(format!("database {number}")))
}

/// The reason a snapshot could not be written.
#[derive(Debug, thiserror::Error)]
pub enum WriteError {
    /// A value is cold and damaged.
    #[error(transparent)]
    Unreadable(#[from] Unreadable),
    /// The output failed.
    #[error("cannot write the RDB file: {0}")]
    Io(#[from] io::Error),
}

/// Writes a snapshot one key at a time.
pub struct SnapshotWriter<W> {
    output: W,
    /// Records that have not been written to the output yet.
    bytes: Vec<u8>,
    /// The checksum covers the header, which depends on the keys. Both candidates are therefore computed.
    common_checksum: RunningChecksum,
    valkey_checksum: RunningChecksum,
    only_for_valkey: Option<String>,
    database: Option<Database>,
}

impl<W: Write + Seek> SnapshotWriter<W> {
    /// Starts a snapshot with the timestamp `now_s` (Unix seconds). `functions` is the global value that
    /// stores the function libraries.
    ///
    /// # Errors
    ///
    /// Fails if the output cannot be written.
    pub fn new(mut output: W, now_s: u64, functions: &[u8]) -> Result<SnapshotWriter<W>, WriteError> {
        output.write_all(&[0; HEADER_BYTES])?;
        let mut bytes = vec![AUX_FIELD];
        put_string(&mut bytes, b"ctime");
        put_string(&mut bytes, now_s.to_string().as_bytes());
        libraries::write(functions, &mut bytes);
        Ok(SnapshotWriter {
            output,
            bytes,
            common_checksum: Version::COMMON.begin_checksum(),
            valkey_checksum: Version::VALKEY.begin_checksum(),
            only_for_valkey: None,
            database: None,
        })
    }

    /// Adds a key. Keys from different databases can be added in any order.
    ///
    /// # Errors
    ///
    /// Fails if the value is cold and damaged, or the output cannot be written.
    pub fn add(&mut self, entry: &KeyEntry) -> Result<(), WriteError> {
        let ((database, name), (kind, version)) =
            (Database::split(entry.key()), value::type_and_version(entry));
        if version == Version::VALKEY {
            self.only_for_valkey.get_or_insert_with(|| quoted(name));
        }
        if self.database.replace(database) != Some(database) {
            self.bytes.push(DATABASE);
            put_length(&mut self.bytes, database.number() as u64);
        }
        if entry.expiry() != NEVER {
            self.bytes.push(DEADLINE_MS);
            self.bytes.extend_from_slice(&entry.expiry().to_le_bytes());
        }
        self.bytes.push(kind);
        put_string(&mut self.bytes, name);
        value::write(entry, &mut self.bytes)?;
        if self.bytes.len() >= BUFFER_BYTES {
            self.flush()?;
        }
        Ok(())
    }

    /// Writes the checksum and the header, and returns the output. Logs a warning if Redis would reject the
    /// snapshot.
    ///
    /// # Errors
    ///
    /// Fails if the output cannot be written.
    pub fn finish(mut self) -> Result<W, WriteError> {
        self.bytes.push(END);
        self.flush()?;
        let (version, checksum) = match self.only_for_valkey.as_deref() {
            None => (Version::COMMON, self.common_checksum),
            Some(key) => {
                tracing::warn!(
                    key,
                    "the snapshot contains a value that only Valkey can read: see docs/building/migration.md"
                );
                (Version::VALKEY, self.valkey_checksum)
            }
        };
        self.output.write_all(&checksum.finalize().to_le_bytes())?;
        self.output.rewind()?;
        self.output.write_all(version.header().as_bytes())?;
        Ok(self.output)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.common_checksum.update(&self.bytes);
        self.valkey_checksum.update(&self.bytes);
        self.output.write_all(&self.bytes)?;
        self.bytes.clear();
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn records_can_cross_the_end_of_the_buffer_at_any_byte() {
        for size in (BUFFER_BYTES - 60..BUFFER_BYTES).chain([5 * BUFFER_BYTES]) {
            let padding = KeyEntry::string(b"padding", &vec![b'x'; size], NEVER, 0);
            let expiring = KeyEntry::string(b"key", b"value", 1_234, 0);
            let mut writer = SnapshotWriter::new(io::Cursor::new(Vec::new()), 0, &[]).unwrap();
            writer.add(&padding).unwrap();
            writer.add(&expiring).unwrap();
            let bytes = writer.finish().unwrap().into_inner();

            let mut reader = SnapshotReader::open(&bytes[..], 0).unwrap();
            while reader.advance().unwrap() {}
            let entries = reader.snapshot.entries.iter();
            let found: Vec<_> =
                entries.map(|entry| (entry.as_string().unwrap().len(), entry.expiry())).collect();
            assert_eq!(found, [(size, NEVER), (5, 1_234)]);
        }
    }
}
