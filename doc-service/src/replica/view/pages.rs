//! The newest connection of each page.
//!
//! A page gives up a silent connection, and sends its actions again on a new one. The old connection may
//! still deliver its copies later, and they would overwrite newer values. So the new one ends the old one.

use dashmap::DashMap;
use tokio::sync::oneshot;

/// The pages that are connected, by the random id that each has chosen. A connection has one entry at most.
#[derive(Debug, Default)]
pub struct Pages(DashMap<u64, oneshot::Sender<()>>);

/// One connection of a page.
#[derive(Debug)]
pub struct PageConnection<'a> {
    pages: &'a Pages,
    page: Option<(u64, oneshot::Receiver<()>)>,
}

impl Pages {
    /// Records a new connection, which replaces the earlier one of this page. Without an id it replaces none.
    pub fn connect(&self, page: Option<u64>) -> PageConnection<'_> {
        let page = page.map(|id| {
            let (newest, replaced) = oneshot::channel();
            self.0.insert(id, newest);
            (id, replaced)
        });
        PageConnection { pages: self, page }
    }
}

impl PageConnection<'_> {
    /// Waits until the page has a newer connection.
    pub async fn replaced(&mut self) {
        match &mut self.page {
            Some((_, replaced)) => drop(replaced.await),
            None => std::future::pending().await,
        }
    }
}

impl Drop for PageConnection<'_> {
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
    fn a_new_connection_ends_only_the_old_one_of_its_page() {
        let pages = Pages::default();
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
