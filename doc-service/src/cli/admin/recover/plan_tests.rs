//! Tests the choice of a shard's new primary.

use rustidocs_runtime::client::Address;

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
    assert_eq!(Plan::new(&nodes).check_is_needed(), Ok(()));
    nodes[0].slots.remove(Slot::for_key(b"key"));
    assert!(Plan::new(&nodes).check_is_needed().unwrap_err().contains("on another one"));
}

#[test]
fn plan_says_since_when_a_copy_may_be_stale() {
    let nodes = shard([Some("in_sync_at_ms:1700000000000"), None]);
    let plan = Plan::new(&nodes);
    assert!(plan.describe()[0].contains("last known to be in sync at 2023-11-14T22:13:20.000Z"));
    assert_eq!(plan.stale_slots(), SlotSet::full());

    let nodes = shard([Some("in_sync_set:1.1"), Some("")]);
    assert!(Plan::new(&nodes).stale_slots().is_empty());
}

#[test]
fn primary_without_a_majority_may_have_been_replaced() {
    let mut nodes = shard([None, None]);
    nodes[0].info = Some("shard_id:a\nmin_copies:2\nin_sync_copies:3\nin_sync_set:1.1".to_owned());
    assert!(Plan::new(&nodes).stale_slots().is_empty());

    let slot = Slot::for_key(b"key");
    nodes[0].slots.remove(slot);
    nodes.push(NodeStatus {
        id: "d".into(),
        primary: None,
        slots: [slot].into_iter().collect(),
        ..nodes[1].clone()
    });
    let plan = Plan::new(&nodes);
    assert_eq!(plan.stale_slots(), nodes[0].slots);
    assert!(plan.describe()[0].contains("will remain the primary"));
}

/// Makes the primary of [`shard`] respond as a node that was restored from a copy.
fn restore_primary(nodes: &mut [NodeStatus], fields: &str) {
    nodes[0].is_failed = false;
    nodes[0].info = Some(format!("shard_id:a\nmin_copies:2\nrestored:1\n{fields}"));
}

#[test]
fn restored_copy_does_not_win_against_intact_ones() {
    let mut nodes = shard([Some("in_sync_set:1.1\nmaster_repl_offset:5"), Some("")]);
    restore_primary(&mut nodes, "in_sync_set_before_restore:1.2\nmaster_repl_offset:8");
    assert_eq!(successor(&nodes), ("b", true));
    assert!(Plan::new(&nodes).is_safe());
}

#[test]
fn owner_that_is_no_longer_the_primary_has_no_vote() {
    for fields in ["role:slave", "role:master\nin_sync_set:1.9", "role:master"] {
        let mut nodes = shard([Some("in_sync_set:2.1"), Some("")]);
        nodes[0].info = Some(format!("shard_id:a\nmin_copies:2\n{fields}"));
        assert_eq!(successor(&nodes), ("b", true));
        assert!(!Plan::new(&nodes).is_still_primary(&nodes[0]), "{fields}");
        assert!(Plan::new(&nodes).is_safe(), "{fields}");
    }
}

#[test]
fn cluster_that_was_copied_as_a_whole_recovers_once_all_machines_run() {
    let restored =
        |offset| format!("restored:1\nin_sync_set_before_restore:1.1\nmaster_repl_offset:{offset}");
    let mut nodes = shard([Some(&restored(9)), Some(&restored(7))]);
    restore_primary(&mut nodes, &restored(8));
    assert_eq!(successor(&nodes), ("b", true));
    assert!(Plan::new(&nodes).is_safe());
    assert!(Plan::new(&nodes).describe()[0].contains("edits made after that copy was taken are lost"));

    nodes[2].info = None;
    nodes[2].is_failed = true;
    assert_eq!(successor(&nodes), ("b", false));
    assert!(!Plan::new(&nodes).is_safe());
}

#[test]
fn unreachable_machine_needs_confirmation_until_it_runs_with_a_new_disk() {
    let mut nodes = shard([Some("in_sync_set:1.1"), Some("")]);
    for number in 0..MACHINE_NODES {
        assert!(!Plan::new(&nodes).is_safe());
        let new = NodeStatus { id: number.to_string(), slots: SlotSet::new(), ..nodes[0].clone() };
        nodes.push(NodeStatus { is_failed: false, info: Some(String::new()), ..new });
    }
    assert!(Plan::new(&nodes).is_safe());
}

#[test]
fn only_primary_can_be_replaced_after_it_has_stepped_down() {
    let mut nodes = shard([None, None]);
    nodes.truncate(2);
    for (node, offset) in nodes.iter_mut().zip([5, 8]) {
        node.info = Some(format!("shard_id:a\nmin_copies:1\nin_sync_set:1.1\nmaster_repl_offset:{offset}"));
    }
    let plan = Plan::new(&nodes);
    assert_eq!(plan.check_is_needed(), Ok(()));
    assert_eq!(plan.lost_machines(), BTreeSet::from(["a"]));
    assert_eq!(successor(&nodes), ("b", false));
}
