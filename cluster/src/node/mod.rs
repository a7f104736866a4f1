//! Node state and counters. This module does not run any tasks itself; the state is used by higher layers.
//!
//! # Layout
//!
//! - [`role`]: whether the node is a primary or a replica. [`replicas`]: replica links and acknowledgments.
//!   [`send_progress`]: tracks which writes have been sent to replicas. [`digests`]: results of comparisons
//!   with the primary.
//! - [`migrations`]: slot migrations. [`migration_job`]: one migration, as reported by `CLUSTER
//!   GETSLOTMIGRATIONS`.
//! - [`clients`]: the client registry. [`workers`]: the worker threads that serve clients.
//! - [`invalidations`]: key deletion by pattern. [`hot_keys`]: the most accessed keys.
//! - [`cold_threshold`]: decides when values move to disk.
//! - [`scripts`]: the Lua script cache and slow script tracking.
//! - [`stats`]: INFO counters. [`traffic`]: connection counters. [`histogram`], [`latency`]: durations.
//! - [`monitors`]: clients in MONITOR mode. [`command_log`]: recent slow and large commands. [`redaction`]:
//!   removes passwords from MONITOR output and command logs.

pub mod clients;
pub mod cold_threshold;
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
pub mod send_progress;
pub mod stats;
pub mod traffic;
pub mod workers;

use std::path::PathBuf;
use std::sync::Arc;

use parking_lot::RwLock;
use rustidocs_runtime::tls::pem::PemError;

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
use crate::config::{Config, RawSettings};
use crate::keyspace::Keyspace;
use crate::log::Log;
use crate::peer::TargetPool;
use crate::pubsub::PubSub;
use crate::system::logging;
use crate::tls::Tls;
use crate::topology::PrimaryAddress;
use crate::topology::view::ClusterView;

/// State shared by all of a node's components.
pub struct Node {
    pub(crate) settings: RwLock<(RawSettings, Arc<Config>)>,
    /// All keys.
    pub keyspace: Keyspace,
    /// The append-only log of writes.
    pub log: Log,
    /// The node's role and replication links.
    pub replication: Replication,
    /// ACL users and recently denied requests.
    pub users: Users,
    /// The connected clients.
    pub clients: Clients,
    /// Counters for INFO.
    pub stats: Stats,
    /// Recent slow and large commands (`SLOWLOG`, `COMMANDLOG`).
    pub command_logs: CommandLogs,
    /// Recent latency spikes (`LATENCY`).
    pub latency: LatencyMonitor,
    /// Clients that receive a feed of all requests (`MONITOR`).
    pub monitors: Monitors,
    /// Key deletions by pattern (`INVALIDATE`).
    pub invalidations: Invalidations,
    /// The most accessed keys (`HOTKEYS`).
    pub hot_keys: HotKeys,
    /// Lua scripts.
    pub scripts: Scripts,
    /// Slot ownership.
    pub view: Arc<ClusterView>,
    /// Connections to key migration targets.
    pub targets: TargetPool,
    /// Slots migrating to or from other nodes.
    pub slot_migrations: SlotMigrations,
    /// Request forwarding statistics.
    pub proxy: Proxy,
    /// The cluster bus. Only present in cluster mode.
    pub bus: Option<Arc<Bus>>,
    /// Pub/sub subscriptions.
    pub pubsub: Arc<PubSub>,
    /// The threads that serve connections and run all other node tasks.
    pub workers: Workers,
    /// The port that the node is listening on for clients, which may have been assigned by the OS. This is 0
    /// if all clients use TLS.
    pub port: u16,
    /// Certificates for encrypted connections.
    pub tls: Arc<Tls>,
    /// Startup time, in Unix milliseconds.
    pub started_ms: u64,
}

impl Node {
    /// The format level in use ([`shared::format`]). So far, only cluster nodes have files above the first.
    pub fn format(&self) -> u32 {
        self.bus
            .as_ref()
            .map_or(shared::format::FORMAT_MIN, |bus| bus.read(|engine| engine.topology().format))
    }

    /// Returns true if this node is a primary without peers, so that only its own clients can give it work.
    pub fn is_alone(&self) -> bool {
        !self.replication.is_replica() && self.bus.as_ref().is_none_or(|bus| bus.is_alone())
    }

    /// The current parsed configuration.
    #[inline]
    pub fn config(&self) -> Arc<Config> {
        Arc::clone(&self.settings.read().1)
    }

    /// The current settings as strings.
    pub fn settings(&self) -> RawSettings {
        self.settings.read().0.clone()
    }

    /// Changes settings atomically (CONFIG SET). The new values apply to all subsequent requests.
    ///
    /// # Errors
    ///
    /// Returns [`SetError::Unknown`] if a setting name is unknown, or [`SetError::Rejected`] if a change is
    /// not allowed or the TLS files cannot be used.
    pub fn update_settings(&self, pairs: &[(String, String)]) -> Result<(), SetError> {
        let mut settings = self.settings.write();
        let (new, config) = settings.0.with_changes(pairs)?;
        if let Some((name, _)) = pairs.iter().find(|(name, _)| name.starts_with("tls-")) {
            // Reload the file even if its name is unchanged.
            let refused =
                |error: PemError| SetError::Rejected { name: name.clone(), reason: error.to_string() };
            self.tls.read(&config).map_err(refused)?;
        }
        if config.loglevel != settings.1.loglevel {
            logging::set_level(&config.loglevel);
        }
        self.pubsub.set_limit(config.output_limit_pubsub);
        self.stats.track_latency(config.latency_tracking);
        pairs
            .iter()
            .filter_map(|(name, _)| new.no_effect_notice(name))
            .for_each(|note| tracing::info!("{note}"));
        self.log.configure(&config);
        if let Some(bus) = &self.bus {
            bus.configure(&config);
        }
        let relinks = config.tls.replication != settings.1.tls.replication;
        *settings = (new, Arc::new(config));
        self.keyspace.alarm.report(0);
        if relinks {
            self.replication.reconnect();
        }
        Ok(())
    }

    /// Rejects a command that is not allowed in the node's current state.
    ///
    /// # Errors
    ///
    /// Returns [`CommandError::Loading`] while the data is incomplete. For writes, also returns
    /// [`CommandError::ReadOnly`] on a replica, [`CommandError::NoReplicas`] if there are too few replicas,
    /// or [`CommandError::Misconfigured`] if the log has failed.
    #[inline]
    pub fn check_state(&self, spec: &CommandSpec, config: &Config) -> Result<(), CommandError> {
        self.replication.check_loaded(spec)?;
        if spec.has(flag::WRITE) { self.check_write(config) } else { Ok(()) }
    }

    /// Rejects a write that is not allowed in the node's current state.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`Node::check_state`] does for a write.
    #[inline]
    pub fn check_write(&self, config: &Config) -> Result<(), CommandError> {
        self.replication.check_write()?;
        self.replication.check_min_replicas(config)?;
        self.log.check()
    }

    /// Returns the address of this node's primary in the cluster, including the replication port.
    pub fn my_primary(&self) -> Option<PrimaryAddress> {
        let encrypted = self.config().tls.replication;
        self.bus
            .as_ref()?
            .my_primary()
            .map(|address| PrimaryAddress::from_address(address.for_transport(encrypted)))
    }

    /// The port other nodes use to connect as clients.
    pub fn internode_port(&self, encrypted: bool) -> u16 {
        match self.config().tls.port {
            tls_port if self.port == 0 || (encrypted && tls_port != 0) => tls_port,
            _ => self.port,
        }
    }

    /// The path to a file in the node's directory.
    pub fn path(&self, name: &str) -> PathBuf {
        self.config().dir.join(name)
    }
}
