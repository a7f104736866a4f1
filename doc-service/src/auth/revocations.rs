//! A second record of revoked access, which outlives a repair or a restore of the cluster
//! (`docs/decisions/members.md`).
//!
//! A revocation is the id of a link, a member, a member's credential, or a version of a member's role or
//! of sharing settings. It waits in the set `docs:revocations` until it is in the object store.

use std::collections::BTreeSet;

use parking_lot::RwLock;
use rustidocs_document::catalog::{Meta, Sharing};
use rustidocs_runtime::client::{Client, ClientError, Command};
use rustidocs_runtime::task;
use rustidocs_runtime::time::{Duration, timeout};
use sha1::{Digest, Sha1};
use shared::limits::REVOCATIONS_MAX;
use tokio::sync::Notify;

const KEY: &str = "docs:revocations";

/// Timeout for queuing a revocation in the cluster. After that, the write continues in the background.
const WAIT_MAX: Duration = Duration::from_secs(1);

/// The revocations that this service knows of.
#[derive(Debug)]
pub struct Revocations {
    client: Client,
    known: RwLock<BTreeSet<String>>,
    /// This service's pending revocations, in case the cluster is full or loses them.
    pending: RwLock<BTreeSet<String>>,
    /// Notified when a revocation is added.
    pub added: Notify,
}

impl Revocations {
    /// Creates an empty list.
    pub fn new(client: Client) -> Revocations {
        let (known, pending, added) = Default::default();
        Revocations { client, known, pending, added }
    }

    /// Returns true if this id was revoked.
    pub fn contains(&self, id: &str) -> bool {
        self.known.read().contains(id)
    }

    /// Returns the number of known revocations, which only grows.
    pub fn count(&self) -> usize {
        self.known.read().len()
    }

    /// Returns true if a document's sharing settings have been replaced by stricter ones, which were lost.
    pub fn is_outdated(&self, meta: &Meta) -> bool {
        self.contains(&sharing_id(meta))
    }

    /// Restricts a document to administrators if its sharing settings are outdated.
    pub fn restrict(&self, meta: Meta) -> Meta {
        if self.is_outdated(&meta) {
            let (folder_id, folder, shared_folders) = Default::default();
            Meta { sharing: Sharing::default(), folder_id, folder, shared_folders, ..meta }
        } else {
            meta
        }
    }

    /// Records new revocations.
    pub async fn add(&self, ids: Vec<String>) {
        if ids.is_empty() {
            return;
        }
        self.remember(ids.clone());
        extend_with_limit(&mut self.pending.write(), ids.clone());
        let add = ids.iter().fold(Command::new("SADD").key(KEY), Command::arg);
        let client = self.client.clone();
        let queued = task::spawn(async move {
            if let Err(error) = client.call(add.idempotent()).await {
                tracing::warn!(%error, "failed to queue a revocation in the cluster");
            }
        });
        let _ = timeout(WAIT_MAX, queued).await;
        self.added.notify_one();
    }

    /// Adds revocations that were recorded earlier, or by another service.
    pub fn remember(&self, ids: Vec<String>) {
        extend_with_limit(&mut self.known.write(), ids);
    }

    /// Returns this service's revocations that are not in the object store yet.
    pub fn pending(&self) -> Vec<String> {
        self.pending.read().iter().cloned().collect()
    }

    /// Takes over the pending revocations of all services, including any that have stopped.
    ///
    /// # Errors
    ///
    /// Fails if the cluster is unavailable.
    pub async fn load_pending(&self) -> Result<(), ClientError> {
        let queued = match self.client.call(Command::new("SMEMBERS").key(KEY)).await {
            Err(error) if error.is_corruption() => return Ok(()),
            queued => queued?.into_elements().unwrap_or_default(),
        };
        let ids: Vec<String> = queued.iter().filter_map(|id| Some(id.as_str()?.to_owned())).collect();
        self.remember(ids.clone());
        extend_with_limit(&mut self.pending.write(), ids);
        Ok(())
    }

    /// Records that a revocation is in the object store. If the cluster fails, it is merely stored again.
    pub async fn mark_stored(&self, id: &str) {
        self.pending.write().remove(id);
        let _ = self.client.call(Command::new("SREM").key(KEY).arg(id).idempotent()).await;
    }
}

/// Returns the id of a document's current [sharing version](Meta::sharing_version).
pub fn sharing_id(meta: &Meta) -> String {
    let digest = Sha1::digest(format!("{} {} {}", meta.created, meta.sharing_version, meta.id));
    format!("sharing-{}", base16ct::lower::encode_string(&digest))
}

fn extend_with_limit(set: &mut BTreeSet<String>, ids: Vec<String>) {
    for id in ids {
        if set.len() >= REVOCATIONS_MAX {
            return tracing::error!("too many revocations: a repair or restore could reinstate some of them");
        }
        set.insert(id);
    }
}
