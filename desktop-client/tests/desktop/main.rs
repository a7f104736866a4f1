//! Tests of the desktop app against real servers.
//!
//! A story starts whole apps on its own display, presses keys, and reads the windows as a screen reader does.
//! That is slow, so stories only check that the parts are wired together. Test a rule in `rustidocs_editor`,
//! a widget beside its code, and syncing in [`session`], which needs no display.
//!
//! # Layout
//!
//! - Support: [`backend`] (servers), [`desktop`] (display, windows, keys), [`sight`] (the screen reader).
//! - Text documents: [`together`], [`other_editors`].
//! - Spreadsheets: [`budget`], [`invoice`], [`parity`].
//! - Managing documents: [`documents`], [`sharing`], [`versions`].
//! - Starting and crashing: [`start`], [`resume`], [`kills`].
//! - Users on other machines: [`hosting`].

#![expect(clippy::expect_used, clippy::panic, reason = "tests fail by panicking")]

mod backend;
mod budget;
mod desktop;
mod documents;
mod hosting;
mod invoice;
mod kills;
mod other_editors;
mod parity;
mod resume;
mod session;
mod sharing;
mod sight;
mod start;
mod together;
mod versions;

/// The banner that is shown without a connection.
const OFFLINE: &str = "You are offline. Your edits are kept and will merge when the connection is back.";
