//! ACL. There is only the default user, with the password `requirepass`.

use crate::command::{Args, CommandError, Reply};
use crate::server::command::connection::auth::USER;
use crate::server::command::subcommand::{self, Subcommand};
use crate::server::command::table;
use crate::server::command::{SessionContext, facts};

type Result<T = ()> = std::result::Result<T, CommandError>;

#[rustfmt::skip]
const MEMBERS: &[Subcommand] = &[
    Subcommand { name: "whoami", arity: 2, handler: whoami, help: &["WHOAMI", "    Return the current connection username."] },
    Subcommand { name: "users", arity: 2, handler: users, help: &["USERS", "    List all the registered usernames."] },
    Subcommand { name: "list", arity: 2, handler: list, help: &["LIST", "    Show users details in config file format."] },
    Subcommand { name: "cat", arity: -2, handler: cat, help: &["CAT [<category>]", "    List all commands that belong to <category>, or all command categories."] },
];

/// `ACL subcommand …`
///
/// # Errors
///
/// The subcommand is unknown, has the wrong number of arguments, or fails itself.
pub fn acl(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    subcommand::run("acl", MEMBERS, context, args, reply)
}

fn whoami(_: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.bulk(USER);
    Ok(())
}

fn users(_: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.array(1);
    reply.bulk(USER);
    Ok(())
}

fn list(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    // The reply never contains the password, not even as a hash.
    let password = if context.config.requirepass.is_empty() { "nopass " } else { "" };
    reply.array(1);
    reply.bulk(format!("user default on {password}~* &* +@all").as_bytes());
    Ok(())
}

fn cat(_: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let all = table::all().filter_map(|spec| facts::of(spec.name));
    let all = all.flat_map(|facts| std::iter::once(facts).chain(facts::members(facts.name)));
    let mut names: Vec<&str> = match args.get(2) {
        None => all.flat_map(|facts| facts.categories.iter().map(|name| &name[1..])).collect(),
        Some(category) => all.filter(|facts| facts.is_in(category)).map(|facts| facts.name).collect(),
    };
    names.sort_unstable();
    names.dedup();
    if names.is_empty() {
        let category = String::from_utf8_lossy(args.at(2));
        return Err(CommandError::owned(format!("ERR Unknown category '{category}'")));
    }
    reply.array(names.len());
    names.iter().for_each(|name| reply.bulk(name.as_bytes()));
    Ok(())
}
