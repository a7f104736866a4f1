//! TAGDIGESTS, which lets a client find out which groups of keys have changed without reading them.

use std::collections::BTreeMap;

use shared::slot::{Slot, hash_tag};

use crate::command::{Args, CommandError, Reply, Result, ensure};
use crate::glob;
use crate::keyspace::digest::digest;
use crate::server::command::SessionContext;

/// A reply ends with the slot in which this many keys have been visited.
const PAGE_KEYS: usize = 1_024;

/// `TAGDIGESTS slot pattern`: returns the next slot (0 at the end), and a list of hash tags, each followed by
/// a digest of all its keys that match. The digest is 0 unless this node serves the whole slot.
pub(super) fn tagdigests(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (node, mut digests, mut visited) = (context.node, Vec::new(), 0);
    let first = u16::try_from(args.int(1)?).ok().and_then(Slot::new);
    let mut next = Some(first.ok_or(CommandError::from_static("ERR Invalid or out of range slot"))?);
    ensure!(!node.log.is_damaged(), "DAMAGED Some slots need repair");
    while let Some(slot) = next.filter(|_| visited < PAGE_KEYS) {
        let (partition, mut sums) = (node.keyspace.lock(slot.partition()), BTreeMap::<_, u64>::new());
        for entry in partition.table(slot).iter().filter(|entry| entry.is_alive(context.clock.now_ms)) {
            let name = context.session.database.name_of(entry.key());
            if let Some(name) = name.filter(|name| glob::matches(args.at(2), name)) {
                let sum = sums.entry(hash_tag(name)).or_default();
                *sum = sum.wrapping_add(digest(entry));
            }
        }
        let is_whole = node.view.serves_slot(slot);
        digests
            .extend(sums.into_iter().map(|(tag, sum)| (tag.to_vec(), if is_whole { sum >> 1 } else { 0 })));
        (visited, next) = (visited + partition.table(slot).len(), Slot::new(slot.number() + 1));
    }
    reply.array(2);
    reply.put(next.map_or(0, Slot::index));
    reply.array(2 * digests.len());
    for (tag, digest) in digests {
        reply.bulk(&tag);
        reply.int(digest as i64);
    }
    Ok(())
}
