//! FUNCTION: function libraries. Their source code is stored as a shard-wide global value, so it is persisted
//! and replicated.

use std::collections::BTreeSet;

use rustidocs_lua::header;

use super::interpreters::{Libraries, Library, error, with_libraries};
use super::slow;
use crate::command::{Args, CommandError, Reply, Result, ensure};
use crate::keyspace::globals::Global;
use crate::rdb::libraries;
use crate::server::command::SessionContext;
use crate::server::command::subcommand::Subcommand;
use crate::{glob, rdb};

#[rustfmt::skip]
pub(super) const MEMBERS: &[Subcommand] = &[
    Subcommand { name: "delete", arity: 3, handler: delete, help: &["DELETE <library>", "    Remove a library."] },
    Subcommand { name: "dump", arity: 2, handler: dump, help: &["DUMP", "    Return a serialized payload of all libraries for RESTORE."] },
    Subcommand { name: "flush", arity: -2, handler: flush, help: &["FLUSH [ASYNC|SYNC]", "    Remove all libraries."] },
    Subcommand { name: "kill", arity: 2, handler: kill, help: &["KILL", "    Kill a slow function and roll back its writes."] },
    Subcommand { name: "list", arity: -2, handler: list, help: &["LIST [LIBRARYNAME <pattern>] [WITHCODE]", "    Describe libraries and their functions."] },
    Subcommand { name: "load", arity: -3, handler: load, help: &["LOAD [REPLACE] <code>", "    Add a library and return its name."] },
    Subcommand { name: "restore", arity: -3, handler: restore, help: &["RESTORE <payload> [FLUSH|APPEND|REPLACE]", "    Restore libraries from a DUMP payload."] },
    Subcommand { name: "stats", arity: 2, handler: stats, help: &["STATS", "    Show the slow function that is currently running, and the number of functions."] },
];

/// Determines what happens to existing libraries when new libraries are added.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Policy {
    /// Keep the existing libraries and reject duplicate names.
    Append,
    /// Replace existing libraries that have the same name.
    Replace,
    /// Remove all existing libraries.
    Flush,
}

/// Adds libraries atomically. `exists` is the error for a duplicate name.
fn add(
    context: &mut SessionContext<'_>,
    new: &[&[u8]],
    policy: Policy,
    exists: fn(&str) -> String,
) -> Result {
    ensure!(context.evict_if_needed(), CommandError::OutOfMemory);
    let mut names = BTreeSet::new();
    for source in new {
        if let Some(twice) = names.replace(header::library_name(source).map_err(error)?) {
            return Err(error(exists(&twice)));
        }
    }
    context.update_global(Global::Functions, |stored| {
        let mut kept = Vec::new();
        for source in libraries::split(stored).filter(|_| policy != Policy::Flush) {
            match header::library_name(source).ok().filter(|name| names.contains(name)) {
                Some(name) if policy == Policy::Append => return Err(error(exists(&name))),
                Some(_) => {}
                None => kept.push(source),
            }
        }
        let mut loaded = Libraries::load(libraries::join(&kept).into())?;
        new.iter().try_for_each(|source| loaded.add(source))?;
        kept.extend(new);
        Ok(libraries::join(&kept))
    })
}

fn load(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (last, source) = (args.len() - 1, args.at(args.len() - 1));
    if let Some(unknown) = (2..last).find(|index| !args.is_keyword(*index, "replace")) {
        return Err(error(format!("Unknown option given: {}", String::from_utf8_lossy(args.at(unknown)))));
    }
    let policy = if last > 2 { Policy::Replace } else { Policy::Append };
    add(context, &[source], policy, |name| format!("Library '{name}' already exists"))?;
    reply.finish(header::library_name(source).map_err(error)?.as_bytes())
}

fn restore(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let policy = match args.len() {
        5.. => return Err(CommandError::subcommand_syntax("function", args.at(1))),
        3 => Policy::Append,
        _ if args.is_keyword(3, "append") => Policy::Append,
        _ if args.is_keyword(3, "replace") => Policy::Replace,
        _ if args.is_keyword(3, "flush") => Policy::Flush,
        _ => {
            return Err(error(
                "Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.".into(),
            ));
        }
    };
    let sources = libraries::restore(args.at(2)).map_err(|why| match why {
        rdb::Error::Envelope => error("DUMP payload version or checksum are wrong".into()),
        _ => error("given type is not a function".into()),
    })?;
    let sources: Vec<_> = sources.iter().map(Vec::as_slice).collect();
    add(context, &sources, policy, |name| format!("Library {name} already exists"))
        .map(|()| reply.put(Reply::OK))
}

fn dump(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(libraries::dump(&context.node.keyspace.globals.get(Global::Functions)))
}

fn delete(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    context.update_global(Global::Functions, |stored| {
        let (gone, kept): (Vec<_>, Vec<_>) =
            libraries::split(stored).partition(|source| libraries::name(source) == Some(args.at(2)));
        if gone.is_empty() { Err(error("Library not found".into())) } else { Ok(libraries::join(&kept)) }
    })?;
    reply.finish(Reply::OK)
}

fn flush(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    ensure!(args.len() <= 3, CommandError::subcommand_syntax("function", args.at(1)));
    if args.len() == 3 && !args.is_keyword(2, "sync") && !args.is_keyword(2, "async") {
        return Err(error("FUNCTION FLUSH only supports SYNC|ASYNC option".into()));
    }
    context.update_global(Global::Functions, |_| Ok(Vec::new())).map(|()| reply.put(Reply::OK))
}

fn kill(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    slow::kill(context.node, true).map(|()| reply.put(Reply::OK))
}

fn list(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (mut with_code, mut pattern, mut argv) = (false, None, args.from(2));
    while let Some(word) = argv.next() {
        if !with_code && word.eq_ignore_ascii_case(b"withcode") {
            with_code = true;
        } else if pattern.is_none() && word.eq_ignore_ascii_case(b"libraryname") {
            pattern = Some(argv.next().ok_or_else(|| error("library name argument was not given".into()))?);
        } else {
            return Err(error(format!("Unknown argument {}", String::from_utf8_lossy(word))));
        }
    }
    let pattern = pattern.unwrap_or(b"*");
    with_libraries(context.node, |libraries| {
        libraries.failure.clone().map_or(Ok(()), Err)?;
        let is_asked = |library: &&Library| glob::matches_ignoring_case(pattern, library.name.as_bytes());
        reply.array(libraries.loaded.iter().filter(is_asked).count());
        libraries.loaded.iter().filter(is_asked).for_each(|library| describe(library, with_code, reply));
        Ok(())
    })
}

fn describe(library: &Library, with_code: bool, reply: &mut Reply<'_>) {
    reply.map(3 + usize::from(with_code));
    reply.field("library_name").bulk(library.name.as_bytes());
    reply.field("engine").bulk(b"LUA");
    reply.field("functions").array(library.functions.len());
    for function in &library.functions {
        reply.map(3);
        reply.field("name").bulk(function.name.as_bytes());
        reply.field("description").put(function.description.as_ref().map(String::as_bytes));
        reply.field("flags").set(function.flags.names().count());
        function.flags.names().for_each(|name| reply.simple(name));
    }
    if with_code {
        reply.field("library_code").bulk(&library.source);
    }
}

fn stats(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.map(2);
    reply.bulk(b"running_script");
    let slow = context.node.scripts.oldest_slow_script();
    match slow.as_ref().and_then(|script| Some((script, script.call.as_ref()?))) {
        Some((script, call)) => {
            reply.map(3);
            reply.field("name").bulk(script.name.as_bytes());
            reply.field("command").bulks(call);
            reply.field("duration_ms").put(script.began.elapsed().as_millis() as usize);
        }
        None => reply.null(),
    }
    reply.field("engines").map(1);
    reply.field("LUA").map(2);
    with_libraries(context.node, |libraries| {
        reply.field("libraries_count").put(libraries.loaded.len());
        let functions = libraries.loaded.iter().map(|library| library.functions.len()).sum::<usize>();
        reply.field("functions_count").put(functions);
        Ok(())
    })
}
