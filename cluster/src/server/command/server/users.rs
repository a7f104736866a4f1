//! Changes of users: ACL SETUSER, DELUSER, LOAD and SAVE, and the setting `requirepass`.

use std::path::PathBuf;

use crate::acl::lines::{self, UserTable};
use crate::acl::user::{DEFAULT, User};
use crate::acl::users::is_stored;
use crate::command::{Args, CommandError, Reply};
use crate::keyspace::globals::Global;
use crate::node::Node;
use crate::server::access;
use crate::server::command::SessionContext;

type Result<T = ()> = std::result::Result<T, CommandError>;

/// `ACL SETUSER username [rule…]`: applies all rules or none.
pub(super) fn setuser(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (node, name, rules) = (context.node, args.at(2), args.from(3).collect::<Vec<_>>());
    let grammar = node.users.grammar(&node.config());
    change(context, |stored| {
        let old = access::user(node, name);
        let new = old.as_deref().cloned().unwrap_or_else(|| User::new(name, grammar)).with(&rules, grammar);
        let new = new.map_err(|error| CommandError::owned(format!("ERR {error}")))?;
        Ok(if old.as_deref() == Some(&new) { stored.to_vec() } else { node.users.stored_with(stored, &new) })
    })?;
    reply.ok();
    Ok(())
}

/// `ACL DELUSER username…`
pub(super) fn deluser(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if args.from(2).any(|name| name == DEFAULT) {
        return Err(CommandError::text("ERR The 'default' user cannot be removed"));
    }
    let (node, config, mut names) = (context.node, context.config, args.from(2).collect::<Vec<_>>());
    names.sort_unstable();
    names.dedup();
    change(context, |stored| {
        names.retain(|name| access::user(node, name).is_some());
        Ok(names
            .iter()
            .fold(stored.to_vec(), |stored, name| node.users.stored_without(&stored, name, config)))
    })?;
    reply.count(names.len());
    Ok(())
}

/// `ACL LOAD`: a primary also drops the stored changes. A replica keeps those of its primary.
pub(super) fn load(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let node = context.node;
    let table = lines::read(&file(context)?, node.users.grammar(&node.config()));
    let table = table.map_err(|why| CommandError::owned(format!("ERR {why}. No user was changed")))?;
    if node.replication.is_replica() {
        node.users.configure(table);
        enforce(context);
    } else {
        // The file counts first. Otherwise a user that both have would be gone for a moment.
        change(context, |_| {
            node.users.configure(table);
            Ok(Vec::new())
        })?;
    }
    reply.ok();
    Ok(())
}

/// `ACL SAVE`
pub(super) fn save(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (users, file) = (&context.node.users, file(context)?);
    let table = users.all(&context.node.keyspace.globals);
    let failed = |error| CommandError::owned(format!("ERR cannot write {}: {error}", file.display()));
    lines::write(&file, &table).map_err(failed)?;
    // ACL LOAD on a primary drops the stored changes. Its replicas then have the users of their own files.
    users.configure(UserTable::clone(&table));
    reply.ok();
    Ok(())
}

/// Gives the default user the password of `requirepass`, after CONFIG SET has changed that.
pub(super) fn follow_requirepass(context: &mut SessionContext<'_>) {
    let (node, config) = (context.node, context.node.config());
    node.users.set_requirepass(&config.requirepass);
    if node.replication.is_replica() || !is_stored(&node.keyspace.globals.get(Global::Users), DEFAULT) {
        return;
    }
    // The stored passwords would count again if the setting went back to its old value.
    let changed = change(context, |stored| {
        let user = access::user(node, DEFAULT).map(|user| user.with_requirepass(&config.requirepass));
        Ok(user.map_or_else(|| stored.to_vec(), |user| node.users.stored_with(stored, &user)))
    });
    if let Err(error) = changed {
        tracing::warn!(%error, "the new requirepass counts, but the stored default user keeps its old passwords");
    }
}

/// Returns the text of a configuration file with the changed users, if there is no other place for them.
pub(super) fn in_configuration(node: &Node, text: String) -> String {
    let globals = &node.keyspace.globals;
    let (users, stored) = (node.users.all(globals), globals.get(Global::Users));
    if node.log.store().is_some() || node.config().aclfile.is_some() || stored.is_empty() {
        return text;
    }
    // An earlier CONFIG REWRITE may have written a user that is gone since.
    let stays = |line: &&str| match line.split_whitespace().take(2).collect::<Vec<_>>()[..] {
        [word, name] if word.eq_ignore_ascii_case("user") => {
            users.contains_key(name.as_bytes()) && !is_stored(&stored, name.as_bytes())
        }
        _ => true,
    };
    let mut new: String = text.lines().filter(stays).flat_map(|line| [line, "\n"]).collect();
    for user in users.values().filter(|user| is_stored(&stored, user.name())) {
        let line = user.line();
        let quoted =
            |word: &[u8]| match word.iter().all(|byte| byte.is_ascii_graphic() && !b"\"'".contains(byte)) {
                true => String::from_utf8_lossy(word).into_owned(),
                false => format!("\"{}\"", word.escape_ascii()),
            };
        new += &lines::words(&line).map(quoted).collect::<Vec<_>>().join(" ");
        new.push('\n');
    }
    new
}

fn file(context: &SessionContext<'_>) -> Result<PathBuf> {
    const NO_FILE: &str = "ERR This Redis instance is not configured to use an ACL file. Set aclfile";
    Ok(context.config.dir.join(context.config.aclfile.as_ref().ok_or(CommandError::text(NO_FILE))?))
}

/// Replaces the stored changes, and applies the result to all connections. A replica accepts only a change
/// that it has already, so that a tool may send the same one to every node.
fn change(context: &mut SessionContext<'_>, change: impl FnOnce(&[u8]) -> Result<Vec<u8>>) -> Result {
    const ON_REPLICA: &str = "READONLY A replica gets its users from its primary: change them there.";
    let node = context.node;
    if node.replication.is_replica() {
        let stored = node.keyspace.globals.get(Global::Users);
        return if *change(&stored)? == *stored { Ok(()) } else { Err(CommandError::text(ON_REPLICA)) };
    }
    // A primary that hands over has told its replica where the log ends.
    if node.clients.paused().is_some() {
        return Err(CommandError::text("TRYAGAIN Users cannot be changed while writes are paused"));
    }
    context.change_global(Global::Users, change)?;
    enforce(context);
    Ok(())
}

fn enforce(context: &mut SessionContext<'_>) {
    if access::enforce(context.node, context.session) {
        context.close();
    }
}
