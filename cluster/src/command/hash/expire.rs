//! Deadlines of fields, as in Valkey 9: HEXPIRE, HTTL and similar commands, HGETEX and HSETEX.
//!
//! The log gets what happened to each field, with absolute times and without conditions.

use super::Done;
use super::field_list::{self, WRONG_COUNT};
use crate::command::collection::room;
use crate::command::deadline::TimeForm;
use crate::command::expiry_options::{Expiry, ExpiryOptions};
use crate::command::keys::expire::Conditions;
use crate::command::notify::Event;
use crate::command::{Args, CommandError, KeyContext, Reply};
use crate::keyspace::entry::NEVER;
use crate::keyspace::value::Hash;

/// The reply for a field that does not exist.
const NO_FIELD: i64 = -2;

/// The reply for a field without a deadline.
const NO_DEADLINE: i64 = -1;

/// A change to the deadlines of fields.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Change {
    /// The fields get this deadline, Unix milliseconds.
    Until(u64),
    /// The fields lose their deadlines.
    Persist,
    /// The fields are removed, because the deadline has passed already.
    Remove,
}

impl Change {
    fn at(deadline: u64, now_ms: u64) -> Change {
        if deadline > now_ms { Change::Until(deadline) } else { Change::Remove }
    }

    /// Changes a field. Returns false if it is missing, or has no deadline to lose.
    fn apply(self, hash: &mut Hash, name: &[u8]) -> bool {
        match self {
            Change::Until(deadline) => hash.set_deadline(name, deadline),
            Change::Persist => hash.deadline(name) != NEVER && hash.set_deadline(name, NEVER),
            Change::Remove => hash.remove(name),
        }
    }

    /// Logs and reports that these fields were changed.
    fn report(self, context: &mut KeyContext<'_>, key: &[u8], names: &[&[u8]]) {
        if names.is_empty() {
            return;
        }
        let count = names.len().to_string();
        let mut log = |head: &[&[u8]], event| {
            context.effect(&[head, names].concat());
            context.event(key, event);
            context.changed(key);
        };
        match self {
            Change::Until(deadline) => log(
                &[b"HPEXPIREAT", key, deadline.to_string().as_bytes(), b"FIELDS", count.as_bytes()],
                Event::FIELD_DEADLINE,
            ),
            Change::Persist => log(&[b"HPERSIST", key, b"FIELDS", count.as_bytes()], Event::FIELDS_PERSIST),
            Change::Remove => log(&[b"HDEL", key], Event::FIELDS_TOO_LATE),
        }
    }
}

/// Converts the time at `index` to Unix milliseconds. Unlike the time of a key, it may be 0 and not negative.
fn deadline(
    (form, index): (TimeForm, usize),
    args: &Args<'_>,
    now_ms: u64,
    command: &'static str,
) -> Result<u64, CommandError> {
    match args.int(index)? {
        ..0 => Err(CommandError::InvalidExpire(command)),
        number => Ok(form.moment(number, now_ms, command)?.unsigned_abs()),
    }
}

pub(super) fn hexpire(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    expire(context, args, reply, TimeForm::Seconds, "hexpire")
}

pub(super) fn hpexpire(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    expire(context, args, reply, TimeForm::Millis, "hpexpire")
}

pub(super) fn hexpireat(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    expire(context, args, reply, TimeForm::UnixSeconds, "hexpireat")
}

pub(super) fn hpexpireat(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    expire(context, args, reply, TimeForm::UnixMillis, "hpexpireat")
}

/// `HEXPIRE key time [NX | XX | GT | LT] FIELDS count field…`. For each field it answers 0 if the condition
/// fails, 1 if the deadline is set, and 2 if the field is removed.
fn expire(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    form: TimeForm,
    command: &'static str,
) -> Done {
    let (key, now_ms) = (args.at(1), context.now_ms());
    let mut conditions = Conditions::default();
    let fields = field_list::with_options(&args, 3, 1, |indices| conditions.add(&args, indices))?;
    let deadline = deadline((form, 2), &args, now_ms, command)?;
    let change = Change::at(deadline, now_ms);
    let (mut hash, mut changed) = (context.find_mut::<Hash>(key)?, Vec::new());
    reply.array(fields.len());
    for name in fields.map(|at| args.at(at)) {
        match hash.as_deref_mut().filter(|hash| hash.get(name).is_some()) {
            None => reply.int(NO_FIELD),
            Some(hash) if !conditions.hold(hash.deadline(name), deadline) => reply.int(0),
            Some(hash) => {
                change.apply(hash, name);
                changed.push(name);
                reply.int(if change == Change::Remove { 2 } else { 1 });
            }
        }
    }
    change.report(context, key, &changed);
    Ok(())
}

/// `HPERSIST key FIELDS count field…`
pub(super) fn hpersist(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    let fields = field_list::plain(&args, WRONG_COUNT)?;
    let (mut hash, mut changed) = (context.find_mut::<Hash>(args.at(1))?, Vec::new());
    reply.array(fields.len());
    for name in fields.map(|at| args.at(at)) {
        let found = hash.as_deref_mut().filter(|hash| hash.get(name).is_some());
        let persisted = found.map(|hash| Change::Persist.apply(hash, name));
        reply.int(persisted.map_or(NO_FIELD, |persisted| if persisted { 1 } else { NO_DEADLINE }));
        changed.extend((persisted == Some(true)).then_some(name));
    }
    Change::Persist.report(context, args.at(1), &changed);
    Ok(())
}

pub(super) fn httl(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    tell(context, args, reply, |at, now_ms| (at - now_ms + 500) / 1_000)
}

pub(super) fn hpttl(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    tell(context, args, reply, |at, now_ms| at - now_ms)
}

pub(super) fn hexpiretime(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    tell(context, args, reply, |at, _| at.saturating_add(500) / 1_000)
}

pub(super) fn hpexpiretime(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    tell(context, args, reply, |at, _| at)
}

/// Answers with the deadlines of fields. `form` gets each deadline and the present time, which is not later.
fn tell(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    form: fn(u64, u64) -> u64,
) -> Done {
    let fields = field_list::plain(&args, CommandError::Syntax)?;
    let now_ms = context.now_ms();
    let hash = context.hash(args.at(1))?;
    reply.array(fields.len());
    for at in fields {
        reply.int(match hash.and_then(|hash| hash.deadline(args.at(at))) {
            None => NO_FIELD,
            Some(NEVER) => NO_DEADLINE,
            Some(deadline) => i64::try_from(form(deadline, now_ms)).unwrap_or(i64::MAX),
        });
    }
    Ok(())
}

/// `HGETEX key [EX s | PX ms | EXAT s | PXAT ms | PERSIST] FIELDS count field…`
pub(super) fn hgetex(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    let (key, now_ms) = (args.at(1), context.now_ms());
    let mut options = ExpiryOptions::default();
    let fields = field_list::with_options(&args, 2, 1, |indices| options.add(&args, indices, &["persist"]))?;
    context.reads(true);
    context.hash(key)?;
    let change = match options.expiry {
        Some(Expiry::Time(form, at)) => {
            Some(Change::at(deadline((form, at), &args, now_ms, "hgetex")?, now_ms))
        }
        Some(Expiry::Persist) => Some(Change::Persist),
        Some(Expiry::Keep) | None => None,
    };
    let (mut hash, mut changed) = (context.find_mut::<Hash>(key)?, Vec::new());
    reply.array(fields.len());
    for name in fields.map(|at| args.at(at)) {
        reply.bulk_or_null(hash.as_deref().and_then(|hash| hash.get(name)));
        if change.zip(hash.as_deref_mut()).is_some_and(|(change, hash)| change.apply(hash, name)) {
            changed.push(name);
        }
    }
    if let Some(change) = change {
        change.report(context, key, &changed);
    }
    Ok(())
}

/// `HSETEX key [NX | XX] [FNX | FXX] [EX s | PX ms | EXAT s | PXAT ms | KEEPTTL] FIELDS count field value…`:
/// sets all fields, or none.
pub(super) fn hsetex(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    const FLAGS: &[&str] = &["nx", "xx", "fnx", "fxx", "keepttl"];
    let (key, now_ms) = (args.at(1), context.now_ms());
    let mut options = ExpiryOptions::default();
    let fields = field_list::with_options(&args, 2, 2, |indices| options.add(&args, indices, FLAGS))?;
    let words: Vec<&[u8]> = fields.map(|at| args.at(at)).collect();
    let (pairs, _) = words.as_chunks::<2>();
    let old = context.hash(key)?;
    let existed = old.is_some();
    if options.key_exists.is_some_and(|wanted| wanted != existed) {
        reply.int(0);
        return Ok(());
    }
    let deadline = match options.expiry {
        Some(Expiry::Time(form, at)) => deadline((form, at), &args, now_ms, "hsetex")?,
        _ => NEVER,
    };
    let exists = |name: &[u8]| old.is_some_and(|hash| hash.get(name).is_some());
    if options.fields_exist.is_some_and(|wanted| pairs.iter().any(|[name, _]| exists(name) != wanted)) {
        reply.int(0);
        return Ok(());
    }
    if deadline <= now_ms {
        let names: Vec<&[u8]> = pairs.iter().map(|[name, _]| *name).collect();
        set_too_late(context, key, &names)?;
        reply.int(1);
        return Ok(());
    }
    let keeps = options.expiry == Some(Expiry::Keep);
    let hash: &mut Hash = context.find_or_create(key)?;
    room(hash.len(), pairs.len())?;
    for [name, value] in pairs {
        let deadline = if keeps { hash.deadline(name) } else { deadline };
        hash.set(name, value);
        hash.set_deadline(name, deadline);
    }
    let (time, count) = (deadline.to_string(), pairs.len().to_string());
    let mut effect: Vec<&[u8]> = vec![b"HSETEX", key];
    context.changed(key);
    context.event(key, Event::FIELDS_SET);
    if keeps {
        effect.push(b"KEEPTTL");
    } else if deadline != NEVER {
        effect.extend([b"PXAT", time.as_bytes()]);
        context.event(key, Event::FIELD_DEADLINE);
    }
    effect.extend([b"FIELDS", count.as_bytes()]);
    effect.extend(words);
    context.effect(&effect);
    reply.int(1);
    Ok(())
}

/// Sets fields with a deadline that has passed, which removes them. Subscribers hear their whole life.
fn set_too_late(context: &mut KeyContext<'_>, key: &[u8], names: &[&[u8]]) -> Done {
    let Some(hash) = context.find_mut::<Hash>(key)? else {
        for event in
            [Event::NEW, Event::FIELDS_SET, Event::FIELD_DEADLINE, Event::FIELDS_TOO_LATE, Event::DELETED]
        {
            context.event(key, event);
        }
        return Ok(());
    };
    for name in names {
        hash.remove(name);
    }
    context.event(key, Event::FIELDS_SET);
    context.event(key, Event::FIELD_DEADLINE);
    Change::Remove.report(context, key, names);
    Ok(())
}
