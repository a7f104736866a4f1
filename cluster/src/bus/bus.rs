//! The cluster bus of a node: it holds the engine behind one lock, and performs its effects in order.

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
use super::counters::Counters;
use super::encryption::Encryption;
use super::host::Host;
use super::links::{Link, Links};
use super::messages::{self, MessageLinks, TooLong, outgoing};
use super::packet::{self, Kind, Packet};
use super::ports::{Ports, told};
use super::unsynced::UnsyncedChanges;
use crate::config::Config;
use crate::engine::{Effect, Engine, Event, LinkId, Settings};
use crate::pubsub::PubSub;
use crate::tls::Tls;
use crate::topology::describe::WallClock;
use crate::topology::nodes_conf::file::{self, NodesConf};
use crate::topology::nodes_conf::render;
use crate::topology::view::ClusterView;
use crate::topology::{Address, Moment, RunId, Topology};

/// Delay before `nodes.conf` is written again after an error, milliseconds.
const SAVE_RETRY_MS: u64 = 1_000;

/// Longest time until `nodes.conf` has the changes in its journal, milliseconds. People read this file.
const CHECKPOINT_MS: u64 = 1_000;

/// Time between two ticks while somebody waits for the state of the log, milliseconds.
const HURRIED_TICK_MS: u64 = 5;

/// The engine's part of the configuration.
fn settings(config: &Config) -> Settings {
    Settings {
        node_timeout_ms: config.cluster_node_timeout_ms,
        require_full_coverage: config.cluster_require_full_coverage,
        announce_ip: config.cluster_announce_ip,
        replica_priority: config.replica_priority,
        replica_no_failover: config.cluster_replica_no_failover,
        allow_replica_migration: config.cluster_allow_replica_migration,
        migration_barrier: config.cluster_migration_barrier,
    }
}

/// The reason why a node cannot start in a cluster.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    /// `nodes.conf` exists, but cannot be used.
    #[error(transparent)]
    Load(#[from] file::LoadError),
    /// Another process uses this `nodes.conf`.
    #[error("the cluster configuration file {0} is already used by a different cluster node")]
    InUse(PathBuf),
    /// `nodes.conf` cannot be written.
    #[error("cannot write {path}: {why}")]
    Save {
        /// The file.
        path: PathBuf,
        /// The error of the operating system.
        why: String,
    },
}

/// Locks a `nodes.conf` with a second file beside it, because the file itself is replaced by each write.
fn lock(nodes_conf: &Path) -> Result<File, StartError> {
    let mut name = nodes_conf.as_os_str().to_owned();
    name.push(".lock");
    let path = PathBuf::from(name);
    let unlockable = |why: std::io::Error| StartError::Save { path: path.clone(), why: why.to_string() };
    let file = OpenOptions::new().write(true).create(true).truncate(false).open(&path).map_err(unlockable)?;
    match file.try_lock() {
        Ok(()) => Ok(file),
        Err(TryLockError::WouldBlock) => Err(StartError::InUse(nodes_conf.to_path_buf())),
        Err(TryLockError::Error(why)) => Err(unlockable(why)),
    }
}

/// The cluster bus of a node. Its connections and the driver share it.
pub struct Bus {
    state: Mutex<EngineState>,
    view: Arc<ClusterView>,
    pubsub: Arc<PubSub>,
    /// The node, once it is attached.
    host: OnceLock<Weak<dyn Host>>,
    /// The bus itself, for its tasks.
    me: Weak<Bus>,
    /// Held while the node runs. Two processes with the same node id would replace each other again and
    /// again.
    _lock: File,
    /// The real ports. Other nodes are told these, unless others are announced.
    ports: Ports,
    pub(super) encryption: Encryption,
    clock: WallClock,
    /// This node's name, for code that does not use the engine.
    my_id: RwLock<NodeId>,
    /// Links for gossip.
    pub links: Links,
    /// Links for published messages.
    pub messages: MessageLinks,
    /// Changes about moving slots that are not on disk yet.
    pub unsynced: UnsyncedChanges,
    /// Statistics.
    pub counters: Counters,
    /// Links that the driver must open. The engine wants at most one for each peer.
    dials: Mutex<Vec<(Arc<Link>, SocketAddr)>>,
    dial_wanted: Notify,
}

/// The engine, and the state that its effects need. One lock guards it.
struct EngineState {
    engine: Engine,
    rng: Rng,
    nodes_conf: NodesConf,
    /// The time at which `nodes.conf` is replaced, if its journal has changes.
    next_checkpoint: Moment,
    /// Set while `nodes.conf` cannot be written. The node then sends and serves nothing.
    unsaved: Option<Unsaved>,
    /// The time of the next removal of interests without subscribers.
    next_sweep: Moment,
    /// Effects for the node, which wait until it is attached, each once. Other nodes are already heard while
    /// a long log is being opened.
    waiting: Vec<Effect>,
}

struct Unsaved {
    why: String,
    retry_at: Moment,
}

impl Bus {
    /// Reads the node's view of its cluster, or creates one, and writes `nodes.conf`.
    ///
    /// # Errors
    /// `nodes.conf` is damaged, in use by another process, or cannot be written.
    pub fn start(
        config: &Config,
        ports: Ports,
        tls: Arc<Tls>,
        view: Arc<ClusterView>,
        pubsub: Arc<PubSub>,
    ) -> Result<Arc<Bus>, StartError> {
        let path = config.dir.join(&config.cluster_config_file);
        let lock = lock(&path)?;
        let mut topology = match file::load(&path)? {
            Some(topology) => topology,
            None => {
                let id = new_name();
                tracing::info!(%id, "No cluster configuration found, I'm a new node");
                Topology::new(id, told(config, ports, None))
            }
        };
        let me = topology.me_mut();
        me.address = Some(told(config, ports, me.address.and_then(|address| address.ip)));
        me.hostname = config.cluster_announce_hostname.clone();
        let my_id = topology.my_id();
        let mut rng = Rng::from_system();
        let run = RunId(rng.next_u64());
        let mut engine = Engine::new(topology, settings(config), run, Moment::default());
        let effects = engine.effects(Moment::default());
        let bus = Arc::new_cyclic(|me| Bus {
            me: Weak::clone(me),
            state: Mutex::new(EngineState {
                engine,
                rng,
                nodes_conf: NodesConf::new(path.clone()),
                next_checkpoint: Moment::default(),
                unsaved: None,
                next_sweep: Moment::default(),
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
            Some(Unsaved { why, .. }) => Err(StartError::Save { path, why }),
            None => Ok(bus),
        }
    }

    /// Attaches the node once its log is open. From now on, the engine knows the state of the log, and the
    /// node performs its effects. `is_primary` is true for a primary.
    pub fn attach<H: Host + 'static>(&self, host: &Arc<H>, is_primary: bool) {
        let log = host.log_status();
        let host: Arc<dyn Host> = Arc::<H>::clone(host);
        // This is called once.
        let _attached = self.host.set(Arc::downgrade(&host));
        let opened = self.order(|engine, _, _| {
            engine.opened(log);
            if is_primary {
                engine.promoted();
            }
        });
        if let Err(why) = opened {
            tracing::error!(why, "cannot write nodes.conf");
        }
        self.read(|engine| self.dial_publishing(engine));
    }

    pub(super) fn host(&self) -> Option<Arc<dyn Host>> {
        self.host.get().and_then(Weak::upgrade)
    }

    /// Gives the engine a tick.
    pub(super) fn tick(&self) {
        let log = self.host().map(|host| host.log_status());
        let state = &mut *self.state.lock();
        if let Some(log) = log {
            state.engine.set_log(log);
        }
        let now = self.now();
        let effects = state.engine.handle(Event::Tick, now, &mut state.rng);
        self.apply_effects(state, effects);
        if now >= state.next_checkpoint && !state.nodes_conf.is_checkpointed() && state.unsaved.is_none() {
            self.try_save(state, NodesConf::checkpoint);
        }
        self.dial_publishing(&state.engine);
        if now >= state.next_sweep {
            state.next_sweep = now.after(INTEREST_KEPT_MS_MAX);
            self.pubsub.interest.sweep();
        }
    }

    /// Syncs the journal without the lock of the engine.
    pub(super) fn sync_journal(&self) {
        let Some(unsynced) = self.state.lock().nodes_conf.unsynced() else { return };
        let synced = unsynced.sync();
        let state = &mut *self.state.lock();
        match synced {
            Ok(()) => {
                state.nodes_conf.synced(&unsynced);
                self.unsynced.publish(&state.nodes_conf);
            }
            Err(error) => {
                tracing::warn!(%error, "cannot sync the journal of nodes.conf");
                self.try_save(state, NodesConf::checkpoint);
            }
        }
    }

    /// Time until the next tick.
    pub(super) fn tick_in(&self) -> Duration {
        let ms = self.read(|engine| if engine.is_hurried() { HURRIED_TICK_MS } else { engine.tick_ms() });
        Duration::from_millis(ms)
    }

    /// Changes the settings: CONFIG SET.
    pub fn configure(&self, config: &Config) {
        let ordered = self.order(|engine, _, _| {
            let known = engine.topology().me().address.and_then(|address| address.ip);
            let hostname = config.cluster_announce_hostname.clone();
            engine.configure(settings(config), told(config, self.ports, known), hostname);
        });
        if let Err(why) = ordered {
            tracing::error!(why, "the cluster's settings are not in nodes.conf yet");
        }
    }

    /// Reads the state of the engine.
    pub fn read<T>(&self, question: impl FnOnce(&Engine) -> T) -> T {
        question(&self.state.lock().engine)
    }

    /// The address of the primary that this node follows.
    pub fn my_primary(&self) -> Option<Address> {
        self.read(|engine| engine.topology().my_primary().and_then(|member| member.address))
    }

    /// Records that the log is that of a primary from now on.
    pub fn promoted(&self) {
        if let Err(why) = self.order(|engine, _, _| engine.promoted()) {
            tracing::error!(why, "cannot write nodes.conf");
        }
    }

    /// The name of this node.
    pub fn my_id(&self) -> NodeId {
        *self.my_id.read()
    }

    /// True if this node is a replica.
    pub fn is_replica(&self) -> bool {
        self.read(|engine| engine.topology().me().primary.is_some())
    }

    /// Gives the engine an order, and performs the effects. All changes are on disk when this returns.
    ///
    /// # Errors
    /// The reason why `nodes.conf` could not be written. The order stays valid, but no other node hears of it
    /// before it is written.
    pub fn order<T>(&self, order: impl FnOnce(&mut Engine, Moment, &mut Rng) -> T) -> Result<T, String> {
        let state = &mut *self.state.lock();
        let now = self.now();
        let answer = order(&mut state.engine, now, &mut state.rng);
        let effects = state.engine.effects(now);
        self.apply_effects(state, effects);
        if state.engine.wants_links(now) || state.engine.is_hurried() {
            // The driver must not wait for the next tick. This makes `CLUSTER MEET` quick.
            self.dial_wanted.notify_one();
        }
        match &state.unsaved {
            Some(unsaved) => Err(unsaved.why.clone()),
            None => Ok(answer),
        }
    }

    /// Replaces the file `nodes.conf` itself: for `CLUSTER SAVECONFIG`, and when the node ends.
    ///
    /// # Errors
    /// The reason why it could not be written.
    pub fn save_config(&self) -> Result<(), String> {
        let state = &mut *self.state.lock();
        self.try_save(state, NodesConf::checkpoint);
        match &state.unsaved {
            Some(unsaved) => Err(unsaved.why.clone()),
            None => Ok(()),
        }
    }

    /// Gives the engine an event, and performs the effects.
    pub fn handle(&self, event: Event) {
        let state = &mut *self.state.lock();
        let connected = matches!(event, Event::Connected(_));
        let effects = state.engine.handle(event, self.now(), &mut state.rng);
        self.apply_effects(state, effects);
        if connected {
            // This may be a peer that was suspected. Messages published from now on wait for its link.
            self.dial_publishing(&state.engine);
        }
    }

    /// Sends a published message to every node that has subscribers for it, or may have some.
    ///
    /// # Errors
    /// The message is too long for a packet.
    pub fn publish(&self, channel: &[u8], payload: &[u8]) -> Result<(), TooLong> {
        self.messages.publish(self.my_id(), channel, payload, &self.counters)
    }

    /// The version of this node's interests, if a node that publishes here does not know it yet.
    pub fn unconfirmed_interest(&self) -> Option<u64> {
        let version = self.pubsub.interest.last_added();
        (!self.messages.incoming.have_heard(version)).then_some(version)
    }

    /// The subscriptions on this node.
    pub(super) fn pubsub(&self) -> &PubSub {
        &self.pubsub
    }

    /// True if a node of this name is a member of the cluster.
    pub(super) fn knows(&self, id: NodeId) -> bool {
        self.view.knows(id)
    }

    /// Connects to the bus of a peer.
    pub(super) async fn dial(&self, to: SocketAddr) -> io::Result<TcpStream> {
        self.encryption.connect(to).await
    }

    /// Agrees on encryption with a peer that has connected.
    pub(super) async fn admit(&self, stream: TcpStream) -> io::Result<TcpStream> {
        let timeout = self.peer_timeout();
        self.encryption.accept(stream, timeout * IDLE_TIMEOUTS, timeout).await
    }

    /// Number of links that peers have opened.
    pub(super) fn incoming_count(&self) -> usize {
        self.links.incoming_count() + self.messages.incoming.len()
    }

    /// The present time on the engine's clock.
    pub fn now(&self) -> Moment {
        self.view.now()
    }

    /// Converts the engine's moments into Unix time.
    pub fn clock(&self) -> WallClock {
        self.clock
    }

    /// The timeout for a peer.
    pub(super) fn peer_timeout(&self) -> Duration {
        Duration::from_millis(self.read(|engine| engine.settings().node_timeout_ms))
    }

    /// Handles a packet that came over a link.
    pub(super) fn received(&self, link: &Link, local: IpAddr, remote: IpAddr, packet: Packet) {
        let Packet { sender, message } = packet;
        self.counters.received(Kind::of(&message));
        self.handle(Event::Received { link: link.id, local, remote, sender, message });
        if self.view.knows(sender) {
            link.set_peer(sender);
        }
    }

    /// Waits until there is a link to open, or an order was given.
    pub(super) async fn dial_wanted(&self) {
        self.dial_wanted.notified().await;
    }

    /// Takes the links that must be opened now.
    pub(super) fn take_dials(&self) -> Vec<(Arc<Link>, SocketAddr)> {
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
                Effect::Show => self.show(state),
                Effect::SlotsLost(slots) => self.pubsub.slots_lost(&slots),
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
                    let link = self.links.outgoing(link, time::now_ms());
                    self.dials.lock().push((link, to));
                    self.dial_wanted.notify_one();
                }
                Effect::Close(link) => self.links.close(link),
                Effect::Send { link, message } => {
                    if state.unsaved.is_none() {
                        self.counters.sent(Kind::of(&message), 1);
                        self.links.send(link, packet::encode(state.engine.topology().my_id(), &message));
                    }
                }
            }
        }
        self.view.lease(state.engine.leased_until());
    }

    fn show(&self, state: &EngineState) {
        self.view.show(state.engine.topology(), state.engine.up() && state.unsaved.is_none());
        self.dial_publishing(&state.engine);
    }

    /// Updates the message links: this node opens them to the nodes that it reaches, and accepts them from
    /// members only.
    fn dial_publishing(&self, engine: &Engine) {
        let Some((host, bus)) = self.host().zip(self.me.upgrade()) else { return };
        let topology = engine.topology();
        let peers: Vec<_> = topology.peers().filter_map(messages::dialled).collect();
        self.messages.set_timeout(engine.settings().node_timeout_ms);
        self.messages.incoming.keep(|peer| topology.member(peer).is_some_and(|member| member.joined()));
        for link in self.messages.dial(&peers, time::now_ms()) {
            host.spawn(Box::pin(outgoing::run(Arc::clone(&bus), link)));
        }
    }

    /// Saves the state of the engine with the function `way`. If that fails, the node is silent and serves
    /// nothing, because nothing that it says or does may be forgotten. An attempt after an error writes new
    /// files from the start, so it does not depend on the state of the old ones.
    fn try_save(&self, state: &mut EngineState, way: fn(&mut NodesConf, &str) -> io::Result<()>) {
        let text = render(state.engine.topology(), self.clock);
        let saved = way(&mut state.nodes_conf, &text);
        self.unsynced.publish(&state.nodes_conf);
        if state.nodes_conf.is_checkpointed() {
            state.next_checkpoint = self.now().after(CHECKPOINT_MS);
        }
        match saved {
            Ok(()) => {
                if state.unsaved.take().is_some() {
                    tracing::info!("nodes.conf could be written again");
                    self.show(state);
                }
            }
            Err(error) => {
                if state.unsaved.is_none() {
                    tracing::error!(path = %state.nodes_conf.path().display(), %error, "cannot write nodes.conf");
                }
                let retry_at = self.now().after(SAVE_RETRY_MS);
                state.unsaved = Some(Unsaved { why: error.to_string(), retry_at });
                self.show(state);
            }
        }
    }
}

/// A random name for a new node.
pub fn new_name() -> NodeId {
    let mut bytes = [0; NodeId::BYTES];
    rng::fill(&mut bytes);
    NodeId::from_bytes(bytes)
}

/// Ends an outgoing link, and tells the engine.
pub(super) fn ended(bus: &Bus, link: &Link) {
    bus.links.close(link.id);
    if let LinkId::Out(number) = link.id {
        bus.handle(Event::Closed(number));
    }
}
