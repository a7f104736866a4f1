//! A condition on a document's keys, under which a transaction runs.

use rustidocs_runtime::client::Command;
use shared::resp::Value;

/// Keys to watch, and the replies that reads of them must return.
#[derive(Debug, Default)]
pub struct Guard {
    /// The keys to watch.
    pub keys: Vec<String>,
    /// Each read, with the expected reply.
    pub expected: Vec<(Command, Value)>,
    /// A read of a stream entry that must still exist.
    pub entry_lookup: Option<Command>,
}

impl Guard {
    /// Returns the reads whose replies [`Guard::holds`] checks.
    pub fn reads(&self) -> impl Iterator<Item = Command> {
        self.expected.iter().map(|(read, _)| read).chain(&self.entry_lookup).cloned()
    }

    /// Returns true if the condition is met.
    pub fn holds(&self, replies: &[Value]) -> bool {
        let Some((values, lookup)) = replies.split_at_checked(self.expected.len()) else { return false };
        let has_entry = |reply: &Value| reply.elements().is_some_and(|entries| !entries.is_empty());
        values.iter().eq(self.expected.iter().map(|(_, value)| value)) && lookup.iter().all(has_entry)
    }
}
