//! User management: ACL SETUSER, DELUSER, LOAD and SAVE, and the `requirepass` setting.

use std::path::PathBuf;

use crate::acl::acl_file::{self, UserTable};
use crate::acl::user::{AclUser, DEFAULT};
use crate::acl::users::has_stored_changes;
use crate::command::{Args, CommandError, Reply, Result, bail};
use crate::keyspace::globals::Global;
use crate::node::Node;
use crate::server::access;
use crate::server::command::SessionContext;

/// `ACL SETUSER username [rule…]`: applies the rules atomically.
pub(super) fn setuser(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (node, name, rules) = (context.node, args.at(2), args.from(3).collect::<Vec<_>>());
    let grammar = node.users.rule_context(&node.config());
    update_users(context, |stored| {
        let old = access::user(node, name);
        let new = old
            .as_deref()
            .cloned()
            .unwrap_or_else(|| AclUser::new(name, grammar))
            .with_rules(&rules, grammar);
        let new = new.map_err(|error| CommandError::owned(format!("ERR {error}")))?;
        Ok(if old.as_deref() == Some(&new) {
            stored.to_vec()
        } else {
            node.users.stored_changes_with_user(stored, &new)
        })
    })?;
    reply.finish(Reply::OK)
}

/// `ACL DELUSER username…`
pub(super) fn deluser(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if args.from(2).any(|name| name == DEFAULT) {
        bail!("ERR The 'default' user cannot be removed");
    }
    let (node, config, mut names) = (context.node, context.config, args.from(2).collect::<Vec<_>>());
    names.sort_unstable();
    names.dedup();
    update_users(context, |stored| {
        names.retain(|name| access::user(node, name).is_some());
        Ok(names.iter().fold(stored.to_vec(), |stored, name| {
            node.users.stored_changes_without_user(&stored, name, config)
        }))
    })?;
    reply.finish(names.len())
}

/// `ACL LOAD`: a primary also discards its stored ACL changes. A replica keeps the changes received from its
/// primary.
pub(super) fn load(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let node = context.node;
    let table = acl_file::read(&acl_file_path(context)?, node.users.rule_context(&node.config()));
    let table = table.map_err(|why| CommandError::owned(format!("ERR {why}. No users were changed")))?;
    if node.replication.is_replica() {
        node.users.configure(table);
        enforce_acl_change(context);
    } else {
        // Apply the file first. Otherwise a user defined in both the file and the stored changes would
        // briefly disappear.
        update_users(context, |_| {
            node.users.configure(table);
            Ok(Vec::new())
        })?;
    }
    reply.finish(Reply::OK)
}

/// `ACL SAVE`
pub(super) fn save(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (users, file) = (&context.node.users, acl_file_path(context)?);
    let table = users.all(&context.node.keyspace.globals);
    let failed = |error| CommandError::owned(format!("ERR cannot write {}: {error}", file.display()));
    acl_file::write(&file, &table).map_err(failed)?;
    // ACL LOAD on a primary drops the stored changes, so its replicas fall back to their own user files.
    users.configure(UserTable::clone(&table));
    reply.finish(Reply::OK)
}

/// Updates the default user's password after CONFIG SET changes `requirepass`.
pub(super) fn apply_requirepass(context: &mut SessionContext<'_>) {
    let (node, config) = (context.node, context.node.config());
    node.users.set_requirepass(&config.requirepass);
    if node.replication.is_replica()
        || !has_stored_changes(&node.keyspace.globals.get(Global::Users), DEFAULT)
    {
        return;
    }
    // The stored passwords would apply again if the setting reverted to its old value.
    let changed = update_users(context, |stored| {
        let user = access::user(node, DEFAULT).map(|user| user.with_requirepass(&config.requirepass));
        Ok(user.map_or_else(|| stored.to_vec(), |user| node.users.stored_changes_with_user(stored, &user)))
    });
    if let Err(error) = changed {
        tracing::warn!(%error, "the new requirepass is in effect, but the stored default user keeps its old passwords");
    }
}

/// Returns the config file text with the modified users added, unless users are stored elsewhere.
pub(super) fn merge_into_config(node: &Node, text: String) -> String {
    let globals = &node.keyspace.globals;
    let (users, stored) = (node.users.all(globals), globals.get(Global::Users));
    if node.log.store().is_some() || node.config().aclfile.is_some() || stored.is_empty() {
        return text;
    }
    // An earlier CONFIG REWRITE may have written a user that has since been deleted.
    let stays = |line: &&str| match line.split_whitespace().take(2).collect::<Vec<_>>()[..] {
        [word, name] if word.eq_ignore_ascii_case("user") => {
            users.contains_key(name.as_bytes()) && !has_stored_changes(&stored, name.as_bytes())
        }
        _ => true,
    };
    let mut new: String = text.lines().filter(stays).flat_map(|line| [line, "\n"]).collect();
    for user in users.values().filter(|user| has_stored_changes(&stored, user.name())) {
        let line = user.to_acl_line();
        let quoted =
            |word: &[u8]| match word.iter().all(|byte| byte.is_ascii_graphic() && !b"\"'".contains(byte)) {
                true => String::from_utf8_lossy(word).into_owned(),
                false => format!("\"{}\"", word.escape_ascii()),
            };
        new += &acl_file::split_words(&line).map(quoted).collect::<Vec<_>>().join(" ");
        new.push('\n');
    }
    new
}

fn acl_file_path(context: &SessionContext<'_>) -> Result<PathBuf> {
    const NO_FILE: &str = "ERR This Redis instance is not configured to use an ACL file. Set aclfile";
    Ok(context.config.dir.join(context.config.aclfile.as_ref().ok_or(CommandError::from_static(NO_FILE))?))
}

/// Replaces the stored ACL changes and applies the result to all connections. A replica accepts only changes
/// that it has already received, which lets tools send the same command to every node.
fn update_users(context: &mut SessionContext<'_>, change: impl FnOnce(&[u8]) -> Result<Vec<u8>>) -> Result {
    const ON_REPLICA: &str = "READONLY Users cannot be modified on a replica. Modify them on the primary.";
    let node = context.node;
    if node.replication.is_replica() {
        let stored = node.keyspace.globals.get(Global::Users);
        return if *change(&stored)? == *stored {
            Ok(())
        } else {
            Err(CommandError::from_static(ON_REPLICA))
        };
    }
    // During a handover, the primary has already sent its final log offset to the replica.
    if node.clients.current_pause().is_some() {
        bail!("TRYAGAIN Users cannot be changed while writes are paused");
    }
    context.update_global(Global::Users, change)?;
    enforce_acl_change(context);
    Ok(())
}

fn enforce_acl_change(context: &mut SessionContext<'_>) {
    if access::enforce_acl_change(context.node, context.session) {
        context.close();
    }
}
