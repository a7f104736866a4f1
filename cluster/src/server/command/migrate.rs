//! `MIGRATE host port key | "" db timeout [COPY] [REPLACE] [AUTH password] [AUTH2 user password] [KEYS key
//! …]`

use std::sync::Arc;

use rustidocs_runtime::time::Duration;
use tokio::sync::oneshot;

use super::{CommandEntry, Handler, SessionContext};
use crate::command::flag::{ASKING, MOVABLE_KEYS, NO_MULTI, SECRET, WRITE};
use crate::command::{Args, CommandError, CommandGroup, KeySpec, Reply, Result, bail};
use crate::peer::MigrationTarget;
use crate::slot_migration::migrate_keys::{Migration, migrate as run};

/// Default per-step timeout, in milliseconds.
const TIMEOUT_MS: i64 = 1_000;

/// This module's command.
pub const COMMANDS: &[CommandEntry] = &[CommandEntry {
    // MIGRATE waits for another node, so it cannot run while EXEC holds locks.
    spec: CommandGroup::Generic.spec(
        "migrate",
        -6,
        WRITE | MOVABLE_KEYS | NO_MULTI | ASKING | SECRET,
        KeySpec::Found { find: keys, shown: 3 },
        "2.6.0",
        "Moves keys to another node.",
    ),
    handler: Handler::Session(migrate),
}];

/// Locates the command's keys, which are given either as argument 3 or after the KEYS option.
fn keys(args: &Args<'_>, found: &mut dyn FnMut(usize)) {
    let mut at = 6;
    while at < args.len() && !args.is_keyword(at, "keys") {
        // The username or password could itself be KEYS.
        at += 1 + usize::from(args.is_keyword(at, "auth")) + 2 * usize::from(args.is_keyword(at, "auth2"));
    }
    if at < args.len() && args.at(3).is_empty() { (at + 1..args.len()).for_each(found) } else { found(3) }
}

/// Replies `OK` once the keys are on the target's disk and deleted locally. For a migrating slot it replies
/// earlier, once the target has the keys and is persisting them. Replies `NOKEY` if none of the keys exist.
fn migrate(context: &mut SessionContext<'_>, args: Args<'_>, _: &mut Reply<'_>) -> Result {
    let migration = parse(context, &args)?;
    let (node, (done, migrated)) = (Arc::clone(context.node), oneshot::channel());
    // This task continues if the client disconnects; otherwise keys already sent would remain on both nodes.
    context.node.workers.spawn(async move {
        run(&node, migration, done).await;
    });
    let stopped = Err(CommandError::from_static("IOERR the node is shutting down"));
    let migrated = async move { migrated.await.unwrap_or(stopped) };
    context.reply_later(migrated, |reply, keys| reply.simple(if keys == 0 { "NOKEY" } else { "OK" }));
    Ok(())
}

fn parse(context: &SessionContext<'_>, args: &Args<'_>) -> Result<Migration> {
    let text = |index: usize| String::from_utf8_lossy(args.at(index)).into_owned();
    let stored = |name| Box::from(context.session.database.stored_key(name));
    let (mut copy, mut replace, mut auth, mut listed) = (false, false, None, None);
    let mut at = 6;
    while at < args.len() {
        let behind = args.len() - at - 1;
        if args.is_keyword(at, "copy") {
            copy = true;
        } else if args.is_keyword(at, "replace") {
            replace = true;
        } else if args.is_keyword(at, "auth") && behind >= 1 {
            auth = Some(vec![args.at(at + 1).to_vec()]);
            at += 1;
        } else if args.is_keyword(at, "auth2") && behind >= 2 {
            auth = Some(vec![args.at(at + 1).to_vec(), args.at(at + 2).to_vec()]);
            at += 2;
        } else if args.is_keyword(at, "keys") {
            if !args.at(3).is_empty() {
                bail!("ERR When using MIGRATE KEYS option, the key argument must be set to the empty string");
            }
            listed = Some(args.from(at + 1).map(stored).collect());
            break;
        } else {
            return Err(CommandError::Syntax);
        }
        at += 1;
    }
    let (database, timeout) = (args.int(4)?, args.int(5)?);
    let timeout = u64::try_from(if timeout <= 0 { TIMEOUT_MS } else { timeout }).unwrap_or_default();
    Ok(Migration {
        target: MigrationTarget { host: text(1), port: text(2), auth: auth.unwrap_or_default(), database },
        keys: listed.unwrap_or_else(|| vec![stored(args.at(3))]),
        timeout: Duration::from_millis(timeout),
        copy,
        replace,
        asking: context.config.cluster_enabled,
    })
}
