//! Manual slot migration between two nodes.

use std::io::{Read as _, Write as _};
use std::net::TcpListener;
use std::sync::mpsc;

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{BlockingConnection, wait};
use shared::slot::Slot;

/// Returns a hash tag and its slot number, which is less than `bound`.
pub(crate) fn tag_with_slot_below(bound: u16) -> (String, u16) {
    let tags = (0..).map(|number| format!("t{number}"));
    let mut found = tags.map(|tag| (Slot::for_key(tag.as_bytes()).number(), tag));
    let (slot, tag) = found.find(|(slot, _)| *slot < bound).expect("every slot has a tag");
    (tag, slot)
}

/// Options that let a test pause a node without the cluster marking it as failed.
const PATIENT: [&str; 4] = ["--appendonly", "yes", "--cluster-node-timeout", "10000"];

/// A node's id.
pub(crate) fn id(wire: &mut BlockingConnection) -> String {
    wire.call(&["CLUSTER", "MYID"]).as_str().expect("a node ID").to_owned()
}

/// Commands from several clients of a cluster, and their replies. Node ids and ports are replaced with node
/// indexes.
struct Transcript<'c> {
    cluster: &'c Cluster,
    wires: Vec<BlockingConnection>,
    ids: Vec<String>,
    replies: Vec<String>,
}

impl<'c> Transcript<'c> {
    fn begin(cluster: &'c Cluster) -> Transcript<'c> {
        let mut wires: Vec<BlockingConnection> = cluster.nodes().iter().map(|node| node.connect()).collect();
        let ids = wires.iter_mut().map(id).collect();
        Transcript { cluster, wires, ids, replies: Vec::new() }
    }

    /// Sends a command to a node. `ID0` and `PORT0` expand to the first node's id and port.
    fn send(&mut self, node: usize, line: &str) {
        let argv: Vec<String> = line.split(' ').map(|word| self.expand(word)).collect();
        let answer = format!("{:?}", self.wires[node].call(&argv));
        let answer = self.normalize(&answer);
        self.replies.push(format!("{node}> {line}: {answer}"));
    }

    fn expand(&self, word: &str) -> String {
        let mut word = if word == "''" { String::new() } else { word.to_owned() };
        for (number, node) in self.cluster.nodes().iter().enumerate() {
            word = word.replace(&format!("ID{number}"), &self.ids[number]);
            word = word.replace(&format!("PORT{number}"), &node.port().to_string());
        }
        word
    }

    fn normalize(&self, answer: &str) -> String {
        let mut answer = answer.to_owned();
        for (number, node) in self.cluster.nodes().iter().enumerate() {
            answer = answer.replace(&self.ids[number], &format!("ID{number}"));
            answer = answer.replace(&node.address(), &format!("NODE{number}"));
        }
        answer
    }
}

/// Migrates a slot from the first node to the second, key by key, while clients access the keys.
fn migrate_slot_manually(program: ServerBinary) -> Vec<String> {
    let cluster = Cluster::with_options(program, 3, 0, &["--appendonly", "yes"]);
    let mut talk = Transcript::begin(&cluster);
    let (tag, slot) = tag_with_slot_below(5_000);
    let line = |line: &str| line.replace("{t}", &format!("{{{tag}}}")).replace('#', &slot.to_string());
    let mut waiting = cluster.node(0).connect();
    waiting.send(&["BLPOP", &line("{t}queue"), "0"]);
    for (node, argv) in [
        // These commands are invalid.
        (1, "CLUSTER SETSLOT # MIGRATING ID2"),
        (0, "CLUSTER SETSLOT # IMPORTING ID1"),
        (0, "CLUSTER SETSLOT # MIGRATING 0123456789012345678901234567890123456789"),
        (1, "CLUSTER SETSLOT # IMPORTING nobody"),
        (0, "CLUSTER SETSLOT # NODE nobody"),
        (0, "CLUSTER SETSLOT # SOMEWHERE ID1"),
        (0, "CLUSTER SETSLOT # NODE"),
        (0, "CLUSTER SETSLOT 16384 STABLE"),
        (0, "CLUSTER SETSLOT x STABLE"),
        (0, "SET {t}a 1"),
        (0, "RPUSH {t}list x y z"),
        (0, "SET {t}soon 1 PX 100000"),
        (0, "CLUSTER SETSLOT # NODE ID1"),
        // The slot is moving.
        (1, "CLUSTER SETSLOT # IMPORTING ID0"),
        (0, "CLUSTER SETSLOT # MIGRATING ID1"),
        (0, "GET {t}a"),
        (0, "GET {t}none"),
        (0, "SET {t}new 5"),
        (0, "MGET {t}a {t}none"),
        (0, "MGET {t}none {t}neither"),
        (2, "GET {t}a"),
        (1, "GET {t}a"),
        (1, "ASKING"),
        (1, "GET {t}none"),
        (1, "GET {t}none"),
        (1, "ASKING"),
        (1, "MGET {t}none {t}neither"),
        (1, "ASKING"),
        (1, "SET {t}new 5"),
        (0, "GET {t}new"),
        (0, "MULTI"),
        (0, "INCR {t}a"),
        (0, "RPUSH {t}list w"),
        (0, "EXEC"),
        (0, "MULTI"),
        (0, "INCR {t}none"),
        (0, "EXEC"),
        // The keys move one by one.
        (0, "MIGRATE 127.0.0.1 PORT1 {t}a 0 5000 KEYS {t}a"),
        (0, "MIGRATE 127.0.0.1 PORT1 '' 1x 1000 KEYS {t}a"),
        (0, "MIGRATE 127.0.0.1 PORT1 {t}a 0 5000 SOON"),
        (0, "MIGRATE 127.0.0.1 PORT1 {t}none 0 5000"),
        (0, "MIGRATE 127.0.0.1 1 {t}a 0 100"),
        (0, "MIGRATE 127.0.0.1 PORT1 {t}a 0 5000 COPY"),
        (0, "GET {t}a"),
        (0, "MIGRATE 127.0.0.1 PORT1 {t}a 0 5000"),
        (0, "MIGRATE 127.0.0.1 PORT1 '' 0 5000 REPLACE KEYS {t}a {t}list {t}none {t}soon {t}a"),
        (0, "MIGRATE 127.0.0.1 PORT1 '' 0 5000 KEYS {t}a {t}list"),
        (0, "GET {t}a"),
        (0, "CLUSTER COUNTKEYSINSLOT #"),
        (1, "ASKING"),
        (1, "MULTI"),
        (1, "GET {t}a"),
        (1, "LRANGE {t}list 0 -1"),
        (1, "EXEC"),
        (1, "GET {t}a"),
        (0, "CLUSTER SETSLOT # STABLE"),
        (0, "GET {t}a"),
        (0, "CLUSTER SETSLOT # MIGRATING ID1"),
        // The slot is handed over.
        (1, "CLUSTER SETSLOT # NODE ID1"),
        (1, "GET {t}a"),
        (1, "CLUSTER SETSLOT # STABLE"),
        (0, "CLUSTER SETSLOT # NODE ID1"),
        (0, "GET {t}a"),
        (1, "GET {t}a"),
        (1, "EXISTS {t}soon {t}new {t}list"),
        (1, "RESTORE-ASKING {t}bad 0 nothing"),
        (0, "ASKING"),
        (0, "GET {t}a"),
    ] {
        talk.send(node, &line(argv));
        if (node, argv) == (0, "CLUSTER SETSLOT # NODE ID1") && talk.replies.last().unwrap().contains("OK") {
            // The old owner keeps redirecting requests key by key until it receives the new owner's claim to
            // the slot.
            wait::until("the claim has propagated", || {
                talk.wires[0].call(&["GET", &line("{t}a")]).to_string().contains("MOVED")
            });
        }
    }
    let soon = line("{t}soon");
    let left = talk.wires[1].call(&["PTTL", &soon]).as_int().unwrap_or_default();
    talk.replies.push(format!("a deadline moves along: {}", (90_000..=100_000).contains(&left)));
    let redirected = waiting.read().to_string();
    talk.replies.push(talk.normalize(&format!("BLPOP: {redirected}")));
    wait::until("the third node sees the new owner", || {
        let answer = talk.wires[2].call(&["GET", &soon]).to_string();
        talk.normalize(&answer).contains("NODE1")
    });
    talk.replies
}

#[test]
fn replies_during_slot_migration_match_redis() {
    let (redis, ours) =
        (migrate_slot_manually(ServerBinary::Redis), migrate_slot_manually(ServerBinary::Ours));
    let differences: Vec<String> = redis
        .iter()
        .zip(&ours)
        .filter(|(redis, ours)| redis != ours)
        .map(|(redis, ours)| format!("redis {redis}\nours  {ours}"))
        .collect();
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn migration_state_survives_crash() {
    let mut cluster = Cluster::start_rustidocs(3, 0);
    let ids: Vec<String> = cluster.nodes().iter().map(|node| id(&mut node.connect())).collect();
    let (tag, slot) = tag_with_slot_below(5_000);
    let (key, slot) = (format!("{{{tag}}}a"), slot.to_string());
    for (node, state, other) in [(1, "IMPORTING", &ids[0]), (0, "MIGRATING", &ids[1])] {
        assert!(cluster.node(node).connect().call(&["CLUSTER", "SETSLOT", &slot, state, other]).is_ok());
        // Kill the node immediately. The command it acknowledged must not be lost.
        cluster.node_mut(node).kill();
        cluster.node_mut(node).start();
    }
    cluster.wait_until_healthy();
    let asked = cluster.node(0).connect().call(&["GET", &key]).to_string();
    assert!(asked.contains(&format!("ASK {slot} {}", cluster.node(1).address())), "{asked}");
    let mut target = cluster.node(1).connect();
    assert!(target.call(&["ASKING"]).is_ok() && target.call(&["GET", &key]).is_null());
}

#[test]
fn power_loss_rolls_back_unsynced_migration() {
    const FILES: [&str; 2] = ["nodes.conf", "nodes.conf.journal"];
    let mut cluster = Cluster::start_rustidocs(3, 0);
    let ids: Vec<String> = cluster.nodes().iter().map(|node| id(&mut node.connect())).collect();
    let (tag, slot) = tag_with_slot_below(5_000);
    let (key, slot) = (format!("{{{tag}}}a"), slot.to_string());
    let mut source = cluster.node(0).connect();
    assert!(source.call(&["SET", &key, "1"]).is_ok());
    // A node without replicas may lose the last writes acknowledged before a SIGKILL. That is not under test,
    // so save the key first.
    let kept = source.call(&["WAITAOF", "1", "0", "5000"]);
    assert_eq!(kept.elements().and_then(|counts| counts.first()?.as_int()), Some(1), "{kept}");
    let begin = |cluster: &Cluster| {
        for (node, state, other) in [(1, "IMPORTING", &ids[0]), (0, "MIGRATING", &ids[1])] {
            assert!(cluster.node(node).connect().call(&["CLUSTER", "SETSLOT", &slot, state, other]).is_ok());
        }
    };
    // The disk state before the commands. Only this survives the crash.
    let old: Vec<_> = [0, 1]
        .map(|node| {
            assert!(cluster.node(node).connect().call(&["CLUSTER", "SAVECONFIG"]).is_ok());
            FILES.map(|file| std::fs::read(cluster.node(node).dir().join(file)).unwrap())
        })
        .into();
    begin(&cluster);
    for (node, files) in old.iter().enumerate() {
        cluster.node_mut(node).kill();
        for (name, bytes) in FILES.iter().zip(files) {
            std::fs::write(cluster.node(node).dir().join(name), bytes).unwrap();
        }
    }
    for node in [0, 1] {
        cluster.node_mut(node).start();
    }
    cluster.wait_until_healthy();
    let (mut source, mut target) = (cluster.node(0).connect(), cluster.node(1).connect());
    let answer = source.call(&["GET", &key]);
    assert_eq!(answer.as_str(), Some("1"), "{answer}");
    assert!(source.call(&["GET", &format!("{{{tag}}}none")]).is_null(), "clients are not redirected");
    let moved = target.call(&["GET", &key]).to_string();
    assert!(moved.contains(&format!("MOVED {slot} {}", cluster.node(0).address())), "{moved}");
    // Restart the migration.
    begin(&cluster);
    let port = cluster.node(1).port().to_string();
    assert!(source.call(&["MIGRATE", "127.0.0.1", &port, &key, "0", "5000"]).is_ok());
    assert!(target.call(&["ASKING"]).is_ok());
    assert_eq!(target.call(&["GET", &key]).as_str(), Some("1"));
}

/// Starts migrating a slot that contains a single key from the first node to the second.
fn start_migration(cluster: Cluster) -> (Cluster, String) {
    let ids: Vec<String> = cluster.nodes().iter().map(|node| id(&mut node.connect())).collect();
    let (tag, slot) = tag_with_slot_below(5_000);
    let (key, slot) = (format!("{{{tag}}}a"), slot.to_string());
    let (mut source, mut target) = (cluster.node(0).connect(), cluster.node(1).connect());
    assert!(source.call(&["SET", &key, "1"]).is_ok());
    assert!(target.call(&["CLUSTER", "SETSLOT", &slot, "IMPORTING", &ids[0]]).is_ok());
    assert!(source.call(&["CLUSTER", "SETSLOT", &slot, "MIGRATING", &ids[1]]).is_ok());
    (cluster, key)
}

#[test]
fn request_waits_for_key_that_is_being_migrated() {
    let (cluster, key) = start_migration(Cluster::with_options(ServerBinary::Ours, 3, 0, &PATIENT));
    let port = cluster.node(1).port().to_string();
    let target = cluster.node(1).process().expect("the node is running");
    target.pause();
    let (mut migrating, mut wanting) = (cluster.node(0).connect(), cluster.node(0).connect());
    // The next steps must all happen before this timeout.
    migrating.send(&["MIGRATE", "127.0.0.1", &port, &key, "0", "3000"]);
    let slot = Slot::for_key(key.as_bytes()).to_string();
    wait::until("the key is in transit", || {
        cluster.node(0).connect().call(&["CLUSTER", "COUNTKEYSINSLOT", &slot]).as_int() == Some(0)
    });
    wanting.send(&["APPEND", &key, "2"]);
    let mut queueing = cluster.node(0).connect();
    assert!(queueing.call(&["MULTI"]).is_ok());
    queueing.send(&["STRLEN", &key]);
    // Other clients do not have to wait.
    let mut other = cluster.node(0).connect();
    assert!(other.call(&["PING"]).as_str() == Some("PONG"));
    let failed = migrating.read();
    assert!(failed.as_error().is_some_and(|error| error.code() == "IOERR"), "{failed}");
    assert_eq!(wanting.read().as_int(), Some(2), "the key did not move, so the write is local");
    assert_eq!(queueing.read().as_str(), Some("QUEUED"));
    assert_eq!(queueing.call(&["EXEC"]).elements().and_then(|answers| answers[0].as_int()), Some(2));
    target.resume();

    // The target may have received the key that was sent while it was paused. If so, the key is overwritten.
    migrating.send(&["MIGRATE", "127.0.0.1", &port, &key, "0", "5000", "REPLACE"]);
    let moved = migrating.read();
    assert!(moved.is_ok(), "{moved}");
    let asked = wanting.call(&["GET", &key]);
    assert!(asked.as_error().is_some_and(|error| error.code() == "ASK"), "{asked}");
    let mut there = cluster.node(1).connect();
    assert!(there.call(&["ASKING"]).is_ok());
    assert_eq!(there.call(&["GET", &key]).as_str(), Some("12"));
}

#[test]
fn migrated_key_survives_crash_of_either_node() {
    let (mut cluster, key) = start_migration(Cluster::start_rustidocs(3, 0));
    let port = cluster.node(1).port().to_string();
    assert!(cluster.node(0).connect().call(&["MIGRATE", "127.0.0.1", &port, &key, "0", "5000"]).is_ok());
    for node in [1, 0] {
        cluster.node_mut(node).kill();
        cluster.node_mut(node).start();
    }
    cluster.wait_until_healthy();
    let (mut here, mut there) = (cluster.node(0).connect(), cluster.node(1).connect());
    // The key may still have been in flight.
    let asked = here.call(&["GET", &key]);
    if asked.as_error().is_some_and(|error| error.code() == "ASK") {
        assert!(there.call(&["ASKING"]).is_ok());
        assert_eq!(there.call(&["GET", &key]).as_str(), Some("1"));
    } else {
        assert_eq!(asked.as_str(), Some("1"), "{asked}");
    }
}

/// A fake target node that accepts a key. When it receives a request to confirm that the key is on disk, it
/// waits for the `allowed` callback to return and then sends the reply given in `kept`.
fn fake_target(listener: &TcpListener, kept: &str, allowed: impl FnOnce()) {
    let (mut connection, _) = listener.accept().unwrap();
    let mut received = Vec::new();
    while !received.windows(7).any(|word| word == b"WAITAOF") {
        let mut some = [0; 1024];
        let read = connection.read(&mut some).unwrap();
        assert!(read > 0, "the source checks that the key was stored");
        received.extend_from_slice(&some[..read]);
    }
    connection.write_all(b"+OK\r\n").unwrap();
    allowed();
    connection.write_all(format!("{kept}\r\n").as_bytes()).unwrap();
}

#[test]
fn key_migration_is_pending_until_the_target_confirms_durability() {
    let (cluster, key) = start_migration(Cluster::start_rustidocs(3, 0));
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port().to_string();
    let slot = Slot::for_key(key.as_bytes()).to_string();
    let (mut source, mut target) = (cluster.node(0).connect(), cluster.node(1).connect());
    let to_id = id(&mut target);
    for (kept, goes) in [("-ERR the store no longer accepts writes", false), ("*2\r\n:1\r\n:0", true)] {
        std::thread::scope(|scope| {
            // A panic drops the sender, so the scope does not wait forever for the fake target.
            let (allow, allowed) = mpsc::channel();
            scope.spawn(|| fake_target(&listener, kept, move || allowed.recv().unwrap()));
            let answer = source.call(&["MIGRATE", "127.0.0.1", &port, &key, "0", "5000"]);
            assert!(answer.is_ok(), "{answer}");
            // Admin commands report the key and its slot as moved. A client that accesses the key blocks
            // until the outcome is known.
            assert_eq!(source.call(&["CLUSTER", "COUNTKEYSINSLOT", &slot]).as_int(), Some(0));
            let left = source.call(&["CLUSTER", "GETKEYSINSLOT", &slot, "10"]);
            assert_eq!(left.elements().map(<[_]>::len), Some(0), "{left}");
            // The new owner claims the slot only after the old one has released it.
            assert!(target.call(&["CLUSTER", "SETSLOT", &slot, "NODE", &to_id]).is_ok());
            assert!(source.call(&["CLUSTER", "SETSLOT", &slot, "NODE", &to_id]).is_ok());
            let mut wanting = cluster.node(0).connect();
            wanting.send(&["GET", &key]);
            wait::until("the client is blocked", || {
                source.call(&["CLIENT", "LIST"]).as_str().is_some_and(|clients| clients.contains("cmd=get "))
            });
            allow.send(()).unwrap();
            let wanted = wanting.read();
            // The client is redirected to the new owner, which has claimed the slot or will do so.
            assert_eq!(wanted.as_error().is_some(), goes, "{wanted}");
            assert_eq!(wanted.as_str() == Some("1"), !goes, "{wanted}");
            let there = target.call(&["GET", &key]);
            assert_eq!(there.as_error().is_some_and(|error| error.code() == "MOVED"), !goes, "{there}");
        });
        assert_eq!(source.call(&["CLUSTER", "COUNTKEYSINSLOT", &slot]).as_int(), Some(i64::from(!goes)));
    }
}

#[test]
fn key_stays_on_source_if_target_cannot_confirm_durability() {
    let cluster = Cluster::start_rustidocs(3, 0);
    let (tag, _) = tag_with_slot_below(5_000);
    let mut source = cluster.node(0).connect();
    assert!(source.call(&["SET", &tag, "1"]).is_ok());
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port().to_string();
    for (replies, goes) in [
        ("-ERR the store no longer accepts writes", false),
        ("-ERR this node stopped being the primary after the write was sent", false),
        ("*2\r\n:0\r\n:0", false),
        ("-ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.", true),
    ] {
        std::thread::scope(|scope| {
            scope.spawn(|| fake_target(&listener, replies, || {}));
            let answer = source.call(&["MIGRATE", "127.0.0.1", &port, &tag, "0", "5000"]);
            assert_eq!(answer.is_ok(), goes, "{replies}: {answer}");
        });
        assert_eq!(source.call(&["EXISTS", &tag]).as_int(), Some(i64::from(!goes)), "{replies}");
    }
}

#[test]
fn next_command_waits_when_too_many_slot_claims_are_pending() {
    // One more than the maximum number of concurrent claims (slot_migration/claims).
    let slots: Vec<String> = (0..33).map(|slot: u16| slot.to_string()).collect();
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &PATIENT);
    let (mut source, mut target) = (cluster.node(0).connect(), cluster.node(1).connect());
    let (from_id, to_id) = (id(&mut source), id(&mut target));
    for slot in &slots {
        assert!(target.call(&["CLUSTER", "SETSLOT", slot, "IMPORTING", &from_id]).is_ok());
        assert!(source.call(&["CLUSTER", "SETSLOT", slot, "MIGRATING", &to_id]).is_ok());
    }
    let owner = cluster.node(0).process().expect("the node is running");
    owner.pause();
    let mut ordering = cluster.node(1).connect();
    slots.iter().for_each(|slot| ordering.send(&["CLUSTER", "SETSLOT", slot, "NODE", &to_id]));
    slots.iter().skip(1).for_each(|_| assert!(ordering.read().is_ok()));
    // Unlike the slots about to be claimed, the last slot does not block clients yet.
    let keys = (0..).map(|number| format!("t{number}"));
    let key =
        keys.into_iter().find(|key| Slot::for_key(key.as_bytes()).number() == 32).expect("a key in the slot");
    let answer = target.call(&["GET", &key]);
    assert!(answer.as_error().is_some_and(|error| error.code() == "MOVED"), "{answer}");
    owner.resume();
    assert!(ordering.read().is_ok());
    let moved = |line: &str| line.starts_with(&to_id) && line.split(' ').any(|word| word == "0-32");
    wait::until("all slots are claimed", || {
        let nodes = source.call(&["CLUSTER", "NODES"]);
        nodes.as_str().is_some_and(|nodes| nodes.lines().any(moved))
    });
}
