//! Commands with subcommands, such as `CLUSTER INFO` and `PUBSUB CHANNELS`.

use super::{SessionContext, SessionHandler};
use crate::command::{Args, CommandError, Reply, Result};

/// A subcommand.
pub struct Subcommand {
    /// Lowercase name.
    pub name: &'static str,
    /// Number of arguments, including the command and subcommand names. A negative value indicates a minimum.
    pub arity: i16,
    /// The handler.
    pub handler: SessionHandler,
    /// HELP lines: the arguments and a description.
    pub help: &'static [&'static str],
}

impl Subcommand {
    /// Creates a subcommand that is not listed by HELP.
    pub const fn new(name: &'static str, arity: i16, handler: SessionHandler) -> Subcommand {
        Subcommand { name, arity, handler, help: &[] }
    }

    /// Sets the lines that HELP shows for this subcommand.
    pub const fn with_help(self, help: &'static [&'static str]) -> Subcommand {
        Subcommand { help, ..self }
    }
}

/// Runs the subcommand given by argument 1.
///
/// # Errors
/// Fails if the subcommand is unknown, the number of arguments is wrong, or the subcommand itself returns an
/// error.
pub fn run(
    family: &str,
    members: &[Subcommand],
    context: &mut SessionContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
) -> Result {
    if args.is_keyword(1, "help") {
        if args.len() != 2 {
            return Err(CommandError::Arity(format!("{family}|help")));
        }
        help(family, members, reply);
        return Ok(());
    }
    let Some(member) = members.iter().find(|member| args.is_keyword(1, member.name)) else {
        return Err(CommandError::unknown_subcommand(family, args.at(1)));
    };
    let words = usize::from(member.arity.unsigned_abs());
    if args.len() < words || (member.arity >= 0 && args.len() > words) {
        return Err(CommandError::Arity(format!("{family}|{}", member.name)));
    }
    (member.handler)(context, args, reply)
}

fn help(family: &str, members: &[Subcommand], reply: &mut Reply<'_>) {
    let head =
        format!("{} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:", family.to_ascii_uppercase());
    reply.array(3 + members.iter().map(|member| member.help.len()).sum::<usize>());
    reply.simple(&head);
    members.iter().flat_map(|member| member.help).for_each(|line| reply.simple(line));
    reply.simple("HELP");
    reply.simple("    Prints this help.");
}
