//! The document service (program `rustidocs-server`).

use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::ExitStatus;

use super::process::Process;
use super::transcript::RecordedStream;
use super::{binary, ports};
use crate::fs::create_dir_all;
use crate::time::Duration;

/// A running document service. It can be killed and started again.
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
    /// Starts the service with options `--NAME VALUE`, and waits until `/healthz` replies 200. `cluster` is
    /// the URL of the cluster, such as `redis://127.0.0.1:7000`. The log is a file in `folder`.
    pub fn start_on(cluster: &str, folder: &Path, options: &[&str]) -> Service {
        Service::with(["--cluster", cluster], folder, options)
    }

    /// Starts the service with a node of its own, whose port is `node_port`. Documents and log lie in
    /// `folder`.
    pub fn start_alone(folder: &Path, node_port: u16, options: &[&str]) -> Service {
        // A folder with this name makes the service choose this port.
        create_dir_all(folder.join(format!("cluster/{node_port}"))).expect("the folder of a node");
        Service::with(["--data", &folder.to_string_lossy()], folder, options)
    }

    fn with(documents: [&str; 2], folder: &Path, options: &[&str]) -> Service {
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

    /// Starts the service (again) on the same port, and waits until it is healthy.
    pub fn start(&mut self) {
        let mut args = vec!["--listen".to_owned(), self.address()];
        args.extend(self.documents.iter().cloned());
        args.extend(self.options.iter().cloned());
        let mut process = Process::spawn_without_sigxfsz(&binary::ours(binary::SERVER), &args, &self.log);
        process.wait_ready(|| self.get("/healthz").is_some_and(|answer| answer.starts_with("HTTP/1.1 200")));
        self.process = Some(process);
    }

    /// Kills the service with SIGKILL.
    pub fn kill(&mut self) {
        self.process = None;
    }

    /// Ends the service with SIGTERM, and waits until it has ended.
    pub fn terminate(&mut self) {
        if let Some(mut process) = self.process.take() {
            process.terminate();
        }
    }

    /// Ends the service with SIGTERM. Returns its exit status and its log.
    pub fn stop(&mut self) -> (ExitStatus, String) {
        let mut process = self.process.take().expect("a running service");
        (process.terminate(), process.log())
    }

    /// The process, while the service runs.
    pub fn process(&self) -> Option<&Process> {
        self.process.as_ref()
    }

    /// The address, `127.0.0.1:PORT`.
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// Sends a GET request. Returns head and body of the reply unchanged, or `None` if there is no reply.
    pub fn get(&self, path: &str) -> Option<String> {
        self.request("GET", path, "")
    }

    /// Sends a request with a JSON body. Returns head and body of the reply, or `None` if there is no reply.
    pub fn request(&self, method: &str, path: &str, body: &str) -> Option<String> {
        let address = SocketAddr::from(([127, 0, 0, 1], self.port));
        let mut stream = RecordedStream::new(TcpStream::connect(address).ok()?, address);
        stream.set_read_timeout(Some(Duration::from_secs(20))).ok()?;
        let request = format!(
            "{method} {path} HTTP/1.1\r\nhost: {}\r\nconnection: close\r\ncontent-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
            self.address(),
            body.len()
        );
        stream.write_all(request.as_bytes()).ok()?;
        // With spare capacity, a short response is one read, and so one line of the transcript.
        let mut answer = Vec::with_capacity(8 * 1024);
        stream.read_to_end(&mut answer).ok()?;
        Some(String::from_utf8_lossy(&answer).into_owned())
    }
}
