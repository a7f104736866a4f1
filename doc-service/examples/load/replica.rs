//! A document as one client received it.

use std::collections::HashMap;

use rustidocs_document::validate;
use rustidocs_runtime::time::Instant;
use yrs::updates::decoder::Decode;
use yrs::{Doc, GetString, Transact, Update};

/// The updates that a client received. They are looked at as late as possible, because many clients share one
/// processor core with the load.
#[derive(Debug, Default)]
pub(crate) struct Replica {
    /// All updates, one after another.
    bytes: Vec<u8>,
    /// End of each update in `bytes`, and the time of its arrival.
    ends: Vec<(usize, Instant)>,
    /// Number of updates that were looked at.
    known: usize,
    /// The letters of each author that have arrived, by their clocks. They may come in another order.
    letters: HashMap<u64, Vec<bool>>,
}

/// A letter that has arrived.
pub(crate) struct Arrival {
    pub(crate) author: u64,
    /// Its clock.
    pub(crate) letter: usize,
    pub(crate) at: Instant,
}

impl Replica {
    /// Makes the replica of a client that received these updates. They are no [news](Self::news).
    pub(crate) fn of(updates: impl IntoIterator<Item = impl AsRef<[u8]>>) -> Replica {
        let mut replica = Replica::default();
        updates.into_iter().for_each(|update| replica.receive(update.as_ref()));
        replica.known = replica.ends.len();
        replica
    }

    /// Adds an update that arrives now.
    pub(crate) fn receive(&mut self, update: &[u8]) {
        self.bytes.extend_from_slice(update);
        self.ends.push((self.bytes.len(), Instant::now()));
    }

    /// Returns the letters that arrived for the first time since the last call.
    pub(crate) fn news(&mut self) -> Vec<Arrival> {
        let mut news = Vec::new();
        for (update, at) in self.updates().skip(self.known) {
            for range in validate(update).expect("a valid update").clocks {
                news.extend((range.start..range.end).map(|clock| Arrival {
                    author: range.client,
                    letter: clock as usize,
                    at,
                }));
            }
        }
        self.known = self.ends.len();
        news.retain(|arrival| {
            let arrived = self.letters.entry(arrival.author).or_default();
            arrived.resize(arrived.len().max(arrival.letter + 1), false);
            !std::mem::replace(&mut arrived[arrival.letter], true)
        });
        news
    }

    fn updates(&self) -> impl Iterator<Item = (&[u8], Instant)> {
        let starts = std::iter::once(0).chain(self.ends.iter().map(|(end, _)| *end));
        starts.zip(&self.ends).map(|(start, (end, at))| (&self.bytes[start..*end], *at))
    }

    /// Merges all updates into a new document.
    pub(crate) fn doc(&self) -> Doc {
        let doc = Doc::new();
        let mut transaction = doc.transact_mut();
        for (update, _) in self.updates() {
            let update = Update::decode_v1(update).expect("a valid update");
            transaction.apply_update(update).expect("an update that fits");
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
