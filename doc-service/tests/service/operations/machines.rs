//! Machines in network namespaces, set up and looked after by the commands of the guides, while people type.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use rustidocs_runtime::testing::guide::{NAMES, Servers, commands};
use rustidocs_runtime::testing::machines::isolated;
use rustidocs_runtime::testing::{Process, cases, wait};
use rustidocs_runtime::time::{Duration, Instant, sleep, timeout};
use tokio::runtime::Runtime;
use tokio::task::JoinSet;

use crate::support::http::{Answer, send};
use crate::support::ws::{Ws, new_doc};

const PEOPLE: usize = 20;

/// Two documents in the slots of each of three machines.
const DOCUMENTS: [&str; 6] = ["b", "f", "c", "g", "a", "d"];

const TYPING_PAUSE: Duration = Duration::from_millis(300);

/// Saved words, closed connections and the longest wait of all typists.
#[derive(Default)]
struct Record {
    /// The words that were called saved, for each person.
    saved: [Vec<String>; PEOPLE],
    /// Closed connections: the machine, and the reason.
    closed: Vec<(usize, String)>,
    longest_wait: Duration,
}

struct Team {
    services: [Option<Process>; 4],
    servers: Servers,
    token: String,
    record: Arc<Mutex<Record>>,
    is_done: Arc<AtomicBool>,
    people: JoinSet<()>,
    runtime: Runtime,
}

impl Team {
    /// One machine with a document becomes three, while people type.
    fn grown() -> Team {
        let servers = Servers::new(4);
        let ([start], [link], [copy, first, ..]) =
            (commands("Start"), commands("Let people in"), commands::<5>("Grow"));
        let mut alone = servers.serve(0, &start);
        let link = servers.run(&link.replace("write", "admin"));
        let (token, runtime) = (link.split_once('#').unwrap().1.to_owned(), Runtime::new().unwrap());
        let (services, record, is_done, people) = Default::default();
        let mut team = Team { services, servers, token, record, is_done, people, runtime };
        team.ask(0, "POST /documents", Some(serde_json::json!({ "kind": "text", "id": "old" })));
        alone.terminate();
        team.servers.run(&copy);
        team.services[0] = Some(team.servers.serve(0, &first));
        for person in 0..PEOPLE {
            let addresses = (0..4).map(|machine| team.address(machine)).collect();
            let typing =
                write(person, addresses, team.token.clone(), team.record.clone(), team.is_done.clone());
            team.people.spawn_on(typing, team.runtime.handle());
        }
        let alone = team.join_command(0).replace("--objects /mnt/objects", "");
        assert!(
            team.servers.try_run(1, &alone).unwrap_err().contains("give all machines the same --objects")
        );
        team.join(1, 0);
        let twin = format!("{} --machine two.example", team.join_command(0));
        assert!(
            team.servers.try_run(2, &twin).unwrap_err().contains("another machine is called two.example")
        );
        team.wait_for(1, "Two machines keep two copies");
        team.join(2, 1);
        team.wait_until_safe(2);
        assert_eq!(team.ask(2, "GET /documents/old?format=text", None).status, 200);
        team.took("growing", None);
        team
    }

    fn address(&self, machine: u8) -> String {
        format!("{}:8080", self.servers.machines.test_address(machine))
    }

    fn ask(&self, machine: u8, what: &str, body: Option<serde_json::Value>) -> Answer {
        let ((method, path), bearer) = (what.split_once(' ').unwrap(), format!("Bearer {}", self.token));
        send(&self.address(machine), method, path, &[("authorization", &bearer)], body)
    }

    fn join_command(&self, inviter: u8) -> String {
        let [_, _, invite, join, _] = commands("Grow");
        join.replace("INVITATION", &self.servers.try_run(inviter, &invite).unwrap())
    }

    fn join(&mut self, machine: u8, inviter: u8) {
        self.services[usize::from(machine)] = Some(self.servers.serve(machine, &self.join_command(inviter)));
    }

    /// A folder remembers its name, its cluster and its object store.
    fn start_command() -> String {
        commands::<1>("Start")[0].clone()
    }

    fn restart(&mut self, machine: u8) {
        self.servers.machines.join(machine);
        self.services[usize::from(machine)] = Some(self.servers.serve(machine, &Team::start_command()));
    }

    fn switch_off(&mut self, machine: u8) {
        self.servers.machines.switch_off(machine);
        self.services[usize::from(machine)] = None;
    }

    fn stop(&mut self, machine: u8) {
        assert!(self.services[usize::from(machine)].take().unwrap().terminate().success());
    }

    /// Waits until `doctor` says these words on a machine.
    fn wait_for(&self, machine: u8, words: &str) {
        let (deadline, [.., doctor]) = (Instant::now() + 3 * wait::TIMEOUT, commands::<5>("Grow"));
        loop {
            let (Ok(said) | Err(said)) = self.servers.try_run(machine, &doctor);
            if said.contains(words) {
                return;
            }
            assert!(Instant::now() < deadline, "doctor does not say {words:?}:\n{said}");
            std::thread::sleep(TYPING_PAUSE);
        }
    }

    /// Waits until three machines have even shares, and any one may die.
    fn wait_until_safe(&self, machine: u8) {
        let deadline = Instant::now() + 3 * wait::TIMEOUT;
        loop {
            let report = self.ask(machine, "GET /cluster", None).json();
            let shares = report["machines"].as_array().into_iter().flatten().map(|it| it["slots"].as_u64());
            if shares.map(|slots| slots.unwrap() / 3).eq([5_461 / 3; 3]) && report["risk"].is_null() {
                return self.wait_for(machine, "any one machine may die");
            }
            assert!(Instant::now() < deadline, "not arranged: {report}");
            std::thread::sleep(TYPING_PAUSE);
        }
    }

    /// Waits until everybody has saved another word. Only the connections to `gone` may have closed.
    fn took(&self, what: &str, gone: Option<u8>) {
        let before = self.record.lock().saved.each_ref().map(Vec::len);
        wait::until(&format!("everybody saves after {what}"), || {
            self.record.lock().saved.iter().zip(before).all(|(words, before)| words.len() > before + 1)
        });
        let record = &mut *self.record.lock();
        println!("{what}: the longest wait for saved was {:?}", std::mem::take(&mut record.longest_wait));
        record.closed.retain(|(machine, _)| Some(*machine) != gone.map(usize::from));
        assert_eq!(record.closed, [], "{what}");
    }

    fn assert_nothing_is_lost(mut self, machine: u8) {
        self.is_done.store(true, Ordering::Relaxed);
        self.runtime.block_on(std::mem::take(&mut self.people).join_all());
        let record = self.record.lock();
        for (person, words) in record.saved.iter().enumerate() {
            let id = DOCUMENTS[person % DOCUMENTS.len()];
            let text = self.ask(machine, &format!("GET /documents/{id}?format=text"), None).body;
            let lost: Vec<_> = words.iter().filter(|word| text.matches(*word).count() != 1).collect();
            assert!(lost.is_empty(), "{id} has not exactly once: {lost:?}");
        }
        println!("all {} saved words are there", record.saved.iter().map(Vec::len).sum::<usize>());
    }
}

/// A person types words. Each new connection begins with an empty document, so a word that the cluster has
/// lost does not come back from here.
async fn write(
    person: usize,
    addresses: Vec<String>,
    token: String,
    record: Arc<Mutex<Record>>,
    is_done: Arc<AtomicBool>,
) {
    let path = format!("{}?saved=1&token={token}", DOCUMENTS[person % DOCUMENTS.len()]);
    let mut number = 0;
    for machine in (0..addresses.len()).cycle().skip(person) {
        if is_done.load(Ordering::Relaxed) {
            return;
        }
        sleep(TYPING_PAUSE).await;
        // A service that is starting listens already, and answers later.
        let connecting =
            timeout(Duration::from_secs(2), Ws::try_with_doc(&addresses[machine], &path, new_doc()));
        let Ok(Some(mut ws)) = connecting.await else { continue };
        // People move on now and then, so that every machine has some.
        'connection: for _ in 0..30 {
            number += 1;
            let (word, began) = (format!("<{person}.{number}>"), Instant::now());
            ws.type_in(&word).await;
            let (client, clock) = ws.own();
            while ws.saved.clock(client) < clock {
                if let Err(closed) = ws.hear().await {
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
            sleep(TYPING_PAUSE).await;
        }
    }
}

#[test]
fn three_machines_lose_nothing_whatever_happens_to_one() {
    isolated(|| {
        let mut team = Team::grown();
        for machine in 0..cases(1, 3) {
            team.switch_off(machine);
            team.took("a death", Some(machine));
            team.wait_for((machine + 1) % 3, &format!("{} does not answer", NAMES[usize::from(machine)]));
            team.restart(machine);
            team.wait_until_safe(machine);
            team.took("a return", None);
        }
        for machine in (0..3).rev().take(cases(1, 3)) {
            team.stop(machine);
            team.took("a stop", Some(machine));
            let unmounted = format!("{} --objects /mnt/objects/other", Team::start_command());
            assert!(
                team.servers.try_run(machine, &unmounted).unwrap_err().contains("is not the object store")
            );
            team.restart(machine);
            team.wait_until_safe(machine);
            team.took("an update", None);
        }
        if cases(false, true) {
            machines_come_and_go(&mut team);
        }
        team.assert_nothing_is_lost(0);
    });
}

fn machines_come_and_go(team: &mut Team) {
    team.switch_off(1);
    team.took("a lost disk", Some(1));
    std::fs::remove_dir_all(team.servers.data(1)).unwrap();
    team.servers.machines.join(1);
    team.join(1, 0);
    team.wait_until_safe(1);
    team.took("a new disk", None);

    team.switch_off(2);
    team.took("a death for good", Some(2));
    team.join(3, 1);
    let ([leave], [remove]) = (commands("Remove"), commands("Replace"));
    team.servers.run(&remove);
    team.wait_until_safe(3);
    team.took("a replacement", None);
    team.servers.machines.join(2);
    assert!(team.servers.try_run(2, &Team::start_command()).unwrap().contains("was removed"));
    team.took("the return of a removed machine", Some(2));
    team.wait_until_safe(0);

    // Everything is switched off. Then each machine has the address that another one had.
    let (machines, numbers) = ([0, 1, 3], [1, 3, 2, 0]);
    machines.into_iter().for_each(|machine| team.servers.machines.cut(machine));
    machines[..2].iter().for_each(|machine| team.switch_off(*machine));
    for name in &NAMES[..2] {
        let refused = team.servers.try_run(3, &format!("{} --force", remove.replace(NAMES[2], name)));
        assert!(refused.unwrap_err().contains("slots are only on"));
    }
    team.switch_off(3);
    team.servers.name_addresses(&numbers);
    for machine in machines {
        team.servers.machines.readdress(machine, numbers[usize::from(machine)]);
        team.servers.machines.join(machine);
        team.services[usize::from(machine)] = Some(team.servers.start(machine, &Team::start_command()));
    }
    team.wait_for(0, "any one machine may die");
    team.record.lock().closed.clear();
    team.took("new addresses", None);

    team.servers.try_run(3, &leave).unwrap();
    assert!(team.services[3].take().unwrap().wait().success());
    team.wait_for(0, "Two machines keep two copies");
    team.took("leaving", Some(3));
    assert!(team.servers.try_run(3, &Team::start_command()).unwrap_err().contains("has left its cluster"));
}
