//! Session settings that affect replies. Each connection to a slot owner uses a single [`SessionMode`].

use shared::resp::Protocol;

use crate::config::Consistency;
use crate::keyspace::database::Database;

/// Session settings that affect replies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SessionMode {
    /// The reply protocol.
    pub protocol: Protocol,
    /// The level set by CLIENT CONSISTENCY.
    pub consistency: Consistency,
    /// True if CLIENT NO-TOUCH is enabled.
    pub no_touch: bool,
    /// The database chosen with SELECT.
    pub database: Database,
}

impl SessionMode {
    /// Returns a number that uniquely identifies this mode.
    pub(super) fn code(self) -> usize {
        let consistency = self.consistency as usize;
        let resp3 = usize::from(self.protocol == Protocol::Resp3);
        self.database.number() << 4 | consistency << 2 | resp3 << 1 | usize::from(self.no_touch)
    }
}
