//! Places for work that takes much memory or time. Everybody shares them, and one person gets only some.
//!
//! People wait in the order in which they came. A person first waits for its own share, so it never has more
//! than that in the line of all.

use std::collections::HashMap;
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The places for one kind of work. Clones share them.
#[derive(Debug, Clone)]
pub struct Places {
    all: Arc<Semaphore>,
    per_person: usize,
    /// The share of each [holder](super::Claims::holder) who has a place or waits for one.
    shares: Arc<Mutex<HashMap<String, Weak<Semaphore>>>>,
}

/// One place. It is given back when it is dropped.
#[derive(Debug)]
pub struct Place {
    /// The permits of the person's share and of all. No semaphore is ever closed.
    permits: [Option<OwnedSemaphorePermit>; 2],
}

impl Places {
    /// Makes this many places, of which one person may have `per_person`.
    pub fn new(all: usize, per_person: usize) -> Places {
        Places { all: Arc::new(Semaphore::new(all)), per_person, shares: Arc::default() }
    }

    /// Waits for a place. Check the person's right before. `holder` is `None` where nobody needs a token.
    pub async fn take(&self, holder: Option<String>) -> Place {
        let own = match holder {
            Some(holder) => self.share(holder).acquire_owned().await.ok(),
            None => None,
        };
        Place { permits: [own, Arc::clone(&self.all).acquire_owned().await.ok()] }
    }

    /// Takes a place if one is free now.
    pub fn try_take(&self, holder: Option<String>) -> Option<Place> {
        let own = holder.map(|holder| self.share(holder).try_acquire_owned()).transpose().ok()?;
        Some(Place { permits: [own, Some(Arc::clone(&self.all).try_acquire_owned().ok()?)] })
    }

    fn share(&self, holder: String) -> Arc<Semaphore> {
        let mut shares = self.shares.lock();
        if let Some(share) = shares.get(&holder).and_then(Weak::upgrade) {
            return share;
        }
        shares.retain(|_, share| share.strong_count() > 0);
        let share = Arc::new(Semaphore::new(self.per_person));
        shares.insert(holder, Arc::downgrade(&share));
        share
    }
}

impl Place {
    /// Returns true if somebody would have to wait for this place.
    pub fn is_wanted(&self) -> bool {
        self.permits.iter().flatten().any(|permit| permit.semaphore().available_permits() == 0)
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn who_waits_for_its_own_share_holds_up_nobody() {
        let (places, ana, ben) = (Places::new(3, 2), || Some("ana".to_owned()), || Some("ben".to_owned()));
        let first = places.try_take(ana()).unwrap();
        assert!(!first.is_wanted());
        let _second = places.try_take(ana()).unwrap();
        let mut third = Box::pin(places.take(ana()));
        assert!(first.is_wanted() && third.as_mut().now_or_never().is_none());
        let _other = places.take(ben()).now_or_never().unwrap();
        assert!(places.try_take(ben()).is_none() && places.try_take(None).is_none());
        drop(first);
        assert!(third.now_or_never().is_some());
    }
}
