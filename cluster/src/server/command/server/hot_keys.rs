//! The HOTKEYS command.

use crate::command::{Args, CommandError, Reply, Result};
use crate::server::command::SessionContext;
use crate::server::command::subcommand::{self, Subcommand};

/// Default number of keys listed.
const COUNT_DEFAULT: usize = 10;

#[rustfmt::skip]
const MEMBERS: &[Subcommand] = &[
    Subcommand { name: "list", arity: -2, handler: list, help: &["LIST [<count>]", "    Return this node's hottest keys in the current database, with estimated access counts for the last 10 to 20 seconds."] },
];

/// `HOTKEYS subcommand …`. The HOTKEYS subcommands in Redis 8.6 report different metrics and are not
/// supported.
///
/// # Errors
///
/// Fails if the subcommand is unknown, has the wrong number of arguments, or returns an error.
pub fn hotkeys(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    subcommand::run("hotkeys", MEMBERS, context, args, reply)
}

fn list(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let count = match args.len() {
        2 => COUNT_DEFAULT,
        3 => usize::try_from(args.int(2)?).map_err(|_| CommandError::NotAnInteger)?,
        _ => return Err(CommandError::subcommand_syntax("hotkeys", args.at(1))),
    };
    if context.config.hot_keys_ratio == 0 {
        return Err(CommandError::from_static(
            "ERR hot key tracking is disabled: enable it with CONFIG SET hotkeys-sample-ratio 100",
        ));
    }
    let mut hot = context.node.hot_keys.list(context.config.hot_keys_ratio, context.clock.now_ms);
    hot.retain(|(key, _)| context.session.database.name_of(key).is_some());
    hot.truncate(count);
    reply.array(hot.len());
    for (key, commands) in hot {
        reply.array(2);
        reply.key(&key);
        reply.int(commands as i64);
    }
    Ok(())
}
