//! A soak test: three machines serve typing users, imports and an agent, and one of them has a fault every
//! few minutes. Nothing that was saved may be lost, and the machines' use of resources must level off.
//!
//! Each round works on new documents, and deletes those of an earlier round, so the amount of content stays
//! the same. `cargo xtask test --soak MINUTES` sets the duration, and provides release builds of the servers:
//! development builds have another allocator, so their use of memory says little about a real server.
//!
//! # Layout
//!
//! - [`scripts`]: the imports and the agent.
//! - [`usage`]: the memory, open files and disk space that a machine uses.

mod scripts;
mod usage;

use std::path::PathBuf;

use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::testing::guide::{Servers, commands};
use rustidocs_runtime::testing::machines::run_isolated;
use rustidocs_runtime::testing::test_seed;
use rustidocs_runtime::time::{Duration, Instant};
use rustix::process::{Signal, kill_process};

use super::{DOCUMENTS, Deployment, Typing, TypingRecord};
use scripts::Scripts;
use usage::Usage;

/// The minimum duration of a round, which has one fault.
const ROUND: Duration = Duration::from_secs(150);
/// How long everyone works before a fault.
const BEFORE_FAULT: Duration = Duration::from_secs(30);
/// Long enough for a failover, but shorter than the time that the victim's users wait for a response.
const FAULT_DURATION: Duration = Duration::from_secs(15);
/// The pause after each word. Together, the users type 20 words per second.
const PAUSE: Duration = Duration::from_secs(1);
/// The duration of the test unless `RUSTIDOCS_SECONDS` is set.
const DEFAULT_DURATION: Duration = Duration::from_secs(300);

/// By default, a node's logs grow to 64 MiB before they are rewritten. That would take longer than the test.
const NODE_SETTINGS: &str = "auto-aof-rewrite-min-size 2mb\n";

const MACHINES: [u8; 3] = [0, 1, 2];
/// This machine is never restarted, because a restart would hide a leak.
const LONG_RUNNING_MACHINE: u8 = 0;

#[derive(Clone, Copy, Debug)]
enum Fault {
    /// The machine loses its network connection.
    Partition,
    /// All of its processes are paused, as during the migration of a virtual machine.
    Freeze,
    /// It shuts down gracefully.
    Shutdown,
    PowerLoss,
}

impl Fault {
    /// Returns a fault, and the machine that has it.
    fn random(rng: &mut Rng) -> (Fault, u8) {
        let machine = MACHINES[rng.below(MACHINES.len() as u64) as usize];
        let faults: &[Fault] = if machine == LONG_RUNNING_MACHINE {
            &[Fault::Partition, Fault::Freeze]
        } else {
            &[Fault::Partition, Fault::Freeze, Fault::Shutdown, Fault::PowerLoss]
        };
        (faults[rng.below(faults.len() as u64) as usize], machine)
    }

    fn inject(self, team: &mut Deployment, machine: u8) {
        match self {
            Fault::Partition => team.servers.machines.disconnect(machine),
            Fault::Freeze => signal_all(team, machine, Signal::STOP),
            Fault::Shutdown => team.stop(machine),
            Fault::PowerLoss => team.power_off(machine),
        }
    }

    fn repair(self, team: &mut Deployment, machine: u8) {
        match self {
            Fault::Partition => team.servers.machines.reconnect(machine),
            Fault::Freeze => signal_all(team, machine, Signal::CONT),
            Fault::Shutdown | Fault::PowerLoss => team.restart(machine),
        }
    }
}

fn signal_all(team: &Deployment, machine: u8, signal: Signal) {
    for pid in team.servers.machines.processes(machine) {
        // A formula process may have exited in the meantime.
        let _ended = kill_process(pid, signal);
    }
}

fn samples_of(samples: &[[Usage; MACHINES.len()]], machine: u8) -> Vec<Usage> {
    samples.iter().map(|usage| usage[usize::from(machine)]).collect()
}

/// Everything that was saved in one round, and the resources that it took.
struct Round {
    typing: Typing,
    words: TypingRecord,
    scripts: Scripts,
    /// The typical usage of each machine.
    usage: [Usage; MACHINES.len()],
}

impl Round {
    /// Lets everyone work while one machine has a fault, and until it has recovered.
    fn play(team: &mut Deployment, number: usize, rng: &mut Rng) -> Round {
        let end = Instant::now() + ROUND;
        let (fault, victim) = Fault::random(rng);
        println!("round {number}: {fault:?} of machine {victim}");
        let healthy: Vec<u8> = MACHINES.into_iter().filter(|machine| *machine != victim).collect();

        let typing = Typing { documents: DOCUMENTS.map(|id| format!("typed-{number}-{id}")), pause: PAUSE };
        team.typing = typing.clone();
        team.add_typists();
        let mut scripts = Scripts::start(team, number);
        let mut samples = Vec::new();
        let mut work_until = |team: &Deployment, machines: &[u8], end: Instant| {
            while Instant::now() < end {
                scripts.step(team, machines);
                samples.push(MACHINES.map(|machine| Usage::measure(&team.servers, machine)));
            }
        };
        work_until(team, &MACHINES, Instant::now() + BEFORE_FAULT);

        fault.inject(team, victim);
        work_until(team, &healthy, Instant::now() + FAULT_DURATION);
        fault.repair(team, victim);

        team.wait_until_fault_tolerant(healthy[0]);
        work_until(team, &MACHINES, end);
        let usage = MACHINES.map(|machine| Usage::median(&samples_of(&samples, machine)));
        Round { typing, words: team.stop_typing(), scripts, usage }
    }

    fn assert_nothing_is_lost(&self, team: &Deployment, machine: u8) {
        assert!(self.words.saved.iter().all(|words| !words.is_empty()), "a user could not save anything");
        team.assert_words_are_stored(machine, &self.typing, &self.words);
        self.scripts.assert_documents_are_stored(team, machine);
    }

    fn delete_forever(&self, team: &Deployment) {
        for id in self.typing.documents.iter().chain(self.scripts.documents()) {
            for place in ["documents", "trash"] {
                let response = team.request(LONG_RUNNING_MACHINE, &format!("DELETE /{place}/{id}"), None);
                assert_eq!(response.status, 204, "{place}/{id}: {}", response.body);
            }
        }
    }
}

#[test]
fn nothing_is_lost_and_resource_usage_levels_off() {
    run_isolated(|| {
        let seconds = std::env::var("RUSTIDOCS_SECONDS").map(|text| text.parse().unwrap());
        let duration = seconds.map_or(DEFAULT_DURATION, Duration::from_secs);
        let mut rng = Rng::from_seed(test_seed());

        let [_, first, ..] = commands::<5>("Add machines");
        let programs = std::env::var_os("RUSTIDOCS_TEST_RELEASE_BINARIES").map(PathBuf::from);
        let mut servers = Servers::new(4);
        for machine in MACHINES {
            servers.install(machine, programs.as_deref());
            std::fs::write(servers.data_dir(machine).join("node.conf"), NODE_SETTINGS).unwrap();
        }
        let mut team = Deployment::on(servers, &first);
        team.join(1, 0);
        team.join(2, 0);
        team.wait_until_fault_tolerant(0);
        scripts::create_ledger(&team);

        let began = Instant::now();
        let mut samples = Vec::new();
        let mut previous: Option<Round> = None;
        while began.elapsed() < duration {
            let number = samples.len();
            let round = Round::play(&mut team, number, &mut rng);
            let reader = MACHINES[number % MACHINES.len()];
            round.assert_nothing_is_lost(&team, reader);
            round.scripts.assert_ledger_is_current(&team, reader);
            println!("  saved {} words, {}", round.words.word_count(), round.scripts);

            let usage = round.usage;
            // These documents were closed during the last fault.
            if let Some(previous) = previous.replace(round) {
                previous.assert_nothing_is_lost(&team, reader);
                previous.delete_forever(&team);
            }
            for (machine, usage) in usage.iter().enumerate() {
                println!("  minute {}, machine {machine}: {usage}", began.elapsed().as_secs() / 60);
            }
            samples.push(usage);
        }
        for machine in MACHINES {
            let usage = samples_of(&samples, machine);
            assert_eq!(usage::find_growth(&usage), [] as [String; 0], "machine {machine}");
            if machine == LONG_RUNNING_MACHINE {
                assert_eq!(usage::find_memory_trend(&usage), None);
            }
        }
    });
}
