//! Yjs state vectors, which map each client to the clock up to which its edits have been received. Clients
//! are sorted so that equal vectors encode identically.

use std::collections::BTreeMap;

use super::lib0::{Lib0Error, Lib0Reader, write_number};

/// A Yjs client id: a random number of at most 53 bits that identifies an author.
pub type ClientId = u64;

/// The first reserved client id. Ids from this value upward are never assigned to an author. They are used
/// for edits that every client generates identically, such as the rows added when a sheet grows.
pub const FIRST_RESERVED_CLIENT: ClientId = (1 << 53) - (1 << 32);

/// The next expected clock for each client. Clients not in the vector are at clock 0.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StateVector(BTreeMap<ClientId, u32>);

impl StateVector {
    /// Creates an empty vector.
    pub fn new() -> StateVector {
        StateVector::default()
    }

    /// Returns the clock up to which this client's edits have been received.
    pub fn clock(&self, client: ClientId) -> u32 {
        self.0.get(&client).copied().unwrap_or(0)
    }

    /// Advances a client's clock to `clock`, unless it is already higher.
    pub fn advance(&mut self, client: ClientId, clock: u32) {
        if clock > 0 {
            let known = self.0.entry(client).or_insert(clock);
            *known = clock.max(*known);
        }
    }

    /// Merges `other` into this vector, keeping the higher clock for each client.
    pub fn merge(&mut self, other: &StateVector) {
        for (client, clock) in other.iter() {
            self.advance(client, clock);
        }
    }

    /// Returns true if this vector includes every edit in `other`.
    pub fn covers(&self, other: &StateVector) -> bool {
        other.iter().all(|(client, clock)| self.clock(client) >= clock)
    }

    /// Clients and their clocks, ordered by client id.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (ClientId, u32)> + '_ {
        self.0.iter().map(|(&client, &clock)| (client, clock))
    }

    /// Returns true if the vector includes no edits.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Number of clients in the vector.
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Encodes the vector in Yjs v1 format. As in Yjs, clients are written in descending order of id.
    pub fn encode(&self) -> Vec<u8> {
        let mut out = Vec::with_capacity(1 + self.0.len() * 8);
        write_number(&mut out, self.0.len() as u64);
        for (client, clock) in self.0.iter().rev() {
            write_number(&mut out, *client);
            write_number(&mut out, u64::from(*clock));
        }
        out
    }

    /// Decodes a vector in Yjs v1 format. If a client appears more than once, its highest clock is used.
    ///
    /// # Errors
    ///
    /// Returns [`Lib0Error::End`] if the input is truncated, or [`Lib0Error::Number`] if a number is too
    /// large.
    pub fn decode(bytes: &[u8]) -> Result<StateVector, Lib0Error> {
        let mut reader = Lib0Reader::new(bytes);
        let mut vector = StateVector::new();
        for _ in 0..reader.count(2)? {
            let client = reader.number()?;
            vector.advance(client, reader.number_u32()?);
        }
        Ok(vector)
    }
}

impl FromIterator<(ClientId, u32)> for StateVector {
    fn from_iter<I: IntoIterator<Item = (ClientId, u32)>>(clocks: I) -> StateVector {
        let mut vector = StateVector::new();
        clocks.into_iter().for_each(|(client, clock)| vector.advance(client, clock));
        vector
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn detects_missing_updates() {
        let one: StateVector = [(1, 5), (2, 3)].into_iter().collect();
        let other: StateVector = [(1, 4)].into_iter().collect();
        assert!(one.covers(&other) && !other.covers(&one) && other.covers(&StateVector::new()));
    }

    proptest! {
        #[test]
        fn state_vectors_round_trip(clocks in proptest::collection::btree_map(0..(1u64 << 53), 1..u32::MAX, 0..20)) {
            let vector: StateVector = clocks.into_iter().collect();
            prop_assert_eq!(StateVector::decode(&vector.encode()), Ok(vector));
        }

        #[test]
        fn arbitrary_bytes_never_panic(bytes in proptest::collection::vec(any::<u8>(), 0..60)) {
            let _ = StateVector::decode(&bytes);
        }
    }
}
