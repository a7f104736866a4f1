//! The reply to `INFO`: lines of the form `name:value`.

use super::address::Address;
use shared::resp::Value;

/// The text of an `INFO` reply.
#[derive(Debug, Clone, Copy)]
pub struct Info<'a>(&'a str);

impl<'a> Info<'a> {
    /// Returns `None` if the reply is not a string, for example an error.
    pub fn from_reply(reply: &'a Value) -> Option<Info<'a>> {
        reply.as_str().map(Info)
    }

    /// The value of a field.
    pub fn field(self, name: &str) -> Option<&'a str> {
        self.0.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))
    }

    /// The `maxmemory-policy` from the `memory` section, if the policy allows eviction.
    pub(crate) fn eviction_policy(self) -> Option<&'a str> {
        self.field("maxmemory_policy").filter(|policy| *policy != "noeviction")
    }

    /// Returns the address of the replica's primary, as listed in the `replication` section.
    pub(crate) fn primary(self) -> Option<Address> {
        Some(Address::new(self.field("master_host")?, self.field("master_port")?.parse().ok()?))
    }
}
