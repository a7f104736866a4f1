//! Commands that rename, copy, dump and restore keys.

use std::borrow::Cow;

use crate::command::expiry_format::ExpiryFormat;
use crate::command::{Args, CommandError, KeyContext, Reply, Result, bail, ensure};
use crate::keyspace::database::Database;
use crate::keyspace::entry::NEVER;
use crate::keyspace::{clock, dump};
use crate::rdb;

const BAD_ENVELOPE: CommandError =
    CommandError::from_static("ERR DUMP payload version or checksum are wrong");
const BAD_DATA: CommandError = CommandError::from_static("ERR Bad data format");

/// `RENAME key newkey`
///
/// # Errors
///
/// Returns [`CommandError::NoSuchKey`] if the key does not exist.
pub fn rename(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    rename_key(context, &args, true)?;
    reply.finish(Reply::OK)
}

/// `RENAMENX key newkey`
///
/// # Errors
///
/// Returns [`CommandError::NoSuchKey`] if the key does not exist.
pub fn renamenx(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(rename_key(context, &args, false)?)
}

fn rename_key(context: &mut KeyContext<'_>, args: &Args<'_>, replace: bool) -> Result<bool> {
    let (from, to) = (args.at(1), args.at(2));
    ensure!(context.exists(from), CommandError::NoSuchKey);
    if from == to {
        return Ok(replace);
    }
    if !replace && context.exists(to) {
        return Ok(false);
    }
    // A rename across slots may log the value, and must not fail after the key has moved.
    context.move_to_memory(from)?;
    context.rename(from, to);
    context.signal_ready(to);
    Ok(true)
}

/// `COPY source destination [DB database] [REPLACE]`
///
/// # Errors
///
/// Fails if an option is unknown, the database does not exist, or the source and destination are the same.
pub fn copy(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (from, (mut database, name)) = (args.at(1), Database::split(args.at(2)));
    let mut replace = false;
    args.for_each_option(3, |name, values| {
        match name {
            b"replace" => replace = true,
            b"db" => database = context.parse_database(&args, values.index()?)?,
            _ => return Err(CommandError::Syntax),
        }
        Ok(())
    })?;
    let to = &*database.stored_key(name);
    ensure!(from != to, "ERR source and destination objects are the same");
    context.set_lookup_counting(true);
    let Some(entry) = context.entry(from) else { return reply.finish(false) };
    let mut bytes = Vec::new();
    dump::dump(entry, &mut bytes)?;
    let deadline = entry.expiry();
    context.set_lookup_counting(false);
    if !replace && context.exists(to) {
        return reply.finish(false);
    }
    let copied = dump::restore(to, &bytes, deadline, context.clock());
    context.put(copied.map_err(|error| CommandError::owned(format!("ERR {error}")))?);
    context.signal_ready(to);
    reply.finish(true)
}

/// Returns true if a COPY targets a database other than the source's.
pub(super) fn is_cross_database(args: &Args<'_>) -> bool {
    let own = Database::split(args.at(1)).0.number() as i64;
    (3..args.len()).any(|at| args.is_keyword(at, "db") && args.int(at + 1).is_ok_and(|number| number != own))
}

/// `DUMP key`: the payload is in Redis format ([`rdb`]).
///
/// # Errors
///
/// Fails if the value is cold and damaged.
pub fn dump(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(context.entry(args.at(1)).map(rdb::dump).transpose()?)
}

/// `RESTORE key ttl dump [REPLACE] [ABSTTL] [IDLETIME seconds] [FREQ frequency]`
///
/// # Errors
///
/// Returns `BUSYKEY` if the key exists and `REPLACE` is not specified. Also fails if an option or time is
/// invalid, or if the payload is corrupt.
pub fn restore(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let key = args.at(1);
    let (mut replace, mut absolute, mut idle_s, mut frequency) = (false, false, None, None);
    let bad_idle = |_| CommandError::from_static("ERR Invalid IDLETIME value, must be >= 0");
    let bad_freq = |_| CommandError::from_static("ERR Invalid FREQ value, must be >= 0 and <= 255");
    args.for_each_option(4, |name, values| {
        match name {
            b"replace" => replace = true,
            b"absttl" => absolute = true,
            b"idletime" if frequency.is_none() => {
                idle_s = Some(u64::try_from(values.int()?).map_err(bad_idle)?)
            }
            b"freq" if idle_s.is_none() => frequency = Some(u8::try_from(values.int()?).map_err(bad_freq)?),
            _ => return Err(CommandError::Syntax),
        }
        Ok(())
    })?;
    if !replace && context.exists(key) {
        bail!("BUSYKEY Target key name already exists.");
    }
    let now = context.now_ms();
    let ttl = args.int(2)?;
    let deadline = match u64::try_from(ttl) {
        Err(_) => bail!("ERR Invalid TTL value, must be >= 0"),
        Ok(0) => NEVER,
        Ok(at) if absolute => at,
        Ok(_) => ExpiryFormat::Millis.parse_positive(&args, 2, now, "restore")?,
    };
    // The eviction policy determines which of the two options applies.
    let clock = match (context.lfu(), idle_s, frequency) {
        (Some(lfu), _, Some(frequency)) => lfu.with_frequency(frequency, now),
        (None, Some(idle_s), _) => clock::lru_from_idle_time(idle_s, now),
        _ => context.clock(),
    };
    // The log only contains dumps in our native format. A corrupt client payload must never be mistaken for a
    // native dump.
    let (entry, logged) = if now != 0 && rdb::looks_like_payload(args.at(3)) {
        let entry = rdb::restore(key, args.at(3), deadline, clock).map_err(restore_error)?;
        let mut logged = Vec::new();
        dump::dump(&entry, &mut logged)?;
        (entry, Cow::Owned(dump::with_checksum(logged)))
    } else {
        let bytes = dump::verify_checksum(args.at(3)).ok_or(BAD_ENVELOPE)?;
        (dump::restore(key, bytes, deadline, clock).map_err(|_| BAD_DATA)?, Cow::Borrowed(args.at(3)))
    };
    if deadline < now {
        context.remove(key);
        context.log_effect(&[b"DEL", key]);
    } else {
        let time = if deadline == NEVER { 0 } else { deadline };
        context.put(entry);
        context.log_effect(&[b"RESTORE", key, time.to_string().as_bytes(), &logged, b"REPLACE", b"ABSTTL"]);
        context.signal_ready(key);
    }
    reply.finish(Reply::OK)
}

fn restore_error(error: rdb::Error) -> CommandError {
    match error {
        rdb::Error::Envelope => BAD_ENVELOPE,
        rdb::Error::Lacks(_) => CommandError::owned(format!("{BAD_DATA}: {error}")),
        _ => BAD_DATA,
    }
}
