//! The commands and categories that rules can refer to.

/// All categories, in `ACL CAT` order.
#[rustfmt::skip]
pub const CATEGORIES: &[&str] = &[
    "keyspace", "read", "write", "set", "sortedset", "list", "hash", "string", "bitmap", "hyperloglog", "geo",
    "stream", "pubsub", "admin", "fast", "slow", "blocking", "dangerous", "connection", "transaction", "scripting",
];

/// All commands and subcommands (`config|get`), sorted by name, with their `@`-prefixed categories. A command
/// is identified by its index.
pub struct Catalog(pub Vec<(&'static str, &'static [&'static str])>);

impl Catalog {
    /// Returns the index of a command or subcommand. `name` must be lowercase.
    pub fn find(&self, name: &[u8]) -> Option<usize> {
        self.0.binary_search_by(|(known, _)| known.as_bytes().cmp(name)).ok()
    }

    /// Returns the indices of a command's subcommands.
    pub fn subcommands(&self, name: &[u8]) -> std::ops::Range<usize> {
        let prefix = [name, b"|"].concat();
        let first = self.0.partition_point(|(known, _)| known.as_bytes() < &prefix[..]);
        first..first + self.0[first..].partition_point(|(known, _)| known.as_bytes().starts_with(&prefix))
    }

    /// Resolves a lowercase name to indices: the commands in an `@category`, or a command and its
    /// subcommands.
    pub(super) fn resolve(&self, name: &[u8]) -> Option<Vec<usize>> {
        let Some(category) = name.strip_prefix(b"@") else {
            return Some(std::iter::once(self.find(name)?).chain(self.subcommands(name)).collect());
        };
        let is_in = |index: &usize| self.0[*index].1.iter().any(|known| known.as_bytes() == name);
        let is_known = CATEGORIES.iter().any(|known| known.as_bytes() == category);
        is_known.then(|| (0..self.0.len()).filter(is_in).collect())
    }
}
