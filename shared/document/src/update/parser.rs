//! Parses an update into a list of blocks and deletions that borrow from the input buffer.
//!
//! A v1 update (Yjs `encoding.js`) starts with the number of clients, followed by each client's block count,
//! id, first clock and blocks. The deletions come next: the number of clients, followed by each client's id,
//! range count and ranges. Each range is a clock and a length.

use std::collections::HashSet;
use std::ops::Range;

use shared::limits::CLOCK_MAX;
use shared::protocol::lib0::{Lib0Reader, write_number};
use shared::protocol::state_vector::{ClientId, StateVector};

use super::content::{self, ItemContent};
use super::{ClockRange, UpdateLimits, UpdateSummary, UpdateValidationError, Weight, write_numbers};

/// Id of one edit (Yjs: item id).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Id {
    /// The client that made the edit.
    pub client: ClientId,
    /// The edit's per-client sequence number.
    pub clock: u32,
}

/// Parent of a block.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub enum Parent<'a> {
    /// The parent is not specified and is inherited from the block's neighbors.
    Neighbours,
    /// A root type of the document.
    Root(&'a str),
    /// The shared type created by this edit.
    Type(Id),
}

/// Kind of a block.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BlockKind<'a> {
    /// Deleted edits whose content was dropped.
    Gc,
    /// Edits missing from this update.
    Skip,
    /// An item.
    Item {
        /// The item's left neighbor at the time of insertion.
        origin: Option<Id>,
        /// The item's right neighbor at the time of insertion.
        right_origin: Option<Id>,
        /// The shared type that contains the item.
        parent: Parent<'a>,
        /// The item's key, if the parent is a map.
        key: Option<&'a str>,
        /// The item's content.
        content: ItemContent,
    },
}

/// Consecutive edits by one client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UpdateBlock<'a> {
    /// The first edit.
    pub id: Id,
    /// Number of edits.
    pub len: u32,
    /// The block kind.
    pub kind: BlockKind<'a>,
    /// True if the block round-trips through the merge engine unchanged.
    pub(crate) is_exact: bool,
    /// The block's byte range in the update.
    pub(crate) bytes: Range<usize>,
    /// Byte offset of the block's content in the update.
    pub(crate) content_at: usize,
}

impl UpdateBlock<'_> {
    /// Returns the clock after the last edit.
    pub fn end(&self) -> u32 {
        self.id.clock + self.len
    }

    /// Returns the edits that the block refers to: its neighbors or, if it has none, its parent.
    pub(crate) fn dependencies(&self) -> impl Iterator<Item = Id> {
        let ids = match self.kind {
            BlockKind::Item { parent: Parent::Type(parent), .. } => [Some(parent), None],
            BlockKind::Item { origin, right_origin, .. } => [origin, right_origin],
            BlockKind::Gc | BlockKind::Skip => [None; 2],
        };
        ids.into_iter().flatten()
    }
}

/// A range of one client's deleted edits.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct DeleteRange {
    /// The first deleted edit.
    pub id: Id,
    /// Number of deleted edits.
    pub len: u32,
}

impl DeleteRange {
    /// Returns the clock after the last deleted edit.
    pub fn end(&self) -> u32 {
        self.id.clock + self.len
    }
}

/// A parsed and validated update.
#[derive(Debug, Clone, Default)]
pub struct Update<'a> {
    /// Blocks, sorted by client and then by clock, without gaps.
    pub blocks: Vec<UpdateBlock<'a>>,
    /// Deletions, sorted by client and then by clock, without overlap.
    pub deletes: Vec<DeleteRange>,
    /// Byte offset of the deletions in the update.
    deletes_at: usize,
}

impl<'a> Update<'a> {
    /// Parses an update. Every count is checked against the number of remaining bytes before memory is
    /// allocated for it.
    ///
    /// # Errors
    ///
    /// Returns [`UpdateValidationError`] if the update is malformed or exceeds `bounds`. The variant gives
    /// the cause.
    pub fn parse(bytes: &'a [u8], bounds: UpdateLimits) -> Result<Update<'a>, UpdateValidationError> {
        Ok(Parser::run(bytes, bounds, Retention::All, &mut |_| {})?.update)
    }

    /// Validates an update of any size like [`Update::parse`], but without storing its blocks. Returns the
    /// update's estimated memory usage and its state vector.
    ///
    /// # Errors
    ///
    /// Fails if the update is invalid.
    pub fn measure(bytes: &[u8]) -> Result<(Weight, StateVector), UpdateValidationError> {
        let walk = Parser::run(bytes, UpdateLimits::DOCUMENT, Retention::Last, &mut |_| {})?;
        Ok((walk.weight, walk.update.blocks.iter().map(|last| (last.id.client, last.end())).collect()))
    }

    /// Validates an update of any size, and passes its blocks to `visit` instead of storing them. Returns the
    /// deletions.
    pub(super) fn scan(
        bytes: &'a [u8],
        visit: &mut dyn FnMut(&UpdateBlock<'a>),
    ) -> Result<Vec<DeleteRange>, UpdateValidationError> {
        Ok(Parser::run(bytes, UpdateLimits::DOCUMENT, Retention::Deletions, visit)?.update.deletes)
    }

    /// Returns the blocks grouped by client.
    pub fn clients(&self) -> impl Iterator<Item = &[UpdateBlock<'a>]> {
        self.blocks.chunk_by(|a, b| a.id.client == b.id.client)
    }

    /// Returns each client's deletions.
    pub(crate) fn deletes_by_client(&self) -> impl Iterator<Item = (ClientId, &[DeleteRange])> {
        self.deletes.chunk_by(|a, b| a.id.client == b.id.client).map(|ranges| (ranges[0].id.client, ranges))
    }

    /// Returns a block's content type and a reader over its content. `bytes` is the parsed buffer.
    pub(crate) fn content<'b>(block: &UpdateBlock<'_>, bytes: &'b [u8]) -> (u8, Lib0Reader<'b>) {
        (bytes[block.bytes.start] & content::KIND, Lib0Reader::new(&bytes[block.content_at..block.bytes.end]))
    }

    /// Returns the value if the update only writes a single `true` or `false`. `bytes` is the parsed buffer.
    pub fn as_single_bool(&self, bytes: &[u8]) -> Option<bool> {
        let [block @ UpdateBlock { kind: BlockKind::Item { content: ItemContent::Values, .. }, .. }] =
            &self.blocks[..]
        else {
            return None;
        };
        // A count of 1 followed by the lib0 tag.
        match bytes[block.content_at..block.bytes.end] {
            [1, 120] => Some(true),
            [1, 121] => Some(false),
            _ => None,
        }
    }

    /// Returns true if the whole update round-trips through the merge engine unchanged.
    pub(crate) fn round_trips_exactly(&self) -> bool {
        self.blocks.iter().all(|block| block.is_exact)
    }

    /// Re-encodes the update with the given blocks marked as deleted and their content removed. Blocks are
    /// identified by the id of their first edit. `bytes` is the parsed buffer.
    pub(crate) fn without_blocks(&self, bytes: &[u8], forgotten: &HashSet<Id>) -> Vec<u8> {
        self.rewrite(bytes, |block, out| {
            if forgotten.contains(&block.id) {
                out.push(content::GC);
                write_number(out, u64::from(block.len));
            } else {
                out.extend_from_slice(&bytes[block.bytes.clone()]);
            }
            1
        })
    }

    /// Re-encodes the update with replacement blocks. `write` appends a block's replacement and returns how
    /// many blocks it wrote.
    pub(super) fn rewrite(
        &self,
        bytes: &[u8],
        mut write: impl FnMut(&UpdateBlock<'a>, &mut Vec<u8>) -> u64,
    ) -> Vec<u8> {
        let mut out = Vec::with_capacity(bytes.len());
        write_number(&mut out, self.clients().count() as u64);
        let mut written = Vec::new();
        for blocks in self.clients() {
            let first = blocks[0].id;
            written.clear();
            let count = blocks.iter().map(|block| write(block, &mut written)).sum();
            write_numbers(&mut out, [count, first.client, first.clock.into()]);
            out.extend_from_slice(&written);
        }
        out.extend_from_slice(&bytes[self.deletes_at..]);
        out
    }

    /// Returns the update's clock ranges and deletions.
    pub fn summary(&self) -> UpdateSummary {
        let range = |blocks: &[UpdateBlock<'_>]| {
            let (first, last) = (blocks.first()?, blocks.last()?);
            Some(ClockRange { client: first.id.client, start: first.id.clock, end: last.end() })
        };
        let deletes = self.deletes_by_client().filter_map(|(client, it)| Some((client, it.last()?.end())));
        UpdateSummary { clocks: self.clients().filter_map(range).collect(), deletes: deletes.collect() }
    }
}

struct Parser<'a> {
    reader: Lib0Reader<'a>,
    bounds: UpdateLimits,
    /// Number of values read so far, including blocks.
    values: usize,
    keep: Retention,
    update: Update<'a>,
    weight: Weight,
}

/// Selects which parts of an update the parser retains.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Retention {
    All,
    /// Retains only the last block from each client.
    Last,
    /// Retains only the deletions. The blocks are passed to a visitor.
    Deletions,
}

impl<'a> Parser<'a> {
    fn run(
        bytes: &'a [u8],
        bounds: UpdateLimits,
        keep: Retention,
        visit: &mut dyn FnMut(&UpdateBlock<'a>),
    ) -> Result<Parser<'a>, UpdateValidationError> {
        if bytes.len() > bounds.bytes {
            return Err(UpdateValidationError::TooLong(bounds.bytes));
        }
        let (reader, weight) = (Lib0Reader::new(bytes), Weight::from_encoded_len(bytes.len()));
        let mut walk = Parser { reader, bounds, values: 0, keep, update: Update::default(), weight };
        walk.clients(visit)?;
        walk.deletions()?;
        match walk.reader.remaining() {
            0 => Ok(walk),
            trailing => Err(UpdateValidationError::Trailing(trailing)),
        }
    }

    fn clients(&mut self, visit: &mut dyn FnMut(&UpdateBlock<'a>)) -> Result<(), UpdateValidationError> {
        let count = self.reader.count(3)?;
        if count > self.bounds.clients {
            return Err(UpdateValidationError::TooManyClients(self.bounds.clients));
        }
        let mut named = SeenClients::default();
        for _ in 0..count {
            let blocks = self.reader.count(2)?;
            let client = self.reader.number()?;
            let mut clock = self.clock()?;
            if blocks == 0 {
                return Err(UpdateValidationError::EmptyBlock);
            }
            named.insert_unique(client)?;
            let mut previous = None;
            for number in 1..=blocks {
                let values_before = self.values;
                let block = self.block(Id { client, clock })?;
                self.weight.add_block(&block, self.values - values_before - 1, previous);
                (clock, previous) = (block.end(), Some(block.id));
                if self.keep == Retention::Deletions {
                    visit(&block);
                } else if self.keep == Retention::All || number == blocks {
                    self.update.blocks.push(block);
                }
            }
        }
        Ok(())
    }

    fn block(&mut self, id: Id) -> Result<UpdateBlock<'a>, UpdateValidationError> {
        self.count_values(1)?;
        let start = self.reader.position();
        let info = self.reader.byte()?;
        let (mut is_exact, mut content_at) = (true, start);
        let (kind, len) = match info {
            content::GC => (BlockKind::Gc, self.clock()?),
            content::SKIP => (BlockKind::Skip, self.clock()?),
            _ => {
                let kind = self.item_header(info)?;
                content_at = self.reader.position();
                let read = ItemContent::read(&mut self.reader, info)?;
                self.count_values(read.values)?;
                is_exact = read.is_exact;
                (kind(read.content), read.len)
            }
        };
        if len == 0 {
            return Err(UpdateValidationError::EmptyBlock);
        }
        end_clock(id.clock, len)?;
        let block = UpdateBlock { id, len, kind, is_exact, bytes: start..self.reader.position(), content_at };
        if block.dependencies().any(|other| other.client == id.client && other.clock >= id.clock) {
            return Err(UpdateValidationError::OwnFuture);
        }
        Ok(block)
    }

    /// Reads an item's neighbors, parent and key.
    fn item_header(
        &mut self,
        info: u8,
    ) -> Result<impl FnOnce(ItemContent) -> BlockKind<'a> + use<'a>, UpdateValidationError> {
        let origin = if info & content::HAS_ORIGIN != 0 { Some(self.id()?) } else { None };
        let right_origin = if info & content::HAS_RIGHT_ORIGIN != 0 { Some(self.id()?) } else { None };
        let (mut parent, mut key) = (Parent::Neighbours, None);
        if origin.is_none() && right_origin.is_none() {
            parent = match self.reader.number()? {
                1 => Parent::Root(self.reader.text()?),
                0 => Parent::Type(self.id()?),
                _ => return Err(UpdateValidationError::Parent),
            };
            if info & content::HAS_KEY != 0 {
                key = Some(self.reader.text()?);
            }
        }
        Ok(move |content| BlockKind::Item { origin, right_origin, parent, key, content })
    }

    fn deletions(&mut self) -> Result<(), UpdateValidationError> {
        self.update.deletes_at = self.reader.position();
        let count = self.reader.count(2)?;
        if count > self.bounds.clients {
            return Err(UpdateValidationError::TooManyClients(self.bounds.clients));
        }
        let mut named = SeenClients::default();
        for _ in 0..count {
            let client = self.reader.number()?;
            named.insert_unique(client)?;
            let ranges = self.reader.count(2)?;
            self.count_values(ranges)?;
            let mut end = 0;
            for _ in 0..ranges {
                let (clock, len) = (self.clock()?, self.clock()?);
                if len == 0 || clock < end {
                    return Err(UpdateValidationError::DeleteOrder);
                }
                end = end_clock(clock, len)?;
                self.weight.add_deletion();
                if self.keep != Retention::Last {
                    self.update.deletes.push(DeleteRange { id: Id { client, clock }, len });
                }
            }
        }
        Ok(())
    }

    fn id(&mut self) -> Result<Id, UpdateValidationError> {
        Ok(Id { client: self.reader.number()?, clock: self.clock()? })
    }

    fn clock(&mut self) -> Result<u32, UpdateValidationError> {
        match self.reader.number_u32()? {
            clock if clock <= CLOCK_MAX => Ok(clock),
            _ => Err(UpdateValidationError::Clock),
        }
    }

    fn count_values(&mut self, values: usize) -> Result<(), UpdateValidationError> {
        self.values += values;
        if self.values > self.bounds.blocks {
            return Err(UpdateValidationError::TooManyBlocks(self.bounds.blocks));
        }
        Ok(())
    }
}

fn end_clock(start: u32, len: u32) -> Result<u32, UpdateValidationError> {
    start.checked_add(len).filter(|end| *end <= CLOCK_MAX).ok_or(UpdateValidationError::Clock)
}

/// The clients seen so far. The first few are stored inline, because most updates involve only one client.
#[derive(Default)]
struct SeenClients {
    first: [Option<ClientId>; 4],
    more: HashSet<ClientId>,
}

impl SeenClients {
    fn insert_unique(&mut self, client: ClientId) -> Result<(), UpdateValidationError> {
        for place in &mut self.first {
            match place {
                Some(named) if *named == client => return Err(UpdateValidationError::ClientTwice(client)),
                Some(_) => {}
                None => {
                    *place = Some(client);
                    return Ok(());
                }
            }
        }
        if self.more.insert(client) { Ok(()) } else { Err(UpdateValidationError::ClientTwice(client)) }
    }
}
