//! The invalidations that clients have started on this node, and their progress (`INVALIDATE`).

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::sync::Arc;

use parking_lot::Mutex;
use rustidocs_runtime::rng;
use shared::limits::INVALIDATIONS_MAX;
use tokio::sync::Notify;

use crate::keyspace::database::Database;

/// The removal of all keys of the cluster that match a pattern.
pub struct Invalidation {
    /// A random name, so that a restarted node does not take an old name for one of its own.
    pub id: String,
    /// The database of the keys.
    pub database: Database,
    /// The glob pattern.
    pub pattern: Vec<u8>,
    /// Address of the client that started it.
    pub peer: SocketAddr,
    /// Address at which that client reached the node.
    pub local: SocketAddr,
    /// Its progress.
    pub progress: Mutex<Progress>,
}

/// The progress of an invalidation.
#[derive(Debug, Clone, Default)]
pub struct Progress {
    /// Its state.
    pub state: State,
    /// Number of slots that are finished.
    pub slots: usize,
    /// Number of keys that were looked at.
    pub scanned: u64,
    /// Number of keys that were removed. A step whose reply was lost is not counted.
    pub deleted: u64,
    /// The error that holds it up, or that has ended it.
    pub error: Option<String>,
}

/// The state of an invalidation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum State {
    /// An earlier one is still running.
    #[default]
    Waiting,
    /// It is removing keys.
    Running,
    /// Every slot is finished.
    Done,
    /// It has given up. Matching keys may be left.
    Failed,
    /// A client has stopped it. Matching keys may be left.
    Cancelled,
}

impl State {
    /// Returns the name for clients.
    pub fn name(self) -> &'static str {
        match self {
            State::Waiting => "waiting",
            State::Running => "running",
            State::Done => "done",
            State::Failed => "failed",
            State::Cancelled => "cancelled",
        }
    }

    fn has_ended(self) -> bool {
        !matches!(self, State::Waiting | State::Running)
    }
}

impl Invalidation {
    /// Changes the state, unless the invalidation has ended. Returns true if it was changed.
    pub fn enter(&self, state: State) -> bool {
        let mut progress = self.progress.lock();
        let changes = !progress.state.has_ended();
        if changes {
            progress.state = state;
        }
        changes
    }

    /// Returns the state.
    pub fn state(&self) -> State {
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
    /// Queues an invalidation and returns its id. Returns `None` if too many have not ended yet.
    pub fn add(
        &self,
        database: Database,
        pattern: &[u8],
        peer: SocketAddr,
        local: SocketAddr,
    ) -> Option<String> {
        let mut all = self.all.lock();
        if all.len() >= INVALIDATIONS_MAX {
            let ended = all.iter().position(|old| old.state().has_ended())?;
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

    /// Returns the invalidation with this id.
    pub fn find(&self, id: &[u8]) -> Option<Arc<Invalidation>> {
        self.all.lock().iter().find(|one| one.id.as_bytes() == id).cloned()
    }

    /// Waits for an invalidation that has not ended, and returns the oldest as running. Only one task calls
    /// this.
    pub async fn next(&self) -> Arc<Invalidation> {
        loop {
            let next = self.all.lock().iter().find(|one| one.enter(State::Running)).cloned();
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
    fn only_an_invalidation_that_has_ended_makes_room() {
        let (all, address) = (Invalidations::default(), SocketAddr::from(([127, 0, 0, 1], 1)));
        let add = || all.add(Database::FIRST, b"*", address, address);
        let ids: Vec<_> = (0..INVALIDATIONS_MAX).map(|_| add().unwrap()).collect();
        assert_eq!(add(), None);
        assert!(all.find(ids[3].as_bytes()).unwrap().enter(State::Cancelled));
        assert!(add().is_some());
        assert!(all.find(ids[3].as_bytes()).is_none() && all.find(ids[0].as_bytes()).is_some());
    }
}
