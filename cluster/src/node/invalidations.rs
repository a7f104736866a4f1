//! Tracks the invalidations that clients started on this node (`INVALIDATE`).

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;

use parking_lot::Mutex;
use rustidocs_runtime::rng;
use shared::limits::INVALIDATIONS_MAX;
use tokio::sync::Notify;

use crate::keyspace::database::Database;

/// A cluster-wide deletion of keys matching a pattern.
pub struct Invalidation {
    /// The invalidation ID. It is random so that IDs issued before and after a node restart do not collide.
    pub id: String,
    /// The target database.
    pub database: Database,
    /// The glob pattern.
    pub pattern: Vec<u8>,
    /// Address of the client that started the invalidation.
    pub peer: SocketAddr,
    /// The local address that the client connected to.
    pub local: SocketAddr,
    /// Progress so far.
    pub progress: Mutex<InvalidationProgress>,
}

/// The progress of an invalidation.
#[derive(Debug, Clone, Default)]
pub struct InvalidationProgress {
    /// The current state.
    pub state: InvalidationState,
    /// Number of slots completed.
    pub slots: usize,
    /// Number of keys scanned.
    pub scanned: u64,
    /// Number of keys deleted, not counting deletions whose reply was lost.
    pub deleted: u64,
    /// The error that stalled or aborted the invalidation.
    pub error: Option<String>,
}

/// The state of an invalidation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum InvalidationState {
    /// The invalidation is waiting for an earlier one to finish.
    #[default]
    Waiting,
    /// The invalidation is deleting keys.
    Running,
    /// All slots have been processed.
    Done,
    /// The invalidation failed. Some matching keys may not have been deleted.
    Failed,
    /// A client canceled the invalidation. Some matching keys may not have been deleted.
    Cancelled,
}

impl InvalidationState {
    /// Returns the name shown to clients.
    pub fn name(self) -> &'static str {
        match self {
            InvalidationState::Waiting => "waiting",
            InvalidationState::Running => "running",
            InvalidationState::Done => "done",
            InvalidationState::Failed => "failed",
            InvalidationState::Cancelled => "cancelled",
        }
    }

    fn is_finished(self) -> bool {
        !matches!(self, InvalidationState::Waiting | InvalidationState::Running)
    }
}

impl Invalidation {
    /// Sets the state unless the invalidation has finished. Returns true if the state changed.
    pub fn transition_to(&self, state: InvalidationState) -> bool {
        let mut progress = self.progress.lock();
        let changes = !progress.state.is_finished();
        if changes {
            progress.state = state;
        }
        changes
    }

    /// Returns the state.
    pub fn state(&self) -> InvalidationState {
        self.progress.lock().state
    }
}

/// The latest invalidations, oldest first.
#[derive(Default)]
pub struct Invalidations {
    all: Mutex<VecDeque<Arc<Invalidation>>>,
    added: Notify,
}

impl Invalidations {
    /// Queues an invalidation and returns its ID, or `None` if too many invalidations are already pending.
    pub fn add(
        &self,
        database: Database,
        pattern: &[u8],
        peer: SocketAddr,
        local: SocketAddr,
    ) -> Option<String> {
        let mut all = self.all.lock();
        if all.len() >= INVALIDATIONS_MAX {
            let ended = all.iter().position(|old| old.state().is_finished())?;
            all.remove(ended);
        }
        let (id, pattern) = (format!("{:016x}", rng::random_u64()), pattern.to_vec());
        all.push_back(Arc::new(Invalidation {
            id: id.clone(),
            database,
            pattern,
            peer,
            local,
            progress: Mutex::default(),
        }));
        self.added.notify_one();
        Some(id)
    }

    /// Looks up an invalidation by ID.
    pub fn find(&self, id: &[u8]) -> Option<Arc<Invalidation>> {
        self.all.lock().iter().find(|one| one.id.as_bytes() == id).cloned()
    }

    /// Waits until an invalidation is pending, then marks the oldest one as running and returns it. This is
    /// only called from a single task.
    pub async fn next(&self) -> Arc<Invalidation> {
        loop {
            let next =
                self.all.lock().iter().find(|one| one.transition_to(InvalidationState::Running)).cloned();
            match next {
                Some(next) => return next,
                None => self.added.notified().await,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_finished_invalidations_are_evicted() {
        let (all, address) = (Invalidations::default(), SocketAddr::from(([127, 0, 0, 1], 1)));
        let add = || all.add(Database::FIRST, b"*", address, address);
        let ids: Vec<_> = (0..INVALIDATIONS_MAX).map(|_| add().unwrap()).collect();
        assert_eq!(add(), None);
        assert!(all.find(ids[3].as_bytes()).unwrap().transition_to(InvalidationState::Cancelled));
        assert!(add().is_some());
        assert!(all.find(ids[3].as_bytes()).is_none() && all.find(ids[0].as_bytes()).is_some());
    }
}
