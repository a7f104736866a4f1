//! The document service on a simulated machine. It starts whenever the machine is up, and restarts after
//! exiting.

use std::rc::Rc;
use std::time::Duration;

use doc_service::config::{AuthSettings, ServerSettings};
use doc_service::runtime::log::LogFormat;
use doc_service::start;
use rustidocs_runtime::client::{Address, ClientConfig};
use tokio::time::sleep;

use crate::trace;
use crate::world::{PORT, World};

/// Service port.
pub(crate) const SERVICE_PORT: u16 = 8_080;
/// Delay before an exited service restarts.
const AGAIN: Duration = Duration::from_millis(500);
/// Delay from a document change to its snapshot. Kept short because runs are short.
const SAVE_EVERY: Duration = Duration::from_millis(700);
/// Time before a service closes a document with no clients or changes.
const IDLE_AFTER: Duration = Duration::from_secs(60);

/// Boots and runs a simulated machine that hosts the document service.
pub(crate) async fn run(world: Rc<World>, number: usize) {
    let computer = &world.services[number];
    computer.host.mark_booted();
    let serving = async {
        computer.wait_until_up().await;
        loop {
            trace::record(&computer.name, format_args!("starts"));
            let ended = Box::pin(start::run_until(settings(&world), std::future::pending())).await;
            trace::record(&computer.name, format_args!("ended: {ended:?}"));
            sleep(AGAIN).await;
        }
    };
    computer.host.run(serving).await;
}

fn settings(world: &World) -> ServerSettings {
    ServerSettings {
        objects: None,
        tls: None,
        listen: ([0, 0, 0, 0], SERVICE_PORT).into(),
        data: None,
        index: None,
        machine: Default::default(),
        cluster: cluster(world),
        save_every: SAVE_EVERY,
        idle_after: IDLE_AFTER,
        memory: 1 << 30,
        log: String::new(),
        log_format: LogFormat::Text,
        // All clients on the simulated network have full access.
        auth: AuthSettings::default(),
    }
}

/// The cluster client configuration for the nodes.
pub(crate) fn cluster(world: &World) -> ClientConfig {
    ClientConfig::new(world.machines.iter().map(|machine| Address::new(&machine.name, PORT)).collect())
}
