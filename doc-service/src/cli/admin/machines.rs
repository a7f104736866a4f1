//! The `invite` and `leave` commands, which add and remove machines. The nodes migrate the data
//! automatically.

use std::collections::BTreeSet;
use std::path::Path;

use bytes::Bytes;
use rustidocs_runtime::client::{Address, Client, ClientConfig, Command};
use rustidocs_runtime::time::{Duration, Instant, sleep};
use shared::limits::LEAVING_PRIORITY;

use crate::config::invitation::Invitation;
use crate::config::object_store_for;
use crate::local_node::machine::{LocalMachine, REMOVED_NODES};
use crate::runtime::cluster_status::{self, NodeStatus};
use crate::runtime::fetch::Failure;
use crate::store::history::store::Store;

/// Cluster polling interval.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// `leave` gives up if no slot is migrated within this time. It must be long enough to copy a whole shard.
const PROGRESS_MAX: Duration = Duration::from_secs(30 * 60);

/// Timeout for all nodes to forget a machine, once its replicas have taken over or detached.
const FORGET_MAX: Duration = Duration::from_secs(15);

/// Maximum number of machines listed in an invitation. Only one of them needs to be reachable.
const SEEDS_MAX: usize = 3;

/// Key of the set that lists the nodes removed because they were presumed dead. A node that is actually still
/// running uses this set to detect that it was removed.
const REMOVED_KEY: &str = "docs:removed-nodes";

/// The `replica-priority` of a node that is not leaving the cluster. This is the redis.conf default.
const STAYING_PRIORITY: &str = "100";

pub(super) fn load_machine(data: &Path) -> Result<LocalMachine, Failure> {
    let alone = || format!("{} is not part of a cluster: start its service with --machine", data.display());
    Ok(LocalMachine::load(data)?.ok_or_else(alone)?)
}

/// Lists the nodes for a command that requires a running service.
pub(super) async fn running_nodes(config: &ClientConfig) -> Result<Vec<NodeStatus>, String> {
    cluster_status::nodes(config)
        .await
        .map_err(|why| format!("this command requires a running service: {why}"))
}

/// Prints an invitation that lists this machine and a few other reachable machines.
pub(super) async fn invite(data: &Path) -> Result<(), Failure> {
    let machine = load_machine(data)?;
    let mut nodes = cluster_status::nodes(&machine.client()).await.unwrap_or_default();
    nodes.sort_by_key(|node| (node.machine.clone(), node.address.port()));
    nodes.dedup_by_key(|node| node.machine.clone());
    let others = nodes.iter().filter(|node| node.machine != machine.name && node.info.is_some());
    let others = others.map(|node| Address::new(&node.machine, node.address.port()));
    let seeds = [Address::new(&machine.name, machine.port)].into_iter().chain(others).take(SEEDS_MAX);
    if !machine.shares_secret() {
        eprintln!("This machine's secret has changed. Copy it to the new machine after it joins.");
    }
    println!("{}", Invitation { key: machine.invitation.key.clone(), seeds: seeds.collect() });
    Ok(())
}

/// Drains this machine and removes it from the cluster.
pub(super) async fn leave(data: &Path) -> Result<(), Failure> {
    let machine = load_machine(data)?;
    let (own, name) = (machine.client(), &machine.name);
    let nodes = running_nodes(&own).await?;
    if let Some(silent) = nodes.iter().find(|node| node.info.is_none()) {
        let silent = &silent.machine;
        return Err(format!(
            "{silent} is not responding: start it, or remove it with `leave --dead {silent}`"
        )
        .into());
    } else if nodes.iter().all(|node| node.machine == *name) {
        return Err("cannot remove the only machine in the cluster".into());
    }
    let (mut slots, mut moved_at, priority) = (usize::MAX, Instant::now(), LEAVING_PRIORITY.to_string());
    // A node loses this setting when it restarts. Unresponsive nodes are retried in the next round.
    let set_priority = async |priority: &str| {
        for node in &own.seeds {
            let _sent = own.query_node(node, &["CONFIG", "SET", "replica-priority", priority]).await;
        }
    };
    println!(
        "{name} is leaving the cluster. Interrupting this command will not stop the operation. To cancel \
         it, restart the machine's service."
    );
    while !machine.has_left() {
        if are_all_leaving(&own, nodes.iter().filter(|node| node.machine != *name)).await {
            set_priority(STAYING_PRIORITY).await;
            return Err(format!("{name} cannot leave because all other machines are leaving").into());
        }
        set_priority(&priority).await;
        let left =
            |now: Vec<NodeStatus>| now.iter().filter(|it| it.machine == *name).map(|it| it.slots.len()).sum();
        let left = cluster_status::nodes(&own).await.map_or(slots, left);
        if left != slots {
            println!("{name} has {left} slots");
            (slots, moved_at) = (left, Instant::now());
        } else if moved_at.elapsed() > PROGRESS_MAX {
            return Err(
                "slot migration has stalled: check the service log, or restart the service to cancel".into(),
            );
        }
        sleep(LOOK_EVERY).await;
    }
    let others = nodes.iter().filter(|node| node.machine != *name).map(|node| node.address.clone());
    forget(&ClientConfig { seeds: others.collect(), ..own }, name).await?;
    println!(
        "{name} has left the cluster. Its service will stop, and its data directory is no longer needed."
    );
    Ok(())
}

async fn are_all_leaving(client: &ClientConfig, nodes: impl Iterator<Item = &NodeStatus>) -> bool {
    for node in nodes {
        let reply = client.query_node(&node.address, &["CONFIG", "GET", "replica-priority"]).await.ok();
        let priority = reply.and_then(|reply| reply.elements()?.get(1)?.as_str()?.parse().ok());
        if priority != Some(LEAVING_PRIORITY) {
            return false;
        }
    }
    true
}

/// Waits until this machine is drained or detects that it was removed, then makes the remaining nodes forget
/// it. `leave` also performs that last step, but may have been interrupted.
pub(crate) async fn wait_until_removed(machine: &LocalMachine, client: &Client) {
    let (own, mut id) = (machine.client(), None);
    while !machine.has_left() {
        if let (None, Some(node)) = (&id, own.seeds.first()) {
            let reply = own.query_node(node, &["CLUSTER", "MYID"]).await;
            id = reply.ok().and_then(|id| Some(id.as_str()?.to_owned()));
        }
        let asked = Command::new("SISMEMBER").key(REMOVED_KEY).arg(id.clone().unwrap_or_default());
        if client.call(asked.idempotent()).await.is_ok_and(|is_removed| is_removed.as_int() == Some(1)) {
            tracing::error!("this machine was declared dead and removed from the cluster");
            let _next_start_finds_out = machine.mark_as_left();
            break;
        }
        sleep(2 * LOOK_EVERY).await;
    }
    if let Err(why) = forget(&client.config(), &machine.name).await {
        tracing::error!(
            "other machines still list this machine as a member; run `leave --dead` on one of them: {why}"
        );
    }
}

/// Removes a dead remote machine from the cluster.
pub(super) async fn remove(data: &Path, name: &str) -> Result<(), Failure> {
    let machine = load_machine(data)?;
    let client = machine.client();
    let nodes = running_nodes(&client).await?;
    let dead: Vec<&NodeStatus> = nodes.iter().filter(|node| node.machine == name).collect();
    if dead.is_empty() {
        let names: Vec<_> =
            nodes.iter().map(|it| &*it.machine).collect::<BTreeSet<_>>().into_iter().collect();
        return Err(format!("unknown machine {name}; the cluster has {}", names.join(", ")).into());
    } else if dead.iter().any(|node| node.info.is_some()) {
        return Err(format!(
            "{name} is still running: run `leave` on that machine instead. If it has lost its disk and \
             documents are unavailable, run `recover`"
        )
        .into());
    }
    // Until a shard has a new primary, this machine may have its most recent copy.
    for primary in nodes.iter().filter(|node| node.has_slots() && node.info.is_none()) {
        if dead.iter().any(|node| node.id == primary.id || node.is_replica_of(primary)) {
            return Err(format!(
                "{name} has a copy of {} slots that have no primary. Keep the disks, and restart the failed \
                 machines. If that is not possible and no replica takes over, run `recover`",
                primary.slots.len()
            )
            .into());
        }
    }
    forget(&client, name).await?;
    let in_store = async { mark_removed_in_store(&open_store(data, &machine).await?, &dead).await }.await;
    let in_cluster = async { mark_removed_in_cluster(&Client::connect(client).await?, &dead).await }.await;
    if let Err(why) = in_store.or(in_cluster) {
        eprintln!("If {name} comes back online, it will not detect that it was removed: {why}");
    }
    println!("Removed {name} from the cluster. It can rejoin with an empty data directory.");
    Ok(())
}

/// Opens the cluster's object store.
pub(super) async fn open_store(data: &Path, machine: &LocalMachine) -> Result<Store, Failure> {
    let store = Store::open(&object_store_for(data))?;
    machine.check_store(&store).await?;
    Ok(store)
}

/// Prevents the machines of these nodes from starting, and stops them if they are running.
pub(super) async fn mark_removed_in_store(store: &Store, nodes: &[&NodeStatus]) -> Result<(), Failure> {
    for node in nodes {
        store.put(&format!("{REMOVED_NODES}/{}", node.id), Bytes::new()).await?;
    }
    Ok(())
}

/// Stops the machines of these nodes if they reach the cluster but not the object store.
pub(super) async fn mark_removed_in_cluster(client: &Client, nodes: &[&NodeStatus]) -> Result<(), Failure> {
    let add = nodes.iter().fold(Command::new("SADD").key(REMOVED_KEY), |add, node| add.arg(node.id.clone()));
    Ok(client.call(add.idempotent()).await.map(drop)?)
}

/// Makes all reachable nodes forget the nodes of a machine that has no slots.
async fn forget(client: &ClientConfig, name: &str) -> Result<(), Failure> {
    forget_nodes(client, |node| node.machine == name).await
}

/// Makes all reachable nodes forget the selected nodes, which must have no slots.
pub(super) async fn forget_nodes(
    client: &ClientConfig,
    is_gone: impl Fn(&NodeStatus) -> bool + Copy,
) -> Result<(), Failure> {
    let deadline = Instant::now() + FORGET_MAX;
    let mut forgotten = BTreeSet::new();
    loop {
        match try_forget(client, is_gone, &mut forgotten).await {
            Err(_) if Instant::now() < deadline => sleep(LOOK_EVERY).await,
            done => return done,
        }
    }
}

/// `ids` accumulates the node ids across attempts, because the next node queried may not list them.
async fn try_forget(
    client: &ClientConfig,
    is_gone: impl Fn(&NodeStatus) -> bool,
    ids: &mut BTreeSet<String>,
) -> Result<(), Failure> {
    let (gone, others): (Vec<NodeStatus>, Vec<NodeStatus>) =
        cluster_status::nodes(client).await?.into_iter().partition(is_gone);
    if let Some(owner) = gone.iter().find(|node| node.has_slots()) {
        let name = &owner.machine;
        return Err(format!(
            "{name} still owns slots because too few machines remain to elect its replica. Restart it, or \
             run `recover` if it is permanently lost"
        )
        .into());
    }
    ids.extend(gone.into_iter().map(|node| node.id));
    for node in others.iter().filter(|node| node.info.is_some()) {
        for id in ids.iter() {
            match client.query_node(&node.address, &["CLUSTER", "FORGET", id]).await {
                Err(why) if !why.reply().is_some_and(|reply| reply.detail().starts_with("Unknown node")) => {
                    return Err(why.into());
                }
                _ => {}
            }
        }
    }
    Ok(())
}
