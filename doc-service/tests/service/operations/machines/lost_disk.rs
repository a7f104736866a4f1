//! One machine loses its disk, or is restored from a copy or a snapshot, while another one is down.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use rustidocs_runtime::testing::guide::{NAMES, commands};
use rustidocs_runtime::testing::machines::run_isolated;
use rustidocs_runtime::testing::{cases, wait};
use serde_json::json;
use shared::limits::ROLLED_BACK_FILE;

use super::Deployment;

impl Deployment {
    /// Returns the number of slots that a machine owns.
    fn slots(&self, machine: u8) -> u64 {
        let report = self.request(machine, "GET /cluster", None).json();
        let mut machines = report["machines"].as_array().unwrap().iter();
        machines.find(|it| it["name"] == NAMES[usize::from(machine)]).unwrap()["slots"].as_u64().unwrap()
    }

    fn wait_until_saving(&self, machine: u8) {
        wait::until("all shards are saving", || {
            self.request(machine, "GET /healthz", None).json()["unavailable_shards"] == 0
        });
    }

    /// Starts three machines, and creates documents in all shards.
    fn with_documents() -> (Deployment, Vec<String>) {
        let [_, first, ..] = commands::<5>("Add machines");
        let mut team = Deployment::new(&first);
        team.join(1, 0);
        team.join(2, 0);
        team.wait_until_fault_tolerant(0);
        let ids = Vec::from_iter(('a'..='r').map(String::from));
        for id in &ids {
            let document = json!({ "kind": "text", "id": id });
            assert_eq!(team.request(0, "POST /documents", Some(document)).status, 201);
        }
        (team, ids)
    }

    /// Starts a machine without waiting for the cluster.
    fn start_again(&mut self, machine: u8) {
        self.servers.machines.reconnect(machine);
        self.services[usize::from(machine)] = Some(self.servers.start(machine, &Deployment::start_command()));
    }

    fn assert_contents(&self, machine: u8, ids: &[String], expected: &str) {
        for id in ids {
            let text = self.request(machine, &format!("GET /documents/{id}/content?as=text"), None).body;
            assert_eq!(text, expected, "{id}");
        }
    }

    /// Copies a stopped machine's data directory, and returns the path of the copy.
    fn copy_data_dir(&self, machine: u8) -> PathBuf {
        let data = self.servers.data_dir(machine);
        let copy = data.with_extension("copy");
        cp("-a", &data, &copy);
        copy
    }

    fn restore_data_dir(&self, machine: u8, copy: &Path) {
        fs::remove_dir_all(self.servers.data_dir(machine)).unwrap();
        fs::rename(copy, self.servers.data_dir(machine)).unwrap();
    }

    /// Stops machine 0, saves an edit in each document, and stops the other two.
    fn save_without_first_machine(&mut self, ids: &[String]) {
        self.power_off(0);
        self.wait_until_saving(2);
        for id in ids {
            assert_eq!(self.append(1, id, "saved"), 200);
        }
        self.power_off(1);
        self.power_off(2);
    }

    /// Starts the two machines that lack those edits, and checks that they wait for the one that has them.
    fn assert_outdated_machines_wait(&mut self, ids: &[String]) {
        self.start_again(0);
        self.start_again(1);
        let [report, _] = commands("Recover");
        let plan = wait::until_some("the plan is shown", || {
            let plan = self.servers.try_run(0, &report).unwrap_err();
            println!("{plan}");
            plan.contains("--dead three.example,two.example").then_some(plan)
        });
        assert!(plan.contains("Later edits may be lost"), "{plan}");

        self.start_again(2);
        self.wait_for_doctor(2, "can survive the loss of any one machine");
        self.assert_contents(2, ids, "saved");
    }
}

/// A file system snapshot of a stopped machine. Unlike a copy, it preserves inodes and creation times.
struct DiskSnapshot {
    /// Hard links to the original files.
    inodes: PathBuf,
    contents: PathBuf,
}

impl DiskSnapshot {
    fn take(team: &Deployment, machine: u8) -> DiskSnapshot {
        let data = team.servers.data_dir(machine);
        let inodes = data.with_extension("inodes");
        cp("-al", &data, &inodes);
        DiskSnapshot { inodes, contents: team.copy_data_dir(machine) }
    }

    fn roll_back(self, team: &Deployment, machine: u8) {
        cp("-rpT", &self.contents, &self.inodes);
        team.restore_data_dir(machine, &self.inodes);
    }
}

fn cp(flags: &str, from: &Path, to: &Path) {
    assert!(Command::new("cp").arg(flags).arg(from).arg(to).status().unwrap().success());
}

#[test]
fn edits_saved_during_maintenance_survive_the_loss_of_a_disk() {
    run_isolated(|| {
        let (mut team, ids) = Deployment::with_documents();
        let mut expected = String::new();
        let orders = [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]];
        for [stopped, mut wiped, mut healthy] in orders.into_iter().take(cases(1, orders.len())) {
            team.stop(stopped);
            team.wait_until_saving(healthy);
            // The machine that takes over from the stopped one has two of the three votes. With time for only
            // one round, it is the harder one to lose.
            if cases(true, false) && team.slots(healthy) > team.slots(wiped) {
                std::mem::swap(&mut wiped, &mut healthy);
            }
            let loses_majority = team.slots(wiped) > team.slots(healthy);
            println!("stopped machine {stopped}, and wiping machine {wiped}");

            let word = format!("<{stopped}.{wiped}>");
            expected += &word;
            // The service that holds the documents in memory must not survive either.
            for id in &ids {
                assert_eq!(team.append(wiped, id, &word), 200);
            }
            let logged = team.services[usize::from(healthy)].as_ref().unwrap().log().len();
            team.power_off(wiped);
            assert_eq!(team.request(healthy, "GET /healthz", None).status, 503, "one disk must not save");

            fs::remove_dir_all(team.servers.data_dir(wiped)).unwrap();
            team.servers.machines.reconnect(wiped);
            // The new nodes then answer at the addresses of the lost ones.
            let rejoins_first = stopped != 1 || loses_majority;
            if rejoins_first {
                team.services[usize::from(wiped)] =
                    Some(team.servers.start(wiped, &team.join_command(healthy)));
                wait::until("the wiped machine is running", || {
                    let log = team.services[usize::from(healthy)].as_ref().unwrap().log();
                    log[logged..].contains("a different node responded")
                });
            }
            team.start_again(stopped);
            team.wait_until_saving(healthy);
            if !rejoins_first {
                team.join(wiped, healthy);
            }
            team.wait_until_fault_tolerant(healthy);
            team.wait_until_saving(wiped);
            team.assert_contents(stopped, &ids, &expected);
        }
    });
}

#[test]
fn replaced_disk_resumes_saving_while_the_third_machine_is_still_down() {
    run_isolated(|| {
        let (mut team, ids) = Deployment::with_documents();
        team.stop(0);
        team.wait_until_saving(1);
        let [healthy, wiped] = if team.slots(1) > team.slots(2) { [1, 2] } else { [2, 1] };
        team.power_off(wiped);
        assert_eq!(team.request(healthy, "GET /healthz", None).status, 503);

        fs::remove_dir_all(team.servers.data_dir(wiped)).unwrap();
        team.servers.machines.reconnect(wiped);
        team.services[usize::from(wiped)] = Some(team.servers.start(wiped, &team.join_command(healthy)));
        team.wait_until_saving(healthy);
        for id in &ids {
            assert_eq!(team.append(healthy, id, "saved"), 200);
        }
    });
}

#[test]
fn restored_machine_does_not_form_a_majority_with_an_outdated_one() {
    run_isolated(|| {
        let (mut team, ids) = Deployment::with_documents();
        team.power_off(1);
        let copy = team.copy_data_dir(1);
        team.restart(1);
        team.wait_until_fault_tolerant(1);

        team.save_without_first_machine(&ids);
        // Like `rsync` after a recent backup, this replaces the logs but leaves `nodes.conf` alone.
        for port in 7_000..7_003 {
            let log = format!("cluster/{port}/appendonlydir");
            let current = team.servers.data_dir(1).join(&log);
            fs::remove_dir_all(&current).unwrap();
            fs::rename(copy.join(&log), current).unwrap();
        }
        fs::remove_dir_all(copy).unwrap();
        // A backup of the last few seconds has the current generation, so only the files reveal it.
        team.assert_outdated_machines_wait(&ids);

        // A cluster that is moved to new disks as a whole needs no command either.
        for machine in 0..3 {
            team.power_off(machine);
        }
        for machine in 0..3 {
            team.restore_data_dir(machine, &team.copy_data_dir(machine));
            team.start_again(machine);
        }
        team.wait_for_doctor(0, "can survive the loss of any one machine");
        team.assert_contents(0, &ids, "saved");
    });
}

#[test]
fn machine_rolled_back_to_a_snapshot_does_not_form_a_majority_with_an_outdated_one() {
    run_isolated(|| {
        let (mut team, ids) = Deployment::with_documents();
        let counter = team.servers.data_dir(1).join("cluster/generation");
        wait::until("a running machine begins a new generation", || {
            fs::read_to_string(&counter).unwrap() != "1"
        });
        team.power_off(1);
        let snapshot = DiskSnapshot::take(&team, 1);
        team.restart(1);
        team.wait_until_fault_tolerant(1);

        team.save_without_first_machine(&ids);
        snapshot.roll_back(&team, 1);
        team.assert_outdated_machines_wait(&ids);
        let marker = team.servers.data_dir(1).join("cluster/7000").join(ROLLED_BACK_FILE);
        assert!(!marker.exists(), "the next start must not count as another rollback");
    });
}

#[test]
fn first_of_two_machines_does_not_overwrite_its_replica_after_a_rollback() {
    run_isolated(|| {
        let [_, first, ..] = commands::<5>("Add machines");
        let mut team = Deployment::new(&first);
        team.join(1, 0);
        team.wait_for_doctor(0, "Two machines provide redundancy");
        team.power_off(0);
        let snapshot = DiskSnapshot::take(&team, 0);
        team.restart(0);
        team.wait_for_doctor(0, "Two machines provide redundancy");
        team.wait_until_saving(0);
        let document = json!({ "kind": "text", "id": "notes", "content": "saved" });
        assert_eq!(team.request(0, "POST /documents", Some(document)).status, 201);
        wait::until("the replica has caught up", || {
            team.request(0, "GET /cluster", None).json()["machines"][1]["replicas"][0]["lag_bytes"] == 0
        });

        team.stop(1);
        team.power_off(0);
        snapshot.roll_back(&team, 0);
        team.start_again(0);
        wait::until("the primary waits for a better copy", || {
            team.services[0].as_ref().unwrap().log().contains("requests are not served until")
        });

        team.start_again(1);
        let [report, _] = commands("Recover");
        let recover = format!("{report} --dead one.example");
        let printed = wait::until_some("the shard is recovered", || team.servers.try_run(1, &recover).ok());
        assert!(printed.contains("The copy on two.example will take over"), "{printed}");
        team.wait_for_doctor(1, "Two machines provide redundancy");
        team.assert_contents(1, &["notes".to_owned()], "saved");
    });
}
