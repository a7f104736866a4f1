//! After all repairs and replies, no process keeps data that nobody needs. Queues are empty, and maps have
//! only entries for things that still exist.
//!
//! A run is too short to fill a bound of megabytes. But data that stays after each run would fill it within a
//! day.

use std::rc::Rc;
use std::time::Duration;

use rustidocs_runtime::sim::Host;
use shared::limits::TRANSFERS_SHOWN_MAX;
use tokio::time::{sleep, timeout};

use crate::world::{DESKS, NODES, World};

/// Longest time until all processes are at rest. A service waits 30 s for an edit that its channel has lost.
const TIMEOUT: Duration = Duration::from_secs(40);
const LOOK: Duration = Duration::from_millis(100);

/// Most entries that a process may keep at rest. Amounts that are not in this table belong to nodes. There
/// may be one for each node.
const AT_REST: [(&str, usize); 20] = [
    // A node never learns that a client is gone if its power failed, or if it hung up during a partition:
    // there is no TCP keepalive here. So each of the about 40 clients may have a second connection.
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

/// Waits until all processes are at rest.
pub(crate) async fn check(world: &Rc<World>) {
    let at_rest = async {
        while !left_behind(world).is_empty() {
            sleep(LOOK).await;
        }
    };
    if timeout(TIMEOUT, at_rest).await.is_err() {
        for left in left_behind(world) {
            world.fault(format!("{TIMEOUT:?} after the last edit {left}"));
        }
    }
    world.count("at rest");
}

/// Amounts that are too high, in words.
fn left_behind(world: &World) -> Vec<String> {
    let mut left = Vec::new();
    let nodes = world.machines.iter().map(|machine| (&machine.name, &machine.host));
    let others = world.services.iter().chain(world.desks.iter().map(|desk| &desk.computer));
    for (name, host) in nodes.chain(others.map(|computer| (&computer.name, &computer.host))) {
        if host.held().is_empty() {
            left.push(format!("{name} tells nothing of what it holds"));
        }
        left.extend(
            too_much(host)
                .map(|(what, count, most)| format!("{name} holds {what}: {count}, not {most} at most")),
        );
    }
    left
}

fn too_much(host: &Host) -> impl Iterator<Item = (&'static str, usize, usize)> {
    host.held().into_iter().filter_map(|(what, held)| {
        let most = AT_REST.iter().find(|(name, _)| *name == what).map_or(NODES, |(_, most)| *most);
        (held > most).then_some((what, held, most))
    })
}
