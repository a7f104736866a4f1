//! Keyspace event classes and channels: the `notify-keyspace-events` flags.

use std::fmt::{self, Write};

/// An event class.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Class {
    /// Generic key commands.
    Generic = 1,
    /// Strings.
    String = 1 << 1,
    /// Lists.
    List = 1 << 2,
    /// Sets.
    Set = 1 << 3,
    /// Hashes.
    Hash = 1 << 4,
    /// Sorted sets.
    SortedSet = 1 << 5,
    /// Expired keys.
    Expired = 1 << 6,
    /// Evicted keys.
    Evicted = 1 << 7,
    /// Streams.
    Stream = 1 << 8,
    /// Module key types, which this server does not support.
    Module = 1 << 9,
    /// New keys.
    New = 1 << 10,
    /// Key misses.
    Missed = 1 << 11,
}

const BY_KEY: u16 = 1 << 12;
const BY_EVENT: u16 = 1 << 13;

/// All classes covered by the `A` flag.
const ALL: u16 = Class::New as u16 - 1;

/// Flag characters, in the order redis-server returns them.
const LETTERS: [(char, u16); 14] = [
    ('g', Class::Generic as u16),
    ('$', Class::String as u16),
    ('l', Class::List as u16),
    ('s', Class::Set as u16),
    ('h', Class::Hash as u16),
    ('z', Class::SortedSet as u16),
    ('x', Class::Expired as u16),
    ('e', Class::Evicted as u16),
    ('t', Class::Stream as u16),
    ('d', Class::Module as u16),
    ('n', Class::New as u16),
    ('K', BY_KEY),
    ('E', BY_EVENT),
    ('m', Class::Missed as u16),
];

/// The enabled event classes and channels.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Classes(u16);

impl Classes {
    /// Parses flag characters. Returns `None` if any is unknown.
    pub fn parse(text: &str) -> Option<Classes> {
        let bits = |letter| match letter {
            'A' => Some(ALL),
            _ => LETTERS.iter().find(|(known, _)| *known == letter).map(|(_, bits)| *bits),
        };
        text.chars().try_fold(0, |all, letter| Some(all | bits(letter)?)).map(Classes)
    }

    /// Returns true if any event is published.
    #[inline]
    pub fn any(self) -> bool {
        self.0 & (BY_KEY | BY_EVENT) != 0 && self.0 & !(BY_KEY | BY_EVENT) != 0
    }

    /// Returns true if events of a class are published.
    pub fn includes(self, class: Class) -> bool {
        self.0 & class as u16 != 0
    }

    /// Returns true if events are published on keyspace channels.
    pub fn has_keyspace_events(self) -> bool {
        self.0 & BY_KEY != 0
    }

    /// Returns true if events are published on keyevent channels.
    pub fn has_keyevent_events(self) -> bool {
        self.0 & BY_EVENT != 0
    }
}

/// Formats the flags as redis-server does for CONFIG GET, except that `n` is not omitted when `A` is set.
impl fmt::Display for Classes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = self.0 & ALL == ALL;
        if all {
            f.write_char('A')?;
        }
        let enabled = LETTERS.iter().filter(|(_, bits)| self.0 & bits != 0 && !(all && ALL & bits != 0));
        enabled.into_iter().try_for_each(|(letter, _)| f.write_char(*letter))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_are_formatted_like_redis() {
        for (given, answered) in [
            ("KEA", "AKE"),
            ("KEAn", "AnKE"),
            ("AKEm", "AKEm"),
            ("Kg$lshzxetd", "AK"),
            ("Kg$lshzxet", "g$lshzxetK"),
            ("", ""),
        ] {
            assert_eq!(Classes::parse(given).unwrap().to_string(), answered);
        }
        assert_eq!(Classes::parse("KEq"), None);
        let any = |text| Classes::parse(text).unwrap().any();
        assert!(any("Kx") && any("Em") && !any("KE") && !any("A") && !any(""));
    }
}
