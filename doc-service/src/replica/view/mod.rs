//! Spreadsheets in browsers. A browser gets what the visible cells show, and sends what the person does.
//!
//! The requests run on the document's replica, so the web app shows the same as the desktop app, calculated
//! by the same code.
//!
//! # Layout
//!
//! - `browsers`: schedules requests and view updates. [`view_outbox`]: the next update for one browser.
//!   [`pages`]: the newest connection of each tab.
//! - [`session`]: the state of one sheet: requests go in, edits and view updates come out. It has no socket.
//!   `session::commands` calls the editor. [`layouts`]: where cells stood when people wrote formulas.
//! - [`client`]: the state of one browser. [`request`]: messages from it. [`view_update`]: messages to it.
//! - [`summary`]: sums of a selection. [`search`]: finds cells.
//! - [`tables`]: answers about sorting and filters. [`charts`]: pictures of charts.
//!
//! # The protocol
//!
//! The address is `/sheets/ID`. All messages are JSON objects in text frames. Rows, columns and sheets have
//! ids, which stay the same when somebody inserts a row above. A cell is `[row, column]`. Each of both is
//! an id, or a position from 0 for lines that the browser does not know. A range is a list of two opposite
//! cells, with the active one first.
//!
//! The query may have `token`, [`pulse=1`](shared::protocol::pulse), and the id of the [`page`](pages).
//!
//! ## From the browser
//!
//! A message is a [`Command`](rustidocs_editor::Command) for the editor, or a [`request::ViewRequest`]. `do`
//! names it. The page has both as TypeScript in `web/src/sheet/protocol.ts`, which a test keeps up to date.
//!
//! A command has a number `n`, which grows. The service answers with `done` and `saved`. A command with a
//! formula has the `layout_id` that the page showed when the formula was written. With the token `seen`,
//! newer values that the command replaces or deletes become [conflicts](rustidocs_sheet::conflict).
//!
//! Messages are carried out in their order. Copying, sorting and filtering wait until the formulas are
//! computed.
//!
//! ## To the browser
//!
//! There is one kind of message. It has only the fields that have changed, see [`view_update::ViewUpdate`].
//! The service makes the next one when the last one was sent. So a slow browser gets the latest state, and
//! not a queue.
//!
//! `done` is the number of the last action that was carried out or refused. `saved` is the number of the last
//! one that is saved: on the disk of every server that could take over.

pub(super) mod browsers;
pub mod charts;
pub mod client;
mod layouts;
pub mod pages;
pub mod request;
mod search;
pub mod session;
mod shown_cell;
mod summary;
pub mod tables;
pub mod view_outbox;
pub mod view_update;

#[cfg(test)]
mod typescript_test;
