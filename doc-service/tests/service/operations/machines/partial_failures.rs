//! Machines that are unhealthy rather than dead, while users are typing. These tests take minutes, so they
//! run only with `cargo xtask test --all`.

use std::path::Path;
use std::process::Command;
use std::sync::mpsc::{self, TryRecvError};

use rustidocs_runtime::testing::guide::commands;
use rustidocs_runtime::testing::machines::{Machines, run_isolated};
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
        // After a graceful shutdown, all of its nodes are replicas.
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
fn first_machine_with_an_empty_disk_refuses_to_start_until_it_joins() {
    run_isolated(|| {
        let (mut team, [_, first, ..]) = (Deployment::scale_to_three(), commands::<5>("Add machines"));
        team.power_off(0);
        shell(r#"rm -r "$0"; mkdir "$0""#, &team.servers.data_dir(0));
        team.servers.machines.reconnect(0);
        let refusal = team.servers.try_run(0, &first).unwrap_err();
        assert!(refusal.contains("--join INVITATION"), "{refusal}");
        team.wait_for_progress("an empty disk", Some(0));
        team.join(0, 1);
        team.assert_recovers(0, Some(0));
    });
}

#[test]
fn half_met_nodes_complete_their_handshake() {
    run_isolated(|| {
        let mut team = Deployment::start_typing();
        team.join(1, 0);
        // The third machine can introduce itself, but the others cannot connect back to it.
        let block = |team: &Deployment, is_blocked| {
            for from in 0..2 {
                team.servers.machines.set_ports_blocked(from, 2, "17000-17002", is_blocked);
            }
        };
        block(&team, true);
        team.services[2] = Some(team.servers.start(2, &team.join_command(0)));
        team.keep_saving("a one-sided handshake", Some(2));
        assert_eq!(team.request(0, "GET /cluster", None).json()["machines"].as_array().unwrap().len(), 2);
        block(&team, false);
        team.assert_recovers(0, Some(2));
    });
}

/// Limits the processes on some machines to 5% of the time while `body` runs.
fn throttle(machines: &Machines, throttled: &[u8], body: impl FnOnce()) {
    std::thread::scope(|scope| {
        // Dropping the sender stops the thread, even if `body` panics.
        let (_running, stopped) = mpsc::sync_channel::<()>(0);
        scope.spawn(move || {
            while stopped.try_recv() == Err(TryRecvError::Empty) {
                let pids: Vec<_> = throttled.iter().flat_map(|it| machines.processes(*it)).collect();
                for _ in 0..5 {
                    for (signal, ms) in [(Signal::STOP, 190), (Signal::CONT, 10)] {
                        pids.iter().for_each(|pid| _ = rustix::process::kill_process(*pid, signal));
                        std::thread::sleep(Duration::from_millis(ms));
                    }
                }
            }
        });
        body();
    });
}

#[test]
fn users_keep_saving_while_a_machine_gets_little_cpu_time() {
    run_isolated(|| {
        let team = Deployment::scale_to_three();
        throttle(&team.servers.machines, &[1], || team.keep_saving("throttling", Some(1)));
        team.assert_recovers(1, Some(1));
    });
}

#[test]
fn machines_join_while_all_of_them_get_little_cpu_time() {
    run_isolated(|| {
        let mut team = Deployment::start_typing();
        let (join, began) = (team.join_command(0), Instant::now());
        let mut joining = Vec::new();
        throttle(&team.servers.machines, &[0, 1, 2], || {
            for machine in [1, 2] {
                let service = team.servers.start(machine, &join);
                while !service.log().contains("Ready to accept connections on") {
                    assert!(began.elapsed() < 20 * FAULT_DURATION, "{}", service.log());
                    team.wait_for_progress("a slow join", Some(machine));
                }
                println!("machine {machine} joined after {:?}", began.elapsed());
                joining.push(service);
            }
            team.keep_saving("throttling all machines", Some(2));
        });
        team.services[1..].iter_mut().zip(joining).for_each(|(slot, service)| *slot = Some(service));
        team.assert_recovers(0, Some(2));
    });
}
