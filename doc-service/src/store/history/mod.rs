//! Document history: versions and the trash (`docs/using/history.md`, `docs/decisions/history.md`).
//!
//! The history is a document's permanent log, recording every edit with its timestamp and author. A version
//! is a position in the history. When a save trims the log, the same transaction moves the trimmed entries to
//! a separate hash, from which they are later uploaded to the object store. The entries therefore survive
//! crashes, and editing never blocks on the object store.
//!
//! # Layout
//!
//! - [`store`]: the object store. `part`: history parts and their encoding.
//! - [`identity`]: recognizes the cluster's store. `copies`: keeps new objects in the cluster for a while.
//!   [`probe`]: tests a store. [`inventory`]: the objects that backups expect.
//! - [`archive`]: archives trimmed entries. `upload`: moves them to the store.
//! - [`timeline`]: all parts of a document's history, wherever they are stored. [`versions`]: the positions
//!   that are listed as versions.
//! - [`trash`]: deleted documents. `receipts`: their idempotency keys.
//!   [`erasure`]: erases their residual data.
//! - [`expiry`]: deletes old versions. [`usage`]: what history and trash add to storage budgets.
//! - `images`: a text document's images, which share its history's directory and lifetime.

pub mod archive;
mod copies;
pub mod erasure;
pub mod expiry;
pub mod identity;
mod images;
pub mod inventory;
mod part;
pub mod probe;
mod receipts;
#[cfg(feature = "s3")]
mod s3;
pub mod store;
pub mod timeline;
pub mod trash;
mod upload;
pub mod usage;
pub mod versions;

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicU64, AtomicUsize};

use parking_lot::Mutex;
pub use part::last_missing;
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
    /// The object store, which contains everything except the most recent history.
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
    /// Creates a history store with no pending uploads.
    pub fn new(client: Client, mut store: Store) -> HistoryStore {
        store.inventory = Some(inventory::Inventory(client.clone()));
        let (uploads, has_uploads, waiting_bytes, rewritten_ms) = Default::default();
        HistoryStore { client, store, uploads, has_uploads, waiting_bytes, rewritten_ms }
    }
}

/// Returns a short digest of a document id, because the id itself may be too long for a file name.
pub(crate) fn digest(id: &str) -> String {
    base16ct::lower::encode_string(&Sha1::digest(id))
}

/// Returns a document's history directory. If the id is reused later, the new document has a different
/// directory.
pub fn history_dir(id: &str, created_ms: u64) -> String {
    format!("{DOCUMENTS}/{}-{created_ms}", digest(id))
}
