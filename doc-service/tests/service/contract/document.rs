//! The documents of a run, and the checks of their final content.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicUsize;

use parking_lot::{FairMutex, Mutex};
use rustidocs_runtime::testing::Cluster;
use serde_json::{Value, json};

use super::Clause;
use super::edit::Base;
use super::oracle::Oracle;
use super::run::{Run, Stuck};
use super::subscriber::{CHANNEL_SUBSCRIBER, CHECKED_EVENTS, SOCKET_SUBSCRIBER};
use super::transport::{Transport, http, set};
use super::typist::{TYPISTS, typist_name};
use crate::support::http::send;

/// The first word of the lines that the workloads change. Users type after it, and the workloads change the
/// words between `=` and `;`. Other lines are appended.
pub(super) const LABELS: [&str; 3] = ["price", "counter", "list"];
const INITIAL_TEXT: &str = "price = $0000a ;\ncounter = #0000 ;\nlist = @0000 ;\nlog\n";

/// A text document.
pub(super) struct Document {
    pub(super) id: String,
    /// The transports that write to the document.
    pub(super) transports: Vec<Transport>,
    pub(super) oracle: Mutex<Oracle>,
    /// The current text of each subscriber, and of each typist that has finished.
    pub(super) copies: Mutex<BTreeMap<String, Base>>,
    /// Number of `conflict` events on the document's channel.
    pub(super) reported_conflicts: AtomicUsize,
    /// Held from a `SET` until it is merged. As in Redis, a second `SET` would overwrite the first.
    pub(super) set_lock: FairMutex<()>,
}

/// The spreadsheet in which all clients upsert records.
pub(super) struct Sheet {
    pub(super) id: String,
    pub(super) oracle: Mutex<Oracle>,
}

impl Document {
    pub(super) fn create(run: &Run, cluster: &Cluster, name: &str, transports: Vec<Transport>) -> Document {
        let id = id_on_first_shard(cluster, name);
        create(run, json!({ "kind": "text", "id": id, "content": INITIAL_TEXT }));
        Document {
            id,
            transports,
            oracle: Mutex::new(oracle_with(INITIAL_TEXT)),
            copies: Mutex::default(),
            reported_conflicts: AtomicUsize::new(0),
            set_lock: FairMutex::new(()),
        }
    }

    /// Waits until everyone has the same text, and compares it with the oracle.
    pub(super) fn check(&self, run: &Run) {
        let mut text = String::new();
        let converged = run.poll(Clause::Convergence, || {
            text = http::read_text(&run.services[0], &self.id)?.text;
            self.compare_copies(run, &text)
        });
        if let Err(Stuck(clause, detail)) = converged {
            run.report(clause, &self.id, detail);
        }

        for (clause, detail) in self.oracle.lock().check(&text) {
            run.report(clause, &self.id, detail);
        }
        for subscriber in [SOCKET_SUBSCRIBER, CHANNEL_SUBSCRIBER] {
            if run.counted(CHECKED_EVENTS, &format!("{} {subscriber}", self.id)) == 0 {
                run.report(Clause::Coverage, &self.id, format!("the {subscriber} saw no API client's edit"));
            }
        }
    }

    fn compare_copies(&self, run: &Run, text: &str) -> Result<(), String> {
        let mut copies = self.copies.lock().clone();
        copies.insert("other service".to_owned(), http::read_text(&run.services[1], &self.id)?);
        copies.insert("snapshot".to_owned(), set::read_snapshot(run, &self.id)?);

        let others = [SOCKET_SUBSCRIBER, CHANNEL_SUBSCRIBER, "other service", "snapshot"].map(str::to_owned);
        let mut differences = Vec::new();
        for name in (0..TYPISTS).map(typist_name).chain(others) {
            match copies.get(&name) {
                Some(copy) if copy.text == text => {}
                Some(copy) => {
                    differences.push(format!("the {name} has {}", first_difference(&copy.text, text)))
                }
                None => differences.push(format!("the {name} has no text")),
            }
        }
        if differences.is_empty() { Ok(()) } else { Err(differences.join("; ")) }
    }
}

impl Sheet {
    pub(super) fn create(run: &Run, cluster: &Cluster, name: &str) -> Sheet {
        let id = id_on_first_shard(cluster, &format!("{name}-sheet"));
        create(run, json!({ "kind": "sheet", "id": id, "content": "item,count\ntea,1\n" }));
        Sheet { id, oracle: Mutex::new(oracle_with("item tea")) }
    }

    /// Compares the keys of the records with the oracle.
    pub(super) fn check(&self, run: &Run) {
        let checked = run.poll(Clause::Upsert, || {
            let csv = set::read_snapshot(run, &self.id)?.text;
            let keys: Vec<&str> = csv.lines().filter_map(|line| line.split(',').next()).collect();
            let violations = self.oracle.lock().check(&keys.join(" "));
            if violations.is_empty() { Ok(()) } else { Err(format!("{violations:?}")) }
        });
        if let Err(Stuck(clause, detail)) = checked {
            run.report(clause, &self.id, detail);
        }
    }
}

/// Returns the end of the line with this label: the part that API clients change.
pub(super) fn values<'a>(text: &'a str, label: &str) -> &'a str {
    let line = text.lines().find(|line| line.starts_with(label)).unwrap_or_default();
    line.split_once(" = ").map_or(line, |(_, values)| values)
}

/// Creates a document through the first service.
pub(super) fn create(run: &Run, body: Value) {
    let response = send(&run.services[0], "POST", "/documents", &[], Some(body));
    assert_eq!(response.status, 201, "{response:?}");
}

/// Returns an id on the first shard, so that killing one primary affects every document.
fn id_on_first_shard(cluster: &Cluster, name: &str) -> String {
    let mut ids = (0..).map(|number| format!("{name}-{number}"));
    ids.find(|id| cluster.owner_of(id) == 0).unwrap()
}

fn oracle_with(text: &str) -> Oracle {
    let mut oracle = Oracle::default();
    for word in text.split_whitespace() {
        oracle.record_sent(word, "http");
        oracle.record_applied(word);
    }
    oracle
}

fn first_difference(text: &str, expected: &str) -> String {
    match text.lines().zip(expected.lines()).find(|(line, expected)| line != expected) {
        Some((line, expected)) => format!("{line:?} instead of {expected:?}"),
        None => format!("{} lines instead of {}", text.lines().count(), expected.lines().count()),
    }
}
