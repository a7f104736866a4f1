//! The store id, which distinguishes this store from any other store created in the same directory.

use std::fmt;
use std::str::FromStr;

use rustidocs_runtime::rng;
use shared::node_id::{NodeId, ParseNodeIdError};

/// 160 random bits, generated when the store is created and formatted like a node id. If the directory is
/// deleted and recreated, the store gets a new id even though the node id stays the same.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct StoreId(NodeId);

impl StoreId {
    /// Creates an id from raw bytes.
    pub fn from_bytes(bytes: [u8; NodeId::BYTES]) -> StoreId {
        StoreId(NodeId::from_bytes(bytes))
    }

    /// The raw bytes.
    pub fn as_bytes(&self) -> &[u8; NodeId::BYTES] {
        self.0.as_bytes()
    }

    pub(crate) fn random() -> StoreId {
        let mut bytes = [0; NodeId::BYTES];
        rng::fill(&mut bytes);
        StoreId::from_bytes(bytes)
    }
}

impl FromStr for StoreId {
    type Err = ParseNodeIdError;

    fn from_str(text: &str) -> Result<StoreId, ParseNodeIdError> {
        text.trim_end_matches('\n').parse().map(StoreId)
    }
}

impl fmt::Display for StoreId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Debug for StoreId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "StoreId({self})")
    }
}
