//! `recover`: resumes service for the shards that cannot elect a primary
//! (`docs/decisions/machines.md`). An interrupted recovery continues when the command is run again.
//!
//! # Layout
//!
//! - `plan`: chooses the new primaries. `automatic`: carries out the plans that need no confirmation.

mod automatic;
mod plan;

use std::collections::BTreeSet;
use std::path::Path;

use rustidocs_catalog::Catalog;
use rustidocs_runtime::client::{Address, Client, ClientConfig, Command};
use rustidocs_runtime::time::{Duration, sleep, timeout};
use shared::limits::{DOCUMENTS_LISTED_MAX, SLOTS};
use shared::names::{DEFAULT_WORKSPACE, DocumentId, QUARANTINED_FIELD};
use shared::slot::Slot;
use shared::slot_set::SlotSet;

use self::plan::{Plan, is_serving_primary};
use super::machines::{
    forget_nodes, load_machine, mark_removed_in_cluster, mark_removed_in_store, open_store, running_nodes,
};
use crate::local_node::machine::REMOVED_NODES;
use crate::runtime::cluster_status::{self, NodeStatus};
use crate::runtime::fetch::Failure;
use crate::store::catalog::{DATA_LOSS_KEY, Sharing};
use crate::store::history::store::Store;

pub use self::automatic::recover_automatically;

/// The store directory that lists the slots lost in each recovery.
const LOST_SLOTS: &str = "lost-slots";

/// The store directory that lists the slots that each recovery gave to a possibly outdated copy.
const STALE_SLOTS: &str = "stale-slots";

/// Timeout for the remaining nodes to agree on the new slot owners.
const AGREE_MAX: Duration = Duration::from_secs(30);

/// Time allowed for clients to upload their copies of lost documents, in seconds.
const DATA_LOSS_S: i64 = 30 * 24 * 3_600;

/// Cluster polling interval.
const LOOK_EVERY: Duration = Duration::from_millis(200);

/// Reports what a recovery would lose. Performs it if `confirmed` lists exactly the lost machines.
pub(super) async fn run(data: &Path, confirmed: &[String]) -> Result<(), Failure> {
    let machine = load_machine(data)?;
    let config = machine.client();
    let mut nodes = running_nodes(&config).await?;
    cluster_status::add_missing_owners(&config, &mut nodes).await;
    let store = open_store(data, &machine).await?;
    let plan = Plan::new(&nodes);
    let removed = store.list(REMOVED_NODES).await?;
    let is_resuming = !plan.dead.is_empty() && plan.dead.iter().all(|node| removed.contains(&node.id));
    if !is_resuming {
        plan.check_is_needed()?;
    }

    let names = plan.lost_machines();
    if names.is_empty() {
        return Err("all machines are running, so the cluster is recovering automatically: try again".into());
    }
    let list = Vec::from_iter(names.iter().copied()).join(",");
    println!("Machines that are unreachable, have lost their disk or were restored from a copy: {list}");
    for line in plan.describe() {
        println!("{line}");
    }
    if names != confirmed.iter().map(String::as_str).collect() {
        let mismatch = if confirmed.is_empty() { "" } else { ", because --dead lists different machines" };
        return Err(format!(
            "nothing was changed{mismatch}. If you can restart any of these machines with its data, do that first. \
             Otherwise, make sure that the unreachable ones are powered off, and run this command with \
             --dead {list}"
        )
        .into());
    }

    let heir = plan.shards.first().ok_or("no remaining machine has any data: restore a backup")?.successor;
    let lost_slots = record_slots(&store, LOST_SLOTS, &plan, plan.lost_slots.clone()).await?;
    let stale_slots = record_slots(&store, STALE_SLOTS, &plan, plan.stale_slots()).await?;
    // Do this before any takeover, so that the lost machines never run alongside the recovered cluster.
    mark_removed_in_store(&store, &plan.dead).await?;
    take_over(&plan, &config).await?;
    reassign_slots(&plan.lost_slots, &config, &heir.address).await?;
    let late = |_| "the remaining nodes did not agree on the new layout in time: run this command again";
    timeout(AGREE_MAX, wait_until_serving(&config)).await.map_err(late)?;

    let client = Client::connect(config.clone()).await?;
    if !lost_slots.is_empty() {
        client
            .call(Command::new("SET").key(DATA_LOSS_KEY).arg("1").arg("EX").int(DATA_LOSS_S).idempotent())
            .await?;
    }
    if !plan.dead.is_empty() {
        mark_removed_in_cluster(&client, &plan.dead).await?;
    }
    // Slots do not migrate until the lost machines are forgotten, so a scan finds every document.
    repair_documents(&client, &lost_slots, &stale_slots).await?;
    forget_nodes(&config, |node| plan.dead.iter().any(|dead| dead.id == node.id)).await?;
    println!(
        "The cluster has recovered. Replace any lost machines, and restore any lost documents from a backup."
    );
    Ok(())
}

/// Returns the slots that an interrupted run has recorded in a store directory, or records `slots` there. A
/// later plan no longer shows them once they have a new primary.
async fn record_slots(
    store: &Store,
    directory: &str,
    plan: &Plan<'_>,
    slots: SlotSet,
) -> Result<SlotSet, Failure> {
    let Some(id) = plan.dead.iter().map(|node| &node.id).min() else { return Ok(slots) };
    let name = format!("{directory}/{id}");
    if let Some(recorded) = store.get(&name).await? {
        let numbers: Vec<u16> = serde_json::from_slice(&recorded)?;
        return Ok(numbers.into_iter().filter_map(Slot::new).collect());
    }
    let numbers: Vec<u16> = slots.iter().map(Slot::number).collect();
    store.put(&name, serde_json::to_vec(&numbers)?.into()).await?;
    Ok(slots)
}

/// Promotes the chosen copies. A new primary does not vote for a node timeout, so no election can succeed
/// before the last of them is promoted.
async fn take_over(plan: &Plan<'_>, config: &ClientConfig) -> Result<(), Failure> {
    // A node that cannot write to its disk would stop the recovery halfway.
    for shard in plan.takeovers() {
        config.query_node(&shard.successor.address, &["CLUSTER", "SAVECONFIG"]).await?;
    }
    for shard in plan.takeovers() {
        config.query_node(&shard.successor.address, &["CLUSTER", "FAILOVER", "TAKEOVER"]).await?;
    }
    Ok(())
}

/// Assigns the slots that have no remaining copy to `heir`.
async fn reassign_slots(lost_slots: &SlotSet, config: &ClientConfig, heir: &Address) -> Result<(), Failure> {
    if lost_slots.is_empty() {
        return Ok(());
    }

    // The new claims must override those of the lost primaries.
    config.query_node(heir, &["CLUSTER", "BUMPEPOCH"]).await?;
    for range in lost_slots.ranges() {
        let first = range.start().to_string();
        let last = range.end().to_string();
        match config.query_node(heir, &["CLUSTER", "DELSLOTSRANGE", &first, &last]).await {
            Err(why) if !why.reply().is_some_and(|reply| reply.detail().ends_with("already unassigned")) => {
                return Err(why.into());
            }
            _ => config.query_node(heir, &["CLUSTER", "ADDSLOTSRANGE", &first, &last]).await?,
        };
    }
    Ok(())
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

/// Adds every remaining document to its workspace's list, which may have been lost. Quarantines the
/// documents in `stale_slots`, and prints their ids and those of listed documents that were lost.
async fn repair_documents(
    client: &Client,
    lost_slots: &SlotSet,
    stale_slots: &SlotSet,
) -> Result<(), Failure> {
    let catalog = Catalog::new(client.clone());
    let keys = client.scan("doc:{*}:meta").await?;
    let ids: Vec<DocumentId> = keys.iter().filter_map(|key| DocumentId::from_meta_key(key)).collect();
    let is_lost = |id: &DocumentId| lost_slots.contains(Slot::for_key(id.meta_key().as_bytes()));
    let mut workspaces = BTreeSet::from([DEFAULT_WORKSPACE.to_owned()]);
    for ids in ids.chunks(DOCUMENTS_LISTED_MAX) {
        for meta in catalog.find_existing(ids).await? {
            // A client uploaded this document before the data loss was recorded.
            if is_lost(&meta.id) && meta.sharing.is_ownerless_default() {
                catalog
                    .set(&meta.id, &[("sharing", &Sharing::default().to_json()), ("folder_id", "")])
                    .await?;
            }
            if stale_slots.contains(Slot::for_key(meta.id.meta_key().as_bytes())) {
                catalog.set(&meta.id, &[(QUARANTINED_FIELD, "1")]).await?;
                catalog.record_metadata_change(&meta).await?;
                println!("Possibly outdated document: {}", meta.id);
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
