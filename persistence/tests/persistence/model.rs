//! A simple reference model of the keyspace, in which each slot holds a list of its mutations. Appending is
//! not idempotent, so the list reveals any mutation that was duplicated, dropped or reordered.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use persistence::{
    AppendOutcome, Config, Error, Fsync, RecoveryReport, Replay, RewritePolicy, SlotDump, Store,
};
use shared::limits::RANGES;
use shared::slot::Slot;

use crate::test_dir::TestDir;

/// Contents of each slot. Empty slots are absent.
pub(crate) type KeyspaceState = BTreeMap<Slot, Vec<u64>>;

/// A model keyspace. One lock per range stands in for the partition locks.
#[derive(Default)]
pub(crate) struct Keyspace {
    ranges: [Mutex<KeyspaceState>; RANGES],
}

impl Keyspace {
    /// Adds a number to a slot's list, in memory and in the store, under one lock.
    pub(crate) fn add(&self, store: &Store, slot: Slot, number: u64) -> Result<AppendOutcome, Error> {
        let mut range = self.ranges[slot.range()].lock();
        let appended = store.append(slot, |bytes| bytes.extend_from_slice(&number.to_le_bytes()))?;
        range.entry(slot).or_default().push(number);
        Ok(appended)
    }

    /// Adds a number to the lists of several slots as one write. No other thread may use the keyspace.
    pub(crate) fn add_to_all(&self, store: &Store, slots: &[u16], number: u64) {
        let (slots, bytes) = (slots.iter().copied().map(slot), number.to_le_bytes());
        store.append_atomic(slots.clone().map(|slot| (slot, &bytes[..]))).unwrap();
        slots.for_each(|slot| self.effect(slot, &bytes).unwrap());
    }

    /// Dumps a slot for [`Store::rewrite`]. The slot's whole list is written as a single entry.
    pub(crate) fn dump(&self, slot: Slot, dump: SlotDump<'_>) {
        let range = self.ranges[slot.range()].lock();
        let mut entries = dump.begin();
        if let Some(list) = range.get(&slot) {
            entries
                .push(|bytes| list.iter().for_each(|number| bytes.extend_from_slice(&number.to_le_bytes())));
        }
    }

    pub(crate) fn state(&self) -> KeyspaceState {
        self.ranges.iter().flat_map(|range| range.lock().clone()).collect()
    }
}

impl Replay for Keyspace {
    fn base_entry(&self, slot: Slot, entry: &[u8]) -> Result<(), String> {
        let list = numbers(entry)?;
        match self.ranges[slot.range()].lock().insert(slot, list) {
            None => Ok(()),
            Some(_) => Err("the slot was restored before".into()),
        }
    }

    fn effect(&self, slot: Slot, effect: &[u8]) -> Result<(), String> {
        let added = numbers(effect)?;
        self.ranges[slot.range()].lock().entry(slot).or_default().extend(added);
        Ok(())
    }
}

fn numbers(bytes: &[u8]) -> Result<Vec<u64>, String> {
    let (numbers, rest) = bytes.as_chunks::<8>();
    if rest.is_empty() {
        Ok(numbers.iter().map(|number| u64::from_le_bytes(*number)).collect())
    } else {
        Err("not a list of numbers".into())
    }
}

/// A configuration that syncs only when a caller waits and never triggers a rewrite.
pub(crate) fn on_demand_config(folder: &TestDir) -> Config {
    Config {
        fsync: Fsync::No,
        rewriting: RewritePolicy { percentage: 0, min_bytes: 0 },
        ..Config::new(folder.path())
    }
}

/// Opens a store and replays it into a new keyspace.
pub(crate) fn open(config: &Config) -> Result<(Store, Keyspace, RecoveryReport), Error> {
    let keyspace = Keyspace::default();
    let (store, report) = Store::open(config, &keyspace)?;
    Ok((store, keyspace, report))
}

/// The slot with this number.
pub(crate) fn slot(number: u16) -> Slot {
    Slot::new(number).unwrap()
}

/// Runs a future to completion on this thread.
pub(crate) fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(future)
}
