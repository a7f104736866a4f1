//! Simulates twenty users (typists) in five documents while killing or pausing a node or service every 5 s.
//! No *saved* word may be lost, and no unexpected or duplicate words may appear. At the end, all clients,
//! snapshots and replicas must match.
//!
//! Half of the typists go through two services, and the rest use the cluster directly. `cargo xtask sim
//! processes` runs this for minutes, configured through `RUSTIDOCS_SECONDS`, `RUSTIDOCS_DOWNTIME_SECONDS` and
//! `RUSTIDOCS_SEED`.
//!
//! # Layout
//!
//! - [`oracle`]: tracks which words were typed and saved. [`typist`]: a simulated user that connects through
//!   a service. [`direct`]: a simulated user that connects directly to the cluster.
//! - [`partition`]: a network partition between the services.

mod direct;
mod oracle;
mod partition;
mod typist;

use std::sync::Arc;
use std::thread;

use rustidocs_runtime::client::{Address, Client, ClientConfig};
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::task;
use rustidocs_runtime::testing::{Cluster, Service, cases, test_seed, wait};
use rustidocs_runtime::time::{Duration, Instant};

use crate::support::faults::{Fault, FaultKind, NODES, find_replica, replication_field, wait_until_synced};
use crate::support::http;
use crate::support::resp::{snapshot, stored_text};
use direct::DirectTypist;
use oracle::{DOCUMENTS, Oracle};
use typist::ServiceTypist;

/// Number of slot ranges that a node's log is split into.
const RANGES: usize = 16;
const SERVICES: usize = 2;
/// Number of simulated users, spread evenly across the documents. Together they type 250 words per second.
const TYPISTS: usize = 20;
const BETWEEN_FAULTS: Duration = Duration::from_secs(5);
/// Duration of fault injection in normal and deep test runs, in seconds.
const SECONDS: (u64, u64) = (15, 60);
/// How long a replica stays down while the cluster is under load, in seconds.
const DOWNTIME_SECONDS: u64 = 5;
/// Minimum rate of saved words per second for a run to be valid.
const WORDS_PER_SECOND_MIN: f64 = 200.0;
/// Minimum and maximum time that the target process is down or paused, in milliseconds. The maximum is 2.5
/// times the node timeout.
const DOWN_MS: (u64, u64) = (500, 2_500);

/// Returns the name of a document.
fn document_name(document: usize) -> String {
    format!("p{document}")
}

fn env_or(name: &str, otherwise: u64) -> u64 {
    std::env::var(name).map_or(otherwise, |text| text.parse().unwrap_or_else(|_| panic!("{name}={text}")))
}

fn random_fault(rng: &mut Rng) -> Fault {
    let victim = rng.below((NODES + SERVICES) as u64) as usize;
    let down = Duration::from_millis(DOWN_MS.0 + rng.below(DOWN_MS.1 - DOWN_MS.0));
    let how = [FaultKind::Killed, FaultKind::KilledUnheard, FaultKind::Stopped][rng.below(3) as usize];
    Fault { victim, how, down }
}

#[test]
fn clients_converge_without_loss_when_processes_are_killed_or_paused() {
    let seed = test_seed();
    let seconds = env_or("RUSTIDOCS_SECONDS", cases(SECONDS.0, SECONDS.1));
    let downtime = Duration::from_secs(env_or("RUSTIDOCS_DOWNTIME_SECONDS", DOWNTIME_SECONDS));
    println!("seed {seed}; again: cargo xtask sim processes --seed {seed} --seconds {seconds}");
    let mut rng = Rng::from_seed(seed);
    let mut cluster = Cluster::start_rustidocs(3, 1);
    wait_until_synced(&cluster);
    let urls: Vec<String> = cluster.nodes().iter().map(|node| node.url()).collect();
    let start = || Service::start_on(&urls.join(","), cluster.dir().path(), &[]);
    let mut services: Vec<Service> = (0..SERVICES).map(|_| start()).collect();
    let oracle = Arc::new(Oracle::new(TYPISTS));
    let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
    let client = runtime.block_on(Client::connect(config(&cluster))).unwrap();

    let began = Instant::now();
    let (mut typists, mut directs) = (Vec::new(), Vec::new());
    for number in 0..TYPISTS {
        // In each document, two typists connect through the services and two connect directly to the cluster.
        let document = number % DOCUMENTS;
        let (rng, oracle) = (Rng::from_seed(rng.next_u64()), Arc::clone(&oracle));
        if number < TYPISTS / 2 {
            let mut services: Vec<String> = services.iter().map(Service::address).collect();
            services.rotate_left(number / DOCUMENTS % SERVICES);
            let typist = ServiceTypist { number, document, services, rng, oracle };
            typists.push((document, thread::spawn(move || typist.run())));
        } else {
            let direct = DirectTypist { number, document, client: client.clone(), rng, oracle };
            let _inside = runtime.enter();
            directs.push((document, task::spawn(direct.run())));
        }
    }

    let mut faults = 0;
    while began.elapsed() < Duration::from_secs(seconds) {
        let next = Instant::now() + BETWEEN_FAULTS;
        let fault = random_fault(&mut rng);
        fault.inject(&mut cluster, &mut services);
        faults += 1;
        // Inject one fault at a time, and only after the cluster has recovered enough to tolerate it without
        // losing edits.
        let healed = Instant::now();
        wait_until_synced(&cluster);
        println!(
            "{:6.1} s: {fault:?}; in sync {:?} after it ended, longest wait for saved {} ms, {} saved",
            began.elapsed().as_secs_f32(),
            healed.elapsed(),
            oracle.take_max_save_latency_ms(),
            oracle.saved_count()
        );
        thread::sleep(next.saturating_duration_since(Instant::now()));
    }
    check_replica_catch_up(&mut cluster, downtime, &oracle);
    oracle.stop();
    let took = began.elapsed().as_secs_f64();
    let texts: Vec<(usize, String)> = typists
        .into_iter()
        .map(|(document, typist)| (document, typist.join().expect("a typist task panicked")))
        .chain(
            directs
                .into_iter()
                .map(|(document, task)| (document, runtime.block_on(task).expect("a typist task panicked"))),
        )
        .collect();
    check_clients(&texts, &oracle);
    for document in 0..DOCUMENTS {
        let (_, text) =
            texts.iter().find(|(of, _)| *of == document).expect("the document should have a client");
        check_copies(&cluster, &services, document, text, &oracle);
    }
    let saved = oracle.saved_count();
    println!(
        "{faults} faults; {saved} words saved in {took:.0} s, none lost, invented or twice; all windows and copies equal"
    );
    let rate = saved as f64 / took;
    assert!(rate >= WORDS_PER_SECOND_MIN, "only {rate:.0} words per second were saved");
}

fn config(cluster: &Cluster) -> ClientConfig {
    let seeds: Vec<Address> = cluster.addresses().iter().map(|address| address.parse().unwrap()).collect();
    let mut config = ClientConfig::new(seeds);
    config.call_deadline = wait::TIMEOUT;
    config
}

/// Describes each node's self-reported role.
fn describe_roles(cluster: &Cluster) -> String {
    let infos = cluster.nodes().iter().map(|node| node.connect().call(&["INFO", "replication"]).to_string());
    let nodes = cluster.nodes()[0].connect().call(&["CLUSTER", "NODES"]).to_string();
    infos.chain([nodes]).collect::<Vec<_>>().join("\n")
}

/// Returns the replica of a primary.
fn replica_of(cluster: &Cluster, primary: usize) -> usize {
    let replica = find_replica(cluster, primary);
    replica.unwrap_or_else(|| panic!("node {primary} has no replica: {}", describe_roles(cluster)))
}

/// Checks that a replica receives only the writes that it missed while it was down.
fn check_replica_catch_up(cluster: &mut Cluster, time: Duration, oracle: &Oracle) {
    let primary = cluster.owner_of(&format!("{{{}}}", document_name(0)));
    let replica = replica_of(cluster, primary);
    let rewritten = |cluster: &Cluster| {
        let log = cluster.node(primary).process().expect("the primary should be running").log();
        log.matches("rewrote a range").count()
    };
    let (before, rewritten_before) = (oracle.saved_count(), rewritten(cluster));
    cluster.node_mut(replica).kill();
    thread::sleep(time);
    let missed = oracle.saved_count() - before;
    let began = Instant::now();
    cluster.node_mut(replica).start();
    wait_until_synced(cluster);
    let whole =
        replication_field(cluster, replica, "ranges_received").and_then(|text| text.parse::<usize>().ok());
    let (whole, rewritten) =
        (whole.expect("the log should contain a count"), rewritten(cluster) - rewritten_before);
    println!(
        "a replica was away for {time:?}, {missed} words in all: in sync {:?} after its start began, {whole} of {RANGES} ranges \
         came whole, {rewritten} logs were rewritten meanwhile",
        began.elapsed()
    );
    assert!(missed > 0, "nothing was written during the downtime");
    // If a slot range's log was rewritten during the downtime, it no longer goes back far enough for a
    // partial sync. Only those ranges are sent in full.
    assert!(whole <= rewritten && whole < RANGES, "the node should catch up from the log");
}

/// Checks that every client has received all the words typed in its document, and that all clients of a
/// document have the same text.
fn check_clients(texts: &[(usize, String)], oracle: &Oracle) {
    for (document, text) in texts {
        oracle.check(*document, "a window", text);
        let (_, first) =
            texts.iter().find(|(of, _)| of == document).expect("the document should have a client");
        assert_eq!(text, first, "two clients have diverged on document {document}");
    }
}

/// Checks the text in both services, in the snapshot, and in the log on every node that stores it.
fn check_copies(cluster: &Cluster, services: &[Service], document: usize, text: &str, oracle: &Oracle) {
    let id = document_name(document);
    for service in services {
        let answer = http::request(service, "GET", &format!("/documents/{id}/content?as=text"), None);
        oracle.check(document, "a service", &answer.body);
        assert_eq!(answer.body, text, "a service and a client have diverged");
    }
    let owner = cluster.owner_of(&format!("{{{id}}}"));
    let stored = stored_text(&mut cluster.node(owner).connect(), &id);
    oracle.check(document, "the cluster", &stored);
    wait::until("the snapshot matches the clients' text", || snapshot(cluster, &id).as_deref() == Some(text));
    let mut replica = cluster.node(replica_of(cluster, owner)).connect();
    assert!(replica.call(&["READONLY"]).is_ok());
    wait::until("the replica has the same text", || stored_text(&mut replica, &id) == text);
}
