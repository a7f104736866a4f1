//! The history of documents: versions, and the trash (`docs/VERSIONS.md`, `docs/decisions/history.md`).
//!
//! The history is the log of a document, kept for good: every edit with its time and its author. A version is
//! a position in it. A save that trims the log moves the entries to a hash beside it, in the same
//! transaction. From there they go to the object store. So no crash loses them, and typing never waits for
//! the store.
//!
//! # Layout
//!
//! - [`store`]: the object store. `part`: the pieces of a history, and their bytes.
//! - [`keeping`]: what a save adds. `upload`: moves it to the store.
//! - [`timeline`]: all parts of one document, wherever they are. [`versions`]: the positions that are listed.
//! - [`trash`]: deleted documents. [`erasing`]: their last traces.
//! - `pictures`: the pictures of a text. They lie in the folder of its history, and share its fate.

pub mod erasing;
pub mod keeping;
mod part;
mod pictures;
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

/// The folder of all histories in the store.
pub const DOCUMENTS: &str = "documents";

/// The histories of all documents.
#[derive(Debug)]
pub struct History {
    client: Client,
    /// The place of everything that is not recent.
    pub store: Store,
    /// Documents with parts that wait in the cluster.
    uploads: Mutex<BTreeSet<DocumentId>>,
    has_uploads: Notify,
    /// Bytes that this service has added to the cluster since the store went away.
    waiting_bytes: AtomicUsize,
    /// Time at which this service last had the nodes rewrite their files, Unix milliseconds.
    rewritten_ms: AtomicU64,
}

impl History {
    /// Starts without uploads.
    pub fn new(client: Client, store: Store) -> History {
        let (uploads, has_uploads, waiting_bytes, rewritten_ms) = Default::default();
        History { client, store, uploads, has_uploads, waiting_bytes, rewritten_ms }
    }
}

/// Returns a short name for an id, which may be too long for a file.
fn digest(id: &str) -> String {
    format!("{:x}", Sha1::digest(id))
}

/// Returns the folder of a document's history. A later document with the same id has another one.
pub fn folder(id: &str, created_ms: u64) -> String {
    format!("{DOCUMENTS}/{}-{created_ms}", digest(id))
}
