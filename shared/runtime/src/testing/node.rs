//! A single RESP server process: redis-server or rustidocs-node.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::process::Process;
use super::wire::BlockingConnection;
use super::{binary, ports, wait};
use crate::fs::create_dir_all;

/// The server binary a node runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ServerBinary {
    /// The installed redis-server.
    Redis,
    /// The rustidocs-node binary from this workspace.
    Ours,
}

/// Placeholder in node options that is replaced with a free port. [`TestNode::tls_port`] returns the chosen
/// port.
pub const TLS_PORT: &str = "TLS_PORT";

/// A test server that listens on its own port. It can be killed and restarted with the same data files.
#[derive(Debug)]
pub struct TestNode {
    program: ServerBinary,
    port: u16,
    tls_port: Option<u16>,
    dir: PathBuf,
    options: Vec<String>,
    process: Option<Process>,
}

impl TestNode {
    /// Starts a server with `--NAME VALUE` options and waits until it replies. Its files go in a new
    /// directory under `parent`.
    pub fn start_in(program: ServerBinary, parent: &Path, options: &[&str]) -> TestNode {
        let mut node = TestNode::spawn_in(program, parent, options);
        node.wait_ready();
        node
    }

    /// Like [`TestNode::start_in`], but does not wait, so several servers can start in parallel.
    pub fn spawn_in(program: ServerBinary, parent: &Path, options: &[&str]) -> TestNode {
        let port = ports::free_port();
        let dir = parent.join(port.to_string());
        create_dir_all(&dir).expect("failed to create the node directory");
        let mut node = TestNode { program, port, tls_port: None, dir, options: Vec::new(), process: None };
        node.add_options(options);
        node.spawn();
        node
    }

    /// Adds options that take effect the next time the server starts.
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

    /// Starts another server on a new port, with the same options and a copy of this server's data files.
    pub fn start_copy_in(&self, parent: &Path) -> TestNode {
        let port = ports::free_port();
        let dir = parent.join(port.to_string());
        // cp fails if the running server renames a temporary file mid-copy.
        wait::until("the server's files are copied", || {
            Command::new("cp").arg("-rT").args([&self.dir, &dir]).status().expect("cp").success()
        });
        let options = self.options.clone();
        let mut node = TestNode { program: self.program, port, tls_port: None, dir, options, process: None };
        node.start();
        node
    }

    /// Starts a standalone redis-server with persistence disabled, passing it the extra `options`.
    pub fn start_redis(parent: &Path, options: &[&str]) -> TestNode {
        TestNode::start_in(ServerBinary::Redis, parent, options)
    }

    /// Starts or restarts the server and waits until it replies.
    pub fn start(&mut self) {
        self.spawn();
        self.wait_ready();
    }

    fn spawn(&mut self) {
        let program = match self.program {
            ServerBinary::Redis => {
                binary::other_server_binary().unwrap_or_else(|| binary::installed_binary("redis-server"))
            }
            ServerBinary::Ours => binary::workspace_binary(binary::NODE),
        };
        let mut args = vec![
            "--port".to_owned(),
            self.port.to_string(),
            "--bind".to_owned(),
            "127.0.0.1".to_owned(),
            "--dir".to_owned(),
            self.dir.display().to_string(),
        ];
        if self.program == ServerBinary::Redis {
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
            let answer = BlockingConnection::try_connect(port).and_then(|mut wire| wire.try_call(&["PING"]));
            // NOAUTH from a password-protected server means it is ready. LOADING means it is still reading
            // its files.
            answer.is_some_and(|answer| answer.as_error().is_none_or(|error| error.code() != "LOADING"))
        });
    }

    /// Kills the server with SIGKILL.
    pub fn kill(&mut self) {
        self.process = None;
    }

    /// Stops the server with SIGTERM and waits for it to exit.
    pub fn terminate(&mut self) {
        if let Some(mut process) = self.process.take() {
            process.terminate();
        }
    }

    /// The process, if the server is running.
    pub fn process(&self) -> Option<&Process> {
        self.process.as_ref()
    }

    /// The port on 127.0.0.1.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// The port on 127.0.0.1 for encrypted connections.
    pub fn tls_port(&self) -> u16 {
        self.tls_port.expect("the TLS_PORT option should be set")
    }

    /// The port for CLUSTER MEET. The bus port is 10,000 higher.
    pub(super) fn meet_port(&self) -> u16 {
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

    /// The server's data directory.
    pub fn dir(&self) -> &Path {
        &self.dir
    }

    /// The log file, which captures all server output.
    pub fn log_path(&self) -> PathBuf {
        self.dir.join("log")
    }

    /// Opens a blocking connection to the server.
    pub fn connect(&self) -> BlockingConnection {
        BlockingConnection::connect(self.port)
    }
}
