//! Separates the part of an update that a document can apply now from the part that depends on edits it does
//! not have.
//!
//! Yjs keeps such edits and deletions in a pending queue, and includes them in every sync reply until their
//! dependencies arrive, which may be never. The other edits in the reply must not wait for them.

use std::collections::BTreeMap;

use shared::protocol::state_vector::ClientId;

use super::entries::Sections;
use super::parser::{BlockKind, DeleteRange, Id, Update, UpdateBlock};
use super::{UpdateLimits, UpdateValidationError};

/// An update in two parts, which together have the same effect as the whole.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ReadySplit {
    /// An update with the new edits and the deletions that can be applied now.
    pub ready: Vec<u8>,
    /// An update with everything else.
    pub rest: Vec<u8>,
    /// The edits that `rest` is waiting for, in order. More of it can be applied once any of them arrives.
    /// Empty if and only if `rest` is.
    pub missing: Vec<Id>,
}

/// One client's blocks, and how far they can be applied.
struct ClientProgress<'u, 'a> {
    blocks: &'u [UpdateBlock<'a>],
    /// Number of leading blocks that are ready, already known or skipped.
    passed: usize,
    /// The client's clock once those blocks are applied.
    clock: u32,
}

/// Splits an update for a document. `known` returns the document's clock for a client.
///
/// # Errors
///
/// Fails if the update is malformed or exceeds the message limits.
pub fn split_ready(
    bytes: &[u8],
    known: impl Fn(ClientId) -> u32,
) -> Result<ReadySplit, UpdateValidationError> {
    let update = Update::parse(bytes, UpdateLimits::MESSAGE)?;
    let mut clients = BTreeMap::new();
    for blocks in update.clients() {
        let client = blocks[0].id.client;
        clients.insert(client, ClientProgress { blocks, passed: 0, clock: known(client) });
    }
    let mut missing = advance_all(&mut clients, &known);

    let mut ready = Sections::default();
    let mut rest = Sections::default();
    for (client, progress) in &clients {
        let (passed, blocked) = progress.blocks.split_at(progress.passed);
        let first_new = passed.partition_point(|block| block.end() <= known(*client));
        append_blocks(&mut ready, &passed[first_new..], bytes)?;
        append_blocks(&mut rest, blocked, bytes)?;
    }

    for (client, deletes) in update.deletes_by_client() {
        let clock = clients.get(&client).map_or_else(|| known(client), |progress| progress.clock);
        let part = |start: u32, end: u32| {
            (start < end).then(|| DeleteRange { id: Id { client, clock: start }, len: end - start })
        };
        let now = deletes.iter().filter_map(|range| part(range.id.clock, range.end().min(clock)));
        ready.delete(&Vec::from_iter(now));
        let later = deletes.iter().filter_map(|range| part(range.id.clock.max(clock), range.end()));
        let later = Vec::from_iter(later);
        missing.extend(later.first().map(|range| range.id));
        rest.delete(&later);
    }

    missing.sort_unstable();
    missing.dedup();
    Ok(ReadySplit { ready: ready.finish(), rest: rest.finish(), missing })
}

/// Passes every block whose dependencies are known or were passed. Returns the edits that stopped a client.
fn advance_all(
    clients: &mut BTreeMap<ClientId, ClientProgress<'_, '_>>,
    known: &impl Fn(ClientId) -> u32,
) -> Vec<Id> {
    let mut runnable: Vec<ClientId> = clients.keys().copied().collect();
    let mut blocked: BTreeMap<Id, Vec<ClientId>> = BTreeMap::new();
    while let Some(client) = runnable.pop() {
        let Some(progress) = clients.get(&client) else { continue };
        let blocks = progress.blocks;
        let Some(block) = blocks.get(progress.passed) else { continue };

        let is_new = block.kind != BlockKind::Skip && block.end() > progress.clock;
        let is_unknown = |id: &Id| {
            id.clock >= clients.get(&id.client).map_or_else(|| known(id.client), |other| other.clock)
        };
        let previous = block.id.clock.checked_sub(1).map(|clock| Id { client, clock });
        if is_new && let Some(id) = previous.into_iter().chain(block.dependencies()).find(is_unknown) {
            blocked.entry(id).or_default().push(client);
            continue;
        }

        let Some(progress) = clients.get_mut(&client) else { continue };
        progress.passed += 1;
        if is_new {
            progress.clock = block.end();
            let arrived = Id { client, clock: 0 }..Id { client, clock: block.end() };
            runnable.extend(blocked.extract_if(arrived, |_, _| true).flat_map(|(_, waiting)| waiting));
        }
        runnable.push(client);
    }
    blocked.into_keys().collect()
}

/// Appends consecutive blocks of one client, without the gaps at their end.
fn append_blocks(
    sections: &mut Sections,
    blocks: &[UpdateBlock<'_>],
    bytes: &[u8],
) -> Result<(), UpdateValidationError> {
    let Some(last) = blocks.iter().rposition(|block| block.kind != BlockKind::Skip) else { return Ok(()) };
    let section = sections.section_for(blocks[0].id)?;
    for block in &blocks[..=last] {
        section.push(block, bytes);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use yrs::{Text, TextRef, TransactionMut, WriteTxn};

    use super::*;
    use crate::{ApplyOutcome, Document, DocumentKind, text};

    fn edit(document: &mut Document, change: impl FnOnce(TextRef, &mut TransactionMut<'_>)) -> Vec<u8> {
        document.edit(|txn| change(txn.get_or_insert_text("content"), txn)).unwrap().1.unwrap()
    }

    fn append(document: &mut Document, letters: &str) -> Vec<u8> {
        edit(document, |content, txn| content.push(txn, letters))
    }

    /// Applies the ready part of an update, and returns the split.
    fn apply_ready(document: &mut Document, update: &[u8]) -> ReadySplit {
        let split = split_ready(update, |client| document.clock(client)).unwrap();
        assert!(matches!(document.accept(&split.ready), Ok(ApplyOutcome::New | ApplyOutcome::Known)));
        split
    }

    #[test]
    fn edits_before_a_gap_are_ready_and_edits_after_it_wait() {
        let [mut ana, mut service] = [1, 9].map(|client| Document::new(DocumentKind::Text, client));
        let [one, two, three] = ["one ", "two ", "three"].map(|word| append(&mut ana, word));

        let split = apply_ready(&mut service, &yrs::merge_updates_v1([&one, &three]).unwrap());
        assert_eq!(text::plain_text(&service).unwrap(), "one ");
        assert_eq!(split.missing, [Id { client: 1, clock: 7 }]);

        service.accept(&two).unwrap();
        let last = apply_ready(&mut service, &split.rest);
        assert_eq!(text::plain_text(&service).unwrap(), "one two three");
        assert_eq!((last.rest, last.missing), (vec![0, 0], vec![]));
    }

    #[test]
    fn clients_that_reply_to_each_other_are_ready_up_to_the_missing_edit() {
        let [mut ana, mut ben, mut cleo, mut service] =
            [1, 2, 3, 9].map(|client| Document::new(DocumentKind::Text, client));
        let mut sent = Vec::new();
        for turn in 0..4 {
            if turn == 2 {
                cleo.apply(&ana.snapshot().unwrap()).unwrap();
                let unsent = append(&mut cleo, "C");
                ana.apply(&unsent).unwrap();
                ben.apply(&unsent).unwrap();
            }
            let question = append(&mut ana, "a");
            ben.apply(&question).unwrap();
            let answer = append(&mut ben, "b");
            ana.apply(&answer).unwrap();
            sent.extend([question, answer]);
        }

        let split = apply_ready(&mut service, &yrs::merge_updates_v1(&sent).unwrap());
        assert_eq!(text::plain_text(&service).unwrap(), "abab");
        service.accept(&cleo.snapshot().unwrap()).unwrap();
        assert!(apply_ready(&mut service, &split.rest).missing.is_empty());
        assert_eq!(text::plain_text(&service).unwrap(), "ababCabab");
    }

    #[test]
    fn deletion_is_split_at_the_known_clock() {
        let [mut ana, mut service] = [1, 9].map(|client| Document::new(DocumentKind::Text, client));
        service.accept(&append(&mut ana, "abc")).unwrap();
        let late = append(&mut ana, "def");
        let deletion = edit(&mut ana, |content, txn| content.remove_range(txn, 2, 3));

        let split = apply_ready(&mut service, &deletion);
        assert_eq!(text::plain_text(&service).unwrap(), "ab");
        assert_eq!(split.missing, [Id { client: 1, clock: 3 }]);
        service.accept(&late).unwrap();
        apply_ready(&mut service, &split.rest);
        assert_eq!(text::plain_text(&service).unwrap(), "abf");
    }
}
