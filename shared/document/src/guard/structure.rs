//! Maps each known edit to its list: a shared type and a key within it. A run of edits in the same list is
//! one entry, so a text document needs only a few bytes per author.
//!
//! A well-behaved client inserts an edit between neighbors in the same list, into an existing type, and after
//! every edit it has received. yrs and Yjs rely on this. An update that breaks these rules links the lists of
//! different types together, so that a later valid edit reads freed memory, or snapshots can no longer be
//! written.
//!
//! A block that breaks these rules is therefore discarded (marked as `forgotten`): it still advances the
//! clock, but its content is treated as deleted. Rejecting the whole update would make peers diverge, because
//! a peer that loaded a snapshot has less information about deleted content than one that received every
//! update, and would accept the update.

use std::collections::hash_map::RandomState;
use std::collections::{HashMap, HashSet};
use std::hash::BuildHasher;

use shared::limits::UPDATE_NESTING_MAX;
use shared::protocol::state_vector::{ClientId, StateVector};

use super::order::{Order, OrderEntry, OrderRejection};
use crate::DocumentKind;
use crate::roots::{ANNOTATIONS, CONTENT, OF_SHEET};
use crate::update::UpdateValidationError;
use crate::update::content::{ARRAY, ItemContent, MAP, TEXT, UNSPECIFIED, XML_TEXT};
use crate::update::parser::{BlockKind, Id, Parent, Update, UpdateBlock};
use crate::update::wrap::WrapExceptions;

/// Identifies a list of edits by its shared type and a key within that type.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct List {
    /// Hash of the type and key, using a per-process secret. 0 for garbage-collected edits
    /// ([`BlockKind::Gc`]), which do not belong to a list.
    hash: u64,
    /// Nesting depth of the type; 0 for a root.
    depth: u16,
    /// True if the edit has a key, i.e. is a map value.
    keyed: bool,
    /// The type's tag in the encoding.
    kind: u8,
    /// True if the list is part of a spreadsheet, which is read through the merge engine. In that case, each
    /// type can only hold content that matches its kind.
    in_sheet: bool,
    /// True if the list holds the values of a key in [`ANNOTATIONS`].
    is_annotation: bool,
    /// True if the content has been discarded. It may have been a shared type.
    forgotten: bool,
}

const NO_LIST: List = List {
    hash: 0,
    depth: 0,
    keyed: false,
    kind: UNSPECIFIED,
    in_sheet: false,
    is_annotation: false,
    forgotten: true,
};

/// The reason a block cannot be assigned to a list.
enum PlacementError {
    /// The block could not have been produced by a well-behaved client.
    Strange,
    /// A neighbor was garbage-collected along with its surrounding content, so this block is
    /// garbage-collected too, as in Yjs.
    Forgotten,
}

/// A nested shared type.
#[derive(Debug, Clone, Copy)]
struct NestedType {
    /// Nesting depth of its content.
    depth: u16,
    /// The type's tag in the encoding.
    kind: u8,
    in_sheet: bool,
}

/// Consecutive edits by one client in one list. A run ends where the next one starts.
#[derive(Debug, Clone, Copy)]
struct Run {
    start: u32,
    list: List,
}

/// One client's edits.
#[derive(Debug, Default)]
struct ClientEdits {
    runs: Vec<Run>,
    /// The clock of the client's next edit.
    end: u32,
}

/// Maps every known edit to its list.
#[derive(Debug)]
pub(super) struct Structure {
    clients: HashMap<ClientId, ClientEdits>,
    types: HashMap<Id, NestedType>,
    order: Order,
    secret: RandomState,
    kind: DocumentKind,
    /// Hash of the list holding a text document's characters.
    text: u64,
    /// Number of blocks that are not characters in `content`, annotations or in a spreadsheet's maps.
    pub(super) extra_blocks: usize,
}

/// Result of comparing an update with the known edits.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum RecordOutcome {
    /// The update contains new edits, which were recorded.
    New,
    /// All of the update's edits are already known, but it may still contain deletions.
    Known,
    /// The update depends on this edit, which has not been received yet. Nothing was recorded.
    Missing(Id),
}

/// The state before an update, for rolling it back.
#[derive(Debug, Default)]
pub(super) struct RollbackState {
    /// Run count and clock of each affected client.
    clients: Vec<(ClientId, usize, u32)>,
    types: Vec<Id>,
    /// Remaining budget for comparing edits between neighbors.
    looks: usize,
    /// Blocks in the update that do not belong to any list.
    pub(super) forgotten: HashSet<Id>,
    /// True if any of the discarded blocks could not have come from a well-behaved client.
    pub(super) is_strange: bool,
    /// True if the update adds data outside a spreadsheet's root maps.
    pub(super) is_outside_sheets: bool,
    /// Other blocks that need special wrapping for the merge engine.
    pub(super) exceptions: WrapExceptions,
}

/// Scrambles a number, with the finalizer of SplitMix64.
fn mix(number: u64) -> u64 {
    let number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}

impl Structure {
    pub(super) fn new(kind: DocumentKind) -> Structure {
        let mut structure = Structure {
            clients: HashMap::new(),
            types: HashMap::new(),
            order: Order::default(),
            secret: RandomState::new(),
            kind,
            text: 0,
            extra_blocks: 0,
        };
        structure.text = structure.root_list(CONTENT, None).hash;
        structure
    }

    /// Returns the clock of a client's next edit.
    pub(super) fn clock(&self, client: ClientId) -> u32 {
        self.clients.get(&client).map_or(0, |edits| edits.end)
    }

    pub(super) fn state_vector(&self) -> StateVector {
        self.clients.iter().map(|(client, edits)| (*client, edits.end)).collect()
    }

    /// Returns a hash of the state vector. It is computed for every event, so it does not allocate or sort.
    pub(super) fn hash_clocks(&self) -> u64 {
        let hash = |client: ClientId, clock: u32| mix(mix(client) ^ u64::from(clock));
        let clocks = self.clients.iter().filter(|(_, edits)| edits.end > 0);
        clocks.fold(0, |sum, (client, edits)| sum.wrapping_add(hash(*client, edits.end)))
    }

    /// Returns the number of recorded types and spans.
    pub(super) fn record_count(&self) -> usize {
        self.types.len() + self.order.span_count()
    }

    /// Records an update atomically. For `looks`, see [`Bounds::looks`](crate::update::Bounds::looks).
    /// `before` receives the data [`Structure::remove`] needs to roll the update back.
    pub(super) fn record(
        &mut self,
        update: &Update<'_>,
        looks: &mut usize,
        before: &mut RollbackState,
    ) -> Result<RecordOutcome, UpdateValidationError> {
        *before = RollbackState { looks: *looks, ..RollbackState::default() };
        let entered = self.record_blocks(update, before);
        *looks = before.looks;
        let fit = entered.map(|fit| match fit {
            RecordOutcome::Missing(_) => fit,
            fit => self.missing_delete(update).map_or(fit, RecordOutcome::Missing),
        });
        if !matches!(fit, Ok(RecordOutcome::New | RecordOutcome::Known)) {
            self.remove(before);
        }
        fit
    }

    /// Returns a list's edits in order, grouped into runs of edits by the same client. `parent` must refer to
    /// a shared type.
    pub(super) fn list(&self, parent: Parent<'_>, key: Option<&str>) -> impl Iterator<Item = (Id, u32)> {
        let hash = match parent {
            Parent::Root(name) => self.hash((name, key)),
            Parent::Type(id) => self.hash((id, key)),
            Parent::Neighbours => NO_LIST.hash,
        };
        self.order.runs(hash)
    }

    /// Returns a key that sorts the edits in `content` by position, or `None` for any other edit.
    pub(super) fn text_position(&self, id: Id) -> Option<(u64, u32)> {
        self.order.position(id).filter(|_| self.containing_list(id).hash == self.text)
    }

    /// Rolls back the last update.
    pub(super) fn remove(&mut self, before: &mut RollbackState) {
        for (client, runs, end) in before.clients.drain(..).rev() {
            let clients = &self.clients;
            self.order.truncate(client, end, |id| containing_list(clients, id).hash);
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
        let missing = |delete: &&crate::update::DeleteRange| delete.end() > self.clock(delete.id.client);
        let delete = update.deletes.iter().find(missing)?;
        Some(Id { client: delete.id.client, clock: delete.end() - 1 })
    }

    /// Records each client's blocks in order, making sure that a block's dependencies are recorded first.
    /// Like Yjs, this uses a stack of clients.
    fn record_blocks(
        &mut self,
        update: &Update<'_>,
        before: &mut RollbackState,
    ) -> Result<RecordOutcome, UpdateValidationError> {
        let mut clients: Vec<ClientQueue<'_, '_>> =
            update.clients().map(|blocks| ClientQueue { blocks, next: 0, waits: false }).collect();
        let index_of: HashMap<ClientId, usize> = match clients.len() {
            0 | 1 => HashMap::new(),
            _ => clients.iter().enumerate().map(|(at, client)| (client.blocks[0].id.client, at)).collect(),
        };
        let mut fit = RecordOutcome::Known;
        let mut stack = Vec::new();
        for first in 0..clients.len() {
            stack.push(first);
            while let Some(&at) = stack.last() {
                clients[at].waits = false;
                let Some(block) = clients[at].blocks.get(clients[at].next) else {
                    stack.pop();
                    continue;
                };
                match self.record_block(block, before)? {
                    RecordOutcome::Missing(id) => {
                        let next = index_of.get(&id.client).copied().filter(|next| *next != at);
                        let comes = next.filter(|next| clients[*next].contains(id));
                        let Some(next) = comes else {
                            return Ok(RecordOutcome::Missing(id));
                        };
                        clients[at].waits = true;
                        if clients[next].waits {
                            return Err(UpdateValidationError::OwnFuture);
                        }
                        stack.push(next);
                    }
                    entered => {
                        clients[at].next += 1;
                        if entered == RecordOutcome::New {
                            fit = RecordOutcome::New;
                        }
                        // The next client down the stack may be waiting for only this block, and the
                        // following block may in turn depend on that client.
                        if stack.len() > 1 {
                            stack.pop();
                        }
                    }
                }
            }
        }
        Ok(fit)
    }

    fn record_block(
        &mut self,
        block: &UpdateBlock<'_>,
        before: &mut RollbackState,
    ) -> Result<RecordOutcome, UpdateValidationError> {
        let known = self.clock(block.id.client);
        if block.kind == BlockKind::Skip {
            return Ok(RecordOutcome::Known);
        }
        if block.id.clock > known {
            return Ok(RecordOutcome::Missing(Id { client: block.id.client, clock: known }));
        }
        // This applies to known edits too: another update may have carried the same edits with different
        // content. If only new edits counted here, one peer would proceed while another is still waiting.
        if let Some(missing) = block.dependencies().find(|id| id.clock >= self.clock(id.client)) {
            return Ok(RecordOutcome::Missing(missing));
        }
        if block.end() <= known {
            return Ok(RecordOutcome::Known);
        }
        // The rest of a partly known block must be in the same list as the known part. Garbage is in no list,
        // and Yjs merges it across lists.
        let continues_item = block.id.clock < known && block.kind != BlockKind::Gc;
        let last_list = || self.containing_list(Id { clock: known - 1, ..block.id });
        let entered = match self.list_for_block(block) {
            Ok(list) if continues_item && last_list().hash != list.hash => Err(PlacementError::Strange),
            Ok(list) => self.insert_in_order(block, known, list, before)?,
            misplaced => misplaced,
        };
        let list = entered.unwrap_or_else(|misplaced| {
            before.forgotten.insert(block.id);
            before.is_strange |= matches!(misplaced, PlacementError::Strange);
            NO_LIST
        });
        self.classify_content(block, list, before);
        self.record_type(block, list, before);
        self.push(block, known, list, before);
        Ok(RecordOutcome::New)
    }

    /// Returns the list a block belongs to.
    fn list_for_block(&self, block: &UpdateBlock<'_>) -> Result<List, PlacementError> {
        let BlockKind::Item { origin, right_origin, parent, key, content } = block.kind else {
            return Ok(NO_LIST);
        };
        let mut list = match parent {
            Parent::Neighbours => self.list_between(origin, right_origin)?,
            Parent::Root(name) => self.root_list(name, key),
            Parent::Type(id) => self.nested_list(id, key)?,
        };
        let too_deep =
            matches!(content, ItemContent::Type(_)) && usize::from(list.depth) >= UPDATE_NESTING_MAX;
        if is_invalid_content(content, list) || too_deep {
            return Err(PlacementError::Strange);
        }
        list.forgotten = list.hash == NO_LIST.hash || content == ItemContent::Deleted;
        Ok(list)
    }

    /// Records whether a block needs special wrapping for the merge engine, and whether it contains anything
    /// other than text.
    fn classify_content(&mut self, block: &UpdateBlock<'_>, list: List, before: &mut RollbackState) {
        let BlockKind::Item { content, .. } = block.kind else { return };
        if list.hash == NO_LIST.hash {
            return;
        }
        if self.kind == DocumentKind::Sheet {
            if !list.in_sheet || (list.depth == 0 && !list.keyed) {
                before.is_outside_sheets = true;
                self.extra_blocks += 1;
            }
            if list.in_sheet && content == ItemContent::Values && !block.is_exact {
                before.exceptions.as_they_are.insert(block.id);
            }
            return;
        }
        let in_text = list.hash == self.text;
        if in_text
            && matches!(
                content,
                ItemContent::Binary | ItemContent::Values | ItemContent::Subdocument | ItemContent::Embed
            )
        {
            before.exceptions.in_text.insert(block.id);
        }
        let is_usual = match content {
            ItemContent::Deleted => true,
            ItemContent::Text => in_text,
            ItemContent::Values => list.is_annotation,
            _ => false,
        };
        self.extra_blocks += usize::from(!is_usual);
    }

    fn list_between(&self, left: Option<Id>, right: Option<Id>) -> Result<List, PlacementError> {
        let list = |id: Id| self.containing_list(id);
        match (left.map(list), right.map(list)) {
            (Some(left), Some(right)) if left.hash != right.hash => {
                let is_gone = left.hash == NO_LIST.hash || right.hash == NO_LIST.hash;
                Err(if is_gone { PlacementError::Forgotten } else { PlacementError::Strange })
            }
            (Some(one), _) | (None, Some(one)) => Ok(one),
            (None, None) => Ok(NO_LIST),
        }
    }

    fn root_list(&self, name: &str, key: Option<&str>) -> List {
        List {
            hash: self.hash((name, key)),
            depth: 0,
            keyed: key.is_some(),
            kind: UNSPECIFIED,
            in_sheet: self.kind == DocumentKind::Sheet && OF_SHEET.contains(&name),
            is_annotation: name == ANNOTATIONS && key.is_some(),
            forgotten: false,
        }
    }

    fn nested_list(&self, id: Id, key: Option<&str>) -> Result<List, PlacementError> {
        match self.types.get(&id) {
            Some(&NestedType { depth, kind, in_sheet }) => {
                let hash = self.hash((id, key));
                Ok(List {
                    hash,
                    depth,
                    keyed: key.is_some(),
                    kind,
                    in_sheet,
                    is_annotation: false,
                    forgotten: false,
                })
            }
            None if self.containing_list(id).forgotten => Ok(NO_LIST),
            None => Err(PlacementError::Strange),
        }
    }

    /// Inserts a block's new edits at the correct position in their list.
    fn insert_in_order(
        &mut self,
        block: &UpdateBlock<'_>,
        known: u32,
        list: List,
        before: &mut RollbackState,
    ) -> Result<Result<List, PlacementError>, UpdateValidationError> {
        let BlockKind::Item { origin, right_origin, .. } = block.kind else { return Ok(Ok(list)) };
        if list.hash == NO_LIST.hash {
            return Ok(Ok(list));
        }
        let goes_on = block.id.clock < known;
        let origin = if goes_on { Some(Id { clock: known - 1, ..block.id }) } else { origin };
        let id = Id { clock: known, ..block.id };
        let entry = OrderEntry { id, len: block.end() - known, origin, right_origin, list: list.hash };
        match self.order.insert_entry(&entry, &mut before.looks) {
            Ok(()) => Ok(Ok(list)),
            Err(OrderRejection::Misplaced) => Ok(Err(PlacementError::Strange)),
            Err(OrderRejection::Crowded) => Err(UpdateValidationError::Crowded),
        }
    }

    fn record_type(&mut self, block: &UpdateBlock<'_>, list: List, before: &mut RollbackState) {
        if let BlockKind::Item { content: ItemContent::Type(kind), .. } = block.kind
            && list.hash != NO_LIST.hash
        {
            let nested = NestedType { depth: list.depth + 1, kind, in_sheet: list.in_sheet };
            self.types.insert(block.id, nested);
            before.types.push(block.id);
        }
    }

    fn push(&mut self, block: &UpdateBlock<'_>, known: u32, list: List, before: &mut RollbackState) {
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

    fn containing_list(&self, id: Id) -> List {
        containing_list(&self.clients, id)
    }

    fn hash(&self, value: impl std::hash::Hash) -> u64 {
        self.secret.hash_one(value).max(1)
    }
}

/// Returns the list a known edit belongs to.
fn containing_list(clients: &HashMap<ClientId, ClientEdits>, id: Id) -> List {
    let Some(edits) = clients.get(&id.client) else { return NO_LIST };
    match edits.runs.last() {
        Some(run) if run.start <= id.clock => run.list,
        _ => {
            let at = edits.runs.partition_point(|run| run.start <= id.clock);
            at.checked_sub(1).and_then(|at| edits.runs.get(at)).map_or(NO_LIST, |run| run.list)
        }
    }
}

/// Returns true if the content is invalid for this kind of list. In a spreadsheet, yrs would loop forever on
/// an array containing non-BMP characters, and panic on a formatting attribute where it expects a value.
/// Elsewhere, a type can hold any content: two clients may use the same name for types of different kinds,
/// and since Yjs 14 there is only one kind.
fn is_invalid_content(content: ItemContent, list: List) -> bool {
    match (content, list.kind) {
        (ItemContent::Deleted, _) => false,
        (ItemContent::Format | ItemContent::Text, _) if list.keyed => true,
        _ if list.keyed || !list.in_sheet => false,
        (_, MAP) | (ItemContent::Format | ItemContent::Text, ARRAY) => true,
        (ItemContent::Binary | ItemContent::Values, TEXT | XML_TEXT) => true,
        _ => false,
    }
}

/// The queue of blocks from a single client, used while recording an update.
struct ClientQueue<'u, 'a> {
    blocks: &'u [UpdateBlock<'a>],
    next: usize,
    /// True while this queue is waiting for a block from a client that is higher on the stack.
    waits: bool,
}

impl ClientQueue<'_, '_> {
    /// Returns true if this edit is among the remaining blocks.
    fn contains(&self, id: Id) -> bool {
        self.next < self.blocks.len() && self.blocks.last().is_some_and(|last| id.clock < last.end())
    }
}
