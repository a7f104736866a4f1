//! Tests a network partition that separates two services, each with its own simulated users. Users on both
//! sides keep typing.

use std::sync::Arc;
use std::thread;

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::machines::{MultiHostCluster, run_isolated};
use rustidocs_runtime::testing::{test_seed, wait};

use super::check_clients;
use super::oracle::{DOCUMENTS, Oracle};
use super::typist::ServiceTypist;

const NODE_TIMEOUT_MS: u64 = 3_000;
/// The isolated machine. It runs a service, a primary, and another primary's replica.
const ALONE: u8 = 0;
/// One of the remaining machines.
const OTHER: u8 = 1;
/// Number of words that must be saved before the next step.
const SAVED: usize = 50;

#[test]
fn edits_merge_after_partition_heals() {
    run_isolated(|| {
        let spread = MultiHostCluster::new(NODE_TIMEOUT_MS);
        let seed = test_seed();
        println!("seed {seed}");
        let mut rng = Rng::from_seed(seed);
        let services = [ALONE, OTHER].map(|machine| spread.start_service(machine));
        let token = spread.token();
        let oracle = Arc::new(Oracle::new(services.len() * DOCUMENTS));
        // Each side has one typist per document. Those on the isolated side come first.
        let typists: Vec<_> = (0..services.len() * DOCUMENTS)
            .map(|number| {
                let document = number % DOCUMENTS;
                let services = vec![format!("{}#{token}", services[number / DOCUMENTS].test_address)];
                let (rng, oracle) = (Rng::from_seed(rng.next_u64()), Arc::clone(&oracle));
                let typist = ServiceTypist { number, document, services, rng, oracle };
                (document, thread::spawn(move || typist.run()))
            })
            .collect();
        let saved_by = |side: usize| -> usize {
            let by = |document: usize| {
                let name = format!("<{}.", side * DOCUMENTS + document);
                oracle.words(document).saved.iter().filter(|word| word.starts_with(&name)).count()
            };
            (0..DOCUMENTS).map(by).sum()
        };
        let more_is_saved = |side: usize| {
            let before = saved_by(side);
            wait::until("more words are saved", || saved_by(side) >= before + SAVED);
        };
        more_is_saved(0);
        more_is_saved(1);

        spread.machines.disconnect(ALONE);
        wait::until("the majority elects a new primary", || {
            spread.nodes[3].replication_field("role:") == "master"
        });
        let alone = saved_by(0);
        more_is_saved(1);
        assert_eq!(saved_by(0), alone, "an isolated machine should not report edits as saved");

        spread.machines.reconnect(ALONE);
        more_is_saved(0);
        more_is_saved(1);
        oracle.stop();
        let texts: Vec<(usize, String)> = typists
            .into_iter()
            .map(|(document, typist)| (document, typist.join().expect("a typist thread panicked")))
            .collect();
        check_clients(&texts, &oracle);
    });
}
