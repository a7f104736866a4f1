//! XADD and XTRIM.
//!
//! Nondeterministic inputs (`*`, `~` and the clock) are resolved before logging, so the log records the new
//! entry's actual ID and the length after trimming.

use super::{INVALID_ID, parse_id};
use crate::command::notify::KeyspaceEvent;
use crate::command::{Args, CommandError, KeyContext, Reply, Result, bail, ensure};
use crate::keyspace::undo::Edit;
use crate::keyspace::value::Stream;
use crate::keyspace::value::stream::id::parse_decimal;
use crate::keyspace::value::stream::{StreamId, TrimStrategy};
use shared::limits::{STREAM_BLOCK_ENTRIES_MAX, STREAM_ENTRY_BYTES_MAX};

/// Maximum number of entries removed by an approximate trim without LIMIT. As in Redis, this is 100 blocks'
/// worth.
const APPROXIMATE_LIMIT: u64 = 100 * STREAM_BLOCK_ENTRIES_MAX as u64;

/// Options for trimming a stream.
#[derive(Debug, Clone, Copy)]
struct Trim {
    keep: TrimStrategy,
    approximate: bool,
    /// Maximum number of entries to remove; 0 means no limit.
    limit: u64,
}

impl Trim {
    fn run(&self, stream: &mut Edit<'_, Stream>) -> u64 {
        stream.trim(self.keep, self.approximate, self.limit)
    }
}

/// XADD's ID argument.
#[derive(Debug, Clone, Copy)]
enum RequestedId {
    /// `*`: the entire ID is generated automatically.
    Next,
    /// `ms-*`: the sequence number is generated automatically.
    NextOf(u64),
    /// An explicit ID, written as `ms-seq` or `ms`.
    This(StreamId),
}

/// XADD and XTRIM options.
#[derive(Debug)]
struct Options {
    trim: Option<Trim>,
    only_there: bool,
    /// The requested entry ID, or `None` for XTRIM.
    id: Option<RequestedId>,
    /// Index of the first argument after the options and the ID.
    rest: usize,
}

impl Options {
    fn parse(args: Args<'_>, adds: bool) -> Result<Options> {
        let mut options = Options { trim: None, only_there: false, id: None, rest: args.len() };
        let mut limit = None;
        let mut at = 2;
        while at < args.len() {
            let more = args.len() - 1 - at;
            if adds && args.at(at) == b"*" {
                options.id = Some(RequestedId::Next);
            } else if more > 0 && (args.is_keyword(at, "maxlen") || args.is_keyword(at, "minid")) {
                if options.trim.is_some() {
                    bail!("ERR syntax error, MAXLEN and MINID options at the same time are not compatible");
                }
                let sign = if more > 1 { args.at(at + 1) } else { b"" };
                let signed = matches!(sign, b"~" | b"=");
                let keep = parse_threshold(args, at, at + 1 + usize::from(signed))?;
                options.trim = Some(Trim { keep, approximate: sign == b"~", limit: 0 });
                at += 1 + usize::from(signed);
            } else if more > 0 && args.is_keyword(at, "limit") {
                let text = CommandError::from_static("ERR The LIMIT argument must be >= 0.");
                limit = Some(u64::try_from(args.int(at + 1)?).map_err(|_| text)?);
                at += 1;
            } else if adds && args.is_keyword(at, "nomkstream") {
                options.only_there = true;
            } else if adds {
                options.id = Some(parse_requested_id(args.at(at))?);
            } else {
                return Err(CommandError::Syntax);
            }
            at += 1;
            if options.id.is_some() {
                options.rest = at;
                break;
            }
        }
        options.set_limit(limit, adds)?;
        Ok(options)
    }

    fn set_limit(&mut self, limit: Option<u64>, adds: bool) -> Result {
        let fault = match &mut self.trim {
            None if limit.is_some_and(|limit| limit > 0) => {
                "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy"
            }
            None if !adds => "ERR syntax error, XTRIM must be called with MAXLEN or MINID",
            Some(trim) if limit.is_some() && !trim.approximate => {
                "ERR syntax error, LIMIT cannot be used without the special ~ option"
            }
            Some(trim) if trim.approximate => {
                trim.limit = limit.unwrap_or(APPROXIMATE_LIMIT);
                return Ok(());
            }
            _ => return Ok(()),
        };
        Err(CommandError::from_static(fault))
    }
}

fn parse_threshold(args: Args<'_>, option: usize, at: usize) -> Result<TrimStrategy> {
    if args.is_keyword(option, "minid") {
        return parse_id(args, at, 0).map(TrimStrategy::From);
    }
    let count = u64::try_from(args.int(at)?);
    count
        .map(TrimStrategy::Last)
        .map_err(|_| CommandError::from_static("ERR The MAXLEN argument must be >= 0."))
}

fn parse_requested_id(text: &[u8]) -> Result<RequestedId> {
    let wanted = match text.strip_suffix(b"-*") {
        Some(ms) => parse_decimal(ms).map(RequestedId::NextOf),
        None => StreamId::parse(text, 0).map(RequestedId::This),
    };
    wanted.ok_or(INVALID_ID)
}

/// Result of XADD: the new entry's ID, the number of entries trimmed, and the new length.
struct AddResult {
    id: StreamId,
    trimmed: u64,
    len: u64,
}

impl Options {
    fn append(&self, stream: &mut Edit<'_, Stream>, args: Args<'_>, now_ms: u64) -> Result<AddResult> {
        let not_above = CommandError::from_static(
            "ERR The ID specified in XADD is equal or smaller than the target stream top item",
        );
        let last = stream.last_id();
        if last == StreamId::MAX {
            bail!("ERR The stream has exhausted the last possible ID, unable to add more items");
        }
        let id = match self.id {
            Some(RequestedId::This(id)) => Some(id),
            Some(RequestedId::NextOf(ms)) if ms == last.ms => {
                last.seq.checked_add(1).map(|seq| StreamId::new(ms, seq))
            }
            Some(RequestedId::NextOf(ms)) => Some(StreamId::new(ms, 0)),
            Some(RequestedId::Next) | None => stream.next_id(now_ms),
        };
        let id = id.filter(|id| *id > last).ok_or(not_above)?;
        let pairs = (self.rest..args.len()).step_by(2).map(|at| (args.at(at), args.at(at + 1)));
        stream.append(id, pairs);
        let trimmed = self.trim.map_or(0, |trim| trim.run(stream));
        Ok(AddResult { id, trimmed, len: stream.len() })
    }
}

pub(super) fn xadd(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let options = Options::parse(args, true)?;
    let argc = args.len() - options.rest;
    ensure!(argc >= 2 && argc.is_multiple_of(2), CommandError::Arity("xadd".to_owned()));
    if matches!(options.id, Some(RequestedId::This(StreamId::MIN))) {
        bail!("ERR The ID specified in XADD must be greater than 0-0");
    }
    if args.from(options.rest).map(<[u8]>::len).sum::<usize>() > STREAM_ENTRY_BYTES_MAX {
        bail!("ERR Elements are too large to be stored");
    }
    let (key, now_ms) = (args.at(1), context.now_ms());
    let added = match context.find_mut::<Stream>(key)? {
        Some(mut stream) => {
            let added = options.append(&mut stream, args, now_ms)?;
            context.mark_changed(key);
            added
        }
        None if options.only_there => {
            return reply.finish(Reply::NULL);
        }
        None => {
            let mut stream = Stream::default();
            let added = options.append(&mut Edit::detached(&mut stream), args, now_ms)?;
            context.set_collection(key, stream);
            added
        }
    };
    context.signal_ready(key);
    log_xadd(context, args, &options, &added);
    reply.finish(added.id)
}

/// Logs an XADD with the new entry's ID and the stream length after trimming. If the original request already
/// specifies both, it is logged unchanged.
fn log_xadd(context: &mut KeyContext<'_>, args: Args<'_>, options: &Options, added: &AddResult) {
    if options.trim.is_none() && matches!(options.id, Some(RequestedId::This(_))) {
        return;
    }
    if added.trimmed > 0 {
        context.add_event(args.at(1), KeyspaceEvent::TRIMMED);
    }
    let mut text = [0; StreamId::TEXT_BYTES_MAX];
    let len;
    let mut argv: Vec<&[u8]> = Vec::with_capacity(args.len() + 3);
    argv.extend([&b"XADD"[..], args.at(1)]);
    if added.trimmed > 0 {
        len = added.len.to_string();
        argv.extend([&b"MAXLEN"[..], b"=", len.as_bytes()]);
    }
    argv.push(added.id.format_into(&mut text));
    argv.extend(args.from(options.rest));
    context.log_effect(&argv);
}

pub(super) fn xtrim(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let options = Options::parse(args, false)?;
    let mut removed = 0;
    if let (Some(mut stream), Some(trim)) = (context.find_mut::<Stream>(args.at(1))?, options.trim) {
        removed = trim.run(&mut stream);
        let len = stream.len().to_string();
        if removed > 0 {
            context.mark_changed(args.at(1));
            context.log_effect(&[b"XTRIM", args.at(1), b"MAXLEN", b"=", len.as_bytes()]);
        }
    }
    reply.finish(removed)
}
