//! The list that holds each known edit: a shared type, and a key in it. A run of edits in the same list is
//! one entry, so a text needs only a few bytes for each of its authors.
//!
//! Honest clients insert an edit between neighbours in the same list, into an existing type, and after all
//! edits that they have seen. yrs and Yjs rely on this. An update that breaks these rules links lists of
//! different types together. A later honest edit then reads freed memory, or no snapshot can be written any
//! more.
//!
//! Therefore such a block is *forgotten* here: its clocks count, but its content counts as deleted. Refusing
//! the whole update would make peers differ. A peer that loaded a snapshot knows less about deletions than
//! one that received all updates, and would not refuse it.

use std::collections::hash_map::RandomState;
use std::collections::{HashMap, HashSet};
use std::hash::BuildHasher;

use shared::limits::UPDATE_NESTING_MAX;
use shared::protocol::state_vector::{ClientId, StateVector};

use super::order::{Entry, Order, Refusal};
use crate::Kind;
use crate::roots::{CONTENT, META, OF_SHEET};
use crate::update::BadUpdate;
use crate::update::content::{ARRAY, Content, MAP, TEXT, UNSAID, XML_TEXT};
use crate::update::walk::{Block, BlockKind, Id, Parent, Update};
use crate::update::wrap::Exceptions;

/// A list of edits: a shared type, and a key in it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct List {
    /// Hash of the type and the key, with a secret of this process. Forgotten edits ([`BlockKind::Gc`]) have
    /// no list: 0.
    hash: u64,
    /// Nesting depth of the type. A root type has 0.
    depth: u16,
    /// True if the edit has a key, as a value of a map.
    keyed: bool,
    /// Number of the type in the encoding.
    kind: u8,
    /// True if it is part of a sheet, which the merge engine reads. Each type may then have only content of
    /// its own kind.
    in_sheet: bool,
    /// True if the content is no longer known. It may have been a shared type.
    forgotten: bool,
}

const NO_LIST: List =
    List { hash: 0, depth: 0, keyed: false, kind: UNSAID, in_sheet: false, forgotten: true };

/// Reasons why a block has no list.
enum Misplaced {
    /// No honest client makes such a block.
    Strange,
    /// One of its neighbours was forgotten together with everything around it. The block is forgotten too, as
    /// in Yjs.
    Forgotten,
}

/// A nested shared type.
#[derive(Debug, Clone, Copy)]
struct Nested {
    /// Nesting depth of its content.
    depth: u16,
    /// Number of the type in the encoding.
    kind: u8,
    in_sheet: bool,
}

/// Consecutive edits of one client in one list. The run ends where the next one starts.
#[derive(Debug, Clone, Copy)]
struct Run {
    start: u32,
    list: List,
}

/// Edits of one client.
#[derive(Debug, Default)]
struct Edits {
    runs: Vec<Run>,
    /// Clock of its next edit.
    end: u32,
}

/// The lists of all known edits.
#[derive(Debug)]
pub(super) struct Structure {
    clients: HashMap<ClientId, Edits>,
    types: HashMap<Id, Nested>,
    order: Order,
    secret: RandomState,
    kind: Kind,
    /// Hash of the list with the characters of a text.
    text: u64,
    /// Number of blocks that are no characters of a text.
    others: usize,
    /// Number of blocks that are neither characters in `content` nor in the maps of a sheet.
    pub(super) extra_blocks: usize,
}

/// Result of comparing an update with the known edits.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Fit {
    /// The update has new edits. They were recorded.
    New,
    /// All its edits are known, but it may still have deletions.
    Known,
    /// It builds on this edit, which is unknown. Nothing was recorded.
    Missing(Id),
}

/// State before an update, so that the update can be removed again.
#[derive(Debug, Default)]
pub(super) struct Before {
    /// For each client with changes: its number of runs and its clock.
    clients: Vec<(ClientId, usize, u32)>,
    types: Vec<Id>,
    /// Number of edits between neighbours that may still be compared.
    looks: usize,
    /// Blocks of the update without a list.
    pub(super) forgotten: HashSet<Id>,
    /// True if no honest client makes some of them.
    pub(super) is_strange: bool,
    /// True if it adds something to a sheet document outside its maps.
    pub(super) is_outside_sheets: bool,
    /// Other blocks that need special wrapping for the merge engine.
    pub(super) exceptions: Exceptions,
}

impl Structure {
    pub(super) fn new(kind: Kind) -> Structure {
        let mut structure = Structure {
            clients: HashMap::new(),
            types: HashMap::new(),
            order: Order::default(),
            secret: RandomState::new(),
            kind,
            text: 0,
            others: 0,
            extra_blocks: 0,
        };
        structure.text = structure.root(CONTENT, None).hash;
        structure
    }

    /// Returns the number of blocks that are neither text nor formats in `content`, and no metadata of the
    /// document.
    pub(super) fn others(&self) -> usize {
        self.others
    }

    /// Returns the clock of a client's next edit.
    pub(super) fn clock(&self, client: ClientId) -> u32 {
        self.clients.get(&client).map_or(0, |edits| edits.end)
    }

    pub(super) fn state_vector(&self) -> StateVector {
        self.clients.iter().map(|(client, edits)| (*client, edits.end)).collect()
    }

    /// Returns the number of types and spans that are recorded.
    pub(super) fn records(&self) -> usize {
        self.types.len() + self.order.spans()
    }

    /// Records an update, as a whole or not at all. For `looks`, see
    /// [`Bounds::looks`](crate::update::Bounds::looks). `before` gets the data with which
    /// [`Structure::remove`] removes the update again.
    pub(super) fn enter(
        &mut self,
        update: &Update<'_>,
        looks: &mut usize,
        before: &mut Before,
    ) -> Result<Fit, BadUpdate> {
        *before = Before { looks: *looks, ..Before::default() };
        let entered = self.enter_blocks(update, before);
        *looks = before.looks;
        let fit = entered.map(|fit| match fit {
            Fit::Missing(_) => fit,
            fit => self.missing_delete(update).map_or(fit, Fit::Missing),
        });
        if !matches!(fit, Ok(Fit::New | Fit::Known)) {
            self.remove(before);
        }
        fit
    }

    /// Returns the edits of a list in their order, as runs of one client. `parent` must name a type.
    pub(super) fn list(&self, parent: Parent<'_>, key: Option<&str>) -> impl Iterator<Item = (Id, u32)> {
        let hash = match parent {
            Parent::Root(name) => self.hash((name, key)),
            Parent::Type(id) => self.hash((id, key)),
            Parent::Neighbours => NO_LIST.hash,
        };
        self.order.runs(hash)
    }

    /// Removes the last update again.
    pub(super) fn remove(&mut self, before: &mut Before) {
        for (client, runs, end) in before.clients.drain(..).rev() {
            let clients = &self.clients;
            self.order.truncate(client, end, |id| list_of(clients, id).hash);
            if let Some(edits) = self.clients.get_mut(&client) {
                edits.runs.truncate(runs);
                edits.end = end;
                if end == 0 {
                    self.clients.remove(&client);
                }
            }
        }
        for id in before.types.drain(..) {
            self.types.remove(&id);
        }
    }

    fn missing_delete(&self, update: &Update<'_>) -> Option<Id> {
        let missing = |delete: &&crate::update::Delete| delete.end() > self.clock(delete.id.client);
        update
            .deletes
            .iter()
            .find(missing)
            .map(|delete| Id { client: delete.id.client, clock: delete.end() - 1 })
    }

    /// Records the blocks: those of each client in order, and each after the blocks that it builds on. As in
    /// Yjs, this uses a stack of clients.
    fn enter_blocks(&mut self, update: &Update<'_>, before: &mut Before) -> Result<Fit, BadUpdate> {
        let mut clients: Vec<Client<'_, '_>> =
            update.clients().map(|blocks| Client { blocks, next: 0, waits: false }).collect();
        let index_of: HashMap<ClientId, usize> = match clients.len() {
            0 | 1 => HashMap::new(),
            _ => clients.iter().enumerate().map(|(at, client)| (client.blocks[0].id.client, at)).collect(),
        };
        let mut fit = Fit::Known;
        let mut stack = Vec::new();
        for first in 0..clients.len() {
            stack.push(first);
            while let Some(&at) = stack.last() {
                clients[at].waits = false;
                let Some(block) = clients[at].blocks.get(clients[at].next) else {
                    stack.pop();
                    continue;
                };
                match self.enter_block(block, before)? {
                    Fit::Missing(id) => {
                        let next = index_of.get(&id.client).copied().filter(|next| *next != at);
                        let comes = next.filter(|next| clients[*next].brings(id));
                        let Some(next) = comes else {
                            return Ok(Fit::Missing(id));
                        };
                        clients[at].waits = true;
                        if clients[next].waits {
                            return Err(BadUpdate::OwnFuture);
                        }
                        stack.push(next);
                    }
                    entered => {
                        clients[at].next += 1;
                        if entered == Fit::New {
                            fit = Fit::New;
                        }
                        // One block may be all that the client below waits for, and the next may wait for
                        // that client.
                        if stack.len() > 1 {
                            stack.pop();
                        }
                    }
                }
            }
        }
        Ok(fit)
    }

    fn enter_block(&mut self, block: &Block<'_>, before: &mut Before) -> Result<Fit, BadUpdate> {
        let known = self.clock(block.id.client);
        if block.kind == BlockKind::Skip {
            return Ok(Fit::Known);
        }
        if block.id.clock > known {
            return Ok(Fit::Missing(Id { client: block.id.client, clock: known }));
        }
        // This applies to known edits too. Another update may have brought the same edits with other content.
        // If only the new edits counted here, one peer would continue where another still waits.
        if let Some(missing) = self.missing(block) {
            return Ok(Fit::Missing(missing));
        }
        if block.end() <= known {
            return Ok(Fit::Known);
        }
        let entered = match self.list_of_block(block) {
            Ok(list) => match self.continued(block, known, list) {
                Ok(list) => self.order(block, known, list, before)?,
                misplaced => misplaced,
            },
            Err(misplaced) => Err(misplaced),
        };
        let list = entered.unwrap_or_else(|misplaced| {
            before.forgotten.insert(block.id);
            before.is_strange |= matches!(misplaced, Misplaced::Strange);
            NO_LIST
        });
        self.note_content(block, list, before);
        self.enter_type(block, list, before);
        self.push(block, known, list, before);
        Ok(Fit::New)
    }

    /// Returns an edit that must be known before the block, but is not.
    fn missing(&self, block: &Block<'_>) -> Option<Id> {
        let BlockKind::Item { origin, right_origin, parent, .. } = block.kind else { return None };
        let parent = if let Parent::Type(id) = parent { Some(id) } else { None };
        let unknown = |id: &Id| id.clock >= self.clock(id.client);
        [origin, right_origin, parent].into_iter().flatten().find(unknown)
    }

    /// Returns the list of a block.
    fn list_of_block(&self, block: &Block<'_>) -> Result<List, Misplaced> {
        let BlockKind::Item { origin, right_origin, parent, key, content } = block.kind else {
            return Ok(NO_LIST);
        };
        let mut list = match parent {
            Parent::Neighbours => self.between(origin, right_origin)?,
            Parent::Root(name) => self.root(name, key),
            Parent::Type(id) => self.nested(id, key)?,
        };
        let too_deep = matches!(content, Content::Type(_)) && usize::from(list.depth) >= UPDATE_NESTING_MAX;
        if is_strange(content, list) || too_deep {
            return Err(Misplaced::Strange);
        }
        list.forgotten = list.hash == NO_LIST.hash || content == Content::Deleted;
        Ok(list)
    }

    /// Records if a block needs special wrapping for the merge engine, and if it is more than text.
    fn note_content(&mut self, block: &Block<'_>, list: List, before: &mut Before) {
        let BlockKind::Item { content, parent, .. } = block.kind else { return };
        if list.hash == NO_LIST.hash {
            return;
        }
        if self.kind == Kind::Sheet {
            if !list.in_sheet || (list.depth == 0 && !list.keyed) {
                before.is_outside_sheets = true;
                self.extra_blocks += 1;
            }
            if list.in_sheet && content == Content::Values && !block.is_exact {
                before.exceptions.as_they_are.insert(block.id);
            }
            return;
        }
        let in_text = list.hash == self.text;
        if in_text
            && matches!(content, Content::Binary | Content::Values | Content::Subdocument | Content::Embed)
        {
            before.exceptions.in_text.insert(block.id);
        }
        self.extra_blocks +=
            usize::from(!(content == Content::Deleted || in_text && content == Content::Text));
        let is_letters = in_text && matches!(content, Content::Text | Content::Format);
        let is_about_it =
            list.keyed && list.depth == 0 && (parent == Parent::Root(META) || parent == Parent::Neighbours);
        self.others += usize::from(!(is_letters || is_about_it || content == Content::Deleted));
    }

    fn between(&self, left: Option<Id>, right: Option<Id>) -> Result<List, Misplaced> {
        let list = |id: Id| self.list_of(id);
        match (left.map(list), right.map(list)) {
            (Some(left), Some(right)) if left.hash != right.hash => {
                let is_gone = left.hash == NO_LIST.hash || right.hash == NO_LIST.hash;
                Err(if is_gone { Misplaced::Forgotten } else { Misplaced::Strange })
            }
            (Some(one), _) | (None, Some(one)) => Ok(one),
            (None, None) => Ok(NO_LIST),
        }
    }

    fn root(&self, name: &str, key: Option<&str>) -> List {
        List {
            hash: self.hash((name, key)),
            depth: 0,
            keyed: key.is_some(),
            kind: UNSAID,
            in_sheet: self.kind == Kind::Sheet && OF_SHEET.contains(&name),
            forgotten: false,
        }
    }

    fn nested(&self, id: Id, key: Option<&str>) -> Result<List, Misplaced> {
        match self.types.get(&id) {
            Some(Nested { depth, kind, in_sheet }) => Ok(List {
                hash: self.hash((id, key)),
                depth: *depth,
                keyed: key.is_some(),
                kind: *kind,
                in_sheet: *in_sheet,
                forgotten: false,
            }),
            None if self.list_of(id).forgotten => Ok(NO_LIST),
            None => Err(Misplaced::Strange),
        }
    }

    /// Checks that a block whose first edits are known continues in the same list.
    fn continued(&self, block: &Block<'_>, known: u32, list: List) -> Result<List, Misplaced> {
        if block.id.clock == known {
            return Ok(list);
        }
        let last = self.list_of(Id { client: block.id.client, clock: known - 1 });
        if last.hash == list.hash { Ok(list) } else { Err(Misplaced::Strange) }
    }

    /// Inserts the new edits of a block into the order of its list.
    fn order(
        &mut self,
        block: &Block<'_>,
        known: u32,
        list: List,
        before: &mut Before,
    ) -> Result<Result<List, Misplaced>, BadUpdate> {
        let BlockKind::Item { origin, right_origin, .. } = block.kind else { return Ok(Ok(list)) };
        if list.hash == NO_LIST.hash {
            return Ok(Ok(list));
        }
        let goes_on = block.id.clock < known;
        let origin = if goes_on { Some(Id { clock: known - 1, ..block.id }) } else { origin };
        let id = Id { clock: known, ..block.id };
        let entry = Entry { id, len: block.end() - known, origin, right_origin, list: list.hash };
        match self.order.enter(&entry, &mut before.looks) {
            Ok(()) => Ok(Ok(list)),
            Err(Refusal::Misplaced) => Ok(Err(Misplaced::Strange)),
            Err(Refusal::Crowded) => Err(BadUpdate::Crowded),
        }
    }

    fn enter_type(&mut self, block: &Block<'_>, list: List, before: &mut Before) {
        if let BlockKind::Item { content: Content::Type(kind), .. } = block.kind
            && list.hash != NO_LIST.hash
        {
            let nested = Nested { depth: list.depth + 1, kind, in_sheet: list.in_sheet };
            self.types.insert(block.id, nested);
            before.types.push(block.id);
        }
    }

    fn push(&mut self, block: &Block<'_>, known: u32, list: List, before: &mut Before) {
        let client = block.id.client;
        let edits = self.clients.entry(client).or_default();
        if before.clients.last().is_none_or(|(last, ..)| *last != client) {
            before.clients.push((client, edits.runs.len(), edits.end));
        }
        if edits.runs.last().is_none_or(|run| run.list != list) {
            edits.runs.push(Run { start: known, list });
        }
        edits.end = block.end();
    }

    fn list_of(&self, id: Id) -> List {
        list_of(&self.clients, id)
    }

    fn hash(&self, value: impl std::hash::Hash) -> u64 {
        self.secret.hash_one(value).max(1)
    }
}

/// Returns the list of a known edit.
fn list_of(clients: &HashMap<ClientId, Edits>, id: Id) -> List {
    let Some(edits) = clients.get(&id.client) else { return NO_LIST };
    match edits.runs.last() {
        Some(run) if run.start <= id.clock => run.list,
        _ => {
            let at = edits.runs.partition_point(|run| run.start <= id.clock);
            at.checked_sub(1).and_then(|at| edits.runs.get(at)).map_or(NO_LIST, |run| run.list)
        }
    }
}

/// Returns true if no program puts such content into such a list. In a sheet, yrs would loop for ever in an
/// array with characters outside the first plane, and panic at a format where it expects a value. Elsewhere,
/// a type may have any content. Two programs may use one name for types of different kinds, and since Yjs 14
/// there is only one kind.
fn is_strange(content: Content, list: List) -> bool {
    match (content, list.kind) {
        (Content::Deleted, _) => false,
        (Content::Format | Content::Text, _) if list.keyed => true,
        _ if list.keyed || !list.in_sheet => false,
        (_, MAP) | (Content::Format | Content::Text, ARRAY) => true,
        (Content::Binary | Content::Values, TEXT | XML_TEXT) => true,
        _ => false,
    }
}

/// Blocks of one client while an update is recorded.
struct Client<'u, 'a> {
    blocks: &'u [Block<'a>],
    next: usize,
    /// True while it waits for a block of a client above it on the stack.
    waits: bool,
}

impl Client<'_, '_> {
    /// Returns true if this edit is among the remaining blocks.
    fn brings(&self, id: Id) -> bool {
        self.next < self.blocks.len() && self.blocks.last().is_some_and(|last| id.clock < last.end())
    }
}
