//! The client handle.

use std::sync::Arc;
use std::time::Duration;

use super::address::Address;
use super::command::{Command, Route};
use super::config::ClientConfig;
use super::core::{Core, Payload};
use super::document::publisher::Publishers;
use super::error::ClientError;
use super::nodes::Lane;
use super::slot_map::SlotMap;
use super::subscription::{Hub, Subscription, SubscriptionKind, WriteListener};
use super::topology;
use super::watch::Watches;
use crate::time::{Instant, sleep};
use shared::resp::Value;
use shared::slot::Slot;

/// A client. Clones share connections, which close when the last clone and the last subscription are dropped.
///
/// The client runs on the tokio runtime in which it was created.
#[derive(Debug, Clone)]
pub struct Client {
    pub(super) core: Arc<Core>,
    hub: Hub,
    pub(super) publishers: Arc<Publishers>,
    pub(super) watches: Arc<Watches>,
}

impl Client {
    /// Connects to a cluster. Tries the seeds in order, with backoff, until one returns the cluster topology.
    ///
    /// # Errors
    ///
    /// Fails immediately on [`ClientError::Auth`] or [`ClientError::Encryption`]. Other errors are retried
    /// until `call_deadline` has passed, and then the last error is returned.
    pub async fn connect(config: ClientConfig) -> Result<Client, ClientError> {
        if let Some(encryption) = &config.encryption {
            encryption.load().await.map_err(ClientError::Encryption)?;
        }
        let core = Core::start(config)?;
        let deadline = Instant::now() + core.config.call_deadline;
        let mut backoff = super::backoff::Backoff::new(core.config.backoff_min, core.config.backoff_max);
        while let Err(error) = topology::refresh(&core).await {
            let wait = core.next_delay(&mut backoff);
            if matches!(error, ClientError::Auth { .. }) || Instant::now() + wait >= deadline {
                return Err(error);
            }
            sleep(wait).await;
        }
        let hub = Hub::start(Arc::clone(&core));
        let publishers = Arc::new(Publishers::new(Arc::clone(&core)));
        Ok(Client { core, hub, publishers, watches: Arc::default() })
    }

    /// Like [`Client::connect`], but uses the default settings and takes a URL:
    /// `redis://[USER:PASSWORD@]HOST:PORT,…` or `rediss://…`.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError::Url`] if the URL is malformed, or any error from [`Client::connect`].
    pub async fn connect_url(url: &str) -> Result<Client, ClientError> {
        Client::connect(url.parse::<ClientConfig>()?).await
    }

    /// This client's configuration, with discovered nodes appended to the seeds.
    pub fn config(&self) -> ClientConfig {
        let mut config = ClientConfig::clone(&self.core.config);
        config.seeds.extend(self.slot_map().shards().iter().map(|shard| shard.primary.clone()));
        config
    }

    /// Executes a command on the node that owns its key. A command without a key is sent to an arbitrary
    /// primary.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError::Server`] for an error reply, [`ClientError::Auth`] if authentication fails,
    /// [`ClientError::Deadline`] if no node executes the command in time, or [`ClientError::Unknown`] if the
    /// reply is lost and the command is not idempotent.
    pub async fn call(&self, command: Command) -> Result<Value, ClientError> {
        let delivered = self.core.deliver(&Payload::command(&command), &Lane::Calls).await?;
        Ok(delivered.values.into_iter().next().unwrap_or(Value::Null))
    }

    /// Executes commands as one transaction (`MULTI` … `EXEC`) on the owner of `key`, in one round trip.
    /// Returns their replies in order. A command that fails during execution has an error as its reply.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError::Discarded`] if the server rejects a command while queuing, or
    /// [`ClientError::CrossSlot`] if a command is not in the same slot as `key`. Otherwise, returns the same
    /// errors as [`Client::call`].
    pub async fn transaction(
        &self,
        key: impl AsRef<[u8]>,
        commands: Vec<Command>,
    ) -> Result<Vec<Value>, ClientError> {
        let slot = Slot::for_key(key.as_ref());
        let elsewhere = |command: &Command| ![Route::Any, Route::Slot(slot)].contains(&command.route);
        if self.slot_map().is_cluster() && commands.iter().any(elsewhere) {
            return Err(ClientError::CrossSlot);
        }
        let payload = Payload::transaction(Route::Slot(slot), &commands);
        Ok(self.core.deliver(&payload, &Lane::Calls).await?.values)
    }

    /// Subscribes to a sharded channel on the node that owns its slot. Returns once the server confirms the
    /// subscription. Every message published after that is delivered.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError::Server`] if the server rejects the subscription, or [`ClientError::Deadline`]
    /// if it is not confirmed in time.
    pub async fn subscribe_sharded(&self, channel: impl AsRef<[u8]>) -> Result<Subscription, ClientError> {
        self.hub.subscribe(SubscriptionKind::Sharded, channel.as_ref(), None).await
    }

    /// Subscribes to a regular, cluster-wide channel on any node.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError::Server`] if the server rejects the subscription, or [`ClientError::Deadline`]
    /// if it is not confirmed in time.
    pub async fn subscribe(&self, channel: impl AsRef<[u8]>) -> Result<Subscription, ClientError> {
        self.hub.subscribe(SubscriptionKind::Plain, channel.as_ref(), None).await
    }

    /// Subscribes to all regular channels matching a glob pattern, on any node.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError::Server`] if the server rejects the subscription, or [`ClientError::Deadline`]
    /// if it is not confirmed in time.
    pub async fn psubscribe(&self, pattern: impl AsRef<[u8]>) -> Result<Subscription, ClientError> {
        self.hub.subscribe(SubscriptionKind::Pattern, pattern.as_ref(), None).await
    }

    /// Calls `on_write` with the name of every key that starts with `prefix` and is written on this node. The
    /// subscription has no messages, and only reports interruptions. A client can track one prefix.
    ///
    /// The notices share their connection with the node's sharded channels, so a write that is also published
    /// costs no additional system call. `on_write` runs in that connection's task, and must be quick.
    ///
    /// # Errors
    ///
    /// Returns [`ClientError::Server`] if the server rejects `CLIENT TRACKING`, or [`ClientError::Deadline`]
    /// if it is not confirmed in time.
    pub async fn track_writes(
        &self,
        node: &Address,
        prefix: &str,
        on_write: impl Fn(&[u8]) + Send + Sync + 'static,
    ) -> Result<Subscription, ClientError> {
        let listener = WriteListener { node: node.clone(), on_write: Arc::new(on_write) };
        self.hub.subscribe(SubscriptionKind::Writes, prefix.as_bytes(), Some(listener)).await
    }

    /// The current slot map.
    pub fn slot_map(&self) -> Arc<SlotMap> {
        self.core.topology.map()
    }

    /// Creates `key` for `duration` unless it exists. Of several concurrent callers, only one gets true.
    ///
    /// # Errors
    ///
    /// As for [`Client::call`].
    pub async fn claim(&self, key: &str, duration: Duration) -> Result<bool, ClientError> {
        let set = Command::new("SET").key(key).arg("claimed").arg("NX").arg("PX");
        Ok(!self.call(set.int(duration.as_millis() as i64)).await?.is_null())
    }

    /// Refreshes the slot map immediately.
    ///
    /// # Errors
    ///
    /// If no node returns a slot map, returns the error from the last node tried.
    pub async fn refresh(&self) -> Result<(), ClientError> {
        topology::refresh(&self.core).await
    }
}
