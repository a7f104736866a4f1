//! The document service: WebSocket clients in front, the cluster behind, and one room for each open document.
//!
//! # Examples
//!
//! The service turns the Yjs state of a document into what programs read.
//!
//! ```
//! use doc_service::export::{Format, read};
//! use rustidocs_document::{Kind, TextDocument};
//!
//! let state = TextDocument::new(1)?.splice(0, 0, "Hello", 0)?.ok_or("nothing has changed")?;
//! assert_eq!(read(Kind::Text, &state, Format::Text)?, "Hello");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Layout
//!
//! The modules are floors of a house. No module imports from a floor above its own (`cargo xtask tidy`). From
//! the top down:
//!
//! - [`start`]: starts and stops the service. [`admin`]: `invite`, `leave`, `doctor` and `health`.
//! - [`http`]: documents by HTTP, and the upgrade to WebSocket. [`backup`]: archives.
//! - [`control`]: documents by RESP only.
//! - [`program`]: reads, writes and events for programs without Yjs.
//! - [`sheet`]: spreadsheets in browsers.
//! - [`gateway`]: WebSocket clients.
//! - [`service`]: the state that all endpoints share.
//! - [`directory`]: the open documents.
//! - [`room`]: one open document.
//! - [`save`]: writes snapshots, and loads documents.
//! - [`export`]: documents as text, CSV and JSON. [`memory`]: the bound on the memory of documents.
//!   [`finding`]: the list as one person sees it, and the search.
//! - [`catalog`]: the list of documents. [`outbox`]: messages that wait for a client, and reasons to close
//!   its connection. [`announce`]: messages for all services. [`auth`]: rights of clients.
//! - [`comments`]: the threads of documents, in the cluster.
//! - [`history`]: versions and the trash, in an object store.
//! - [`webhooks`]: tells other programs about documents. [`fetch`]: requests to other servers.
//! - [`local_node`]: the node that runs beside the service. [`survey`]: the machines of the cluster.
//! - [`config`]: the command line. [`log`]: the log. [`metrics`]: counters. [`health`]: tells if edits can be
//!   saved. [`beat`]: lets timers ring together.
//!
//! # State
//!
//! The cluster stores each document as a channel, a log and a last snapshot. The service holds only data that
//! the cluster has or is about to get. It may therefore be killed at any time, and two services may have the
//! same document open.

pub mod admin;
pub mod announce;
pub mod auth;
pub mod backup;
pub mod beat;
pub mod catalog;
pub mod comments;
pub mod config;
pub mod control;
pub mod directory;
pub mod export;
pub mod fetch;
pub mod finding;
pub mod gateway;
pub mod health;
pub mod history;
pub mod http;
pub mod local_node;
pub mod log;
pub mod memory;
pub mod metrics;
pub mod outbox;
pub mod program;
pub mod room;
pub mod save;
pub mod service;
pub mod sheet;
pub mod start;
pub mod survey;
pub mod webhooks;
