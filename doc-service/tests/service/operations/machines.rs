//! Tests multi-machine clusters, using a network namespace for each machine. The tests run the documented
//! setup and administration commands while simulated users edit documents.

mod lost_disk;
mod partial_failures;
mod rolling_upgrade;
mod silent_machine;
mod soak;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use rustidocs_runtime::testing::guide::{NAMES, Servers, commands};
use rustidocs_runtime::testing::machines::run_isolated;
use rustidocs_runtime::testing::{Process, cases, wait};
use rustidocs_runtime::time::{Duration, Instant, sleep, timeout};
use serde_json::json;
use shared::limits::SLOTS;
use shared::slot::Slot;
use tokio::runtime::Runtime;
use tokio::task::JoinSet;

use super::clock::{assert_not_in_future, fake_time_env};
use crate::support::http::{TestResponse, send};
use crate::support::ws::{Ws, new_doc};

const PEOPLE: usize = 20;

/// Two documents on each of the three machines.
const DOCUMENTS: [&str; 6] = ["b", "f", "c", "g", "a", "d"];

const TYPING_PAUSE: Duration = Duration::from_millis(300);

/// Results for all simulated users: the saved words, the closed connections, and the longest wait.
#[derive(Default)]
struct TypingRecord {
    /// Words reported as saved, per user.
    saved: [Vec<String>; PEOPLE],
    /// Closed connections, as (machine, reason).
    closed: Vec<(usize, String)>,
    longest_wait: Duration,
}

impl TypingRecord {
    fn word_count(&self) -> usize {
        self.saved.iter().map(Vec::len).sum()
    }
}

/// The documents that the simulated users type in, and their speed.
#[derive(Clone)]
struct Typing {
    documents: [String; DOCUMENTS.len()],
    /// The pause after each word.
    pause: Duration,
}

impl Default for Typing {
    fn default() -> Typing {
        Typing { documents: DOCUMENTS.map(str::to_owned), pause: TYPING_PAUSE }
    }
}

impl Typing {
    fn document_of(&self, person: usize) -> &str {
        &self.documents[person % self.documents.len()]
    }
}

struct Deployment {
    services: [Option<Process>; 4],
    servers: Servers,
    token: String,
    typing: Typing,
    record: Arc<Mutex<TypingRecord>>,
    is_done: Arc<AtomicBool>,
    people: JoinSet<()>,
    runtime: Runtime,
}

impl Deployment {
    /// Starts the first machine with this command, and creates an administrator's token.
    fn new(start: &str) -> Deployment {
        Deployment::on(Servers::new(4), start)
    }

    fn on(servers: Servers, start: &str) -> Deployment {
        let [link] = commands("Invite users");
        let services = [Some(servers.start_server(0, start)), None, None, None];
        let link = servers.run(&link.replace("write", "admin"));
        let (token, runtime) = (link.split_once('#').unwrap().1.to_owned(), Runtime::new().unwrap());
        let (typing, record, is_done, people) = Default::default();
        Deployment { services, servers, token, typing, record, is_done, people, runtime }
    }

    /// Starts with a document on a single machine, prepares that machine for a cluster, and lets users type.
    fn start_typing() -> Deployment {
        let [copy, first, ..] = commands::<5>("Add machines");
        let mut team = Deployment::new(&Deployment::start_command());
        team.request(0, "POST /documents", Some(json!({ "kind": "text", "id": "old" })));
        team.stop(0);
        team.servers.run(&copy);
        team.services[0] = Some(team.servers.start_server(0, &first));
        team.add_typists();
        team
    }

    fn add_typists(&mut self) {
        for person in 0..PEOPLE {
            let addresses = (0..4).map(|machine| self.address(machine)).collect();
            let path = format!("{}?saved=1&token={}", self.typing.document_of(person), self.token);
            let typing =
                write(person, addresses, path, self.typing.pause, self.record.clone(), self.is_done.clone());
            self.people.spawn_on(typing, self.runtime.handle());
        }
    }

    /// Scales from one machine to three while users are typing.
    fn scale_to_three() -> Deployment {
        let mut team = Deployment::start_typing();
        let alone = team.join_command(0).replace("--objects /mnt/objects", "");
        assert!(
            team.servers.try_run(1, &alone).unwrap_err().contains("no other machine uses this object store")
        );
        team.join(1, 0);
        let twin = format!("{} --machine two.example", team.join_command(0));
        assert!(
            team.servers
                .try_run(2, &twin)
                .unwrap_err()
                .contains("another machine is already named two.example")
        );
        team.wait_for_doctor(1, "Two machines provide redundancy");
        team.join(2, 1);
        team.wait_until_fault_tolerant(2);
        assert_eq!(team.request(2, "GET /documents/old/content?as=text", None).status, 200);
        team.wait_for_progress("growing", None);
        team
    }

    fn address(&self, machine: u8) -> String {
        format!("{}:8080", self.servers.machines.test_address(machine))
    }

    fn request(&self, machine: u8, what: &str, body: Option<serde_json::Value>) -> TestResponse {
        let ((method, path), bearer) = (what.split_once(' ').unwrap(), format!("Bearer {}", self.token));
        send(&self.address(machine), method, path, &[("authorization", &bearer)], body)
    }

    /// Appends text to a document, and returns the response status.
    fn append(&self, machine: u8, id: &str, text: &str) -> u16 {
        let edits = json!([{ "do": "append", "text": text }]);
        self.request(machine, &format!("POST /documents/{id}/commands"), Some(json!({ "commands": edits })))
            .status
    }

    fn join_command(&self, inviter: u8) -> String {
        let [_, _, invite, join, _] = commands("Add machines");
        join.replace("INVITATION", &self.servers.try_run(inviter, &invite).unwrap())
    }

    fn join(&mut self, machine: u8, inviter: u8) {
        self.services[usize::from(machine)] =
            Some(self.servers.start_server(machine, &self.join_command(inviter)));
    }

    /// The machine name, cluster and object store settings are persisted in the data directory.
    fn start_command() -> String {
        commands::<1>("Start")[0].clone()
    }

    fn restart(&mut self, machine: u8) {
        self.servers.machines.reconnect(machine);
        self.services[usize::from(machine)] =
            Some(self.servers.start_server(machine, &Deployment::start_command()));
    }

    fn power_off(&mut self, machine: u8) {
        self.servers.machines.power_off(machine);
        self.services[usize::from(machine)] = None;
    }

    fn stop(&mut self, machine: u8) {
        assert!(self.services[usize::from(machine)].take().unwrap().terminate().success());
    }

    /// Waits until `doctor` prints this string on a machine.
    fn wait_for_doctor(&self, machine: u8, message: &str) {
        let (deadline, [.., doctor]) = (Instant::now() + 3 * wait::TIMEOUT, commands::<5>("Add machines"));
        loop {
            let (Ok(output) | Err(output)) = self.servers.try_run(machine, &doctor);
            if output.contains(message) {
                return;
            }
            assert!(Instant::now() < deadline, "doctor does not say {message:?}:\n{output}");
            std::thread::sleep(TYPING_PAUSE);
        }
    }

    /// Waits until the three machines are balanced and the cluster can survive the loss of any one of them.
    fn wait_until_fault_tolerant(&self, machine: u8) {
        let deadline = Instant::now() + 3 * wait::TIMEOUT;
        loop {
            let report = self.request(machine, "GET /cluster", None).json();
            if is_balanced(&report, 3) && report["risk"].is_null() {
                return self.wait_for_doctor(machine, "can survive the loss of any one machine");
            }
            assert!(Instant::now() < deadline, "the cluster layout did not settle: {report}");
            std::thread::sleep(TYPING_PAUSE);
        }
    }

    /// Waits until this many machines have equal shares of the slots, and every shard has two replicas.
    fn wait_until_balanced(&self, machine: u8, machines: usize) {
        let deadline = Instant::now() + 3 * wait::TIMEOUT;
        loop {
            let mut report = self.request(machine, "GET /cluster", None).json();
            if let Some(listed) = report["machines"].as_array_mut() {
                listed.retain(|machine| machine["is_up"] == true);
            }
            if is_balanced(&report, machines) && count_linked_replicas(&report) == 2 * machines {
                return;
            }
            assert!(Instant::now() < deadline, "the cluster layout did not settle: {report}");
            std::thread::sleep(TYPING_PAUSE);
        }
    }

    /// Waits until another word has been saved for every user. Only connections to the machine `gone` are
    /// allowed to close.
    fn wait_for_progress(&self, what: &str, gone: Option<u8>) {
        let before = self.record.lock().saved.each_ref().map(Vec::len);
        wait::until(&format!("everybody saves after {what}"), || {
            self.record.lock().saved.iter().zip(before).all(|(message, before)| message.len() > before + 1)
        });
        let record = &mut *self.record.lock();
        println!("{what}: the longest wait for saved was {:?}", std::mem::take(&mut record.longest_wait));
        record.closed.retain(|(machine, _)| Some(*machine) != gone.map(usize::from));
        assert_eq!(record.closed, [], "{what}");
    }

    /// Waits for the users to stop, and returns what they have saved.
    fn stop_typing(&mut self) -> TypingRecord {
        self.is_done.store(true, Ordering::Relaxed);
        self.runtime.block_on(std::mem::take(&mut self.people).join_all());
        self.is_done.store(false, Ordering::Relaxed);
        std::mem::take(&mut self.record.lock())
    }

    fn assert_nothing_is_lost(mut self, machine: u8) {
        let record = self.stop_typing();
        self.assert_words_are_stored(machine, &self.typing, &record);
        println!("all {} saved words are there", record.word_count());
    }

    fn assert_words_are_stored(&self, machine: u8, typing: &Typing, record: &TypingRecord) {
        for (person, message) in record.saved.iter().enumerate() {
            let id = typing.document_of(person);
            let text = self.request(machine, &format!("GET /documents/{id}/content?as=text"), None).body;
            let lost: Vec<_> = message.iter().filter(|word| text.matches(*word).count() != 1).collect();
            assert!(lost.is_empty(), "{id} has missing or duplicated words: {lost:?}");
        }
    }
}

/// Returns true if a `/cluster` response lists this many machines with equal shares of the slots.
fn is_balanced(report: &serde_json::Value, machines: usize) -> bool {
    let shares = report["machines"].as_array().into_iter().flatten().map(|it| it["slots"].as_u64());
    shares.map(|slots| slots.unwrap().abs_diff((SLOTS / machines) as u64) <= 1).eq(vec![true; machines])
}

/// Returns one document id for each of `count` equal slot ranges. Every shard then has several of them,
/// whichever slots the cluster has assigned to it.
fn evenly_spread_ids(count: usize) -> Vec<String> {
    let range_of = |id: &str| usize::from(Slot::for_key(id.as_bytes()).number()) * count / SLOTS;
    let id_in = |range| (0..).map(|number| format!("d{number}")).find(|id| range_of(id) == range).unwrap();
    (0..count).map(id_in).collect()
}

/// Counts the replicas in a `/cluster` response that are connected to their primaries.
fn count_linked_replicas(report: &serde_json::Value) -> usize {
    let machines = report["machines"].as_array().into_iter().flatten();
    let replicas = machines.flat_map(|machine| machine["replicas"].as_array().unwrap());
    replicas.filter(|replica| replica["lag_bytes"].is_u64()).count()
}

/// Simulates a user typing. Each connection starts with an empty document, so it cannot restore a word that
/// the cluster has lost.
async fn write(
    person: usize,
    addresses: Vec<String>,
    path: String,
    pause: Duration,
    record: Arc<Mutex<TypingRecord>>,
    is_done: Arc<AtomicBool>,
) {
    let mut number = 0;
    for machine in (0..addresses.len()).cycle().skip(person) {
        if is_done.load(Ordering::Relaxed) {
            return;
        }
        sleep(TYPING_PAUSE).await;
        // During startup, the service accepts connections before it is ready to respond.
        let connecting =
            timeout(Duration::from_secs(2), Ws::try_with_doc(&addresses[machine], &path, new_doc()));
        let Ok(Some(mut ws)) = connecting.await else { continue };
        // Users switch machines periodically so that every machine receives traffic.
        'connection: for _ in 0..30 {
            number += 1;
            let (word, began) = (format!("<{person}.{number}>"), Instant::now());
            ws.type_text(&word).await;
            let (client, clock) = ws.own_clock();
            while ws.saved.clock(client) < clock {
                if let Err(closed) = ws.receive().await {
                    record.lock().closed.push((machine, format!("{closed:?}")));
                    break 'connection;
                }
            }
            {
                let record = &mut *record.lock();
                record.saved[person].push(word);
                record.longest_wait = record.longest_wait.max(began.elapsed());
            }
            if is_done.load(Ordering::Relaxed) {
                return;
            }
            sleep(pause).await;
        }
    }
}

#[test]
fn three_machine_cluster_survives_any_single_failure() {
    run_isolated(|| {
        let mut team = Deployment::scale_to_three();
        for machine in 0..cases(1, 3) {
            team.power_off(machine);
            team.wait_for_progress("a death", Some(machine));
            team.wait_for_doctor(
                (machine + 1) % 3,
                &format!("{} is not responding", NAMES[usize::from(machine)]),
            );
            team.restart(machine);
            team.wait_until_fault_tolerant(machine);
            team.wait_for_progress("a return", None);
        }
        for machine in (0..3).rev().take(cases(1, 3)) {
            team.stop(machine);
            team.wait_for_progress("a stop", Some(machine));
            let unmounted = format!("{} --objects /mnt/objects/other", Deployment::start_command());
            assert!(
                team.servers
                    .try_run(machine, &unmounted)
                    .unwrap_err()
                    .contains("is not this cluster's object store")
            );
            // The third machine returns with a wrong clock.
            let (env, days) = (fake_time_env().join("' '"), if machine == 2 { 32 } else { 0 });
            let start = format!("'{env}' FAKETIME=+{days}d {}", Deployment::start_command());
            team.services[usize::from(machine)] = Some(team.servers.start_server(machine, &start));
            team.wait_until_fault_tolerant(machine);
            team.wait_for_progress("an update", None);
            wait::until("the wrong clock is logged", || {
                team.services[2].as_ref().unwrap().log().contains("disagrees with the other machines")
            });
            wait::until("the wrong clock is reported", || {
                let problems = team.request(0, "GET /cluster", None).json()["problems"].to_string();
                machine != 2 || problems.contains("The clock on three.example is off")
            });
            for id in DOCUMENTS {
                let name = Some(serde_json::json!({ "name": "Updated" }));
                let version = team.request(machine, &format!("POST /documents/{id}/revisions"), name).json();
                assert_not_in_future(version["revision"].as_str().unwrap());
            }
        }
        if cases(false, true) {
            add_and_remove_machines(&mut team);
        }
        team.assert_nothing_is_lost(0);
    });
}

fn add_and_remove_machines(team: &mut Deployment) {
    team.power_off(1);
    team.wait_for_progress("a lost disk", Some(1));
    std::fs::remove_dir_all(team.servers.data_dir(1)).unwrap();
    team.servers.machines.reconnect(1);
    team.join(1, 0);
    team.wait_until_fault_tolerant(1);
    team.wait_for_progress("a new disk", None);

    team.power_off(2);
    team.wait_for_progress("a death for good", Some(2));
    team.join(3, 1);
    let ([leave], [remove]) = (commands("Remove"), commands("Replace"));
    team.servers.run(&remove);
    team.wait_until_fault_tolerant(3);
    team.wait_for_progress("a replacement", None);
    team.servers.machines.reconnect(2);
    assert!(
        team.servers
            .try_run(2, &Deployment::start_command())
            .unwrap_err()
            .contains("removed from the cluster")
    );
    team.wait_for_progress("the return of a removed machine", Some(2));
    team.wait_until_fault_tolerant(0);

    // Power everything off, then swap the machines' addresses.
    let (machines, numbers) = ([0, 1, 3], [1, 3, 2, 0]);
    machines.into_iter().for_each(|machine| team.servers.machines.disconnect(machine));
    machines[..2].iter().for_each(|machine| team.power_off(*machine));
    for name in &NAMES[..2] {
        let refused = team.servers.try_run(3, &remove.replace(NAMES[2], name));
        assert!(refused.unwrap_err().contains("run `recover`"));
    }
    team.power_off(3);
    team.servers.map_host_names(&numbers);
    for machine in machines {
        team.servers.machines.set_address(machine, numbers[usize::from(machine)]);
        team.servers.machines.reconnect(machine);
        team.services[usize::from(machine)] = Some(team.servers.start(machine, &Deployment::start_command()));
    }
    team.wait_for_doctor(0, "can survive the loss of any one machine");
    team.record.lock().closed.clear();
    team.wait_for_progress("new addresses", None);

    team.servers.try_run(3, &leave).unwrap();
    assert!(team.services[3].take().unwrap().wait().success());
    team.wait_for_doctor(0, "Two machines provide redundancy");
    team.wait_for_progress("leaving", Some(3));
    assert!(
        team.servers
            .try_run(3, &Deployment::start_command())
            .unwrap_err()
            .contains("is no longer part of its cluster")
    );
}

#[test]
fn last_machine_recovers_after_losing_the_majority() {
    run_isolated(|| {
        let ([_, first, ..], [report, recover]) = (commands::<5>("Add machines"), commands("Recover"));
        let mut team = Deployment::new(&first);
        // Replicas on the other machines cannot be elected, so the first failure takes a shard down.
        // With four machines, each one has no copy of one shard.
        let recover = format!("{recover},{}", NAMES[3]);
        for machine in [1, 2, 3] {
            let settings = team.servers.data_dir(machine).join("node.conf");
            std::fs::write(settings, "cluster-replica-no-failover yes\n").unwrap();
            team.join(machine, 0);
        }
        team.wait_until_balanced(2, 4);
        // If a busy node misses the command's deadline, it changes nothing and asks to be run again.
        wait::until("there is nothing to recover", || {
            let refusal = team.servers.try_run(2, &report).unwrap_err();
            println!("{refusal}");
            refusal.contains("nothing to recover")
        });
        // The documents are not edited, because the last service would then open them to finish the work of
        // the failed one, and would later save them from its memory.
        let ids = evenly_spread_ids(32);
        for id in &ids {
            let document = json!({ "kind": "text", "id": id, "content": "old" });
            assert_eq!(team.request(0, "POST /documents", Some(document)).status, 201);
        }
        let backup = |task: &str| {
            format!("rustidocs-server {task} /var/lib/rustidocs/b.zip --data /var/lib/rustidocs")
        };
        team.servers.try_run(2, &backup("backup")).unwrap();

        team.power_off(0);
        wait::until("the other shards are still saving", || {
            team.request(2, "GET /healthz", None).json()["unavailable_shards"] == 1
        });
        team.wait_for_doctor(2, "cannot be saved: one.example is not responding");
        let plan = wait::until_some("the plan is shown", || {
            team.servers.try_run(2, &report).err().filter(|it| it.contains("nothing was changed"))
        });
        assert!(plan.contains("will take over 4096 slots from one.example"), "{plan}");
        let wiped = first.replace("/var/lib/rustidocs", "/var/lib/rustidocs/wiped");
        assert!(team.servers.try_run(0, &wiped).unwrap_err().contains("--join INVITATION"));

        team.power_off(3);
        // This machine keeps running, and has to discover that it was removed.
        team.servers.machines.disconnect(1);
        let losses = wait::until_some("the majority is lost", || {
            team.servers.try_run(2, &report).err().filter(|it| it.contains("nothing was changed"))
        });
        assert!(losses.contains("slots have no remaining copy"), "{losses}");
        assert_eq!(team.request(2, "GET /healthz", None).status, 503);
        assert!(losses.contains("was last known to be in sync at 20"), "{losses}");
        let recovery = team.servers.try_run(2, &recover).unwrap();
        println!("{losses}\n{recovery}");
        team.servers.machines.reconnect(0);
        team.servers.machines.reconnect(1);
        assert!(team.servers.try_run(0, &first).unwrap_err().contains("removed from the cluster"));
        assert!(team.services[1].take().unwrap().wait().success());

        team.wait_for_doctor(2, "stored on only one machine");
        let listed = team.request(2, "GET /documents", None).json();
        let is_listed = |id: &&String| listed["data"].as_array().unwrap().iter().any(|it| it["id"] == **id);
        let (kept, lost): (Vec<_>, Vec<_>) = ids.iter().partition(is_listed);
        assert!((2..=kept.len()).contains(&lost.len()), "one of four shards should be lost: {lost:?}");
        for id in kept {
            assert!(recovery.lines().any(|line| line == format!("Possibly outdated document: {id}")));
            let info = team.request(2, &format!("GET /documents/{id}"), None).json();
            assert_eq!(info["quarantined"], true, "{info}");
            assert_eq!(team.append(2, id, " new"), 200);
            assert_eq!(
                team.request(2, &format!("GET /documents/{id}/content?as=text"), None).body,
                "old new"
            );
        }
        assert!(lost.iter().all(|id| team.append(2, id, " new") == 404));
        // A client that uploads its copy of a lost document must not expose it to the whole workspace.
        team.runtime.block_on(async {
            let mut tab = Ws::join(&team.address(2), &format!("{}?token={}", lost[1], team.token)).await;
            tab.type_text("private").await;
            tab.wait_for_echo().await;
        });
        let info = team.request(2, &format!("GET /documents/{}", lost[1]), None).json();
        assert!(info["sharing"].is_object() && info["sharing"]["workspace"].is_null(), "{info}");
        let lost = lost[0];
        team.servers.try_run(2, &format!("{} --document {lost}", backup("restore"))).unwrap();
        assert_eq!(team.request(2, &format!("GET /documents/{lost}/content?as=text"), None).body, "old");
        if cases(false, true) {
            for machine in [0, 3] {
                std::fs::remove_dir_all(team.servers.data_dir(machine)).unwrap();
                team.servers.machines.reconnect(machine);
                team.join(machine, 2);
            }
            team.wait_until_fault_tolerant(2);
        }
    });
}
