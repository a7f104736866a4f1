//! A client that adds users and function libraries, which belong to a shard rather than a slot.

use std::rc::Rc;
use std::time::Duration;

use rustidocs_runtime::rng::Rng;
use shared::resp::value::Value;
use tokio::time::sleep;

use crate::bootstrap::query;
use crate::link::NodeConnection;
use crate::trace;
use crate::world::{PRIMARIES, SimStage, World};

const TIMEOUT: Duration = Duration::from_millis(1_500);
/// Maximum pause between changes, in milliseconds.
const PAUSE_MS_MAX: u64 = 600;

/// Adds users and function libraries on arbitrary nodes until the workload ends. Replicas reject these
/// commands.
pub(crate) async fn run(world: Rc<World>) {
    let mut rng = Rng::from_seed(world.seed.rotate_left(32));
    while world.stage.get() < SimStage::Load {
        sleep(Duration::from_millis(20)).await;
    }
    let mut sent = 0;
    while world.stage.get() == SimStage::Load {
        sent += 1;
        let node = rng.below(world.plan.nodes() as u64) as usize;
        let name = format!("global{sent}");
        let is_saved = add(&world.machines[node].name, &name).await == Some(true);
        trace::record("globals", format_args!("{name} on {} saved: {is_saved}", world.machines[node].name));
        if is_saved {
            world.count("globals saved");
            world.oracle.borrow_mut().globals.push((node % PRIMARIES, name));
        }
        sleep(Duration::from_millis(rng.below(PAUSE_MS_MAX))).await;
    }
}

/// Adds a user and a function with this name. Returns true if both are saved.
async fn add(host: &str, name: &str) -> Option<bool> {
    let library = format!(
        "#!lua name={name}\nredis.register_function{{function_name = '{name}', \
         callback = function() return 'OK' end, flags = {{'no-writes'}}}}"
    );
    let mut link = NodeConnection::open(host, TIMEOUT).await.ok()?;
    for argv in [&["ACL", "SETUSER", name, "on", ">secret"][..], &["FUNCTION", "LOAD", &library]] {
        link.request(argv, TIMEOUT).await.ok()?.into_result().ok()?;
    }
    let counts = link.request(&["WAITAOF", "1", "1", "1000"], TIMEOUT).await.ok()?;
    Some(counts.elements()?.first()?.as_int()? == 1)
}

/// Checks that each saved user can log in, and each saved function runs, on all nodes of its shard.
pub(crate) async fn check(world: &Rc<World>) {
    let saved = world.oracle.borrow().globals.clone();
    for (node, machine) in world.machines.iter().enumerate() {
        for (_, name) in saved.iter().filter(|(shard, _)| *shard == node % PRIMARIES) {
            for argv in [["AUTH", name, "secret"], ["FCALL_RO", name, "0"]] {
                let answer = query(&machine.name, &argv).await;
                if answer.as_ref().and_then(Value::as_str) != Some("OK") {
                    world.report_failure(format!(
                        "{}: {name} was saved, but {argv:?} returned {answer:?}",
                        machine.name
                    ));
                }
            }
        }
    }
}
