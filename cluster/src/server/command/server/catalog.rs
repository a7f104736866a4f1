//! COMMAND: command metadata for clients.

use crate::command::reply::ReplyValue;
use crate::command::{Args, CommandError, CommandSpec, KeySpec, Reply, Result, bail, ensure};
use crate::glob;
use crate::server::command::SessionContext;
use crate::server::command::metadata::{self, Argument, CommandMetadata, KeyMetadata, access};
use crate::server::command::subcommand::{self, Subcommand};
use crate::server::command::table;

#[rustfmt::skip]
const MEMBERS: &[Subcommand] = &[
    Subcommand { name: "count", arity: 2, handler: count, help: &["COUNT", "    Return the total number of commands in this Redis server."] },
    Subcommand { name: "info", arity: -2, handler: info, help: &["INFO [<command-name> ...]", "    Return details about multiple Redis commands."] },
    Subcommand { name: "docs", arity: -2, handler: docs, help: &["DOCS [<command-name> ...]", "    Return documentation details about multiple Redis commands."] },
    Subcommand { name: "list", arity: -2, handler: list, help: &["LIST [FILTERBY (MODULE|ACLCAT|PATTERN) <arg>]", "    Return a list of all commands in this Redis server."] },
    Subcommand { name: "getkeys", arity: -3, handler: getkeys, help: &["GETKEYS <full-command>", "    Return the keys from a full Redis command."] },
    Subcommand { name: "getkeysandflags", arity: -3, handler: getkeysandflags, help: &["GETKEYSANDFLAGS <full-command>", "    Return the keys and the access flags from a full Redis command."] },
];

/// `COMMAND [subcommand …]`
///
/// # Errors
///
/// Fails if the subcommand is unknown, has the wrong number of arguments, or returns an error.
pub fn command(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if args.len() == 1 {
        return info(context, args, reply);
    }
    subcommand::run(context, args, reply, "command", MEMBERS)
}

/// Writes one command: name, arity, flags, first key, last key, step, ACL categories, tips, key
/// specifications, subcommands.
fn write_command(spec: &CommandSpec, reply: &mut Reply<'_>) {
    let Some(facts) = metadata::lookup(spec.name) else { return reply.null() };
    let members: Vec<_> = metadata::subcommands(spec.name).collect();
    // For a command with subcommands, the key positions are reported per subcommand.
    write_fields(facts, if members.is_empty() { spec.keys.positions() } else { (0, 0, 0) }, reply);
    if members.is_empty() {
        return reply.set(0);
    }
    reply.array(members.len());
    members.into_iter().for_each(|member| write_subcommand(member, reply));
}

/// Writes a subcommand in the same format as a command.
fn write_subcommand(facts: &CommandMetadata, reply: &mut Reply<'_>) {
    write_fields(facts, facts.positions(), reply);
    reply.set(0);
}

/// Writes all fields except for the subcommands.
fn write_fields(facts: &CommandMetadata, (first, last, step): (i64, i64, i64), reply: &mut Reply<'_>) {
    reply.array(10);
    reply.bulk(facts.name.as_bytes());
    reply.int(facts.arity);
    reply.put(Names(&facts.flags));
    [first, last, step].into_iter().for_each(|place| reply.int(place));
    reply.put(Names(&facts.categories));
    reply.set(facts.tips.len());
    facts.tips.iter().for_each(|tip| reply.bulk(tip.as_bytes()));
    reply.set(facts.keys.len());
    facts.keys.iter().for_each(|keys| write_key_spec(keys, reply));
}

/// A set of simple strings.
struct Names<'n>(&'n [&'n str]);

impl ReplyValue for Names<'_> {
    fn write_to(&self, reply: &mut Reply<'_>) {
        reply.set(self.0.len());
        self.0.iter().for_each(|name| reply.simple(name));
    }
}

/// Writes key positions in the Redis 7.0+ format.
fn write_key_spec(keys: &KeyMetadata, reply: &mut Reply<'_>) {
    reply.map(3);
    reply.field("flags").put(Names(&keys.flags));
    for (name, parts) in [("begin_search", &keys.begin), ("find_keys", &keys.find)] {
        let (kind, values) = parts.split_first().unwrap_or((&"unknown", &[]));
        let fields: &[&str] = match *kind {
            "index" => &["index"],
            "keyword" => &["keyword", "startfrom"],
            "range" => &["lastkey", "keystep", "limit"],
            "keynum" => &["keynumidx", "firstkey", "keystep"],
            _ => &[],
        };
        reply.field(name).map(2);
        reply.field("type").bulk(kind.as_bytes());
        reply.field("spec").map(fields.len());
        for (field, value) in fields.iter().zip(values) {
            reply.bulk(field.as_bytes());
            match value.parse() {
                Ok(number) => reply.int(number),
                Err(_) => reply.bulk(value.as_bytes()),
            }
        }
    }
}

fn count(_: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(table::all().len())
}

/// Looks up a command or subcommand, ignoring case.
fn find_metadata(name: &[u8]) -> Option<&'static CommandMetadata> {
    std::str::from_utf8(name).ok().and_then(|name| metadata::lookup(&name.to_ascii_lowercase()))
}

fn info(_: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if args.len() <= 2 {
        reply.array(table::all().len());
        table::all().for_each(|spec| write_command(spec, reply));
        return Ok(());
    }
    reply.array(args.len() - 2);
    for name in args.from(2) {
        match (table::find(name), find_metadata(name)) {
            (Some(found), _) => write_command(found.spec, reply),
            (None, Some(member)) => write_subcommand(member, reply),
            (None, None) => reply.null(),
        }
    }
    Ok(())
}

fn docs(_: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let shown: Vec<_> = if args.len() == 2 {
        table::all().filter_map(|spec| metadata::lookup(spec.name)).collect()
    } else {
        args.from(2).filter_map(find_metadata).collect()
    };
    reply.finish(Docs(shown))
}

/// Writes a command's name and documentation.
fn write_docs(facts: &CommandMetadata, reply: &mut Reply<'_>) {
    let container = facts.name.split('|').next().unwrap_or_default();
    let Some(spec) = table::find(container.as_bytes()).map(|found| found.spec) else { return };
    let summary = if facts.summary.is_empty() { spec.summary } else { facts.summary };
    let members: Vec<_> = metadata::subcommands(facts.name).collect();
    reply.bulk(facts.name.as_bytes());
    write_present(
        reply,
        &[
            ("summary", true, &summary),
            ("since", true, &facts.since),
            ("group", true, &spec.group.name()),
            ("doc_flags", !facts.doc_flags.is_empty(), &Names(&facts.doc_flags)),
            ("deprecated_since", facts.deprecated_since.is_some(), &facts.deprecated_since),
            ("arguments", !facts.arguments.is_empty(), &facts.arguments),
            ("subcommands", !members.is_empty(), &Docs(members)),
        ],
    );
}

/// Writes a map of the fields that are marked as present.
fn write_present(reply: &mut Reply<'_>, fields: &[(&str, bool, &dyn ReplyValue)]) {
    let fields = fields.iter().filter(|(_, is_present, _)| *is_present);
    reply.map(fields.clone().count());
    fields.for_each(|(name, _, value)| reply.field(name).put(value));
}

/// A map from command names to their documentation.
struct Docs(Vec<&'static CommandMetadata>);

impl ReplyValue for Docs {
    fn write_to(&self, reply: &mut Reply<'_>) {
        reply.map(self.0.len());
        self.0.iter().for_each(|facts| write_docs(facts, reply));
    }
}

impl ReplyValue for Argument {
    fn write_to(&self, reply: &mut Reply<'_>) {
        write_present(
            reply,
            &[
                ("name", true, &self.name),
                ("type", true, &self.kind),
                ("key_spec_index", self.key.is_some(), &self.key),
                ("token", self.token.is_some(), &self.token),
                ("since", self.since.is_some(), &self.since),
                ("deprecated_since", self.deprecated_since.is_some(), &self.deprecated_since),
                ("flags", !self.flags.is_empty(), &Names(&self.flags)),
                ("arguments", !self.parts.is_empty(), &self.parts),
            ],
        );
    }
}

fn list(_: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let commands = table::all().filter_map(|spec| metadata::lookup(spec.name));
    let mut shown: Vec<_> =
        commands.flat_map(|facts| std::iter::once(facts).chain(metadata::subcommands(facts.name))).collect();
    match args.len() {
        2 => {}
        5 if args.is_keyword(2, "filterby") => {
            let wanted = args.at(4);
            match &args.at(3).to_ascii_lowercase()[..] {
                b"pattern" => {
                    shown.retain(|facts| glob::matches_ignoring_case(wanted, facts.name.as_bytes()))
                }
                b"aclcat" => shown.retain(|facts| facts.is_in_category(wanted)),
                b"module" => shown.clear(),
                _ => return Err(CommandError::Syntax),
            }
        }
        _ => return Err(CommandError::Syntax),
    }
    reply.bulks(shown.iter().map(|facts| facts.name));
    Ok(())
}

fn getkeys(_: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (inner, keys) = (args.subrequest(2), key_positions(&args.subrequest(2))?);
    reply.bulks(keys.iter().map(|index| inner.at(*index)));
    Ok(())
}

fn getkeysandflags(_: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (inner, keys) = (args.subrequest(2), key_positions(&args.subrequest(2))?);
    // A container command's keys are determined by its subcommand.
    let member = [inner.at(0), b"|", inner.at(1)].concat();
    let facts = find_metadata(&member).or_else(|| find_metadata(inner.at(0)));
    reply.array(keys.len());
    for index in keys {
        let flags = facts.map(|facts| access::key_flags(facts, &inner, index)).unwrap_or_default();
        reply.put((inner.at(index), Names(&flags)));
    }
    Ok(())
}

/// Returns a request's key positions.
fn key_positions(request: &Args<'_>) -> Result<Vec<usize>> {
    let found =
        table::find(request.at(0)).ok_or(CommandError::from_static("ERR Invalid command specified"))?;
    ensure!(!matches!(found.spec.keys, KeySpec::None), "ERR The command has no key arguments");
    ensure!(found.spec.accepts_arity(request.len()), "ERR Invalid number of arguments specified for command");
    let mut keys = Vec::new();
    found.spec.keys.for_each_key(request, &mut |index| keys.push(index));
    if keys.is_empty()
        && metadata::lookup(found.spec.name).is_some_and(|it| it.flags.contains(&"no_mandatory_keys"))
    {
        return Ok(keys);
    }
    if keys.is_empty() || !found.spec.keys.has_all_keys(request) {
        bail!("ERR Invalid arguments specified for command");
    }
    Ok(keys)
}
