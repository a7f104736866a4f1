//! One server that speaks RESP: redis-server or our node.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::process::Process;
use super::wire::Wire;
use super::{binary, ports, wait};
use crate::fs::create_dir_all;

/// The program of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Program {
    /// The installed redis-server.
    Redis,
    /// Our rustidocs-node.
    Ours,
}

/// In the options of a node, this stands for a free port, which [`Node::tls_port`] tells.
pub const TLS_PORT: &str = "TLS_PORT";

/// A server on its own port. It can be killed, and started again on the same files.
#[derive(Debug)]
pub struct Node {
    program: Program,
    port: u16,
    tls_port: Option<u16>,
    dir: PathBuf,
    options: Vec<String>,
    process: Option<Process>,
}

impl Node {
    /// Starts a server with options `--NAME VALUE`, and waits until it replies. Its files are in a new folder
    /// inside `parent`.
    pub fn start_in(program: Program, parent: &Path, options: &[&str]) -> Node {
        let mut node = Node::spawn_in(program, parent, options);
        node.wait_ready();
        node
    }

    /// Starts a server like [`Node::start_in`], but does not wait. So several servers can start together.
    pub fn spawn_in(program: Program, parent: &Path, options: &[&str]) -> Node {
        let port = ports::free_port();
        let dir = parent.join(port.to_string());
        create_dir_all(&dir).expect("the folder of a node");
        let mut node = Node { program, port, tls_port: None, dir, options: Vec::new(), process: None };
        node.add_options(options);
        node.spawn();
        node
    }

    /// Adds options, which the server gets when it starts (again).
    pub fn add_options(&mut self, options: &[&str]) {
        if options.contains(&TLS_PORT) {
            self.tls_port = Some(ports::free_port());
        }
        let real = |option: &&str| match self.tls_port {
            Some(port) if *option == TLS_PORT => port.to_string(),
            _ => (*option).to_owned(),
        };
        self.options.extend(options.iter().map(real));
    }

    /// Starts another server on a copy of this one's files, with the same options. It has its own port.
    pub fn copied_in(&self, parent: &Path) -> Node {
        let port = ports::free_port();
        let dir = parent.join(port.to_string());
        // cp fails if the running server renames a temporary file meanwhile.
        wait::until("the server's files are copied", || {
            Command::new("cp").arg("-rT").args([&self.dir, &dir]).status().expect("cp").success()
        });
        let options = self.options.clone();
        let mut node = Node { program: self.program, port, tls_port: None, dir, options, process: None };
        node.start();
        node
    }

    /// Starts a standalone redis-server without persistence. `options` are further options.
    pub fn redis(parent: &Path, options: &[&str]) -> Node {
        Node::start_in(Program::Redis, parent, options)
    }

    /// Starts the server (again), and waits until it replies.
    pub fn start(&mut self) {
        self.spawn();
        self.wait_ready();
    }

    fn spawn(&mut self) {
        let program = match self.program {
            Program::Redis => binary::other_server().unwrap_or_else(|| binary::installed("redis-server")),
            Program::Ours => binary::ours(binary::NODE),
        };
        let mut args = vec![
            "--port".to_owned(),
            self.port.to_string(),
            "--bind".to_owned(),
            "127.0.0.1".to_owned(),
            "--dir".to_owned(),
            self.dir.display().to_string(),
        ];
        if self.program == Program::Redis {
            args.extend(["--save", "", "--protected-mode", "no", "--daemonize", "no"].map(str::to_owned));
            // By default, a full sync waits five seconds for more replicas.
            args.extend(["--repl-diskless-sync-delay", "0"].map(str::to_owned));
        }
        args.extend(self.options.iter().cloned());
        self.process = Some(Process::spawn_without_sigxfsz(&program, &args, &self.log_path()));
    }

    /// Waits until the server replies.
    pub fn wait_ready(&mut self) {
        let port = self.port;
        let Some(process) = &mut self.process else { return };
        process.wait_ready(|| {
            let answer = Wire::try_connect(port).and_then(|mut wire| wire.try_call(&["PING"]));
            // A server with a password replies NOAUTH, so it is ready. A server that is still loading its
            // files replies LOADING.
            answer.is_some_and(|answer| answer.as_error().is_none_or(|error| error.code() != "LOADING"))
        });
    }

    /// Kills the server with SIGKILL.
    pub fn kill(&mut self) {
        self.process = None;
    }

    /// Ends the server with SIGTERM, and waits until it has ended.
    pub fn terminate(&mut self) {
        if let Some(mut process) = self.process.take() {
            process.terminate();
        }
    }

    /// The process, while the server runs.
    pub fn process(&self) -> Option<&Process> {
        self.process.as_ref()
    }

    /// The port on 127.0.0.1.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// The port on 127.0.0.1 for encrypted connections.
    pub fn tls_port(&self) -> u16 {
        self.tls_port.expect("an option TLS_PORT")
    }

    /// The port for CLUSTER MEET: the bus is 10,000 above it.
    pub(super) fn port_to_meet(&self) -> u16 {
        let encrypted = self.options.windows(2).any(|pair| pair == ["--tls-cluster", "yes"]);
        if encrypted { self.tls_port() } else { self.port }
    }

    /// The address, `127.0.0.1:PORT`.
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// The URL, `redis://127.0.0.1:PORT`.
    pub fn url(&self) -> String {
        format!("redis://{}", self.address())
    }

    /// The folder with the server's files.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The log file, with everything that the server prints.
    pub fn log_path(&self) -> PathBuf {
        self.dir.join("log")
    }

    /// Opens a blocking connection to the server.
    pub fn wire(&self) -> Wire {
        Wire::connect(self.port)
    }
}
