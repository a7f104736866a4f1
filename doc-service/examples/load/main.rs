//! Load generator for a running document service or Hocuspocus (`--protocol hocuspocus`). Prints one JSON
//! object.
//!
//! With `--pid`, it also reports the CPU time and memory usage of that process and its children. Repeat the
//! option to include a standalone node. CPU time is measured from the first edit until 3.5 s after the last
//! edit, by which time the documents have been stored. A line printed to stderr marks when profiling should
//! start.
//!
//! ```text
//! cargo build --release -p doc-service --example load
//! load="target/release/examples/load --server 127.0.0.1:8080 --pid $SERVER"
//!
//! # One typist in a long text. --text and --open take a number of edits, or a file with a Yjs update.
//! $load --text 270000 --clients 1 --per-second 2 --seconds 18
//! # Many documents with one typist each
//! $load --documents 200 --clients 1 --per-second 2 --seconds 8
//! # The same on three servers
//! $load --pid $SECOND --pid $THIRD --token $TOKEN --documents 200 --clients 1 --per-second 2 --seconds 8
//! # From 200 documents up, until p99 latency passes 100 ms
//! $load --ramp 200 --documents 9000 --clients 2 --typists 1 --per-second 4 --seconds 3 --cursors 1
//! # A room of 100, where 10 type
//! $load --clients 100 --typists 10 --per-second 5 --seconds 8
//! # Memory and CPU time of idle documents of 2,000 letters. It needs a fresh server, and `ulimit -n`.
//! $load --documents 1000 --idle 2000 --clients 2 --cursors 1 --seconds 30
//! # Cold open. The service needs `--idle-after 1s`.
//! $load --open 270000 --times 5
//! # The same, after a session of ten keystrokes
//! $load --open 270000 --times 5 --tail 10
//!
//! # Everybody types
//! $load --clients 200 --per-second 5 --seconds 5
//! # Readers come and go
//! $load --clients 2 --readers 20 --document long
//! # Edits as fast as one document takes them, by WebSocket and by RESP
//! $load --burst 10000 --in-flight 100
//! $load --flood 200000 --in-flight 1000 --cluster redis://127.0.0.1:7000
//! # Edits over the JSON WebSocket
//! $load --json-edits 10000 --in-flight 10000
//! ```

// On a fatal error, the load generator prints the reason and exits.
#![allow(clippy::expect_used, clippy::unwrap_used, clippy::panic)]

mod burst;
mod client;
mod client_group;
mod cold_open;
mod flood;
mod idle;
mod json_edits;
mod latency;
mod meter;
mod readers;
mod replica;
mod typing;

use client::{Protocol, TargetDocument};
use meter::{Meter, STORED_AFTER};
use rustidocs_document::text::long_text;
use rustidocs_runtime::rng::random_u64;
use rustidocs_runtime::time::Duration;

/// How long a large document is left without clients before it is opened. The service must run with a shorter
/// `--idle-after`.
const CLOSED_FOR: Duration = Duration::from_secs(3);

/// Command line options.
struct Flags {
    target: TargetDocument,
    cluster: Option<String>,
    meter: Meter,
    documents: usize,
    clients: usize,
    typists: usize,
    seconds: u64,
    per_second: u32,
    cursors: bool,
    ramp: usize,
    flood: usize,
    burst: usize,
    json_edits: usize,
    in_flight: usize,
    readers: usize,
    idle: usize,
    text: Vec<u8>,
    open: Vec<u8>,
    times: usize,
    tail: usize,
}

fn main() {
    let flags = parse_flags();
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .expect("failed to build the runtime");
    let result = runtime.block_on(async {
        let target = &flags.target;
        let (targets, time) = (target.series(flags.documents), Duration::from_secs(flags.seconds));
        if flags.flood > 0 {
            let cluster = flags.cluster.as_deref().expect("--flood requires --cluster redis://host:port");
            flood::run(target, cluster, flags.flood, flags.in_flight).await
        } else if flags.burst > 0 {
            burst::run(target, flags.burst, flags.in_flight, &flags.meter).await
        } else if flags.json_edits > 0 {
            json_edits::run(target, flags.json_edits, flags.in_flight, &flags.meter).await
        } else if !flags.open.is_empty() {
            cold_open::run(target, &flags.open, flags.times, CLOSED_FOR, flags.tail).await
        } else {
            let mut plan = typing::Workload {
                clients: flags.clients,
                typists: flags.typists,
                time,
                per_second: flags.per_second,
                cursors: flags.cursors,
                pause: Duration::ZERO,
            };
            if flags.idle > 0 {
                return idle::run(&targets, flags.idle, plan, &flags.meter).await;
            }
            if flags.ramp > 0 {
                return typing::ramp(&targets, flags.ramp, plan).await;
            }
            if !flags.text.is_empty() {
                plan.pause = STORED_AFTER;
                for target in &targets {
                    cold_open::upload(target, &flags.text).await;
                }
            }
            let readers = readers::start(target, flags.readers);
            let mut result = typing::run(&targets, plan, &flags.meter).await;
            result["reads"] = readers.stop().into();
            result
        }
    });
    println!("{result}");
}

fn parse_flags() -> Flags {
    let mut flags = Flags {
        target: TargetDocument {
            protocol: Protocol::YWebsocket,
            server: "127.0.0.1:8080".into(),
            document: format!("load-{:x}", random_u64()),
            token: None,
        },
        cluster: None,
        meter: Meter::default(),
        documents: 1,
        clients: 50,
        typists: usize::MAX,
        seconds: 10,
        per_second: 8,
        cursors: false,
        ramp: 0,
        flood: 0,
        burst: 0,
        json_edits: 0,
        in_flight: 100,
        readers: 0,
        idle: 0,
        text: Vec::new(),
        open: Vec::new(),
        times: 5,
        tail: 0,
    };
    let mut arguments = std::env::args().skip(1);
    while let Some(name) = arguments.next() {
        let value = arguments.next().unwrap_or_else(|| panic!("{name} requires a value"));
        let number = || value.parse::<u64>().unwrap_or_else(|_| panic!("{name} {value}: expected a number"));
        match name.as_str() {
            "--server" => flags.target.server = value.trim_start_matches("ws://").to_owned(),
            "--protocol" => {
                flags.target.protocol = match value.as_str() {
                    "y-websocket" => Protocol::YWebsocket,
                    "hocuspocus" => Protocol::Hocuspocus,
                    _ => panic!("{name} {value}: expected y-websocket or hocuspocus"),
                }
            }
            "--cluster" => flags.cluster = Some(value),
            "--document" => flags.target.document = value,
            "--token" => flags.target.token = Some(value),
            "--clients" => flags.clients = number() as usize,
            "--pid" => flags.meter.watch(number() as u32),
            "--documents" => flags.documents = number() as usize,
            "--typists" => flags.typists = number() as usize,
            "--idle" => flags.idle = number() as usize,
            "--seconds" => flags.seconds = number(),
            "--per-second" => flags.per_second = number() as u32,
            "--cursors" => flags.cursors = number() > 0,
            "--ramp" => flags.ramp = number() as usize,
            "--flood" => flags.flood = number() as usize,
            "--burst" => flags.burst = number() as usize,
            "--in-flight" => flags.in_flight = number() as usize,
            "--json-edits" => flags.json_edits = number() as usize,
            "--readers" => flags.readers = number() as usize,
            "--open" => flags.open = long_text(&value),
            "--text" => flags.text = long_text(&value),
            "--tail" => flags.tail = number() as usize,
            "--times" => flags.times = number() as usize,
            _ => panic!("unknown option {name}"),
        }
    }
    flags
}

/// Generates a document with the given number of edits, or reads a Yjs update file.
fn long_text(source: &str) -> Vec<u8> {
    let mut rng = rustidocs_runtime::rng::Rng::from_seed(7);
    match source.parse() {
        Ok(edits) => long_text::generate(edits, |bound| rng.below(bound)).into(),
        Err(_) => std::fs::read(source).unwrap_or_else(|error| panic!("{source}: {error}")),
    }
}
