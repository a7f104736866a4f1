//! Starts and stops a node. Several nodes can run in one process.
//!
//! # Layout
//!
//! - [`effects`]: applies the cluster engine's state changes to the node.
//! - [`redis_files`]: imports Redis and Valkey data files.
//! - `quarantine`: flags the documents in repaired slot ranges.
//! - `cold`: moves cold values to disk.
//! - [`clock`]: keeps the node on the time that most machines agree on.
//! - `format`: starts using new formats once all nodes support them.
//! - [`disk_recovery`]: restarts a node once its disk is writable again.
//! - [`local`]: runs an automatically configured cluster in a single process.
//! - [`daemon`]: reports to the parent process. [`signals`]: handles termination signals. [`handover`]: hands
//!   the primary role over to a replica on shutdown.

mod clock;
mod cold;
pub mod daemon;
pub mod disk_recovery;
mod effects;
mod format;
pub mod handover;
pub mod local;
mod quarantine;
pub mod redis_files;
pub mod signals;

use std::path::PathBuf;
use std::sync::Arc;

use parking_lot::RwLock;
use rustidocs_runtime::tls::pem::PemError;
use rustidocs_runtime::{fs, rng, time};
use shared::limits::RANGES;

use crate::acl::users::Users;
use crate::bus::{self, Bus, Ports};
use crate::command::Clock;
use crate::config::notify::Classes;
use crate::config::{Config, RawSettings};
use crate::keyspace::Keyspace;
use crate::log::replay::KeyspaceReplay;
use crate::log::{Log, damage};
use crate::node::Node;
use crate::node::role::{Replication, ReplicationRole};
use crate::node::stats::Stats;
use crate::node::workers::Workers;
use crate::pubsub::PubSub;
use crate::replication;
use crate::server::access;
use crate::server::command::table;
use crate::server::listener::{ListenError, Transport};
use crate::server::{housekeeping, listener};
use crate::slot_migration;
use crate::tls::Tls;
use crate::topology::PrimaryAddress;
use crate::topology::view::ClusterView;

/// A running node. Dropping it without calling [`RunningNode::stop`] stops it abruptly.
pub struct RunningNode {
    node: Arc<Node>,
}

/// An error starting or gracefully stopping a node.
#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    /// A setting is invalid.
    #[error("'{0}': {1}")]
    Settings(&'static str, String),
    /// A configured user is invalid, or `aclfile` cannot be read.
    #[error("{0}")]
    Users(String),
    /// A certificate or key cannot be used.
    #[error("Failed to configure TLS: {0}")]
    Certificate(PemError),
    /// The node cannot listen on a port.
    #[error(transparent)]
    Listen(#[from] ListenError),
    /// The node failed to start in cluster mode.
    #[error(transparent)]
    Bus(#[from] bus::StartError),
    /// The log could not be opened or fully written.
    #[error("append only file: {0}")]
    Log(#[from] persistence::Error),
    /// The directory contains Redis or Valkey data that cannot be imported.
    #[error(transparent)]
    Import(#[from] redis_files::ImportError),
    /// A thread or a runtime could not be created.
    #[error("cannot start a worker: {0}")]
    Worker(std::io::Error),
    /// One of the node's files could not be read or written.
    #[error("{path}: {source}")]
    File {
        /// The path to the file.
        path: PathBuf,
        /// The underlying OS error.
        source: std::io::Error,
    },
}

impl RunningNode {
    /// Starts a node, returning once it accepts connections.
    ///
    /// # Errors
    ///
    /// Returns [`NodeError`] if a setting or certificate is invalid, if Redis files cannot be imported, or if
    /// the node cannot set up a port, a file, a thread, the log or the cluster bus.
    pub fn start(settings: RawSettings) -> Result<RunningNode, NodeError> {
        let config =
            Config::from_settings(&settings).map_err(|(name, reason)| NodeError::Settings(name, reason))?;
        let users =
            Users::new(&access::requirements::CATALOG, &settings, &config).map_err(NodeError::Users)?;
        persistence::check_version(&damage::log_dir(&config))?;
        fs::create_dir_all(&config.dir)
            .map_err(|source| NodeError::File { path: config.dir.clone(), source })?;
        let workers = Workers::start(config.workers).map_err(NodeError::Worker)?;
        let tls = Arc::new(Tls::default());
        tls.read(&config).map_err(NodeError::Certificate)?;
        let (encrypted, (listeners, port), http, unix) = {
            let _runtime = workers.enter(0);
            let encrypted = listener::bind_if_set(&config, config.tls.port)?;
            // With TLS or a Unix socket, `port 0` disables the plaintext port.
            let is_disabled = config.port == 0 && (config.tls.port != 0 || config.unix_socket.is_some());
            let plain = if is_disabled { (Vec::new(), 0) } else { listener::bind(&config, config.port)? };
            let http = listener::bind_if_set(&config, config.http_port)?;
            (encrypted, plain, http, listener::bind_unix(&config)?)
        };
        let pubsub = Arc::new(PubSub::new(config.output_limit_pubsub));
        let (view, bus) = if config.cluster_enabled {
            let (view, bus) = join(&config, port, &tls, &workers, &pubsub)?;
            (view, Some(bus))
        } else {
            (Arc::new(ClusterView::standalone()), None)
        };
        let has_copy = bus.as_ref().map_or(config.replicaof.is_some(), |bus| has_in_sync_peer(bus));
        let (keyspace, log) = match load(&config, &pubsub, Vec::new()) {
            Err(persistence::Error::Damaged { .. }) => {
                load(&config, &pubsub, damage::auto_repair(&config, has_copy)?)?
            }
            loaded => loaded?,
        };
        // In a cluster, each connection attempt looks up the primary's address.
        let unknown = PrimaryAddress { host: String::new(), port: 0 };
        let replicates = bus.as_ref().is_some_and(|bus| bus.is_replica());
        let source = if replicates { Some(unknown) } else { config.replicaof.clone() };
        let role = match source {
            Some(source) => ReplicationRole::Replica { source, may_replace: false },
            None => ReplicationRole::Primary,
        };
        let replication = Replication::new(role, bus.is_some());
        if replicates && log.store().is_none() {
            let why = "this node is a replica, and a replica requires a log: appendonly must be yes";
            return Err(NodeError::Settings("appendonly", why.into()));
        }
        if !replication.is_replica() {
            replication.finish_promotion(&log, &keyspace);
        } else if log
            .store()
            .is_some_and(|store| store.is_incomplete() || (0..RANGES).any(|range| store.is_receiving(range)))
        {
            replication.begin_replace();
        }
        write_pid(&config);
        let stats = Stats::new(table::row_names());
        stats.track_latency(config.latency_tracking);
        let node = Arc::new(Node {
            settings: RwLock::new((settings, Arc::new(config))),
            keyspace,
            log,
            replication,
            users,
            clients: Default::default(),
            stats,
            command_logs: Default::default(),
            latency: Default::default(),
            monitors: Default::default(),
            hot_keys: Default::default(),
            invalidations: Default::default(),
            scripts: Default::default(),
            view,
            targets: Default::default(),
            slot_migrations: Default::default(),
            proxy: Default::default(),
            bus,
            pubsub,
            workers,
            port,
            tls,
            started_ms: time::now_ms(),
        });
        access::warn_about_overrides(&node);
        let imported = redis_files::import(&node).map_err(NodeError::from);
        if let Err(error) = imported.and_then(|()| quarantine::flag_repaired_documents(&node)) {
            let _stopped = RunningNode { node }.stop();
            return Err(error);
        }
        if let Some(bus) = &node.bus {
            bus.attach(&node, !node.replication.is_replica());
        }
        listener::start_unix(&node, unix, listeners.first().or(encrypted.first()));
        listener::start(&node, listeners, Transport::Plain);
        listener::start(&node, encrypted, Transport::Encrypted);
        listener::start(&node, http, Transport::Http);
        housekeeping::start(&node);
        let rewriter = Arc::clone(&node);
        let rewriting = async move { rewriter.log.run_rewriter(&rewriter.keyspace).await };
        node.workers.spawn_dedicated("log-rewriter", rewriting).map_err(NodeError::Worker)?;
        if node.log.store().is_some() {
            node.workers
                .spawn_dedicated("cold-values", cold::run(Arc::clone(&node)))
                .map_err(NodeError::Worker)?;
        }
        let link = replication::link::run(Arc::clone(&node));
        node.workers.spawn_dedicated("replica-link", link).map_err(NodeError::Worker)?;
        if node.bus.is_some() {
            let migrating = slot_migration::run(Arc::clone(&node));
            node.workers.spawn_dedicated("slot-migration", migrating).map_err(NodeError::Worker)?;
            node.workers.spawn(clock::follow_majority(Arc::clone(&node)));
            node.workers.spawn(format::raise_when_supported(Arc::clone(&node)));
            node.workers.spawn(slot_migration::complete_transfers(Arc::clone(&node)));
            node.workers.spawn(slot_migration::run_claims(Arc::clone(&node)));
            node.workers.spawn(slot_migration::run_claim_responder(Arc::clone(&node)));
        }
        tracing::info!(port, "Ready to accept connections");
        Ok(RunningNode { node })
    }

    /// The node's shared state.
    pub fn node(&self) -> &Arc<Node> {
        &self.node
    }

    /// Shuts down gracefully: stops accepting connections, closes existing ones, and flushes and syncs the
    /// log.
    ///
    /// # Errors
    ///
    /// Returns [`NodeError::Log`] if the log cannot be written and synced.
    pub fn stop(self) -> Result<(), NodeError> {
        self.node.workers.stop();
        if let Some(bus) = &self.node.bus
            && let Err(why) = bus.save_config()
        {
            tracing::warn!(why, "cannot update nodes.conf");
        }
        let closed = self.node.log.close();
        let config = self.node.config();
        if !config.pidfile.is_empty()
            && let Err(error) = fs::remove_file(self.node.path(&config.pidfile))
        {
            tracing::debug!(%error, "cannot remove the pid file");
        }
        closed?;
        tracing::info!("bye bye...");
        Ok(())
    }
}

/// Loads keys from the log, skipping the `damaged` ranges.
fn load(
    config: &Config,
    pubsub: &PubSub,
    damaged: Vec<usize>,
) -> Result<(Keyspace, Log), persistence::Error> {
    let mut keyspace = Keyspace::new(rng::random_u64(), time::now_ms());
    if config.appendonly {
        keyspace.enable_cold_values(damage::log_dir(config));
    }
    // Replayed writes are not new changes, so they do not trigger notifications.
    let clock = Clock { notify: Classes::default(), ..Clock::at(time::now_ms(), config) };
    let replay = KeyspaceReplay { keyspace: &keyspace, pubsub, clock };
    let spilling = cold::SpillingReplay { replay, config, bytes: 0.into() };
    let log = Log::open(config, damaged, &spilling)?;
    log.finish_replay(&spilling.replay).map_err(|reason| persistence::Error::Replay {
        file: damage::log_dir(config),
        offset: 0,
        reason,
    })?;
    Ok((keyspace, log))
}

/// Returns true if another node in the shard has all of this node's saved writes.
fn has_in_sync_peer(bus: &Bus) -> bool {
    let me = bus.my_id();
    bus.is_replica()
        || bus.read(|engine| {
            engine.topology().primary_state.as_ref().is_some_and(|it| !it.required_replicas(me).is_empty())
        })
}

/// Starts the node in the cluster described by its `nodes.conf`, or in a new cluster. The bus runs on a
/// dedicated thread so that commands never delay failure detection.
fn join(
    config: &Config,
    port: u16,
    tls: &Arc<Tls>,
    workers: &Workers,
    pubsub: &Arc<PubSub>,
) -> Result<(Arc<ClusterView>, Arc<Bus>), NodeError> {
    let apart = workers.start_dedicated("cluster-bus").map_err(NodeError::Worker)?;
    let first = if config.tls.cluster || port == 0 { config.tls.port } else { port };
    let bus_port = bus::port(config, first);
    let (mut listeners, _) = {
        let _runtime = apart.enter();
        listener::bind(config, bus_port)?
    };
    let view = Arc::new(ClusterView::down(config.tls.cluster));
    let ports = Ports { clients: port, tls: config.tls.port, bus: bus_port };
    let bus = Bus::start(config, ports, Arc::clone(tls), Arc::clone(&view), Arc::clone(pubsub))?;
    // `tls-cluster` changes the bus port. If all nodes switch at once, each node still tries to reach its
    // peers on their old ports.
    let second = if first == port { config.tls.port } else { port };
    if second != 0 && config.cluster_port == 0 {
        let _runtime = apart.enter();
        match listener::bind(config, bus::port(config, second)) {
            Ok((more, _)) => listeners.extend(more),
            Err(error) => {
                tracing::warn!(%error, "peers that discovered this node before `tls-cluster` was enabled \
                     may be unable to reach it")
            }
        }
    }
    apart.spawn(bus::driver::run(Arc::clone(&bus), listeners));
    Ok((view, bus))
}

/// Writes the pid file. As in redis-server, failure is not fatal: stock config files point to a directory
/// only root can write to.
fn write_pid(config: &Config) {
    let path = config.dir.join(&config.pidfile);
    if !config.pidfile.is_empty()
        && let Err(error) = fs::write(&path, format!("{}\n", std::process::id()))
    {
        tracing::warn!(%error, path = %path.display(), "Failed to write PID file");
    }
}
