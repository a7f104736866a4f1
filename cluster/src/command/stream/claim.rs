//! XCLAIM and XAUTOCLAIM, which transfer ownership of pending entries to a consumer.

use super::delivery::Delivery;
use super::read::parse_range;
use super::{find_group, parse_id, reply_entries};
use crate::command::collection::parse_positive;
use crate::command::{Args, CommandError, KeyContext, Reply, Result, bail, ensure};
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
            let name = String::from_utf8_lossy(args.at(at)).to_ascii_uppercase();
            let invalid = |_| CommandError::owned(format!("ERR Invalid {name} option argument for XCLAIM"));
            let number = || args.int(at + 1).map(|number| u64::try_from(number).ok()).map_err(invalid);
            // An out-of-range timestamp is not an error, because the client's clock may be skewed. During log
            // replay, there is no current time to compare against.
            let is_past = |ms: &u64| *ms <= now_ms || now_ms == 0;
            let ago = |ms| now_ms.checked_sub(ms);
            match (name.as_str(), at + 1 < args.len()) {
                ("FORCE", _) => options.forces = true,
                ("JUSTID", _) => options.only_ids = true,
                ("IDLE", true) => options.delivered_ms = number()?.and_then(ago).unwrap_or(now_ms),
                ("TIME", true) => options.delivered_ms = number()?.filter(is_past).unwrap_or(now_ms),
                ("RETRYCOUNT", true) => options.deliveries = number()?,
                ("LASTID", true) => options.last_id = parse_id(args, at + 1, 0)?,
                _ => bail!("ERR Unrecognized XCLAIM option '{}'", String::from_utf8_lossy(args.at(at))),
            }
            at += if name == "FORCE" || name == "JUSTID" { 1 } else { 2 };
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
    const BAD_COUNT: &str = "ERR COUNT must be > 0";
    args.for_each_option(6, |name, values| {
        match name {
            b"count" => most = parse_positive(args, values.index()?, BAD_COUNT)?,
            b"justid" => only_ids = true,
            _ => return Err(CommandError::Syntax),
        }
        ensure!(most as i64 <= AUTOCLAIM_ENTRIES_MAX, "{BAD_COUNT}");
        Ok(())
    })?;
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
