//! The soak test's programs: one imports files, and an agent edits documents over MCP.
//!
//! Both retry a request that the service rejects as unavailable, as the API's guide recommends.

use std::collections::BTreeMap;
use std::fmt;

use rustidocs_runtime::testing::wait;
use rustidocs_runtime::time::{Duration, Instant};
use serde_json::{Value, json};

use super::super::Deployment;
use crate::support::http::{TestResponse, send, send_text};

/// The time between two steps of the agent.
const STEP: Duration = Duration::from_secs(2);
/// A file is imported once in this many steps.
const STEPS_PER_IMPORT: usize = 10;
/// The number of paragraphs or rows in an imported file.
const IMPORTED_LINES: usize = 300;

/// A spreadsheet that the agent keeps updating in all rounds.
const LEDGER: &str = "ledger";
const LEDGER_ACCOUNTS: usize = 20;

pub(super) fn create_ledger(team: &Deployment) {
    let ledger = json!({ "kind": "sheet", "id": LEDGER, "content": "Account,Balance\nopening,0\n" });
    let response = team.request(0, "POST /documents", Some(ledger));
    assert_eq!(response.status, 201, "{}", response.body);
}

/// The work that the service has acknowledged in one round.
pub(super) struct Scripts {
    round: usize,
    steps: usize,
    /// The lines that each document must contain, by id.
    lines: BTreeMap<String, Vec<String>>,
    /// The last balance of each account in the ledger.
    balances: BTreeMap<String, usize>,
}

impl Scripts {
    pub(super) fn start(team: &Deployment, round: usize) -> Scripts {
        let scripts = Scripts { round, steps: 0, lines: BTreeMap::new(), balances: BTreeMap::new() };
        let notes = json!({ "kind": "text", "id": scripts.notes_id(), "title": "Notes" });
        call_tool(team, 0, "create_document", &notes).unwrap();
        scripts
    }

    fn notes_id(&self) -> String {
        format!("notes-{}", self.round)
    }

    /// Returns the ids of the documents that were created in this round.
    pub(super) fn documents(&self) -> impl Iterator<Item = &String> {
        self.lines.keys()
    }

    /// Sends the next requests to one of these machines, in turn, and waits until more are due.
    pub(super) fn step(&mut self, team: &Deployment, machines: &[u8]) {
        let next_step = Instant::now() + STEP;
        let machine = machines[self.steps % machines.len()];
        self.run_agent(team, machine);
        if self.steps.is_multiple_of(STEPS_PER_IMPORT) {
            self.import(team, machine);
        }
        self.steps += 1;
        std::thread::sleep(next_step.saturating_duration_since(Instant::now()));
    }

    fn run_agent(&mut self, team: &Deployment, machine: u8) {
        let retry = |tool: &str, arguments: Value| {
            wait::until_some(tool, || call_tool(team, machine, tool, &arguments))
        };
        let account = format!("account {}", self.steps % LEDGER_ACCOUNTS);
        let balance = self.round * 1_000 + self.steps;
        let records = json!([{ "fields": { "Account": account, "Balance": balance } }]);
        let upsert = json!({ "document": LEDGER, "table": "Sheet1", "key": ["Account"], "records": records });
        retry("upsert_records", upsert);
        self.balances.insert(account, balance);

        // Appending is not idempotent, so it is not retried.
        let line = format!("<note {}>", self.steps);
        let commands = json!([{ "do": "append", "text": format!("{line}\n") }]);
        let edit = json!({ "document": self.notes_id(), "commands": commands });
        if call_tool(team, machine, "edit_document", &edit).is_some() {
            self.lines.entry(self.notes_id()).or_default().push(line);
        }
        retry("search", json!({ "search": "item" }));
    }

    /// Imports a web page or a CSV file, in turn.
    fn import(&mut self, team: &Deployment, machine: u8) {
        let items = (0..IMPORTED_LINES).map(|number| format!("item {number} of step {}.", self.steps));
        let items: Vec<String> = items.collect();
        let (name, file): (&str, String) = if (self.steps / STEPS_PER_IMPORT).is_multiple_of(2) {
            ("page.html", items.iter().map(|item| format!("<p>{item}</p>")).collect())
        } else {
            ("list.csv", items.iter().map(|item| format!("{item},{}\n", item.len())).collect())
        };
        let id = format!("import-{}-{}", self.round, self.steps);
        let path = format!("/imports?name={name}&id={id}");
        let bearer = format!("Bearer {}", team.token);
        wait::until("the file is imported", || {
            let headers = [("authorization", &*bearer), ("content-type", "application/octet-stream")];
            let response = send_text(&team.address(machine), ("POST", &path), &headers, &file);
            // 409 means that an attempt which was reported as unavailable has created the document.
            assert!([201, 409, 503].contains(&response.status), "{id}: {}", response.body);
            response.status != 503
        });
        self.lines.insert(id, items);
    }

    pub(super) fn assert_documents_are_stored(&self, team: &Deployment, machine: u8) {
        for (id, lines) in &self.lines {
            let content = team.request(machine, &format!("GET /documents/{id}/content"), None).body;
            let lost: Vec<_> = lines.iter().filter(|line| content.matches(*line).count() != 1).collect();
            assert!(lost.is_empty(), "{id} has missing or duplicated lines: {lost:?}\n{content}");
        }
    }

    pub(super) fn assert_ledger_is_current(&self, team: &Deployment, machine: u8) {
        let csv = team.request(machine, &format!("GET /documents/{LEDGER}/content?as=csv"), None).body;
        for (account, balance) in &self.balances {
            let rows: Vec<&str> = csv.lines().filter(|row| row.starts_with(&format!("{account},"))).collect();
            assert_eq!(rows, [format!("{account},{balance}")], "{csv}");
        }
    }
}

impl fmt::Display for Scripts {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} steps of the agent and {} imports", self.steps, self.lines.len() - 1)
    }
}

/// Calls an MCP tool. Returns `None` if the service is unavailable, and panics on any other error.
fn call_tool(team: &Deployment, machine: u8, tool: &str, arguments: &Value) -> Option<TestResponse> {
    let params = json!({ "name": tool, "arguments": arguments });
    let call = json!({ "jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params });
    let bearer = format!("Bearer {}", team.token);
    let headers = [("authorization", &*bearer), ("accept", "application/json, text/event-stream")];
    let response = send(&team.address(machine), "POST", "/mcp", &headers, Some(call));
    if response.status == 503 {
        return None;
    }
    assert_eq!(response.status, 200, "{tool}: {}", response.body);
    let result = &response.json()["result"];
    if result["isError"] != true {
        return Some(response);
    }
    let error: Value = serde_json::from_str(result["content"][0]["text"].as_str().unwrap()).unwrap();
    assert_eq!(error["status"], 503, "{tool}: {error}");
    None
}
