//! The cluster bus: holds the engine behind a single lock and applies its effects in order.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock, Weak};

use parking_lot::{Mutex, RwLock};
use rustidocs_runtime::fs::{File, OpenOptions, TryLockError};
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::rng::{self, Rng};
use rustidocs_runtime::time::{self, Duration};
use shared::limits::INTEREST_KEPT_MS_MAX;
use shared::node_id::NodeId;
use tokio::sync::Notify;

use super::connection::IDLE_TIMEOUTS;
use super::copied_files::CopiedFiles;
use super::counters::Counters;
use super::encryption::Encryption;
use super::host::BusHost;
use super::links::{GossipLink, Links};
use super::messages::{self, MessageLinks, MessageTooLong, outgoing};
use super::packet::{self, Packet, PacketKind};
use super::ports::{Ports, advertised_address};
use super::unsynced::UnsyncedChanges;
use crate::config::Config;
use crate::engine::{Effect, Engine, EngineEvent, EngineSettings, LinkId};
use crate::pubsub::PubSub;
use crate::tls::Tls;
use crate::topology::describe::WallClock;
use crate::topology::nodes_conf::file::{self, NodesConf};
use crate::topology::nodes_conf::render;
use crate::topology::view::ClusterView;
use crate::topology::{Address, MonotonicTime, RunId, Topology};

/// Delay before retrying a failed `nodes.conf` write, in milliseconds.
const SAVE_RETRY_MS: u64 = 1_000;

/// Maximum delay before journaled changes are written to `nodes.conf`, in milliseconds. The file is kept up
/// to date because operators read it.
const CHECKPOINT_MS: u64 = 1_000;

/// Shorter tick interval used while waiting for the log state to change, in milliseconds.
const HURRIED_TICK_MS: u64 = 5;

/// Extracts the engine settings from the configuration.
fn settings(config: &Config) -> EngineSettings {
    EngineSettings {
        node_timeout_ms: config.cluster_node_timeout_ms,
        require_full_coverage: config.cluster_require_full_coverage,
        announce_ip: config.cluster_announce_ip,
        replica_priority: config.replica_priority,
        replica_no_failover: config.cluster_replica_no_failover,
        allow_replica_migration: config.cluster_allow_replica_migration,
        migration_barrier: config.cluster_migration_barrier,
        min_in_sync_copies: config.cluster_min_in_sync_copies,
    }
}

/// An error starting a node in cluster mode.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// `nodes.conf` exists, but cannot be used.
    #[error(transparent)]
    Load(#[from] file::LoadError),
    /// Another process is using this `nodes.conf`.
    #[error("the cluster configuration file {0} is already used by a different cluster node")]
    InUse(PathBuf),
    /// The log of a restored node cannot be given a new ID.
    #[error(transparent)]
    Restored(#[from] persistence::Error),
    /// `nodes.conf` cannot be written.
    #[error("cannot write {path}: {why}")]
    Save {
        /// The path to the file.
        path: PathBuf,
        /// The OS error.
        why: String,
    },
}

/// Locks `nodes.conf` through a separate lock file, because each write replaces the file itself.
fn lock(nodes_conf: &Path) -> Result<File, StartError> {
    let path = nodes_conf.with_added_extension("lock");
    let unlockable = |why: std::io::Error| StartError::Save { path: path.clone(), why: why.to_string() };
    let file = OpenOptions::new().write(true).create(true).truncate(false).open(&path).map_err(unlockable)?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(StartError::InUse(nodes_conf.to_path_buf())),
        Err(TryLockError::Error(why)) => Err(unlockable(why)),
    }
}

/// A node's cluster bus, shared by its connections and the driver.
pub struct Bus {
    state: Mutex<EngineState>,
    view: Arc<ClusterView>,
    pubsub: Arc<PubSub>,
    /// The node that owns this bus. Set when the node is attached.
    host: OnceLock<Weak<dyn BusHost>>,
    /// Weak reference to this bus, passed to the tasks it spawns.
    me: Weak<Bus>,
    /// File lock held while the node is running. Without it, two processes with the same node ID would keep
    /// replacing each other in the cluster.
    _lock: File,
    /// The bound ports, advertised to peers unless announced ports are configured.
    ports: Ports,
    pub(super) encryption: Encryption,
    clock: WallClock,
    /// This node's ID, for code that does not use the engine.
    my_id: RwLock<NodeId>,
    /// Links for gossip.
    pub links: Links,
    /// Links for published messages.
    pub messages: MessageLinks,
    /// Slot migration changes that are not on disk yet.
    pub unsynced: UnsyncedChanges,
    /// Statistics.
    pub counters: Counters,
    /// Pending connection requests for the driver. The engine makes at most one request per peer.
    dials: Mutex<Vec<(Arc<GossipLink>, SocketAddr)>>,
    dial_wanted: Notify,
}

/// The engine and the state needed to apply each [`Effect`], guarded by a single lock.
struct EngineState {
    engine: Engine,
    rng: Rng,
    nodes_conf: NodesConf,
    /// The time of the next `nodes.conf` rewrite. The rewrite is skipped if the journal has no changes.
    next_checkpoint: MonotonicTime,
    /// Set while `nodes.conf` cannot be written. During that time, the node does not send packets or serve
    /// clients.
    unsaved: Option<SaveFailure>,
    /// Time of the next sweep, which removes entries without subscribers from the pub/sub interest set.
    next_sweep: MonotonicTime,
    /// Deduplicated effects that are queued until the node is attached. The queue is needed because peer
    /// messages can arrive while the node is still opening a large log.
    waiting: Vec<Effect>,
}

struct SaveFailure {
    why: String,
    retry_at: MonotonicTime,
}

impl Bus {
    /// Loads or initializes the node's cluster state, and writes `nodes.conf`.
    ///
    /// # Errors
    /// Fails if `nodes.conf` is corrupt, in use by another process, or not writable.
    pub fn start(
        config: &Config,
        ports: Ports,
        tls: Arc<Tls>,
        view: Arc<ClusterView>,
        pubsub: Arc<PubSub>,
    ) -> Result<Arc<Bus>, StartError> {
        let path = config.dir.join(&config.cluster_config_file);
        let lock = lock(&path)?;
        let copied_files = CopiedFiles::find(config);
        let mut topology = match file::load(&path)? {
            Some(mut topology) => {
                copied_files.distrust(&mut topology, &path, config)?;
                topology
            }
            None => {
                let id = random_node_id();
                tracing::info!(%id, "No cluster configuration found, I'm a new node");
                Topology::new(id, advertised_address(config, ports, None))
            }
        };
        let me = topology.me_mut();
        me.address = Some(advertised_address(config, ports, me.address.and_then(|address| address.ip)));
        me.hostname = config.cluster_announce_hostname.clone();
        let my_id = topology.my_id();
        let mut rng = Rng::from_system();
        let run = RunId(rng.next_u64());
        let mut engine = Engine::new(topology, settings(config), run, MonotonicTime::default());
        let effects = engine.effects(MonotonicTime::default());
        let bus = Arc::new_cyclic(|me| Bus {
            me: Weak::clone(me),
            state: Mutex::new(EngineState {
                engine,
                rng,
                nodes_conf: NodesConf::new(path.clone()),
                next_checkpoint: MonotonicTime::default(),
                unsaved: None,
                next_sweep: MonotonicTime::default(),
                waiting: Vec::new(),
            }),
            view,
            pubsub,
            host: OnceLock::new(),
            _lock: lock,
            ports,
            encryption: Encryption::new(tls, config.tls.cluster),
            clock: WallClock { started_unix_ms: time::now_ms() },
            my_id: RwLock::new(my_id),
            links: Links::default(),
            messages: MessageLinks::default(),
            unsynced: UnsyncedChanges::default(),
            counters: Counters::default(),
            dials: Mutex::new(Vec::new()),
            dial_wanted: Notify::new(),
        });
        bus.apply_effects(&mut bus.state.lock(), effects);
        let unsaved = bus.state.lock().unsaved.take();
        match unsaved {
            Some(SaveFailure { why, .. }) => Err(StartError::Save { path, why }),
            None => {
                copied_files.adopt();
                Ok(bus)
            }
        }
    }

    /// Attaches the node once its log is open. From then on, the engine has access to the log state, and each
    /// [`Effect`] is applied to the node. `is_primary` is true if the node is a primary.
    pub fn attach<H: BusHost + 'static>(&self, host: &Arc<H>, is_primary: bool) {
        let log = host.log_status();
        let host: Arc<dyn BusHost> = Arc::<H>::clone(host);
        // Only called once.
        let _attached = self.host.set(Arc::downgrade(&host));
        let opened = self.execute(|engine, _, _| {
            engine.on_log_opened(log);
            if is_primary {
                engine.mark_promoted();
            }
        });
        if let Err(why) = opened {
            tracing::error!(why, "cannot write nodes.conf");
        }
        self.read(|engine| self.update_message_links(engine));
    }

    pub(super) fn host(&self) -> Option<Arc<dyn BusHost>> {
        self.host.get().and_then(Weak::upgrade)
    }

    /// Ticks the engine.
    pub(super) fn tick(&self) {
        let log = self.host().map(|host| host.log_status());
        let state = &mut *self.state.lock();
        if let Some(log) = log {
            state.engine.set_log(log);
        }
        let now = self.now();
        let effects = state.engine.handle(EngineEvent::Tick, now, &mut state.rng);
        self.apply_effects(state, effects);
        if now >= state.next_checkpoint && !state.nodes_conf.is_checkpointed() && state.unsaved.is_none() {
            self.try_save(state, NodesConf::checkpoint);
        }
        self.update_message_links(&state.engine);
        if now >= state.next_sweep {
            state.next_sweep = now.after(INTEREST_KEPT_MS_MAX);
            self.pubsub.interest.sweep();
        }
    }

    /// Syncs the journal without holding the engine lock.
    pub(super) fn sync_journal(&self) {
        let Some(unsynced) = self.state.lock().nodes_conf.unsynced_record() else { return };
        let synced = unsynced.sync();
        let state = &mut *self.state.lock();
        match synced {
            Ok(()) => {
                state.nodes_conf.mark_synced(&unsynced);
                self.unsynced.publish(&state.nodes_conf);
            }
            Err(error) => {
                tracing::warn!(%error, "cannot sync the nodes.conf journal");
                self.try_save(state, NodesConf::checkpoint);
            }
        }
    }

    /// Time until the next tick.
    pub(super) fn time_until_tick(&self) -> Duration {
        if self.is_alone() {
            return super::until_next_second();
        }
        let ms =
            self.read(|engine| if engine.needs_fast_ticks() { HURRIED_TICK_MS } else { engine.tick_ms() });
        Duration::from_millis(ms)
    }

    /// Returns true if this node is a working cluster on its own, and no other node is connecting to it.
    pub fn is_alone(&self) -> bool {
        let has_no_peers = self.read(|engine| engine.is_up() && engine.topology().peers().next().is_none());
        has_no_peers && self.incoming_count() == 0
    }

    /// Makes the driver tick now.
    pub(super) fn request_tick(&self) {
        self.dial_wanted.notify_one();
    }

    /// Applies new settings (CONFIG SET).
    pub fn configure(&self, config: &Config) {
        let ordered = self.execute(|engine, _, _| {
            let known = engine.topology().me().address.and_then(|address| address.ip);
            let hostname = config.cluster_announce_hostname.clone();
            engine.configure(settings(config), advertised_address(config, self.ports, known), hostname);
        });
        if let Err(why) = ordered {
            tracing::error!(why, "the cluster settings have not been saved to nodes.conf yet");
        }
    }

    /// Reads the engine state.
    pub fn read<T>(&self, question: impl FnOnce(&Engine) -> T) -> T {
        question(&self.state.lock().engine)
    }

    /// The address of the primary that this node replicates from.
    pub fn my_primary(&self) -> Option<Address> {
        self.read(|engine| engine.topology().my_primary().and_then(|member| member.address))
    }

    /// Records that the node's log has been switched to the primary role.
    pub fn mark_promoted(&self) {
        if let Err(why) = self.execute(|engine, _, _| engine.mark_promoted()) {
            tracing::error!(why, "cannot write nodes.conf");
        }
    }

    /// This node's ID.
    pub fn my_id(&self) -> NodeId {
        *self.my_id.read()
    }

    /// True if this node is a replica.
    pub fn is_replica(&self) -> bool {
        self.read(|engine| engine.topology().me().primary.is_some())
    }

    /// Runs an engine command and applies its effects. All changes are on disk when this returns.
    ///
    /// # Errors
    /// Fails if `nodes.conf` cannot be written. The change remains in effect, but is not announced to other
    /// nodes until it is saved.
    pub fn execute<T>(
        &self,
        order: impl FnOnce(&mut Engine, MonotonicTime, &mut Rng) -> T,
    ) -> Result<T, String> {
        let state = &mut *self.state.lock();
        let now = self.now();
        let answer = order(&mut state.engine, now, &mut state.rng);
        let effects = state.engine.effects(now);
        self.apply_effects(state, effects);
        if state.engine.has_links_to_open(now) || state.engine.needs_fast_ticks() {
            // Wake the driver before the next tick to keep `CLUSTER MEET` fast.
            self.dial_wanted.notify_one();
        }
        state.unsaved.as_ref().map_or(Ok(answer), |unsaved| Err(unsaved.why.clone()))
    }

    /// Rewrites `nodes.conf` in full, for `CLUSTER SAVECONFIG` and at shutdown.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn save_config(&self) -> Result<(), String> {
        let state = &mut *self.state.lock();
        self.try_save(state, NodesConf::checkpoint);
        state.unsaved.as_ref().map_or(Ok(()), |unsaved| Err(unsaved.why.clone()))
    }

    /// Passes an event to the engine and applies the effects.
    pub fn handle(&self, event: EngineEvent) {
        let state = &mut *self.state.lock();
        let connected = matches!(event, EngineEvent::Connected(_));
        let effects = state.engine.handle(event, self.now(), &mut state.rng);
        self.apply_effects(state, effects);
        if connected {
            // The peer may have been suspected of failing until now. Resume queuing published messages for
            // it.
            self.update_message_links(&state.engine);
        }
    }

    /// Sends a published message to every node that may have subscribers for it.
    ///
    /// # Errors
    /// Fails if the message is too large to fit in a packet.
    pub fn publish(&self, channel: &[u8], payload: &[u8]) -> Result<(), MessageTooLong> {
        self.messages.publish(self.my_id(), channel, payload, &self.counters)
    }

    /// Returns the current version of this node's subscription interest set, or `None` if all publishing
    /// peers have already acknowledged it.
    pub fn unacked_interest_version(&self) -> Option<u64> {
        let version = self.pubsub.interest.required_version();
        (!self.messages.incoming.all_acked(version)).then_some(version)
    }

    /// The subscriptions on this node.
    pub(super) fn pubsub(&self) -> &PubSub {
        &self.pubsub
    }

    /// True if this node ID is a cluster member.
    pub(super) fn is_member(&self, id: NodeId) -> bool {
        self.view.has_node(id)
    }

    /// Connects to a peer's bus.
    pub(super) async fn dial(&self, to: SocketAddr, timeout: Duration) -> io::Result<TcpStream> {
        self.encryption.connect(to, timeout).await
    }

    /// Negotiates encryption on an incoming connection.
    pub(super) async fn negotiate_encryption(&self, stream: TcpStream) -> io::Result<TcpStream> {
        let timeout = self.peer_timeout();
        self.encryption.accept(stream, timeout * IDLE_TIMEOUTS, timeout).await
    }

    /// Number of links that peers have opened.
    pub(super) fn incoming_count(&self) -> usize {
        self.links.incoming_count() + self.messages.incoming.len()
    }

    /// The current time on the engine's clock.
    pub fn now(&self) -> MonotonicTime {
        self.view.now()
    }

    /// Converts engine time to Unix time.
    pub fn clock(&self) -> WallClock {
        self.clock
    }

    /// The peer timeout.
    pub(super) fn peer_timeout(&self) -> Duration {
        Duration::from_millis(self.read(|engine| engine.settings().node_timeout_ms))
    }

    /// Handles a packet received on a link.
    pub(super) fn handle_packet(&self, link: &GossipLink, local: IpAddr, remote: IpAddr, packet: Packet) {
        let Packet { sender, message } = packet;
        self.counters.record_received(PacketKind::for_message(&message));
        self.handle(EngineEvent::Received { link: link.id, local, remote, sender, message });
        if self.view.has_node(sender) {
            link.set_peer(sender);
        }
    }

    /// Waits until a new connection is requested or an engine command has been executed.
    pub(super) async fn wait_for_dial_request(&self) {
        self.dial_wanted.notified().await;
    }

    /// Takes the pending requests to open links.
    pub(super) fn take_dial_requests(&self) -> Vec<(Arc<GossipLink>, SocketAddr)> {
        std::mem::take(&mut *self.dials.lock())
    }

    fn apply_effects(&self, state: &mut EngineState, effects: Vec<Effect>) {
        if state.unsaved.as_ref().is_some_and(|unsaved| unsaved.retry_at <= self.now()) {
            self.try_save(state, NodesConf::save);
        }
        let waiting = self.host().map(|_| std::mem::take(&mut state.waiting)).unwrap_or_default();
        for effect in waiting.into_iter().chain(effects) {
            match effect {
                Effect::Save => {
                    self.try_save(state, NodesConf::save);
                    *self.my_id.write() = state.engine.topology().my_id();
                }
                Effect::Write => self.try_save(state, NodesConf::write),
                Effect::Show => self.update_view(state),
                Effect::SlotsLost(slots) => self.pubsub.on_slots_lost(&slots),
                Effect::Forget(_)
                | Effect::AskedToClaim(..)
                | Effect::ClaimAnswered
                | Effect::TellCopies
                | Effect::WaitFor(_)
                | Effect::Follow
                | Effect::Promote
                | Effect::Pause(_) => {
                    if let Some(host) = self.host() {
                        host.apply(effect, state.engine.topology());
                    } else if self.host.get().is_none() && !state.waiting.contains(&effect) {
                        state.waiting.push(effect);
                    }
                }
                Effect::Connect { link, to } => {
                    let link = self.links.add_outgoing(link, time::now_ms());
                    self.dials.lock().push((link, to));
                    self.dial_wanted.notify_one();
                }
                Effect::Close(link) => self.links.close(link),
                Effect::Send { link, message } => {
                    if state.unsaved.is_none() {
                        self.counters.record_sent(PacketKind::for_message(&message), 1);
                        self.links.send(link, packet::encode(state.engine.topology().my_id(), &message));
                    }
                }
            }
        }
        self.view.set_lease(state.engine.lease_expiry());
    }

    fn update_view(&self, state: &EngineState) {
        self.view.update(state.engine.topology(), state.engine.is_up() && state.unsaved.is_none());
        self.update_message_links(&state.engine);
    }

    /// Opens message links to reachable nodes and restricts incoming message links to cluster members.
    fn update_message_links(&self, engine: &Engine) {
        let Some((host, bus)) = self.host().zip(self.me.upgrade()) else { return };
        let topology = engine.topology();
        let peers: Vec<_> = topology.peers().filter_map(messages::dial_target).collect();
        self.messages.set_timeout(engine.settings().node_timeout_ms);
        self.messages.incoming.retain(|peer| topology.member(peer).is_some_and(|member| member.has_joined()));
        for link in self.messages.set_peers(&peers, time::now_ms()) {
            host.spawn(Box::pin(outgoing::run(Arc::clone(&bus), link)));
        }
    }

    /// Saves the engine state using `way`. On failure, the node stops sending packets and serving clients,
    /// because its state must be durable before it is announced or acted on. A retry writes new files from
    /// scratch, so it does not depend on the state of the old files.
    fn try_save(&self, state: &mut EngineState, way: fn(&mut NodesConf, &str) -> io::Result<()>) {
        let text = render(state.engine.topology(), self.clock);
        state.nodes_conf.records_identity = state.engine.detects_restores();
        let saved = way(&mut state.nodes_conf, &text);
        self.unsynced.publish(&state.nodes_conf);
        if state.nodes_conf.is_checkpointed() {
            state.next_checkpoint = self.now().after(CHECKPOINT_MS);
        }
        match saved {
            Ok(()) => {
                if state.unsaved.take().is_some() {
                    tracing::info!("nodes.conf is writable again");
                    self.update_view(state);
                }
            }
            Err(error) => {
                if state.unsaved.is_none() {
                    tracing::error!(path = %state.nodes_conf.path().display(), %error, "cannot write nodes.conf");
                }
                let retry_at = self.now().after(SAVE_RETRY_MS);
                state.unsaved = Some(SaveFailure { why: error.to_string(), retry_at });
                self.update_view(state);
            }
        }
    }
}

/// A random ID for a new node.
pub fn random_node_id() -> NodeId {
    let mut bytes = [0; NodeId::BYTES];
    rng::fill(&mut bytes);
    NodeId::from_bytes(bytes)
}

/// Closes an outgoing link and notifies the engine.
pub(super) fn close_outgoing_link(bus: &Bus, link: &GossipLink) {
    bus.links.close(link.id);
    if let LinkId::Out(number) = link.id {
        bus.handle(EngineEvent::Closed(number));
    }
}
