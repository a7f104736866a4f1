//! The document service on a simulated machine. It starts whenever its machine is up, and again when it has
//! ended.

use std::rc::Rc;
use std::time::Duration;

use doc_service::config::{AuthSettings, Settings};
use doc_service::start;
use rustidocs_runtime::client::{Address, ClientConfig};
use tokio::time::sleep;

use crate::trace;
use crate::world::{PORT, World};

/// Port of the services.
pub(crate) const SERVICE_PORT: u16 = 8_080;
/// Time until a service that has ended starts again.
const AGAIN: Duration = Duration::from_millis(500);
/// Time between a change of a document and its snapshot. It is short, because a run is short.
const SAVE_EVERY: Duration = Duration::from_millis(700);
/// Time after which a service closes a document without clients and changes.
const IDLE_AFTER: Duration = Duration::from_secs(60);

/// Runs everything on the machine of a service after it is switched on.
pub(crate) async fn run(world: Rc<World>, number: usize) {
    let computer = &world.services[number];
    computer.host.booted();
    let serving = async {
        computer.wait_until_up().await;
        loop {
            trace::line(&computer.name, format_args!("starts"));
            let ended = start::run_until(settings(&world), std::future::pending()).await;
            trace::line(&computer.name, format_args!("ended: {ended:?}"));
            sleep(AGAIN).await;
        }
    };
    computer.host.run(serving).await;
}

fn settings(world: &World) -> Settings {
    Settings {
        objects: None,
        tls: None,
        listen: ([0, 0, 0, 0], SERVICE_PORT).into(),
        data: None,
        machine: Default::default(),
        cluster: cluster(world),
        save_every: SAVE_EVERY,
        idle_after: IDLE_AFTER,
        memory: 1 << 30,
        log: String::new(),
        // Everybody on the simulated network may do everything.
        auth: AuthSettings::default(),
    }
}

/// The configuration of a cluster client for the nodes.
pub(crate) fn cluster(world: &World) -> ClientConfig {
    ClientConfig::new(world.machines.iter().map(|machine| Address::new(&machine.name, PORT)).collect())
}
