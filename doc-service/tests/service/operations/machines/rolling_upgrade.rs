//! Three machines are upgraded one at a time, as the guide describes. `cargo xtask test --upgrade REV`
//! provides the earlier binaries. Without them, the machines restart with the same build.

use std::path::PathBuf;

use rustidocs_runtime::testing::guide::{Servers, commands};
use rustidocs_runtime::testing::machines::run_isolated;
use rustidocs_runtime::testing::wait;
use shared::format::FORMAT_MAX;

use super::Deployment;

/// The guide says to wait for this message. Unlike the HTTP API, it is the same in earlier builds.
const FAULT_TOLERANT: &str = "can survive the loss of any one machine";

#[test]
fn users_keep_typing_during_an_upgrade() {
    run_isolated(|| {
        let previous = std::env::var_os("RUSTIDOCS_TEST_PREVIOUS_BINARIES").map(PathBuf::from);
        let mut servers = Servers::new(4);
        for machine in 0..3 {
            servers.install(machine, previous.as_deref());
        }
        let [_, first, ..] = commands::<5>("Add machines");
        let mut team = Deployment::on(servers, &first);
        team.join(1, 0);
        team.join(2, 0);
        team.wait_for_doctor(0, FAULT_TOLERANT);
        team.add_typists();
        team.wait_for_progress("starting", None);

        // Until the last machine is upgraded, any of them can go back, except to a build with two copies.
        let third_node = team.servers.data_dir(0).join("cluster/7002");
        let mut steps = vec![(0, None), (1, None), (2, None)];
        if third_node.exists() {
            steps.insert(2, (0, previous.as_deref()));
            steps.push((0, None));
        }
        for (machine, programs) in steps {
            team.stop(machine);
            team.wait_for_progress("a stop", Some(machine));
            team.servers.install(machine, programs);
            team.restart(machine);
            team.wait_for_doctor(machine, FAULT_TOLERANT);
            team.wait_for_progress(if programs.is_some() { "a downgrade" } else { "an upgrade" }, None);
        }

        wait::until("the new format is in use", || {
            let health = team.request(0, "GET /healthz", None).json();
            let releases = health["releases"].as_array().cloned().unwrap_or_default();
            let upgraded = releases.iter().filter(|release| release["format_max"] == FORMAT_MAX);
            health["format"] == FORMAT_MAX && upgraded.count() == 6
        });
        team.wait_until_balanced(0, 3);
        team.assert_nothing_is_lost(0);
    });
}
