//! Simulates reader churn while users are typing. Each reader repeatedly connects, reads the whole document
//! and disconnects.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::task::JoinHandle;

use super::client::TargetDocument;

/// A group of reader clients running in the background.
pub(crate) struct Readers {
    tasks: Vec<JoinHandle<()>>,
    reads: Arc<AtomicU64>,
}

/// Starts `count` readers of a document.
pub(crate) fn start(target: &TargetDocument, count: usize) -> Readers {
    let reads = Arc::new(AtomicU64::new(0));
    let tasks = (0..count).map(|_| {
        let (target, reads) = (target.clone(), reads.clone());
        tokio::spawn(async move {
            loop {
                let _left = target.open().await;
                reads.fetch_add(1, Ordering::Relaxed);
            }
        })
    });
    Readers { tasks: tasks.collect(), reads }
}

impl Readers {
    /// Stops the readers. Returns how many times they read the document.
    pub(crate) fn stop(self) -> u64 {
        self.tasks.iter().for_each(JoinHandle::abort);
        self.reads.load(Ordering::Relaxed)
    }
}
