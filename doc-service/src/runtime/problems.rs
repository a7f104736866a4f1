//! The rules that turn observations into [`Problem`]s and decide which machine is at fault.

use rustidocs_document::cluster::{Problem, ProblemKind};
use rustidocs_runtime::client::Address;
use rustidocs_runtime::clock::WrongClock;

use super::cluster_status::NodeStatus;
use super::health::ServiceStore;

fn problem(kind: ProblemKind, machine: &str, message: String) -> Problem {
    let advice = match kind {
        ProblemKind::NotResponding => {
            "Start that machine and check its network. If it or its disk is permanently lost, replace it as \
             described in docs/hosting/cluster.md, and run `recover` if documents stay unavailable."
        }
        ProblemKind::LogFailed => "Free up space on that machine, or replace its disk.",
        ProblemKind::DamagedSlots => "Repair the files as described in docs/hosting/backup.md.",
        ProblemKind::NotElectable => {
            "A replica that is still syncing catches up automatically. Otherwise, check its log and settings."
        }
        ProblemKind::StoreUnavailable => {
            "Check that machine's log, free disk space, mounts, network and credentials."
        }
        ProblemKind::NotSaving => "Fix any other problems first. If this persists, check that machine's log.",
        ProblemKind::WrongClock => "Enable NTP on that machine: `timedatectl set-ntp true`.",
    };
    Problem { kind, machine: machine.to_owned(), message, advice: advice.to_owned() }
}

/// Returns the problems of all nodes, sorted and without duplicates.
pub(super) fn of_nodes(nodes: &[NodeStatus]) -> Vec<Problem> {
    let mut problems: Vec<Problem> = nodes.iter().filter_map(|node| of_node(node, nodes)).collect();
    problems.sort();
    problems.dedup();
    problems
}

/// Returns a node's most serious problem.
fn of_node(node: &NodeStatus, nodes: &[NodeStatus]) -> Option<Problem> {
    let machine = &node.machine;
    let (kind, message) = if node.info.is_none() {
        (ProblemKind::NotResponding, format!("{machine} is not responding."))
    } else if node.field("aof_last_write_status") == Some("err") {
        (ProblemKind::LogFailed, format!("{machine} cannot write to its disk."))
    } else if let Some(slots) = node.field("aof_damaged_slots") {
        (ProblemKind::DamagedSlots, format!("Slots {slots} on {machine} are corrupt."))
    } else if node.number("cold_values_damaged") > Some(0) {
        (ProblemKind::DamagedSlots, format!("Some values on {machine} are corrupt and not yet restored."))
    } else {
        let why = node.election_obstacle()?;
        let primary = nodes.iter().find(|it| node.is_replica_of(it) && it.has_slots())?;
        let is_electable = |it: &NodeStatus| it.info.is_some() && it.election_obstacle().is_none();
        if nodes.iter().any(|it| it.is_replica_of(primary) && is_electable(it)) {
            return None;
        }
        let home = &primary.machine;
        (ProblemKind::NotElectable, format!("The replica on {machine} cannot take over from {home}: {why}."))
    };
    Some(problem(kind, machine, message))
}

/// Describes a service that cannot use one of its stores.
pub(super) fn store_unavailable(store: ServiceStore, machine: &str) -> Problem {
    let message = match store {
        ServiceStore::Objects => format!("{machine} cannot reach the object store."),
        ServiceStore::Index => format!("{machine} cannot write its search index."),
        ServiceStore::Backups => format!("The scheduled backup on {machine} failed."),
    };
    problem(ProblemKind::StoreUnavailable, machine, message)
}

/// Describes a machine whose clock disagrees with the majority.
pub(super) fn wrong_clock(clock: &WrongClock, nodes: &[NodeStatus]) -> Problem {
    let node = nodes.iter().find(|node| node.address.host() == clock.host);
    let (machine, seconds) = (node.map_or(&clock.host, |node| &node.machine), clock.ahead_ms.abs() / 1_000);
    problem(ProblemKind::WrongClock, machine, format!("The clock on {machine} is off by {seconds} s."))
}

/// Describes a shard that failed to save a test write. The primary may just be waiting for its replica or for
/// a majority, so it is only blamed if no other node explains the failure.
pub(super) fn not_saving(primary: &Address, why: &str, nodes: &[NodeStatus]) -> Problem {
    let node = nodes.iter().find(|node| node.address == *primary);
    let home = node.map_or(primary.host(), |node| &node.machine);
    let replicas = nodes.iter().filter(|it| node.is_some_and(|node| it.is_replica_of(node)));
    let voters = nodes.iter().filter(|it| it.has_slots());
    let mut causes = node.into_iter().chain(replicas).chain(voters).filter_map(|it| of_node(it, nodes));
    let (machine, why) = match causes.find(|it| it.kind <= ProblemKind::LogFailed) {
        Some(Problem { machine, message, .. }) => (machine, message),
        None => (home.to_owned(), format!("{why}.")),
    };
    problem(ProblemKind::NotSaving, &machine, format!("Documents stored on {home} cannot be saved: {why}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a primary on machine `a`, with replicas on `b`, `c` and so on. `None` means no response.
    fn shard(infos: &[Option<&str>]) -> Vec<NodeStatus> {
        let node = |(info, name): (&Option<&str>, char)| {
            let role = if name == 'a' { "master - 0 0 1 connected 0-9" } else { "slave a 0 0 1 connected" };
            let line = format!("{name} {name}:7000@17000,{name} {role}");
            let node = NodeStatus::parse_line(&line, &Address::new("seed", 1)).unwrap();
            NodeStatus { info: info.map(str::to_owned), ..node }
        };
        infos.iter().zip('a'..).map(node).collect()
    }

    #[test]
    fn problems_name_the_machine_at_fault() {
        let (ok, blocked) = (Some("election_blocked_by:"), Some("election_blocked_by:replica-priority is 0"));
        let full = Some("aof_last_write_status:err\r\nelection_blocked_by:the log cannot be written");
        for (infos, expected) in [
            (&[ok, ok][..], None),
            (&[ok, None], Some((ProblemKind::NotResponding, "b"))),
            (&[ok, full], Some((ProblemKind::LogFailed, "b"))),
            (&[Some("aof_damaged_slots:0-1023"), ok], Some((ProblemKind::DamagedSlots, "a"))),
            (&[Some("cold_values_damaged:0"), ok], None),
            (&[ok, Some("cold_values_damaged:1")], Some((ProblemKind::DamagedSlots, "b"))),
            (&[ok, blocked], Some((ProblemKind::NotElectable, "b"))),
            (&[ok, blocked, ok], None),
        ] {
            let problems = of_nodes(&shard(infos));
            let found: Vec<_> = problems.iter().map(|it| (it.kind, &*it.machine)).collect();
            assert_eq!(found, Vec::from_iter(expected), "{infos:?}");
        }
    }

    #[test]
    fn primary_is_not_blamed_for_waiting_on_a_failed_replica() {
        let blamed =
            |replica| not_saving(&Address::new("a", 7_000), "timed out", &shard(&[Some(""), replica]));
        assert_eq!(blamed(Some("aof_last_write_status:err")).machine, "b");
        assert_eq!(blamed(Some("")).machine, "a");
    }
}
