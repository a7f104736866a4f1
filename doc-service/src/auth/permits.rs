//! Permits for memory-heavy or slow work. The pool is shared, with a per-user cap.
//!
//! Permits are granted in FIFO order. Each request must acquire a per-user permit first, so the per-user
//! limit also caps how many requests a user can have in the global queue.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use rustidocs_document::users::member::Budget;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The permits for one kind of work. Clones share the pool.
#[derive(Debug, Clone)]
pub struct PermitPool {
    all: Arc<Semaphore>,
    per_person: usize,
    /// The per-user semaphore of each holder that has a permit or is waiting for one.
    shares: Arc<Mutex<HashMap<Holder, Weak<Semaphore>>>>,
}

/// The user that permits are counted for.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Holder {
    /// Identifies the user.
    pub key: String,
    /// The user's [`Budget::jobs`], which scales their share of each pool.
    pub jobs: u32,
}

impl From<String> for Holder {
    fn from(key: String) -> Holder {
        Holder { key, jobs: Budget::DEFAULT.jobs }
    }
}

/// A permit, released on drop.
#[derive(Debug)]
pub struct PoolPermit {
    /// The per-user and global permits. The semaphores are never closed.
    permits: [Option<OwnedSemaphorePermit>; 2],
}

impl PermitPool {
    /// Creates a pool of this size, with `per_person` permits for a user with the default budget.
    pub fn new(all: usize, per_person: usize) -> PermitPool {
        PermitPool { all: Arc::new(Semaphore::new(all)), per_person, shares: Arc::default() }
    }

    /// Waits for a permit. The caller must authorize the user first. `holder` is `None` if tokens are not
    /// required.
    pub async fn acquire(&self, holder: Option<Holder>) -> PoolPermit {
        let own = match holder {
            Some(holder) => self.user_semaphore(holder).acquire_owned().await.ok(),
            None => None,
        };
        PoolPermit { permits: [own, Arc::clone(&self.all).acquire_owned().await.ok()] }
    }

    /// Acquires a permit if one is available.
    pub fn try_acquire(&self, holder: Option<Holder>) -> Option<PoolPermit> {
        let own = holder.map(|holder| self.user_semaphore(holder).try_acquire_owned()).transpose().ok()?;
        Some(PoolPermit { permits: [own, Some(Arc::clone(&self.all).try_acquire_owned().ok()?)] })
    }

    fn user_semaphore(&self, holder: Holder) -> Arc<Semaphore> {
        let mut shares = self.shares.lock();
        if let Some(share) = shares.get(&holder).and_then(Weak::upgrade) {
            return share;
        }
        shares.retain(|_, share| share.strong_count() > 0);
        let scaled = self.per_person.saturating_mul(holder.jobs as usize) / Budget::DEFAULT.jobs as usize;
        let share = Arc::new(Semaphore::new(scaled.clamp(1, Semaphore::MAX_PERMITS)));
        shares.insert(holder, Arc::downgrade(&share));
        share
    }
}

impl PoolPermit {
    /// Returns true if another caller would have to wait for this permit.
    pub fn is_contended(&self) -> bool {
        self.permits.iter().flatten().any(|permit| permit.semaphore().available_permits() == 0)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn user_at_their_limit_does_not_block_others() {
        let (places, ana, ben) =
            (PermitPool::new(3, 2), || Some("ana".to_owned().into()), || Some("ben".to_owned().into()));
        let first = places.try_acquire(ana()).unwrap();
        assert!(!first.is_contended());
        let _second = places.try_acquire(ana()).unwrap();
        let mut third = Box::pin(places.acquire(ana()));
        assert!(first.is_contended() && third.as_mut().now_or_never().is_none());
        let _other = places.acquire(ben()).now_or_never().unwrap();
        assert!(places.try_acquire(ben()).is_none() && places.try_acquire(None).is_none());
        drop(first);
        assert!(third.now_or_never().is_some());
    }
}
