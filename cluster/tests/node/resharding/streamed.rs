//! Tests for streaming slot migration. Killing a node during a migration must not cause client errors or data
//! loss.

use std::collections::BTreeMap;
use std::io::{self, Read as _};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc;
use std::thread;
use std::time::{Duration, Instant};

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::{ServerBinary, TestNode};
use rustidocs_runtime::testing::wait;
use shared::slot::Slot;

use crate::support::contents::contents;
use crate::support::load::StopGuard;
use crate::support::raw::{RawClient, RawFrame};

pub(super) fn dial(node: &TestNode) -> RawClient {
    RawClient::connect(node.port(), false)
}

fn id(node: &TestNode) -> String {
    String::from_utf8(dial(node).call(&["CLUSTER", "MYID"]).text).unwrap()
}

/// Returns hash tags that map to slots in the given range.
fn tags(first: u16, last: u16, count: usize) -> Vec<String> {
    let tags = (0..).map(|number| format!("{{t{number}}}"));
    let of = |tag: &String| Slot::for_key(tag.as_bytes()).number();
    tags.filter(|tag| (first..=last).contains(&of(tag))).take(count).collect()
}

/// The last migration, as reported by a node.
fn last_migration(node: &TestNode) -> BTreeMap<String, String> {
    let all = dial(node).call(&["CLUSTER", "GETSLOTMIGRATIONS"]).items;
    let text = |frame: &RawFrame| String::from_utf8(frame.text.clone()).unwrap();
    let pairs = |job: &RawFrame| job.items.chunks(2).map(|pair| (text(&pair[0]), text(&pair[1]))).collect();
    all.last().map(pairs).unwrap_or_default()
}

pub(super) fn state(node: &TestNode) -> String {
    last_migration(node).remove("state").unwrap_or_default()
}

/// Returns the final state of a node's last migration.
fn wait_for_outcome(node: &TestNode) -> String {
    wait::until_some("the migration ends", || {
        Some(state(node)).filter(|state| ["success", "failed"].contains(&state.as_str()))
    })
}

fn migrate(from: &TestNode, range: &str, to: &TestNode) {
    migrate_to(from, range, &id(to));
}

fn migrate_to(from: &TestNode, range: &str, to: &str) {
    assert_eq!(dial(from).cmd(&format!("CLUSTER MIGRATESLOTS SLOTSRANGE {range} NODE {to}")), "+OK");
}

/// A client that follows redirects, increments counters in transactions, and checks that the resulting values
/// are consecutive.
struct Counter<'c> {
    cluster: &'c Cluster,
    client: RawClient,
    slowest: Duration,
}

impl<'c> Counter<'c> {
    fn new(cluster: &'c Cluster, node: usize) -> Counter<'c> {
        Counter { cluster, client: dial(cluster.node(node)), slowest: Duration::ZERO }
    }

    /// Increments a counter and returns the reply. With `in_transaction`, also appends to a list atomically.
    fn increment(&mut self, tag: &str, in_transaction: bool) -> String {
        loop {
            let began = Instant::now();
            let answer = if in_transaction {
                let lines =
                    ["MULTI".into(), format!("INCR {tag}"), format!("RPUSH {tag}:list x"), "EXEC".into()];
                lines.iter().map(|line: &String| self.client.cmd(line)).collect::<Vec<_>>().join(" ")
            } else {
                self.client.cmd(&format!("INCR {tag}"))
            };
            self.slowest = self.slowest.max(began.elapsed());
            match answer.split_once("-MOVED ") {
                None => return answer,
                Some((_, to)) => {
                    let address = to.split_whitespace().nth(1).unwrap();
                    let node = self.cluster.nodes().iter().find(|node| node.address() == address);
                    self.client = dial(node.expect("a cluster node"));
                }
            }
        }
    }
}

#[test]
fn slots_migrate_safely_under_write_load() {
    let cluster = Cluster::start_rustidocs(2, 1);
    let tags = tags(0, 4_095, 40);
    let stop = AtomicBool::new(false);
    let (counted, slowest) = std::thread::scope(|scope| {
        let stops = StopGuard(&stop);
        let writers = [false, true].map(|in_transaction| {
            let (cluster, stop) = (&cluster, &stop);
            let tags: Vec<String> = tags.iter().map(|tag| format!("{tag}{in_transaction}")).collect();
            scope.spawn(move || {
                let (mut counter, mut counted) = (Counter::new(cluster, 0), 0_u64);
                while !stop.load(Ordering::Relaxed) {
                    counted += 1;
                    for tag in &tags {
                        let wanted = match in_transaction {
                            false => format!(":{counted}"),
                            true => format!("+OK +QUEUED +QUEUED *[:{counted}, :{counted}]"),
                        };
                        assert_eq!(counter.increment(tag, in_transaction), wanted);
                    }
                }
                (counted, counter.slowest)
            })
        });
        // Migrate the slots back and forth while the writers follow the redirects.
        for (from, to) in [(0, 1), (1, 0), (0, 1)] {
            migrate(cluster.node(from), "0 4095", cluster.node(to));
            wait::until("the slot migration completes", || state(cluster.node(from)) == "success");
            wait::until("the target also reports success", || state(cluster.node(to)) == "success");
            let before = dial(cluster.node(to)).cmd(&format!("GET {}false", tags[0]));
            wait::until("writes resume", || {
                dial(cluster.node(to)).cmd(&format!("GET {}false", tags[0])) != before
            });
        }
        drop(stops);
        let ended = writers.map(|writer| writer.join().unwrap());
        (ended.map(|(counted, _)| counted), ended.map(|(_, slowest)| slowest))
    });
    println!("counted {counted:?}, slowest {slowest:?}");
    let mut client = dial(cluster.node(1));
    for tag in &tags {
        for (in_transaction, counted) in [false, true].into_iter().zip(counted) {
            assert_eq!(client.cmd(&format!("GET {tag}{in_transaction}")), format!("${counted}"));
        }
        assert_eq!(client.cmd(&format!("LLEN {tag}true:list")), format!(":{}", counted[1]));
    }
    wait::until("the source has no keys left", || dial(cluster.node(0)).cmd("DBSIZE") == ":0");
    for (primary, replica) in [(0, 2), (1, 3)] {
        let (mut reader, mut writer) = (dial(cluster.node(replica)), dial(cluster.node(primary)));
        assert_eq!(reader.cmd("READONLY"), "+OK");
        wait::until("the replica has the same key count", || reader.cmd("DBSIZE") == writer.cmd("DBSIZE"));
        wait::until("the replica sees the new slot owner", || {
            let moved = reader.cmd(&format!("GET {}false", tags[0])).starts_with("-MOVED");
            moved == (primary == 0)
        });
        wait::until("the replica has the same data", || contents(&mut reader) == contents(&mut writer));
    }
    cluster.wait_until_healthy();
}

#[test]
fn all_data_types_migrate_intact_with_their_expiry() {
    let cluster = Cluster::start_rustidocs(2, 0);
    let (from, to) = (cluster.node(0), cluster.node(1));
    let mut client = dial(from);
    let keys: Vec<String> =
        tags(100, 2_000, 200).iter().enumerate().map(|(number, tag)| format!("{tag}:{number}")).collect();
    for key in &keys {
        for line in [
            format!("SET {key}:s {key} PX 10000000"),
            format!("HSET {key}:h a {key} b 2"),
            format!("RPUSH {key}:l 1 2 {key}"),
            format!("SADD {key}:set x {key}"),
            format!("ZADD {key}:z 1.5 x 7 y"),
            format!("XADD {key}:x 5-1 f v"),
        ] {
            assert!(!client.cmd(&line).starts_with('-'), "{line}");
        }
    }
    assert_eq!(client.call(&["SET", &keys[0], &"long".repeat(300_000)]).text, b"OK");
    let before = contents(&mut client);
    for key in &keys {
        assert_eq!(client.cmd(&format!("SET {key}:soon 1 PX 500")), "+OK");
    }
    migrate(from, "100 2000", to);
    wait::until("the slot migration completes", || state(from) == "success");
    wait::until("the keys expire", || dial(to).cmd("DBSIZE") == format!(":{}", before.len()));
    assert_eq!(contents(&mut dial(to)), before);
    // The data also survives a restart.
    let mut cluster = cluster;
    cluster.node_mut(1).kill();
    cluster.node_mut(1).start();
    cluster.wait_until_healthy();
    assert_eq!(contents(&mut dial(cluster.node(1))), before);
}

#[test]
fn migration_notifies_subscribers_and_redirects_blocked_clients() {
    let cluster = Cluster::start_rustidocs(2, 0);
    let (from, to) = (cluster.node(0), cluster.node(1));
    let tag = &tags(0, 1_000, 1)[0];
    let (mut listener, mut waiter) = (dial(from), dial(from));
    listener.cmd(&format!("SSUBSCRIBE {tag}"));
    waiter.send_line(&format!("BLPOP {tag}:queue 0"));
    migrate(from, "0 1000", to);
    let slot = Slot::for_key(tag.as_bytes());
    assert_eq!(format!("{:?}", listener.read()), format!("*[$sunsubscribe, ${tag}, :0]"));
    assert_eq!(format!("{:?}", waiter.read()), format!("-MOVED {slot} {}", to.address()));
    assert_eq!(dial(from).cmd(&format!("SPUBLISH {tag} x")), format!("-MOVED {slot} {}", to.address()));
}

#[test]
fn canceled_migration_has_no_effect() {
    let cluster = Cluster::start_rustidocs(2, 0);
    let (from, to) = (cluster.node(0), cluster.node(1));
    let tag = &tags(0, 1_000, 1)[0];
    dial(from).cmd(&format!("SET {tag} here"));
    // The target is unresponsive, leaving time to cancel the migration.
    let target = id(to);
    to.process().unwrap().pause();
    migrate_to(from, "0 1000", &target);
    migrate_to(from, "2000 2001", &target);
    wait::until("it has started", || dial(from).cmd("CLUSTER GETSLOTMIGRATIONS").contains("connecting"));
    let again = format!("CLUSTER MIGRATESLOTS SLOTSRANGE 500 500 NODE {}", "0".repeat(40));
    assert_eq!(dial(from).cmd(&again), format!("-ERR Unknown node {}", "0".repeat(40)));
    assert_eq!(dial(from).cmd("CLUSTER CANCELSLOTMIGRATIONS"), "+OK");
    wait::until("the migration is canceled", || {
        dial(from).cmd("CLUSTER GETSLOTMIGRATIONS").matches("$cancelled").count() == 2
    });
    to.process().unwrap().resume();
    cluster.wait_until_healthy();
    assert_eq!(dial(from).cmd(&format!("GET {tag}")), "$here");
    wait::until("the target has no keys left", || dial(to).cmd("DBSIZE") == ":0");
    migrate(from, "0 1000", to);
    wait::until("the retry succeeds", || state(from) == "success");
    assert_eq!(dial(to).cmd(&format!("GET {tag}")), "$here");
}

/// Proxies one connection to a node. All of the node's output is forwarded, but only the first `bytes` bytes
/// of its input. Dropping the returned sender closes the connection.
fn limiting_proxy(node: &TestNode, bytes: u64) -> (u16, mpsc::Sender<()>) {
    let listener = TcpListener::bind(("127.0.0.1", 0)).unwrap();
    let (port, to) = (listener.local_addr().unwrap().port(), node.port());
    let (sender, ended) = mpsc::channel();
    thread::spawn(move || {
        let (source, _) = listener.accept().unwrap();
        let mut target = TcpStream::connect(("127.0.0.1", to)).unwrap();
        let mut back = (target.try_clone().unwrap(), source.try_clone().unwrap());
        thread::spawn(move || io::copy(&mut back.0, &mut back.1));
        let mut forth = source.take(bytes);
        let _copied = io::copy(&mut forth, &mut target);
        let _over = ended.recv();
        let _hung_up = target.shutdown(Shutdown::Both);
    });
    (port, sender)
}

#[test]
fn migration_reports_progress_and_can_be_canceled_midway() {
    const KEYS: usize = 400;
    let cluster = Cluster::start_rustidocs(2, 0);
    let (from, to) = (cluster.node(0), cluster.node(1));
    // Write more data than the socket buffers can hold.
    let (tags, value) = (tags(0, 1_000, KEYS), "x".repeat(64 * 1024));
    let mut client = dial(from);
    for tag in &tags {
        assert_eq!(client.call(&["SET", tag, &value]).text, b"OK");
    }
    let is_at = |port: u16| {
        assert_eq!(dial(to).cmd(&format!("CONFIG SET cluster-announce-port {port}")), "+OK");
        let place = format!(" 127.0.0.1:{port}@");
        wait::until("the target's address is known", || dial(from).cmd("CLUSTER NODES").contains(&place));
    };
    let (port, proxy) = limiting_proxy(to, 1 << 20);
    is_at(port);
    migrate(from, "0 1000", to);
    let sent = |reported: &BTreeMap<String, String>| reported["slots_sent"].parse::<u64>().unwrap();
    wait::until("some keys arrive", || dial(to).cmd("DBSIZE") != ":0" && sent(&last_migration(from)) > 0);
    let reported = last_migration(from);
    let names = ["operation", "slot_ranges", "source_node", "target_node", "state"]
        .map(|name| reported[name].as_str());
    assert_eq!(names, ["EXPORT", "0-1000", &id(from), &id(to), "snapshotting"]);
    assert!(sent(&reported) < 1_001, "{reported:?}");
    assert_eq!(dial(from).cmd("CLUSTER CANCELSLOTMIGRATIONS"), "+OK");
    wait::until("the migration is canceled", || state(from) == "cancelled");
    drop(proxy);
    is_at(to.port());
    wait::until("the target has no keys left", || dial(to).cmd("DBSIZE") == ":0");
    for tag in &tags {
        assert_eq!(client.call(&["STRLEN", tag]).text, value.len().to_string().as_bytes());
    }
    migrate(from, "0 1000", to);
    wait::until("the retry succeeds", || state(from) == "success");
    assert_eq!(last_migration(from)["slots_sent"], "1001");
    assert_eq!(dial(to).cmd("DBSIZE"), format!(":{KEYS}"));
    wait::until("the source has no keys left", || dial(from).cmd("DBSIZE") == ":0");
}

#[test]
fn invalid_migration_is_rejected_without_side_effects() {
    let cluster = Cluster::start_rustidocs(2, 1);
    let ids: Vec<String> = cluster.nodes().iter().map(id).collect();
    let before = dial(cluster.node(0)).cmd("CLUSTER SLOTS");
    let refused = |line: &str| {
        let line = line.replace("ID1", &ids[1]).replace("ID0", &ids[0]).replace("ID2", &ids[2]);
        dial(cluster.node(0)).cmd(&format!("CLUSTER MIGRATESLOTS {line}"))
    };
    assert_eq!(refused("SLOTSRANGE 0 9000 NODE ID1"), "-ERR I'm not the owner of hash slot 8192");
    assert_eq!(refused("SLOTSRANGE 0 5 NODE ID0"), "-ERR Target node is not a master");
    assert_eq!(refused("SLOTSRANGE 0 5 NODE ID2"), "-ERR Target node is not a master");
    assert_eq!(
        refused("SLOTSRANGE 5 0 NODE ID1"),
        "-ERR start slot number 5 is greater than end slot number 0"
    );
    assert_eq!(refused("SLOTSRANGE 0 16384 NODE ID1"), "-ERR Invalid or out of range slot");
    assert_eq!(refused("SLOTSRANGE 0 5 5 6 NODE ID1"), "-ERR Slot 5 specified multiple times");
    assert_eq!(
        refused("SLOTSRANGE 0 5 NODE"),
        "-ERR wrong number of arguments for 'cluster|migrateslots' command"
    );
    assert_eq!(refused("SLOTSRANGE 0 5 6 NODE ID1"), "-ERR Invalid or out of range slot");
    assert_eq!(refused("SLOTSRANGE 0 5 NODE ID1 SLOTSRANGE 7"), "-ERR syntax error");
    let replica = format!("CLUSTER MIGRATESLOTS SLOTSRANGE 0 5 NODE {}", ids[1]);
    assert_eq!(dial(cluster.node(2)).cmd(&replica), "-ERR You can use SETSLOT only with masters.");
    // Invalid requests: an unknown node, slots that the source does not own, or an unsupported version.
    let offer = |line: &str| dial(cluster.node(1)).cmd(&format!("SLOTSYNC {line}"));
    let name = "1".repeat(40);
    assert_eq!(offer(&format!("9 {name} {} 0-5", ids[0])), "-ERR this node only supports SLOTSYNC version 1");
    assert_eq!(offer(&format!("1 {name} {name} 0-5")), format!("-TRYAGAIN Unknown node {name}"));
    let not_theirs = "-TRYAGAIN Hash slot 9000 is not served by the source node";
    assert_eq!(offer(&format!("1 {name} {} 9000", ids[0])), not_theirs);
    assert_eq!(offer(&format!("1 {name} {} 0-16384", ids[0])), "-ERR slots must be comma-separated ranges");
    assert_eq!(dial(cluster.node(0)).cmd("CLUSTER SLOTS"), before);
    assert_eq!(dial(cluster.node(0)).cmd("CLUSTER GETSLOTMIGRATIONS"), "*[]");
    let alone = crate::support::server::TestServer::start(&[]);
    assert!(alone.connect().cmd("CLUSTER GETSLOTMIGRATIONS").starts_with("-ERR This instance has cluster"));
    let plain = Cluster::with_options(ServerBinary::Ours, 1, 0, &["--appendonly", "no"]);
    let answer = dial(plain.node(0)).cmd(&format!("CLUSTER MIGRATESLOTS SLOTSRANGE 0 5 NODE {name}"));
    assert_eq!(answer, "-ERR slot migration requires the log: appendonly must be yes");
}

/// The offer and the gossip take different connections, so the offer can overtake the source's claim.
#[test]
fn migration_waits_until_the_target_knows_who_owns_the_slots() {
    let cluster = Cluster::start_rustidocs(2, 0);
    let (source, target) = (cluster.node(0), cluster.node(1));
    let target_id = id(target);
    // The target forgets the slot's owner until the next heartbeat.
    assert_eq!(dial(target).cmd("CLUSTER DELSLOTS 0"), "+OK");
    migrate_to(source, "0 0", &target_id);
    assert_eq!(wait_for_outcome(source), "success", "{:?}", last_migration(source));
}

#[test]
fn migration_fails_with_the_reason_if_the_target_keeps_rejecting_it() {
    let cluster = Cluster::start_rustidocs(2, 0);
    let (source, target) = (cluster.node(0), cluster.node(1));
    assert_eq!(dial(target).cmd(&format!("CLUSTER SETSLOT 0 IMPORTING {}", id(source))), "+OK");
    migrate(source, "0 0", target);
    assert_eq!(wait_for_outcome(source), "failed");
    let message = &last_migration(source)["message"];
    assert_eq!(message, "the target answered: TRYAGAIN Slot 0 is already being migrated");
}

/// A fake migration source that impersonates a real node and sends data on demand.
struct FakeSource {
    wire: RawClient,
}

impl FakeSource {
    /// Starts migrating slots 0 to 100 from the first node to the second.
    fn new(cluster: &Cluster) -> FakeSource {
        let mut wire = dial(cluster.node(1));
        let (name, source) = ("7".repeat(40), id(cluster.node(0)));
        assert_eq!(wire.cmd(&format!("SLOTSYNC 1 {name} {source} 0-100")), "+OK");
        FakeSource { wire }
    }

    fn send(&mut self, kind: u8, body: &[u8]) {
        let frame = [&[kind][..], &(body.len() as u32).to_le_bytes(), body].concat();
        assert!(self.wire.send_bytes(&frame));
    }

    /// Sends one string key.
    fn send_key(&mut self, key: &str, deadline_ms: u64) {
        let slot = Slot::for_key(key.as_bytes()).number();
        let head = [&deadline_ms.to_le_bytes()[..], &(key.len() as u32).to_le_bytes()].concat();
        let entry = [&head[..], key.as_bytes(), b"\0value"].concat();
        self.send(1, &[&slot.to_le_bytes()[..], &[1], &(entry.len() as u32).to_le_bytes(), &entry].concat());
    }

    fn send_effect(&mut self, key: &str, request: &str) {
        self.send(
            2,
            &[&Slot::for_key(key.as_bytes()).number().to_le_bytes()[..], request.as_bytes()].concat(),
        );
    }

    /// Requests a confirmation and returns the reply type.
    fn request_confirmation(&mut self) -> u8 {
        self.send(3, &[1]);
        self.read_reply()
    }

    fn request_takeover(&mut self) -> u8 {
        self.send(4, &1_u64.to_le_bytes());
        self.read_reply()
    }

    fn read_reply(&mut self) -> u8 {
        let head = self.wire.read_bytes(5);
        let length = u32::from_le_bytes([head[1], head[2], head[3], head[4]]);
        self.wire.read_bytes(length as usize);
        head[0]
    }
}

const ACK: u8 = 5;
const TAKEN: u8 = 6;
const REFUSED: u8 = 7;

fn unix_ms() -> u64 {
    std::time::UNIX_EPOCH.elapsed().unwrap().as_millis() as u64
}

#[test]
fn target_does_not_expire_keys_during_import() {
    let cluster = Cluster::start_rustidocs(2, 0);
    let keys = tags(0, 100, 2);
    let mut source = FakeSource::new(&cluster);
    let due = unix_ms() + 30;
    keys.iter().for_each(|key| source.send_key(key, due));
    assert_eq!(source.request_confirmation(), ACK);
    // The target's own key expires after the two imported keys. By then, the target must also have
    // checked the imported keys and kept them.
    let mut client = dial(cluster.node(1));
    let own = &tags(9_000, 9_999, 1)[0];
    assert_eq!(client.cmd(&format!("SET {own} x PX 200")), "+OK");
    wait::until("the target's own key has expired", || client.cmd("DBSIZE") == ":2");
    source.send_effect(&keys[0], &format!("*2\r\n$7\r\nPERSIST\r\n${}\r\n{}\r\n", keys[0].len(), keys[0]));
    assert_eq!(source.request_confirmation(), ACK);
    assert_eq!(source.request_takeover(), TAKEN);
    assert_eq!(client.cmd(&format!("GET {}", keys[0])), "$value");
    wait::until("the other key expires", || client.cmd("DBSIZE") == ":1");
    wait::until("the old owner sees the change", || {
        dial(cluster.node(0)).cmd(&format!("GET {}", keys[0])).starts_with("-MOVED")
    });
}

#[test]
fn failed_import_is_cleaned_up() {
    let cluster = Cluster::start_rustidocs(2, 0);
    let (inside, outside) = (&tags(0, 100, 1)[0], &tags(200, 300, 1)[0]);
    let mut client = dial(cluster.node(1));
    let never = u64::MAX;
    let wrong: [fn(&mut FakeSource, &str, &str); 4] = [
        |source, _, outside| source.send_key(outside, u64::MAX),
        |source, inside, _| source.send_effect(inside, "nonsense"),
        |source, _, _| source.send(99, b"x"),
        |source, _, _| source.send(1, &[0, 0, 1, 9, 0, 0, 0, 1]),
    ];
    for (number, wrong) in wrong.into_iter().enumerate() {
        let mut source = FakeSource::new(&cluster);
        source.send_key(inside, never);
        assert_eq!(source.request_confirmation(), ACK);
        assert_eq!(client.cmd("DBSIZE"), ":1");
        wrong(&mut source, inside, outside);
        assert_eq!(source.read_reply(), REFUSED, "{number}");
        wait::until("the target has no keys left", || client.cmd("DBSIZE") == ":0");
    }
    let mut source = FakeSource::new(&cluster);
    source.send_key(inside, never);
    assert_eq!(source.request_confirmation(), ACK);
    assert_eq!(client.cmd("FLUSHALL"), "+OK");
    assert_eq!(source.request_takeover(), REFUSED);
    let mut source = FakeSource::new(&cluster);
    source.send_key(inside, never);
    assert_eq!(source.request_confirmation(), ACK);
    drop(source);
    wait::until("the partial import is removed", || client.cmd("DBSIZE") == ":0");
    assert_eq!(dial(cluster.node(0)).cmd(&format!("SET {inside} served")), "+OK");
    assert!(client.cmd(&format!("GET {inside}")).starts_with("-MOVED"));
}
