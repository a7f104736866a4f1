//! A server under benchmark, which can be our node or a third-party server. Its CPU time and memory usage are
//! read from the kernel.

use std::fs;
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Stdio;

use crate::child::Service;
use crate::repository::{ensure_dir, profile_dir};
use crate::test::install_from_conda_forge;

/// The server implementation.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ServerKind {
    Ours,
    /// A server that only answers `+OK`.
    Floor,
    /// Debian's redis-server.
    Redis,
    /// A server installed from conda-forge, identified by its package name and version.
    Other(&'static str, &'static str),
}

/// A running server with its own directory. Dropping it stops the server and removes the directory.
pub(super) struct BenchServer {
    pub(super) port: u16,
    pub(super) process: Service,
    folder: PathBuf,
}

impl BenchServer {
    /// Starts a standalone server, which owns every key, with extra `--NAME VALUE` options.
    pub(super) fn start(kind: ServerKind, appendonly: bool, options: &[&str]) -> Result<BenchServer, String> {
        let port = free_port()?;
        let program = match kind {
            ServerKind::Ours => profile_dir("release").join("rustidocs-node"),
            ServerKind::Floor => profile_dir("release").join("examples/floor"),
            ServerKind::Redis => PathBuf::from("redis-server"),
            ServerKind::Other(package, version) => install_from_conda_forge(package, version)?.join(package),
        };
        let appendonly = if appendonly { "yes" } else { "no" };
        let network = format!("--port {port} --bind 127.0.0.1 --cluster-enabled no");
        let disk = ["--save", "", "--appendonly", appendonly, "--appendfsync", "everysec", "--dir", "DIR"];
        BenchServer::spawn(&program, port, network.split(' ').chain(disk).chain(options.iter().copied()))
    }

    /// Starts `program` and waits until it listens on `port`. `DIR` at the start of an argument stands for
    /// the server's temporary directory.
    pub(super) fn spawn<'a>(
        program: &Path,
        port: u16,
        arguments: impl IntoIterator<Item = &'a str>,
    ) -> Result<BenchServer, String> {
        let folder =
            ensure_dir(&std::env::temp_dir().join(format!("rustidocs-bench-{}-{port}", std::process::id())))?;
        let expand = |word: &str| word.strip_prefix("DIR").map(|rest| format!("{}{rest}", folder.display()));
        let args: Vec<_> = arguments.into_iter().map(|word| expand(word).unwrap_or(word.into())).collect();
        let args: Vec<_> = args.iter().map(String::as_str).collect();
        let process = Service::start_with_output("the server", program, &args, Stdio::null())?;
        let mut server = BenchServer { port, process, folder };
        server.process.wait_until_listening(port).map(|()| server)
    }

    /// User and system CPU time so far, in seconds.
    pub(super) fn cpu_seconds(&self) -> f64 {
        let stat = fs::read_to_string(format!("/proc/{}/stat", self.process.pid())).unwrap_or_default();
        // The values are fields 14 and 15 (proc(5)). The name in field 2 may contain spaces.
        let fields: Vec<&str> = stat.rsplit(')').next().unwrap_or_default().split_whitespace().collect();
        let ticks: f64 = fields.iter().skip(11).take(2).filter_map(|field| field.parse::<f64>().ok()).sum();
        ticks / rustix::param::clock_ticks_per_second() as f64
    }

    /// Resident memory, in bytes.
    pub(super) fn resident_bytes(&self) -> f64 {
        let statm = fs::read_to_string(format!("/proc/{}/statm", self.process.pid())).unwrap_or_default();
        let pages: f64 = statm.split_whitespace().nth(1).and_then(|field| field.parse().ok()).unwrap_or(0.0);
        pages * rustix::param::page_size() as f64
    }

    /// The highest resident memory since startup or [`BenchServer::reset_peak`], in bytes.
    pub(super) fn peak_bytes(&self) -> f64 {
        let status = fs::read_to_string(format!("/proc/{}/status", self.process.pid())).unwrap_or_default();
        let kilobytes = status.split_whitespace().skip_while(|word| *word != "VmHWM:").nth(1);
        kilobytes.and_then(|number| number.parse().ok()).unwrap_or(0.0) * 1_024.0
    }

    /// Resets the peak to the current resident memory.
    pub(super) fn reset_peak(&self) -> Result<(), String> {
        let path = format!("/proc/{}/clear_refs", self.process.pid());
        fs::write(&path, "5").map_err(|error| format!("{path}: {error}"))
    }

    /// Runs a command on each of the keys `key:000000000000`, `key:000000000001` and so on (16 bytes each).
    /// `rest` holds the space-separated arguments after the key.
    pub(super) fn fill(&self, keys: usize, command: &str, rest: &str) -> Result<(), String> {
        const BATCH: usize = 1_000;
        let failed =
            |error: std::io::Error| format!("failed to populate the server on port {}: {error}", self.port);
        let stream = TcpStream::connect(("127.0.0.1", self.port)).map_err(failed)?;
        let mut replies = BufReader::new(stream.try_clone().map_err(failed)?).lines();
        let mut writer = stream;
        let bulk = |word: &str| format!("${}\r\n{word}\r\n", word.len());
        let head = format!("*{}\r\n{}", 2 + rest.split_whitespace().count(), bulk(command));
        let tail: String = rest.split_whitespace().map(bulk).collect();
        for start in (0..keys).step_by(BATCH) {
            let batch = start..keys.min(start + BATCH);
            let requests: String =
                batch.clone().map(|key| format!("{head}$16\r\nkey:{key:012}\r\n{tail}")).collect();
            writer.write_all(requests.as_bytes()).map_err(failed)?;
            for reply in replies.by_ref().take(batch.len()) {
                if reply.map_err(failed)?.starts_with('-') {
                    return Err(format!("the server on port {} rejected {command}", self.port));
                }
            }
        }
        Ok(())
    }
}

impl Drop for BenchServer {
    fn drop(&mut self) {
        self.process.stop();
        let _ = fs::remove_dir_all(&self.folder);
    }
}

/// A free port on 127.0.0.1.
pub(crate) fn free_port() -> Result<u16, String> {
    let listener = TcpListener::bind("127.0.0.1:0").map_err(|error| error.to_string())?;
    listener.local_addr().map(|address| address.port()).map_err(|error| error.to_string())
}
