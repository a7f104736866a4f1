//! SCRIPT: the node's script cache. It is not persisted or replicated; clients resend scripts after NOSCRIPT.

use super::eval::{self, NO_SCRIPT};
use super::slow;
use crate::command::{Args, Reply, Result, bail};
use crate::server::command::SessionContext;
use crate::server::command::subcommand::Subcommand;

#[rustfmt::skip]
pub(super) const MEMBERS: &[Subcommand] = &[
    Subcommand { name: "exists", arity: -3, handler: exists, help: &["EXISTS <sha1> [<sha1> ...]", "    Check which scripts are cached."] },
    Subcommand { name: "flush", arity: -2, handler: flush, help: &["FLUSH [ASYNC|SYNC]", "    Clear the script cache."] },
    Subcommand { name: "kill", arity: 2, handler: kill, help: &["KILL", "    Kill a slow script and roll back its writes."] },
    Subcommand { name: "load", arity: 3, handler: load, help: &["LOAD <script>", "    Cache a script and return its SHA-1."] },
    Subcommand { name: "show", arity: 3, handler: show, help: &["SHOW <sha1>", "    Return the source of a script."] },
];

fn exists(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.array(args.len() - 2);
    args.from(2).for_each(|sha| reply.put(context.node.scripts.get(sha, context.clock.now_ms).is_some()));
    Ok(())
}

fn flush(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if args.len() > 3 || args.len() == 3 && !args.is_keyword(2, "sync") && !args.is_keyword(2, "async") {
        bail!("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    }
    context.node.scripts.flush();
    reply.finish(Reply::OK)
}

fn kill(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    slow::kill(context.node, false).map(|()| reply.put(Reply::OK))
}

fn load(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    eval::load(context.node, args.at(2), true, context.clock.now_ms)
        .map(|script| reply.bulk(script.sha.as_bytes()))
}

fn show(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(&*context.node.scripts.get(args.at(2), context.clock.now_ms).ok_or(NO_SCRIPT)?.source)
}
