//! `rustidocs-node rebalance --cluster HOST:PORT [--add HOST:PORT]… [--drain NODE]… [--plan]`: spreads the
//! slots of a cluster evenly over its primaries, and moves as few as possible.
//!
//! It is an ordinary client, which uses only public commands. It always begins with the present state of
//! the cluster. So after an interrupted run, the next one continues.
//!
//! # Layout
//!
//! - [`arguments`]: the arguments.
//! - [`survey`]: the nodes of the cluster, and their slots.
//! - [`plan`]: the slots to move.
//! - [`mover`]: moves them, and shows the progress.
//! - [`globals`]: gives a new node the functions and users of the cluster.
//! - [`joining`]: the same for a new node, by itself.

pub mod arguments;
mod globals;
pub mod joining;
mod mover;
pub mod plan;
pub mod survey;

use rustidocs_runtime::time::{self, Duration, Instant};

pub use self::arguments::Arguments;
use self::mover::Mover;
use self::plan::Step;
use self::survey::Survey;

/// Longest time until all nodes know a new node, milliseconds.
const JOIN_MS: u64 = 30_000;
/// Longest time until the asked node knows the new owners of the slots, milliseconds.
const KNOWN_MS: u64 = 10_000;
/// Time between two checks, milliseconds.
const LOOK_MS: u64 = 100;

/// Spreads the slots, or shows the plan.
///
/// # Errors
/// A text for the user. Slots that have already moved stay with their new owner, and the others with the old
/// one.
pub async fn run(arguments: Arguments) -> Result<(), String> {
    let mut survey = Survey::of(&arguments).await?;
    let mut added = Vec::new();
    for new in &arguments.added {
        match arguments.only_plan {
            true => survey.suppose(new).await?,
            false => {
                added.push(survey.meet(new).await?);
                globals::copy(&arguments, new).await?;
            }
        }
    }
    if !added.is_empty() {
        let until = Instant::now() + Duration::from_millis(JOIN_MS);
        while !(survey.knows(&added) && survey.is_known_to_all().await) {
            if Instant::now() >= until {
                return Err("not all nodes have come to know the new ones in time".into());
            }
            time::sleep(Duration::from_millis(LOOK_MS)).await;
            survey = Survey::of(&arguments).await?;
        }
    }
    let moves = plan::plan(&survey.primaries, &survey.drained(&arguments.drained)?)?;
    let slots: usize = moves.iter().map(|step| step.slots.len()).sum();
    if slots == 0 {
        println!("{} primaries, every slot is where it belongs: nothing moves", survey.primaries.len());
        return Ok(());
    }
    println!("{} primaries, {slots} of 16384 slots move:", survey.primaries.len());
    for step in &moves {
        let (from, to) = (survey.address(step.from), survey.address(step.to));
        println!("  {} slots from {from} to {to}", step.slots.len());
    }
    if arguments.only_plan {
        return Ok(());
    }
    Mover::new(&arguments, &survey, slots).run(&moves).await?;
    wait_until_known(&arguments, &moves).await?;
    println!("{slots} slots have moved");
    for id in survey.drained(&arguments.drained)? {
        println!("{} owns no slot any more and can leave: CLUSTER FORGET {id}", survey.address(id));
    }
    Ok(())
}

/// Waits until the asked node knows the new owners of the slots. So the next command of the user shows the
/// same result.
async fn wait_until_known(arguments: &Arguments, moves: &[Step]) -> Result<(), String> {
    let until = Instant::now() + Duration::from_millis(KNOWN_MS);
    loop {
        let survey = Survey::of(arguments).await?;
        let has = |step: &Step| {
            let owner = survey.primaries.iter().find(|primary| primary.id == step.to);
            owner.is_some_and(|owner| step.slots.minus(&owner.slots).is_empty())
        };
        if moves.iter().all(has) {
            return Ok(());
        }
        if Instant::now() >= until {
            return Err("the slots have moved, but the node that was asked does not know it yet".into());
        }
        time::sleep(Duration::from_millis(LOOK_MS)).await;
    }
}
