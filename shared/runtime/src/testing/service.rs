//! The document service (the `rustidocs-server` binary).

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::ExitStatus;

use shared::names::API_PREFIX;

use super::process::Process;
use super::transcript::RecordedStream;
use super::{binary, ports};
use crate::fs::create_dir_all;
use crate::time::Duration;

/// A running document service that can be killed and restarted.
#[derive(Debug)]
pub struct Service {
    port: u16,
    /// `--cluster URL` or `--data DIR`.
    documents: [String; 2],
    options: Vec<String>,
    log: PathBuf,
    process: Option<Process>,
}

impl Service {
    /// Starts the service with `--NAME VALUE` options and waits until every shard can save. `cluster` is
    /// the cluster URL, such as `redis://127.0.0.1:7000`. The log goes in `folder`.
    pub fn start_on(cluster: &str, folder: &Path, options: &[&str]) -> Service {
        Service::start_with(["--cluster", cluster], folder, options)
    }

    /// Starts the service in standalone mode, with its node listening on `node_port`. The documents and the
    /// log are stored in `folder`.
    pub fn start_standalone(folder: &Path, node_port: u16, options: &[&str]) -> Service {
        // The service derives the port from this directory's name.
        create_dir_all(folder.join(format!("cluster/{node_port}")))
            .expect("failed to create the node directory");
        Service::start_with(["--data", &folder.to_string_lossy()], folder, options)
    }

    fn start_with(documents: [&str; 2], folder: &Path, options: &[&str]) -> Service {
        let port = ports::free_port();
        let mut service = Service {
            port,
            documents: documents.map(str::to_owned),
            options: options.iter().map(|option| (*option).to_owned()).collect(),
            log: folder.join(format!("service-{port}.log")),
            process: None,
        };
        service.start();
        service
    }

    /// Starts or restarts the service on the same port and waits until it is healthy.
    pub fn start(&mut self) {
        self.start_with_env(&[]);
    }

    /// Like [`Service::start`], with additional environment variables given as `NAME=VALUE`.
    pub fn start_with_env(&mut self, env: &[String]) {
        let program = binary::workspace_binary(binary::SERVER).display().to_string();
        let mut args = [env, &[program, "--listen".to_owned(), self.address()]].concat();
        args.extend(self.documents.iter().cloned());
        args.extend(self.options.iter().cloned());
        let mut process = Process::spawn_without_sigxfsz(Path::new("env"), &args, &self.log);
        process.wait_ready(|| {
            self.get("/healthz").is_some_and(|answer| answer.contains(r#""unavailable_shards":0"#))
        });
        self.process = Some(process);
    }

    /// Kills the service with SIGKILL.
    pub fn kill(&mut self) {
        self.process = None;
    }

    /// Stops the service with SIGTERM and waits for it to exit.
    pub fn terminate(&mut self) {
        if let Some(mut process) = self.process.take() {
            process.terminate();
        }
    }

    /// Stops the service with SIGTERM and returns its exit status and log.
    pub fn stop(&mut self) -> (ExitStatus, String) {
        let mut process = self.process.take().expect("the service should be running");
        (process.terminate(), process.log())
    }

    /// The process, if the service is running.
    pub fn process(&self) -> Option<&Process> {
        self.process.as_ref()
    }

    /// The address, `127.0.0.1:PORT`.
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// Returns the URL of a path, as in [`full_path`].
    pub fn url(&self, path: &str) -> String {
        format!("http://{}{}", self.address(), full_path(path))
    }

    /// Sends a GET request. Returns the raw response headers and body, or `None` if there is no response.
    pub fn get(&self, path: &str) -> Option<String> {
        self.request("GET", path, "")
    }

    /// Sends a request with a JSON body. Returns the response headers and body, or `None` if there is no
    /// response.
    pub fn request(&self, method: &str, path: &str, body: &str) -> Option<String> {
        let path = full_path(path);
        let address = SocketAddr::from(([127, 0, 0, 1], self.port));
        let mut stream = RecordedStream::new(TcpStream::connect(address).ok()?, address);
        stream.set_read_timeout(Some(Duration::from_secs(20))).ok()?;
        let request = format!(
            "{method} {path} HTTP/1.1\r\nhost: {}\r\nconnection: close\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
            self.address(),
            body.len()
        );
        stream.write_all(request.as_bytes()).ok()?;
        // With spare capacity, a short response takes a single read, so it appears as one line in the
        // transcript.
        let mut answer = Vec::with_capacity(8 * 1024);
        stream.read_to_end(&mut answer).ok()?;
        Some(String::from_utf8_lossy(&answer).into_owned())
    }
}

/// Adds the API's prefix to a path such as `/documents`. Other paths, such as `/healthz`, are unchanged.
pub fn full_path(path: &str) -> String {
    const UNPREFIXED: [&str; 13] = [
        "",
        "api",
        "assets",
        "d",
        "healthz",
        "help",
        "hocuspocus",
        "licences",
        "mcp",
        "metrics",
        "oidc",
        "service-worker.js",
        "ws",
    ];
    match path.split(['/', '?']).nth(1) {
        Some(first) if !UNPREFIXED.contains(&first) => format!("{API_PREFIX}{path}"),
        _ => path.to_owned(),
    }
}
