//! Starts a local cluster, the document service and the desktop app.
//!
//! - [`cluster`]: the nodes. [`samples`]: sample documents.

mod cluster;
mod samples;

use std::net::{SocketAddr, TcpListener};
use std::process::Command;
use std::thread;
use std::time::Duration;

use crate::TaskResult;
use crate::child::Service;
use crate::repository::{profile_dir, root};
use crate::{build, setup, web};

/// Cargo binary names.
const NODE: &str = "rustidocs-node";
const SERVICE: &str = "rustidocs-server";
const WINDOW: &str = "rustidocs";

/// Port of the document service.
const SERVICE_PORT: u16 = 8080;
/// The document opened by default.
const FIRST_DOCUMENT: &str = "notes";

/// Installs dependencies, builds the project, and starts the servers and the desktop app. Returns when the
/// app is closed or a server exits.
pub(crate) fn run(arguments: &[String]) -> TaskResult {
    let document = match arguments {
        [] => FIRST_DOCUMENT,
        [document] if !document.starts_with('-') => document,
        other => return Err(format!("run accepts at most one document name, but got: {}", other.join(" "))),
    };
    check_ports_free()?;
    setup::install_system_packages(setup::Purpose::Run)?;
    web::build()?;
    println!("xtask: building the cluster and the document service; the first build takes a few minutes");
    build::binaries(&[NODE, SERVICE])?;
    println!("xtask: starting the cluster and the document service");
    let mut nodes = cluster::start(&profile_dir("debug").join(NODE), &root().join(".local/cluster"))?;
    let mut documents = start_service()?;
    samples::create_samples(document)
        .map_err(|error| format!("failed to create the sample documents: {error}"))?;
    let server = format!("ws://127.0.0.1:{SERVICE_PORT}");
    let page = format!("http://127.0.0.1:{SERVICE_PORT}/d/{document}");
    let (first, last) = (cluster::PORT, cluster::ports().next_back().unwrap_or(cluster::PORT));
    println!(
        "\n  The document service is listening on {server}, and the cluster on ports {first} to {last}.\n\
         \n  In a browser:        {page}\
         \n  With Yjs:            new WebsocketProvider('{server}/ws', '{document}', doc)\
         \n  With redis-cli:      redis-cli -c -p {first} GET 'doc:{{{document}}}'",
    );
    println!("\n  To try a failover, kill a node while you type:");
    for (node, port) in nodes.iter().zip(cluster::ports()) {
        println!("    kill -9 {:<8} # port {port}", node.pid());
    }
    let mut editor = None;
    if has_display() {
        println!("\nxtask: building the desktop app");
        build::binaries(&[WINDOW])?;
        crate::translations::compile(&profile_dir("debug"))?;
        let window = profile_dir("debug").join(WINDOW);
        let name = std::env::var("USER").unwrap_or_else(|_| "Ana".into());
        editor = Some(Service::start(
            "the desktop app",
            &window,
            &["--server", &server, "--name", &name, document],
        )?);
        println!("\n  A second window:     {} --server {server} --name Ben {document}\n", window.display());
    } else {
        println!("\n  No display found, so the desktop app was not started. Press Ctrl+C to stop.\n");
        open_browser(&page);
    }
    loop {
        // While a node is down, its replica takes over.
        nodes.iter_mut().try_for_each(Service::restart_if_exited)?;
        if let Some(how) = documents.exit_reason() {
            return Err(how);
        }
        if editor.as_mut().is_some_and(|window| window.exit_reason().is_some()) {
            return Ok(());
        }
        thread::sleep(Duration::from_millis(200));
    }
}

/// Opens the web app with the command in `BROWSER`. Remote terminals set this variable so that URLs open on
/// the user's local machine.
fn open_browser(page: &str) {
    let Some(browser) = std::env::var_os("BROWSER").filter(|browser| !browser.is_empty()) else { return };
    if let Err(error) = Command::new(&browser).arg(page).spawn() {
        println!("xtask: {}: {error}", browser.to_string_lossy());
    }
}

/// Checks that the required ports are free before starting the build.
fn check_ports_free() -> TaskResult {
    let taken = |port: &u16| TcpListener::bind(localhost_address(*port)).is_err();
    let ports = cluster::ports().flat_map(|port| [port, port + cluster::BUS_OFFSET]).chain([SERVICE_PORT]);
    match ports.into_iter().find(taken) {
        None => Ok(()),
        Some(port) => Err(format!(
            "port {port} is in use; stop the process using it (possibly another `cargo xtask run`) and \
             try again"
        )),
    }
}

fn start_service() -> Result<Service, String> {
    let (listen, seed) =
        (format!("127.0.0.1:{SERVICE_PORT}"), format!("redis://127.0.0.1:{}", cluster::PORT));
    let objects = crate::repository::root().join(".local/objects");
    let arguments = ["--listen", &listen, "--cluster", &seed, "--objects", &objects.to_string_lossy()];
    let mut service =
        Service::start("the document service", &profile_dir("debug").join(SERVICE), &arguments)?;
    service.wait_until_listening(SERVICE_PORT)?;
    Ok(service)
}

fn localhost_address(port: u16) -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], port))
}

fn has_display() -> bool {
    ["DISPLAY", "WAYLAND_DISPLAY"]
        .iter()
        .any(|name| std::env::var_os(name).is_some_and(|value| !value.is_empty()))
}
