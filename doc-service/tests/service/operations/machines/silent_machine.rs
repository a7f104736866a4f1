//! One of four machines stays down for longer than `cluster-machine-timeout`.

use rustidocs_runtime::testing::guide::{Servers, commands};
use rustidocs_runtime::testing::machines::run_isolated;
use serde_json::json;

use super::{Deployment, evenly_spread_ids};

#[test]
fn copies_of_a_silent_machine_are_replaced_until_it_returns() {
    run_isolated(|| {
        let servers = Servers::new(4);
        for machine in 0..4 {
            let settings = "cluster-machine-timeout 5000\n";
            std::fs::write(servers.data_dir(machine).join("node.conf"), settings).unwrap();
        }
        let [_, first, ..] = commands::<5>("Add machines");
        let mut team = Deployment::on(servers, &first);
        for machine in 1..4 {
            team.join(machine, 0);
        }
        team.wait_until_balanced(0, 4);
        let ids = evenly_spread_ids(16);
        for id in &ids {
            let document = json!({ "kind": "text", "id": id, "content": "old" });
            assert_eq!(team.request(0, "POST /documents", Some(document)).status, 201);
        }

        team.power_off(3);
        team.wait_until_balanced(0, 3);
        for id in &ids {
            assert_eq!(team.append(0, id, " new"), 200);
        }

        team.restart(3);
        team.wait_until_balanced(0, 4);
        team.wait_for_doctor(3, "can survive the loss of any one machine");
        for id in &ids {
            assert_eq!(
                team.request(3, &format!("GET /documents/{id}/content?as=text"), None).body,
                "old new"
            );
        }
    });
}
