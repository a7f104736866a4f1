//! Hash commands.
//!
//! # Layout
//!
//! - `expire`: field expiration; `field_list`: the `FIELDS` argument.

mod expire;
mod field_list;

use super::collection::{
    Sample, ScanOptions, check_capacity, parse_cursor, random_index, report_changes, scan_reply,
};
use super::expiry_format::ExpiryFormat;
use super::flag::{DENY_OOM, FAST, READ, WRITE};
use super::long_double::LongDouble;
use super::spec::ONE_KEY;
use super::{Args, CommandError, CommandGroup, KeyContext, KeysCommand, Reply, Result, ensure, with};
use crate::keyspace::entry::NEVER;
use crate::keyspace::value::LiveHash;
use crate::keyspace::value::packed::Packed;

const HASH: CommandGroup = CommandGroup::Hash;

/// Commands defined in this module.
#[rustfmt::skip]
pub const COMMANDS: &[KeysCommand] = &[
    HASH.row("hset", -4, WRITE | DENY_OOM | FAST, ONE_KEY, "Sets hash fields.", hset),
    HASH.row("hmset", -4, WRITE | DENY_OOM | FAST, ONE_KEY, "Sets hash fields (deprecated; use HSET).", hmset),
    HASH.row("hsetnx", 4, WRITE | DENY_OOM | FAST, ONE_KEY, "Sets a hash field if it does not exist.", hsetnx),
    HASH.row("hget", 3, READ | FAST, ONE_KEY, "Returns the value of a hash field.", hget),
    HASH.row("hmget", -3, READ | FAST, ONE_KEY, "Returns the values of multiple hash fields.", hmget),
    HASH.row("hgetall", 2, READ, ONE_KEY, "Returns all fields and values of a hash.", hgetall),
    HASH.row("hkeys", 2, READ, ONE_KEY, "Returns all fields of a hash.", hkeys),
    HASH.row("hvals", 2, READ, ONE_KEY, "Returns all values of a hash.", hvals),
    HASH.row("hdel", -3, WRITE | FAST, ONE_KEY, "Removes fields from a hash.", hdel),
    HASH.row("hlen", 2, READ | FAST, ONE_KEY, "Returns the number of fields in a hash.", hlen),
    HASH.row("hstrlen", 3, READ | FAST, ONE_KEY, "Returns the length of a field's value.", hstrlen),
    HASH.row("hexists", 3, READ | FAST, ONE_KEY, "Returns whether a field is in a hash.", hexists),
    HASH.row("hincrby", 4, WRITE | DENY_OOM | FAST, ONE_KEY, "Increments a hash field by an integer.", hincrby),
    HASH.row("hincrbyfloat", 4, WRITE | DENY_OOM | FAST, ONE_KEY, "Increments a hash field by a float.", hincrbyfloat),
    HASH.row("hscan", -3, READ, ONE_KEY, "Iterates over the fields of a hash.", hscan),
    HASH.row("hrandfield", -2, READ, ONE_KEY, "Returns random fields from a hash.", hrandfield),
    HASH.row("hgetdel", -5, WRITE | FAST, ONE_KEY, "Removes fields from a hash and returns their values.", hgetdel),
    HASH.row("hgetex", -5, WRITE | FAST, ONE_KEY, "Returns the values of hash fields and sets their expiration time.", expire::hgetex),
    HASH.row("hsetex", -6, WRITE | DENY_OOM | FAST, ONE_KEY, "Sets the values and expiration time of hash fields.", expire::hsetex),
    HASH.row("hexpire", -6, WRITE | FAST, ONE_KEY, "Sets fields to expire after a number of seconds.", with!(expire::expire, ExpiryFormat::Seconds, "hexpire")),
    HASH.row("hpexpire", -6, WRITE | FAST, ONE_KEY, "Sets fields to expire after a number of milliseconds.", with!(expire::expire, ExpiryFormat::Millis, "hpexpire")),
    HASH.row("hexpireat", -6, WRITE | FAST, ONE_KEY, "Sets fields to expire at a Unix time in seconds.", with!(expire::expire, ExpiryFormat::UnixSeconds, "hexpireat")),
    HASH.row("hpexpireat", -6, WRITE | FAST, ONE_KEY, "Sets fields to expire at a Unix time in milliseconds.", with!(expire::expire, ExpiryFormat::UnixMillis, "hpexpireat")),
    HASH.row("hpersist", -5, WRITE | FAST, ONE_KEY, "Removes the expiration time of fields.", expire::hpersist),
    HASH.row("httl", -5, READ | FAST, ONE_KEY, "Returns the TTL of hash fields in seconds.", with!(expire::reply_expiries, ExpiryFormat::Seconds)),
    HASH.row("hpttl", -5, READ | FAST, ONE_KEY, "Returns the TTL of hash fields in milliseconds.", with!(expire::reply_expiries, ExpiryFormat::Millis)),
    HASH.row("hexpiretime", -5, READ | FAST, ONE_KEY, "Returns the expiration time of fields as a Unix timestamp in seconds.", with!(expire::reply_expiries, ExpiryFormat::UnixSeconds)),
    HASH.row("hpexpiretime", -5, READ | FAST, ONE_KEY, "Returns the expiration time of fields as a Unix timestamp in milliseconds.", with!(expire::reply_expiries, ExpiryFormat::UnixMillis)),
];

fn set_fields(context: &mut KeyContext<'_>, args: Args<'_>, name: &str) -> Result<usize> {
    ensure!(args.len().is_multiple_of(2), CommandError::Arity(name.to_owned()));
    let mut hash = context.hash_or_create(args.at(1))?;
    check_capacity(hash.view().len(), args.len() / 2)?;
    let new = (2..args.len()).step_by(2).filter(|&at| hash.set(args.at(at), args.at(at + 1))).count();
    context.mark_changed(args.at(1));
    Ok(new)
}

fn hset(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(set_fields(context, args, "hset")?)
}

fn hmset(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    set_fields(context, args, "hmset")?;
    reply.finish(Reply::OK)
}

fn hsetnx(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let mut hash = context.hash_or_create(args.at(1))?;
    let new = hash.view().get(args.at(2)).is_none();
    if new {
        check_capacity(hash.view().len(), 1)?;
        hash.set(args.at(2), args.at(3));
        context.mark_changed(args.at(1));
    }
    reply.finish(new)
}

fn hget(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let hash = context.hash(args.at(1))?;
    reply.finish(hash.and_then(|hash| hash.get(args.at(2))))
}

fn hmget(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let hash = context.hash(args.at(1))?;
    reply.array(args.len() - 2);
    args.from(2).for_each(|name| reply.put(hash.and_then(|hash| hash.get(name))));
    Ok(())
}

fn hgetall(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let hash = context.hash(args.at(1))?;
    reply.map(hash.map_or(0, LiveHash::len));
    for (name, value) in hash.iter().flat_map(|hash| hash.iter()) {
        reply.bulk(name);
        reply.bulk(value);
    }
    Ok(())
}

fn hkeys(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let hash = context.hash(args.at(1))?;
    reply.array(hash.map_or(0, LiveHash::len));
    hash.iter().flat_map(|hash| hash.iter()).for_each(|(name, _)| reply.bulk(name));
    Ok(())
}

fn hvals(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let hash = context.hash(args.at(1))?;
    reply.array(hash.map_or(0, LiveHash::len));
    hash.iter().flat_map(|hash| hash.iter()).for_each(|(_, value)| reply.bulk(value));
    Ok(())
}

fn hdel(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let hash = context.hash_mut(args.at(1))?;
    let removed = hash.map_or(0, |mut hash| args.from(2).filter(|name| hash.remove(name)).count());
    reply.finish(report_changes(context, args.at(1), removed))
}

/// `HGETDEL key FIELDS count field…`
fn hgetdel(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let fields = field_list::parse_without_options(&args, field_list::WRONG_COUNT)?;
    let mut hash = context.hash_mut(args.at(1))?;
    let mut removed = false;
    reply.array(fields.len());
    for name in fields.map(|at| args.at(at)) {
        reply.put(hash.as_ref().and_then(|hash| hash.view().get(name)));
        removed |= hash.as_mut().is_some_and(|hash| hash.remove(name));
    }
    if removed {
        context.mark_changed(args.at(1));
    }
    Ok(())
}

fn hlen(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(context.hash(args.at(1))?.map_or(0, LiveHash::len))
}

fn hstrlen(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let hash = context.hash(args.at(1))?;
    reply.finish(hash.and_then(|hash| hash.get(args.at(2))).map_or(0, <[u8]>::len))
}

fn hexists(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let hash = context.hash(args.at(1))?;
    reply.finish(hash.is_some_and(|hash| hash.get(args.at(2)).is_some()))
}

fn hincrby(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let increment = args.int(3)?;
    let hash = context.hash(args.at(1))?;
    let old = match hash.and_then(|hash| hash.get(args.at(2))) {
        Some(value) => super::args::parse_int(value)
            .ok_or(CommandError::from_static("ERR hash value is not an integer"))?,
        None => 0,
    };
    let new = old.checked_add(increment);
    let new = new.ok_or(CommandError::from_static("ERR increment or decrement would overflow"))?;
    set_field(context, args, new.to_string().as_bytes())?;
    reply.finish(new)
}

fn hincrbyfloat(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let increment = LongDouble::parse(args.at(3)).ok_or(CommandError::NotAFloat)?;
    ensure!(increment.is_finite(), "ERR value is NaN or Infinity");
    let hash = context.hash(args.at(1))?;
    let old = LongDouble::parse(hash.and_then(|hash| hash.get(args.at(2))).unwrap_or(b"0"));
    let old = old.ok_or(CommandError::from_static("ERR hash value is not a float"))?;
    let new =
        old.sum(increment).ok_or(CommandError::from_static("ERR increment would produce NaN or Infinity"))?;
    if set_field(context, args, new.as_bytes())? == NEVER {
        context.log_effect(&[b"HSET", args.at(1), args.at(2), new.as_bytes()]);
    } else {
        context.log_effect(&[b"HSETEX", args.at(1), b"KEEPTTL", b"FIELDS", b"1", args.at(2), new.as_bytes()]);
    }
    reply.finish(new)
}

/// Sets the field specified by argument 2, leaving its expiry unchanged. Returns the expiry.
fn set_field(context: &mut KeyContext<'_>, args: Args<'_>, value: &[u8]) -> Result<u64> {
    let mut hash = context.hash_or_create(args.at(1))?;
    check_capacity(hash.view().len(), 1)?;
    let deadline = hash.view().expiry(args.at(2));
    hash.set(args.at(2), value);
    if deadline != NEVER {
        hash.set_expiry(args.at(2), deadline);
    }
    context.mark_changed(args.at(1));
    Ok(deadline)
}

fn hscan(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let cursor = parse_cursor(args, 2)?;
    let Some(hash) = context.hash(args.at(1))? else { return scan_reply(reply, 0, &Packed::new()) };
    let options = ScanOptions::parse(args, 3, Some("novalues"))?;
    let mut found = Packed::new();
    let next = hash.scan(cursor, options.count, |name, value| {
        if options.matches(name) {
            found.push_back(name);
            if !options.only_names {
                found.push_back(value);
            }
        }
    });
    scan_reply(reply, next, &found)
}

fn hrandfield(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if args.len() == 2 {
        let hash = context.hash(args.at(1))?;
        let index = hash.and_then(|hash| random_index(hash.len()));
        let field = hash.zip(index).and_then(|(hash, index)| hash.fields_at(&[index]).next());
        return reply.finish(field.map(|(name, _)| name));
    }
    let sample = Sample::parse(args, 2)?;
    let with_values = args.len() == 4 && args.is_keyword(3, "withvalues");
    if args.len() > 4 || (args.len() == 4 && !with_values) {
        return Err(CommandError::Syntax);
    }
    let Some(hash) = context.hash(args.at(1))? else { return reply.finish(Reply::EMPTY_ARRAY) };
    let indices = sample.indices(hash.len())?;
    let pairs = with_values && reply.is_resp3();
    reply.array(if with_values && !pairs { indices.len() * 2 } else { indices.len() });
    for (name, value) in hash.fields_at(&indices) {
        if pairs {
            reply.array(2);
        }
        reply.bulk(name);
        if with_values {
            reply.bulk(value);
        }
    }
    Ok(())
}
