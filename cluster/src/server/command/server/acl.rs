//! ACL subcommands for inspecting users and denied requests. Subcommands that modify users are in `users`.

use rustidocs_runtime::rng;

use super::users;
use crate::acl::catalog::CATEGORIES;
use crate::acl::log::DenialReason;
use crate::acl::selector::Selector;
use crate::acl::user::hex;
use crate::command::{Args, CommandError, Reply, Result, bail};
use crate::server::access::{self, requirements};
use crate::server::command::subcommand::Subcommand;
use crate::server::command::{SessionContext, metadata, table};

/// Default and maximum GENPASS password length, in bits.
const PASSWORD_BITS: i64 = 256;
const PASSWORD_BITS_MAX: i64 = 4096;

/// Default number of entries returned by LOG.
const LOG_ENTRIES: i64 = 10;

#[rustfmt::skip]
pub(super) const MEMBERS: &[Subcommand] = &[
    Subcommand { name: "cat", arity: -2, handler: cat, help: &["CAT [<category>]", "    List all command categories, or the commands in a category."] },
    Subcommand { name: "deluser", arity: -3, handler: users::deluser, help: &["DELUSER <username> [<username> ...]", "    Delete users and close their connections."] },
    Subcommand { name: "dryrun", arity: -4, handler: dryrun, help: &["DRYRUN <username> <command> [<arg> ...]", "    Check whether a user can run a command, without running it."] },
    Subcommand { name: "genpass", arity: -2, handler: genpass, help: &["GENPASS [<bits>]", "    Return a random password (256 bits by default)."] },
    Subcommand { name: "getuser", arity: 3, handler: getuser, help: &["GETUSER <username>", "    Return a user's ACL rules."] },
    Subcommand { name: "list", arity: 2, handler: list, help: &["LIST", "    Return all users in ACL file format."] },
    Subcommand { name: "load", arity: 2, handler: users::load, help: &["LOAD", "    Replace all users with those in the ACL file."] },
    Subcommand { name: "log", arity: -2, handler: log, help: &["LOG [<count> | RESET]", "    Return or clear recent access denials."] },
    Subcommand { name: "save", arity: 2, handler: users::save, help: &["SAVE", "    Write all users to the ACL file."] },
    Subcommand { name: "setuser", arity: -3, handler: users::setuser, help: &["SETUSER <username> [<rule> ...]", "    Create or modify a user."] },
    Subcommand { name: "users", arity: 2, handler: names, help: &["USERS", "    Return the names of all users."] },
    Subcommand { name: "whoami", arity: 2, handler: whoami, help: &["WHOAMI", "    Return the current connection's username."] },
];

fn whoami(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(&*context.session.client.user.lock())
}

fn names(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let users = context.node.users.all(&context.node.keyspace.globals);
    reply.bulks(users.keys());
    Ok(())
}

fn list(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let users = context.node.users.all(&context.node.keyspace.globals);
    reply.bulks(users.values().map(|user| user.to_acl_line()));
    Ok(())
}

fn getuser(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let user = access::user(context.node, args.at(2));
    let Some((user, [root, others @ ..])) = user.as_ref().map(|user| (user, user.selectors())) else {
        return reply.finish(Reply::NULL);
    };
    write_selector(root, 3, reply, |reply| {
        reply.field("flags").set(1 + usize::from(user.passwords().is_none()));
        reply.bulk(if user.is_enabled() { b"on" } else { b"off" });
        if user.passwords().is_none() {
            reply.bulk(b"nopass");
        }
        let passwords = user.passwords().unwrap_or_default();
        reply.field("passwords").bulks(passwords);
    });
    reply.field("selectors").array(others.len());
    others.iter().for_each(|other| write_selector(other, 0, reply, |_| {}));
    Ok(())
}

/// Writes a selector's rules as a map, where `more` is the number of additional fields. `first` writes the
/// fields that precede the rules.
fn write_selector(
    selector: &Selector,
    more: usize,
    reply: &mut Reply<'_>,
    first: impl FnOnce(&mut Reply<'_>),
) {
    let mut fields = vec![
        ("commands", selector.command_rules()),
        ("keys", selector.key_rules()),
        ("channels", selector.channel_rules()),
    ];
    fields.extend(selector.database_rule().map(|rule| ("databases", vec![rule])));
    reply.map(more + fields.len());
    first(reply);
    for (name, rules) in fields {
        reply.field(name).bulk(&rules.join(&b' '));
    }
}

fn cat(_: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let names: Vec<&str> = match args.get(2) {
        None => CATEGORIES.to_vec(),
        Some(_) if args.len() > 3 => return Err(CommandError::subcommand_syntax("acl", args.at(1))),
        Some(category) if CATEGORIES.iter().any(|known| args.is_keyword(2, known)) => metadata::all()
            .iter()
            .filter(|facts| facts.is_in_category(category))
            .map(|facts| facts.name)
            .collect(),
        Some(category) => bail!("ERR Unknown category '{}'", quoted(category)),
    };
    reply.bulks(names);
    Ok(())
}

fn genpass(_: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let bits = match args.len() {
        2 => PASSWORD_BITS,
        3 => args.int(2)?,
        _ => return Err(CommandError::subcommand_syntax("acl", args.at(1))),
    };
    if !(1..=PASSWORD_BITS_MAX).contains(&bits) {
        bail!(
            "ERR ACL GENPASS argument must be the number of bits for the output password, a positive number up to {PASSWORD_BITS_MAX}"
        );
    }
    let mut bytes = vec![0; (bits as usize).div_ceil(8)];
    rng::fill_secret(&mut bytes)
        .map_err(|error| CommandError::owned(format!("ERR cannot generate random bytes: {error}")))?;
    reply.finish(&hex(&bytes)[..(bits as usize).div_ceil(4)])
}

fn dryrun(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let missing = |kind, at| CommandError::owned(format!("ERR {kind} '{}' not found", quoted(args.at(at))));
    let user = access::user(context.node, args.at(2)).ok_or_else(|| missing("User", 2))?;
    let (found, request) =
        (table::find(args.at(3)).ok_or_else(|| missing("Command", 3))?, args.subrequest(3));
    let facts = &metadata::all()
        [requirements::command_index(found, &request).ok_or_else(|| missing("Command", 3))?];
    if request.len() > 1 && metadata::subcommands(facts.name).next().is_some() {
        return Err(missing("Command", 3));
    }
    let argc = request.len() as i64;
    if !found.spec.accepts_arity(request.len())
        || argc < facts.arity.abs()
        || facts.arity > 0 && argc > facts.arity
    {
        return Err(CommandError::Arity(facts.name.to_owned()));
    }
    match requirements::check(&user, found, &request, context.session.database) {
        Ok(()) => reply.put(Reply::OK),
        Err(denial) => {
            let verb = if denial.denied == DenialReason::Command { "run" } else { "access" };
            let (object, kind) = (quoted(&denial.object), denial.denied.name());
            let name = quoted(user.name());
            reply.bulk(format!("User {name} has no permissions to {verb} the '{object}' {kind}").as_bytes());
        }
    }
    Ok(())
}

fn log(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let count = match args.len() {
        2 => LOG_ENTRIES,
        3 if args.is_keyword(2, "reset") => {
            context.node.users.log.clear();
            return reply.finish(Reply::OK);
        }
        3 => args.int(2)?,
        _ => return Err(CommandError::subcommand_syntax("acl", args.at(1))),
    };
    let entries = context.node.users.log.newest(usize::try_from(count).unwrap_or(0));
    reply.array(entries.len());
    for entry in entries {
        let refusal = &entry.refusal;
        reply.map(10);
        reply.field("count").int(entry.count as i64);
        reply.field("reason").bulk(refusal.denied.name().as_bytes());
        reply.field("context").bulk(refusal.context.as_bytes());
        reply.field("object").bulk(&refusal.object);
        reply.field("username").bulk(&refusal.user);
        let age_ms = context.clock.now_ms.saturating_sub(entry.last_ms);
        reply.field("age-seconds").put(age_ms as f64 / 1_000.0);
        reply.field("client-info").bulk(entry.client.as_bytes());
        reply.field("entry-id").put(entry.id);
        reply.field("timestamp-created").put(entry.first_ms);
        reply.field("timestamp-last-updated").put(entry.last_ms);
    }
    Ok(())
}

fn quoted(name: &[u8]) -> String {
    String::from_utf8_lossy(name).into_owned()
}
