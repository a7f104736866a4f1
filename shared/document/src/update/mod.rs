//! Parsing and validation of encoded Yjs v1 updates. Updates are treated as untrusted and are parsed without
//! recursion before they reach the merge engine.
//!
//! yrs does not validate its input. Deeply nested values overflow its stack, and a tiny update with a huge
//! count or a clock near 2³² can make it panic or hang. All remote data is therefore validated here first.
//!
//! # Layout
//!
//! - [`validate`]: validation without a document. Returns an update's clocks and deletions.
//! - [`parser`]: parses an update into blocks and deletions that borrow from the input buffer.
//! - [`chunks`]: splits a large update into small ones.
//! - [`entries`]: reads and writes map entries in bulk, bypassing the merge engine.
//! - [`ready`]: separates what a document can apply now from what has missing dependencies.
//! - [`redact`]: withholds values from readers.
//! - [`tail`]: merges a few edits into an encoded text document.
//! - [`weight`]: an update's memory footprint once applied.
//! - `content`: kinds of content, their lengths, and nested values.
//! - `wrap`: encodes content in an opaque form if the merge engine would otherwise alter or misread it.

pub mod chunks;
pub(super) mod content;
pub mod entries;
pub mod parser;
pub mod ready;
pub mod redact;
pub mod tail;
pub mod weight;
pub mod wrap;

pub use chunks::UpdateChunks;
pub use parser::{DeleteRange, Update, UpdateBlock};
use shared::limits::{
    LONG_MESSAGE_BYTES_MAX, MESSAGE_BYTES_MAX, STATE_BYTES_MAX, UPDATE_BLOCKS_MAX, UPDATE_CLIENTS_MAX,
    UPDATE_LOOKS_MAX,
};
use shared::protocol::lib0::{Lib0Error, write_number};
use shared::protocol::state_vector::{ClientId, StateVector};
pub use weight::Weight;

/// Limits for an update.
#[derive(Debug, Clone, Copy)]
pub struct UpdateLimits {
    /// Maximum size in bytes.
    pub bytes: usize,
    /// Maximum number of blocks. The same limit applies to the total number of values in the blocks.
    pub blocks: usize,
    /// Maximum number of distinct clients that have blocks in the update.
    pub clients: usize,
    /// Maximum number of comparisons with other edits inserted between the same neighbors. When many users
    /// insert at one position, the merge engine compares every pair of edits.
    pub looks: usize,
    /// How to handle an edit with no valid position.
    pub misplaced: MisplacedEditPolicy,
    /// How to handle an update that depends on an unknown edit.
    pub waits: PendingPolicy,
}

/// Policy for edits with no valid position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MisplacedEditPolicy {
    /// The edit is applied, but its content is treated as deleted.
    Forget,
    /// The whole update is rejected.
    Refuse,
}

/// Policy for updates that depend on an unknown edit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PendingPolicy {
    /// Drop the update.
    Refuse,
    /// Buffer the update unless the buffer is full ([`shared::limits::PENDING_UPDATES_MAX`]).
    Keep,
    /// Always buffer the update.
    KeepAll,
}

impl UpdateLimits {
    /// Limits for a client message.
    pub const MESSAGE: UpdateLimits = UpdateLimits {
        bytes: MESSAGE_BYTES_MAX,
        blocks: UPDATE_BLOCKS_MAX,
        clients: UPDATE_CLIENTS_MAX,
        looks: UPDATE_LOOKS_MAX,
        misplaced: MisplacedEditPolicy::Forget,
        waits: PendingPolicy::Keep,
    };
    /// Limits for a client update that has not been published yet.
    pub const UNPUBLISHED: UpdateLimits = UpdateLimits {
        misplaced: MisplacedEditPolicy::Refuse,
        waits: PendingPolicy::Refuse,
        ..UpdateLimits::MESSAGE
    };
    /// Limits for a large client message, which is applied in chunks.
    pub const LONG_MESSAGE: UpdateLimits =
        UpdateLimits { bytes: LONG_MESSAGE_BYTES_MAX, ..UpdateLimits::MESSAGE };
    /// Limits for a complete saved document. Counts are unlimited, because previously accepted content must
    /// always be loadable.
    pub const DOCUMENT: UpdateLimits = UpdateLimits {
        bytes: STATE_BYTES_MAX,
        blocks: usize::MAX,
        clients: usize::MAX,
        looks: usize::MAX,
        misplaced: MisplacedEditPolicy::Forget,
        waits: PendingPolicy::Keep,
    };
}

/// The reason an update was rejected. No part of it was applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum UpdateValidationError {
    /// The update exceeds the size limit.
    #[error("the update exceeds the limit of {0} bytes")]
    TooLong(usize),
    /// The bytes are not valid lib0 encoding.
    #[error("malformed update: {0}")]
    Encoding(#[from] Lib0Error),
    /// The update has trailing bytes.
    #[error("{0} trailing bytes after the update")]
    Trailing(usize),
    /// Too many blocks or values.
    #[error("the update exceeds the limit of {0} blocks and values")]
    TooManyBlocks(usize),
    /// The update contains blocks from too many clients.
    #[error("an update can reference at most {0} clients")]
    TooManyClients(usize),
    /// A client has two block lists or two deletion lists.
    #[error("client {0} is listed twice")]
    ClientTwice(ClientId),
    /// A content type that no Yjs client writes, such as a move.
    #[error("unsupported content type {0}")]
    Kind(u8),
    /// An unsupported shared type, such as a weak link.
    #[error("unsupported shared type {0}")]
    Type(u8),
    /// A block contains no edits.
    #[error("a block is empty")]
    EmptyBlock,
    /// A clock is 2³¹ or higher.
    #[error("a clock value is too large")]
    Clock,
    /// Values are nested too deeply.
    #[error("values are nested too deeply")]
    Nesting,
    /// A format or an embed is not JSON.
    #[error("a formatting attribute or embed is not valid JSON")]
    Json,
    /// A block references itself, or a later edit by the same client, as its neighbor.
    #[error("a block refers to itself or to a later block")]
    OwnFuture,
    /// A client's deletions are out of order or empty.
    #[error("deletions are out of order")]
    DeleteOrder,
    /// A block has an unknown parent kind.
    #[error("a block has an unknown parent type")]
    Parent,
    /// An edit has no valid position.
    #[error(
        "invalid edit position: its neighbors were never adjacent, or its parent cannot hold this content"
    )]
    Misplaced,
    /// The update adds data to a spreadsheet outside its sheets.
    #[error("a spreadsheet can only contain the sheets, names, notes and choices maps")]
    OutsideSheets,
    /// So many edits share the same insertion position that ordering them would take too long.
    #[error("too many edits at the same position")]
    Crowded,
    /// The update depends on an edit that has not been received, and the pending queue is full. The update
    /// remains in the log and can be read again later.
    #[error("too many updates have missing dependencies")]
    NoRoom,
    /// The merge engine rejected the update, or failed and was rebuilt without the update.
    #[error("the merge engine rejected the update")]
    Engine,
}

/// An update's clocks and deletions, extracted without a document.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UpdateSummary {
    /// Each client's clock range, in encoded order. Gaps between blocks count as covered.
    pub clocks: Vec<ClockRange>,
    /// The end clock of each client's last deleted range, if any. The deletions can only be fully applied
    /// once all edits up to that clock have been received.
    pub deletes: Vec<(ClientId, u32)>,
}

/// A range of one client's clocks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClockRange {
    /// The client.
    pub client: ClientId,
    /// The first clock.
    pub start: u32,
    /// The end clock (exclusive).
    pub end: u32,
}

impl UpdateSummary {
    /// Returns true if the update changes nothing.
    pub fn is_empty(&self) -> bool {
        self.clocks.is_empty() && self.deletes.is_empty()
    }

    /// Returns the state vector implied by this update, which is reported to its author as *saved*.
    pub fn state_vector(&self) -> StateVector {
        self.clocks.iter().map(|range| (range.client, range.end)).collect()
    }
}

/// Validates a client update without a document. Takes a few hundred nanoseconds per keystroke.
///
/// # Errors
///
/// Returns [`UpdateValidationError`] if the update is malformed or exceeds the message limits. The variant
/// gives the cause.
pub fn validate(update: &[u8]) -> Result<UpdateSummary, UpdateValidationError> {
    Ok(Update::parse(update, UpdateLimits::MESSAGE)?.summary())
}

/// Writes several variable-length numbers.
pub(crate) fn write_numbers(out: &mut Vec<u8>, numbers: impl IntoIterator<Item = u64>) {
    numbers.into_iter().for_each(|number| write_number(out, number));
}

/// Writes the header of an item that continues a split block at `id`. Its origin is the preceding edit.
fn write_continuation_header(out: &mut Vec<u8>, info: u8, id: parser::Id, right_origin: Option<parser::Id>) {
    out.push(info | content::HAS_ORIGIN);
    write_numbers(out, [id.client, (id.clock - 1).into()]);
    if let Some(right) = right_origin {
        write_numbers(out, [right.client, right.clock.into()]);
    }
}

/// Writes the delete set of an update. The ranges must be grouped by client.
pub(crate) fn write_deletes(out: &mut Vec<u8>, deletes: &[DeleteRange]) {
    let clients = || deletes.chunk_by(|a, b| a.id.client == b.id.client);
    write_number(out, clients().count() as u64);
    for ranges in clients() {
        write_numbers(out, [ranges[0].id.client, ranges.len() as u64]);
        write_numbers(out, ranges.iter().flat_map(|range| [range.id.clock, range.len]).map(u64::from));
    }
}

#[cfg(test)]
#[path = "tests.rs"]
mod tests;
