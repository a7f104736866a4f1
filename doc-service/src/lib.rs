//! The document service. It sits between WebSocket clients and the cluster, with one room per open document.
//!
//! # Examples
//!
//! The service converts a document's Yjs state into formats for API clients.
//!
//! ```
//! use doc_service::store::export::readable_snapshot_from_state;
//! use rustidocs_document::{DocumentKind, TextDocument};
//!
//! let state = TextDocument::new(1)?.splice(0, 0, "Hello", 0)?.ok_or("nothing has changed")?;
//! assert_eq!(readable_snapshot_from_state(DocumentKind::Text, &state)?, "Hello");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Layout
//!
//! Each module imports only those below it (`cargo xtask tidy` checks this):
//!
//! - [`start`]: starts and stops the service.
//! - [`cli`]: subcommands for operators.
//! - [`api`]: HTTP, WebSocket and Redis clients.
//! - [`replica`]: one live copy of each document that the web app or the API is using.
//! - [`service`]: the state that all endpoints share. [`local_node`]: the cluster node managed by the
//!   service.
//! - [`room`]: relays and saves the edits of one open document.
//! - [`config`]: the command line.
//! - [`store`]: the catalog, history, comments, search and webhooks.
//! - [`auth`]: authentication and permissions.
//! - [`runtime`]: outboxes, metrics, logging and timers.
//!
//! # State
//!
//! The cluster stores each document as a channel, a log and the latest snapshot. All of the service's data is
//! either already in the cluster or about to be written there. As a result, the service can safely be killed
//! at any time, and multiple instances can have the same document open.

pub mod api;
pub mod auth;
pub mod cli;
pub mod config;
pub mod local_node;
pub mod replica;
pub mod room;
pub mod runtime;
pub mod service;
pub mod start;
pub mod store;
