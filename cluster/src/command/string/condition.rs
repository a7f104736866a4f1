//! Conditions on string values, for optimistic locking: `SET … IFEQ`, DELIFEQ, DELEX and DIGEST.
//!
//! Conditional writes are logged as a plain SET or DEL, so replicas never reevaluate the condition.

use twox_hash::XxHash3_64;

use crate::command::{Args, CommandError, KeyContext, Reply, Result, bail};

/// Digest length in hex digits.
const DIGEST_DIGITS: usize = 16;

/// A comparison against a key's current value.
#[derive(Clone, Copy)]
pub(super) struct Condition<'a> {
    /// A value or its digest.
    operand: &'a [u8],
    by_digest: bool,
    /// True to test for equality, false for inequality.
    wants_equal: bool,
}

impl<'a> Condition<'a> {
    /// Parses `IFEQ`, `IFNE`, `IFDEQ` or `IFDNE` at `at`, along with its operand.
    pub(super) fn parse(args: &Args<'a>, at: usize) -> Option<Condition<'a>> {
        let (by_digest, wants_equal) = match () {
            () if args.is_keyword(at, "ifeq") => (false, true),
            () if args.is_keyword(at, "ifne") => (false, false),
            () if args.is_keyword(at, "ifdeq") => (true, true),
            () if args.is_keyword(at, "ifdne") => (true, false),
            () => return None,
        };
        Some(Condition { operand: args.get(at + 1)?, by_digest, wants_equal })
    }

    /// Returns true if the value satisfies the condition. A missing key never compares equal to a value.
    pub(super) fn is_met(&self, value: Option<&[u8]>) -> Result<bool> {
        let is_equal = match value {
            None => false,
            Some(value) if !self.by_digest => value == self.operand,
            Some(value) if is_digest(self.operand) => {
                value_digest(value).as_bytes().eq_ignore_ascii_case(self.operand)
            }
            Some(_) => bail!("ERR must be exactly 16 hexadecimal characters"),
        };
        Ok(is_equal == self.wants_equal)
    }
}

/// Returns a value's digest as in Redis 8.4: its 64-bit XXH3 hash, in hex.
pub fn value_digest(value: &[u8]) -> String {
    format!("{:0DIGEST_DIGITS$x}", XxHash3_64::oneshot(value))
}

/// Returns true if `text` is a well-formed digest.
pub fn is_digest(text: &[u8]) -> bool {
    text.len() == DIGEST_DIGITS && text.iter().all(u8::is_ascii_hexdigit)
}

/// `DIGEST key`
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value.
pub fn digest(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(context.string(args.at(1))?.map(value_digest))
}

/// `DELIFEQ key value`, as in Valkey 9.
///
/// # Errors
///
/// Returns [`CommandError::WrongType`] if the key holds the wrong type of value.
pub fn delifeq(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let holds = context.string(args.at(1))? == Some(args.at(2));
    reply.finish(holds && remove(context, args.at(1)))
}

/// `DELEX key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest]`, as in Redis 8.4.
///
/// # Errors
///
/// Fails if the condition is malformed, or if a condition is specified and the value is not a string.
pub fn delex(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    const INVALID: CommandError =
        CommandError::from_static("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
    const NO_STRING: CommandError =
        CommandError::from_static("ERR Key should be of string type if conditions are specified");
    let key = args.at(1);
    let holds = match args.len() {
        2 => true,
        4 => Condition::parse(&args, 2)
            .ok_or(INVALID)?
            .is_met(context.string(key).or_else(|error| error.if_wrong_type(Err(NO_STRING)))?)?,
        _ => return Err(CommandError::Arity("delex".into())),
    };
    reply.finish(holds && remove(context, key))
}

fn remove(context: &mut KeyContext<'_>, key: &[u8]) -> bool {
    let existed = context.remove(key);
    if existed {
        context.log_effect(&[b"DEL", key]);
    }
    existed
}
