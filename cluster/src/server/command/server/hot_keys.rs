//! The HOTKEYS command.

use crate::command::{Args, CommandError, Reply, Result, bail};
use crate::server::command::SessionContext;
use crate::server::command::subcommand::Subcommand;

/// Default number of keys listed.
const COUNT_DEFAULT: usize = 10;

/// The HOTKEYS subcommands in Redis 8.6 report different metrics and are not supported.
#[rustfmt::skip]
pub(super) const MEMBERS: &[Subcommand] = &[
    Subcommand { name: "list", arity: -2, handler: list, help: &["LIST [<count>]", "    Return this node's hottest keys in the current database, with estimated access counts for the last 10 to 20 seconds."] },
];

fn list(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let count = match args.len() {
        2 => COUNT_DEFAULT,
        3 => usize::try_from(args.int(2)?).map_err(|_| CommandError::NotAnInteger)?,
        _ => return Err(CommandError::subcommand_syntax("hotkeys", args.at(1))),
    };
    if context.config.hot_keys_ratio == 0 {
        bail!("ERR hot key tracking is disabled: enable it with CONFIG SET hotkeys-sample-ratio 100");
    }
    let hot = context.node.hot_keys.list(context.config.hot_keys_ratio, context.clock.now_ms);
    let hot = hot.iter().filter_map(|(key, uses)| Some((context.session.database.name_of(key)?, uses)));
    reply.finish(Vec::from_iter(hot.take(count)))
}
