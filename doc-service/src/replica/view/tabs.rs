//! The latest connection of each browser tab.
//!
//! When a connection stalls, the browser tab opens a new one and resends its actions. The old connection
//! could still deliver the same actions later and overwrite newer values, so it is closed when the new one is
//! registered.

use dashmap::DashMap;
use rustidocs_runtime::nonblocking::or_pending;
use tokio::sync::oneshot;

/// Connected tabs, keyed by a random id that each tab generates. A connection has at most one entry.
#[derive(Debug, Default)]
pub struct BrowserTabs(DashMap<u64, oneshot::Sender<()>>);

/// A browser tab's connection.
#[derive(Debug)]
pub struct TabConnection<'a> {
    pages: &'a BrowserTabs,
    page: Option<(u64, oneshot::Receiver<()>)>,
}

impl BrowserTabs {
    /// Registers a connection, replacing the tab's previous connection. If no tab id is given, nothing is
    /// replaced.
    pub fn connect(&self, page: Option<u64>) -> TabConnection<'_> {
        let page = page.map(|id| {
            let (newest, replaced) = oneshot::channel();
            self.0.insert(id, newest);
            (id, replaced)
        });
        TabConnection { pages: self, page }
    }
}

impl TabConnection<'_> {
    /// Waits until the tab has a newer connection.
    pub async fn replaced(&mut self) {
        _ = or_pending(self.page.as_mut().map(|(_, replaced)| replaced)).await;
    }
}

impl Drop for TabConnection<'_> {
    fn drop(&mut self) {
        if let Some((id, replaced)) = self.page.take() {
            drop(replaced);
            self.pages.0.remove_if(&id, |_, newest| newest.is_closed());
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn reconnecting_from_the_same_tab_replaces_the_old_connection() {
        let pages = BrowserTabs::default();
        let mut all = [Some(1), Some(2), None, None, Some(1)].map(|page| pages.connect(page));
        let replaced = all.each_mut().map(|connection| connection.replaced().now_or_never().is_some());
        assert_eq!(replaced, [true, false, false, false, false]);
        let [old, others @ ..] = all;
        drop(old);
        assert_eq!(pages.0.len(), 2);
        drop(others);
        assert!(pages.0.is_empty());
    }
}
