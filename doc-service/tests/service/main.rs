//! Tests the document service as a process, with unmodified clients, on real clusters.
//!
//! Most tests run on our own nodes. Tests for which a Redis 7 Cluster could behave differently run there as
//! well. They cover the whole way: edits of Yjs clients, *saved*, snapshots, SIGKILL, HTTP, `docs:control`,
//! messages of RESP clients, two services, and a full disk.
//!
//! # Layout
//!
//! - `crash`: every process is killed in the middle of typing, several times.
//! - `processes`: nodes and services are killed and stopped while 20 typists type.
//!   `cargo xtask sim processes` runs it for longer.
//! - `alone`: the service with a node of its own. `machines`: several of these, as the guides set them up.
//! - `away`: the cluster cannot be reached for a while. `moving`: slots move while people type. `disk`: a
//!   node's disk is full.
//! - `histories`: documents of Yjs 13 and 14, made from seeds. `programs`: documents of Tiptap, Quill and
//!   others.
//! - `browser`: the application in Chromium. `hocuspocus`: HocuspocusProvider in node.
//! - `yjs`: y-websocket clients in node. `honest`: clients that do much, or reconnect. `saving`: snapshots,
//!   trimming, crashes. `hostile`: bad bytes and slow clients.
//! - `memory`: the bound on the memory of documents.
//! - `foreign`: clients that use only RESP. `control`: `docs:control`. `http`: documents by HTTP.
//! - `api`: programs read and write values, rows, commands and whole documents.
//! - `events`: programs follow documents, or get webhooks. `examples`: the programs in `examples/`.
//! - `sheets`: sheets in browsers. `files`: spreadsheet files of other programs.
//! - `figures`: pictures, ranges and charts in texts.
//! - `rights`: tokens, links, pages of other origins. `refusals`: everything that is refused, in one table.
//! - `versions`: history and the trash. `backup`: archives, and damaged files.
//! - `members`: invitations, sessions, owners, the audit log. `finding`: search, views and folders.
//! - `comments`: threads, suggestions, and the role `comment`.
//! - `roots`: data beside the text or the sheets of a document.
//! - `neighbours`: strangers and guests do not take the places of others.
//! - `health`: settings and faults of servers with which nothing is saved.
//! - `two_services`, `lease`, `race`: two services with the same document.
//! - `upgrading`: data folders of earlier releases.
//! - `confined`: the service with a user that reaches only its own keys and channels.
//! - `encrypted`: HTTPS and `rediss://`.
//! - `support`: shared helpers.

#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, missing_docs)]

mod alone;
mod api;
mod away;
mod backup;
mod browser;
mod comments;
mod confined;
mod control;
mod crash;
mod disk;
mod encrypted;
mod events;
mod examples;
mod figures;
mod files;
mod finding;
mod foreign;
mod health;
mod histories;
mod hocuspocus;
mod honest;
mod hostile;
mod http;
mod lease;
mod machines;
mod members;
mod memory;
mod moving;
mod neighbours;
mod processes;
mod programs;
mod race;
mod refusals;
mod rights;
mod roots;
mod saving;
mod sheets;
mod support;
mod text_files;
mod two_services;
mod upgrading;
mod versions;
mod yjs;
