//! Tests editing on a rustidocs-node cluster while slots are migrating and nodes are killed or paused, one at
//! a time. Every edit reported as saved must still exist at the end.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use rustidocs_runtime::client::document::{DocumentClient, LogId};
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::task;
use rustidocs_runtime::testing::{Cluster, cases, test_seed, wait};
use rustidocs_runtime::time::{self, Duration, Instant, timeout};
use shared::names::DocumentId;
use shared::slot::Slot;

use crate::support::{client, run};

const DOCUMENTS: usize = 5;
const WRITERS: usize = 20;
/// Number of edits a writer makes before waiting for them to be saved.
const EDITS: usize = 4;
/// Number of faults to inject in a normal test run and in a deep run, respectively.
const FAULTS: (usize, usize) = (3, 12);
/// Approximate duration of a slot migration in this test, in milliseconds. Faults can occur at any point
/// during a migration.
const MIGRATION_MS: u64 = 120;
const TIMEOUT: Duration = Duration::from_secs(30);

/// Returns true if every shard has a primary and an in-sync replica.
fn is_in_sync(cluster: &Cluster) -> bool {
    let infos = cluster.nodes().iter().filter(|node| node.process().is_some()).map(|node| {
        let info = node.connect().call(&["INFO", "replication"]);
        info.as_str().unwrap_or_default().contains("in_sync_copies:2")
    });
    infos.filter(|in_sync| *in_sync).count() == 3
}

/// Returns true if no slots are migrating and every slot is served.
fn is_settled(cluster: &Cluster) -> bool {
    let over = ["success", "failed", "cancelled"];
    cluster.nodes().iter().filter(|node| node.process().is_some()).all(|node| {
        let mut wire = node.connect();
        let info = wire.call(&["CLUSTER", "INFO"]);
        let migrations = wire.call(&["CLUSTER", "GETSLOTMIGRATIONS"]);
        let states =
            migrations.elements().unwrap_or_default().iter().filter_map(|job| job.elements()?.get(11));
        info.as_str().unwrap_or_default().contains("cluster_state:ok")
            && states.into_iter().all(|state| over.contains(&state.as_str().unwrap_or_default()))
    })
}

/// Tries to migrate a document's slot and the next few slots to another primary. The nodes may reject the
/// migration.
fn migrate(cluster: &Cluster, document: &DocumentId, rng: &mut Rng) {
    let slot = i64::from(Slot::for_key(format!("{{{document}}}").as_bytes()).number());
    let node = cluster
        .nodes()
        .iter()
        .find(|node| node.process().is_some())
        .expect("at least one node should be running");
    let slots = node.connect().call(&["CLUSTER", "SLOTS"]).into_elements().unwrap_or_default();
    let ranges: Vec<(i64, i64, i64, String)> = slots
        .iter()
        .filter_map(|range| {
            let [from, to, owner, ..] = range.elements()? else { return None };
            let owner = owner.elements()?;
            Some((from.as_int()?, to.as_int()?, owner.get(1)?.as_int()?, owner.get(2)?.as_str()?.to_owned()))
        })
        .collect();
    let Some((_, last, port, owner)) = ranges.iter().find(|range| (range.0..=range.1).contains(&slot)) else {
        return;
    };
    let others: BTreeSet<&String> = ranges.iter().map(|range| &range.3).filter(|id| *id != owner).collect();
    let target = others.iter().nth(rng.below(others.len() as u64) as usize);
    let source = cluster.nodes().iter().find(|node| i64::from(node.port()) == *port);
    if let (Some(target), Some(source)) = (target, source.filter(|node| node.process().is_some())) {
        let (first, last) = (slot.to_string(), (*last).min(slot + 50).to_string());
        let argv = ["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", &first, &last, "NODE", target];
        println!("slots {first}-{last} of {document}: {}", source.connect().call(&argv));
    }
}

struct Editors {
    stop: AtomicBool,
    saved: AtomicUsize,
    /// The longest time any writer waited for its edits to be saved, in milliseconds.
    longest_ms: AtomicUsize,
}

/// Publishes numbered edits until stopped. Returns the edits that were reported as saved.
async fn publish_edits(
    document_client: DocumentClient,
    writer: usize,
    editors: Arc<Editors>,
) -> BTreeSet<String> {
    let mut saved = BTreeSet::new();
    let mut number = 0;
    while !editors.stop.load(Ordering::Relaxed) {
        let edits: Vec<String> = (0..EDITS).map(|at| format!("{writer}:{}", number + at)).collect();
        number += EDITS;
        for edit in &edits {
            document_client
                .publish(edit.clone())
                .await
                .expect("publishing should be retried until it succeeds");
        }
        let asked = Instant::now();
        timeout(TIMEOUT, document_client.wait_until_saved()).await.expect("timed out waiting for the save");
        editors.longest_ms.fetch_max(asked.elapsed().as_millis() as usize, Ordering::Relaxed);
        editors.saved.fetch_add(EDITS, Ordering::Relaxed);
        saved.extend(edits);
        // Each writer makes about ten edits a second.
        time::sleep(Duration::from_millis(400)).await;
    }
    saved
}

#[test]
fn saved_edits_survive_node_crashes_and_pauses_during_migration() {
    let seed = test_seed();
    println!("seed {seed}");
    let mut rng = Rng::from_seed(seed);
    let mut cluster = Cluster::start_rustidocs(3, 1);
    wait::until("all replicas are in sync", || is_in_sync(&cluster));
    run(async {
        let client = client(&cluster).await;
        let documents: Vec<DocumentId> = (0..DOCUMENTS).map(|n| format!("d{n}").parse().unwrap()).collect();
        let editors = Arc::new(Editors {
            stop: AtomicBool::new(false),
            saved: AtomicUsize::new(0),
            longest_ms: AtomicUsize::new(0),
        });
        let writers: Vec<_> = (0..WRITERS)
            .map(|writer| {
                let document_client = DocumentClient::new(&client, &documents[writer % DOCUMENTS]);
                task::spawn(publish_edits(document_client, writer, Arc::clone(&editors)))
            })
            .collect();
        for _ in 0..cases(FAULTS.0, FAULTS.1) {
            let node = rng.below(6) as usize;
            let before = editors.saved.load(Ordering::Relaxed);
            migrate(&cluster, &documents[rng.below(DOCUMENTS as u64) as usize], &mut rng);
            time::sleep(Duration::from_millis(rng.below(MIGRATION_MS))).await;
            if rng.below(2) == 0 {
                println!("SIGKILL of node {node}");
                cluster.node_mut(node).kill();
                time::sleep(Duration::from_millis(500 + rng.below(1_500))).await;
                cluster.node_mut(node).start();
            } else {
                println!("SIGSTOP of node {node}");
                cluster.node(node).process().unwrap().pause();
                time::sleep(Duration::from_millis(500 + rng.below(2_000))).await;
                cluster.node(node).process().unwrap().resume();
            }
            // Inject one fault at a time. First wait until the cluster has recovered enough for every edit to
            // survive another fault.
            let deadline = Instant::now() + TIMEOUT;
            while !is_in_sync(&cluster)
                || !is_settled(&cluster)
                || editors.saved.load(Ordering::Relaxed) < before + WRITERS
            {
                assert!(Instant::now() < deadline, "the replicas did not resync in time");
                time::sleep(Duration::from_millis(20)).await;
            }
        }
        editors.stop.store(true, Ordering::Relaxed);
        let mut saved = vec![BTreeSet::new(); DOCUMENTS];
        for (writer, task) in writers.into_iter().enumerate() {
            saved[writer % DOCUMENTS].extend(task.await.unwrap());
        }
        let total: usize = saved.iter().map(BTreeSet::len).sum();
        println!(
            "{total} edits saved, nobody waited longer than {} ms",
            editors.longest_ms.load(Ordering::Relaxed)
        );
        for (document, saved) in documents.iter().zip(&saved) {
            let document_client = DocumentClient::new(&client, document);
            let log = timeout(TIMEOUT, document_client.read_log_since(LogId::START)).await.unwrap().unwrap();
            let there: BTreeSet<String> =
                log.entries.iter().map(|entry| String::from_utf8_lossy(&entry.update).into_owned()).collect();
            let lost: Vec<_> = saved.difference(&there).collect();
            assert!(lost.is_empty(), "saved edits were lost: {lost:?}");
        }
    });
}
