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
    args.for_each_option(6, |name, values| {
        match name {
            b"copy" => copy = true,
            b"replace" => replace = true,
            b"auth" => auth = Some(vec![values.bytes()?.to_vec()]),
            b"auth2" => auth = Some(vec![values.bytes()?.to_vec(), values.bytes()?.to_vec()]),
            b"keys" if !args.at(3).is_empty() => {
                bail!("ERR When using MIGRATE KEYS option, the key argument must be set to the empty string")
            }
            b"keys" => listed = Some(std::iter::from_fn(|| values.bytes().ok()).map(stored).collect()),
            _ => return Err(CommandError::Syntax),
        }
        Ok(())
    })?;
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
