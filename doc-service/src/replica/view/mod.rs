//! Serves spreadsheets to web clients. A client receives the visible cells already rendered, and sends back
//! the user's actions.
//!
//! Requests run on the document's replica, so the web app and the desktop app show the same results,
//! calculated by the same code.
//!
//! # Layout
//!
//! - `browsers`: schedules requests and view updates. [`view_outbox`]: stores the next update for a web
//!   client. [`tabs`]: tracks each browser tab's latest connection.
//! - [`session`]: a spreadsheet's sans-I/O state machine, which turns requests into edits and view updates.
//!   `session::commands` calls the editor. [`layouts`]: the cell positions at the time each formula was
//!   written.
//! - [`client`]: per-client state. [`request`]: incoming messages. [`view_update`]: outgoing messages.
//! - [`summary`]: selection totals. [`search`]: finds cells.
//! - [`tables`]: sort and filter queries. [`charts`]: chart images. [`download`]: values for offline use.
//!
//! # The protocol
//!
//! The endpoint is `/api/v1/documents/ID/view`. All messages are JSON objects in text frames. Rows, columns
//! and sheets have stable ids that do not change when, for example, a row is inserted. A cell is written as
//! `[row, column]`, where each element is an id, or a zero-based position if the web client does not have the
//! id. A range is a list of two opposite corners, starting with the active cell.
//!
//! The query may include `token`, [`pulse=1`](shared::protocol::heartbeat), and the [`web_app`](pages) id.
//!
//! ## From the browser
//!
//! A message is an editor [`Command`](rustidocs_editor::Command), a [`Gesture`](rustidocs_editor::Gesture) or
//! a [`request::ViewRequest`], tagged by `do`. They have TypeScript definitions in
//! `web/src/sheet/protocol.ts`, which a test keeps up to date.
//!
//! Each command has a sequence number `n`. The service replies with `done` and `saved`. A command containing
//! a formula includes the `layout_id` that was displayed when the formula was written. If a command includes
//! the `seen` token, any newer values that it overwrites or deletes are recorded as
//! [conflicts](rustidocs_sheet::conflict).
//!
//! Messages are processed in order. Copying, sorting and filtering wait until formulas are computed.
//!
//! ## To the browser
//!
//! The service sends a single message type, [`view_update::ViewUpdate`], which contains only the changed
//! fields. Each update is built after the previous update has been sent, so a slow web client receives the
//! latest state rather than a backlog.
//!
//! `done` is the sequence number of the last action that was executed or rejected. `saved` is the sequence
//! number of the last action that is on disk on every server that could take over.

pub(super) mod browsers;
pub mod charts;
pub mod client;
mod download;
mod layouts;
pub mod request;
mod search;
pub mod session;
mod shown_cell;
mod summary;
pub mod tables;
pub mod tabs;
pub mod view_outbox;
pub mod view_update;

#[cfg(test)]
mod typescript_test;
