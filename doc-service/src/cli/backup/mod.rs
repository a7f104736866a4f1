//! `rustidocs-server backup` and `restore` (`docs/BACKUP.md`). An archive is a zip file:
//!
//! | name | content |
//! |---|---|
//! | `backup.json` | its version and time, the members, and each document with its links |
//! | `documents/N/state.yjs` | a document, as one Yjs v1 update |
//! | `documents/N/comments.json` | its threads, if it has some |
//! | `documents/N/TITLE.md`, `.xlsx` | the same for people |
//! | `objects/…` | the object store: versions and the trash |
//! | `audit.json`, `secret` | the audit log for people; the secret of a data folder |
//!
//! # Layout
//!
//! - `save`: writes an archive. `restore`: brings it back.

mod restore;
mod save;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustidocs_runtime::client::Command;
use rustidocs_runtime::fs;
use rustidocs_runtime::time::now_ms;
use serde::{Deserialize, Serialize};
use shared::names::{DocumentId, LAST_BACKUP_KEY};

use crate::auth::links::Link;
use crate::runtime::fetch::Failure;
use crate::service::Service;
use crate::store::catalog::Meta;

const CONTENTS: &str = "backup.json";
const OBJECTS: &str = "objects/";
const SECRET: &str = "secret";

/// Version of the form of an archive.
const VERSION: u32 = 1;

/// Work on an archive.
#[derive(Debug)]
pub enum Task {
    /// Writes this file.
    Backup(PathBuf),
    /// Brings back all of this file, or one document.
    Restore(PathBuf, Option<DocumentId>),
}

#[derive(Debug, Serialize, Deserialize)]
struct Contents {
    version: u32,
    /// Unix milliseconds.
    time: u64,
    /// The fields of the hash of members.
    members: BTreeMap<String, String>,
    documents: Vec<Archived>,
}

#[derive(Debug, Serialize, Deserialize)]
struct Archived {
    meta: Meta,
    links: Vec<Link>,
    /// The name of its state in the archive.
    state: String,
    /// The same for its threads of comments.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    comments: Option<String>,
}

/// What could not be done. The rest is done all the same.
#[derive(Debug, Default)]
struct Faults(usize);

impl Task {
    /// Checks a data folder before its node is started. A mistyped one would give an empty backup.
    ///
    /// # Errors
    ///
    /// A backup is to be made of a folder without documents, or the archive for a restore is missing.
    pub fn check_folder(&self, data: &Path) -> Result<(), Failure> {
        let needed = match self {
            Task::Backup(_) => &data.join("cluster"),
            Task::Restore(file, _) => file,
        };
        Ok(fs::metadata(needed).map(drop).map_err(|error| format!("{}: {error}", needed.display()))?)
    }

    /// Does the work, and prints what it has done. `data` is the data folder, if there is one.
    ///
    /// # Errors
    ///
    /// The archive cannot be written or read, the cluster fails, or something was left out.
    pub async fn run(&self, service: &Arc<Service>, data: Option<&Path>) -> Result<(), Failure> {
        let mut faults = Faults::default();
        if service.history.is_none() {
            println!("Versions and the trash are left out: there is no --objects.");
        }
        match self {
            Task::Backup(file) => save::save(service, file, data, &mut faults).await?,
            Task::Restore(file, only) => {
                restore::restore(service, file, only.as_ref(), data, &mut faults).await?
            }
        }
        if faults.0 == 0 {
            if let Task::Backup(_) = self {
                let note = Command::new("SET").key(LAST_BACKUP_KEY).arg(now_ms().to_string());
                // The backup is complete all the same, for example of a cluster whose disk is full.
                if let Err(error) = service.client.call(note).await {
                    eprintln!("The cluster does not know of this backup: {error}");
                }
            }
            Ok(())
        } else {
            Err(format!(
                "this is not complete: see the {} above",
                if faults.0 == 1 { "line" } else { "lines" }
            )
            .into())
        }
    }
}

impl Faults {
    /// Prints and counts an error.
    fn note<T>(
        &mut self,
        what: impl std::fmt::Display,
        result: Result<T, impl std::fmt::Display>,
    ) -> Option<T> {
        self.0 += usize::from(result.is_err());
        result.inspect_err(|why| eprintln!("{what} is left out: {why}")).ok()
    }
}
