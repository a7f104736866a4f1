//! Compares our node with Valkey and Redis: throughput and CPU time per operation.

use std::process::Command;

use super::report::{Goal, ReportRow, ReportSection, json_metric, median};
use super::server::{BenchServer, ServerKind};
use crate::child::Run;
use crate::repository::root;

/// Number of keys in each server.
const KEYS: usize = 1_000_000;

/// Number of jobs per BullMQ round.
const JOBS: u32 = 10_000;

pub(super) const VALKEY: ServerKind = ServerKind::Other("valkey-server", "9.1");

/// The servers to compare, starting with our node and ending with the floor.
const SERVERS: [(&str, ServerKind); 4] = [
    ("RustiDocs", ServerKind::Ours),
    ("Valkey", VALKEY),
    ("Redis", ServerKind::Other("redis-server", "8.8")),
    ("floor", ServerKind::Floor),
];

/// A rate limiter script that calls three commands.
const SCRIPT: &str = "local count = redis.call('incr', KEYS[1]) redis.call('pexpire', KEYS[1], ARGV[1]) \
                      return {count, redis.call('pttl', KEYS[1])}";

/// A workload to run against each server, and the performance target for our node.
pub(super) struct Workload {
    /// The command name as passed to `redis-benchmark -t`, or one of the special values `evalsha` and
    /// `bullmq`.
    command: &'static str,
    value_bytes: u32,
    pipeline: u32,
    /// Number of requests per round.
    requests: u32,
    /// Minimum throughput or maximum CPU time, relative to the best competing server.
    goal: Goal,
}

impl Workload {
    pub(super) const fn new(command: &'static str, value_bytes: u32, pipeline: u32, goal: Goal) -> Workload {
        let requests = if pipeline == 1 { 30_000 } else { 250_000 };
        Workload { command, value_bytes, pipeline, requests, goal }
    }
}

/// Returns the workloads for a command, without and with pipelining.
fn workloads(command: &'static str, value_bytes: u32) -> [Workload; 2] {
    [(1, 0.95), (16, 0.7)]
        .map(|(pipeline, goal)| Workload::new(command, value_bytes, pipeline, Goal::AtMost(goal)))
}

const SCRIPTED: [Workload; 3] = [
    Workload::new("evalsha", 0, 1, Goal::AtLeast(1.1)),
    Workload { requests: 60_000, ..Workload::new("evalsha", 0, 16, Goal::AtLeast(1.1)) },
    Workload { requests: JOBS, ..Workload::new("bullmq", 0, 1, Goal::AtLeast(1.1)) },
];

/// Runs this benchmark. Each round measures all servers in turn.
pub(super) fn measure(rounds: usize) -> Result<Vec<ReportSection>, String> {
    let with_log = throughput(true, &workloads("set", 100), rounds)?;
    let commands = [workloads("get", 100), workloads("set", 100), workloads("incr", 0), workloads("hset", 3)];
    let loads: Vec<_> = commands.into_iter().flatten().chain(SCRIPTED).collect();
    Ok(vec![throughput(false, &loads, rounds)?, with_log])
}

pub(super) struct Measurement {
    per_second: f64,
    /// Server CPU time per operation, in microseconds.
    pub(super) cpu_us: f64,
}

fn throughput(appendonly: bool, loads: &[Workload], rounds: usize) -> Result<ReportSection, String> {
    let mut rows = Vec::new();
    let mut servers = Vec::new();
    for (_, kind) in SERVERS {
        let server = BenchServer::start(kind, appendonly, &[])?;
        if kind != ServerKind::Floor {
            server.fill(KEYS, "SET", &"x".repeat(100))?;
        }
        servers.push(server);
    }
    for load in loads {
        // The floor cannot run scripts.
        let count = SERVERS.len() - usize::from(matches!(load.command, "evalsha" | "bullmq"));
        let round = |_| servers[..count].iter().map(|server| load.run(server)).collect();
        rows.push(load.comparison_row(&(0..rounds).map(round).collect::<Result<Vec<_>, _>>()?));
    }
    let with = if appendonly { "with appendfsync everysec" } else { "without persistence" };
    Ok(ReportSection {
        title: format!("Node vs. Valkey and Redis, {with}"),
        peer: "the better of Valkey 9.1 and Redis 8.8",
        how: format!(
            "`redis-benchmark -c 50 -r {KEYS}` runs against three servers, each holding {KEYS} keys, for \
             {rounds} alternating rounds. CPU time is the server's user and system time per operation. \
             The ratio compares throughput for scripts and jobs, and CPU time otherwise. \
             The *floor* is a server that only answers `+OK`."
        ),
        rows,
    })
}

impl Workload {
    /// Compares our node with the better peer. Each round has results in the order of [`SERVERS`].
    fn comparison_row(&self, rounds: &[Vec<Measurement>]) -> ReportRow {
        let middle = |figure: &dyn Fn(&[Measurement]) -> f64| {
            median(rounds.iter().map(|round| figure(round)).collect())
        };
        let ratio = |other: usize| match self.goal {
            Goal::AtLeast(_) => middle(&|round| round[0].per_second / round[other].per_second),
            Goal::AtMost(_) => middle(&|round| round[0].cpu_us / round[other].cpu_us),
        };
        let better = if (ratio(1) < ratio(2)) == matches!(self.goal, Goal::AtLeast(_)) { 1 } else { 2 };
        let describe = |at: usize| {
            format!(
                "{:.0}/s, {:.2} µs",
                middle(&|round| round[at].per_second),
                middle(&|round| round[at].cpu_us)
            )
        };
        let what = match (self.command, self.value_bytes) {
            ("bullmq", _) => "BullMQ jobs enqueued and completed".to_owned(),
            ("evalsha", _) => format!("EVALSHA with three calls, pipeline {}", self.pipeline),
            (command, 0) => format!("{}, pipeline {}", command.to_uppercase(), self.pipeline),
            (command, bytes) => {
                format!("{} of {bytes} bytes, pipeline {}", command.to_uppercase(), self.pipeline)
            }
        };
        let mut peer = format!("{} ({})", describe(better), SERVERS[better].0);
        if rounds.iter().all(|round| round.len() == SERVERS.len()) {
            peer += &format!("; floor {:.2} µs", middle(&|round| round[3].cpu_us));
        }
        ReportRow::new(&what, describe(0), ratio(better), self.goal).versus(peer)
    }

    fn run(&self, server: &BenchServer) -> Result<Measurement, String> {
        self.run_with(server, &["-p", &server.port.to_string()])
    }

    /// Runs the workload with these redis-benchmark connection options.
    pub(super) fn run_with(&self, server: &BenchServer, connection: &[&str]) -> Result<Measurement, String> {
        let before = server.cpu_seconds();
        let per_second =
            if self.command == "bullmq" { self.jobs(server)? } else { self.commands(connection)? };
        Ok(Measurement {
            per_second,
            cpu_us: (server.cpu_seconds() - before) / f64::from(self.requests) * 1e6,
        })
    }

    fn jobs(&self, server: &BenchServer) -> Result<f64, String> {
        let mut node = Command::new("node");
        node.arg(root().join("cluster/tests/programs/js/bullmq-speed.mjs"));
        node.args([&server.port.to_string(), "node", &self.requests.to_string()]);
        json_metric(&node.read()?, "per_second")
    }

    fn commands(&self, connection: &[&str]) -> Result<f64, String> {
        let mut benchmark = Command::new("redis-benchmark");
        benchmark.args(connection).args(["-c", "50", "--csv", "-r", &KEYS.to_string()]);
        benchmark.args(["-P", &self.pipeline.to_string(), "-n", &self.requests.to_string()]);
        if self.command == "evalsha" {
            let mut load = Command::new("redis-cli");
            load.args(connection).args(["SCRIPT", "LOAD", SCRIPT]);
            benchmark.args(["EVALSHA", load.read()?.trim(), "1", "limit:__rand_int__", "3600000"]);
        } else {
            benchmark.args(["-t", self.command, "-d", &self.value_bytes.max(1).to_string()]);
        }
        let text = benchmark.read()?;
        // The line is `"SET","120481.93",…` and follows a header line.
        text.lines()
            .find(|line| line.to_ascii_lowercase().starts_with(&format!("\"{}", self.command)))
            .and_then(|line| line.split(',').nth(1))
            .and_then(|field| field.trim_matches('"').parse().ok())
            .ok_or_else(|| format!("no result in redis-benchmark output: {text}"))
    }
}
