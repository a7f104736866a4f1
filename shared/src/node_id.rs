//! A node's permanent identifier (Redis Cluster specification, node ID).

use std::fmt;
use std::str::FromStr;

/// 160 random bits, written as 40 lowercase hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct NodeId([u8; NodeId::BYTES]);

impl NodeId {
    /// Length of the binary form, in bytes.
    pub const BYTES: usize = 20;

    /// Creates an id from raw bytes. A new node gets them from `rustidocs_runtime::rng`.
    pub fn from_bytes(bytes: [u8; NodeId::BYTES]) -> NodeId {
        NodeId(bytes)
    }

    /// The raw bytes.
    pub fn as_bytes(&self) -> &[u8; NodeId::BYTES] {
        &self.0
    }
}

/// The string is not 40 hexadecimal digits.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("a node id must be 40 hexadecimal digits")]
pub struct ParseNodeIdError;

impl FromStr for NodeId {
    type Err = ParseNodeIdError;

    fn from_str(text: &str) -> Result<NodeId, ParseNodeIdError> {
        let digits = text.as_bytes();
        if digits.len() != 2 * NodeId::BYTES {
            return Err(ParseNodeIdError);
        }
        let mut bytes = [0; NodeId::BYTES];
        for (byte, &[high, low]) in bytes.iter_mut().zip(digits.as_chunks().0) {
            *byte = digit(high)? << 4 | digit(low)?;
        }
        Ok(NodeId(bytes))
    }
}

fn digit(character: u8) -> Result<u8, ParseNodeIdError> {
    char::from(character).to_digit(16).map(|d| d as u8).ok_or(ParseNodeIdError)
}

impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const DIGITS: &[u8; 16] = b"0123456789abcdef";
        // Write all digits in one call for speed: nodes.conf has many ids and is rewritten often during slot
        // migration.
        let mut text = [0; 2 * NodeId::BYTES];
        for (pair, byte) in text.as_chunks_mut().0.iter_mut().zip(self.0) {
            *pair = [DIGITS[usize::from(byte >> 4)], DIGITS[usize::from(byte & 15)]];
        }
        f.write_str(std::str::from_utf8(&text).map_err(|_| fmt::Error)?)
    }
}

impl fmt::Debug for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NodeId({self})")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_id_round_trips_through_hex() {
        let text = "e7d1eecce10fd6bb5eb35b9f99a514335d9ba9ca";
        assert_eq!(text.parse::<NodeId>().unwrap().to_string(), text);
        for bad in [
            "",
            "e7",
            "g7d1eecce10fd6bb5eb35b9f99a514335d9ba9ca",
            "e7d1eecce10fd6bb5eb35b9f99a514335d9ba9ca0",
        ] {
            assert_eq!(bad.parse::<NodeId>(), Err(ParseNodeIdError), "{bad}");
        }
    }
}
