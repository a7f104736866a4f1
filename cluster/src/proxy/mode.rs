//! Session settings that affect replies. Each connection to a slot owner uses a single [`SessionMode`].

use shared::resp::{Protocol, write};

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
    /// Appends the requests that put a connection into this mode, and returns their number. `current` is
    /// `None` for a new connection.
    pub(super) fn write_requests(self, current: Option<SessionMode>, out: &mut Vec<u8>) -> usize {
        let mut count = 0;
        let mut add = |argv: &[&str]| {
            write::request(out, argv);
            count += 1;
        };

        if self.protocol != current.map_or(Protocol::Resp2, |mode| mode.protocol) {
            add(&["HELLO", if self.protocol == Protocol::Resp3 { "3" } else { "2" }]);
        }
        // The level of a new connection is unknown, since it depends on the remote node's configuration.
        if current.is_none_or(|mode| mode.consistency != self.consistency) {
            add(&["CLIENT", "CONSISTENCY", self.consistency.name()]);
        }
        if self.no_touch != current.is_some_and(|mode| mode.no_touch) {
            add(&["CLIENT", "NO-TOUCH", if self.no_touch { "ON" } else { "OFF" }]);
        }
        if self.database != current.map_or(Database::FIRST, |mode| mode.database) {
            add(&["SELECT", &self.database.number().to_string()]);
        }
        count
    }

    /// Returns a number that uniquely identifies this mode.
    pub(super) fn code(self) -> usize {
        let consistency = self.consistency as usize;
        let resp3 = usize::from(self.protocol == Protocol::Resp3);
        self.database.number() << 4 | consistency << 2 | resp3 << 1 | usize::from(self.no_touch)
    }
}
