//! Key command lookup by name. See `server::command::table` for all commands.

use std::sync::LazyLock;

use super::KeysCommand;

/// The key command groups. Add new groups here.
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

/// Maximum name length in bytes.
const NAME_BYTES_MAX: usize = 24;

static TABLE: LazyLock<NameTable<&KeysCommand>> =
    LazyLock::new(|| NameTable::new(all().map(|command| (command.spec.name, command))));

/// Looks up a key command by name, ignoring case.
pub fn find(name: &[u8]) -> Option<&'static KeysCommand> {
    TABLE.find(name).copied()
}

/// Looks up the command for a logged request, including internal commands that appear only in the log.
pub fn find_logged(name: &[u8]) -> Option<&'static KeysCommand> {
    let only_logged = &super::stream::DELIVERED;
    find(name).or_else(|| name.eq_ignore_ascii_case(only_logged.spec.name.as_bytes()).then_some(only_logged))
}

/// All key commands.
pub fn all() -> impl Iterator<Item = &'static KeysCommand> {
    GROUPS.iter().copied().flatten()
}

/// A hash table keyed by name. It is at most a quarter full, so a lookup takes one hash, one probe and one
/// comparison.
pub struct NameTable<T> {
    rows: Vec<(&'static str, T)>,
    /// Each bucket stores a 1-based index into `rows`, or 0 if it is empty.
    buckets: Vec<u16>,
}

impl<T> NameTable<T> {
    /// Builds a table from rows with lowercase names.
    pub fn new(rows: impl Iterator<Item = (&'static str, T)>) -> NameTable<T> {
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
        NameTable { rows, buckets }
    }

    /// Looks up a row by name, ignoring case.
    #[inline]
    pub fn find(&self, name: &[u8]) -> Option<&T> {
        if name.len() > NAME_BYTES_MAX {
            return None;
        }
        let mut bucket = hash(name) & (self.buckets.len() - 1);
        loop {
            let index = usize::from(*self.buckets.get(bucket)?).checked_sub(1)?;
            let (known, row) = self.rows.get(index)?;
            if known.as_bytes().eq_ignore_ascii_case(name) {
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

/// Hashes a name with FNV-1a, which is fast for short strings. Ignores case.
#[inline]
fn hash(name: &[u8]) -> usize {
    let hash = name.iter().fold(0xcbf2_9ce4_8422_2325_u64, |hash, &byte| {
        (hash ^ u64::from(byte | 0x20)).wrapping_mul(0x0100_0000_01b3)
    });
    (hash ^ (hash >> 32)) as usize
}
