//! Asks the nodes of a cluster what they are, for administrators and monitors.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::{join_all, select_ok};
use rustidocs_document::cluster::{ClusterReport, Machine, Replica};
use rustidocs_runtime::client::{Address, ClientConfig};
use rustidocs_runtime::time::{Duration, sleep, timeout};
use shared::limits::{MACHINES_FOR_FAILOVER, SLOTS};
use shared::names::LAST_BACKUP_KEY;

/// Time limit for one answer. A node that takes longer counts as down.
const ANSWER_MAX: Duration = Duration::from_secs(2);

/// Time after which the next seed is asked too. A node logs each connection that is given up half made.
const HEAD_START: Duration = Duration::from_millis(300);

/// A node of the cluster.
#[derive(Debug, Clone)]
pub struct Node {
    /// Its name in the cluster.
    pub id: String,
    /// Its address for clients.
    pub address: Address,
    /// Its hostname, or else its IP.
    pub machine: String,
    /// The name of its primary; `None` for a primary.
    pub primary: Option<String>,
    /// Number of its slots.
    pub slots: usize,
    /// Its `INFO replication`; `None` if it does not answer.
    pub info: Option<String>,
}

impl Node {
    /// Parses a line of `CLUSTER NODES`. Returns `None` for a node that has not joined yet.
    fn of_line(line: &str, asked: &Address) -> Option<Node> {
        let words: Vec<&str> = line.split_ascii_whitespace().collect();
        let [id, place, flags, primary, _, _, _, _, slots @ ..] = &words[..] else { return None };
        let (ip, port) = place.split('@').next()?.rsplit_once(':')?;
        let host = if ip.is_empty() && flags.contains("myself") { asked.host() } else { ip };
        let hostname = place.split(',').nth(1).filter(|name| !name.is_empty() && !name.contains('='));
        let count = |range: &&str| {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            (last.parse::<usize>().ok()? + 1).checked_sub(first.parse().ok()?)
        };
        (!flags.contains("handshake")).then_some(Node {
            id: (*id).to_owned(),
            address: Address::new(host, port.parse().ok()?),
            machine: hostname.unwrap_or(if host.is_empty() { id } else { host }).to_owned(),
            primary: (*primary != "-").then(|| (*primary).to_owned()),
            slots: slots.iter().filter_map(count).sum(),
            info: None,
        })
    }

    fn field(&self, name: &str) -> Option<&str> {
        self.info.as_ref()?.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'))
    }

    fn number(&self, name: &str) -> Option<u64> {
        self.field(name)?.parse().ok()
    }
}

/// Returns all nodes. A server without cluster mode is one node with all slots.
///
/// # Errors
///
/// No seed answers.
pub async fn nodes(config: &ClientConfig) -> Result<Vec<Node>, String> {
    let ask = |(place, seed)| {
        Box::pin(async move {
            sleep(HEAD_START * place).await;
            known_to(config, seed).await
        })
    };
    if config.seeds.is_empty() {
        return Err("no node is known".into());
    }
    let (mut nodes, _) = select_ok((0..).zip(&config.seeds).map(ask)).await?;
    let infos =
        join_all(nodes.iter().map(|node| text(config, &node.address, &["INFO", "replication"]))).await;
    nodes.iter_mut().zip(infos).for_each(|(node, info)| node.info = info.ok());
    Ok(nodes)
}

async fn known_to(config: &ClientConfig, seed: &Address) -> Result<Vec<Node>, String> {
    let listed = match text(config, seed, &["CLUSTER", "NODES"]).await {
        Err(why) if why.contains("cluster support disabled") => {
            format!("- {}:{} master - 0 0 0 connected 0-{}", seed.host(), seed.port(), SLOTS - 1)
        }
        listed => listed?,
    };
    let nodes: Vec<Node> = listed.lines().filter_map(|line| Node::of_line(line, seed)).collect();
    // A node that has met nobody yet knows nothing of the cluster.
    nodes.iter().any(|node| node.slots > 0).then_some(nodes).ok_or_else(|| format!("{seed} has no cluster"))
}

async fn text(config: &ClientConfig, node: &Address, words: &[&str]) -> Result<String, String> {
    let answer = timeout(ANSWER_MAX, config.ask(node, words)).await;
    let answer = answer.map_err(|_| format!("{node} does not answer within {ANSWER_MAX:?}"))??;
    Ok(answer.as_str().unwrap_or_default().to_owned())
}

/// Returns the state of the cluster.
///
/// # Errors
///
/// No seed answers.
pub async fn report(config: &ClientConfig) -> Result<ClusterReport, String> {
    let nodes = nodes(config).await?;
    // The others answer with a redirect.
    let owners = nodes.iter().filter(|node| node.slots > 0 && node.info.is_some());
    let times = join_all(owners.map(|node| text(config, &node.address, &["GET", LAST_BACKUP_KEY]))).await;
    let last_backup = times.into_iter().find_map(|time| time.ok()?.parse().ok());
    Ok(ClusterReport { machines: machines(&nodes), risk: risk(&nodes), last_backup })
}

fn machines(nodes: &[Node]) -> Vec<Machine> {
    let mut machines = BTreeMap::new();
    for node in nodes {
        let new = || Machine { name: node.machine.clone(), is_up: true, slots: 0, replicas: Vec::new() };
        let machine = machines.entry(&node.machine).or_insert_with(new);
        machine.is_up &= node.info.is_some();
        machine.slots += node.slots;
        let primary = nodes.iter().find(|it| Some(&it.id) == node.primary.as_ref() && it.slots > 0);
        let replica = |primary: &Node| Replica { of: primary.machine.clone(), lag_bytes: lag(node, primary) };
        machine.replicas.extend(primary.map(replica));
    }
    machines.into_values().collect()
}

fn lag(replica: &Node, primary: &Node) -> Option<u64> {
    replica.field("master_link_status").filter(|status| *status == "up")?;
    Some(primary.number("master_repl_offset")?.saturating_sub(replica.number("slave_repl_offset")?))
}

/// Returns the reason why the death of some machine would stop the work.
fn risk(nodes: &[Node]) -> Option<String> {
    let silent: BTreeSet<&str> = nodes.iter().filter(|it| it.info.is_none()).map(|it| &*it.machine).collect();
    if !silent.is_empty() {
        let verb = if silent.len() == 1 { "does" } else { "do" };
        return Some(format!("{} {verb} not answer.", Vec::from_iter(silent).join(" and ")));
    }
    let machines: BTreeSet<&str> = nodes.iter().map(|node| node.machine.as_str()).collect();
    let primaries: Vec<&Node> = nodes.iter().filter(|node| node.slots > 0).collect();
    if machines.len() == 1 {
        return Some("The documents are on one machine only.".into());
    }
    for primary in &primaries {
        let replicas = || nodes.iter().filter(|it| it.primary.as_ref() == Some(&primary.id));
        let is_copy = |it: &Node| it.machine != primary.machine && lag(it, primary).is_some();
        // Redis and Valkey have no in-sync sets. A primary counts itself.
        let at_home = 1 + replicas().filter(|it| it.machine == primary.machine).count() as u64;
        if !replicas().any(is_copy) || primary.number("in_sync_copies").is_some_and(|it| it <= at_home) {
            return Some(format!("Slots of {} have no copy in sync on another machine.", primary.machine));
        }
    }
    if machines.len() < MACHINES_FOR_FAILOVER {
        return Some("Two machines keep two copies, but only three go on when one dies.".into());
    }
    let share = |machine: &str| primaries.iter().filter(|primary| primary.machine == machine).count();
    let needed = machines.into_iter().find(|machine| 2 * share(machine) >= primaries.len())?;
    Some(format!("Without {needed}, too few primaries are left to elect new ones."))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Three primaries, each with its machine, the machine of its replica, and its copies in sync.
    fn risk_of(shards: [(&str, &str, u8); 3]) -> Option<String> {
        let nodes = shards.iter().enumerate().flat_map(|(id, (home, other, in_sync))| {
            let primary = format!("p{id} 10.0.0.1:7000@17000,{home} master - 0 0 1 connected 0-9 12 [5->-x]");
            let replica = format!("r{id} 10.0.0.1:7001@17001,{other} slave p{id} 0 0 1 connected");
            let info = format!(
                "in_sync_copies:{in_sync}\r\nmaster_repl_offset:9\r\nslave_repl_offset:9\r\nmaster_link_status:up"
            );
            let node = |line: String| Node::of_line(&line, &Address::new("asked", 1)).unwrap();
            [primary, replica].map(|line| Node { info: Some(info.clone()), ..node(line) })
        });
        let nodes: Vec<Node> = nodes.collect();
        assert_eq!(machines(&nodes).iter().map(|machine| machine.slots).sum::<usize>(), 33);
        risk(&nodes)
    }

    #[test]
    fn a_machine_may_die_only_if_copies_and_a_majority_are_elsewhere() {
        assert_eq!(risk_of([("a", "b", 2), ("b", "c", 2), ("c", "a", 2)]), None);
        for (shards, part) in [
            ([("a", "b", 2), ("b", "c", 1), ("c", "a", 2)], "Slots of b have no copy"),
            ([("a", "b", 2), ("b", "a", 2), ("c", "c", 2)], "Slots of c have no copy"),
            ([("b", "a", 2), ("b", "c", 2), ("c", "a", 2)], "Without b, too few primaries"),
            ([("a", "b", 2), ("b", "a", 2), ("a", "b", 2)], "Two machines"),
            ([("a", "a", 2), ("a", "a", 2), ("a", "a", 2)], "one machine only"),
        ] {
            assert!(risk_of(shards).unwrap().contains(part), "{shards:?}");
        }
    }
}
