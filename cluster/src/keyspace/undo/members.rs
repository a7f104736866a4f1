//! Reversible operations on large hashes, sets and sorted sets. Small ones are copied instead.
//!
//! A rollback also restores the order of the members, because scans in progress depend on it (see
//! [`dense`](crate::keyspace::value::dense)).

use std::ops::Range;

use super::Edit;
use crate::keyspace::value::sorted_set::InsertOutcome;
use crate::keyspace::value::{Collection, Hash, Set, SortedSet};

/// A collection whose members are stored in a dense table.
trait Members: Collection + 'static {
    /// The data associated with a member.
    type Data: Send + Sync + 'static;

    /// Returns a member's position in the table.
    fn position(&self, name: &[u8]) -> Option<usize>;

    /// Copies the name and data of the member at a position.
    fn copy_at(&self, position: usize) -> Option<(Vec<u8>, Self::Data)>;

    /// Updates a member, or appends it to the table.
    fn put(&mut self, name: &[u8], data: &Self::Data);

    /// Removes a member. The last member takes its position.
    fn delete(&mut self, name: &[u8]);

    /// Returns the heap usage of `data` in bytes.
    fn heap_bytes(_data: &Self::Data) -> usize {
        0
    }
}

/// Saves the state of a member that is about to be added, changed or removed.
#[inline]
fn save_member<C: Members>(edit: &mut Edit<'_, C>, name: &[u8]) {
    edit.save(|members| {
        let (name, old) = match members.position(name).and_then(|at| Some((at, members.copy_at(at)?))) {
            Some((at, (name, data))) => (name, Some((at, data))),
            None => (name.to_vec(), None),
        };
        let bytes = name.len() + old.as_ref().map_or(0, |(_, data)| C::heap_bytes(data));
        (bytes, move |members: &mut C| {
            let Some((at, data)) = old else { return members.delete(&name) };
            members.put(&name, &data);
            // If the member was removed, it is now last, and the previous last member has its position.
            if let Some((other, data)) = members.copy_at(at).filter(|(other, _)| *other != name) {
                members.delete(&other);
                members.put(&other, &data);
            }
        })
    });
}

impl Members for Hash {
    /// The value and its expiry.
    type Data = (Vec<u8>, u64);

    fn position(&self, name: &[u8]) -> Option<usize> {
        self.table_position(name)
    }

    fn copy_at(&self, position: usize) -> Option<(Vec<u8>, Self::Data)> {
        self.at(position).map(|(name, value)| (name.to_vec(), (value.to_vec(), self.expiry(name))))
    }

    fn put(&mut self, name: &[u8], (value, expiry): &Self::Data) {
        self.set(name, value);
        self.set_expiry(name, *expiry);
    }

    fn delete(&mut self, name: &[u8]) {
        self.remove(name);
    }

    fn heap_bytes((value, _): &Self::Data) -> usize {
        value.len()
    }
}

impl Edit<'_, Hash> {
    /// See [`Hash::set`].
    pub(super) fn set(&mut self, name: &[u8], value: &[u8]) -> bool {
        save_member(self, name);
        self.value.set(name, value)
    }

    /// See [`Hash::set_expiry`].
    pub(super) fn set_expiry(&mut self, name: &[u8], deadline: u64) -> bool {
        save_member(self, name);
        self.value.set_expiry(name, deadline)
    }

    /// See [`Hash::remove`].
    pub(super) fn remove(&mut self, name: &[u8]) -> bool {
        save_member(self, name);
        self.value.remove(name)
    }
}

impl Members for Set {
    type Data = ();

    fn position(&self, name: &[u8]) -> Option<usize> {
        self.table_position(name)
    }

    fn copy_at(&self, position: usize) -> Option<(Vec<u8>, ())> {
        self.at(position).map(|member| (member.to_vec(), ()))
    }

    fn put(&mut self, name: &[u8], (): &()) {
        self.add(name);
    }

    fn delete(&mut self, name: &[u8]) {
        self.remove(name);
    }
}

impl Edit<'_, Set> {
    /// See [`Set::add`].
    pub fn add(&mut self, member: &[u8]) -> bool {
        save_member(self, member);
        self.value.add(member)
    }

    /// See [`Set::remove`].
    pub fn remove(&mut self, member: &[u8]) -> bool {
        save_member(self, member);
        self.value.remove(member)
    }
}

impl Members for SortedSet {
    /// The score.
    type Data = f64;

    fn position(&self, name: &[u8]) -> Option<usize> {
        self.table_position(name)
    }

    fn copy_at(&self, position: usize) -> Option<(Vec<u8>, f64)> {
        self.table_entry(position).map(|entry| (entry.member.to_vec(), entry.score))
    }

    fn put(&mut self, name: &[u8], score: &f64) {
        self.insert(name, *score);
    }

    fn delete(&mut self, name: &[u8]) {
        self.remove(name);
    }
}

impl Edit<'_, SortedSet> {
    /// See [`SortedSet::insert`].
    pub fn insert(&mut self, member: &[u8], score: f64) -> InsertOutcome {
        save_member(self, member);
        self.value.insert(member, score)
    }

    /// See [`SortedSet::remove`].
    pub fn remove(&mut self, member: &[u8]) -> Option<f64> {
        save_member(self, member);
        self.value.remove(member)
    }

    /// See [`SortedSet::remove_ranks`].
    pub fn remove_ranks(&mut self, ranks: Range<usize>) -> usize {
        if !self.is_recording() {
            return self.value.remove_ranks(ranks);
        }
        let members: Vec<_> = self.range_by_rank(ranks).map(|entry| entry.member.to_vec()).collect();
        members.iter().filter_map(|member| self.remove(member)).count()
    }
}
