//! The commands and categories that rules can name.

/// All categories, in the order of `ACL CAT`.
#[rustfmt::skip]
pub const CATEGORIES: &[&str] = &[
    "keyspace", "read", "write", "set", "sortedset", "list", "hash", "string", "bitmap", "hyperloglog", "geo",
    "stream", "pubsub", "admin", "fast", "slow", "blocking", "dangerous", "connection", "transaction", "scripting",
];

/// All commands and subcommands (`config|get`), sorted by name. Each has its categories, with the `@`. A
/// command is known by its index here.
pub struct Catalog(pub Vec<(&'static str, &'static [&'static str])>);

impl Catalog {
    /// Returns the index of a command or subcommand. The name is in lower case.
    pub fn find(&self, name: &[u8]) -> Option<usize> {
        self.0.binary_search_by(|(known, _)| known.as_bytes().cmp(name)).ok()
    }

    /// Returns the indices of the subcommands of a command.
    pub fn members(&self, name: &[u8]) -> std::ops::Range<usize> {
        let prefix = [name, b"|"].concat();
        let first = self.0.partition_point(|(known, _)| known.as_bytes() < &prefix[..]);
        first..first + self.0[first..].partition_point(|(known, _)| known.as_bytes().starts_with(&prefix))
    }

    /// Returns the indices of all that a name in lower case stands for: the commands of an `@category`, or a
    /// command and its subcommands.
    pub(super) fn named(&self, name: &[u8]) -> Option<Vec<usize>> {
        let Some(category) = name.strip_prefix(b"@") else {
            return Some(std::iter::once(self.find(name)?).chain(self.members(name)).collect());
        };
        let is_in = |index: &usize| self.0[*index].1.iter().any(|known| known.as_bytes() == name);
        let is_known = CATEGORIES.iter().any(|known| known.as_bytes() == category);
        is_known.then(|| (0..self.0.len()).filter(is_in).collect())
    }
}
