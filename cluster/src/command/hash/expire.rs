//! Hash field expiration, as in Valkey 9: the HEXPIRE and HTTL families, HGETEX and HSETEX.
//!
//! Only the outcome for each field is logged: times are converted to absolute timestamps, and conditions are
//! omitted.

use super::field_list::{self, WRONG_COUNT};
use crate::command::collection::check_capacity;
use crate::command::expiry_format::ExpiryFormat;
use crate::command::expiry_options::{Expiry, ExpiryOptions};
use crate::command::keys::expire::Conditions;
use crate::command::notify::KeyspaceEvent;
use crate::command::{Args, CommandError, KeyContext, Reply, Result};
use crate::keyspace::entry::NEVER;
use crate::keyspace::undo::HashEdit;

/// The reply for a field that does not exist.
const NO_FIELD: i64 = -2;

/// The reply for a field with no expiry.
const NO_DEADLINE: i64 = -1;

/// A change to field expiry.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ExpiryChange {
    /// Set this expiry, in Unix milliseconds.
    Until(u64),
    /// Clear the expiry.
    Persist,
    /// Remove the fields, because the expiry is in the past.
    Remove,
}

impl ExpiryChange {
    fn at(deadline: u64, now_ms: u64) -> ExpiryChange {
        if deadline > now_ms { ExpiryChange::Until(deadline) } else { ExpiryChange::Remove }
    }

    /// Applies the change to a field. Returns false if the field does not exist or has no expiry to clear.
    fn apply(self, hash: &mut HashEdit<'_>, name: &[u8]) -> bool {
        match self {
            ExpiryChange::Until(deadline) => hash.set_expiry(name, deadline),
            ExpiryChange::Persist => hash.view().expiry(name) != NEVER && hash.set_expiry(name, NEVER),
            ExpiryChange::Remove => hash.remove(name),
        }
    }

    /// Logs the change to these fields and sends notifications.
    fn log_and_notify(self, context: &mut KeyContext<'_>, key: &[u8], names: &[&[u8]]) {
        if names.is_empty() {
            return;
        }
        let count = names.len().to_string();
        let mut log = |head: &[&[u8]], event| {
            context.log_effect(&[head, names].concat());
            context.add_event(key, event);
            context.mark_changed(key);
        };
        match self {
            ExpiryChange::Until(deadline) => log(
                &[b"HPEXPIREAT", key, deadline.to_string().as_bytes(), b"FIELDS", count.as_bytes()],
                KeyspaceEvent::FIELD_DEADLINE,
            ),
            ExpiryChange::Persist => {
                log(&[b"HPERSIST", key, b"FIELDS", count.as_bytes()], KeyspaceEvent::FIELDS_PERSIST)
            }
            ExpiryChange::Remove => log(&[b"HDEL", key], KeyspaceEvent::FIELDS_TOO_LATE),
        }
    }
}

/// Converts the time at `index` to Unix milliseconds. Unlike a key's expiry, it can be 0 but not negative.
fn parse_expiry(
    (form, index): (ExpiryFormat, usize),
    args: &Args<'_>,
    now_ms: u64,
    command: &'static str,
) -> Result<u64> {
    match args.int(index)? {
        ..0 => Err(CommandError::InvalidExpire(command)),
        number => Ok(form.to_unix_ms(number, now_ms, command)?.unsigned_abs()),
    }
}

/// `HEXPIRE key time [NX | XX | GT | LT] FIELDS count field…`. For each field, replies 0 if the condition
/// fails, 1 if the expiry is set, and 2 if the field is removed.
pub(super) fn expire(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    form: ExpiryFormat,
    command: &'static str,
) -> Result {
    let (key, now_ms) = (args.at(1), context.now_ms());
    let mut conditions = Conditions::default();
    let fields = field_list::parse_with_options(&args, 3, 1, |indices| conditions.add(&args, indices))?;
    let deadline = parse_expiry((form, 2), &args, now_ms, command)?;
    let change = ExpiryChange::at(deadline, now_ms);
    let mut hash = context.hash_mut(key)?;
    let mut changed = Vec::new();
    reply.array(fields.len());
    for name in fields.map(|at| args.at(at)) {
        match hash.as_mut().filter(|hash| hash.view().get(name).is_some()) {
            None => reply.int(NO_FIELD),
            Some(hash) if !conditions.are_met(hash.view().expiry(name), deadline) => reply.int(0),
            Some(hash) => {
                change.apply(hash, name);
                changed.push(name);
                reply.int(if change == ExpiryChange::Remove { 2 } else { 1 });
            }
        }
    }
    change.log_and_notify(context, key, &changed);
    Ok(())
}

/// `HPERSIST key FIELDS count field…`
pub(super) fn hpersist(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let fields = field_list::parse_without_options(&args, WRONG_COUNT)?;
    let mut hash = context.hash_mut(args.at(1))?;
    let mut changed = Vec::new();
    reply.array(fields.len());
    for name in fields.map(|at| args.at(at)) {
        let found = hash.as_mut().filter(|hash| hash.view().get(name).is_some());
        let persisted = found.map(|hash| ExpiryChange::Persist.apply(hash, name));
        reply.int(persisted.map_or(NO_FIELD, |persisted| if persisted { 1 } else { NO_DEADLINE }));
        changed.extend((persisted == Some(true)).then_some(name));
    }
    ExpiryChange::Persist.log_and_notify(context, args.at(1), &changed);
    Ok(())
}

/// Replies with the expiry of each field.
pub(super) fn reply_expiries(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    form: ExpiryFormat,
) -> Result {
    let fields = field_list::parse_without_options(&args, CommandError::Syntax)?;
    let now_ms = context.now_ms();
    let hash = context.hash(args.at(1))?;
    reply.array(fields.len());
    for at in fields {
        reply.int(match hash.and_then(|hash| hash.expiry(args.at(at))) {
            None => NO_FIELD,
            Some(NEVER) => NO_DEADLINE,
            Some(deadline) => form.express(deadline, now_ms),
        });
    }
    Ok(())
}

/// `HGETEX key [EX s | PX ms | EXAT s | PXAT ms | PERSIST] FIELDS count field…`
pub(super) fn hgetex(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (key, now_ms) = (args.at(1), context.now_ms());
    let mut options = ExpiryOptions::default();
    let fields =
        field_list::parse_with_options(&args, 2, 1, |indices| options.add(&args, indices, &["persist"]))?;
    context.set_lookup_counting(true);
    context.hash(key)?;
    let change = match options.expiry {
        Some(Expiry::Time(form, at)) => {
            Some(ExpiryChange::at(parse_expiry((form, at), &args, now_ms, "hgetex")?, now_ms))
        }
        Some(Expiry::Persist) => Some(ExpiryChange::Persist),
        Some(Expiry::Keep) | None => None,
    };
    let mut hash = context.hash_mut(key)?;
    let mut changed = Vec::new();
    reply.array(fields.len());
    for name in fields.map(|at| args.at(at)) {
        reply.put(hash.as_ref().and_then(|hash| hash.view().get(name)));
        if change.zip(hash.as_mut()).is_some_and(|(change, hash)| change.apply(hash, name)) {
            changed.push(name);
        }
    }
    if let Some(change) = change {
        change.log_and_notify(context, key, &changed);
    }
    Ok(())
}

/// `HSETEX key [NX | XX] [FNX | FXX] [EX s | PX ms | EXAT s | PXAT ms | KEEPTTL] FIELDS count field value…`:
/// sets all fields, or none.
pub(super) fn hsetex(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    const FLAGS: &[&str] = &["nx", "xx", "fnx", "fxx", "keepttl"];
    let (key, now_ms) = (args.at(1), context.now_ms());
    let mut options = ExpiryOptions::default();
    let fields = field_list::parse_with_options(&args, 2, 2, |indices| options.add(&args, indices, FLAGS))?;
    let argv: Vec<&[u8]> = fields.map(|at| args.at(at)).collect();
    let (pairs, _) = argv.as_chunks::<2>();
    let old = context.hash(key)?;
    let existed = old.is_some();
    if options.key_exists.is_some_and(|wanted| wanted != existed) {
        return reply.finish(0);
    }
    let deadline = match options.expiry {
        Some(Expiry::Time(form, at)) => parse_expiry((form, at), &args, now_ms, "hsetex")?,
        _ => NEVER,
    };
    let exists = |name: &[u8]| old.is_some_and(|hash| hash.get(name).is_some());
    if options.fields_exist.is_some_and(|wanted| pairs.iter().any(|[name, _]| exists(name) != wanted)) {
        return reply.finish(0);
    }
    if deadline <= now_ms {
        let names: Vec<&[u8]> = pairs.iter().map(|[name, _]| *name).collect();
        set_already_expired(context, key, &names)?;
        return reply.finish(1);
    }
    let keeps = options.expiry == Some(Expiry::Keep);
    let mut hash = context.hash_or_create(key)?;
    check_capacity(hash.view().len(), pairs.len())?;
    for [name, value] in pairs {
        let deadline = if keeps { hash.view().expiry(name) } else { deadline };
        hash.set(name, value);
        hash.set_expiry(name, deadline);
    }
    let (time, count) = (deadline.to_string(), pairs.len().to_string());
    let mut effect: Vec<&[u8]> = vec![b"HSETEX", key];
    context.mark_changed(key);
    context.add_event(key, KeyspaceEvent::FIELDS_SET);
    if keeps {
        effect.push(b"KEEPTTL");
    } else if deadline != NEVER {
        effect.extend([b"PXAT", time.as_bytes()]);
        context.add_event(key, KeyspaceEvent::FIELD_DEADLINE);
    }
    effect.extend([b"FIELDS", count.as_bytes()]);
    effect.extend(argv);
    context.log_effect(&effect);
    reply.finish(1)
}

/// Handles setting fields whose expiry is already in the past. The fields are removed, but subscribers still
/// receive keyspace events for every step.
fn set_already_expired(context: &mut KeyContext<'_>, key: &[u8], names: &[&[u8]]) -> Result {
    let Some(mut hash) = context.hash_mut(key)? else {
        for event in [
            KeyspaceEvent::NEW,
            KeyspaceEvent::FIELDS_SET,
            KeyspaceEvent::FIELD_DEADLINE,
            KeyspaceEvent::FIELDS_TOO_LATE,
            KeyspaceEvent::DELETED,
        ] {
            context.add_event(key, event);
        }
        return Ok(());
    };
    for name in names {
        hash.remove(name);
    }
    context.add_event(key, KeyspaceEvent::FIELDS_SET);
    context.add_event(key, KeyspaceEvent::FIELD_DEADLINE);
    ExpiryChange::Remove.log_and_notify(context, key, names);
    Ok(())
}
