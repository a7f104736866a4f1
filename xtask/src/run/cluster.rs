//! Starts six nodes and forms a cluster of three primaries with one replica each.
//!
//! Every step checks the current state first, so a stopped cluster restarts with its data and an interrupted
//! startup can resume.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::Path;
use std::thread;
use std::time::Duration;

use super::localhost_address;
use crate::TaskResult;
use crate::child::{Service, wait_until};
use crate::repository::ensure_dir;

/// Port of the first node. The remaining nodes use consecutive ports.
pub(super) const PORT: u16 = 7000;
/// Offset from a node's port to its cluster bus port.
pub(super) const BUS_OFFSET: u16 = 10_000;
const PRIMARIES: u16 = 3;
const NODES: u16 = 6;
const SLOTS: u16 = 16_384;

/// Timeout for a node's reply.
const ANSWER_DEADLINE: Duration = Duration::from_secs(5);
const LOOK_EVERY: Duration = Duration::from_millis(50);

/// Ports of all nodes, primaries first.
pub(super) fn ports() -> impl DoubleEndedIterator<Item = u16> + Clone {
    PORT..PORT + NODES
}

/// Starts the nodes and forms the cluster. Each node uses a subdirectory of `data`.
pub(super) fn start(program: &Path, data: &Path) -> Result<Vec<Service>, String> {
    let mut nodes = Vec::new();
    for port in ports() {
        let dir = data.join(port.to_string());
        ensure_dir(&dir)?;
        let (dir, log, port) = (dir.to_string_lossy(), dir.join("log"), port.to_string());
        let log = log.to_string_lossy();
        let arguments = ["--port", &port, "--dir", &dir, "--logfile", &log];
        let fixed = ["--cluster-enabled", "yes", "--appendonly", "yes", "--cluster-node-timeout", "2000"];
        nodes.push(Service::start("a cluster node", program, &[&arguments[..], &fixed].concat())?);
    }
    for (node, port) in nodes.iter_mut().zip(ports()) {
        node.wait_until_listening(port).map_err(|why| {
            format!("{why}; see {} for details", data.join(format!("{port}/log")).display())
        })?;
    }
    form_cluster()?;
    Ok(nodes)
}

fn form_cluster() -> TaskResult {
    if info_field(PORT, "CLUSTER INFO", "cluster_slots_assigned")? == "0" {
        for number in 0..PRIMARIES {
            let (first, last) = (SLOTS / PRIMARIES * number, SLOTS / PRIMARIES * (number + 1) - 1);
            let last = if number + 1 == PRIMARIES { SLOTS - 1 } else { last };
            request(PORT + number, &format!("CLUSTER ADDSLOTSRANGE {first} {last}"))?;
        }
    }
    let all = NODES.to_string();
    wait_until("the nodes have discovered each other", || {
        for port in ports().skip(1) {
            if info_field(port, "CLUSTER INFO", "cluster_known_nodes")? != all {
                request(PORT, &format!("CLUSTER MEET 127.0.0.1 {port}"))?;
                thread::sleep(LOOK_EVERY);
            }
        }
        all_nodes(|port| Ok(info_field(port, "CLUSTER INFO", "cluster_known_nodes")? == all))
    })?;
    for number in PRIMARIES..NODES {
        let id = request(PORT + number - PRIMARIES, "CLUSTER MYID")?;
        // A former replica that owns slots was promoted in a failover, so leave it as a primary.
        let owns_slots = request(PORT + number, "CLUSTER NODES")?
            .lines()
            .any(|line| line.contains("myself") && line.split(' ').count() > 8);
        if !owns_slots {
            wait_until("the replica is attached to its primary", || {
                let is_replica = info_field(PORT + number, "INFO replication", "role")? == "slave";
                Ok(is_replica || request(PORT + number, &format!("CLUSTER REPLICATE {id}")).is_ok())
            })?;
        }
    }
    wait_until("all slots are served and all replicas are connected", || {
        all_nodes(|port| {
            let up = info_field(port, "CLUSTER INFO", "cluster_state")? == "ok";
            let follows = info_field(port, "INFO replication", "role")? == "master"
                || info_field(port, "INFO replication", "master_link_status")? == "up";
            Ok(up && follows)
        })
    })
}

fn all_nodes(is_so: impl Fn(u16) -> Result<bool, String>) -> Result<bool, String> {
    ports().try_fold(true, |all, port| Ok(all && is_so(port)?))
}

/// The value of the line `name:value` in a reply.
fn info_field(port: u16, question: &str, name: &str) -> Result<String, String> {
    let text = request(port, question)?;
    let value = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(':'));
    value.map(str::to_owned).ok_or_else(|| format!("the node on port {port} did not report its {name}"))
}

/// Sends an inline command and reads the reply, which must be a simple string or a bulk string.
fn request(port: u16, line: &str) -> Result<String, String> {
    let failed = |error: std::io::Error| format!("the node on port {port}: {error}");
    let mut stream = TcpStream::connect(localhost_address(port)).map_err(failed)?;
    stream.set_read_timeout(Some(ANSWER_DEADLINE)).map_err(failed)?;
    stream.write_all(format!("{line}\r\n").as_bytes()).map_err(failed)?;
    let mut reader = BufReader::new(stream);
    let mut head = String::new();
    reader.read_line(&mut head).map_err(failed)?;
    let head = head.trim_end();
    match (head.chars().next(), head.get(1..)) {
        (Some('+'), Some(text)) => Ok(text.to_owned()),
        (Some('$'), Some(length)) => {
            let length = length.parse().map_err(|_| format!("the node on port {port} returned {head}"))?;
            let mut text = String::new();
            reader.take(length).read_to_string(&mut text).map_err(failed)?;
            Ok(text)
        }
        _ => Err(format!("the node on port {port} replied to {line} with {head}")),
    }
}
