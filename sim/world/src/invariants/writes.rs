//! Every API write is applied exactly once, in order, and to the latest text, whichever service it reaches.
//!
//! All clients append numbered words such as `<stream.7>` to one document. The HTTP clients also compete to
//! increment a counter in it, by replacing the last value that they received.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::error::Error;
use std::rc::Rc;
use std::time::Duration;

use doc_service::room::save::load;
use rustidocs_document::{DocumentKind, text};
use rustidocs_runtime::client::document::DocumentClient;
use rustidocs_runtime::client::{Client, Command};
use rustidocs_runtime::rng::Rng;
use shared::names::DocumentId;
use shared::resp::Value;
use tokio::task::{JoinHandle, spawn_local};
use tokio::time::{sleep, timeout};

use crate::plan::SimFault;
use crate::router::{RequestOutcome, Router};
use crate::service;
use crate::trace;
use crate::world::{SimStage, World};

/// Number of HTTP clients. Each starts with a different service.
const HTTP_CLIENTS: usize = 2;
/// Maximum pause between a client's writes, in milliseconds.
const PAUSE_MS_MAX: u64 = 300;
/// Time after which an HTTP client tries the other service.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout for all writes to be settled after the faults are repaired.
const TIMEOUT: Duration = Duration::from_secs(60);
const POLL: Duration = Duration::from_millis(100);

/// The outcome of a write, as seen by its client.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Outcome {
    Saved,
    Rejected,
    Unknown,
}

/// The document, and the writes that clients have sent to it.
pub(crate) struct Ledger {
    world: Rc<World>,
    id: DocumentId,
    /// The number of increments that are known to be saved.
    count: Cell<usize>,
    /// The outcomes of each client's writes, in order.
    writes: RefCell<BTreeMap<String, Vec<Outcome>>>,
    clients: RefCell<Vec<JoinHandle<()>>>,
}

impl Ledger {
    /// Creates the document, and starts the clients. They write while the faults are injected.
    pub(crate) async fn start(world: &Rc<World>) -> Result<Rc<Ledger>, Box<dyn Error>> {
        let id: DocumentId = format!("ledger-{}", world.seed % 1_000).parse()?;
        let body = format!(r#"{{"id":"{id}","kind":"text","content":"count 0;"}}"#);
        let create = async {
            while !matches!(post(world, 0, "/api/v1/documents", &body).await, Some(201 | 409)) {
                sleep(POLL).await;
            }
        };
        timeout(TIMEOUT, create).await.map_err(|_| "timed out creating the ledger")?;

        let ledger = Rc::new(Ledger {
            world: Rc::clone(world),
            id,
            count: Cell::default(),
            writes: RefCell::default(),
            clients: RefCell::default(),
        });
        let mut clients =
            Vec::from_iter((0..HTTP_CLIENTS).map(|number| spawn_local(Rc::clone(&ledger).increment(number))));
        clients.push(spawn_local(Rc::clone(&ledger).append_to_stream()));
        clients.push(spawn_local(Rc::clone(&ledger).publish()));
        ledger.clients.replace(clients);
        Ok(ledger)
    }

    /// Increments the counter over HTTP. Each request is repeated with its key until it is answered.
    async fn increment(self: Rc<Self>, number: usize) {
        let client = format!("http{number}");
        let path = format!("/api/v1/documents/{}/commands", self.id);
        let mut rng = self.rng(number as u64);
        let mut service = number;
        while let Some(word) = self.next_word(&client, &mut rng).await {
            let count = self.count.get();
            let replace =
                format!(r#"{{"do":"replace","find":"count {count};","with":"count {};"}}"#, count + 1);
            let body = format!(r#"{{"idempotency_key":"{word}","commands":[{replace},{}]}}"#, append(&word));
            let status = loop {
                match post(&self.world, service, &path, &body).await {
                    Some(status @ ..500) => break status,
                    _ => service += 1,
                }
                self.world.count("writes retried");
                sleep(POLL).await;
            };

            if status == 200 {
                self.count.set(self.count.get().max(count + 1));
            }
            self.record(&client, &word, if status == 200 { Outcome::Saved } else { Outcome::Rejected });
        }
    }

    async fn append_to_stream(self: Rc<Self>) {
        let mut router = self.router(vec!["CLIENT", "CONSISTENCY", "QUORUM"]);
        let mut rng = self.rng(10);
        while let Some(word) = self.next_word("stream", &mut rng).await {
            let edit = format!(r#"{{"id":"{word}","commands":[{}]}}"#, append(&word));
            let add = ["XADD", &self.id.edits_key(), "*", "json", &edit];
            let outcome = match router.request(self.id.slot(), &add).await {
                RequestOutcome::Answered(..) => Outcome::Saved,
                RequestOutcome::Refused | RequestOutcome::Unknown => Outcome::Unknown,
            };
            self.record("stream", &word, outcome);
        }
    }

    /// Publishes edits without reading their results. Pub/sub can lose them, but must not repeat them.
    async fn publish(self: Rc<Self>) {
        let mut router = self.router(Vec::new());
        let mut rng = self.rng(11);
        while let Some(word) = self.next_word("publish", &mut rng).await {
            let edit = format!(r#"{{"commands":[{}]}}"#, append(&word));
            router.request(self.id.slot(), &["PUBLISH", &self.id.channel(), &edit]).await;
            self.record("publish", &word, Outcome::Unknown);
        }
    }

    /// Pauses, and returns a client's next word. Returns `None` once the workload has ended.
    async fn next_word(&self, client: &str, rng: &mut Rng) -> Option<String> {
        sleep(Duration::from_millis(1 + rng.below(PAUSE_MS_MAX))).await;
        let number = self.writes.borrow().get(client).map_or(0, Vec::len);
        (self.world.stage.get() <= SimStage::Load).then(|| word(client, number))
    }

    fn record(&self, client: &str, word: &str, outcome: Outcome) {
        trace::record("ledger", format_args!("{word}: {outcome:?}"));
        self.writes.borrow_mut().entry(client.to_owned()).or_default().push(outcome);
        match outcome {
            Outcome::Saved => self.world.count("writes saved"),
            Outcome::Rejected => self.world.count("writes rejected"),
            Outcome::Unknown => {}
        }
    }

    fn rng(&self, client: u64) -> Rng {
        Rng::from_seed(self.world.seed.wrapping_mul(1_000).wrapping_add(950 + client))
    }

    fn router(&self, greeting: Vec<&'static str>) -> Router {
        Router::new(self.world.machines.iter().map(|machine| machine.name.clone()).collect(), greeting)
    }

    /// Waits until every write is settled, and compares the document with the reported outcomes.
    pub(crate) async fn check(&self) -> Result<(), Box<dyn Error>> {
        let client = Client::connect(service::cluster(&self.world)).await?;
        let settled = async {
            for running in self.clients.take() {
                running.await?;
            }
            while !self.is_settled(&client).await {
                sleep(POLL).await;
            }
            Ok::<_, Box<dyn Error>>(())
        };
        timeout(TIMEOUT, settled).await.map_err(|_| "some writes to the ledger were never answered")??;

        let content = DocumentClient::new(&client, &self.id).load().await?;
        let text = text::plain_text(&load::merge(DocumentKind::Text, content)?.document)?;
        let range = Command::new("XRANGE").key(self.id.results_key()).arg("-").arg("+");
        let results = client.call(range).await?;
        let results = results.elements().unwrap_or_default().iter();
        let results =
            String::from_iter(results.filter_map(|entry| entry.elements()?.get(1)?.field("json")?.as_str()));
        if let Err(why) = self.compare(&text, &results) {
            self.world.report_failure(format!("{why} in the ledger: {text}"));
        }
        Ok(())
    }

    /// Returns true if no edit is waiting in the stream or in the journal.
    async fn is_settled(&self, client: &Client) -> bool {
        let reads = vec![
            Command::new("XLEN").key(self.id.edits_key()),
            Command::new("HEXISTS").key(self.id.journal_key()).arg("pending"),
        ];
        let replies = client.transaction(self.id.edits_key(), reads).await;
        replies.is_ok_and(|replies| replies.iter().all(|reply| *reply == Value::Int(0)))
    }

    /// Results are kept for a day, as measured by their node's clock.
    fn can_results_expire(&self) -> bool {
        const DAY_MS: i64 = 24 * 60 * 60 * 1_000;
        self.world
            .plan
            .faults
            .iter()
            .any(|planned| matches!(planned.fault, SimFault::Clock(_, ms) if ms.abs() >= DAY_MS))
    }

    fn compare(&self, text: &str, results: &str) -> Result<(), String> {
        let mut expected_bytes = 0;
        let mut increments = 0;
        for (client, outcomes) in self.writes.borrow().iter() {
            let mut previous = 0;
            for (number, outcome) in outcomes.iter().enumerate() {
                let word = word(client, number);
                let positions = Vec::from_iter(text.match_indices(&word).map(|(at, _)| at));
                match (outcome, &positions[..]) {
                    (Outcome::Saved, &[at]) if at < previous => {
                        return Err(format!("{word} is out of order"));
                    }
                    (Outcome::Saved, &[at]) => previous = at,
                    (Outcome::Rejected | Outcome::Unknown, []) | (Outcome::Unknown, [_]) => {}
                    _ => return Err(format!("{word} is {outcome:?}, and occurs {} times", positions.len())),
                }

                let answers = results.matches(&word).count();
                let has_expired = answers == 0 && self.can_results_expire();
                if client == "stream" && answers != positions.len() && !has_expired {
                    return Err(format!("{word} has {answers} results"));
                }
                increments += usize::from(client.starts_with("http")) * positions.len();
                expected_bytes += word.len() * positions.len();
            }
        }

        let counter = format!("count {increments};");
        if !text.starts_with(&counter) || text.len() != counter.len() + expected_bytes {
            return Err(format!("expected \"{counter}\" and the clients' words"));
        }
        Ok(())
    }
}

fn word(client: &str, number: usize) -> String {
    format!("<{client}.{number}>")
}

fn append(word: &str) -> String {
    format!(r#"{{"do":"append","text":"{word}"}}"#)
}

/// Sends a request to one of the services. Returns the status, or `None` if there was no response.
async fn post(world: &World, service: usize, path: &str, json: &str) -> Option<u16> {
    let host = &world.services[service % world.services.len()].name;
    let response = timeout(REQUEST_TIMEOUT, service::request(host, "POST", path, json)).await;
    response.ok()?.map(|(status, _)| status)
}
