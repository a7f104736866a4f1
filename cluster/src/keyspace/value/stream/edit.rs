//! Reversible stream operations (see [`undo`](crate::keyspace::undo)).

use std::ops::Range;

use super::block::StreamBlock;
use super::{ConsumerGroup, Stream, StreamId, TrimStrategy};
use crate::keyspace::undo::Edit;

impl Edit<'_, Stream> {
    /// See [`Stream::append`].
    pub fn append<'f, F>(&mut self, id: StreamId, fields: F) -> bool
    where
        F: ExactSizeIterator<Item = (&'f [u8], &'f [u8])> + Clone,
    {
        self.save_blocks(last_block);
        self.value.append(id, fields)
    }

    /// See [`Stream::delete`].
    pub fn delete(&mut self, id: StreamId) -> bool {
        self.save_blocks(|stream| stream.block_index(id).map_or(0..0, |at| at..at + 1));
        self.value.delete(id)
    }

    /// See [`Stream::trim`].
    pub fn trim(&mut self, keep: TrimStrategy, approximate: bool, limit: u64) -> u64 {
        self.save_blocks(|stream| {
            let mut before = 0;
            let may_change = |block: &&StreamBlock| {
                let has_excess = match keep {
                    TrimStrategy::Last(count) => stream.len - before > count,
                    TrimStrategy::From(id) => block.base_id() < id,
                };
                before += block.len() as u64;
                has_excess && (limit == 0 || before <= limit)
            };
            0..stream.blocks.iter().take_while(may_change).count()
        });
        self.value.trim(keep, approximate, limit)
    }

    /// See [`Stream::set_metadata`].
    pub fn set_metadata(&mut self, last_id: StreamId, added: Option<u64>, max_deleted_id: Option<StreamId>) {
        self.save_blocks(last_block);
        self.value.set_metadata(last_id, added, max_deleted_id);
    }

    /// See [`Stream::add_group`].
    pub fn add_group(&mut self, name: &[u8], group: ConsumerGroup) -> bool {
        if !self.groups.contains_key(name) {
            self.save_group(name);
        }
        self.value.add_group(name, group)
    }

    /// See [`Stream::remove_group`].
    pub fn remove_group(&mut self, name: &[u8]) -> bool {
        self.save_group(name);
        self.value.remove_group(name)
    }

    /// See [`Stream::modify_group`]. `change` can modify only the group's position, the given consumer, and
    /// the pending entries with the given IDs.
    pub fn modify_group<T>(
        &mut self,
        name: &[u8],
        (consumer, ids): (Option<&[u8]>, impl IntoIterator<Item = StreamId>),
        change: impl FnOnce(&mut ConsumerGroup) -> T,
    ) -> Option<T> {
        self.save(|stream| {
            let saved = stream.groups.get(name).map(|group| {
                let times = |name| group.consumers().get(name).map(|old| (old.seen_ms, old.active_ms));
                let pending: Vec<_> =
                    ids.into_iter().map(|id| (id, group.pending().get(&id).cloned())).collect();
                (
                    (group.last_id, group.entries_read),
                    consumer.map(|name| (name.to_vec(), times(name))),
                    pending,
                )
            });
            let name = name.to_vec();
            let bytes = name.len() + saved.as_ref().map_or(0, |(_, _, pending)| size_of_val(&pending[..]));
            (bytes, move |stream: &mut Stream| {
                let Some((position, consumer, pending)) = saved else { return };
                stream.modify_group(&name, |group| {
                    (group.last_id, group.entries_read) = position;
                    match consumer {
                        Some((name, Some((seen, active)))) => _ = group.set_consumer(&name, seen, active),
                        Some((name, None)) => _ = group.remove_consumer(&name),
                        None => {}
                    }
                    for (id, old) in pending {
                        match old {
                            Some(old) => {
                                group.set_pending(id, &old.consumer, old.delivered_ms, old.deliveries)
                            }
                            None => group.acknowledge(id),
                        };
                    }
                });
            })
        });
        self.value.modify_group(name, change)
    }

    /// Saves a group that is about to be added or removed.
    fn save_group(&mut self, name: &[u8]) {
        self.save(|stream| {
            let (name, old) = (name.to_vec(), stream.groups.get(name).cloned());
            (
                old.as_ref().map_or(name.len(), |group| group.memory_bytes(&name)),
                move |stream: &mut Stream| {
                    stream.remove_group(&name);
                    if let Some(group) = old {
                        stream.add_group(&name, group);
                    }
                },
            )
        });
    }

    /// Saves the counters and the blocks that the next operation may modify, remove or add to.
    fn save_blocks(&mut self, affected: impl FnOnce(&Stream) -> Range<usize>) {
        self.save(|stream| {
            let affected = affected(stream);
            let (start, following) = (affected.start, stream.blocks.len() - affected.end);
            let saved: Vec<StreamBlock> = stream.blocks.range(affected).cloned().collect();
            let counters = (stream.len, stream.last_id, stream.max_deleted_id, stream.entries_added);
            (saved.iter().map(StreamBlock::memory_bytes).sum(), move |stream: &mut Stream| {
                (start..stream.blocks.len() - following).for_each(|_| stream.drop_block(start));
                for block in saved.into_iter().rev() {
                    stream.block_bytes += block.memory_bytes();
                    stream.blocks.insert(start, block);
                }
                (stream.len, stream.last_id, stream.max_deleted_id, stream.entries_added) = counters;
            })
        });
    }
}

fn last_block(stream: &Stream) -> Range<usize> {
    stream.blocks.len().saturating_sub(1)..stream.blocks.len()
}
