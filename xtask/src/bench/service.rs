//! Compares the document service with Hocuspocus: CPU time for edits and deliveries, keystroke latency,
//! opening a large document, and the cost of idle open documents.
//!
//! The workloads come from `doc-service/examples/load`, which also reads the server processes' metrics.

use std::process::Command;
use std::thread;
use std::time::{Duration, Instant};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use super::report::{Goal, ReportRow, ReportSection, json_metric, median};
use super::server::{BenchServer, free_port};
use crate::child::{Run, command};
use crate::repository::{profile_dir, root};
use crate::setup;

/// The directory with Hocuspocus and its packages.
const HOCUSPOCUS: &str = "xtask/hocuspocus";
/// The CPU cores for the servers and the load generator.
const SERVERS_CORE: &str = "0";
const LOAD_CORE: &str = "1";

/// Options for the workloads that are described in [`HOW`].
const TYPISTS: &str = "--clients 2 --typists 1 --per-second 4";
const BURST: &str = "--burst 10000 --in-flight 100";
const CROWD: &str = "--clients 200 --per-second 5 --seconds 5";
/// Hocuspocus saves a document 10 s after the first edit and 2 s after the last edit. Runs that last 8 s or
/// 18 s therefore average one save every 10 s, which matches continuous typing.
const LONG_TEXT: &str = "--text 270000 --clients 1 --per-second 2 --seconds 18";
const TEN_KEYSTROKES: &str = "--text 270000 --clients 1 --per-second 5 --seconds 2";
const MANY_DOCUMENTS: &str = "--documents 200 --clients 1 --per-second 2 --seconds 8";
const ROOM: &str = "--clients 100 --typists 10 --per-second 5 --seconds 8";
const IDLE: &str = "--documents 1000 --idle 2000 --clients 1 --seconds 1";
const IDLE_PAIRS: &str = "--documents 1000 --idle 2000 --clients 2 --cursors 1 --seconds 30";
const COLD_OPEN: &str = "--open 270000 --times 5";
const COLD_OPEN_WITH_TAIL: &str = "--open 270000 --times 5 --tail 10";
const PIPELINED_JSON_EDITS: &str = "--json-edits 10000 --in-flight 10000";
const SINGLE_JSON_EDITS: &str = "--json-edits 1000 --in-flight 1";

const JSON_HOW: &str = "One client appends words to a text document over the JSON WebSocket. It either sends \
                        10,000 edits without waiting, or 1,000 edits and waits for each answer. CPU time \
                        covers `rustidocs-server --data` and its node, until 3.5 s after the last answer.";

const HOW: &str = "\
- **Typists:** each document has one user who types 4 characters per second, and one who watches. The number \
  of documents grows by a fifth every 3 s, until p99 latency exceeds 100 ms twice in a row. In the second \
  variant, each keystroke is followed by a cursor update.
- **Edits:** one client sends 10,000 keystrokes, with at most 100 in flight to a second \
  client.
- **200 users** each type 5 characters per second in one document for 5 s. Everyone else receives every \
  keystroke.
- **Long document:** one user appends 2 characters per second for 18 s.
- **Ten keystrokes:** one user types in the long document for 2 s and leaves. CPU time is measured until \
  3.5 s after that user has left.
- **200 documents:** each user types 2 characters per second for 8 s.
- **Room of 100:** ten of the users each type 5 characters per second for 8 s.
- **Open documents:** 1,000 documents are opened on a fresh server, each by one client that pastes 2,000 \
  characters. Memory is the increase in resident memory.
- **Idle documents:** the same documents have two clients each, which renew their awareness states every \
  15 s. CPU usage is measured for 30 s, as a percentage of one core.
- **Cold open:** the long document is stored, closed and reopened. The time runs from connecting until \
  the client has received the whole document, and is the median of 5 runs.";

/// Per-round JSON results of one workload, for our service and Hocuspocus.
type Rounds = Vec<[String; 2]>;

/// Runs this benchmark and returns its table.
pub(super) fn measure(rounds: usize) -> Result<Vec<ReportSection>, String> {
    setup::install_node_packages(&root().join(HOCUSPOCUS))?;
    // The servers and load generator inherit this limit. The default of 1,024 files is too low for 1,000
    // documents.
    let files = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: files.maximum, ..files })
        .map_err(|error| format!("failed to raise the open file limit: {error}"))?;
    let (typists, with_cursors) = (capacity(rounds, "--cursors 0")?, capacity(rounds, "--cursors 1")?);
    let counts = DocumentServer::rustidocs()?.count_events()?;
    let on_fresh_servers = |load: &str| -> Result<Rounds, String> {
        let round = |_| {
            let ours = DocumentServer::rustidocs()?.run_load_generator(load)?;
            Ok([ours, DocumentServer::hocuspocus()?.run_load_generator(load)?])
        };
        (0..rounds).map(round).collect()
    };
    let idle = on_fresh_servers(IDLE)?;
    let idle_pairs = on_fresh_servers(IDLE_PAIRS)?;
    let servers = [DocumentServer::rustidocs()?, DocumentServer::hocuspocus()?];
    let in_turn = |rounds: usize, load: &str| -> Result<Rounds, String> {
        (0..rounds)
            .map(|_| Ok([servers[0].run_load_generator(load)?, servers[1].run_load_generator(load)?]))
            .collect()
    };
    let (burst, crowd) = (in_turn(rounds, BURST)?, in_turn(rounds, CROWD)?);
    let (long_text, many) = (in_turn(rounds, LONG_TEXT)?, in_turn(rounds, MANY_DOCUMENTS)?);
    let (room, cold_open) = (in_turn(rounds, ROOM)?, in_turn(1, COLD_OPEN)?);
    let ten_keystrokes = in_turn(rounds, TEN_KEYSTROKES)?;
    let cold_open_with_tail = in_turn(1, COLD_OPEN_WITH_TAIL)?;

    let named = |name: &'static str| move |json: &str| json_metric(json, name);
    let cpu = |count: f64, of: &'static str| {
        move |json: &str| Ok(json_metric(json, "cpu_ms")? * count / json_metric(json, of)?)
    };
    let deliveries = cpu(1e3, "deliveries");
    let letter = cpu(1.0, "keystrokes");
    let typists_row = |what, rounds| {
        row(what, rounds, "typists", 0.0, named("sustained"))
            .map(|row| ReportRow { goal: Goal::AtLeast(4.0), ..row })
    };
    let rows = vec![
        typists_row("typists on one core", &typists)?,
        typists_row("typists with cursors on one core", &with_cursors)?,
        row("1,000 edits to one document: CPU time", &burst, "ms", 0.2, cpu(1e3, "edits"))?,
        row("1,000 deliveries with 200 users typing: CPU time", &crowd, "ms", 0.5, deliveries)?,
        row("keystroke latency with 200 users typing: p99", &crowd, "ms", 0.5, named("p99"))?,
        row("one keystroke in a document with 270,000 edits: CPU time", &long_text, "ms", 0.7, letter)?,
        row("a keystroke in the long document, including closing it", &long_text, "ms", 0.8, |json| {
            Ok(json_metric(json, "with_closing_ms")? / json_metric(json, "keystrokes")?)
        })?,
        row(
            "ten keystrokes in the long document, then closing it: CPU time",
            &ten_keystrokes,
            "ms",
            1.0,
            named("with_closing_ms"),
        )?,
        row("one keystroke, 200 documents with one user each: CPU time", &many, "ms", 0.5, letter)?,
        row(
            "1,000 deliveries in a room of 100 with 10 users typing: CPU time",
            &room,
            "ms",
            0.6,
            deliveries,
        )?,
        row("one open document and its connection: memory", &idle, "KiB", 0.7, named("kib_per_document"))?,
        row("cold open of the long document: load time", &cold_open, "ms", 0.1, named("median_ms"))?,
        row(
            "cold open after a session of ten keystrokes",
            &cold_open_with_tail,
            "ms",
            0.1,
            named("median_ms"),
        )?,
        row(
            "1,000 idle documents with 2,000 connections: CPU usage",
            &idle_pairs,
            "%",
            1.0,
            named("percent_of_core"),
        )?,
    ];
    let how = format!(
        "`rustidocs-server --data` (including its node) and Hocuspocus 4 with SQLite run on one core, and \
         the load generator runs on another. CPU time and memory cover all of a server's processes. CPU \
         time is measured from the first edit until 3.5 s after the last, by which point both servers \
         have stored the documents. Opening and closing are excluded unless noted. There are {rounds} \
         alternating rounds, and all clients must converge after each one.\n\n\
         {HOW}{counts}"
    );
    let comparison = ReportSection::new("Document service vs. Hocuspocus", "Hocuspocus", &how, rows);
    Ok(vec![comparison, json_edits(rounds, &servers[0])?])
}

/// Measures how much batching saves when a client pipelines its JSON edits.
fn json_edits(rounds: usize, server: &DocumentServer) -> Result<ReportSection, String> {
    let round = |_| {
        Ok([server.run_load_generator(PIPELINED_JSON_EDITS)?, server.run_load_generator(SINGLE_JSON_EDITS)?])
    };
    let rounds: Rounds = (0..rounds).map(round).collect::<Result<_, String>>()?;
    let per_thousand = |json: &str| Ok(1e3 * json_metric(json, "cpu_ms")? / json_metric(json, "edits")?);
    let pipelined = row("1,000 pipelined JSON edits: CPU time", &rounds, "ms", 0.2, per_thousand)?;
    let rows = vec![ReportRow { ratio: None, ..pipelined }];
    Ok(ReportSection::new("JSON edits", "one at a time", JSON_HOW, rows))
}

/// Finds how many typists each server sustains. Each round uses fresh servers, and starts a little below the
/// previous result.
fn capacity(rounds: usize, options: &str) -> Result<Rounds, String> {
    let mut first = [1_000, 250];
    let mut ramp = |index: usize, start: fn() -> Result<DocumentServer, String>| loop {
        let load = format!("{TYPISTS} {options} --seconds 3 --documents 9000 --ramp {}", first[index]);
        let json = start()?.run_load_generator(&load)?;
        let sustained = json_metric(&json, "sustained")? as usize;
        first[index] = if sustained > 0 { sustained * 3 / 4 } else { first[index] / 2 };
        if first[index] == 0 {
            return Err(format!("the server cannot sustain any load: {load}"));
        } else if sustained > 0 {
            return Ok(json);
        }
    };
    (0..rounds)
        .map(|_| Ok([ramp(0, DocumentServer::rustidocs)?, ramp(1, DocumentServer::hocuspocus)?]))
        .collect()
}

/// Builds the report row for a metric. The goal is the highest acceptable ratio of our result to the
/// Hocuspocus result.
fn row(
    what: &str,
    rounds: &Rounds,
    unit: &str,
    most: f64,
    read: impl Fn(&str) -> Result<f64, String>,
) -> Result<ReportRow, String> {
    let rounds = rounds
        .iter()
        .map(|[ours, peer]| Ok((read(ours)?, read(peer)?)))
        .collect::<Result<Vec<_>, String>>()?;
    let digits = if unit == "typists" { 0 } else { 2 };
    let middle = |figure: fn(&(f64, f64)) -> f64| median(rounds.iter().map(figure).collect());
    let ratio = middle(|(ours, peer)| ours / peer);
    let ours = format!("{:.digits$} {unit}", middle(|round| round.0));
    let peer = format!("{:.digits$} {unit}", middle(|round| round.1));
    Ok(ReportRow::new(what, ours, ratio, Goal::AtMost(most)).versus(peer))
}

/// A running document server with its own data directory.
struct DocumentServer {
    protocol: &'static str,
    server: BenchServer,
}

impl DocumentServer {
    fn rustidocs() -> Result<DocumentServer, String> {
        let program = profile_dir("release").join("rustidocs-server").display().to_string();
        let port = free_port()?;
        let flags = format!("--listen 127.0.0.1:{port} --data DIR --idle-after 1s --log warn");
        DocumentServer::start("y-websocket", port, &[&program], &flags)
    }

    fn hocuspocus() -> Result<DocumentServer, String> {
        let script = root().join(HOCUSPOCUS).join("server.mjs").display().to_string();
        let port = free_port()?;
        DocumentServer::start("hocuspocus", port, &["node", &script], &format!("{port} DIR/documents.sqlite"))
    }

    /// Starts `program` on the servers' core.
    fn start(protocol: &'static str, port: u16, program: &[&str], flags: &str) -> Result<Self, String> {
        let arguments = [&["--cpu-list", SERVERS_CORE], program].concat().into_iter().chain(flags.split(' '));
        Ok(DocumentServer { protocol, server: BenchServer::spawn("taskset".as_ref(), port, arguments)? })
    }

    /// Returns a paragraph with the wake-ups, system calls and allocations per keystroke.
    fn count_events(&self) -> Result<String, String> {
        let mut count = Command::new("bash");
        let pid = self.server.process.pid().to_string();
        count.arg(root().join(HOCUSPOCUS).join("count.sh")).args([&pid, "2000"]);
        let counting = thread::spawn(move || {
            // Skips opening the documents and saving them for the first time.
            thread::sleep(Duration::from_secs(5));
            (count.output().ok().filter(|output| output.status.success()), Instant::now())
        });
        let typing_ends = Instant::now() + Duration::from_secs(25);
        self.run_load_generator(&format!("{TYPISTS} --documents 500 --seconds 25"))?;
        Ok(match counting.join() {
            Ok((Some(output), at)) if at <= typing_ends => format!(
                "\n\nWith 500 typists, a keystroke costs the service and its node {}, including snapshots.",
                String::from_utf8_lossy(&output.stdout).trim()
            ),
            _ => "\n\nWake-ups, system calls and allocations were not counted. This needs perf and root."
                .into(),
        })
    }

    /// Runs the load generator on new documents, and returns its result.
    fn run_load_generator(&self, options: &str) -> Result<String, String> {
        let (protocol, port, pid) = (self.protocol, self.server.port, self.server.process.pid());
        let json = command(&format!("taskset --cpu-list {LOAD_CORE}"))
            .arg(profile_dir("release").join("examples/load"))
            .args(format!("--server 127.0.0.1:{port} --protocol {protocol} --pid {pid} {options}").split(' '))
            .read()?;
        println!("{protocol} {options}: {}", json.trim());
        Ok(json)
    }
}
