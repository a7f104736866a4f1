//! Tests the choice of a shard's new primary.

use super::*;

/// Returns a lost primary on machine `a`, with replicas on `b` and `c`. `None` means no response.
fn shard(replicas: [Option<&str>; 2]) -> Vec<NodeStatus> {
    let node = |(info, name): (Option<&str>, &str)| NodeStatus {
        id: name.to_owned(),
        address: Address::new(name, 7_000),
        machine: name.to_owned(),
        primary: (name != "a").then(|| "a".to_owned()),
        slots: if name == "a" { SlotSet::full() } else { SlotSet::new() },
        is_failed: info.is_none(),
        info: info.map(|fields| format!("shard_id:a\nmin_copies:2\n{fields}")),
    };
    [None].into_iter().chain(replicas).zip(["a", "b", "c"]).map(node).collect()
}

fn successor(nodes: &[NodeStatus]) -> (&str, bool) {
    let plan = ShardPlan::new(&nodes[0], nodes).unwrap();
    (&plan.successor.machine, plan.has_all_saved_edits)
}

#[test]
fn member_of_the_latest_in_sync_set_wins_against_a_longer_log() {
    let latest = Some("in_sync_set:10.1\nmaster_repl_offset:5");
    for stale in ["in_sync_set:9.7\nmaster_repl_offset:8", "master_repl_offset:8"] {
        assert_eq!(successor(&shard([latest, Some(stale)])), ("b", true));
        assert_eq!(successor(&shard([Some(stale), latest])), ("c", true));
    }
}

#[test]
fn copy_that_follows_another_primary_of_the_shard_is_considered() {
    let mut nodes = shard([Some("in_sync_set:1.1"), Some("in_sync_set:2.1")]);
    nodes[2].primary = Some("other".to_owned());
    assert_eq!(successor(&nodes), ("c", true));
}

#[test]
fn last_copy_may_have_missed_saved_edits() {
    let nodes = shard([Some("in_sync_set:1.1"), None]);
    assert_eq!(successor(&nodes), ("b", false));
    assert_eq!(successor(&nodes[..2]), ("b", false));
}

#[test]
fn machine_that_does_not_know_all_owners_cannot_recover() {
    let mut nodes = shard([Some(""), Some("")]);
    assert_eq!(check_recovery_is_needed(&nodes), Ok(()));
    nodes[0].slots.remove(Slot::for_key(b"key"));
    assert!(check_recovery_is_needed(&nodes).unwrap_err().contains("on another one"));
}
