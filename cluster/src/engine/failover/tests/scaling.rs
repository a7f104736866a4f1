//! The cost of gossip and failover as a cluster grows. With `--nocapture`, these tests print the table rows
//! for `docs/internals/scaling.md`. The 50- and 100-node clusters are only tested in deep runs.

use rustidocs_runtime::testing::cases;

use super::shards::Shards;
use crate::engine::tests::traffic::Traffic;

const SEED: u64 = 1;
/// The primary to kill. Node 0 is not representative, because it sent MEET to every other node.
const VICTIM: usize = 1;
/// How long to keep counting messages after the new primary has been announced to all nodes, in milliseconds.
const AFTERMATH_MS: u64 = 1_000;

#[test]
fn gossip_and_failover_scale_with_3s_node_timeout() {
    measure_all(3_000);
}

#[test]
fn gossip_and_failover_scale_with_15s_node_timeout() {
    measure_all(15_000);
}

fn measure_all(timeout_ms: u64) {
    println!("seed {SEED}; messages, kB and saves are averages for one node");
    println!("| nodes | timeout | forming | saves | messages/s | kB/s | failover | busiest second | saves |");
    for &nodes in cases(&[10][..], &[10, 50, 100]) {
        let run = Measurement::measure(nodes, timeout_ms);
        run.print();
        run.check();
    }
}

/// Measurements for a cluster with one replica per primary.
struct Measurement {
    nodes: u64,
    timeout_ms: u64,
    /// Time from the first MEET until all nodes have discovered each other and all replicas are in sync.
    forming_ms: u64,
    forming: Traffic,
    /// Idle traffic over one node timeout.
    rest: Traffic,
    /// Time from killing the primary until its replica is serving under a lease and all nodes list that
    /// replica as the slot owner.
    failover_ms: u64,
    failover: Traffic,
}

impl Measurement {
    fn measure(nodes: usize, timeout_ms: u64) -> Measurement {
        let mut shards = Shards::unconnected(nodes / 2, 1, SEED);
        for node in 0..nodes {
            shards.network.configure(node, |settings| settings.node_timeout_ms = timeout_ms);
        }
        let (forming_ms, forming) = measure_phase(&mut shards, |shards| {
            shards.form_cluster(SEED);
            let agreed = shards.run_until(10 * timeout_ms, |shards| shards.network.all_agree());
            assert!(agreed, "seed {SEED}: {nodes} nodes do not agree");
        });
        shards.network.run(timeout_ms / 2);
        let (_, rest) = measure_phase(&mut shards, |shards| shards.network.run(timeout_ms));
        let (ms, failover) = measure_phase(&mut shards, |shards| {
            fail_over(shards, timeout_ms);
            shards.run(AFTERMATH_MS);
        });
        let failover_ms = ms - AFTERMATH_MS;
        Measurement { nodes: nodes as u64, timeout_ms, forming_ms, forming, rest, failover_ms, failover }
    }

    fn print(&self) {
        let seconds = |ms: u64| ms as f64 / 1_000.0;
        let each = |count: u64| count as f64 / self.nodes as f64;
        println!(
            "| {} | {} s | {:.1} s | {:.0} | {:.1} | {:.1} | {:.2} s | {:.0} | {:.1} |",
            self.nodes,
            seconds(self.timeout_ms),
            seconds(self.forming_ms),
            each(self.forming.saves),
            each(self.rest.messages) / seconds(self.timeout_ms),
            each(self.rest.bytes) / seconds(self.timeout_ms) / 1_000.0,
            seconds(self.failover_ms),
            each(self.failover.busiest_second()),
            each(self.failover.saves),
        );
    }

    fn check(&self) {
        let Measurement { nodes, timeout_ms, rest, failover, .. } = self;
        let (pairs, run) = (nodes * nodes, format!("seed {SEED}, {nodes} nodes"));
        assert!(self.forming_ms <= 2 * timeout_ms, "{run}: forming is slow");
        assert!(self.forming.saves <= 3 * pairs, "{run}: too many saves while forming");
        // Per node timeout, primaries ping each other four times, and all other pairs twice. Each node also
        // sends one random ping per second. Every ping receives a pong.
        assert!(rest.messages <= 5 * pairs + 2 * nodes * timeout_ms / 1_000, "{run}: too much gossip");
        assert!(rest.messages >= 2 * pairs, "{run}: too little gossip to be true");
        assert!(rest.bytes <= rest.messages * (2_400 + 5 * nodes), "{run}: packets are too long");
        assert_eq!(rest.saves, 0, "{run}: saves at rest");
        assert!(self.failover_ms <= timeout_ms + timeout_ms / 10 + 500, "{run}: the failover is slow");
        assert!(failover.busiest_second() <= 5 * pairs, "{run}: the burst is too large");
        assert!(failover.saves <= 8 * nodes, "{run}: too many saves in a failover");
    }
}

/// Runs one phase. Returns its duration in milliseconds, and its traffic.
fn measure_phase(shards: &mut Shards, phase: impl FnOnce(&mut Shards)) -> (u64, Traffic) {
    let start = shards.network.now;
    shards.network.traffic = Some(Traffic::default());
    phase(shards);
    (shards.network.now - start, shards.network.traffic.take().unwrap())
}

/// Kills a primary, then runs until its replica has taken over and all nodes have registered the change.
fn fail_over(shards: &mut Shards, timeout_ms: u64) {
    let successor = VICTIM + shards.count;
    shards.network.silent[VICTIM] = true;
    shards.network.cut_links(VICTIM);
    let is_over = |shards: &Shards| {
        let (network, engine) = (&shards.network, &shards.network.engines[successor]);
        let leased = engine.lease_expiry().is_some_and(|until| until > shards.now());
        engine.may_serve() && leased && network.all_up() && network.all_agree()
    };
    assert!(shards.run_until(5 * timeout_ms, is_over), "seed {SEED}: {}", shards.dump_state());
}
