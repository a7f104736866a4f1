//! Document history: versions and the trash (`docs/using/history.md`, `docs/decisions/history.md`).
//!
//! The history is a document's permanent log: every edit with its time and author. A version is a position in
//! it. A save that trims the log moves the entries to an adjacent hash in the same transaction, and from
//! there they go to the object store. They thus survive crashes, and typing never waits for the store.
//!
//! # Layout
//!
//! - [`store`]: the object store. `part`: history parts and their encoding.
//! - [`archive`]: archives trimmed entries. `upload`: moves them to the store.
//! - [`timeline`]: all of a document's parts, wherever stored. [`versions`]: the listed positions.
//! - [`trash`]: deleted documents. [`erasure`]: erases their residual data.
//! - `images`: a text document's images, which share its history's directory and lifetime.

pub mod archive;
pub mod erasure;
mod images;
mod part;
#[cfg(feature = "s3")]
mod s3;
pub mod store;
pub mod timeline;
pub mod trash;
mod upload;
pub mod versions;

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, AtomicUsize};

use parking_lot::Mutex;
use rustidocs_runtime::client::Client;
use sha1::{Digest, Sha1};
use shared::names::DocumentId;
use store::Store;
use tokio::sync::Notify;

/// The store directory for all histories.
pub const DOCUMENTS: &str = "documents";

/// The histories of all documents.
#[derive(Debug)]
pub struct HistoryStore {
    client: Client,
    /// Storage for all but the most recent data.
    pub store: Store,
    /// Documents with parts awaiting upload.
    uploads: Mutex<BTreeSet<DocumentId>>,
    has_uploads: Notify,
    /// Bytes that this service has added to the cluster since the store became unavailable.
    waiting_bytes: AtomicUsize,
    /// When this service last triggered a node file rewrite, in Unix milliseconds.
    rewritten_ms: AtomicU64,
}

impl HistoryStore {
    /// Starts with no pending uploads.
    pub fn new(client: Client, store: Store) -> HistoryStore {
        let (uploads, has_uploads, waiting_bytes, rewritten_ms) = Default::default();
        HistoryStore { client, store, uploads, has_uploads, waiting_bytes, rewritten_ms }
    }
}

/// Returns a short name for an id, which may be too long for a file name.
fn digest(id: &str) -> String {
    format!("{:x}", Sha1::digest(id))
}

/// Returns a document's history directory. A later document with the same id gets a different one.
pub fn history_dir(id: &str, created_ms: u64) -> String {
    format!("{DOCUMENTS}/{}-{created_ms}", digest(id))
}
