//! All commands by name. Routing, COMMAND, ACL, statistics and documentation use this table.

use std::sync::LazyLock;

use super::{Command, Found, Handler, facts};
use crate::command::CommandSpec;
use crate::command::table::{self, Table};

/// The groups of commands that [`crate::command::table`] does not have. A new group is one more line here.
static GROUPS: &[&[Command]] = &[
    super::connection::COMMANDS,
    super::transaction::COMMANDS,
    super::server::COMMANDS,
    super::pubsub::COMMANDS,
    super::cluster::COMMANDS,
    super::migrate::COMMANDS,
    crate::server::scripting::COMMANDS,
    #[cfg(test)]
    crate::server::tests::COMMANDS,
];

static TABLE: LazyLock<Table<Found>> = LazyLock::new(|| {
    Table::new(commands().enumerate().map(|(index, (spec, handler))| {
        let first = facts::members(spec.name).next();
        let row = first.and_then(|first| ROW_NAMES.iter().position(|name| *name == first.name));
        let first_member = row.and_then(|row| u16::try_from(row).ok());
        (spec.name, Found { spec, handler, index, first_member })
    }))
});

/// The rows of statistics: all commands by their index, then their subcommands (`config|get`).
static ROW_NAMES: LazyLock<Vec<&str>> = LazyLock::new(|| {
    let names = || commands().map(|(spec, _)| spec.name);
    names().chain(names().flat_map(facts::members).map(|member| member.name)).collect()
});

fn commands() -> impl Iterator<Item = (&'static CommandSpec, Handler)> {
    let on_keys = table::all().map(|command| (&command.spec, Handler::Keys(command.handler)));
    on_keys.chain(GROUPS.iter().copied().flatten().map(|command| (&command.spec, command.handler)))
}

/// Returns the names of all commands and subcommands, in the order of [`Found::row`].
pub fn row_names() -> impl ExactSizeIterator<Item = &'static str> {
    ROW_NAMES.iter().copied()
}

/// Returns the command with this name, in upper or lower case.
#[inline]
pub fn find(name: &[u8]) -> Option<Found> {
    TABLE.find(name).copied()
}

/// Returns all commands, in the order of the table.
pub fn all() -> impl ExactSizeIterator<Item = &'static CommandSpec> {
    TABLE.rows().map(|found| found.spec)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_found_in_any_case_and_only_once() {
        for (index, spec) in all().enumerate() {
            assert_eq!(spec.name, spec.name.to_ascii_lowercase());
            let found = find(spec.name.to_ascii_uppercase().as_bytes()).unwrap();
            assert_eq!(found.index, index, "{} stands twice in the table", spec.name);
            assert!(!spec.summary.is_empty() && !spec.since.is_empty(), "{}", spec.name);
        }
        for unknown in ["", "nosuch", "GETT", "averyveryverylongnamethatnocommandhas"] {
            assert!(find(unknown.as_bytes()).is_none());
        }
    }
}
