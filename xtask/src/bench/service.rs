//! Compares the document service with Hocuspocus: processor time for edits and deliveries, the time of a
//! keystroke, opening a long document, and the cost of documents that are only open.
//!
//! The loads are those of `doc-service/examples/load`. It also reads the figures of the server processes.

use std::net::{SocketAddr, TcpStream};
use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};
use std::{fs, thread};

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

use super::report::{Goal, Row, Section, figure, median};
use super::server::free_port;
use crate::child::Service;
use crate::repository::{built, root};
use crate::setup;

/// The folder of Hocuspocus with its packages.
const HOCUSPOCUS: &str = "xtask/hocuspocus";
/// The processor core of both servers, and that of the load.
const SERVERS_CORE: &str = "0";
const LOAD_CORE: &str = "1";
const START_DEADLINE: Duration = Duration::from_secs(20);
/// A round takes about three minutes.
const ROUNDS_MAX: usize = 3;

/// The options of the loads. [`HOW`] says the same in words.
const BURST: &str = "--burst 10000 --in-flight 100";
const CROWD: &str = "--clients 200 --per-second 5 --seconds 5";
/// Hocuspocus stores 10 s after the first edit and 2 s after the last. So these times of 8 and 18 s give it
/// one store for each 10 s, as endless typing would.
const LONG_TEXT: &str = "--text 270000 --clients 1 --per-second 2 --seconds 18";
const MANY_DOCUMENTS: &str = "--documents 200 --clients 1 --per-second 2 --seconds 8";
const ROOM: &str = "--clients 100 --typists 10 --per-second 5 --seconds 8";
const IDLE: &str = "--documents 1000 --idle 2000 --seconds 15";
const COLD_OPEN: &str = "--open 270000 --times 5";

const HOW: &str = "\
- **Edits:** one client sends 10,000 letters. At most 100 are on their way to it and to a second client.
- **200 people** type 5 letters a second each in one document, for 5 s. Everybody gets every letter.
- **Long text:** one person types 2 letters a second at its end, for 18 s.
- **200 documents:** each typist types 2 letters a second, for 8 s.
- **Room of 100:** ten of them type 5 letters a second each, for 8 s.
- **Open documents:** a fresh server gets 1,000 documents, each with one client that pastes 2,000 letters. \
The memory is the growth of the resident memory. Then nobody sends anything for 15 s. The result is our share \
of a core, in percent.
- **Cold open:** the long text was stored and closed. The time begins with the connection, and ends when the \
client has received everything. It is the median of 5 openings.";

/// The results of one load as JSON, round by round: ours and that of Hocuspocus.
type Rounds = Vec<[String; 2]>;

/// The table of this part.
pub(super) fn measure(rounds: usize) -> Result<Vec<Section>, String> {
    let rounds = rounds.min(ROUNDS_MAX);
    setup::install_node_packages(&root().join(HOCUSPOCUS))?;
    // The servers and the load inherit the limit. The usual 1,024 files are too few for 1,000 documents.
    let files = getrlimit(Resource::Nofile);
    setrlimit(Resource::Nofile, Rlimit { current: files.maximum, ..files })
        .map_err(|error| format!("the limit of open files: {error}"))?;
    let idle: Rounds = (0..rounds)
        .map(|_| {
            let ours = DocumentServer::ours()?.load(IDLE)?;
            Ok([ours, DocumentServer::hocuspocus()?.load(IDLE)?])
        })
        .collect::<Result<_, String>>()?;
    let servers = [DocumentServer::ours()?, DocumentServer::hocuspocus()?];
    let in_turn = |rounds: usize, load: &str| -> Result<Rounds, String> {
        (0..rounds).map(|_| Ok([servers[0].load(load)?, servers[1].load(load)?])).collect()
    };
    let (burst, crowd) = (in_turn(rounds, BURST)?, in_turn(rounds, CROWD)?);
    let (long_text, many) = (in_turn(rounds, LONG_TEXT)?, in_turn(rounds, MANY_DOCUMENTS)?);
    let (room, cold_open) = (in_turn(rounds, ROOM)?, in_turn(1, COLD_OPEN)?);

    let named = |name: &'static str| move |json: &str| figure(json, name);
    let cpu = |count: f64, of: &'static str| {
        move |json: &str| Ok(figure(json, "cpu_ms")? * count / figure(json, of)?)
    };
    let deliveries = cpu(1e3, "deliveries");
    let letter = cpu(1.0, "keystrokes");
    let share = named("percent_of_core");
    let rows = vec![
        compared("1,000 edits through one document: processor time", &burst, "ms", 0.2, cpu(1e3, "edits"))?,
        compared("1,000 deliveries to 200 people who type: processor time", &crowd, "ms", 0.5, deliveries)?,
        compared("a letter of theirs, from one to another: p99", &crowd, "ms", 0.5, named("p99"))?,
        compared("a letter in a text of 270,000 edits: processor time", &long_text, "ms", 0.8, letter)?,
        compared("a letter in 200 documents with one typist each: processor time", &many, "ms", 0.6, letter)?,
        compared(
            "1,000 deliveries in a room of 100, where 10 type: processor time",
            &room,
            "ms",
            0.7,
            deliveries,
        )?,
        compared(
            "an open document with its connection: memory",
            &idle,
            "KiB",
            0.8,
            named("kib_per_document"),
        )?,
        compared("cold open of the long text, until received", &cold_open, "ms", 0.1, named("median_ms"))?,
        Row {
            figure: median(idle.iter().map(|[ours, _]| share(ours)).collect::<Result<_, _>>()?),
            ..compared("1,000 open documents, nobody types: share of a core", &idle, "%", 1.0, share)?
        },
    ];
    let how = format!(
        "`rustidocs-server --data` with its node, and Hocuspocus 4 with SQLite, run on one core. The load runs \
         on another. Processor time and memory are those of all processes of a server. The time counts from \
         the first edit until 3.5 s after the last, when both have stored the documents. Opening and closing \
         do not count. There are {rounds} rounds in turn. After each, all clients must have the same \
         document.\n\n{HOW}"
    );
    Ok(vec![Section { title: "Document service against Hocuspocus".into(), peer: "Hocuspocus", how, rows }])
}

/// Makes the row of a figure. The goal is the highest ratio to Hocuspocus.
fn compared(
    what: &str,
    rounds: &Rounds,
    unit: &str,
    most: f64,
    read: impl Fn(&str) -> Result<f64, String>,
) -> Result<Row, String> {
    let rounds = rounds
        .iter()
        .map(|[ours, peer]| Ok((read(ours)?, read(peer)?)))
        .collect::<Result<Vec<_>, String>>()?;
    let middle = |figure: fn(&(f64, f64)) -> f64| median(rounds.iter().map(figure).collect());
    Ok(Row {
        what: what.into(),
        ours: format!("{:.2} {unit}", middle(|round| round.0)),
        peer: format!("{:.2} {unit}", middle(|round| round.1)),
        figure: middle(|(ours, peer)| ours / peer),
        goal: Goal::AtMost(most),
    })
}

/// A running document server with its files in a folder of its own.
struct DocumentServer {
    protocol: &'static str,
    address: String,
    process: Service,
    folder: PathBuf,
}

impl DocumentServer {
    fn ours() -> Result<DocumentServer, String> {
        let program = built("release").join("rustidocs-server").display().to_string();
        DocumentServer::start("y-websocket", |port, folder| {
            let listen = format!("127.0.0.1:{port}");
            let flags = ["--listen", &listen, "--data", folder, "--idle-after", "1s", "--log", "warn"];
            [program.as_str()].into_iter().chain(flags).map(str::to_owned).collect()
        })
    }

    fn hocuspocus() -> Result<DocumentServer, String> {
        let packages = root().join(HOCUSPOCUS);
        let path = |file: &str| packages.join(file).display().to_string();
        DocumentServer::start("hocuspocus", |port, folder| {
            let database = format!("{folder}/documents.sqlite");
            vec![path("node_modules/.bin/node"), path("server.mjs"), port.to_string(), database]
        })
    }

    /// Starts the program that `command` returns for a port and a folder.
    fn start(
        protocol: &'static str,
        command: impl Fn(u16, &str) -> Vec<String>,
    ) -> Result<DocumentServer, String> {
        let port = free_port()?;
        let folder = std::env::temp_dir().join(format!("rustidocs-bench-{}-{port}", std::process::id()));
        fs::create_dir_all(&folder).map_err(|error| format!("{}: {error}", folder.display()))?;
        let command = command(port, &folder.to_string_lossy());
        let mut arguments = vec!["--cpu-list", SERVERS_CORE];
        arguments.extend(command.iter().map(String::as_str));
        let process = Service::start(protocol, "taskset".as_ref(), &arguments)?;
        let mut server = DocumentServer { protocol, address: format!("127.0.0.1:{port}"), process, folder };
        let deadline = Instant::now() + START_DEADLINE;
        while TcpStream::connect(SocketAddr::from(([127, 0, 0, 1], port))).is_err() {
            if let Some(how) = server.process.ended() {
                return Err(how);
            }
            if Instant::now() > deadline {
                return Err(format!("{protocol}: nothing listens on port {port}"));
            }
            thread::sleep(Duration::from_millis(50));
        }
        Ok(server)
    }

    /// Runs the load generator on new documents, and returns its result.
    fn load(&self, options: &str) -> Result<String, String> {
        let output = Command::new("taskset")
            .args(["--cpu-list", LOAD_CORE])
            .arg(built("release").join("examples/load"))
            .args(["--server", &self.address, "--protocol", self.protocol])
            .args(["--pid", &self.process.pid().to_string()])
            .args(options.split(' '))
            .stderr(Stdio::inherit())
            .output()
            .map_err(|error| format!("load: {error}"))?;
        if !output.status.success() {
            return Err(format!("load {options}: {}", output.status));
        }
        let json = String::from_utf8_lossy(&output.stdout).trim().to_owned();
        println!("{} {options}: {json}", self.protocol);
        Ok(json)
    }
}

impl Drop for DocumentServer {
    fn drop(&mut self) {
        self.process.stop();
        let _ = fs::remove_dir_all(&self.folder);
    }
}
