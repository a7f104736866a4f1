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
//! - `queue`: orders the calls for each document.
//! - [`reads`]: reads and exports. [`excerpts`]: ranges and charts that are embedded in text documents.
//! - [`records`]: reads tables and their records. [`conflicts`]: lists conflicts.
//! - `writer`: publishes writes. `scratch`, `workbook`, `text`: apply them to the scratch copy.
//! - `csv_upload`: finds the changed fields of an uploaded file.
//! - `receipts`: `Idempotency-Key` and `If-Match` across services. `bases`: the revisions that clients have
//!   read.
//! - [`revision`]: the names of a document's states.
//! - [`versions`]: versions and the trash. [`changes`], `sheet_changes`: attribute changes to authors and
//!   revert them.
//! - [`comments`]: comment threads. `anchors`: their positions.

mod anchors;
mod bases;
pub mod call;
pub mod changes;
pub mod commands;
pub mod comments;
pub mod conflicts;
mod csv_upload;
mod envelope;
pub mod excerpts;
mod markdown_changes;
pub mod problem;
pub(super) mod queue;
pub mod reads;
mod receipts;
pub mod records;
pub mod revision;
pub mod schemas;
mod scratch;
mod sheet_changes;
mod text;
pub mod versions;
mod workbook;
mod writer;

pub use call::{ApiCall, CallResponse};
pub use envelope::CommandEnvelope;
pub use problem::Problem;
pub use scratch::initial_state;
pub use writer::named_author;
