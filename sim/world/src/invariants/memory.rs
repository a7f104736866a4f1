//! After all repairs and replies, no process leaks data. Queues are empty, and maps only have entries for
//! things that still exist.
//!
//! A run is too short to hit a multi-megabyte limit, but data leaked on every run would hit it within a day.

use std::rc::Rc;
use std::time::Duration;

use rustidocs_runtime::sim::SimHost;
use shared::limits::TRANSFERS_SHOWN_MAX;
use tokio::time::{sleep, timeout};

use crate::world::{DESKS, NODES, World};

/// Timeout for all processes to become idle. A service waits 30 s for an edit lost on its channel.
const TIMEOUT: Duration = Duration::from_secs(40);
const LOOK: Duration = Duration::from_millis(100);

/// Maximum entries that an idle process may hold. Unlisted counts are per node and may have one entry for
/// each.
const AT_REST: [(&str, usize); 20] = [
    // Without TCP keepalive, a node never notices a client that lost power or disconnected during a
    // partition. Each of the roughly 40 clients may therefore have a second connection.
    ("clients", 80),
    ("blocked clients", 0),
    ("bytes to a subscriber", 0),
    ("links", 4 * NODES),
    // A ping that was just sent.
    ("bytes to a node", 64 * 1024),
    ("bytes not written", 64 * 1024),
    ("slot migrations", TRANSFERS_SHOWN_MAX),
    ("transfers that are driven", 0),
    ("transfers that are refused", TRANSFERS_SHOWN_MAX),
    ("forgotten nodes", 0),
    ("orphans", 0),
    ("copies that join", 0),
    ("edits not seen", 0),
    ("edits not saved", 0),
    ("clients of a room", DESKS),
    ("bytes to a client", 0),
    ("edits that wait for others", 0),
    ("edits since the last save", 0),
    ("bytes not saved", 0),
    ("edits for the page", 0),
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
            world.report_failure(format!("{TIMEOUT:?} after the last edit {left}"));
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
            left.push(format!("{name} tells nothing of what it holds"));
        }
        left.extend(
            exceeded_limits(host)
                .map(|(what, count, most)| format!("{name} holds {what}: {count}, not {most} at most")),
        );
    }
    left
}

fn exceeded_limits(host: &SimHost) -> impl Iterator<Item = (&'static str, usize, usize)> {
    host.gauges().into_iter().filter_map(|(what, held)| {
        let most = AT_REST.iter().find(|(name, _)| *name == what).map_or(NODES, |(_, most)| *most);
        (held > most).then_some((what, held, most))
    })
}
