//! The document service on a simulated machine. It starts whenever the machine is up, and restarts after
//! exiting.

use std::rc::Rc;
use std::time::Duration;

use doc_service::config::{AuthSettings, ServerSettings};
use doc_service::runtime::log::LogFormat;
use doc_service::start;
use rustidocs_runtime::client::{Address, ClientConfig};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::sleep;
use turmoil::net::TcpStream;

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
        retention: Default::default(),
        backups: None,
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

/// Sends an HTTP request, whose body is JSON or empty, to the service on a host. Returns the status and body.
pub(crate) async fn request(host: &str, method: &str, path: &str, json: &str) -> Option<(u16, String)> {
    let mut stream = TcpStream::connect((host, SERVICE_PORT)).await.ok()?;
    let head = format!("{method} {path} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n");
    let body = format!("Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{json}", json.len());
    stream.write_all((head + &body).as_bytes()).await.ok()?;

    let mut response = String::new();
    stream.read_to_string(&mut response).await.ok()?;
    let (head, body) = response.split_once("\r\n\r\n")?;
    Some((head.split(' ').nth(1)?.parse().ok()?, body.to_owned()))
}

/// The cluster client configuration for the nodes.
pub(crate) fn cluster(world: &World) -> ClientConfig {
    ClientConfig::new(world.machines.iter().map(|machine| Address::new(&machine.name, PORT)).collect())
}
