//! Requests in numbered databases: their keys as clients name them, and as they are stored.

use std::borrow::Cow;

use super::{Args, CommandError, CommandSpec, KeySpec, Request, flag};
use crate::keyspace::database::Database;

impl Database {
    /// Parses the argument with this index as the number of one of `count` databases.
    ///
    /// # Errors
    ///
    /// The argument is not an integer, or there is no such database.
    pub fn parse(args: &Args<'_>, index: usize, count: usize) -> Result<Database, CommandError> {
        const TOO_WIDE: &str = "ERR value is out of range, value must between -2147483648 and 2147483647";
        let number = i32::try_from(args.int(index)?).map_err(|_| CommandError::text(TOO_WIDE))?;
        let database = usize::try_from(number).ok().filter(|number| *number < count).and_then(Database::new);
        database.ok_or(CommandError::text("ERR DB index is out of range"))
    }

    /// Returns the request of a client in this database with stored keys in place of their names, or `None`
    /// if these are the same. Sharded channels belong to no database.
    #[inline]
    pub fn stored_request(self, spec: &CommandSpec, args: &Args<'_>) -> Option<Request> {
        if let KeySpec::Span { first: 1, last: 1, .. } = spec.keys
            && args.get(1).is_none_or(|name| self.stores_as_named(name))
        {
            return None;
        }
        with_keys(spec, args, &|name| self.stored(name))
    }

    /// Returns a request with stored keys as its client has sent it, or `None` if that is the same.
    pub fn named_request(spec: &CommandSpec, args: &Args<'_>) -> Option<Request> {
        with_keys(spec, args, &|stored| Database::split(stored).1.into())
    }
}

/// Returns the request with a prefix added to each key or taken from it, or `None` if no key changes.
fn with_keys<'a>(
    spec: &CommandSpec,
    args: &Args<'a>,
    change: &dyn Fn(&'a [u8]) -> Cow<'a, [u8]>,
) -> Option<Request> {
    if spec.has(flag::CHANNEL_KEYS) {
        return None;
    }
    let mut words: Vec<Cow<'a, [u8]>> = Vec::new();
    spec.keys.each(args, &mut |index| {
        let key = change(args.at(index));
        if key.len() != args.at(index).len() {
            if words.is_empty() {
                words.extend(args.from(0).map(Cow::Borrowed));
            }
            words[index] = key;
        }
    });
    (!words.is_empty()).then(|| Request::of(words.iter().map(|word| &**word)))
}
