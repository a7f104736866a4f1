//! Runs the checker and prints its results.

use std::num::NonZeroUsize;
use std::time::Instant;

use std::fmt::Debug;
use std::hash::Hash;

use stateright::{Checker, Expectation, HasDiscoveries, Model};

/// Maximum trace length within which a fault must be found.
const STATES_MAX: usize = 30;

/// Checks every state within the bounds. All invariants must hold, and every goal must be reached.
pub(crate) fn assert_holds<M>(name: &str, config: M, goals: &[&str])
where
    M: Model + Send + Sync + 'static,
    M::State: Hash + Send + Sync + Clone + PartialEq + Debug,
    M::Action: Clone + PartialEq + Debug,
{
    let began = Instant::now();
    let checker = config.checker().spawn_dfs().join();
    println!(
        "| {name} | {} | {} | {:.1} s |",
        checker.unique_state_count(),
        checker.max_depth(),
        began.elapsed().as_secs_f32()
    );
    let found = checker.discoveries();
    for property in checker.model().properties() {
        if property.expectation == Expectation::Always
            && let Some(path) = found.get(property.name)
        {
            let actions = path.clone().into_actions();
            assert!(actions.is_empty(), "{name}: broken: {}\n{}", property.name, format_trace(&actions));
        }
    }
    let missed: Vec<_> = goals.iter().filter(|goal| !found.contains_key(**goal)).collect();
    assert!(missed.is_empty(), "{name}: goals never reached: {missed:?}");
}

/// Finds the shortest trace in which a fault violates an invariant.
pub(crate) fn assert_violates<M>(fault: impl Debug, config: M, invariant: &'static str)
where
    M: Model + Clone + Send + Sync + 'static,
    M::State: Hash + Send + Sync + Clone + PartialEq + Debug,
    M::Action: Clone + PartialEq + Debug,
{
    let began = Instant::now();
    let (mut shortest, mut states) = (None, 0);
    let mut depth = STATES_MAX;
    // The checker returns an early trace, not the shortest, so rerun it with a lower limit.
    while let Some(depth_max) = NonZeroUsize::new(depth) {
        let checker = config
            .clone()
            .checker()
            .finish_when(HasDiscoveries::AnyOf([invariant].into()))
            .target_max_depth(depth_max.get())
            .spawn_bfs()
            .join();
        let Some(path) = checker.discovery(invariant) else { break };
        let actions = path.into_actions();
        states = checker.unique_state_count();
        depth = actions.len() + 1;
        shortest = Some(actions);
    }
    let shortest = shortest.unwrap_or_default();
    println!(
        "| {fault:?} | {invariant} | {} | {states} | {:.1} s |",
        shortest.len(),
        began.elapsed().as_secs_f32()
    );
    println!("{}", format_trace(&shortest));
    assert!(!shortest.is_empty(), "{fault:?} was not detected");
}

fn format_trace(actions: &[impl Debug]) -> String {
    actions.iter().enumerate().map(|(at, action)| format!("    {:2}. {action:?}\n", at + 1)).collect()
}
