//! Commands on keys by name. `server::command::table` has all commands.

use std::sync::LazyLock;

use super::KeysCommand;

/// The groups of commands on keys. A new group is one more line here.
static GROUPS: &[&[KeysCommand]] = &[
    super::string::COMMANDS,
    super::keys::COMMANDS,
    super::hash::COMMANDS,
    super::list::COMMANDS,
    super::set::COMMANDS,
    super::sorted_set::COMMANDS,
    super::geo::COMMANDS,
    super::stream::COMMANDS,
    super::hyperloglog::COMMANDS,
];

/// Longest name, bytes. A request's name is copied into a buffer of this size, in lower case.
const NAME_BYTES_MAX: usize = 24;

static TABLE: LazyLock<Table<&KeysCommand>> =
    LazyLock::new(|| Table::new(all().map(|command| (command.spec.name, command))));

/// The command on keys with this name. Upper and lower case are equal.
pub fn find(name: &[u8]) -> Option<&'static KeysCommand> {
    TABLE.find(name).copied()
}

/// The command that runs a request of the log. Some of these exist only there.
pub fn find_logged(name: &[u8]) -> Option<&'static KeysCommand> {
    let only_logged = &super::stream::DELIVERED;
    find(name).or_else(|| name.eq_ignore_ascii_case(only_logged.spec.name.as_bytes()).then_some(only_logged))
}

/// All commands on keys.
pub fn all() -> impl Iterator<Item = &'static KeysCommand> {
    GROUPS.iter().copied().flatten()
}

/// A hash table over names. At most a quarter of its buckets is used, so a look-up is one hash, one probe and
/// one comparison.
pub struct Table<T> {
    rows: Vec<(&'static str, T)>,
    /// Index into `rows` plus one; 0 is empty.
    buckets: Vec<u16>,
}

impl<T> Table<T> {
    /// A table of these rows. Names are in lower case.
    pub fn new(rows: impl Iterator<Item = (&'static str, T)>) -> Table<T> {
        let rows: Vec<_> = rows.collect();
        let mut buckets = vec![0; (rows.len() * 4).next_power_of_two()];
        for (index, (name, _)) in rows.iter().enumerate() {
            debug_assert!(name.len() <= NAME_BYTES_MAX, "{name}");
            let mut bucket = hash(name.as_bytes()) & (buckets.len() - 1);
            while buckets[bucket] != 0 {
                bucket = (bucket + 1) & (buckets.len() - 1);
            }
            buckets[bucket] = index as u16 + 1;
        }
        Table { rows, buckets }
    }

    /// The row with this name. Upper and lower case are equal.
    #[inline]
    pub fn find(&self, name: &[u8]) -> Option<&T> {
        let mut lower = [0; NAME_BYTES_MAX];
        let lower = lower.get_mut(..name.len())?;
        for (low, byte) in lower.iter_mut().zip(name) {
            *low = byte.to_ascii_lowercase();
        }
        let mut bucket = hash(lower) & (self.buckets.len() - 1);
        loop {
            let index = usize::from(*self.buckets.get(bucket)?).checked_sub(1)?;
            let (name, row) = self.rows.get(index)?;
            if name.as_bytes() == lower {
                return Some(row);
            }
            bucket = (bucket + 1) & (self.buckets.len() - 1);
        }
    }

    /// All rows, in order.
    pub fn rows(&self) -> impl ExactSizeIterator<Item = &T> {
        self.rows.iter().map(|(_, row)| row)
    }
}

/// Hashes a name with FNV-1a, which is fast for short texts.
#[inline]
fn hash(name: &[u8]) -> usize {
    let hash = name.iter().fold(0xcbf2_9ce4_8422_2325_u64, |hash, &byte| {
        (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3)
    });
    (hash ^ (hash >> 32)) as usize
}
