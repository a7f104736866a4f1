//! The COMMANDLOG command, and SLOWLOG, which is the legacy name for the slow command log.

use crate::command::{Args, CommandError, Reply, Result};
use crate::node::command_log::CommandLog;
use crate::server::command::SessionContext;
use crate::server::command::subcommand::Subcommand;

/// Default count for SLOWLOG GET.
const COUNT_DEFAULT: i64 = 10;

#[rustfmt::skip]
pub(super) const SLOWLOG: &[Subcommand] = &[
    Subcommand { name: "get", arity: -2, handler: get, help: &["GET [<count>]", "    Return top <count> entries from the slowlog (default: 10, -1 mean all)."] },
    Subcommand { name: "len", arity: 2, handler: len, help: &["LEN", "    Return the length of the slowlog."] },
    Subcommand { name: "reset", arity: 2, handler: reset, help: &["RESET", "    Reset the slowlog."] },
];

#[rustfmt::skip]
pub(super) const COMMANDLOG: &[Subcommand] = &[
    Subcommand { name: "get", arity: 4, handler: get, help: &["GET <count> (SLOW|LARGE-REQUEST|LARGE-REPLY)", "    Return the newest entries in the specified log; -1 returns all."] },
    Subcommand { name: "len", arity: 3, handler: len, help: &["LEN (SLOW|LARGE-REQUEST|LARGE-REPLY)", "    Return the length of the specified log."] },
    Subcommand { name: "reset", arity: 3, handler: reset, help: &["RESET (SLOW|LARGE-REQUEST|LARGE-REPLY)", "    Reset the specified log."] },
];

/// Returns the log a request refers to.
fn select_log<'c>(context: &'c SessionContext<'_>, args: &Args<'_>) -> Result<&'c CommandLog> {
    let (logs, last) = (&context.node.command_logs, args.len() - 1);
    match () {
        () if args.is_keyword(0, "slowlog") || args.is_keyword(last, "slow") => Ok(&logs.slow),
        () if args.is_keyword(last, "large-request") => Ok(&logs.large_request),
        () if args.is_keyword(last, "large-reply") => Ok(&logs.large_reply),
        () => Err(CommandError::from_static(
            "ERR type should be one of the following: slow, large-request, large-reply",
        )),
    }
}

fn get(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let count = match args.len() {
        2 => COUNT_DEFAULT,
        _ => args
            .int(2)
            .ok()
            .filter(|count| *count >= -1)
            .ok_or(CommandError::from_static("ERR count should be greater than or equal to -1"))?,
    };
    let entries = select_log(context, &args)?.newest(usize::try_from(count).unwrap_or(usize::MAX));
    reply.array(entries.len());
    for entry in entries {
        reply.array(6);
        [entry.id, entry.at_s, entry.measure].into_iter().for_each(|number| reply.int(number as i64));
        reply.bulks(entry.argv);
        reply.bulk(entry.peer.as_bytes());
        reply.bulk(entry.name.as_bytes());
    }
    Ok(())
}

fn len(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(select_log(context, &args)?.len())
}

fn reset(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    select_log(context, &args)?.clear();
    reply.finish(Reply::OK)
}
