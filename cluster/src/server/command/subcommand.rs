//! Commands with subcommands, such as `CLUSTER INFO` and `PUBSUB CHANNELS`.

use super::{SessionContext, SessionHandler};
use crate::command::{Args, CommandError, Reply, Result, ensure};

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
    context: &mut SessionContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    family: &str,
    members: &[Subcommand],
) -> Result {
    if args.is_keyword(1, "help") {
        ensure!(args.len() == 2, CommandError::Arity(format!("{family}|help")));
        let head =
            format!("{} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:", family.to_uppercase());
        let lines = members.iter().flat_map(|member| member.help).copied();
        return reply.help(&Vec::from_iter(
            [&*head].into_iter().chain(lines).chain(["HELP", "    Prints this help."]),
        ));
    }
    let Some(member) = members.iter().find(|member| args.is_keyword(1, member.name)) else {
        return Err(CommandError::unknown_subcommand(family, args.at(1)));
    };
    let argc = usize::from(member.arity.unsigned_abs());
    if args.len() < argc || (member.arity >= 0 && args.len() > argc) {
        return Err(CommandError::Arity(format!("{family}|{}", member.name)));
    }
    (member.handler)(context, args, reply)
}
