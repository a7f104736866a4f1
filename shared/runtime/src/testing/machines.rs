//! Emulates several machines on one host as network namespaces on a private bridge, so tests can create real
//! partitions.
//!
//! Each machine also has a direct link to the test process. That link is never disconnected, so the test can
//! still reach partitioned nodes.

use std::net::{Ipv4Addr, SocketAddr, TcpStream};
use std::path::Path;
use std::process::Command;

use rustix::process::{Pid, Signal, kill_process};

use super::{BlockingConnection, Process, TestDir, binary, wait};

/// Port of the first node on each machine. Additional nodes use consecutive ports.
const FIRST_PORT: u16 = 7000;
/// Port of the document service on a machine.
const SERVICE_PORT: u16 = 8080;
/// Name of the network namespace that contains the bridge.
const SWITCH: &str = "switch";

/// Environment variable that is set for the child process of [`run_isolated`].
const ISOLATED: &str = "RUSTIDOCS_TEST_ISOLATED";

/// Runs the current test in a child process with a private network, where `body` can create [`Machines`].
/// This needs no root privileges, and other tests see no network changes.
///
/// List every test that calls this function in `xtask/src/test/requirements.rs`, so that it is reported as
/// skipped on systems that do not allow namespaces.
pub fn run_isolated(body: impl FnOnce()) {
    if std::env::var_os(ISOLATED).is_some() {
        return body();
    }
    let thread = std::thread::current();
    let test =
        thread.name().filter(|name| name.contains("::")).expect("the thread should be named after its test");
    let status = Command::new("sh")
        .args(["-c", include_str!("isolate.sh"), "isolate"])
        .arg(std::env::current_exe().expect("failed to locate the test binary"))
        .args([test, "--exact", "--nocapture"])
        .env(ISOLATED, "1")
        .status()
        .expect("failed to start the shell");
    assert!(status.success(), "the isolated test failed: {status}");
}

/// The network namespaces, links and bridge that make up the emulated machines. The kernel removes them when
/// the [`run_isolated`] test ends.
#[derive(Debug)]
pub struct Machines {
    count: u8,
}

impl Machines {
    /// Creates `count` machines. Call it once, inside [`run_isolated`].
    pub fn new(count: u8) -> Machines {
        assert!(std::env::var_os(ISOLATED).is_some(), "wrap this test in `machines::isolated`");
        let machines = Machines { count };
        machines.build();
        machines
    }

    /// Disconnects a machine from all others, in both directions.
    pub fn disconnect(&self, machine: u8) {
        self.ip(&["-n", SWITCH, "link", "set", &format!("to{machine}"), "down"]);
    }

    /// Reverses [`Machines::disconnect`].
    pub fn reconnect(&self, machine: u8) {
        self.ip(&["-n", SWITCH, "link", "set", &format!("to{machine}"), "up"]);
    }

    /// Disconnects a machine, then kills all its processes. [`Machines::reconnect`] restores its network.
    pub fn power_off(&self, machine: u8) {
        self.disconnect(machine);
        // Kill the newest process first, so that a node cannot react to its service exiting.
        for pid in self.processes(machine).into_iter().rev() {
            let _ended = kill_process(pid, Signal::KILL);
        }
    }

    /// The processes running on a machine, oldest first.
    pub fn processes(&self, machine: u8) -> Vec<Pid> {
        let pids = Command::new("ip").args(["netns", "pids", &self.name(machine)]).output().expect("ip");
        String::from_utf8_lossy(&pids.stdout)
            .lines()
            .filter_map(|pid| Pid::from_raw(pid.parse().ok()?))
            .collect()
    }

    /// Assigns a new IP address to a machine. The address is derived from the given number.
    pub fn set_address(&self, machine: u8, number: u8) {
        let name = self.name(machine);
        self.ip(&["-n", &name, "addr", "flush", "dev", "net"]);
        self.ip(&["-n", &name, "addr", "add", &format!("{}/24", address(number)), "dev", "net"]);
    }

    /// Drops all traffic from one machine to another by sending its frames to a nonexistent NIC.
    pub fn block_traffic(&self, from: u8, to: u8) {
        let nobody = ["lladdr", "02:00:00:00:00:99", "dev", "net", "nud", "permanent"];
        let to = address(to).to_string();
        self.ip(&[&["-n", &self.name(from), "neigh", "replace", &to], &nobody[..]].concat());
    }

    /// Reverses [`Machines::block_traffic`].
    pub fn unblock_traffic(&self, from: u8, to: u8) {
        self.ip(&["-n", &self.name(from), "neigh", "del", &address(to).to_string(), "dev", "net"]);
    }

    /// Drops or allows the packets that one machine sends to a range of TCP ports on another, like a
    /// misconfigured firewall. Connections in the opposite direction are not affected.
    pub fn set_ports_blocked(&self, from: u8, to: u8, ports: &str, is_blocked: bool) {
        let (verb, to) = (if is_blocked { "add" } else { "del" }, address(to).to_string());
        let rule = ["rule", verb, "to", &to, "ipproto", "tcp", "dport", ports, "blackhole"];
        self.ip(&[&["-n", &self.name(from)], &rule[..]].concat());
    }

    /// The address the test uses to reach a machine.
    pub fn test_address(&self, machine: u8) -> Ipv4Addr {
        self.test_link_address(machine, 2)
    }

    /// Returns the `ip` arguments for running a program on a machine. The caller appends the program name and
    /// its arguments.
    pub fn exec_args(&self, machine: u8) -> [String; 3] {
        ["netns".to_owned(), "exec".to_owned(), self.name(machine)]
    }

    /// Address of one side of the link between the test and a machine. The range is reserved for network
    /// benchmarks (RFC 2544), so no real network uses it.
    fn test_link_address(&self, machine: u8, side: u32) -> Ipv4Addr {
        let network = u32::from(Ipv4Addr::new(198, 18, 0, 0));
        Ipv4Addr::from(network + u32::from(machine) * 4 + side)
    }

    /// Starts a workspace binary on a machine and waits until it is listening on the given port. Returns the
    /// address that the test should connect to.
    fn spawn(
        &self,
        machine: u8,
        binary: &str,
        port: u16,
        args: &[&str],
        log: &Path,
    ) -> (SocketAddr, Process) {
        let (name, program) = (self.name(machine), binary::workspace_binary(binary).display().to_string());
        let args = [&["netns", "exec", &name, &program], args].concat();
        let mut process = Process::spawn(&binary::installed_binary("ip"), &args, log);
        let test_address = SocketAddr::from((self.test_address(machine), port));
        process.wait_ready(|| TcpStream::connect(test_address).is_ok());
        (test_address, process)
    }

    fn name(&self, machine: u8) -> String {
        format!("machine{machine}")
    }

    fn build(&self) {
        self.ip(&["netns", "add", SWITCH]);
        self.ip(&["-n", SWITCH, "link", "add", "bridge", "type", "bridge"]);
        self.ip(&["-n", SWITCH, "link", "set", "bridge", "up"]);
        for machine in 0..self.count {
            let (name, to) = (self.name(machine), format!("to{machine}"));
            self.ip(&["netns", "add", &name]);
            self.ip(&["-n", &name, "link", "set", "lo", "up"]);
            self.ip(&[
                "-n", &name, "link", "add", "net", "type", "veth", "peer", "name", &to, "netns", SWITCH,
            ]);
            self.ip(&["-n", SWITCH, "link", "set", &to, "master", "bridge", "up"]);
            self.ip(&["-n", &name, "addr", "add", &format!("{}/24", address(machine)), "dev", "net"]);
            self.ip(&["-n", &name, "link", "set", "net", "up"]);
            let here = format!("test{machine}");
            self.ip(&["link", "add", &here, "type", "veth", "peer", "name", "test", "netns", &name]);
            self.ip(&["addr", "add", &format!("{}/30", self.test_link_address(machine, 1)), "dev", &here]);
            // Disable IPv6 address generation. Otherwise an address would be assigned a second or two later,
            // causing Chromium to abort its requests.
            let _ = Command::new("ip").args(["link", "set", &here, "addrgenmode", "none"]).output();
            self.ip(&["link", "set", &here, "up"]);
            self.ip(&[
                "-n",
                &name,
                "addr",
                "add",
                &format!("{}/30", self.test_link_address(machine, 2)),
                "dev",
                "test",
            ]);
            self.ip(&["-n", &name, "link", "set", "test", "up"]);
        }
    }

    fn ip(&self, arguments: &[&str]) {
        let output =
            Command::new("ip").args(arguments).output().expect("failed to run ip (install iproute2)");
        let error = String::from_utf8_lossy(&output.stderr);
        assert!(output.status.success(), "ip {}: {error}", arguments.join(" "));
    }
}

/// A machine's address as seen by the other machines.
pub fn address(machine: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 99, 0, machine + 1)
}

/// A node or a document service on one of the machines.
#[derive(Debug)]
pub struct RemoteServer {
    /// The address the test connects to. Not affected by partitions.
    pub test_address: SocketAddr,
    /// The address other machines connect to.
    pub address: SocketAddr,
    _process: Process,
}

impl RemoteServer {
    /// Starts a node on a machine and waits until it replies. `number` is its index on that machine.
    fn start_node(
        machines: &Machines,
        machine: u8,
        number: u16,
        folder: &Path,
        timeout_ms: u64,
    ) -> RemoteServer {
        let port = FIRST_PORT + number;
        let dir = folder.join(format!("{machine}-{number}"));
        std::fs::create_dir_all(&dir).expect("failed to create the node directory");
        let (port_text, dir_text, timeout) =
            (port.to_string(), dir.display().to_string(), timeout_ms.to_string());
        let mut args = vec!["--port", &port_text, "--bind", "0.0.0.0", "--protected-mode", "no"];
        args.extend(["--dir", &dir_text, "--appendonly", "yes"]);
        args.extend(["--cluster-enabled", "yes", "--cluster-node-timeout", &timeout]);
        let (test_address, process) = machines.spawn(machine, binary::NODE, port, &args, &dir.join("log"));
        RemoteServer { test_address, address: SocketAddr::from((address(machine), port)), _process: process }
    }

    /// Opens a connection from the test to this server.
    pub fn connect(&self) -> BlockingConnection {
        BlockingConnection::connect_to(self.test_address)
    }

    fn run_command(&self, order: &str) -> String {
        let answer = self.connect().call(&order.split(' ').collect::<Vec<_>>());
        answer.as_str().map_or_else(|| answer.to_string(), str::to_owned)
    }

    /// Returns a field from `INFO replication`. `name` must include the trailing colon.
    pub fn replication_field(&self, name: &str) -> String {
        let info = self.connect().call(&["INFO", "replication"]);
        let mut lines = info.as_str().expect("INFO should return a string").lines();
        lines.find_map(|line| line.strip_prefix(name).map(str::to_owned)).unwrap_or_default()
    }
}

/// A six-node cluster on three machines. Each machine hosts a primary and the replica of the next machine's
/// primary. Nodes 0 to 2 are the primaries, and 3 to 5 their replicas, in the same order.
#[derive(Debug)]
pub struct MultiHostCluster {
    /// The nodes.
    pub nodes: Vec<RemoteServer>,
    /// The machines hosting the nodes.
    pub machines: Machines,
    folder: TestDir,
}

impl MultiHostCluster {
    /// Starts the cluster and waits until it is in sync.
    pub fn new(timeout_ms: u64) -> MultiHostCluster {
        let machines = Machines::new(3);
        let folder = TestDir::new("machines");
        // Primary n's replica is on the previous machine.
        let places = [(0, 0), (1, 0), (2, 0), (2, 1), (0, 1), (1, 1)];
        let nodes: Vec<RemoteServer> = places
            .iter()
            .map(|(machine, number)| {
                RemoteServer::start_node(&machines, *machine, *number, folder.path(), timeout_ms)
            })
            .collect();
        let spread = MultiHostCluster { nodes, machines, folder };
        spread.form_cluster();
        spread
    }

    fn form_cluster(&self) {
        let ids: Vec<String> = self.nodes.iter().map(|node| node.run_command("CLUSTER MYID")).collect();
        for (index, node) in self.nodes.iter().enumerate() {
            node.run_command(&format!("CLUSTER SET-CONFIG-EPOCH {}", index + 1));
            if index < 3 {
                let (from, to) = (16_384 * index / 3, 16_384 * (index + 1) / 3 - 1);
                assert_eq!(node.run_command(&format!("CLUSTER ADDSLOTSRANGE {from} {to}")), "OK");
            }
            if index > 0 {
                let first = self.nodes[0].address;
                assert_eq!(node.run_command(&format!("CLUSTER MEET {} {}", first.ip(), first.port())), "OK");
            }
        }
        self.wait_until_healthy();
        for replica in 3..6 {
            let order = format!("CLUSTER REPLICATE {}", ids[replica - 3]);
            wait::until("the replica is attached to its primary", || {
                self.nodes[replica].run_command(&order) == "OK"
            });
        }
        self.wait_until_synced();
    }

    /// Starts a document service on one of the machines. Clients need the [token](MultiHostCluster::token).
    pub fn start_service(&self, machine: u8) -> RemoteServer {
        let address = SocketAddr::from((address(machine), SERVICE_PORT));
        let nodes: Vec<String> = self.nodes.iter().map(|node| format!("redis://{}", node.address)).collect();
        let (listen, nodes) = (format!("0.0.0.0:{SERVICE_PORT}"), nodes.join(","));
        let secret = self.secret_file();
        let args = ["--listen", &listen, "--cluster", &nodes, "--secret-file", &secret];
        let log = self.folder.path().join(format!("service-{machine}"));
        let (test_address, process) = self.machines.spawn(machine, binary::SERVER, SERVICE_PORT, &args, &log);
        RemoteServer { test_address, address, _process: process }
    }

    /// A token that grants access to all documents on all services.
    pub fn token(&self) -> String {
        let arguments = ["token", "--everything", "--role", "write", "--secret-file", &self.secret_file()];
        let output = Command::new(binary::workspace_binary(binary::SERVER))
            .args(arguments)
            .output()
            .expect("failed to create a token");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        String::from_utf8_lossy(&output.stdout).trim().to_owned()
    }

    /// Returns the path of the secret file shared by all services.
    fn secret_file(&self) -> String {
        self.folder.path().join("secret").display().to_string()
    }

    /// Blocks until every node reports a healthy cluster.
    pub fn wait_until_healthy(&self) {
        wait::until("the cluster is healthy", || {
            let mut infos = self.nodes.iter().map(|node| node.run_command("CLUSTER INFO"));
            infos.all(|info| info.contains("cluster_state:ok") && info.contains("cluster_known_nodes:6"))
        });
    }

    /// Blocks until every shard's replica is in sync with its primary.
    pub fn wait_until_synced(&self) {
        wait::until("every shard is in sync", || {
            self.nodes.iter().filter(|node| node.replication_field("in_sync_copies:") == "2").count() == 3
        });
        self.wait_until_healthy();
    }
}
