//! Checks that no process leaks memory once all faults are repaired and all requests are answered. Queues
//! must be empty, and maps must not contain stale entries.
//!
//! A simulation is too short to reach a multi-megabyte limit, but a leak that appears in every run would
//! reach such a limit within a day.

use std::rc::Rc;
use std::time::Duration;

use rustidocs_runtime::sim::SimHost;
use shared::limits::TRANSFERS_SHOWN_MAX;
use tokio::time::{sleep, timeout};

use crate::world::{DESKS, NODES_MAX, World};

/// Timeout for all processes to become idle. It allows for the 30 s that a service waits when an edit is lost
/// on the document channel.
const TIMEOUT: Duration = Duration::from_secs(40);
const LOOK: Duration = Duration::from_millis(100);

/// Maximum number of entries that an idle process may hold, by counter name. Counters that are not listed may
/// have one entry per node.
const AT_REST: [(&str, usize); 20] = [
    // Without TCP keepalive, a node never notices a client that lost power or disconnected during a
    // partition. Each of the roughly 40 clients may therefore have a second connection.
    ("clients", 80),
    ("blocked clients", 0),
    ("bytes queued for a subscriber", 0),
    ("links", 4 * NODES_MAX),
    // Allow for a ping that was just sent.
    ("bytes queued for a node", 64 * 1024),
    ("unwritten bytes", 64 * 1024),
    ("slot migrations", TRANSFERS_SHOWN_MAX),
    ("active transfers", 0),
    ("rejected transfers", TRANSFERS_SHOWN_MAX),
    ("forgotten nodes", 0),
    ("orphans", 0),
    ("joining copies", 0),
    ("unseen edits", 0),
    ("unsaved edits", 0),
    ("clients per room", DESKS),
    ("bytes queued for a client", 0),
    ("edits with missing dependencies", 0),
    ("edits since the last save", 0),
    ("unsaved bytes", 0),
    ("remote edits queued for the UI", 0),
];

/// Waits until all processes are idle.
pub(crate) async fn check(world: &Rc<World>) {
    let at_rest = async {
        while !describe_leaks(world).is_empty() {
            sleep(LOOK).await;
        }
    };
    if timeout(TIMEOUT, at_rest).await.is_err() {
        for left in describe_leaks(world) {
            world.report_failure(format!("{TIMEOUT:?} after the last edit, {left}"));
        }
    }
    world.count("at rest");
}

/// Describes the counts that exceed their limits.
fn describe_leaks(world: &World) -> Vec<String> {
    let mut left = Vec::new();
    let nodes = world.machines.iter().map(|machine| (&machine.name, &machine.host));
    let others = world.services.iter().chain(world.desks.iter().map(|desk| &desk.computer));
    for (name, host) in nodes.chain(others.map(|computer| (&computer.name, &computer.host))) {
        if host.gauges().is_empty() {
            left.push(format!("{name} reports no resource usage"));
        }
        left.extend(exceeded_limits(host).map(|(what, count, most)| {
            format!("{name} exceeds the limit for {what}: {count} (maximum {most})")
        }));
    }
    left
}

fn exceeded_limits(host: &SimHost) -> impl Iterator<Item = (&'static str, usize, usize)> {
    host.gauges().into_iter().filter_map(|(what, held)| {
        let most = AT_REST.iter().find(|(name, _)| *name == what).map_or(NODES_MAX, |(_, most)| *most);
        (held > most).then_some((what, held, most))
    })
}
