//! The command table, used by routing, COMMAND, ACL, statistics and documentation.

use std::sync::LazyLock;

use super::{CommandEntry, Handler, ResolvedCommand, metadata};
use crate::command::CommandSpec;
use crate::command::table::{self, NameTable};

/// Command groups not in [`crate::command::table`]. Add a line here for each new group.
static GROUPS: &[&[CommandEntry]] = &[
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

static TABLE: LazyLock<NameTable<ResolvedCommand>> = LazyLock::new(|| {
    NameTable::new(commands().enumerate().map(|(index, (spec, handler))| {
        let first = metadata::subcommands(spec.name).next();
        let row = first.and_then(|first| ROW_NAMES.iter().position(|name| *name == first.name));
        let first_member = row.and_then(|row| u16::try_from(row).ok());
        (spec.name, ResolvedCommand { spec, handler, index, first_member })
    }))
});

/// Statistics rows: all commands by index, then their subcommands (`config|get`).
static ROW_NAMES: LazyLock<Vec<&str>> = LazyLock::new(|| {
    let names = || commands().map(|(spec, _)| spec.name);
    names().chain(names().flat_map(metadata::subcommands).map(|member| member.name)).collect()
});

fn commands() -> impl Iterator<Item = (&'static CommandSpec, Handler)> {
    let on_keys = table::all().map(|command| (&command.spec, Handler::Keys(command.handler)));
    on_keys.chain(GROUPS.iter().copied().flatten().map(|command| (&command.spec, command.handler)))
}

/// Returns all command and subcommand names, in [`ResolvedCommand::stats_row`] order.
pub fn row_names() -> impl ExactSizeIterator<Item = &'static str> {
    ROW_NAMES.iter().copied()
}

/// Looks up a command by name, ignoring case.
#[inline]
pub fn find(name: &[u8]) -> Option<ResolvedCommand> {
    TABLE.find(name).copied()
}

/// Returns all commands in table order.
pub fn all() -> impl ExactSizeIterator<Item = &'static CommandSpec> {
    TABLE.rows().map(|found| found.spec)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_names_are_unique_and_case_insensitive() {
        for (index, spec) in all().enumerate() {
            assert_eq!(spec.name, spec.name.to_ascii_lowercase());
            let found = find(spec.name.to_ascii_uppercase().as_bytes()).unwrap();
            assert_eq!(found.index, index, "{} appears twice in the table", spec.name);
            assert!(!spec.summary.is_empty(), "{}", spec.name);
        }
        for unknown in ["", "nosuch", "GETT", "averyveryverylongnamethatnocommandhas"] {
            assert!(find(unknown.as_bytes()).is_none());
        }
    }
}
