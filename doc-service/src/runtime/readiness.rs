//! Decides when a machine that has just started is ready, so that the next one can be stopped.

use shared::limits::SHARD_COPIES;

use super::cluster_status::{NodeStatus, lag};

/// Returns true if a machine has all the copies that it should have, and they are in sync. Shards without a
/// reachable primary are ignored, because they must not keep the machine from serving the others.
pub(super) fn has_caught_up(machine: &str, nodes: &[NodeStatus]) -> bool {
    let running = || nodes.iter().filter(|node| node.info.is_some());
    let own = || running().filter(|node| node.machine == machine);
    let owners = || nodes.iter().filter(|node| node.has_slots());
    let has_idle_node =
        own().any(|node| !node.has_slots() && !owners().any(|owner| node.is_replica_of(owner)));

    let is_copied = |primary: &NodeStatus| match own().find(|node| node.is_replica_of(primary)) {
        // After a restart, a replica still remembers the last set that it belonged to.
        Some(replica) => {
            let is_member = replica.in_sync_set().is_some() && replica.in_sync_set() >= primary.in_sync_set();
            is_member && lag(replica, primary).is_some()
        }
        None => {
            let copies = 1 + running().filter(|node| node.is_replica_of(primary)).count();
            let needs_copy = primary.number("min_copies") > Some(1) && copies < SHARD_COPIES;
            !(needs_copy && has_idle_node)
        }
    };
    let mut others = owners().filter(|owner| owner.info.is_some() && owner.machine != machine);
    own().next().is_some() && others.all(is_copied)
}

#[cfg(test)]
mod tests {
    use rustidocs_runtime::client::Address;

    use super::*;

    fn node(machine: &str, role: &str, fields: Option<&str>) -> NodeStatus {
        let line = format!("{machine} {machine}:7000@17000,{machine} {role}");
        let node = NodeStatus::parse_line(&line, &Address::new("seed", 1)).unwrap();
        let info = fields.map(|fields| format!("master_repl_offset:9\nslave_repl_offset:9\n{fields}"));
        NodeStatus { info, ..node }
    }

    fn primary(fields: Option<&str>) -> NodeStatus {
        node("a", "master - 0 0 1 connected 0-9", fields)
    }

    #[test]
    fn replica_must_be_connected_and_in_the_current_set() {
        for (fields, is_ready) in [
            ("master_link_status:up\nin_sync_set:3.2", true),
            ("master_link_status:up\nin_sync_set:3.1", false),
            ("master_link_status:up", false),
            ("master_link_status:down\nin_sync_set:3.2", false),
        ] {
            let replica = node("b", "slave a 0 0 1 connected", Some(fields));
            assert_eq!(
                has_caught_up("b", &[primary(Some("in_sync_set:3.2")), replica.clone()]),
                is_ready,
                "{fields}"
            );
            assert!(has_caught_up("b", &[primary(None), replica]));
        }
    }

    #[test]
    fn machine_with_a_new_disk_waits_for_its_copies() {
        let idle = node("b", "master - 0 0 1 connected", Some(""));
        assert!(!has_caught_up("b", &[primary(Some("min_copies:2")), idle.clone()]));
        // During an upgrade from two copies, the third is only added after the last machine.
        assert!(has_caught_up("b", &[primary(Some("min_copies:1")), idle]));
    }
}
