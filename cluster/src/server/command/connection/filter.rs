//! CLIENT LIST and CLIENT KILL filters, as in Valkey 9.1. A client must match all of them.

use std::sync::atomic::Ordering;

use super::list::flags;
use crate::command::{Args, CommandError, Result, ensure};
use crate::node::clients::ClientInfo;
use crate::server::command::SessionContext;

/// The characters accepted by the FLAGS filter. This server only ever sets some of these flags.
const FLAGS: &[u8] = b"OSMPxbtRBdcuAUreTIiEN";

type Predicate<'a> = Box<dyn Fn(&ClientInfo) -> bool + 'a>;

/// A request's filters.
pub(super) struct Filter<'a> {
    /// The predicates, each paired with the result that it must return for a client to match.
    tests: Vec<(Predicate<'a>, bool)>,
    /// The client excluded by SKIPME.
    skipped: Option<u64>,
}

impl<'a> Filter<'a> {
    /// Parses the arguments after the subcommand. `skips_me` is the default for SKIPME.
    pub(super) fn parse(context: &SessionContext<'_>, args: &Args<'a>, mut skips_me: bool) -> Result<Self> {
        let (mut tests, mut at) = (Vec::new(), 2);
        while at < args.len() {
            let value = args.get(at + 1).ok_or(CommandError::Syntax)?;
            let name = args.at(at).to_ascii_lowercase();
            let (name, wanted) = name.strip_prefix(b"not-").map_or((&name[..], true), |name| (name, false));
            let mut values = 1;
            match (name, wanted) {
                (b"skipme", true) if args.is_keyword(at + 1, "yes") || args.is_keyword(at + 1, "no") => {
                    skips_me = args.is_keyword(at + 1, "yes");
                }
                (b"maxage" | b"idle", false) => return Err(CommandError::Syntax),
                (b"id", _) => {
                    let ids = parse_ids(args, at + 1)?;
                    values = ids.len();
                    let test: Predicate<'a> = Box::new(move |client| ids.binary_search(&client.id).is_ok());
                    tests.push((test, wanted));
                }
                _ => tests.push((build_predicate(context, name, value, args.int(at + 1))?, wanted)),
            }
            at += 1 + values;
        }
        Ok(Filter { tests, skipped: skips_me.then_some(context.session.client.id) })
    }

    /// Creates a filter that matches a client address.
    pub(super) fn by_address(address: &'a [u8]) -> Filter<'a> {
        let test: Predicate<'a> = Box::new(move |client| client.address().as_bytes() == address);
        Filter { tests: vec![(test, true)], skipped: None }
    }

    /// True if the client matches.
    pub(super) fn matches(&self, client: &ClientInfo) -> bool {
        self.skipped != Some(client.id) && self.tests.iter().all(|(test, wanted)| test(client) == *wanted)
    }
}

/// Parses and sorts one or more IDs, starting at argument `first`.
fn parse_ids(args: &Args<'_>, first: usize) -> Result<Vec<u64>> {
    let mut ids: Vec<_> = (first..args.len()).map_while(|at| args.int(at).ok()).collect();
    ids.sort_unstable();
    match ids.first() {
        Some(1..) => Ok(ids.into_iter().map(i64::unsigned_abs).collect()),
        None if args.is_keyword(1, "list") => Err(CommandError::from_static("ERR Invalid client ID")),
        _ => Err(CommandError::from_static("ERR client-id should be greater than 0")),
    }
}

/// Returns the predicate for a single-value filter. `number` is the value as an integer.
fn build_predicate<'a>(
    context: &SessionContext<'_>,
    name: &[u8],
    value: &'a [u8],
    number: Result<i64>,
) -> Result<Predicate<'a>> {
    let (now_ms, text) = (context.clock.now_ms, String::from_utf8_lossy(value));
    let refused = |reason: String| CommandError::owned(format!("ERR {reason}"));
    Ok(match name {
        b"addr" => Box::new(move |client| client.address() == text),
        b"laddr" => Box::new(move |client| client.local_address() == text),
        b"ip" => Box::new(move |client| {
            client.unix_socket.get().is_none() && client.peer.ip().to_canonical().to_string() == text
        }),
        b"name" => Box::new(move |client| *client.name.lock() == text),
        b"lib-name" => Box::new(move |client| client.library.lock().0 == text),
        b"lib-ver" => Box::new(move |client| client.library.lock().1 == text),
        b"type" => {
            let kind = match text.to_ascii_lowercase().as_str() {
                "normal" => "normal",
                "pubsub" => "pubsub",
                "slave" | "replica" => "replica",
                "master" | "primary" => "primary",
                _ => return Err(refused(format!("Unknown client type '{text}'"))),
            };
            Box::new(move |client| client_type(client) == kind)
        }
        b"flags" if value.iter().all(|letter| FLAGS.contains(letter)) => {
            Box::new(move |client| text.chars().all(|letter| flags(client).contains(letter)))
        }
        b"flags" => return Err(refused(format!("Unknown flags found in the provided filter: {text}"))),
        b"capa" if value.iter().all(|letter| *letter == b'r') => {
            Box::new(move |client| value.is_empty() || client.follows_redirects.load(Ordering::Relaxed))
        }
        b"capa" => return Err(refused(format!("Unknown capa found in the provided filter: {text}"))),
        b"maxage" | b"idle" => {
            let name = String::from_utf8_lossy(name).into_owned();
            let seconds = number.map_err(|_| refused(format!("{name} is not an integer or out of range")))?;
            ensure!(seconds > 0, refused(format!("{name} should be greater than 0")));
            Box::new(move |client| {
                let since_ms =
                    if name == "idle" { client.last_ms.load(Ordering::Relaxed) } else { client.since_ms };
                now_ms.saturating_sub(since_ms) / 1_000 >= seconds.unsigned_abs()
            })
        }
        b"user" if context.node.users.get(&context.node.keyspace.globals, value).is_some() => {
            Box::new(move |client| *client.user.lock() == value)
        }
        b"user" => return Err(refused(format!("No such user '{text}'"))),
        b"db" => {
            let number = number.map_err(|_| refused("DB is not an integer or out of range".to_owned()))?;
            Box::new(move |client| client.database.load(Ordering::Relaxed) as i64 == number)
        }
        _ => return Err(CommandError::Syntax),
    })
}

/// A client's TYPE. The link to this node's primary does not count as a client.
fn client_type(client: &ClientInfo) -> &'static str {
    match () {
        () if client.is_replica.load(Ordering::Relaxed) => "replica",
        () if client.is_subscribed() => "pubsub",
        () => "normal",
    }
}
