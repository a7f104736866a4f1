//! Two processes with the same node ID.

use std::net::IpAddr;

use super::network::Network;
use crate::topology::MonotonicTime;

/// The indexes of the original node and of the process that runs on a copy of its directory.
const FIRST: usize = 0;
const DUPLICATE: usize = 3;

/// Creates three primaries, plus a spare host for running a copy of the first primary.
fn three_primaries(seed: u64) -> Network {
    let mut network = Network::new(4, seed);
    network.silent[DUPLICATE] = true;
    network.distribute_slots_among(3);
    network.meet(0, 1);
    network.meet(0, 2);
    assert!(network.run_until(20_000, |n| n.all_up() && has_lease(n, FIRST)), "seed {seed}");
    network
}

/// Returns the first node's IP, as recorded by `node`.
fn known_ip(network: &Network, node: usize) -> Option<IpAddr> {
    network.engines[node].topology().member(network.id(FIRST))?.address?.ip
}

fn has_lease(network: &Network, node: usize) -> bool {
    let now = MonotonicTime::from_ms(network.now);
    network.engines[node].lease_expiry().is_some_and(|until| until > now)
}

fn address(node: usize) -> Option<IpAddr> {
    Some(IpAddr::from([127, 0, 0, node as u8 + 1]))
}

#[test]
fn rejects_duplicate_of_live_node() {
    for seed in 0..20 {
        let mut network = three_primaries(seed);
        let before = [network.ownership_view(1), network.ownership_view(2)];
        network.start_clone(FIRST, DUPLICATE);
        for _ in 0..100 {
            network.run(100);
            assert!(!has_lease(&network, DUPLICATE), "seed {seed}");
            assert!(has_lease(&network, FIRST), "seed {seed}");
        }
        assert_eq!([network.ownership_view(1), network.ownership_view(2)], before, "seed {seed}");
        assert!(!network.engines[DUPLICATE].is_up() && network.engines[FIRST].is_up(), "seed {seed}");
    }
}

#[test]
fn relocated_node_is_accepted_once_old_address_times_out() {
    let mut network = three_primaries(1);
    network.silent[FIRST] = true;
    network.cut_links(FIRST);
    network.start_clone(FIRST, DUPLICATE);
    let moved = |n: &Network| (1..3).all(|node| known_ip(n, node) == address(DUPLICATE));
    assert!(network.run_until(5_000, |n| moved(n) && has_lease(n, DUPLICATE)));
    // The old process resumes and finds its ID taken.
    network.silent[FIRST] = false;
    for _ in 0..50 {
        network.run(100);
        assert!(moved(&network) && has_lease(&network, DUPLICATE) && !has_lease(&network, FIRST));
    }
}
