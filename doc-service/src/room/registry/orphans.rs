//! Finds saved edits that no service has announced, for example after a crash, and opens their documents
//! (`docs/decisions/snapshot-and-state.md`).
//!
//! A document's id in a set of changed documents is first replaced with a *ticket*, `ID\nTIME`. The ticket is
//! removed after a later check finds nothing left to do. An edit during that check adds the id again, so
//! services need no locks.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use rustidocs_runtime::SIMULATED;
use rustidocs_runtime::client::document::{CHANGED_KEYS, DocumentClient, LogEntry};
use rustidocs_runtime::client::{ClientError, Command};
use rustidocs_runtime::time::{Duration, now_ms, sleep};
use shared::limits::ROOMS_MAX;
use shared::names::{DocumentId, workspace_key};
use shared::resp::Value;

use super::RoomRegistry;
use crate::room::save::load::{STILL_PENDING, is_edit};
use crate::room::save::snapshot::StoredKeys;
use crate::room::writes::WriteTurn;
use crate::store::catalog::MetaLookup;
use crate::store::search::parse_time;

/// Minimum interval between sweeps of a set.
const INTERVAL_MIN: Duration = Duration::from_secs(if SIMULATED { 2 } else { 5 });

/// Delay before the next check of a document that could not be opened.
const RETRY_AFTER: Duration = Duration::from_secs(30);

/// Maximum number of members that a sweep reads, and that it checks concurrently.
const MEMBERS_MAX: i64 = 10_000;
const CHECKS_AT_ONCE: usize = 16;

impl RoomRegistry {
    /// Works through the changed documents until the future is dropped.
    pub async fn adopt_orphans(self: &Arc<Self>, save_every: Duration) -> ! {
        // A running service saves its own documents well within this time.
        let interval = (save_every * 3 / 2).max(INTERVAL_MIN);
        // Each set has its own loop, so that an unavailable shard does not delay the others.
        let sweep_forever = |key| async move {
            loop {
                sleep(interval).await;
                if let Err(error) = self.sweep(key, interval).await {
                    tracing::debug!(%error, key, "failed to check the changed documents");
                }
            }
        };
        join_all(CHANGED_KEYS.iter().map(String::as_str).map(sweep_forever)).await;
        std::future::pending().await
    }

    async fn sweep(self: &Arc<Self>, key: &str, interval: Duration) -> Result<(), ClientError> {
        let (client, command) = (&self.context.client, |name| Command::new(name).key(key).idempotent());
        let members = client.call(command("SRANDMEMBER").int(MEMBERS_MAX)).await?;
        let members = BTreeSet::from_iter(members.elements().into_iter().flatten().filter_map(Value::as_str));
        let waiting = BTreeSet::from_iter(members.iter().filter_map(|it| Some(it.split_once('\n')?.0)));
        let now = now_ms();
        let after = |delay: Duration| now + delay.as_millis() as u64;
        let add_ticket = |id: &str, delay| command("SADD").arg(format!("{id}\n{}", after(delay)));
        // A time further ahead than this comes from a wrong clock.
        let is_early = |due: &str| due.parse().is_ok_and(|it| now < it && it < after(RETRY_AFTER + interval));
        let (mut commands, mut checks) = (Vec::new(), Vec::new());
        for member in &members {
            let remove = move || command("SREM").arg(member);
            match member.split_once('\n').map(|(id, due)| (id.parse::<DocumentId>(), due)) {
                None if waiting.contains(member) => {}
                None => commands.extend([add_ticket(member, interval), remove()]),
                Some((Err(_), _)) => commands.push(remove()),
                Some((_, due)) if is_early(due) => {}
                Some((Ok(id), _)) => checks.push(async move {
                    match self.adopt(&id).await {
                        Ok(is_done) => Vec::from_iter(is_done.then(remove)),
                        Err(error) => {
                            tracing::warn!(document = %id, %error, "failed to announce saved edits; will retry");
                            vec![add_ticket(id.as_str(), RETRY_AFTER), remove()]
                        }
                    }
                }),
            }
        }
        commands.extend(stream::iter(checks).buffered(CHECKS_AT_ONCE).concat().await);
        if !commands.is_empty() {
            client.transaction(key, commands).await?;
        }
        Ok(())
    }

    /// Returns true if all of a document's edits have been announced. Otherwise, ensures that they will be.
    pub(super) async fn adopt(self: &Arc<Self>, id: &DocumentId) -> Result<bool, ClientError> {
        let client = &self.context.client;
        let recovered = Box::pin(WriteTurn::recover(client, id)).await;
        recovered.map_err(|error| ClientError::Deadline(error.to_string()))?;
        if client.call(Command::new("EXISTS").key(id.lease_key())).await?.as_int() != Some(0) {
            return Ok(false);
        }
        let (stored, _) = StoredKeys::read(client, id, Vec::new()).await?;
        let rest = DocumentClient::new(client, id).read_log_since(stored.announced_position()).await?;
        let is_new = |entry: &LogEntry| is_edit(&entry.update) && entry.author != STILL_PENDING;
        match stored.metadata() {
            MetaLookup::Deleted => Ok(true),
            _ if rest.entries.iter().any(is_new) => {
                // A bulk import must leave capacity for users.
                if !self.is_open(id) && self.rooms.len() < ROOMS_MAX / 2 {
                    self.keep_open(id).await.map_err(|reason| ClientError::Deadline(reason.to_string()))?;
                }
                Ok(false)
            }
            MetaLookup::Nothing => Ok(true),
            // Search follows the document list, which is on another shard and can lose a write in a failover.
            MetaLookup::Document(meta) => {
                let list = workspace_key(&meta.workspace);
                let time =
                    client.call(Command::new("ZSCORE").key(&list).arg(id.as_str()).idempotent()).await?;
                let is_listed = parse_time(&time) >= Some(meta.modified);
                if !is_listed {
                    self.context.catalog.mark_modified(&meta, now_ms().max(meta.modified)).await?;
                }
                Ok(is_listed)
            }
        }
    }
}
