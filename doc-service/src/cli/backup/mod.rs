//! `rustidocs-server backup` and `restore` (`docs/hosting/backup.md`). An archive is a zip file:
//!
//! | name | content |
//! |---|---|
//! | `backup.json` | its version and time, the members, and each document with its links |
//! | `documents/N/state.yjs` | a document, as one Yjs v1 update, unless `objects` has the same file |
//! | `documents/N/comments.json` | its threads, if any |
//! | `documents/N/TITLE.md`, `.xlsx` | a human-readable copy |
//! | `objects/…` | the object store: versions and the trash |
//! | `chain.json` | the earlier archives, and which of them holds each document and object |
//! | `spare/…` | second copies of `backup.json` and `chain.json`, which everything else depends on |
//! | `audit.json`, `secret` | the human-readable audit log; the data directory's secret |
//!
//! # Layout
//!
//! - `save`: writes an archive. `restore`: restores data from an archive.
//! - `chain`: links an incremental backup to the earlier ones. `new_file`: protects existing archives.
//! - `reader`: reads the intact entries of an archive. `contents`: finds what a chain of archives holds.
//! - `schedule`: decides when and on which service automatic backups run. `destination`: stores them.

mod chain;
mod contents;
mod destination;
mod new_file;
mod reader;
mod restore;
mod save;
mod schedule;

pub use schedule::Schedule;

use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustidocs_document::api::Stored;
use rustidocs_runtime::client::Command;
use rustidocs_runtime::fs;
use rustidocs_runtime::time::now_ms;
use serde::{Deserialize, Serialize};
use shared::names::{DocumentId, LAST_BACKUP_KEY};

use crate::auth::folders::StoredFolder;
use crate::auth::links::ShareLink;
use crate::runtime::fetch::Failure;
use crate::service::Service;
use crate::store::catalog::Meta;
use crate::store::history::identity::store_id;

const CONTENTS: &str = "backup.json";
const OBJECTS: &str = "objects/";
const SECRET: &str = "secret";
const SPARE: &str = "spare/";

/// Archive format version. Version 1 has no chain.
const VERSION: u32 = 2;

/// A backup or restore operation.
#[derive(Debug)]
pub enum BackupTask {
    /// Writes a backup to the given file, optionally with only the changes since another backup.
    Backup(PathBuf, Option<PathBuf>),
    /// Restores either the whole archive or a single document from it.
    Restore(PathBuf, Option<DocumentId>),
}

#[derive(Debug, Serialize, Deserialize)]
struct Manifest {
    version: u32,
    /// The backup time, as a Unix timestamp in milliseconds.
    time: u64,
    /// The fields of the members hash.
    members: BTreeMap<String, String>,
    /// The folders by id. Earlier versions stored theirs with the members.
    #[serde(default)]
    folders: BTreeMap<String, StoredFolder>,
    documents: Vec<ArchivedDocument>,
}

#[derive(Debug, Serialize, Deserialize)]
struct ArchivedDocument {
    #[serde(serialize_with = "Stored::serialize_stored")]
    meta: Meta,
    links: Vec<ShareLink>,
    /// Archive path of the document state.
    state: String,
    /// The path of the document's comment threads in the archive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    comments: Option<String>,
    /// The position of its archive in the chain.
    #[serde(skip)]
    archive: usize,
}

/// Counts the items that failed. A failure does not stop the remaining items from being processed.
#[derive(Debug, Default)]
struct Report {
    skipped: usize,
    /// True if messages go to the log instead of the terminal.
    is_logged: bool,
}

impl BackupTask {
    /// Checks a data directory before starting its node. A mistyped path would produce an empty backup.
    ///
    /// # Errors
    ///
    /// Fails if the directory to back up has no documents, or the archive to restore is missing.
    pub fn check_data_dir(&self, data: &Path) -> Result<(), Failure> {
        let needed = match self {
            BackupTask::Backup(..) => &data.join("cluster"),
            BackupTask::Restore(file, _) => file,
        };
        Ok(fs::metadata(needed).map(drop).map_err(|error| format!("{}: {error}", needed.display()))?)
    }

    /// Runs the task and prints a summary. `data` is the data directory, if any.
    ///
    /// # Errors
    ///
    /// Fails if the archive cannot be written or read, a cluster error occurs, or any item is skipped.
    pub async fn run(&self, service: &Arc<Service>, data: Option<&Path>) -> Result<(), Failure> {
        let started_ms = now_ms();
        let mut faults = Report::default();
        let id = match store_id(&service.client).await {
            // A corrupt slot must not get in the way of restoring other documents.
            Err(error) if error.is_corruption() && matches!(self, BackupTask::Restore(..)) => None,
            id => faults.record("the check of the object store", id).flatten(),
        };
        check_object_store(service, id, &mut faults);
        match self {
            BackupTask::Backup(file, since) => {
                save::save(service, file, since.as_deref(), data, &mut faults).await?
            }
            BackupTask::Restore(file, only) => {
                restore::restore(service, file, only.as_ref(), data, &mut faults).await?
            }
        }
        if faults.skipped > 0 {
            let lines = if faults.skipped == 1 { "line" } else { "lines" };
            return Err(format!("finished with errors: see the {lines} above").into());
        }
        if let BackupTask::Backup(..) = self {
            record_backup(service, started_ms).await;
        }
        Ok(())
    }
}

/// Makes sure that only the object store with the cluster's `id` is used.
fn check_object_store(service: &Service, id: Option<String>, faults: &mut Report) {
    match (&service.history, id) {
        (Some(history), Some(id)) => history.store.require_marker(&id),
        (Some(_), None) => {}
        (None, Some(_)) => {
            let why = "this cluster has an object store: specify it with --objects";
            faults.skip("images, version history and the trash", why);
        }
        (None, None) => faults.note("Skipping version history and trash because --objects is not set."),
    }
}

/// Records the time of a complete and verified backup for monitoring.
async fn record_backup(service: &Service, time_ms: u64) {
    let note = Command::new("SET").key(LAST_BACKUP_KEY).arg(time_ms.to_string()).idempotent();
    // The backup is complete even if this step fails, for example because the cluster's disk is full.
    if let Err(error) = service.client.call(note).await {
        tracing::warn!(%error, "failed to record this backup in the cluster");
    }
}

impl Report {
    /// Prints and counts an error.
    fn record<T>(&mut self, what: impl Display, result: Result<T, impl Display>) -> Option<T> {
        result.inspect_err(|why| self.skip(what, why)).ok()
    }

    fn skip(&mut self, what: impl Display, why: impl Display) {
        self.skipped += 1;
        if self.is_logged {
            tracing::error!("the backup skipped {what}: {why}");
        } else {
            eprintln!("skipped {what}: {why}");
        }
    }

    fn note(&self, message: impl Display) {
        if self.is_logged {
            tracing::info!("{message}");
        } else {
            println!("{message}");
        }
    }
}
