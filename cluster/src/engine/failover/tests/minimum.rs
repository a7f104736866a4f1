//! The minimum size of the in-sync set (`cluster-min-in-sync-copies`).

use super::shards::Shards;
use crate::engine::tests::network::TIMEOUT_MS;

/// The nodes of the first shard, in every order. Node 0 starts as the primary.
const ORDERS: [[usize; 3]; 6] = [[0, 3, 6], [0, 6, 3], [3, 0, 6], [3, 6, 0], [6, 0, 3], [6, 3, 0]];

fn saved_count(shards: &Shards) -> usize {
    shards.saved.get(&shards.shard(0)).map_or(0, Vec::len)
}

/// Keeps writing to the first shard for long enough to fail over, and returns true if anything was saved.
fn can_save(shards: &mut Shards) -> bool {
    let before = saved_count(shards);
    for _ in 0..5 {
        for node in (0..shards.nodes()).step_by(shards.count) {
            shards.write(node);
        }
        shards.run(TIMEOUT_MS);
    }
    saved_count(shards) > before
}

#[test]
fn last_running_node_saves_nothing_and_can_lose_its_disk() {
    for [first, second, last] in ORDERS {
        println!("stopping {first} and {second}");
        let mut shards = Shards::new(2, 1);
        shards.set_minimum(2);
        shards.network.silent[first] = true;
        assert!(can_save(&mut shards), "{}", shards.dump_state());
        shards.network.silent[second] = true;
        assert!(!can_save(&mut shards), "{}", shards.dump_state());

        // Every step checks that the primary has all saved writes.
        shards.wipe(last);
        shards.crash(first);
        shards.crash(second);
        assert!(shards.run_until(30_000, Shards::all_in_sync), "{}", shards.dump_state());
        assert!(can_save(&mut shards));
    }
}

#[test]
fn stale_replica_catches_up_and_takes_the_place_of_a_missing_one() {
    let mut shards = Shards::new(2, 1);
    shards.set_minimum(2);
    shards.network.silent[3] = true;
    assert!(can_save(&mut shards));
    shards.network.silent[6] = true;
    shards.crash(3);
    assert!(can_save(&mut shards), "{}", shards.dump_state());
}

#[test]
fn raising_the_minimum_stops_saving_until_a_replica_is_in_sync() {
    let mut shards = Shards::new(1, 1);
    shards.network.silent[3] = true;
    assert!(can_save(&mut shards));
    shards.set_minimum(2);
    shards.run(TIMEOUT_MS);
    assert!(!can_save(&mut shards));
    shards.crash(3);
    assert!(can_save(&mut shards), "{}", shards.dump_state());
}
