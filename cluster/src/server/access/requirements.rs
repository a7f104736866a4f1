//! The permissions needed to run a request: its command, databases, keys and channels.

use std::ops::Range;
use std::sync::{LazyLock, OnceLock};

use crate::acl::catalog::Catalog;
use crate::acl::log::DenialReason;
use crate::acl::selector::{Access, Selector};
use crate::acl::user::AclUser;
use crate::command::{Args, CommandSpec, flag};
use crate::keyspace::database::Database;
use crate::server::command::ResolvedCommand;
use crate::server::command::metadata::{self, CommandMetadata, access};

/// The commands that rules can refer to, in [`metadata::all`] order.
pub static CATALOG: LazyLock<Catalog> = LazyLock::new(|| {
    Catalog(metadata::all().iter().map(|facts| (facts.name, &facts.categories[..])).collect())
});

/// Catalog indices of a command and its subcommands.
type CatalogIndices = (Option<usize>, Range<usize>);

/// Lazily computed catalog indices for each row of the command table. The catalog has at least as many rows
/// as the table.
static PLACES: LazyLock<Vec<OnceLock<CatalogIndices>>> =
    LazyLock::new(|| vec![OnceLock::new(); CATALOG.0.len()]);

/// The first part of a request that the user cannot access.
#[derive(Debug)]
pub struct Denial {
    /// The kind of object to which access was denied.
    pub denied: DenialReason,
    /// The object's name.
    pub object: Vec<u8>,
    /// The SORT option whose pattern was denied, if any.
    pub sort_option: Option<&'static str>,
}

/// Returns the catalog index of a request's subcommand, falling back to its command.
pub fn command_index(found: ResolvedCommand, args: &Args<'_>) -> Option<usize> {
    let name = found.spec.name.as_bytes();
    let (command, members) =
        PLACES.get(found.index)?.get_or_init(|| (CATALOG.find(name), CATALOG.subcommands(name)));
    let is_named = |member: &usize| args.is_keyword(1, &CATALOG.0[*member].0[name.len() + 1..]);
    members.clone().find(is_named).or(*command)
}

/// Returns true if the user can run the named command on at least some keys.
pub fn allows_command(user: &AclUser, name: &str) -> bool {
    let allows = |command| user.selectors().iter().any(|selector| selector.allows_command(command, None));
    CATALOG.find(name.as_bytes()).is_some_and(allows)
}

/// Checks that the user is allowed to run a request in this database.
///
/// # Errors
///
/// Fails if no selector allows the entire request. The error is the denial from the selector that came
/// closest to allowing it.
pub fn check(
    user: &AclUser,
    found: ResolvedCommand,
    args: &Args<'_>,
    database: Database,
) -> Result<(), Denial> {
    if found.spec.has(flag::NO_AUTH) {
        return Ok(());
    }
    let denial = |denied, object: &[u8]| Denial { denied, object: object.to_vec(), sort_option: None };
    let Some(command) = command_index(found, args) else {
        return Err(denial(DenialReason::Command, found.spec.name.as_bytes()));
    };
    let needs = AccessRequest { spec: found.spec, facts: &metadata::all()[command], args };
    let mut furthest = (DenialReason::Command, 0);
    for selector in user.selectors().iter().filter(|selector| selector.allows_command(command, args.get(1))) {
        let denied = (needs.denied_database(selector, database).map(|at| (DenialReason::Database, at)))
            .or_else(|| needs.denied_key(selector).map(|at| (DenialReason::Key, at)))
            .or_else(|| needs.denied_channel(selector).map(|at| (DenialReason::Channel, at)));
        match denied {
            None => return Ok(()),
            Some(denied) => furthest = furthest.max(denied),
        }
    }
    Err(match furthest {
        (DenialReason::Database, 0) => {
            denial(DenialReason::Database, database.number().to_string().as_bytes())
        }
        (denied, 0) => denial(denied, needs.facts.name.as_bytes()),
        (denied, at) => {
            let sort_option = needs.sort_patterns().find(|(index, _)| *index == at).map(|(_, option)| option);
            Denial { sort_option, ..denial(denied, args.at(at)) }
        }
    })
}

/// A request and its command metadata. Each check returns the index of the first argument that a selector
/// denies.
struct AccessRequest<'n> {
    spec: &'n CommandSpec,
    facts: &'n CommandMetadata,
    args: &'n Args<'n>,
}

impl AccessRequest<'_> {
    /// Returns the index of the argument that names a denied database, or 0 if access to the current database
    /// is denied.
    fn denied_database(&self, selector: &Selector, database: Database) -> Option<usize> {
        if selector.allows_all_databases() {
            return None;
        }
        let args = self.args;
        let is_denied = |at: &usize| args.int(*at).is_ok_and(|number| !selector.allows_database(number));
        let named = match self.facts.name {
            "select" => return (1..2).find(is_denied),
            "swapdb" => return (1..3).find(is_denied),
            "flushall" | "cluster|flushslot" => return Some(0),
            "move" => (2..3).find(is_denied),
            "copy" => (4..args.len()).filter(|at| args.is_keyword(at - 1, "db")).find(is_denied),
            _ => None,
        };
        let has_keys = !self.facts.keys.is_empty() && !self.spec.has(flag::CHANNEL_KEYS);
        let uses_data = has_keys
            || ["keyspace", "read", "write"].iter().any(|name| self.facts.is_in_category(name.as_bytes()));
        if uses_data && !selector.allows_database(database.number() as i64) { Some(0) } else { named }
    }

    fn denied_key(&self, selector: &Selector) -> Option<usize> {
        if selector.allows_all_keys(Access::BOTH) || self.spec.has(flag::CHANNEL_KEYS) {
            return None;
        }
        let args = self.args;
        let pattern = |at: usize, access| {
            args.get(at).is_some_and(|pattern| !selector.allows_pattern(pattern, access)).then_some(at)
        };
        match self.facts.name {
            "invalidate|start" => return pattern(2, Access::WRITE),
            "tagdigests" => return pattern(2, Access::READ),
            // This command's key argument is only used to identify a slot.
            "delmatch" => return pattern(3, Access::WRITE),
            // This command's key argument is actually a cursor.
            "clusterscan" => return None,
            _ => {}
        }
        let mut denied = None;
        // The handler rejects requests that declare more keys than they contain.
        if self.spec.keys.has_all_keys(args) {
            self.spec.keys.for_each_key(args, &mut |at| {
                if denied.is_none() && !selector.allows_key(args.at(at), self.required_access(at)) {
                    denied = Some(at);
                }
            });
        }
        denied.or_else(|| {
            self.sort_patterns().map(|(at, _)| at).find(|_| !selector.allows_all_keys(Access::READ))
        })
    }

    /// Returns the access required for the key at `at`.
    fn required_access(&self, at: usize) -> Access {
        let writes = |flags: &[&str]| flags.iter().any(|flag| ["insert", "update", "delete"].contains(flag));
        // HGETEX's metadata marks its key as read-only, although it can remove fields.
        let hides_write =
            self.facts.flags.contains(&"write") && !self.facts.keys.iter().any(|keys| writes(&keys.flags));
        match access::key_flags(self.facts, self.args, at) {
            flags if flags.is_empty() => Access::BOTH,
            flags => Access { read: flags.contains(&"access"), write: writes(&flags) || hides_write },
        }
    }

    /// Returns the indices and options of the SORT patterns that read other keys.
    fn sort_patterns(&self) -> impl Iterator<Item = (usize, &'static str)> {
        let end = if matches!(self.spec.name, "sort" | "sort_ro") { self.args.len() } else { 0 };
        (3..end).filter(|at| self.args.at(*at).contains(&b'*')).filter_map(|at| match () {
            () if self.args.is_keyword(at - 1, "by") => Some((at, "BY")),
            () if self.args.is_keyword(at - 1, "get") => Some((at, "GET")),
            () => None,
        })
    }

    fn denied_channel(&self, selector: &Selector) -> Option<usize> {
        let (end, is_pattern) = match self.spec.name {
            "publish" | "spublish" => (2, false),
            "subscribe" | "ssubscribe" => (self.args.len(), false),
            "psubscribe" => (self.args.len(), true),
            _ => return None,
        };
        (1..end).find(|at| !selector.allows_channel(self.args.at(*at), is_pattern))
    }
}
