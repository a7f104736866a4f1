//! Key expiration.

use std::ops::Range;

use crate::command::expiry_format::ExpiryFormat;
use crate::command::{Args, KeyContext, Reply, Result, bail};
use crate::keyspace::entry::{KeyEntry, NEVER};

/// The conditions accepted by EXPIRE, HEXPIRE and related commands.
#[derive(Default)]
pub(crate) struct Conditions {
    none_yet: bool,
    one_already: bool,
    later: bool,
    earlier: bool,
}

impl Conditions {
    /// Parses the arguments at the given indices and adds them as conditions.
    pub(crate) fn add(&mut self, args: &Args<'_>, indices: Range<usize>) -> Result {
        for index in indices {
            match () {
                () if args.is_keyword(index, "nx") => self.none_yet = true,
                () if args.is_keyword(index, "xx") => self.one_already = true,
                () if args.is_keyword(index, "gt") => self.later = true,
                () if args.is_keyword(index, "lt") => self.earlier = true,
                () => {
                    let word = String::from_utf8_lossy(args.at(index));
                    bail!("ERR Unsupported option {word}");
                }
            }
        }
        if self.none_yet && (self.one_already || self.later || self.earlier) {
            bail!("ERR NX and XX, GT or LT options at the same time are not compatible");
        }
        if self.later && self.earlier {
            bail!("ERR GT and LT options at the same time are not compatible");
        }
        Ok(())
    }

    /// Returns true if the new expiry can replace the old one. A missing expiry is treated as infinite.
    pub(crate) fn are_met(&self, old: u64, new: u64) -> bool {
        !(self.none_yet && old != NEVER
            || self.one_already && old == NEVER
            || self.later && new <= old
            || self.earlier && new >= old)
    }
}

/// `EXPIRE key time [NX | XX | GT | LT]` and its variants, which differ in the format of the time.
///
/// # Errors
///
/// Fails if the time is not an integer or is out of range, or if the options are unknown or conflicting.
pub(super) fn set_expiry(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    form: ExpiryFormat,
    name: &'static str,
) -> Result {
    let key = args.at(1);
    let mut conditions = Conditions::default();
    conditions.add(&args, 3..args.len())?;
    let now = context.now_ms();
    let at = u64::try_from(form.to_unix_ms(args.int(2)?, now, name)?).unwrap_or(0);
    // This lookup counts as an access. Reading an expiry does not.
    let old = context.entry(key).map(KeyEntry::expiry);
    if !old.is_some_and(|old| conditions.are_met(old, at)) {
        return reply.finish(0);
    }
    expire_at(context, key, at);
    reply.finish(1)
}

/// Sets a key's expiry, or removes the key if that time has passed, and logs the effect.
pub(in crate::command) fn expire_at(context: &mut KeyContext<'_>, key: &[u8], at: u64) {
    if at > context.now_ms() {
        context.set_expiry(key, at);
        context.log_effect(&[b"PEXPIREAT", key, at.to_string().as_bytes()]);
    } else {
        context.remove(key);
        context.log_effect(&[b"DEL", key]);
    }
}

/// `PERSIST key`
///
/// # Errors
///
/// Never fails.
pub fn persist(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let persisted = context.entry(args.at(1)).is_some_and(|entry| entry.expiry() != NEVER);
    if persisted {
        context.set_expiry(args.at(1), NEVER);
    }
    reply.finish(persisted)
}

/// TTL, PTTL, EXPIRETIME and PEXPIRETIME. Replies -2 if the key is missing, and -1 if it has no expiry.
pub(super) fn reply_expiry(
    context: &mut KeyContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    form: ExpiryFormat,
) -> Result {
    reply.finish(match context.expiry(args.at(1)) {
        None => -2,
        Some(NEVER) => -1,
        Some(at) => form.express(at, context.now_ms()),
    })
}
