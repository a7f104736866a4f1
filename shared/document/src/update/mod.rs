//! A Yjs v1 update as bytes. It is parsed without recursion and without trust, before any of it reaches the
//! merge engine.
//!
//! yrs decodes any bytes that it gets. Nested values overflow its stack. A few bytes with a huge count or a
//! clock near 2³² make it panic or loop. Therefore all bytes from others are checked here first.
//!
//! # Layout
//!
//! - [`validate`]: a check that needs no document. It returns the clocks and deletions of an update.
//! - [`walk`]: an update as a list of blocks and deletions that borrow its bytes.
//! - [`pieces`]: splits a long update into short ones.
//! - [`entries`]: many entries of maps, without the merge engine.
//! - [`weight`]: the memory that an update takes once it is applied.
//! - `content`: kinds of content, their lengths, and nested values.
//! - `wrap`: hides content from the merge engine that it would change or misread.

pub(super) mod content;
pub mod entries;
pub mod pieces;
pub mod walk;
pub mod weight;
pub mod wrap;

pub use pieces::Pieces;
use shared::limits::{
    LONG_MESSAGE_BYTES_MAX, MESSAGE_BYTES_MAX, STATE_BYTES_MAX, UPDATE_BLOCKS_MAX, UPDATE_CLIENTS_MAX,
    UPDATE_LOOKS_MAX,
};
use shared::protocol::lib0::BadEncoding;
use shared::protocol::state_vector::{ClientId, StateVector};
pub use walk::{Block, Delete, Update};
pub use weight::Weight;

/// Limits for an update.
#[derive(Debug, Clone, Copy)]
pub struct Bounds {
    /// Maximum length, bytes.
    pub bytes: usize,
    /// Maximum number of blocks, and also of values in all of them.
    pub blocks: usize,
    /// Maximum number of clients with blocks in it.
    pub clients: usize,
    /// Maximum number of comparisons with other edits that were inserted between the same neighbours. If many
    /// people insert at one place, the merge engine compares each edit with each other one.
    pub looks: usize,
    /// Handling of an edit that fits nowhere.
    pub misplaced: MisplacedEdits,
    /// Handling of an update that builds on an unknown edit.
    pub waits: Waits,
}

/// Handling of an edit that fits nowhere.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MisplacedEdits {
    /// The edit is applied as deleted.
    Forget,
    /// The whole update is refused.
    Refuse,
}

/// Handling of an update that builds on an unknown edit.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Waits {
    /// It is not kept.
    Refuse,
    /// It is kept if there is room ([`shared::limits::PENDING_UPDATES_MAX`]).
    Keep,
    /// It is always kept.
    KeepAll,
}

impl Bounds {
    /// Limits for a message of a client.
    pub const MESSAGE: Bounds = Bounds {
        bytes: MESSAGE_BYTES_MAX,
        blocks: UPDATE_BLOCKS_MAX,
        clients: UPDATE_CLIENTS_MAX,
        looks: UPDATE_LOOKS_MAX,
        misplaced: MisplacedEdits::Forget,
        waits: Waits::Keep,
    };
    /// Limits for a client's update that was not published yet.
    pub const UNPUBLISHED: Bounds =
        Bounds { misplaced: MisplacedEdits::Refuse, waits: Waits::Refuse, ..Bounds::MESSAGE };
    /// Limits for a long message of a client, which is applied in pieces.
    pub const LONG_MESSAGE: Bounds = Bounds { bytes: LONG_MESSAGE_BYTES_MAX, ..Bounds::MESSAGE };
    /// Limits for a whole document as it was saved. Nothing is counted, as whatever was accepted must load.
    pub const DOCUMENT: Bounds = Bounds {
        bytes: STATE_BYTES_MAX,
        blocks: usize::MAX,
        clients: usize::MAX,
        looks: usize::MAX,
        misplaced: MisplacedEdits::Forget,
        waits: Waits::Keep,
    };
}

/// Reasons why an update is refused. Nothing of it was applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum BadUpdate {
    /// It is longer than allowed.
    #[error("an update has at most {0} bytes")]
    TooLong(usize),
    /// Its bytes are no valid lib0 encoding.
    #[error("malformed update: {0}")]
    Encoding(#[from] BadEncoding),
    /// Bytes follow after its end.
    #[error("{0} bytes follow after the update")]
    Trailing(usize),
    /// It has more blocks or values than allowed.
    #[error("an update has at most {0} blocks and values")]
    TooManyBlocks(usize),
    /// It has blocks of more clients than allowed.
    #[error("an update can name at most {0} clients")]
    TooManyClients(usize),
    /// One client has two lists of blocks or of deletions.
    #[error("client {0} is named twice")]
    ClientTwice(ClientId),
    /// It has a kind of content that no Yjs client writes, such as a move.
    #[error("content of kind {0} is not taken")]
    Kind(u8),
    /// It has a shared type that is not supported, such as a weak link.
    #[error("a shared type of kind {0} is not taken")]
    Type(u8),
    /// It has a block without edits.
    #[error("a block is empty")]
    EmptyBlock,
    /// A clock is 2³¹ or higher.
    #[error("a clock is too large")]
    Clock,
    /// Its values are nested too deep.
    #[error("values are nested too deep")]
    Nesting,
    /// A format or an embed is not JSON.
    #[error("a format or embed is not JSON")]
    Json,
    /// A block refers to itself or to a later edit of the same client as its neighbour.
    #[error("a block refers to itself or to its own future")]
    OwnFuture,
    /// The deletions of a client are not in order, or are empty.
    #[error("deletions are out of order")]
    DeleteOrder,
    /// The kind of a block's parent is unknown.
    #[error("a block's parent is of no known kind")]
    Parent,
    /// One of its edits fits nowhere.
    #[error(
        "an edit lies where no client can have put it: between neighbours that never stood side by side, or in what holds no such content"
    )]
    Misplaced,
    /// It adds something to a sheet document that is no part of its sheets.
    #[error("a sheet document holds only the maps sheets, names, notes and choices")]
    OutsideSheets,
    /// It would take too long to order its edits among others with the same neighbours.
    #[error("too many edits at one place")]
    Crowded,
    /// It builds on an unknown edit, and too many updates wait already. It is still in the log and can be
    /// read from there later.
    #[error("too many updates wait for others")]
    NoRoom,
    /// The merge engine refused it. Or the engine broke, and was rebuilt without the update.
    #[error("the merge engine refused the update")]
    Engine,
}

/// The clocks and deletions of an update, found without a document.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct UpdateFacts {
    /// For each client, the clocks of its blocks, in the order of the bytes. Gaps between blocks count as
    /// covered.
    pub clocks: Vec<ClockRange>,
    /// For each client with deletions, the end of the last one. All edits up to it must be known before all
    /// deletions can be applied.
    pub deletes: Vec<(ClientId, u32)>,
}

/// Clocks of one client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClockRange {
    /// The client.
    pub client: ClientId,
    /// The first clock.
    pub start: u32,
    /// The clock after the last one.
    pub end: u32,
}

impl UpdateFacts {
    /// Returns true if the update changes nothing.
    pub fn is_empty(&self) -> bool {
        self.clocks.is_empty() && self.deletes.is_empty()
    }

    /// Returns the state vector that is known once this update is. Its author gets it as *saved*.
    pub fn state_vector(&self) -> StateVector {
        self.clocks.iter().map(|range| (range.client, range.end)).collect()
    }
}

/// Checks an update of a client without a document. This takes a few hundred nanoseconds for a keystroke.
///
/// # Errors
///
/// [`BadUpdate`] if the update is malformed or exceeds the limits of a message. The variant names the fault.
pub fn validate(update: &[u8]) -> Result<UpdateFacts, BadUpdate> {
    Ok(Update::walk(update, Bounds::MESSAGE)?.facts())
}

#[cfg(test)]
#[path = "tests.rs"]
mod tests;
