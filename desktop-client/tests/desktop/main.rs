//! Tests of the desktop app against real servers.
//!
//! Each scenario starts the full app on its own display, sends key presses, and inspects the windows as a
//! screen reader would. This is slow, so scenarios only check that the components are wired together. Logic
//! should be tested in `rustidocs_editor`, widgets next to their code, and syncing in [`session`], which
//! needs no display.
//!
//! # Layout
//!
//! - Support: [`backend`] (servers), [`desktop`] (display, windows, keys), [`accessibility`] (the screen
//!   reader).
//! - The main story, with three kinds of clients: [`failover`].
//! - Text documents: [`collaboration`], [`other_editors`].
//! - Spreadsheets: [`budget`], [`invoice`], [`parity`], [`pivot_tables`].
//! - Managing documents: [`documents`], [`sharing`], [`versions`].
//! - Starting and crashing: [`start`], [`resume`], [`crash_recovery`].
//! - Users on other machines: [`hosting`].

#![expect(clippy::expect_used, clippy::panic, reason = "tests fail by panicking")]

mod accessibility;
mod backend;
mod budget;
mod collaboration;
mod crash_recovery;
mod desktop;
mod documents;
mod failover;
mod hosting;
mod intent;
mod invoice;
mod other_editors;
mod parity;
mod pivot_tables;
mod resume;
mod session;
mod sharing;
mod start;
mod versions;

/// The banner shown while offline.
const OFFLINE: &str = "You’re offline. Changes are saved on this device and will sync when you reconnect.";
