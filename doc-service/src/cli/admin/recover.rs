//! `recover`: resumes service for the shards that cannot elect a primary
//! (`docs/decisions/recover.md`). An interrupted recovery continues when the command is run again.

use std::collections::BTreeSet;
use std::path::Path;

use rustidocs_catalog::Catalog;
use rustidocs_runtime::client::{Address, Client, ClientConfig, Command};
use rustidocs_runtime::time::{Duration, sleep, timeout};
use shared::limits::{DOCUMENTS_LISTED_MAX, MACHINE_NODES, SHARD_COPIES, SLOTS};
use shared::names::{DEFAULT_WORKSPACE, DocumentId};
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use super::machines::{
    forget_nodes, load_machine, mark_removed_in_cluster, mark_removed_in_store, open_store, running_nodes,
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
    /// The nodes of the lost machines and disks.
    dead: Vec<&'n NodeStatus>,
    /// The shards that still have a copy.
    shards: Vec<ShardPlan<'n>>,
    /// The slots that have no remaining copy.
    lost_slots: SlotSet,
}

/// The recovery of one shard.
struct ShardPlan<'n> {
    /// The node that owns the slots now.
    owner: &'n NodeStatus,
    /// The most recent of the remaining copies, which will be the primary.
    successor: &'n NodeStatus,
    /// True if too few copies are lost for a saved edit to have been on those alone.
    has_all_saved_edits: bool,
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
        check_recovery_is_needed(&nodes)?;
    }
    let names: BTreeSet<&str> = plan.dead.iter().map(|node| &*node.machine).collect();
    let list = Vec::from_iter(names.iter().copied()).join(",");
    println!("Machines that are unreachable or have lost their disk: {list}");
    plan.print();
    if names != confirmed.iter().map(String::as_str).collect() {
        return Err(format!(
            "nothing was changed. If you can restart any of these machines with its data, do that first. \
             Otherwise, make sure that the unreachable ones are powered off, and run this command with \
             --dead {list}"
        )
        .into());
    }
    let heir = plan.shards.first().ok_or("no remaining machine has any data: restore a backup")?.successor;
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
    forget_nodes(&config, |node| plan.dead.iter().any(|dead| dead.id == node.id)).await?;
    println!(
        "The cluster has recovered. Replace any lost machines, and restore any lost documents from a backup."
    );
    Ok(())
}

fn check_recovery_is_needed(nodes: &[NodeStatus]) -> Result<(), String> {
    // A machine that joined after the failure never heard from the lost primaries. It would take their slots
    // for lost, although other machines have copies.
    if nodes.iter().map(|node| node.slots.len()).sum::<usize>() < SLOTS {
        return Err("this machine does not know the whole cluster: run this command on another one".into());
    }

    let (reachable, unreachable): (Vec<_>, Vec<_>) =
        nodes.iter().filter(|node| node.has_slots()).partition(|node| node.info.is_some());
    if unreachable.is_empty() {
        return Err(
            "every shard has a reachable primary, so there is nothing to recover. To remove a failed \
                    machine, use `leave --dead NAME`"
                .into(),
        );
    }

    let running = || nodes.iter().filter(|node| node.info.is_some());
    let has_candidate = |primary: &&NodeStatus| {
        running().any(|node| node.is_replica_of(primary) && node.election_obstacle().is_none())
    };
    if reachable.len() > unreachable.len() && unreachable.iter().all(has_candidate) {
        return Err("the cluster can still elect new primaries: wait a few seconds, and try again".into());
    }

    for node in nodes.iter().filter(|node| node.info.is_none()) {
        // After a disk replacement, a full set of new nodes runs under the same name.
        let siblings = running().filter(|other| other.machine == node.machine).count();
        if !node.is_failed || (1..usize::from(MACHINE_NODES)).contains(&siblings) {
            return Err(format!("{} may still be running: check it, and try again", node.machine));
        }
    }
    Ok(())
}

impl<'n> Plan<'n> {
    fn new(nodes: &'n [NodeStatus]) -> Plan<'n> {
        let dead = nodes.iter().filter(|node| node.info.is_none()).collect();
        let owners = nodes.iter().filter(|node| node.has_slots());
        let shards = Vec::from_iter(owners.filter_map(|owner| ShardPlan::new(owner, nodes)));
        let lost_slots =
            shards.iter().fold(SlotSet::full(), |lost, shard| lost.difference(&shard.owner.slots));
        Plan { dead, shards, lost_slots }
    }

    /// Returns the shards that get a new primary.
    fn takeovers(&self) -> impl Iterator<Item = &ShardPlan<'n>> {
        self.shards.iter().filter(|shard| !is_serving_primary(shard.successor))
    }

    fn print(&self) {
        for ShardPlan { owner, successor, has_all_saved_edits } in self.takeovers() {
            let outcome = match (has_all_saved_edits, successor.in_sync_set()) {
                (true, _) => "It has all saved edits.",
                (false, Some(_)) => "Any edits that it did not receive will be lost.",
                (false, None) => "It is out of date, so saved edits will probably be lost.",
            };
            println!(
                "The copy on {} will take over {} slots from {}. {outcome}",
                successor.machine,
                owner.slots.len(),
                owner.machine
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
        for shard in self.takeovers() {
            config.query_node(&shard.successor.address, &["CLUSTER", "FAILOVER", "TAKEOVER"]).await?;
        }
        if self.lost_slots.is_empty() {
            return Ok(());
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

impl<'n> ShardPlan<'n> {
    /// Returns `None` if the shard has no remaining copy.
    fn new(owner: &'n NodeStatus, nodes: &'n [NodeStatus]) -> Option<ShardPlan<'n>> {
        let is_listed = |node: &&NodeStatus| node.id == owner.id || node.is_replica_of(owner);
        // A node that was down during an election may still follow an earlier primary.
        let shard = nodes.iter().filter(is_listed).find_map(|node| node.field("shard_id"));
        let is_copy =
            |node: &&NodeStatus| is_listed(node) || (shard.is_some() && node.field("shard_id") == shard);
        let remaining = || nodes.iter().filter(is_copy).filter(|node| node.info.is_some());

        // A longer log may just end in writes that were never saved, so the in-sync set comes first.
        let is_complete = |node: &NodeStatus| node.field("loading") != Some("1");
        let successor = remaining().max_by_key(|node| {
            let is_current = node.id == owner.id && is_serving_primary(node);
            (is_current, is_complete(node), node.in_sync_set(), node.number("master_repl_offset"))
        })?;

        // Lost replicas may already have been forgotten, so this counts the copies that remain.
        let copies = nodes.iter().filter(is_copy).count().max(SHARD_COPIES);
        let lost = copies - remaining().filter(|node| is_complete(node)).count();
        let has_all_saved_edits =
            successor.in_sync_set().is_some() && successor.number("min_copies") > Some(lost as u64);
        Some(ShardPlan { owner, successor, has_all_saved_edits })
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

#[cfg(test)]
#[path = "recover_tests.rs"]
mod tests;
