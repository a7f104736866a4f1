//! Session settings that affect replies. Each owner connection serves a single mode.

use shared::resp::Protocol;

use crate::config::Consistency;
use crate::keyspace::database::Database;

/// Session settings that affect replies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SessionMode {
    /// The reply protocol.
    pub protocol: Protocol,
    /// CLIENT CONSISTENCY.
    pub consistency: Consistency,
    /// CLIENT NO-TOUCH.
    pub no_touch: bool,
    /// SELECT.
    pub database: Database,
}

impl SessionMode {
    /// A unique number for each mode.
    pub(super) fn code(self) -> usize {
        let consistency = match self.consistency {
            Consistency::One => 0,
            Consistency::Quorum => 1,
            Consistency::All => 2,
        };
        let resp3 = usize::from(self.protocol == Protocol::Resp3);
        self.database.number() << 4 | consistency << 2 | resp3 << 1 | usize::from(self.no_touch)
    }
}
