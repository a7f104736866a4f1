//! Compares our node with Valkey and Redis: throughput, CPU time for an operation, memory for a key.

use std::process::Command;

use super::report::{Goal, Row, Section, figure, median};
use super::server::{Kind, Server};
use crate::child::output;
use crate::repository::root;

/// Number of keys in each server.
const KEYS: usize = 1_000_000;

/// Number of jobs in a round of BullMQ.
const JOBS: u32 = 10_000;

const VALKEY: Kind = Kind::Other("valkey-server", "9.1");

/// Our node, then the others.
const SERVERS: [(&str, Kind); 3] =
    [("RustiDocs", Kind::Ours), ("Valkey", VALKEY), ("Redis", Kind::Other("redis-server", "8.8"))];

/// A rate limiter, which calls three commands.
const SCRIPT: &str = "local count = redis.call('incr', KEYS[1]) redis.call('pexpire', KEYS[1], ARGV[1]) \
                      return {count, redis.call('pttl', KEYS[1])}";

/// Commands for each server, and the goal for our node.
pub(super) struct Load {
    /// Name of the command, as in `redis-benchmark -t`; or `evalsha`, or `bullmq`.
    command: &'static str,
    value_bytes: u32,
    pipeline: u32,
    /// Number of requests in a round.
    requests: u32,
    /// The least throughput or the most CPU time, as a ratio to the better of the others.
    goal: Goal,
}

impl Load {
    pub(super) const fn new(command: &'static str, value_bytes: u32, pipeline: u32, goal: Goal) -> Load {
        Load { command, value_bytes, pipeline, requests: if pipeline == 1 { 100_000 } else { 500_000 }, goal }
    }
}

const GET: Load = Load::new("get", 100, 1, Goal::AtMost(0.85));
const SET: Load = Load::new("set", 100, 1, Goal::AtMost(0.85));
const PIPELINED_SET: Load = Load::new("set", 100, 16, Goal::AtLeast(1.8));
const BULLMQ: Load = Load { requests: JOBS, ..Load::new("bullmq", 0, 1, Goal::AtLeast(1.1)) };

/// A load with the length of the values that the servers have for it, bytes.
const WITHOUT_LOG: [(usize, &[Load]); 2] = [
    (100, &[GET, SET, Load::new("get", 100, 16, Goal::AtLeast(1.6)), PIPELINED_SET]),
    (
        3,
        &[
            Load::new("get", 3, 16, Goal::AtLeast(1.3)),
            Load::new("set", 3, 16, Goal::AtLeast(1.3)),
            Load::new("incr", 0, 16, Goal::AtLeast(1.3)),
            Load::new("hset", 3, 16, Goal::AtLeast(1.3)),
            Load::new("evalsha", 0, 1, Goal::AtLeast(1.1)),
            Load { requests: 200_000, ..Load::new("evalsha", 0, 16, Goal::AtLeast(1.1)) },
            BULLMQ,
        ],
    ),
];

/// All tables of this part. Each round measures all servers in turn.
pub(super) fn measure(rounds: usize) -> Result<Vec<Section>, String> {
    let with_log = throughput(true, &[(100, &[SET, PIPELINED_SET])], rounds)?;
    Ok(vec![throughput(false, &WITHOUT_LOG, rounds)?, with_log, memory()?])
}

pub(super) struct Measured {
    per_second: f64,
    /// Processor time of the server for an operation, microseconds.
    pub(super) cpu_us: f64,
}

fn throughput(appendonly: bool, groups: &[(usize, &[Load])], rounds: usize) -> Result<Section, String> {
    let mut rows = Vec::new();
    for (value_bytes, loads) in groups {
        let mut servers = Vec::new();
        for (_, kind) in SERVERS {
            let server = Server::start(kind, appendonly)?;
            server.fill(KEYS, "SET", &"x".repeat(*value_bytes))?;
            servers.push(server);
        }
        for load in *loads {
            let round = |_| servers.iter().map(|server| load.run(server)).collect();
            rows.push(load.row(&(0..rounds).map(round).collect::<Result<Vec<_>, _>>()?));
        }
    }
    let with = if appendonly { "with appendfsync everysec" } else { "without a log" };
    Ok(Section {
        title: format!("Node against Valkey and Redis, {with}"),
        peer: "the better of Valkey 9.1 and Redis 8.8",
        how: format!(
            "`redis-benchmark -c 50 -r {KEYS}` runs against three servers, which have {KEYS} keys. There are \
             {rounds} rounds in turn. The processor time is the user and system time of the server for one \
             operation. The result compares throughput if its goal is a least value, and otherwise processor time."
        ),
        rows,
    })
}

impl Load {
    /// Compares our node with the better of the others. Each round has the figures of all [`SERVERS`].
    fn row(&self, rounds: &[Vec<Measured>]) -> Row {
        let middle =
            |figure: &dyn Fn(&[Measured]) -> f64| median(rounds.iter().map(|round| figure(round)).collect());
        let ratio = |other: usize| match self.goal {
            Goal::AtLeast(_) => middle(&|round| round[0].per_second / round[other].per_second),
            Goal::AtMost(_) => middle(&|round| round[0].cpu_us / round[other].cpu_us),
        };
        let better = if (ratio(1) < ratio(2)) == matches!(self.goal, Goal::AtLeast(_)) { 1 } else { 2 };
        let words = |at: usize| {
            format!(
                "{:.0}/s, {:.2} µs",
                middle(&|round| round[at].per_second),
                middle(&|round| round[at].cpu_us)
            )
        };
        let what = match (self.command, self.value_bytes) {
            ("bullmq", _) => "jobs through BullMQ, added and done".to_owned(),
            ("evalsha", _) => format!("EVALSHA with three calls, pipeline {}", self.pipeline),
            (command, 0) => format!("{}, pipeline {}", command.to_uppercase(), self.pipeline),
            (command, bytes) => {
                format!("{} of {bytes} bytes, pipeline {}", command.to_uppercase(), self.pipeline)
            }
        };
        let peer = format!("{} ({})", words(better), SERVERS[better].0);
        Row { what, ours: words(0), peer, figure: ratio(better), goal: self.goal }
    }

    fn run(&self, server: &Server) -> Result<Measured, String> {
        self.run_with(server, &["-p", &server.port.to_string()])
    }

    /// Runs the load with these options of redis-benchmark for the connection.
    pub(super) fn run_with(&self, server: &Server, connection: &[&str]) -> Result<Measured, String> {
        let before = server.cpu_seconds();
        let per_second =
            if self.command == "bullmq" { self.jobs(server)? } else { self.commands(connection)? };
        Ok(Measured { per_second, cpu_us: (server.cpu_seconds() - before) / f64::from(self.requests) * 1e6 })
    }

    fn jobs(&self, server: &Server) -> Result<f64, String> {
        let mut node = Command::new("node");
        node.arg(root().join("cluster/tests/programs/js/bullmq-speed.mjs"));
        node.args([&server.port.to_string(), "node", &self.requests.to_string()]);
        figure(&output(node)?, "per_second")
    }

    fn commands(&self, connection: &[&str]) -> Result<f64, String> {
        let mut benchmark = Command::new("redis-benchmark");
        benchmark.args(connection).args(["-c", "50", "--csv", "-r", &KEYS.to_string()]);
        benchmark.args(["-P", &self.pipeline.to_string(), "-n", &self.requests.to_string()]);
        if self.command == "evalsha" {
            let mut load = Command::new("redis-cli");
            load.args(connection).args(["SCRIPT", "LOAD", SCRIPT]);
            benchmark.args(["EVALSHA", output(load)?.trim(), "1", "limit:__rand_int__", "3600000"]);
        } else {
            benchmark.args(["-t", self.command, "-d", &self.value_bytes.max(1).to_string()]);
        }
        let text = output(benchmark)?;
        // The line is `"SET","120481.93",…`. It follows a line of headings.
        text.lines()
            .find(|line| line.to_ascii_lowercase().starts_with(&format!("\"{}", self.command)))
            .and_then(|line| line.split(',').nth(1))
            .and_then(|field| field.trim_matches('"').parse().ok())
            .ok_or_else(|| format!("redis-benchmark printed no figure: {text}"))
    }
}

fn memory() -> Result<Section, String> {
    let words = |count: u32, pair: fn(u32) -> String| (0..count).map(pair).collect::<Vec<_>>().join(" ");
    let mut rows = Vec::new();
    for (what, keys, command, rest) in [
        ("a string of 100 bytes", KEYS, "SET", "x".repeat(100)),
        ("a hash of 10 fields", KEYS / 5, "HSET", words(10, |at| format!("field:{at} value:{at:010}"))),
        ("a sorted set of 100", KEYS / 50, "ZADD", words(100, |at| format!("{} member:{at:04}", at * 1_009))),
    ] {
        let bytes = |kind| {
            let server = Server::start(kind, false)?;
            let empty = server.resident_bytes();
            server.fill(keys, command, &rest)?;
            Ok::<f64, String>((server.resident_bytes() - empty) / keys as f64)
        };
        let (ours, valkey) = (bytes(Kind::Ours)?, bytes(VALKEY)?);
        rows.push(Row {
            what: format!("{what}, in each of {keys} keys"),
            ours: format!("{ours:.0} bytes"),
            peer: format!("{valkey:.0} bytes"),
            figure: ours / valkey,
            goal: Goal::AtMost(0.9),
        });
    }
    let how = "The resident memory, less that of the empty server. Keys and the values of fields have 16 bytes, \
               names of fields 7, and members 11. Scores are integers.";
    Ok(Section { title: "Memory per key".into(), peer: "Valkey 9.1", how: how.into(), rows })
}
