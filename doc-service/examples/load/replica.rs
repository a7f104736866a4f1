//! One client's replica of a document, built from the updates it received.

use std::collections::HashMap;

use rustidocs_document::validate;
use rustidocs_runtime::time::Instant;
use yrs::updates::decoder::Decode;
use yrs::{Doc, GetString, Transact, Update};

/// The updates a client has received. Decoded as late as possible, because many clients share one CPU core
/// with the load generator.
#[derive(Debug, Default)]
pub(crate) struct ClientReplica {
    /// All updates, concatenated.
    bytes: Vec<u8>,
    /// Each update's end offset in `bytes`, and its arrival time unless it is a local edit.
    ends: Vec<(usize, Option<Instant>)>,
    /// Number of updates decoded so far.
    known: usize,
    /// Characters received per author, indexed by clock. They may arrive out of order.
    letters: HashMap<u64, Vec<bool>>,
}

/// A received character.
pub(crate) struct ReceivedChar {
    pub(crate) author: u64,
    /// The character's Yjs clock.
    pub(crate) letter: usize,
    pub(crate) at: Option<Instant>,
}

impl ClientReplica {
    /// Creates a replica from initial updates, which do not count as [new arrivals](Self::take_arrivals).
    pub(crate) fn from_updates(updates: impl IntoIterator<Item = impl AsRef<[u8]>>) -> ClientReplica {
        let mut replica = ClientReplica::default();
        updates.into_iter().for_each(|update| replica.receive(update.as_ref()));
        replica.known = replica.ends.len();
        replica
    }

    /// Adds a newly received update.
    pub(crate) fn receive(&mut self, update: &[u8]) {
        self.bytes.extend_from_slice(update);
        self.ends.push((self.bytes.len(), Some(Instant::now())));
    }

    /// Adds an update that this client made.
    pub(crate) fn add_local(&mut self, update: &[u8]) {
        self.bytes.extend_from_slice(update);
        self.ends.push((self.bytes.len(), None));
    }

    /// Returns the new characters received since the last call.
    pub(crate) fn take_arrivals(&mut self) -> Vec<ReceivedChar> {
        let mut events = Vec::new();
        for (update, at) in self.updates().skip(self.known) {
            for range in validate(update).expect("the update should be valid").clocks {
                events.extend((range.start..range.end).map(|clock| ReceivedChar {
                    author: range.client,
                    letter: clock as usize,
                    at,
                }));
            }
        }
        self.known = self.ends.len();
        events.retain(|arrival| {
            let arrived = self.letters.entry(arrival.author).or_default();
            arrived.resize(arrived.len().max(arrival.letter + 1), false);
            !std::mem::replace(&mut arrived[arrival.letter], true)
        });
        events
    }

    fn updates(&self) -> impl Iterator<Item = (&[u8], Option<Instant>)> {
        let starts = std::iter::once(0).chain(self.ends.iter().map(|(end, _)| *end));
        starts.zip(&self.ends).map(|(start, (end, at))| (&self.bytes[start..*end], *at))
    }

    /// Merges all updates into a new document.
    pub(crate) fn doc(&self) -> Doc {
        let doc = Doc::new();
        let mut transaction = doc.transact_mut();
        for (update, _) in self.updates() {
            let update = Update::decode_v1(update).expect("the update should be valid");
            transaction.apply_update(update).expect("the update should apply");
        }
        drop(transaction);
        doc
    }

    /// Merges all updates, and returns the text.
    pub(crate) fn text(&self) -> String {
        let doc = self.doc();
        let content = doc.get_or_insert_text("content");
        content.get_string(&doc.transact())
    }
}
