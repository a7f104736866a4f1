//! Translation between client key names and stored keys in numbered databases.

use std::borrow::Cow;

use super::{Args, CommandError, CommandSpec, KeySpec, OwnedRequest, Result, flag};
use crate::keyspace::database::Database;

impl Database {
    /// Parses the argument at `index` as a database number, which must be less than `count`.
    ///
    /// # Errors
    ///
    /// Fails if the argument is not an integer or the database does not exist.
    pub fn parse(args: &Args<'_>, index: usize, count: usize) -> Result<Database> {
        const TOO_WIDE: &str = "ERR value is out of range, value must between -2147483648 and 2147483647";
        let number = i32::try_from(args.int(index)?).map_err(|_| CommandError::from_static(TOO_WIDE))?;
        let database = usize::try_from(number).ok().filter(|number| *number < count).and_then(Database::new);
        database.ok_or(CommandError::from_static("ERR DB index is out of range"))
    }

    /// Rewrites a request's key names to their stored form for this database. Returns `None` if nothing
    /// changes. Sharded channels are not scoped to a database.
    #[inline]
    pub fn stored_request(self, spec: &CommandSpec, args: &Args<'_>) -> Option<OwnedRequest> {
        if let KeySpec::Span { first: 1, last: 1, .. } = spec.keys
            && args.get(1).is_none_or(|name| self.is_stored_unprefixed(name))
        {
            return None;
        }
        map_keys(spec, args, &|name| self.stored_key(name))
    }

    /// Converts a request's keys from their stored form back to the names that the client used. Returns
    /// `None` if nothing changes.
    pub fn original_request(spec: &CommandSpec, args: &Args<'_>) -> Option<OwnedRequest> {
        map_keys(spec, args, &|stored| Database::split(stored).1.into())
    }
}

/// Adds or strips a prefix on each key in the request. Returns `None` if no key changes.
fn map_keys<'a>(
    spec: &CommandSpec,
    args: &Args<'a>,
    change: &dyn Fn(&'a [u8]) -> Cow<'a, [u8]>,
) -> Option<OwnedRequest> {
    if spec.has(flag::CHANNEL_KEYS) {
        return None;
    }
    let mut argv: Vec<Cow<'a, [u8]>> = Vec::new();
    spec.keys.for_each_key(args, &mut |index| {
        let key = change(args.at(index));
        if key.len() != args.at(index).len() {
            if argv.is_empty() {
                argv.extend(args.from(0).map(Cow::Borrowed));
            }
            argv[index] = key;
        }
    });
    (!argv.is_empty()).then(|| OwnedRequest::from_argv(argv.iter().map(|word| &**word)))
}
