//! XACK and XPENDING, which operate on entries that have been delivered but not yet acknowledged.

use super::read::parse_range;
use super::{find_group, parse_id};
use crate::command::{Args, CommandError, KeyContext, Reply, Result, ensure};
use crate::keyspace::value::Stream;
use crate::keyspace::value::stream::{ConsumerGroup, PendingEntry, StreamId};

pub(super) fn xack(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let acknowledge = |group: &mut ConsumerGroup| -> Result<usize> {
        // Validate all IDs before acknowledging any entries.
        let ids = (3..args.len()).map(|at| parse_id(args, at, 0)).collect::<Result<Vec<_>, _>>()?;
        Ok(ids.into_iter().filter(|id| group.acknowledge(*id)).count())
    };
    let stream = context.find_mut::<Stream>(args.at(1))?;
    let ids = (3..args.len()).filter_map(|at| parse_id(args, at, 0).ok());
    let count = stream.and_then(|mut stream| stream.modify_group(args.at(2), (None, ids), acknowledge));
    let count = count.unwrap_or(Ok(0))?;
    if count > 0 {
        context.mark_group_changed(args.at(1));
    }
    reply.finish(count)
}

pub(super) fn xpending(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if args.len() == 3 {
        reply_summary(find_group(context, args.at(1), args.at(2), "")?.1, reply);
        return Ok(());
    }
    ensure!((6..=9).contains(&args.len()), CommandError::Syntax);
    let (idle_ms, at) = if args.is_keyword(3, "idle") { (args.int(4)?, 5) } else { (0, 3) };
    ensure!(args.len() >= at + 3, CommandError::Syntax);
    let most = usize::try_from(args.int(at + 2)?).unwrap_or(0);
    let (start, end) = parse_range(args.at(at), args.at(at + 1))?;
    let (now_ms, idle_ms) = (context.now_ms(), u64::try_from(idle_ms).unwrap_or(0));
    let (_, group) = find_group(context, args.at(1), args.at(2), "")?;
    let idle = |pending: &PendingEntry| now_ms.saturating_sub(pending.delivered_ms);
    let from_start: Box<dyn Iterator<Item = (&StreamId, &PendingEntry)>> = match args.get(at + 3) {
        None => Box::new(group.pending().range(start..)),
        Some(name) => {
            let consumer = group.consumers().get(name).into_iter();
            let ids = consumer.flat_map(|consumer| consumer.pending().range(start..));
            Box::new(ids.filter_map(|id| group.pending().get_key_value(id)))
        }
    };
    let found = from_start.take_while(|(id, _)| **id <= end).filter(|(_, pending)| idle(pending) >= idle_ms);
    let rows = found.map(|(id, pending)| (id, &*pending.consumer, idle(pending), pending.deliveries));
    reply.finish(Vec::from_iter(rows.take(most)))
}

/// Replies with the pending count, the lowest and highest IDs, and per-consumer counts.
fn reply_summary(group: &ConsumerGroup, reply: &mut Reply<'_>) {
    reply.array(4);
    reply.put(group.pending().len());
    reply.put(group.pending().keys().next());
    reply.put(group.pending().keys().next_back());
    if group.pending().is_empty() {
        return reply.null_array();
    }
    let busy = group.consumers().iter().filter(|(_, consumer)| !consumer.pending().is_empty());
    reply.put(Vec::from_iter(busy.map(|(name, consumer)| (&**name, consumer.pending().len().to_string()))));
}
