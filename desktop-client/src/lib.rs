//! The desktop editor.
//!
//! # Examples
//!
//! Connect to a document service and get the web URL of a document:
//!
//! ```
//! let server: desktop_client::session::ServerAddress = "ws://docs.example:8080".parse()?;
//! assert_eq!(server.document_url(&"plan".parse()?).as_deref(), Some("http://docs.example:8080/d/plan"));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Layout
//!
//! - [`command_line`]: command-line arguments. [`convert`]: the file conversion subcommand.
//! - [`session`]: the layer between pages and servers. It does not depend on GTK.
//! - `i18n`: message localization.
//!
//! Without the `window` feature, only the session is built. The feature is enabled by default and adds these
//! modules:
//!
//! - `app`: the main window.
//! - `page`: messages between the window and a page.
//! - `text`, `sheet`: the editor pages for text documents and spreadsheets.
//! - `ui`: the widgets around the page.

#[cfg(feature = "window")]
pub mod app;
pub mod command_line;
pub mod convert;
mod i18n;
#[cfg(feature = "window")]
pub mod page;
pub mod session;
#[cfg(feature = "window")]
pub mod sheet;
#[cfg(feature = "window")]
pub mod text;
#[cfg(feature = "window")]
pub mod ui;
