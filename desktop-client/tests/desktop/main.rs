//! Whole windows on a display of their own. The tests press keys, and read the windows as assistive
//! technologies do.
//!
//! # Layout
//!
//! - [`desktop`]: a display, a session bus, windows, keys.
//! - [`sight`]: the view of assistive technologies on a window.
//! - [`together`]: people who write one text. [`sheets`]: people who fill one sheet.
//! - [`budget`]: two people who keep the budget of one household. [`invoice`]: two windows and a browser.
//! - [`composing`]: letters that need several keys. [`type_ahead`]: keys that come before the document.
//! - [`outages`]: services and windows that stop or die. [`kills`]: everything is killed at once.
//! - [`documents`]: the list of documents. [`sharing`]: links, and people who may only read.
//! - [`browsers`]: people in browsers, who write with somebody at a window.
//! - [`hosting`]: people on other machines, at a service that is hosted as the guide says.
//! - [`other_editors`]: documents that other editors keep in a form of their own.
//! - [`start`]: windows that cannot be opened. [`resume`]: what the next window remembers.
//! - [`comments`]: comments and suggestions.
//! - [`snapshots`]: the document service saves edits that are made by RESP.

#![expect(clippy::expect_used, clippy::panic, reason = "tests fail by panicking")]

mod browsers;
mod budget;
mod comments;
mod composing;
mod desktop;
mod documents;
mod hosting;
mod invoice;
mod kills;
mod other_editors;
mod outages;
mod parity;
mod resume;
mod sharing;
mod sheets;
mod sight;
mod snapshots;
mod start;
mod together;
mod type_ahead;
mod versions;
