//! Forms the cluster using redis-cli's commands, and waits for it to recover.

use std::rc::Rc;
use std::time::Duration;

use shared::format::FORMAT_MAX;
use shared::limits::SLOTS;
use shared::resp::value::Value;
use tokio::task::spawn_local;
use tokio::time::sleep;

use crate::link::NodeConnection;
use crate::plan::SimFault;
use crate::reshard;
use crate::trace;
use crate::world::{PORT, PRIMARIES, World};

const TIMEOUT: Duration = Duration::from_secs(2);
const LOOK: Duration = Duration::from_millis(100);

/// Sends one command to a node, on a new connection.
pub(crate) async fn query(host: &str, argv: &[&str]) -> Option<Value> {
    let mut link = NodeConnection::open(host, TIMEOUT).await.ok()?;
    link.request(argv, TIMEOUT).await.ok()
}

/// Sends one command to a node's database over a new connection.
pub(crate) async fn query_db(host: &str, database: &str, argv: &[&str]) -> Option<Value> {
    let mut link = NodeConnection::open(host, TIMEOUT).await.ok()?;
    link.request(&["SELECT", database], TIMEOUT).await.ok()?.into_result().ok()?;
    link.request(argv, TIMEOUT).await.ok()
}

/// Sends a command to a node, and returns its reply as text.
pub(crate) async fn query_text(host: &str, argv: &[&str]) -> Option<String> {
    query(host, argv).await?.as_str().map(str::to_owned)
}

/// Forms the cluster, and waits until every node has discovered all the other nodes.
///
/// # Errors
/// Fails if a node rejects a command.
pub(crate) async fn form_cluster(world: &Rc<World>) -> Result<(), String> {
    let names: Vec<String> = world.machines.iter().map(|machine| machine.name.clone()).collect();
    for name in &names {
        while query(name, &["PING"]).await.is_none() {
            sleep(LOOK).await;
        }
    }
    for (index, name) in names.iter().enumerate() {
        let epoch = (index + 1).to_string();
        require_command(name, &["CLUSTER", "SET-CONFIG-EPOCH", &epoch]).await?;
    }
    for (index, name) in names.iter().take(PRIMARIES).enumerate() {
        let (from, to) = (index * SLOTS / PRIMARIES, (index + 1) * SLOTS / PRIMARIES - 1);
        require_command(name, &["CLUSTER", "ADDSLOTSRANGE", &from.to_string(), &to.to_string()]).await?;
    }
    for name in &names[1..] {
        let ip = turmoil::lookup(name.as_str()).to_string();
        require_command(&names[0], &["CLUSTER", "MEET", &ip, &PORT.to_string()]).await?;
    }
    wait_until(&names, |info, _| info.contains("cluster_state:ok")).await;
    for (index, name) in names.iter().enumerate().skip(PRIMARIES) {
        let id = query_text(&names[index % PRIMARIES], &["CLUSTER", "MYID"]).await.ok_or("no id")?;
        require_command(name, &["CLUSTER", "REPLICATE", &id]).await?;
    }
    wait_until(&names, is_settled).await;

    // A node recognizes a copy of its directory only once its `nodes.conf` has the current format.
    let format = format!("format:{FORMAT_MAX}\r");
    for name in &names {
        while !query_text(name, &["INFO", "server"]).await.is_some_and(|info| info.contains(&format)) {
            sleep(LOOK).await;
        }
        require_command(name, &["CLUSTER", "SAVECONFIG"]).await?;
    }
    Ok(())
}

/// How long clients write at an increased rate to slots that are about to be migrated.
const HURRY: Duration = Duration::from_millis(500);

/// Sends a plan's admin commands. Nodes may reject them.
pub(crate) async fn run_admin_command(world: &Rc<World>, order: &SimFault) {
    let name = |node: usize| world.machines[node].name.as_str();
    match order {
        SimFault::Failover(node, manner) => {
            let argv = ["CLUSTER", "FAILOVER", manner].into_iter().filter(|word| !word.is_empty());
            try_command(name(*node), &argv.collect::<Vec<_>>()).await;
        }
        SimFault::Migrate { first, count, to } => {
            let Some(id) = query_text(name(*to), &["CLUSTER", "MYID"]).await else { return };
            let (from, until) = (first.to_string(), (first + count - 1).to_string());
            let argv = ["CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", &from, &until, "NODE", &id];
            for node in (0..world.plan.nodes()).filter(|node| node != to) {
                if try_command(name(node), &argv).await {
                    world.leaving.set((*first, *count, trace::now() + HURRY));
                    world.count("migrations");
                }
            }
        }
        SimFault::MoveByHand { key, to } => {
            // This command is slow, so run it in the background without blocking other commands.
            spawn_local(reshard::begin(Rc::clone(world), *key, *to));
        }
        _ => {}
    }
}

/// Sends a command. Returns true if the node accepts it.
pub(crate) async fn try_command(name: &str, argv: &[&str]) -> bool {
    let answer = query(name, argv).await;
    trace::record("admin", format_args!("{name}: {argv:?}: {answer:?}"));
    matches!(answer, Some(Value::Simple(_)))
}

async fn require_command(name: &str, argv: &[&str]) -> Result<(), String> {
    match query(name, argv).await {
        Some(value) if !matches!(value, Value::Error(_)) => Ok(()),
        answer => Err(format!("{name} answers {argv:?}: {answer:?}")),
    }
}

/// Waits until every node knows all the others, and the predicate `so` is true for its `CLUSTER INFO` and
/// `INFO replication` output.
async fn wait_until(names: &[String], so: impl Fn(&str, &str) -> bool) {
    let known_nodes = format!("cluster_known_nodes:{}", names.len());
    loop {
        let mut all = true;
        for name in names {
            let cluster = query_text(name, &["CLUSTER", "INFO"]).await.unwrap_or_default();
            let replication = query_text(name, &["INFO", "replication"]).await.unwrap_or_default();
            all &= cluster.contains(&known_nodes) && so(&cluster, &replication);
        }
        if all {
            return;
        }
        sleep(LOOK).await;
    }
}

/// Returns true if a node reports the cluster as healthy. A replica must also be in sync.
fn is_settled(cluster: &str, replication: &str) -> bool {
    let in_sync = replication.contains("role:master")
        || replication.contains("master_link_status:up") && replication.contains("master_sync_in_progress:0");
    cluster.contains("cluster_state:ok") && cluster.contains("cluster_slots_ok:16384") && in_sync
}

/// Waits until the cluster has recovered from all faults and every replica matches its primary.
///
/// # Errors
/// Fails if the cluster does not recover in time. The error includes every node's status.
pub(crate) async fn wait_for_recovery(world: &Rc<World>, timeout: Duration) -> Result<(), String> {
    let names: Vec<String> = world.machines.iter().map(|machine| machine.name.clone()).collect();
    let healed = async {
        loop {
            wait_until(&names, is_settled).await;
            if replicas_caught_up(&names).await && no_failures_reported(&names).await {
                return;
            }
            sleep(LOOK).await;
        }
    };
    if tokio::time::timeout(timeout, healed).await.is_ok() {
        trace::record("run", format_args!("healed"));
        return Ok(());
    }
    let mut why = String::new();
    for name in &names {
        let cluster = query_text(name, &["CLUSTER", "INFO"]).await.unwrap_or_default();
        let replication = query_text(name, &["INFO", "replication"]).await.unwrap_or_default();
        let nodes = query_text(name, &["CLUSTER", "NODES"]).await.unwrap_or_default();
        why += &format!(
            "--- {name}\n{}\n{replication}\n{nodes}\n",
            cluster.lines().take(6).collect::<Vec<_>>().join(" ")
        );
    }
    Err(format!("the cluster has not recovered {timeout:?} after all faults were cleared:\n{why}"))
}

/// Returns true if no node reports another as failed.
async fn no_failures_reported(names: &[String]) -> bool {
    for name in names {
        let nodes = query_text(name, &["CLUSTER", "NODES"]).await.unwrap_or_default();
        if nodes.is_empty()
            || nodes.lines().any(|line| line.contains("fail") || line.contains("disconnected"))
        {
            return false;
        }
    }
    true
}

/// Returns true if every replica is in sync and has reached its primary's offset.
async fn replicas_caught_up(names: &[String]) -> bool {
    let mut replicas = 0;
    for name in names {
        let Some(replication) = query_text(name, &["INFO", "replication"]).await else { return false };
        let field = |field: &str| {
            let line = replication.lines().find_map(|line| line.strip_prefix(field));
            line.map(str::trim).map(str::to_owned)
        };
        if !replication.contains("role:master") {
            continue;
        }
        let offset = field("master_repl_offset:").unwrap_or_default();
        for line in replication.lines().filter(|line| line.starts_with("slave") && line.contains("ip=")) {
            if !line.contains("state=online") || !line.contains(&format!("offset={offset},")) {
                return false;
            }
            replicas += 1;
        }
    }
    replicas == names.len() - PRIMARIES
}
