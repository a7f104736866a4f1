//! A node as a value: its state and its counters. It has no tasks. The modules above it act on it.
//!
//! # Layout
//!
//! - [`role`]: primary or replica. [`replicas`]: the links to replicas, and their acknowledgements. [`sent`]:
//!   the progress of sending. [`digests`]: results of comparisons with the primary.
//! - [`migrations`]: slots that move. [`migration_job`]: one migration, as `CLUSTER GETSLOTMIGRATIONS` shows
//!   it.
//! - [`clients`]: the registry of all clients. [`workers`]: the threads that serve them. [`busy_poll`]: their
//!   busy polling.
//! - [`invalidations`]: removals of keys by pattern. [`hot_keys`]: the most used keys.
//! - [`scripts`]: kept Lua scripts, and slow ones.
//! - [`stats`]: counters for INFO. [`traffic`]: those of connections. [`histogram`], [`latency`]: durations.
//! - [`monitors`]: clients that see all requests. [`command_log`]: recent slow and large commands.
//!   [`redaction`]: hides passwords from both.

pub mod busy_poll;
pub mod clients;
pub mod command_log;
pub mod digests;
pub mod histogram;
pub mod hot_keys;
pub mod invalidations;
pub mod latency;
pub mod migration_job;
pub mod migrations;
pub mod monitors;
pub mod redaction;
pub mod replicas;
pub mod role;
pub mod scripts;
pub mod sent;
pub mod stats;
pub mod traffic;
pub mod workers;

use std::path::PathBuf;
use std::sync::Arc;

use parking_lot::RwLock;
use rustidocs_runtime::tls::pem::BadPem;

use self::clients::Clients;
use self::command_log::CommandLogs;
use self::hot_keys::HotKeys;
use self::invalidations::Invalidations;
use self::latency::LatencyMonitor;
use self::migrations::SlotMigrations;
use self::monitors::Monitors;
use self::role::Replication;
use self::scripts::Scripts;
use self::stats::{Proxy, Stats};
use self::workers::Workers;
use crate::acl::users::Users;
use crate::bus::Bus;
use crate::command::{CommandError, CommandSpec, flag};
use crate::config::settings::SetError;
use crate::config::{Config, Settings};
use crate::keyspace::Keyspace;
use crate::log::Log;
use crate::peer::Targets;
use crate::pubsub::PubSub;
use crate::system::logging;
use crate::tls::Tls;
use crate::topology::Source;
use crate::topology::view::ClusterView;

/// The state of a node, which all its parts share.
pub struct Node {
    pub(crate) settings: RwLock<(Settings, Arc<Config>)>,
    /// All keys.
    pub keyspace: Keyspace,
    /// The log of effects.
    pub log: Log,
    /// The role of the node, and its replication links.
    pub replication: Replication,
    /// The users, and their recent refusals.
    pub users: Users,
    /// The connected clients.
    pub clients: Clients,
    /// Counters for INFO.
    pub stats: Stats,
    /// Recent slow and large commands (`SLOWLOG`, `COMMANDLOG`).
    pub command_logs: CommandLogs,
    /// Recent spikes of latency (`LATENCY`).
    pub latency: LatencyMonitor,
    /// Clients that see all requests (`MONITOR`).
    pub monitors: Monitors,
    /// Removals of keys by pattern (`INVALIDATE`).
    pub invalidations: Invalidations,
    /// The most used keys (`HOTKEYS`).
    pub hot_keys: HotKeys,
    /// Lua scripts.
    pub scripts: Scripts,
    /// The owners of slots.
    pub view: Arc<ClusterView>,
    /// Connections to nodes that keys were sent to.
    pub targets: Targets,
    /// Slots that are moving to other nodes or from them.
    pub slot_migrations: SlotMigrations,
    /// Statistics of forwarded requests.
    pub proxy: Proxy,
    /// The cluster bus, in cluster mode.
    pub bus: Option<Arc<Bus>>,
    /// Pub/sub subscriptions.
    pub pubsub: Arc<PubSub>,
    /// The threads that serve connections. They also run all other tasks of the node.
    pub workers: Workers,
    /// The port for clients. It is the real one, even if the system chose it; 0 if all clients use TLS.
    pub port: u16,
    /// Certificates for encrypted connections.
    pub tls: Arc<Tls>,
    /// Time of the start, Unix milliseconds.
    pub started_ms: u64,
}

impl Node {
    /// The present settings as values.
    #[inline]
    pub fn config(&self) -> Arc<Config> {
        Arc::clone(&self.settings.read().1)
    }

    /// The present settings as texts.
    pub fn settings(&self) -> Settings {
        self.settings.read().0.clone()
    }

    /// CONFIG SET: changes settings, all or none. They are valid for every request that arrives later.
    ///
    /// # Errors
    ///
    /// [`SetError::Unknown`] for an unknown name. [`SetError::Refused`] if a change is not allowed, or the
    /// TLS files cannot be used.
    pub fn set(&self, pairs: &[(String, String)]) -> Result<(), SetError> {
        let mut settings = self.settings.write();
        let (new, config) = settings.0.with(pairs)?;
        if let Some((name, _)) = pairs.iter().find(|(name, _)| name.starts_with("tls-")) {
            // A file is read anew even if its name stays the same.
            let refused = |error: BadPem| SetError::Refused { name: name.clone(), reason: error.to_string() };
            self.tls.read(&config).map_err(refused)?;
        }
        if config.loglevel != settings.1.loglevel {
            logging::set_level(&config.loglevel);
        }
        self.pubsub.set_limit(config.output_limit_pubsub);
        self.stats.track_latency(config.latency_tracking);
        pairs
            .iter()
            .filter_map(|(name, _)| new.without_effect(name))
            .for_each(|note| tracing::info!("{note}"));
        self.log.configure(&config);
        if let Some(bus) = &self.bus {
            bus.configure(&config);
        }
        let relinks = config.tls.replication != settings.1.tls.replication;
        *settings = (new, Arc::new(config));
        if relinks {
            self.replication.reconnect();
        }
        Ok(())
    }

    /// Refuses a command that the present state of the node does not allow.
    ///
    /// # Errors
    ///
    /// [`CommandError::Loading`] while the data is incomplete. For a write, [`CommandError::ReadOnly`] on a
    /// replica, [`CommandError::NoReplicas`] with too few replicas, and [`CommandError::Misconfigured`] if
    /// the log has failed.
    #[inline]
    pub fn check_state(&self, spec: &CommandSpec, config: &Config) -> Result<(), CommandError> {
        self.replication.check_whole(spec)?;
        if spec.has(flag::WRITE) { self.check_write(config) } else { Ok(()) }
    }

    /// Refuses a write that the present state of the node does not allow.
    ///
    /// # Errors
    ///
    /// Those of [`Node::check_state`] for a write.
    #[inline]
    pub fn check_write(&self, config: &Config) -> Result<(), CommandError> {
        self.replication.check_write()?;
        self.replication.check_copies(config)?;
        self.log.check()
    }

    /// The primary that this node follows in its cluster, at the port for replication.
    pub fn my_primary(&self) -> Option<Source> {
        let encrypted = self.config().tls.replication;
        self.bus.as_ref()?.my_primary().map(|address| Source::at(address.over(encrypted)))
    }

    /// The port at which other nodes are clients of this one.
    pub fn port_for_nodes(&self, encrypted: bool) -> u16 {
        match self.config().tls.port {
            tls_port if self.port == 0 || (encrypted && tls_port != 0) => tls_port,
            _ => self.port,
        }
    }

    /// The path of a file in the node's folder.
    pub fn path(&self, name: &str) -> PathBuf {
        self.config().dir.join(name)
    }
}
