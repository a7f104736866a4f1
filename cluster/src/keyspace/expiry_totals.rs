//! Per-database sums of expiry times, from which INFO computes `avg_ttl`.

use std::collections::BTreeMap;

use super::Keyspace;
use super::database::Database;
use super::entry::NEVER;

/// The expiry times of a partition's keys.
#[derive(Clone, Default)]
pub(super) struct ExpiryTotals {
    /// Database 0, which is stored separately to avoid a lookup.
    first: Total,
    others: BTreeMap<Database, Total>,
}

#[derive(Clone, Copy, Default)]
struct Total {
    keys: i64,
    /// The sum of the keys' expiry times, in Unix milliseconds.
    sum_ms: i128,
}

impl ExpiryTotals {
    /// Records a change to a key's expiry time. [`NEVER`] also stands for a key that does not exist.
    #[inline]
    pub(super) fn replace(&mut self, key: &[u8], old: u64, new: u64) {
        if old == new {
            return;
        }
        let (database, _) = Database::split(key);
        let total = if database == Database::FIRST {
            &mut self.first
        } else {
            self.others.entry(database).or_default()
        };
        if old != NEVER {
            total.keys -= 1;
            total.sum_ms -= i128::from(old);
        }
        if new != NEVER {
            total.keys += 1;
            total.sum_ms += i128::from(new);
        }
    }
}

impl Keyspace {
    /// Returns the average time to live in milliseconds for each database that has keys with an expiry.
    ///
    /// The caller may be a transaction that holds locks, so a locked partition contributes the totals that
    /// an earlier call found.
    pub fn average_ttls_ms(&self, now_ms: u64) -> BTreeMap<Database, u64> {
        let mut sums = BTreeMap::<Database, Total>::new();
        for cell in self.cells.iter().filter(|cell| cell.stats.volatile_key_count() > 0) {
            let mut totals = cell.last_expiry_totals.lock();
            if let Some(partition) = cell.lock.try_lock() {
                totals.clone_from(&partition.expiry_totals);
            }
            for (database, total) in totals.others.iter().chain([(&Database::FIRST, &totals.first)]) {
                let sum = sums.entry(*database).or_default();
                sum.keys += total.keys;
                sum.sum_ms += total.sum_ms;
            }
        }

        let averages = sums.into_iter().filter_map(|(database, total)| {
            let expiry_ms = u64::try_from(total.sum_ms.checked_div(total.keys.into())?).ok()?;
            Some((database, expiry_ms.saturating_sub(now_ms)))
        });
        averages.collect()
    }
}
