//! One machine loses its disk while another one is stopped for maintenance.

use rustidocs_runtime::testing::guide::{NAMES, commands};
use rustidocs_runtime::testing::machines::run_isolated;
use rustidocs_runtime::testing::{cases, wait};
use serde_json::json;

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

    /// Follows the guide for a machine that has lost its disk together with most of the primaries.
    fn recover_without_loss(&self, machine: u8, wiped: u8) {
        let [report, _] = commands("Recover");
        let dead = format!("--dead {}", NAMES[usize::from(wiped)]);
        // The command declines while a machine is still starting or joining.
        let output = wait::until_some("the cluster is recovered", || {
            match self.servers.try_run(machine, &format!("{report} {dead}")) {
                Err(why) if why.contains("nothing was changed") || why.ends_with("try again") => None,
                result => Some(result.unwrap()),
            }
        });
        println!("{output}");
        assert_eq!(output.matches("It has all saved edits.").count(), 2);
    }
}

#[test]
fn edits_saved_during_maintenance_survive_the_loss_of_a_disk() {
    run_isolated(|| {
        let [_, first, ..] = commands::<5>("Add machines");
        let mut team = Deployment::new(&first);
        team.join(1, 0);
        team.join(2, 0);
        team.wait_until_fault_tolerant(0);
        let ids = Vec::from_iter(('a'..='r').map(String::from));
        for id in &ids {
            assert_eq!(
                team.request(0, "POST /documents", Some(json!({ "kind": "text", "id": id }))).status,
                201
            );
        }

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

            std::fs::remove_dir_all(team.servers.data_dir(wiped)).unwrap();
            team.servers.machines.reconnect(wiped);
            // The new nodes then answer at the addresses of the lost ones.
            let rejoins_first = stopped != 1;
            if rejoins_first {
                team.services[usize::from(wiped)] =
                    Some(team.servers.start(wiped, &team.join_command(healthy)));
                wait::until("the wiped machine is running", || {
                    let log = team.services[usize::from(healthy)].as_ref().unwrap().log();
                    log[logged..].contains("a different node responded")
                });
            }
            team.services[usize::from(stopped)] =
                Some(team.servers.start(stopped, &Deployment::start_command()));
            if loses_majority {
                team.recover_without_loss(healthy, wiped);
            }
            team.wait_until_saving(healthy);
            if !rejoins_first {
                team.join(wiped, healthy);
            }
            team.wait_until_fault_tolerant(healthy);
            team.wait_until_saving(wiped);
            for id in &ids {
                let text = team.request(stopped, &format!("GET /documents/{id}/content?as=text"), None).body;
                assert_eq!(text, expected, "{id}");
            }
        }
    });
}
