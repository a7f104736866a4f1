//! XCLAIM and XAUTOCLAIM, which transfer ownership of pending entries to a consumer.

use super::delivery::Delivery;
use super::read::parse_range;
use super::{find_group, parse_id, reply_entries};
use crate::command::{Args, CommandError, KeyContext, Reply, Result, bail};
use crate::keyspace::value::Stream;
use crate::keyspace::value::stream::StreamId;

/// Default COUNT for XAUTOCLAIM.
const AUTOCLAIM_ENTRIES: usize = 100;

/// Number of pending entries that XAUTOCLAIM scans for each entry requested.
const ATTEMPTS_PER_ENTRY: usize = 10;

/// Maximum COUNT for XAUTOCLAIM, as in Redis.
const AUTOCLAIM_ENTRIES_MAX: i64 = i64::MAX / 16;

/// XCLAIM options.
#[derive(Default)]
struct Options {
    /// FORCE: claim stream entries even if they are not pending.
    forces: bool,
    /// JUSTID: omit fields from the reply and do not increment the delivery count.
    only_ids: bool,
    /// IDLE or TIME: the delivery time in Unix milliseconds.
    delivered_ms: u64,
    /// RETRYCOUNT: the new delivery count.
    deliveries: Option<u64>,
    /// LASTID: advance the group to at least this ID.
    last_id: StreamId,
}

impl Options {
    fn parse(args: Args<'_>, mut at: usize, now_ms: u64) -> Result<Options> {
        let mut options = Options { delivered_ms: now_ms, ..Options::default() };
        while at < args.len() {
            let takes = |name: &str| args.is_keyword(at, name) && at + 1 < args.len();
            let number = |name: &str| {
                let invalid =
                    |_| CommandError::owned(format!("ERR Invalid {name} option argument for XCLAIM"));
                args.int(at + 1).map(|number| u64::try_from(number).ok()).map_err(invalid)
            };
            // An out-of-range timestamp is not an error, because the client's clock may be skewed.
            if args.is_keyword(at, "force") {
                options.forces = true;
            } else if args.is_keyword(at, "justid") {
                options.only_ids = true;
            } else if takes("idle") {
                options.delivered_ms =
                    number("IDLE")?.and_then(|ms| now_ms.checked_sub(ms)).unwrap_or(now_ms);
                at += 1;
            } else if takes("time") {
                // During log replay, there is no current time to compare against.
                let time = number("TIME")?.filter(|ms| *ms <= now_ms || now_ms == 0);
                options.delivered_ms = time.unwrap_or(now_ms);
                at += 1;
            } else if takes("retrycount") {
                options.deliveries = number("RETRYCOUNT")?;
                at += 1;
            } else if takes("lastid") {
                options.last_id = parse_id(args, at + 1, 0)?;
                at += 1;
            } else {
                let word = String::from_utf8_lossy(args.at(at));
                bail!("ERR Unrecognized XCLAIM option '{word}'");
            }
            at += 1;
        }
        Ok(options)
    }
}

/// Parses the minimum idle time in milliseconds.
fn parse_min_idle_ms(args: Args<'_>, command: &str) -> Result<u64> {
    let invalid = |_| CommandError::owned(format!("ERR Invalid min-idle-time argument for {command}"));
    Ok(u64::try_from(args.int(4).map_err(invalid)?).unwrap_or(0))
}

pub(super) fn xclaim(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let now_ms = context.now_ms();
    let (stream, group) = find_group(context, args.at(1), args.at(2), "")?;
    let idle_ms = parse_min_idle_ms(args, "XCLAIM")?;
    let ids: Vec<StreamId> = args.from(5).map_while(|word| StreamId::parse(word, 0)).collect();
    let options = Options::parse(args, 5 + ids.len(), now_ms)?;
    let seen_ms = now_ms.max(options.delivered_ms);
    let mut delivery = Delivery::new([args.at(1), args.at(2), args.at(3)], group, seen_ms);
    delivery.last_id = group.last_id.max(options.last_id);
    delivery.delivered_ms = options.delivered_ms;
    let mut claimed = Vec::new();
    for id in ids {
        let pending = group.pending().get(&id).map(|pending| (pending.delivered_ms, pending.deliveries));
        if stream.entry(id).is_none() {
            delivery.lost.extend(pending.map(|_| id));
            continue;
        }
        // A request may list an entry twice.
        let again = delivery.pending.get(&id).map(|deliveries| (options.delivered_ms, *deliveries));
        let before = match again.or(pending) {
            Some((delivered_ms, deliveries)) if now_ms.saturating_sub(delivered_ms) >= idle_ms => deliveries,
            None if options.forces => 1,
            _ => continue,
        };
        let deliveries = options.deliveries.unwrap_or(before.saturating_add(u64::from(!options.only_ids)));
        delivery.pending.insert(id, deliveries);
        delivery.active_ms = Some(seen_ms);
        claimed.push(id);
    }
    reply_claimed(stream, &claimed, options.only_ids, reply);
    delivery.commit(context)
}

pub(super) fn xautoclaim(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let idle_ms = parse_min_idle_ms(args, "XAUTOCLAIM")?;
    let (start, _) = parse_range(args.at(5), b"+")?;
    let (most, only_ids) = parse_autoclaim_options(args)?;
    let now_ms = context.now_ms();
    let (stream, group) = find_group(context, args.at(1), args.at(2), "")?;
    let mut delivery = Delivery::new([args.at(1), args.at(2), args.at(3)], group, now_ms);
    let mut rest = group.pending().range(start..);
    for (id, pending) in rest.by_ref().take(most.saturating_mul(ATTEMPTS_PER_ENTRY)) {
        if stream.entry(*id).is_none() {
            delivery.lost.push(*id);
        } else if now_ms.saturating_sub(pending.delivered_ms) >= idle_ms {
            delivery.pending.insert(*id, pending.deliveries.saturating_add(u64::from(!only_ids)));
            delivery.active_ms = Some(now_ms);
        }
        if delivery.lost.len() + delivery.pending.len() == most {
            break;
        }
    }
    reply.array(3);
    reply.put(rest.next().map_or(StreamId::MIN, |(id, _)| *id));
    reply_claimed(stream, &delivery.pending.keys().copied().collect::<Vec<_>>(), only_ids, reply);
    reply_claimed(stream, &delivery.lost, true, reply);
    delivery.commit(context)
}

/// Parses `[COUNT count] [JUSTID]`.
fn parse_autoclaim_options(args: Args<'_>) -> Result<(usize, bool)> {
    let (mut most, mut only_ids) = (AUTOCLAIM_ENTRIES, false);
    let mut at = 6;
    while at < args.len() {
        if args.is_keyword(at, "count") && at + 1 < args.len() {
            at += 1;
            let count = args.int(at).ok().filter(|count| (1..=AUTOCLAIM_ENTRIES_MAX).contains(count));
            let count = count.and_then(|count| usize::try_from(count).ok());
            most = count.ok_or(CommandError::from_static("ERR COUNT must be > 0"))?;
        } else if args.is_keyword(at, "justid") {
            only_ids = true;
        } else {
            return Err(CommandError::Syntax);
        }
        at += 1;
    }
    Ok((most, only_ids))
}

fn reply_claimed(stream: &Stream, ids: &[StreamId], only_ids: bool, reply: &mut Reply<'_>) {
    if only_ids {
        reply.array(ids.len());
        ids.iter().for_each(|id| reply.put(*id));
    } else {
        reply_entries(ids.iter().filter_map(|id| stream.entry(*id)), reply);
    }
}
