//! `rustidocs-node rebalance --cluster HOST:PORT [--add HOST:PORT]… [--drain NODE]… [--plan]`: distributes
//! slots evenly across a cluster's primaries, moving as few as possible.
//!
//! The tool is a regular client that uses only public commands. It always starts from the cluster's current
//! state, so if it is interrupted, running it again continues where it left off.
//!
//! # Layout
//!
//! - [`arguments`]: argument parsing.
//! - [`overview`]: the cluster's nodes and their slots.
//! - [`plan`]: the slots to move.
//! - [`mover`]: moves the slots and shows progress.
//! - [`globals`]: copies the cluster's functions and users to a new node.
//! - [`auto_join`]: automatically adds a new node to the cluster and rebalances the slots.

pub mod arguments;
pub mod auto_join;
mod globals;
mod mover;
pub mod overview;
pub mod plan;

use rustidocs_runtime::time::{self, Duration, Instant};

pub use self::arguments::RebalanceArgs;
use self::mover::SlotMover;
use self::overview::ClusterOverview;
use self::plan::SlotMove;

/// Timeout for all nodes to discover a new node, in milliseconds.
const JOIN_MS: u64 = 30_000;
/// How long to wait for the seed node to report the new slot owners, in milliseconds.
const KNOWN_MS: u64 = 10_000;
/// Polling interval, in milliseconds.
const LOOK_MS: u64 = 100;

/// Rebalances the slots, or prints the plan.
///
/// # Errors
/// Returns a user-facing message on failure. Slots that have already moved stay with their new owner, and the
/// rest stay with their original owner.
pub async fn run(arguments: RebalanceArgs) -> Result<(), String> {
    let mut survey = ClusterOverview::fetch(&arguments).await?;
    let mut added = Vec::new();
    for new in &arguments.added {
        match arguments.only_plan {
            true => survey.simulate_join(new).await?,
            false => {
                added.push(survey.meet(new).await?);
                globals::copy(&arguments, new).await?;
            }
        }
    }
    if !added.is_empty() {
        let until = Instant::now() + Duration::from_millis(JOIN_MS);
        while !(survey.contains_all(&added) && survey.has_converged().await) {
            if Instant::now() >= until {
                return Err("timed out waiting for the cluster to discover the new nodes".into());
            }
            time::sleep(Duration::from_millis(LOOK_MS)).await;
            survey = ClusterOverview::fetch(&arguments).await?;
        }
    }
    let moves = plan::plan(&survey.primaries, &survey.resolve_nodes_to_drain(&arguments.drained)?)?;
    let slots: usize = moves.iter().map(|step| step.slots.len()).sum();
    if slots == 0 {
        println!("{} primaries, already balanced: nothing to move", survey.primaries.len());
        return Ok(());
    }
    println!("{} primaries, {slots} of 16384 slots to move:", survey.primaries.len());
    for step in &moves {
        let (from, to) = (survey.address(step.from), survey.address(step.to));
        println!("  {} slots from {from} to {to}", step.slots.len());
    }
    if arguments.only_plan {
        return Ok(());
    }
    SlotMover::new(&arguments, &survey, slots).run(&moves).await?;
    wait_for_new_owners(&arguments, &moves).await?;
    println!("{slots} slots have moved");
    for id in survey.resolve_nodes_to_drain(&arguments.drained)? {
        println!("{} no longer owns any slots and can be removed: CLUSTER FORGET {id}", survey.address(id));
    }
    Ok(())
}

/// Waits until the seed node reports the new slot owners, so that the user's next command shows the same
/// result.
async fn wait_for_new_owners(arguments: &RebalanceArgs, moves: &[SlotMove]) -> Result<(), String> {
    let until = Instant::now() + Duration::from_millis(KNOWN_MS);
    loop {
        let survey = ClusterOverview::fetch(arguments).await?;
        let has = |step: &SlotMove| {
            let owner = survey.primaries.iter().find(|primary| primary.id == step.to);
            owner.is_some_and(|owner| step.slots.difference(&owner.slots).is_empty())
        };
        if moves.iter().all(has) {
            return Ok(());
        }
        if Instant::now() >= until {
            return Err("the slots have moved, but the queried node has not seen the change yet".into());
        }
        time::sleep(Duration::from_millis(LOOK_MS)).await;
    }
}
