//! Machines that are unhealthy rather than dead, while users are typing. These tests take minutes, so they
//! run only with `cargo xtask test --all`.

use std::path::Path;
use std::process::Command;

use rustidocs_runtime::testing::machines::run_isolated;
use rustidocs_runtime::time::{Duration, Instant};
use rustix::process::Signal;

use super::Deployment;

/// How long a fault lasts. After 30 s, TCP retransmits only rarely.
const FAULT_DURATION: Duration = Duration::from_secs(30);

/// Runs a shell script with the directory as `$0`.
fn shell(script: &str, dir: &Path) {
    assert!(Command::new("sh").args(["-ec", script]).arg(dir).status().unwrap().success(), "{script}");
}

impl Deployment {
    /// Checks that all users keep saving for the duration of a fault.
    fn keep_saving(&self, what: &str, gone: Option<u8>) {
        let end = Instant::now() + FAULT_DURATION;
        while Instant::now() < end {
            self.wait_for_progress(what, gone);
        }
    }

    fn assert_recovers(self, machine: u8, gone: Option<u8>) {
        let repaired = Instant::now();
        self.wait_for_progress("the repair", gone);
        self.wait_until_fault_tolerant(machine);
        println!("fault tolerant again {:?} after the repair", repaired.elapsed());
        self.assert_nothing_is_lost(machine);
    }
}

#[test]
fn all_machines_keep_saving_while_one_link_is_down() {
    run_isolated(|| {
        let team = Deployment::scale_to_three();
        let (machines, directions) = (&team.servers.machines, [(0, 1), (1, 0)]);
        directions.into_iter().for_each(|(from, to)| machines.block_traffic(from, to));
        team.keep_saving("a cut link", None);
        directions.into_iter().for_each(|(from, to)| machines.unblock_traffic(from, to));
        team.assert_recovers(0, None);
    });
}

#[test]
fn machine_with_a_full_disk_rejoins_once_there_is_space() {
    run_isolated(|| {
        let mut team = Deployment::scale_to_three();
        let dir = team.servers.data_dir(1);
        team.stop(1);
        shell(
            r#"mv "$0" "$0.old"; mkdir "$0"; mount -t tmpfs -o size=256m disk "$0"; cp -a "$0.old/." "$0""#,
            &dir,
        );
        team.restart(1);
        team.wait_until_fault_tolerant(1);
        team.wait_for_progress("a move to a small disk", Some(1));

        shell(r#"cat /dev/zero > "$0/filler" || true"#, &dir);
        team.keep_saving("a full disk", None);
        team.wait_for_doctor(0, "two.example");
        shell(r#"rm "$0/filler""#, &dir);
        team.assert_recovers(1, None);
    });
}

#[test]
fn machine_restored_from_an_old_copy_rejoins() {
    run_isolated(|| {
        let mut team = Deployment::scale_to_three();
        let dir = team.servers.data_dir(2);
        // After a graceful shutdown, both nodes are replicas.
        team.stop(2);
        shell(r#"cp -a "$0" "$0.old""#, &dir);
        team.restart(2);
        team.wait_until_fault_tolerant(2);
        team.wait_for_progress("a backup", Some(2));

        team.power_off(2);
        shell(r#"rm -r "$0"; mv "$0.old" "$0""#, &dir);
        team.restart(2);
        team.assert_recovers(2, Some(2));
    });
}

#[test]
fn users_keep_saving_while_a_machine_gets_little_cpu_time() {
    run_isolated(|| {
        let team = Deployment::scale_to_three();
        let (machines, end) = (&team.servers.machines, Instant::now() + FAULT_DURATION);
        std::thread::scope(|scope| {
            scope.spawn(|| {
                let pids = machines.processes(1);
                let signal_all =
                    |signal| pids.iter().for_each(|pid| _ = rustix::process::kill_process(*pid, signal));
                while Instant::now() < end {
                    signal_all(Signal::STOP);
                    std::thread::sleep(Duration::from_millis(190));
                    signal_all(Signal::CONT);
                    std::thread::sleep(Duration::from_millis(10));
                }
            });
            team.keep_saving("throttling", Some(1));
        });
        team.assert_recovers(1, Some(1));
    });
}
