//! `recover`: resumes service on the remaining machines after the majority is lost
//! (`docs/decisions/recover.md`). An interrupted recovery continues when the command is run again.

use std::collections::BTreeSet;
use std::path::Path;

use rustidocs_catalog::Catalog;
use rustidocs_runtime::client::{Address, Client, ClientConfig, Command};
use rustidocs_runtime::time::{Duration, sleep, timeout};
use shared::limits::{DOCUMENTS_LISTED_MAX, SLOTS};
use shared::names::{DEFAULT_WORKSPACE, DocumentId};
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::machines::{
    forget, load_machine, mark_removed_in_cluster, mark_removed_in_store, open_store, running_nodes,
};
use crate::auth::members::MEMBERS_KEY;
use crate::local_node::machine::REMOVED_NODES;
use crate::runtime::cluster_status::{self, NodeStatus};
use crate::runtime::fetch::Failure;
use crate::store::catalog::{DATA_LOSS_KEY, Sharing};
use crate::store::history::store::Store;

/// The store directory that lists the slots lost in each recovery.
const LOST_SLOTS: &str = "lost-slots";

/// Timeout for the remaining nodes to agree on the new slot owners.
const AGREE_MAX: Duration = Duration::from_secs(30);

/// How long clients are expected to upload their copies of lost documents, in seconds.
const DATA_LOSS_S: i64 = 30 * 24 * 3_600;

/// Cluster polling interval.
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// The changes that a recovery makes.
struct Plan<'n> {
    /// The nodes of the lost machines.
    dead: Vec<&'n NodeStatus>,
    /// For each shard that still has a copy, the node that will be its primary.
    primaries: Vec<&'n NodeStatus>,
    /// The slots that have no remaining copy.
    lost_slots: SlotSet,
}

/// Reports what a recovery would lose. Performs it if `confirmed` lists exactly the unreachable machines.
pub(super) async fn run(data: &Path, confirmed: &[String]) -> Result<(), Failure> {
    let machine = load_machine(data)?;
    let config = machine.client();
    let nodes = running_nodes(&config).await?;
    let store = open_store(data, &machine).await?;
    let (plan, removed) = (Plan::new(&nodes), store.list(REMOVED_NODES).await?);
    let is_resuming = !plan.dead.is_empty() && plan.dead.iter().all(|node| removed.contains(&node.id));
    if !is_resuming {
        check_majority_is_lost(&nodes)?;
    }
    let names: BTreeSet<&str> = plan.dead.iter().map(|node| &*node.machine).collect();
    let list = Vec::from_iter(names.iter().copied()).join(",");
    println!("Unreachable machines: {list}");
    plan.print_losses();
    if names != confirmed.iter().map(String::as_str).collect() {
        return Err(format!(
            "nothing was changed. If you can restart these machines, do so, and no saved edits will be \
             lost. Otherwise, make sure that they are powered off, and run this command with --dead {list}"
        )
        .into());
    }
    let heir = plan.primaries.first().ok_or("no remaining machine has any data: restore a backup")?;
    let lost_slots = plan.record_lost_slots(&store).await?;
    // Do this before any takeover, so that the lost machines never run alongside the recovered cluster.
    mark_removed_in_store(&store, &plan.dead).await?;
    plan.reassign_slots(&config, &heir.address).await?;
    let late = |_| "the remaining nodes did not agree on the new layout in time: run this command again";
    timeout(AGREE_MAX, wait_until_serving(&config)).await.map_err(late)?;
    let client = Client::connect(config.clone()).await?;
    if !lost_slots.is_empty() {
        client
            .call(Command::new("SET").key(DATA_LOSS_KEY).arg("1").arg("EX").int(DATA_LOSS_S).idempotent())
            .await?;
    }
    mark_removed_in_cluster(&client, &plan.dead).await?;
    // Slots do not migrate until the lost machines are forgotten, so a scan finds every document.
    repair_document_lists(&client, &lost_slots).await?;
    for name in names {
        forget(&config, name).await?;
    }
    println!("The cluster has recovered. Restore any lost documents from a backup, and add new machines.");
    Ok(())
}

fn check_majority_is_lost(nodes: &[NodeStatus]) -> Result<(), String> {
    let voters = || nodes.iter().filter(|node| node.has_slots());
    let (reachable, all) = (voters().filter(|node| node.info.is_some()).count(), voters().count());
    if 2 * reachable > all {
        return Err(format!(
            "a majority is still reachable ({reachable} of {all} primaries), so there is nothing to \
             recover. To remove a failed machine, use `leave --dead NAME`"
        ));
    }
    let is_running = |machine: &str| nodes.iter().any(|node| node.machine == machine && node.info.is_some());
    match nodes.iter().find(|node| node.info.is_none() && (!node.is_failed || is_running(&node.machine))) {
        Some(node) => Err(format!("{} may still be running: check it, and try again", node.machine)),
        None => Ok(()),
    }
}

impl<'n> Plan<'n> {
    fn new(nodes: &'n [NodeStatus]) -> Plan<'n> {
        let dead = nodes.iter().filter(|node| node.info.is_none()).collect();
        let mut plan = Plan { dead, primaries: Vec::new(), lost_slots: SlotSet::full() };
        for primary in nodes.iter().filter(|node| node.has_slots()) {
            let copies = nodes.iter().filter(|it| it.id == primary.id || it.is_replica_of(primary));
            let rank = |it: &&NodeStatus| {
                let is_complete = it.field("loading") != Some("1");
                (is_serving_primary(it), is_complete, it.number("master_repl_offset"))
            };
            if let Some(best) = copies.filter(|it| it.info.is_some()).max_by_key(rank) {
                plan.primaries.push(best);
                plan.lost_slots = plan.lost_slots.difference(&primary.slots);
            }
        }
        plan
    }

    fn print_losses(&self) {
        for node in self.primaries.iter().filter(|node| !is_serving_primary(node)) {
            let obstacle = node.election_obstacle().map(|why| format!(" It cannot be elected: {why}."));
            println!(
                "A replica on {} will take over. Any edits that it did not receive will be lost.{}",
                node.machine,
                obstacle.unwrap_or_default()
            );
        }
        let lost = self.lost_slots.len();
        if lost > 0 {
            println!(
                "{lost} of {SLOTS} slots have no remaining copy. About {}% of the documents will be lost, \
                 with their comments and links.",
                (100 * lost).div_ceil(SLOTS)
            );
        }
        if self.lost_slots.contains(Slot::for_key(MEMBERS_KEY.as_bytes())) {
            println!("The member list will be lost. Members will have no access until it is restored.");
        }
    }

    /// Returns the lost slots, including those that an interrupted run has already reassigned.
    async fn record_lost_slots(&self, store: &Store) -> Result<SlotSet, Failure> {
        let name = format!("{LOST_SLOTS}/{}", self.dead.iter().map(|node| &*node.id).min().unwrap_or("none"));
        if let Some(recorded) = store.get(&name).await? {
            let numbers: Vec<u16> = serde_json::from_slice(&recorded)?;
            return Ok(numbers.into_iter().filter_map(Slot::new).collect());
        }
        let numbers: Vec<u16> = self.lost_slots.iter().map(Slot::number).collect();
        store.put(&name, serde_json::to_vec(&numbers)?.into()).await?;
        Ok(self.lost_slots.clone())
    }

    /// Promotes the remaining replicas, and assigns the lost slots to `heir`.
    async fn reassign_slots(&self, config: &ClientConfig, heir: &Address) -> Result<(), Failure> {
        for node in self.primaries.iter().filter(|node| !is_serving_primary(node)) {
            config.query_node(&node.address, &["CLUSTER", "FAILOVER", "TAKEOVER"]).await?;
        }
        // The new claims must override those of the lost primaries.
        config.query_node(heir, &["CLUSTER", "BUMPEPOCH"]).await?;
        for range in self.lost_slots.ranges() {
            let (first, last) = (range.start().to_string(), range.end().to_string());
            match config.query_node(heir, &["CLUSTER", "DELSLOTSRANGE", &first, &last]).await {
                Err(why)
                    if !why.reply().is_some_and(|reply| reply.detail().ends_with("already unassigned")) =>
                {
                    return Err(why.into());
                }
                _ => config.query_node(heir, &["CLUSTER", "ADDSLOTSRANGE", &first, &last]).await?,
            };
        }
        Ok(())
    }
}

/// Returns true if the node is a primary that has not stepped down.
fn is_serving_primary(node: &NodeStatus) -> bool {
    node.field("in_sync_copies").is_some()
}

/// Waits until every slot belongs to a reachable node.
async fn wait_until_serving(config: &ClientConfig) {
    let is_served = |nodes: Vec<NodeStatus>| {
        nodes.iter().filter(|it| is_serving_primary(it)).map(|it| it.slots.len()).sum::<usize>() == SLOTS
    };
    while !cluster_status::nodes(config).await.is_ok_and(is_served) {
        sleep(LOOK_EVERY).await;
    }
}

/// Adds every remaining document to its workspace's list, which may have been lost. Prints the ids of listed
/// documents that were lost.
async fn repair_document_lists(client: &Client, lost_slots: &SlotSet) -> Result<(), Failure> {
    let (catalog, keys) = (Catalog::new(client.clone()), client.scan("doc:{*}:meta").await?);
    let ids: Vec<DocumentId> = keys.iter().filter_map(|key| DocumentId::from_meta_key(key)).collect();
    let is_lost = |id: &DocumentId| lost_slots.contains(Slot::for_key(id.meta_key().as_bytes()));
    let mut workspaces = BTreeSet::from([DEFAULT_WORKSPACE.to_owned()]);
    for ids in ids.chunks(DOCUMENTS_LISTED_MAX) {
        for meta in catalog.find_existing(ids).await? {
            // A client uploaded this document before the data loss was recorded.
            if is_lost(&meta.id) && meta.sharing == Sharing::open() {
                catalog.set(&meta.id, &[("sharing", &Sharing::default().to_json())]).await?;
            }
            catalog.upsert_listing(&meta.id, &meta.workspace, meta.modified).await?;
            workspaces.insert(meta.workspace);
        }
    }
    for workspace in workspaces {
        for id in catalog.ids(&workspace, 0, usize::MAX).await?.into_iter().filter(is_lost) {
            println!("Lost document: {id}");
        }
    }
    Ok(())
}
