//! Measures keystroke latency between desktop apps, and the service's edit throughput.

use std::fs;
use std::net::{SocketAddr, TcpStream};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};

use super::report::{Goal, ReportRow, ReportSection, json_metric};
use super::server::free_port;
use crate::repository::profile_dir;

const NODES: u16 = 3;
const CLIENTS: &str = "50";
const SECONDS: &str = "10";
/// Keystrokes per second per client, matching a fast typist.
const PER_SECOND: &str = "8";
const FLOOD_EDITS: &str = "200000";
const START_DEADLINE: Duration = Duration::from_secs(20);

/// Runs this benchmark and returns its tables.
pub(super) fn measure() -> Result<Vec<ReportSection>, String> {
    let house = Deployment::start()?;
    let typing = house.run_load_generator(&[
        "--clients",
        CLIENTS,
        "--seconds",
        SECONDS,
        "--per-second",
        PER_SECOND,
    ])?;
    let flood = house.run_load_generator(&["--cluster", &house.cluster, "--flood", FLOOD_EDITS])?;
    let rows = vec![
        ReportRow {
            what: format!("end-to-end keystroke latency with {CLIENTS} users in one document: p99"),
            ours: format!("p50 {} ms, p99 {} ms", json_metric(&typing, "p50")?, json_metric(&typing, "p99")?),
            peer: String::new(),
            figure: json_metric(&typing, "p99")?,
            goal: Goal::AtMost(10.0),
        },
        ReportRow {
            what: "edits applied and relayed per second in one document".into(),
            ours: format!("{:.0}", json_metric(&flood, "edits_per_second")?),
            peer: String::new(),
            figure: json_metric(&flood, "edits_per_second")?,
            goal: Goal::AtLeast(20_000.0),
        },
    ];
    Ok(vec![ReportSection {
        title: "Editing latency and throughput".into(),
        peer: "redis-server",
        how: format!(
            "The document service runs on three nodes with persistence enabled.\n\n\
             - **Keystrokes:** {CLIENTS} users each type {PER_SECOND} characters per second for {SECONDS} \
             s. Latency is measured for every keystroke at every client.\n\
             - **Edits:** {FLOOD_EDITS} edits are published to a document's channel. An edit counts once \
             a WebSocket client receives it."
        ),
        rows,
    }])
}

/// Three nodes and a service, with their own data directory.
struct Deployment {
    processes: Vec<Child>,
    folder: std::path::PathBuf,
    service: String,
    cluster: String,
}

impl Deployment {
    fn start() -> Result<Deployment, String> {
        let folder = std::env::temp_dir().join(format!("rustidocs-bench-{}", std::process::id()));
        fs::create_dir_all(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
        let ports = consecutive_free_ports()?;
        let mut house = Deployment {
            processes: Vec::new(),
            cluster: format!("redis://127.0.0.1:{ports}"),
            service: format!("127.0.0.1:{}", free_port()?),
            folder,
        };
        let dir = house.folder.to_string_lossy().into_owned();
        let (first, nodes) = (ports.to_string(), NODES.to_string());
        house.spawn(
            "rustidocs-node",
            &["local", "--nodes", &nodes, "--port", &first, "--dir", &dir, "--appendonly", "yes"],
        )?;
        for port in ports..ports + NODES {
            wait_until_listening(SocketAddr::from(([127, 0, 0, 1], port)))?;
        }
        let (listen, cluster) = (house.service.clone(), house.cluster.clone());
        house.spawn("rustidocs-server", &["--listen", &listen, "--cluster", &cluster])?;
        wait_until_listening(listen.parse().map_err(|error| format!("{listen}: {error}"))?)?;
        Ok(house)
    }

    fn spawn(&mut self, program: &str, arguments: &[&str]) -> Result<(), String> {
        let log = fs::File::create(self.folder.join(format!("{program}.log")))
            .map_err(|error| error.to_string())?;
        let child = Command::new(profile_dir("release").join(program))
            .args(arguments)
            .stdout(log)
            .stderr(Stdio::inherit())
            .spawn()
            .map_err(|error| format!("{program}: {error}"))?;
        self.processes.push(child);
        Ok(())
    }

    /// Runs the load generator and returns its JSON output.
    fn run_load_generator(&self, arguments: &[&str]) -> Result<String, String> {
        let output = Command::new(profile_dir("release").join("examples/load"))
            .args(["--server", &self.service])
            .args(arguments)
            .stderr(Stdio::inherit())
            .output()
            .map_err(|error| format!("load: {error}"))?;
        Ok(String::from_utf8_lossy(&output.stdout).into_owned())
    }
}

impl Drop for Deployment {
    fn drop(&mut self) {
        for child in &mut self.processes {
            let _ = child.kill();
            let _ = child.wait();
        }
        let _ = fs::remove_dir_all(&self.folder);
    }
}

/// Finds a range of consecutive free ports and returns the first port.
fn consecutive_free_ports() -> Result<u16, String> {
    for _ in 0..100 {
        let first = free_port()?;
        // A node's bus port is its port plus 10,000.
        let fits =
            first < 50_000 && (first..first + NODES).all(|port| !is_taken(port) && !is_taken(port + 10_000));
        if fits {
            return Ok(first);
        }
    }
    Err("no consecutive free ports found".into())
}

fn is_taken(port: u16) -> bool {
    std::net::TcpListener::bind(("127.0.0.1", port)).is_err()
}

fn wait_until_listening(address: SocketAddr) -> Result<(), String> {
    let deadline = Instant::now() + START_DEADLINE;
    while TcpStream::connect(address).is_err() {
        if Instant::now() > deadline {
            return Err(format!("nothing is listening on {address}"));
        }
        thread::sleep(Duration::from_millis(50));
    }
    Ok(())
}
