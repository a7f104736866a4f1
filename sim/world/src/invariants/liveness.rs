//! While a majority is healthy and connected, saving never stops for longer than [`DEADLINE`]. This applies
//! to every desktop app, and to a client in each shard that writes with QUORUM consistency.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use shared::limits::SLOTS;
use shared::slot::Slot;
use tokio::task::spawn_local;
use tokio::time::sleep;

use crate::plan::LOAD_MS;
use crate::router::{RequestOutcome, Router};
use crate::trace;
use crate::world::{PRIMARIES, World};

/// Maximum time without a saved write.
const DEADLINE: Duration = Duration::from_secs(10);
/// Interval between checks, and between the writes to each shard.
const INTERVAL: Duration = Duration::from_millis(200);

/// Watches all writers from the start of the workload until each has saved after the last fault.
pub(crate) async fn watch(world: Rc<World>) {
    let majority_from = trace::now() + world.plan.majority_from;
    let end = majority_from.max(trace::now() + Duration::from_millis(LOAD_MS));
    let shards: Vec<Rc<Cell<Duration>>> = (0..PRIMARIES).map(|_| Rc::default()).collect();
    for (shard, saved_at) in shards.iter().enumerate() {
        spawn_local(write_to_shard(Rc::clone(&world), shard, Rc::clone(saved_at), end));
    }
    let mut longest = Duration::ZERO;
    loop {
        sleep(INTERVAL).await;
        let now = trace::now();
        for desk in world.desks.iter().filter(|desk| desk.settled.get()) {
            desk.saved_at.set(now);
        }
        let desks = world.desks.iter().map(|desk| (desk.saved_at.get(), desk.computer.name.clone()));
        let shards = shards.iter().enumerate().map(|(shard, at)| (at.get(), format!("shard {shard}")));
        let Some((saved_at, writer)) = desks.chain(shards).min().filter(|(at, _)| *at < end) else { break };
        longest = longest.max(now.saturating_sub(saved_at.max(majority_from)));
        if longest > DEADLINE {
            return world.report_failure(format!(
                "{writer} has not saved anything for {DEADLINE:?}, although a majority is healthy"
            ));
        }
    }
    world.count_by("longest stall in ms", longest.as_millis() as u64);
}

/// Writes to a key in one of the initial shards until a write is saved after `end`.
async fn write_to_shard(world: Rc<World>, shard: usize, saved_at: Rc<Cell<Duration>>, end: Duration) {
    let keys = (0..).map(|number| format!("probe-{number}")).map(|key| (Slot::for_key(key.as_bytes()), key));
    let mut keys = keys.filter(|(slot, _)| usize::from(slot.number()) * PRIMARIES / SLOTS == shard);
    let Some((slot, key)) = keys.next() else { return };
    let hosts = world.machines.iter().map(|machine| machine.name.clone()).collect();
    let mut router = Router::new(hosts, vec!["CLIENT", "CONSISTENCY", "QUORUM"]);
    while saved_at.get() < end {
        match router.request(slot, &["SET", &key, "1"]).await {
            RequestOutcome::Answered(..) => saved_at.set(trace::now()),
            RequestOutcome::Refused | RequestOutcome::Unknown => {}
        }
        sleep(INTERVAL).await;
    }
}
