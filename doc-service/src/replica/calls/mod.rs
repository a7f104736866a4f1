//! Reads and writes for API clients that do not use Yjs (`docs/building/http-api.md`). The HTTP and
//! `docs:control` handlers just convert each request into an [`ApiCall`].
//!
//! Reads use the document's replica. Writes are atomic: they use a scratch copy, which is discarded if a call
//! fails partway.
//!
//! # Layout
//!
//! - [`call`]: requests and responses. [`schemas`]: their JSON bodies. `commands`: parses commands.
//! - [`problem`]: the error of a failed call.
//! - `envelope`: the request that carries commands on every transport.
//! - [`messages`]: JSON requests and their answers. `inbox`: the stream of JSON edits from Redis clients.
//! - `queue`: orders the calls for each document. `waiting`: the writes for the next batch.
//! - [`reads`]: reads and exports. [`excerpts`]: ranges and charts that are embedded in text documents.
//! - [`records`]: reads tables and their records. [`conflicts`]: lists conflicts.
//! - `writer`: commits batches of writes. `attendance`: shows their authors among the collaborators.
//! - `apply`, `scratch`, `workbook`, `text`: apply writes to the scratch copy.
//! - `csv_upload`: finds the changed fields of an uploaded file.
//! - `receipts`: the responses to idempotent requests. `bases`: the revisions that clients have read.
//! - [`revision`]: the names of a document's states. [`rebase`]: commands that refer to an earlier one.
//! - [`versions`]: versions and the trash. [`changes`], `sheet_changes`: attribute changes to authors and
//!   revert them.
//! - [`comments`]: comment threads. `anchors`: their positions.

mod anchors;
mod apply;
mod attendance;
mod bases;
pub mod call;
pub mod changes;
pub mod commands;
pub mod comments;
pub mod conflicts;
mod csv_upload;
mod envelope;
pub mod excerpts;
pub mod inbox;
mod markdown_changes;
pub mod messages;
pub mod problem;
pub(super) mod queue;
pub mod reads;
pub mod rebase;
mod receipts;
pub mod records;
pub mod revision;
pub mod schemas;
mod scratch;
mod sheet_changes;
mod text;
pub mod versions;
mod waiting;
mod workbook;
mod writer;

pub use call::{ApiCall, CallResponse, named_author};
pub use envelope::CommandEnvelope;
pub use problem::Problem;
pub use scratch::initial_state;
