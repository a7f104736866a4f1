//! Snapshots: `dump.rdb`, the base file of an append-only directory, and full sync payloads.

use super::encoding::{RdbInput, put_length, put_string};
use super::error::Error;
use super::libraries::{self, LIBRARY};
use super::value;
use super::version::{HEADER_BYTES, Version, checksum};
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
    /// All keys stored in the snapshot, including expired keys.
    pub entries: Vec<KeyEntry>,
    /// Function library sources.
    pub libraries: Vec<Vec<u8>>,
    /// The database selected when the command stream starts after a full sync.
    pub selected: Database,
    /// Creation time in Unix seconds; 0 if not recorded.
    pub taken_s: u64,
}

/// Reads a snapshot one record at a time, so the caller can interleave other work.
pub struct SnapshotReader<'a> {
    bytes: &'a [u8],
    rest: &'a [u8],
    version: Version,
    database: Database,
    /// The next key's expiry.
    deadline: u64,
    /// The access clock for all entries.
    clock: u32,
    /// The records read so far. They must not be trusted until the final checksum has been verified.
    pub snapshot: Snapshot,
}

impl<'a> SnapshotReader<'a> {
    /// Reads the header. `clock` is the access clock assigned to entries.
    ///
    /// # Errors
    ///
    /// Fails if the input is not a snapshot or has an unknown version.
    pub fn open(bytes: &'a [u8], clock: u32) -> Result<SnapshotReader<'a>, Error> {
        let parts = bytes.split_at_checked(HEADER_BYTES).filter(|_| is_snapshot(bytes));
        let (header, rest) = parts.ok_or(Error::Damaged("missing RDB header"))?;
        let newer = || Error::Lacks(format!("RDB format {}", quoted(header)));
        let version = Version::from_header(header).ok_or_else(newer)?;
        let snapshot = Snapshot::default();
        Ok(SnapshotReader {
            bytes,
            rest,
            version,
            database: Database::FIRST,
            deadline: NEVER,
            clock,
            snapshot,
        })
    }

    /// Returns the unread bytes. In a Redis 6 append-only file, commands follow the snapshot.
    pub fn rest(&self) -> &'a [u8] {
        self.rest
    }

    /// Reads one record. Returns false at the end, once the checksum is verified.
    ///
    /// # Errors
    ///
    /// Fails if the snapshot is corrupt or contains unsupported data. [`Error::InKey`] identifies the key.
    pub fn advance(&mut self) -> Result<bool, Error> {
        let mut input = RdbInput::new(self.rest);
        let opcode = input.byte()?;
        match opcode {
            END if self.version >= Version::WITH_CHECKSUM => {
                let (summed, sum) = (self.bytes.len() - input.rest().len(), input.array()?);
                // `rdbchecksum no` writes zeros.
                if sum != [0; 8] && sum != checksum(&self.bytes[..summed]) {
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
        self.rest = input.rest();
        Ok(opcode != END)
    }

    fn read_key(&mut self, input: &mut RdbInput<'_>, kind: u8) -> Result<(), Error> {
        let (name, deadline) = (input.string()?, std::mem::replace(&mut self.deadline, NEVER));
        let entry =
            value::read(input, (kind, self.version), &self.database.stored_key(&name), deadline, self.clock);
        let database = self.database.number();
        let named = |error| Error::InKey { key: quoted(&name), database, error: Box::new(error) };
        self.snapshot.entries.extend(entry.map_err(named)?);
        Ok(())
    }
}

fn database(number: u64) -> Result<Database, Error> {
    let database = usize::try_from(number).ok().and_then(Database::new);
    database.ok_or_else(|| Error::Lacks(format!("database {number}")))
}

/// Writes a snapshot into memory.
pub struct SnapshotWriter {
    bytes: Vec<u8>,
    only_for_valkey: Option<String>,
    database: Option<Database>,
}

impl SnapshotWriter {
    /// Starts a snapshot with the timestamp `now_s` (Unix seconds). `functions` is the global value that
    /// stores the function libraries.
    pub fn new(now_s: u64, functions: &[u8]) -> SnapshotWriter {
        let mut bytes = vec![0; HEADER_BYTES];
        bytes.push(AUX_FIELD);
        put_string(&mut bytes, b"ctime");
        put_string(&mut bytes, now_s.to_string().as_bytes());
        libraries::write(functions, &mut bytes);
        SnapshotWriter { bytes, only_for_valkey: None, database: None }
    }

    /// Adds a key. Keys from different databases can be added in any order.
    ///
    /// # Errors
    ///
    /// Fails if the value is cold and damaged.
    pub fn add(&mut self, entry: &KeyEntry) -> Result<(), Unreadable> {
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
        value::write(entry, &mut self.bytes)
    }

    /// Returns the first key that Redis cannot read, so that it can be reported. Such a key would cause Redis
    /// to reject the entire snapshot.
    pub fn first_valkey_only_key(&self) -> Option<&str> {
        self.only_for_valkey.as_deref()
    }

    /// Returns the finished snapshot, including its header and checksum.
    pub fn finish(mut self) -> Vec<u8> {
        let version = if self.only_for_valkey.is_some() { Version::VALKEY } else { Version::COMMON };
        self.bytes[..HEADER_BYTES].copy_from_slice(version.header().as_bytes());
        self.bytes.push(END);
        self.bytes.extend_from_slice(&checksum(&self.bytes));
        self.bytes
    }
}
