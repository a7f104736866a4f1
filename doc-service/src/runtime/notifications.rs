//! Delivers [change notifications](rustidocs_catalog::notifications) to the connections that watch them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;
use rustidocs_catalog::notifications::{CHANNEL, ChangeTopic};
use rustidocs_runtime::client::{Client, SubscriptionEvent};
use rustidocs_runtime::time::{Duration, sleep};
use tokio::sync::watch;

/// Retry delay after a failed subscription.
const RETRY_AFTER: Duration = Duration::from_secs(5);

/// Number of topics to add between cleanups of unwatched topics.
const SWEEP_EVERY: usize = 64;

/// The watched topics, by name.
#[derive(Debug, Default)]
pub struct Notifications(Mutex<BTreeMap<String, watch::Sender<()>>>);

impl Notifications {
    /// Starts watching a topic.
    pub fn watch(&self, topic: ChangeTopic<'_>) -> watch::Receiver<()> {
        let mut topics = self.0.lock();
        if topics.len().is_multiple_of(SWEEP_EVERY) {
            topics.retain(|_, watchers| !watchers.is_closed());
        }
        topics.entry(topic.name()).or_default().subscribe()
    }

    /// Forwards notifications from the cluster.
    pub async fn run(&self, client: &Client) -> ! {
        loop {
            match client.subscribe(CHANNEL).await {
                Ok(mut subscription) => {
                    self.notify_all();
                    while let Some(event) = subscription.next().await {
                        match event {
                            SubscriptionEvent::Message { payload, .. } => {
                                self.notify(&String::from_utf8_lossy(&payload))
                            }
                            SubscriptionEvent::Resumed => self.notify_all(),
                            SubscriptionEvent::Lost => {}
                        }
                    }
                }
                Err(error) => tracing::warn!(%error, "failed to subscribe to {CHANNEL}"),
            }
            sleep(RETRY_AFTER).await;
        }
    }

    fn notify(&self, name: &str) {
        self.0.lock().get(name).inspect(|watchers| watchers.send_replace(()));
    }

    /// Notifies all watchers, in case notifications were missed.
    fn notify_all(&self) {
        self.0.lock().values().for_each(|watchers| watchers.send_replace(()));
    }
}

/// Combines the notifications for saves that finish close together, since they are all identical.
#[derive(Debug, Default)]
pub struct ListChanges {
    /// The workspaces with a notification pending.
    pending: Arc<Mutex<BTreeSet<String>>>,
}

impl ListChanges {
    const DELAY: Duration = Duration::from_millis(250);

    /// Announces, after a short delay, that a workspace's document list has changed.
    pub fn announce(&self, client: &Client, workspace: &str) {
        if self.pending.lock().insert(workspace.to_owned()) {
            let (pending, client, workspace) = (self.pending.clone(), client.clone(), workspace.to_owned());
            rustidocs_runtime::task::spawn(async move {
                sleep(Self::DELAY).await;
                pending.lock().remove(&workspace);
                ChangeTopic::List(&workspace).publish(&client);
            });
        }
    }
}
