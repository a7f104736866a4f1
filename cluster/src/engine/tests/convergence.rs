//! Tests that all nodes converge to the same state after the network recovers from faults.

use super::network::{Network, TIMEOUT_MS};
use proptest::prelude::*;

proptest! {
    #![proptest_config(ProptestConfig { cases: 12, ..ProptestConfig::default() })]

    #[test]
    fn cluster_converges_after_network_faults_and_restarts(
        seed: u64,
        nodes in 2_usize..8,
        loss in 0_u64..40,
        delay_ms_max in 0_u64..200,
        disruption in prop::collection::vec((0_usize..8, 0_u8..3, 0_u64..2_000), 0..10),
    ) {
        let mut network = Network::with_cluster(nodes, seed);
        network.loss = loss;
        network.delay_ms_max = delay_ms_max;
        for (node, kind, ms) in disruption {
            let node = node % nodes;
            match kind {
                0 => network.restart(node),
                1 => network.cut_links(node),
                _ => network.silent[node] = !network.silent[node],
            }
            network.run(ms);
        }
        network.loss = 0;
        network.delay_ms_max = 2;
        network.silent.fill(false);
        let agreed = network.run_until(30 * TIMEOUT_MS, |n| n.all_up() && n.all_agree());
        prop_assert!(agreed, "{:#?}", (0..nodes).map(|n| network.ownership_view(n)).collect::<Vec<_>>());
        for engine in &network.engines {
            prop_assert_eq!(engine.topology().len(), nodes);
            prop_assert_eq!(engine.topology().assigned_count(), 16_384);
        }
    }

    #[test]
    fn nodes_discover_each_other_on_lossy_network(seed: u64, nodes in 2_usize..7, loss in 0_u64..30) {
        let mut network = Network::new(nodes, seed);
        network.distribute_slots();
        network.loss = loss;
        network.delay_ms_max = 50;
        // A lost handshake times out, and an administrator sends MEET again.
        for _ in 0..10 {
            network.meet_all();
            network.run(2 * TIMEOUT_MS);
        }
        network.loss = 0;
        // Each MEET needs three consecutive packets to arrive, so ten attempts may not be enough. Retry once
        // more, as an administrator would if a node were missing.
        network.meet_all();
        prop_assert!(network.run_until(20 * TIMEOUT_MS, |n| n.all_up() && n.all_agree()));
    }
}

#[test]
fn same_seed_produces_same_run() {
    let run = |seed| {
        let mut network = Network::with_cluster(5, seed);
        network.loss = 20;
        network.run(5_000);
        (network.now, (0..5).map(|n| format!("{:?}", network.engines[n])).collect::<Vec<_>>())
    };
    assert_eq!(run(42), run(42));
    assert_ne!(run(42).1, run(43).1);
}
