//! Tests `cluster-proxy yes` with long pipelines during slot migrations and node failures.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::{Duration, Instant};

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{test_seed, wait};
use shared::slot::Slot;

use crate::clustering::proxy::{OPTIONS, cluster_with_replicas, raw_client, tag_in_shard};
use crate::support::load::StopGuard;
use crate::support::raw::RawClient;

/// A reference model of a store with integer values. It produces the expected replies in the same format as
/// frames.
#[derive(Default)]
struct Model(BTreeMap<String, i64>);

impl Model {
    fn get(&self, key: &str) -> String {
        self.0.get(key).map_or("$null".to_owned(), |value| format!("${value}"))
    }

    fn reply(&mut self, argv: &[String]) -> String {
        let keys = &argv[1..];
        match &*argv[0] {
            "GET" => self.get(&keys[0]),
            "MGET" => {
                let values: Vec<String> = keys.iter().map(|key| self.get(key)).collect();
                format!("*[{}]", values.join(", "))
            }
            "INCR" => {
                let value = self.0.entry(keys[0].clone()).or_default();
                *value += 1;
                format!(":{value}")
            }
            "DEL" => format!(":{}", keys.iter().filter(|key| self.0.remove(*key).is_some()).count()),
            "EXISTS" => format!(":{}", keys.iter().filter(|key| self.0.contains_key(*key)).count()),
            _ => {
                for pair in keys.chunks(2) {
                    self.0.insert(pair[0].clone(), pair[1].parse().unwrap());
                }
                "+OK".to_owned()
            }
        }
    }
}

/// Generates a random command for keys with the given hash tags.
fn command(rng: &mut Rng, tags: &[String]) -> Vec<String> {
    let key = |rng: &mut Rng| {
        let tag = &tags[rng.below(tags.len() as u64) as usize];
        format!("{{{tag}}}{}", rng.below(4))
    };
    let value = |rng: &mut Rng| rng.below(1_000).to_string();
    let count = 1 + rng.below(5);
    let mut argv = Vec::new();
    match rng.below(7) {
        0 => argv.extend(["GET".to_owned(), key(rng)]),
        1 => argv.extend(["SET".to_owned(), key(rng), value(rng)]),
        2 => argv.extend(["INCR".to_owned(), key(rng)]),
        3 => {
            argv.push("MSET".to_owned());
            (0..count).for_each(|_| argv.extend([key(rng), value(rng)]));
        }
        name => {
            argv.push(["MGET", "DEL", "EXISTS"][name as usize - 4].to_owned());
            // As on a real node, DEL in the model counts each key only once.
            (0..count).for_each(|_| argv.push(key(rng)));
        }
    }
    argv
}

/// Sends a pipeline of random commands through a random node. Every reply must match the model.
fn pipeline(rng: &mut Rng, clients: &mut [RawClient], tags: &[String], model: &mut Model) {
    let client = rng.below(clients.len() as u64) as usize;
    let client = &mut clients[client];
    let commands: Vec<Vec<String>> = (0..1 + rng.below(60)).map(|_| command(rng, tags)).collect();
    for (place, (argv, reply)) in commands.iter().zip(client.call_all(&commands)).enumerate() {
        let expected = model.reply(argv);
        assert_eq!(format!("{reply:?}"), expected, "{argv:?}, at pipeline position {place}");
    }
}

#[test]
fn proxied_pipelines_behave_like_a_single_node() {
    let cluster = cluster_with_replicas();
    let mut rng = Rng::from_seed(test_seed());
    let tags: Vec<String> = (0..9).map(|number| format!("tag{number}")).collect();
    let mut clients: Vec<RawClient> = cluster.nodes().iter().map(raw_client).collect();
    let mut model = Model::default();
    for _ in 0..300 {
        pipeline(&mut rng, &mut clients, &tags, &mut model);
    }
}

/// Moves a slot from one node to another, key by key, as redis-cli does.
fn move_slot(cluster: &Cluster, slot: Slot, from: usize, to: usize) {
    let mut nodes: Vec<RawClient> = cluster.nodes().iter().map(raw_client).collect();
    let id = |node: &mut RawClient| String::from_utf8(node.call(&["CLUSTER", "MYID"]).text).unwrap();
    let (from_id, to_id) = (id(&mut nodes[from]), id(&mut nodes[to]));
    let port = cluster.node(to).port().to_string();
    assert_eq!(nodes[to].cmd(&format!("CLUSTER SETSLOT {slot} IMPORTING {from_id}")), "+OK");
    assert_eq!(nodes[from].cmd(&format!("CLUSTER SETSLOT {slot} MIGRATING {to_id}")), "+OK");
    loop {
        let keys = nodes[from].cmd(&format!("CLUSTER GETKEYSINSLOT {slot} 1"));
        let Some(key) = keys.strip_prefix("*[$").and_then(|keys| keys.strip_suffix(']')) else { break };
        let moved = nodes[from].call(&["MIGRATE", "127.0.0.1", &port, key, "0", "5000"]);
        assert!(matches!(&*format!("{moved:?}"), "+OK" | "+NOKEY"), "{moved:?}");
    }
    for node in [to, from].into_iter().chain((0..3).filter(|node| ![to, from].contains(node))) {
        assert_eq!(nodes[node].cmd(&format!("CLUSTER SETSLOT {slot} NODE {to_id}")), "+OK");
    }
}

#[test]
fn slot_migration_under_load_is_transparent_to_clients() {
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &OPTIONS);
    let tags: Vec<String> = (0..3).map(|owner| tag_in_shard(&cluster, owner)).collect();
    under_load(&cluster, &tags, |more_load| {
        for round in 0..4 {
            // All tags but one are in slots that move.
            for (first, tag) in tags.iter().enumerate().take(2) {
                let slot = Slot::for_key(tag.as_bytes());
                more_load();
                move_slot(&cluster, slot, (first + round) % 3, (first + round + 1) % 3);
            }
        }
    });
}

/// Runs `work` while clients send pipelines through random nodes. Each client has its own keys with these
/// tags, and every reply must match a model.
fn under_load(cluster: &Cluster, tags: &[String], work: impl FnOnce(&dyn Fn())) {
    let seed = test_seed();
    let pipelines: [AtomicU64; 3] = Default::default();
    let all = || pipelines.each_ref().map(|count| count.load(Ordering::Relaxed));
    let over = AtomicBool::new(false);
    thread::scope(|scope| {
        for (client, count) in (0..3_u64).zip(&pipelines) {
            let over = &over;
            scope.spawn(move || {
                let mut rng = Rng::from_seed(seed + client);
                let mut clients: Vec<RawClient> = cluster.nodes().iter().map(raw_client).collect();
                let mut model = Model::default();
                while !over.load(Ordering::Relaxed) {
                    isolated_pipeline(&mut rng, &mut clients, tags, client, &mut model);
                    count.fetch_add(1, Ordering::Relaxed);
                }
            });
        }
        let _stops = StopGuard(&over);
        // Wait for the load to start, so that it runs concurrently with `work`.
        work(&|| {
            let before = all();
            wait::until("all clients make progress", || {
                all().iter().zip(&before).all(|(now, before)| *now > before + 3)
            });
        });
        println!("pipelines: {:?}", all());
    });
}

/// Like [`pipeline`], but with keys that no other client uses.
fn isolated_pipeline(
    rng: &mut Rng,
    clients: &mut [RawClient],
    tags: &[String],
    client: u64,
    model: &mut Model,
) {
    let node = rng.below(clients.len() as u64) as usize;
    let commands: Vec<Vec<String>> = (0..1 + rng.below(20))
        .map(|_| {
            let mut argv = command(rng, tags);
            let step = if argv[0] == "MSET" { 2 } else { 1 };
            let last = if argv[0] == "SET" { 2 } else { argv.len() };
            argv[1..last].iter_mut().step_by(step).for_each(|key| *key += &format!(":{client}"));
            argv
        })
        .collect();
    commands.iter().for_each(|argv| clients[node].send(argv));
    for argv in &commands {
        let expected = model.reply(argv);
        assert_eq!(
            format!("{:?}", clients[node].read()),
            expected,
            "client {client}: {argv:?} of {commands:?}"
        );
    }
}

#[test]
fn slot_transfer_under_load_is_transparent_to_clients() {
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &OPTIONS);
    let tags: Vec<String> = (0..3).map(|owner| tag_in_shard(&cluster, owner)).collect();
    let slots: Vec<Slot> = tags.iter().map(|tag| Slot::for_key(tag.as_bytes())).collect();
    under_load(&cluster, &tags, |more_load| {
        for round in 0..4 {
            for (first, slot) in slots.iter().enumerate().take(2) {
                let (from, to) = ((first + round) % 3, (first + round + 1) % 3);
                let id =
                    String::from_utf8(raw_client(cluster.node(to)).call(&["CLUSTER", "MYID"]).text).unwrap();
                let mut node = raw_client(cluster.node(from));
                more_load();
                let order = format!("CLUSTER MIGRATESLOTS SLOTSRANGE {slot} {slot} NODE {id}");
                wait::until("the migration is accepted", || node.cmd(&order) == "+OK");
                wait::until("all nodes agree on the new owner", || {
                    (0..3).all(|asked| owner(&cluster, asked, *slot) == cluster.node(to).port())
                });
            }
        }
    });
}

/// The port of a slot's owner, according to one node.
fn owner(cluster: &Cluster, asked: usize, slot: Slot) -> u16 {
    let slots = raw_client(cluster.node(asked)).call(&["CLUSTER", "SLOTS"]);
    let number = |frame: &crate::support::raw::RawFrame| -> u16 {
        String::from_utf8_lossy(&frame.text).parse().unwrap()
    };
    let mut ranges = slots.items.iter();
    let found =
        ranges.find(|range| (number(&range.items[0])..=number(&range.items[1])).contains(&slot.number()));
    found.map_or(0, |range| number(&range.items[2].items[1]))
}

#[test]
fn blocking_commands_and_watches_work_across_slot_migration() {
    let cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &OPTIONS);
    let tag = tag_in_shard(&cluster, 1);
    let slot = Slot::for_key(tag.as_bytes());
    let (mut waits, mut watches, mut other) =
        (raw_client(cluster.node(0)), raw_client(cluster.node(0)), raw_client(cluster.node(2)));
    waits.send_line(&format!("BLPOP {{{tag}}}queue 0"));
    wait::until("the client is blocked on the owner", || {
        crate::clustering::proxy::info(cluster.node(1), "blocked_clients") == "1"
    });
    assert_eq!(watches.cmd(&format!("WATCH {tag}")), "+OK");
    move_slot(&cluster, slot, 1, 2);
    wait::until("the client is blocked on the new owner", || {
        crate::clustering::proxy::info(cluster.node(2), "blocked_clients") == "1"
    });
    assert_eq!(other.cmd(&format!("RPUSH {{{tag}}}queue x")), ":1");
    assert_eq!(format!("{:?}", waits.read()), format!("*[${{{tag}}}queue, $x]"));
    // The keys were watched on the old owner. EXEC fails, as if a key had changed.
    let queued = format!("SET {tag} 1");
    for (line, answer) in [("MULTI", "+OK"), (&*queued, "+QUEUED"), ("EXEC", "*null[]")] {
        assert_eq!(watches.cmd(line), answer);
    }
    assert_eq!(watches.cmd(&format!("WATCH {tag}")), "+OK");
    for (line, answer) in [("MULTI", "+OK"), (&*queued, "+QUEUED"), ("EXEC", "*[+OK]")] {
        assert_eq!(watches.cmd(line), answer);
    }
    // Now the slot moves to this node, after the key was watched.
    assert_eq!(watches.cmd(&format!("WATCH {tag}")), "+OK");
    move_slot(&cluster, slot, 2, 0);
    for (line, answer) in [("MULTI", "+OK"), (&*queued, "+QUEUED"), ("EXEC", "*null[]")] {
        assert_eq!(watches.cmd(line), answer);
    }
    assert_eq!(watches.cmd(&format!("WATCH {tag}")), "+OK");
    move_slot(&cluster, slot, 0, 1);
    for (line, answer) in [("MULTI", "+OK"), (&*queued, "+QUEUED"), ("EXEC", "*null[]")] {
        assert_eq!(watches.cmd(line), answer);
    }
}

/// The number of a client's increment commands that succeeded, and the number whose outcome is unknown.
#[derive(Default)]
struct IncrementCounts {
    done: i64,
    unknown: i64,
    slowest: Duration,
}

fn increment_loop(client: &mut RawClient, key: &str, over: &AtomicBool) -> IncrementCounts {
    let mut counted = IncrementCounts::default();
    while !over.load(Ordering::Relaxed) {
        let asked = Instant::now();
        let answer = client.cmd(&format!("INCR {key}"));
        counted.slowest = counted.slowest.max(asked.elapsed());
        match &*answer {
            answer if answer.starts_with(':') => counted.done += 1,
            answer if answer.contains("outcome is unknown") => counted.unknown += 1,
            // The cluster stays down until a replica is elected.
            answer if answer.starts_with("-CLUSTERDOWN") => {}
            answer => panic!("{answer}"),
        }
    }
    counted
}

#[test]
fn writes_are_not_duplicated_when_the_slot_owner_is_killed() {
    let mut cluster = cluster_with_replicas();
    let keys: Vec<String> = (0..3).map(|owner| tag_in_shard(&cluster, owner)).collect();
    let mut clients: Vec<RawClient> = (0..3).map(|_| raw_client(cluster.node(0))).collect();
    let over = AtomicBool::new(false);
    let counted: Vec<IncrementCounts> = thread::scope(|scope| {
        let counting: Vec<_> = clients
            .iter_mut()
            .zip(&keys)
            .map(|(client, key)| scope.spawn(|| increment_loop(client, key, &over)))
            .collect();
        let _stops = StopGuard(&over);
        let mut watcher = raw_client(cluster.node(2));
        wait::until("the counter exceeds 50", || {
            watcher.cmd(&format!("GET {}", keys[1]))[1..].parse::<u64>().is_ok_and(|count| count > 50)
        });
        cluster.node_mut(1).kill();
        let killed = Instant::now();
        wait::until("writes resume", || watcher.cmd(&format!("SET {{{}}}other 1", keys[1])) == "+OK");
        println!("writes go on after {:?}", killed.elapsed());
        over.store(true, Ordering::Relaxed);
        counting.into_iter().map(|counting| counting.join().unwrap()).collect()
    });
    cluster.wait_until_healthy();
    for (key, IncrementCounts { done, unknown, slowest }) in keys.iter().zip(counted) {
        let answer = raw_client(cluster.node(2)).cmd(&format!("GET {key}"));
        let value: i64 = answer[1..].parse().unwrap();
        println!("{key}: {done} done, {unknown} unknown, {value} in the end, slowest {slowest:?}");
        assert!(value <= done + unknown, "applied twice: {value} exceeds {done} + {unknown}");
        assert!(slowest < Duration::from_secs(8) && unknown <= 1);
    }
}
