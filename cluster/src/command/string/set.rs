//! SET and similar commands.

use super::condition::Condition;
use crate::command::expiry_format::ExpiryFormat;
use crate::command::{Args, CommandError, KeyContext, Reply, Result};
use crate::keyspace::entry::{KeyExpiry, NEVER};

/// SET options.
#[derive(Default)]
struct Options<'a> {
    only_new: bool,
    only_old: bool,
    condition: Option<Condition<'a>>,
    get: bool,
    keep: bool,
    time: Option<(ExpiryFormat, usize)>,
}

impl<'a> Options<'a> {
    fn parse(args: &Args<'a>) -> Result<Options<'a>> {
        let mut options = Options::default();
        let mut at = 3;
        while at < args.len() {
            if args.is_keyword(at, "nx") && !options.only_old {
                options.only_new = true;
            } else if args.is_keyword(at, "xx") && !options.only_new {
                options.only_old = true;
            } else if args.is_keyword(at, "get") {
                options.get = true;
            } else if args.is_keyword(at, "keepttl") && options.time.is_none() {
                options.keep = true;
            } else if let Some(form) = ExpiryFormat::from_option(args, at)
                && !options.keep
                && options.time.is_none()
                && at + 1 < args.len()
            {
                options.time = Some((form, at + 1));
                at += 1;
            } else if let Some(condition) = Condition::parse(args, at)
                && options.condition.is_none()
            {
                options.condition = Some(condition);
                at += 1;
            } else {
                return Err(CommandError::Syntax);
            }
            at += 1;
        }
        if options.condition.is_some() && (options.only_new || options.only_old) {
            return Err(CommandError::Syntax);
        }
        Ok(options)
    }
}

/// `SET key value [NX | XX | IFEQ value | IFNE value | IFDEQ digest | IFDNE digest] [GET] [EX s | PX ms |
/// EXAT s | PXAT ms | KEEPTTL]`
///
/// # Errors
///
/// Fails if the options are conflicting or unknown, or if the time or digest is invalid. With `GET` or a
/// comparison, returns [`CommandError::WrongType`] if the key holds the wrong type of value.
pub fn set(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (key, value) = (args.at(1), args.at(2));
    if args.len() == 3 {
        context.set_string(key, value, KeyExpiry::At(NEVER));
        return reply.finish(Reply::OK);
    }
    let options = Options::parse(&args)?;
    let now = context.now_ms();
    let at = options.time.map(|(form, index)| form.parse_positive(&args, index, now, "set")).transpose()?;
    if options.get {
        context.set_lookup_counting(true);
        reply.put(context.string(key)?);
        context.set_lookup_counting(false);
    }
    let wanted = match options.condition {
        Some(condition) => condition.is_met(context.string(key)?)?,
        None => !(options.only_new || options.only_old) || context.exists(key) == options.only_old,
    };
    if !wanted {
        if !options.get {
            reply.null();
        }
        return Ok(());
    }
    let deadline = if options.keep { KeyExpiry::Keep } else { KeyExpiry::At(at.unwrap_or(NEVER)) };
    store(context, key, value, deadline);
    if !options.get {
        reply.put(Reply::OK);
    }
    Ok(())
}

/// Sets a key and logs the write, using an absolute timestamp for the expiry.
pub(super) fn store(context: &mut KeyContext<'_>, key: &[u8], value: &[u8], deadline: KeyExpiry) {
    context.set_string(key, value, deadline);
    match deadline {
        KeyExpiry::Keep => context.log_effect(&[b"SET", key, value, b"KEEPTTL"]),
        KeyExpiry::At(NEVER) => context.log_effect(&[b"SET", key, value]),
        KeyExpiry::At(at) => context.log_effect(&[b"SET", key, value, b"PXAT", at.to_string().as_bytes()]),
    }
}

/// `SETNX key value`
///
/// # Errors
///
/// Never fails.
pub fn setnx(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let new = !context.exists(args.at(1));
    if new {
        context.set_string(args.at(1), args.at(2), KeyExpiry::At(NEVER));
    }
    reply.finish(new)
}

/// `SETEX key seconds value` and `PSETEX key milliseconds value`
///
/// # Errors
///
/// Returns [`CommandError::NotAnInteger`] if the time is not an integer, or [`CommandError::InvalidExpire`]
/// if it is not positive or overflows.
pub(super) fn set_with_ttl(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    form: ExpiryFormat,
    name: &'static str,
) -> Result {
    let at = form.parse_positive(&args, 2, context.now_ms(), name)?;
    store(context, args.at(1), args.at(3), KeyExpiry::At(at));
    reply.finish(Reply::OK)
}

/// `GETSET key value`
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value.
pub fn getset(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    context.set_lookup_counting(true);
    reply.put(context.string(args.at(1))?);
    store(context, args.at(1), args.at(2), KeyExpiry::At(NEVER));
    Ok(())
}
