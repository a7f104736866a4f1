//! Snapshots: `dump.rdb`, the base of an append-only folder, and what a primary sends in a full sync.

use super::encoding::{Input, put_length, put_string};
use super::error::Error;
use super::libraries::{self, LIBRARY};
use super::value;
use super::version::{HEADER_BYTES, Version, checksum};
use crate::keyspace::database::Database;
use crate::keyspace::entry::{Entry, NEVER};

// Opcodes. They stand in the place of a type.
/// Metadata of a module's key in Redis; a slot that is only partly imported in Valkey.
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

/// Longest part of a key that a message repeats, bytes.
const QUOTED_BYTES_MAX: usize = 256;

/// Returns the name of a key for a message, in one line.
pub fn quoted(key: &[u8]) -> String {
    let shown = &key[..key.len().min(QUOTED_BYTES_MAX)];
    match std::str::from_utf8(shown) {
        Ok(text) => text.escape_debug().to_string(),
        Err(_) => shown.escape_ascii().to_string(),
    }
}

/// Returns true if these bytes begin like a snapshot, of whatever version.
pub fn is_snapshot(bytes: &[u8]) -> bool {
    bytes.starts_with(b"REDIS") || bytes.starts_with(b"VALKEY")
}

/// The contents of a snapshot.
#[derive(Default)]
pub struct Snapshot {
    /// All keys as they are stored, also the expired ones.
    pub entries: Vec<Entry>,
    /// The source texts of the libraries of functions.
    pub libraries: Vec<Vec<u8>>,
    /// The database that is selected when the commands after a full sync begin.
    pub selected: Database,
    /// Time at which it was taken, Unix seconds; 0 if it does not say so.
    pub taken_s: u64,
}

/// Reads a snapshot record by record, so that its caller can do other things in between.
pub struct Reader<'a> {
    bytes: &'a [u8],
    rest: &'a [u8],
    version: Version,
    database: Database,
    /// The deadline of the next key.
    deadline: u64,
    /// The access clock of all entries.
    clock: u32,
    /// The records that were read. They can be trusted only at the end, when the checksum is known.
    pub snapshot: Snapshot,
}

impl<'a> Reader<'a> {
    /// Reads the header. `clock` is the access clock that entries get.
    ///
    /// # Errors
    ///
    /// The bytes are no snapshot, or its version is unknown.
    pub fn open(bytes: &'a [u8], clock: u32) -> Result<Reader<'a>, Error> {
        let parts = bytes.split_at_checked(HEADER_BYTES).filter(|_| is_snapshot(bytes));
        let (header, rest) = parts.ok_or(Error::Damaged("it does not begin like an RDB file"))?;
        let newer = || Error::Lacks(format!("data in the format {}, which it does not know", quoted(header)));
        let version = Version::of_header(header).ok_or_else(newer)?;
        let snapshot = Snapshot::default();
        Ok(Reader { bytes, rest, version, database: Database::FIRST, deadline: NEVER, clock, snapshot })
    }

    /// Returns the bytes that were not read. After the end, an append-only file of Redis 6 has commands here.
    pub fn rest(&self) -> &'a [u8] {
        self.rest
    }

    /// Reads one record. Returns false if it was the end, and the checksum is right.
    ///
    /// # Errors
    ///
    /// The snapshot is damaged, or holds something that a node lacks. [`Error::InKey`] names the key.
    pub fn advance(&mut self) -> Result<bool, Error> {
        let mut input = Input::new(self.rest);
        let opcode = input.byte()?;
        match opcode {
            END if self.version >= Version::WITH_CHECKSUM => {
                let (summed, sum) = (self.bytes.len() - input.rest().len(), input.array()?);
                // `rdbchecksum no` writes zeros.
                if sum != [0; 8] && sum != checksum(&self.bytes[..summed]) {
                    return Err(Error::Damaged("its checksum is wrong"));
                }
            }
            END => {}
            DATABASE => self.database = database(input.length()?)?,
            DEADLINE_MS => self.deadline = input.signed(8)?.max(1) as u64,
            DEADLINE_S => self.deadline = (input.signed(4)? * 1_000).max(1) as u64,
            // These are hints for hash tables and for eviction.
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
                return Err(Error::Lacks(format!(
                    "the data of the module {}",
                    value::module_name(&mut input)?
                )));
            }
            KEY_METADATA_OR_SLOT_IMPORT => {
                let what = match self.version {
                    Version::VALKEY => "slots whose migration has not ended",
                    _ => "the metadata that a module has given a key",
                };
                return Err(Error::Lacks(what.into()));
            }
            kind => self.key(&mut input, kind)?,
        }
        self.rest = input.rest();
        Ok(opcode != END)
    }

    fn key(&mut self, input: &mut Input<'_>, kind: u8) -> Result<(), Error> {
        let (name, deadline) = (input.string()?, std::mem::replace(&mut self.deadline, NEVER));
        let entry =
            value::read(input, (kind, self.version), &self.database.stored(&name), deadline, self.clock);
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
pub struct Writer {
    bytes: Vec<u8>,
    only_for_valkey: Option<String>,
    database: Option<Database>,
}

impl Writer {
    /// Begins a snapshot that is taken at this Unix second. `functions` is the value of that global.
    pub fn new(now_s: u64, functions: &[u8]) -> Writer {
        let mut bytes = vec![0; HEADER_BYTES];
        bytes.push(AUX_FIELD);
        put_string(&mut bytes, b"ctime");
        put_string(&mut bytes, now_s.to_string().as_bytes());
        libraries::write(functions, &mut bytes);
        Writer { bytes, only_for_valkey: None, database: None }
    }

    /// Adds a key. Databases may come in any order.
    pub fn add(&mut self, entry: &Entry) {
        let ((database, name), (kind, version)) = (Database::split(entry.key()), value::form(entry));
        if version == Version::VALKEY {
            self.only_for_valkey.get_or_insert_with(|| quoted(name));
        }
        if self.database.replace(database) != Some(database) {
            self.bytes.push(DATABASE);
            put_length(&mut self.bytes, database.number() as u64);
        }
        if entry.deadline() != NEVER {
            self.bytes.push(DEADLINE_MS);
            self.bytes.extend_from_slice(&entry.deadline().to_le_bytes());
        }
        self.bytes.push(kind);
        put_string(&mut self.bytes, name);
        value::write(entry, &mut self.bytes);
    }

    /// Returns the first key that Redis cannot read, for a message. Redis then refuses the whole snapshot.
    pub fn only_for_valkey(&self) -> Option<&str> {
        self.only_for_valkey.as_deref()
    }

    /// Returns the bytes, with header and checksum.
    pub fn finish(mut self) -> Vec<u8> {
        let version = if self.only_for_valkey.is_some() { Version::VALKEY } else { Version::COMMON };
        self.bytes[..HEADER_BYTES].copy_from_slice(version.header().as_bytes());
        self.bytes.push(END);
        self.bytes.extend_from_slice(&checksum(&self.bytes));
        self.bytes
    }
}
