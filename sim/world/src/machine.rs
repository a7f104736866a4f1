//! A node on a simulated machine. It starts whenever the machine is up, restarts after exiting, and is
//! checked continuously.

use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use cluster::bus::Bus;
use cluster::config::RawSettings;
use cluster::node::Node;
use cluster::start::{RunningNode, disk_recovery};
use rustidocs_runtime::fs::{self, FileExt};
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::sim::{Disk, is_bug_injected};
use rustidocs_runtime::time::Instant;
use shared::limits::RANGES;
use tokio::time::sleep;

use crate::backup::wipe;
use crate::invariants::digests;
use crate::trace;
use crate::world::{LogDump, NodeMachine, PORT, SimStage, World};

/// A node's data directory.
const DATA: &str = "/data";
/// A node's log directory.
const LOG: &str = "/data/appendonlydir";
/// Interval between node checks.
const LOOK: Duration = Duration::from_millis(20);
/// Delay before an exited node restarts.
const AGAIN: Duration = Duration::from_millis(500);
/// Maximum disk write latency.
pub(crate) const DISK: Duration = Duration::from_millis(3);
/// The node timeout, in milliseconds.
const NODE_TIMEOUT_MS: &str = "1000";
/// Replication link timeout, in seconds. Data dropped by a partition never arrives.
const REPL_TIMEOUT_S: &str = "3";

/// Minimum period for a replica to compare all slots with its primary, in seconds.
const DIGEST_PERIOD_S: &str = "2";

/// Boots and runs a simulated machine. Never returns.
pub(crate) async fn run(world: Rc<World>, number: usize) {
    let machine = &world.machines[number];
    let host = machine.host.clone();
    host.mark_booted();
    host.set_disk_delay(DISK);
    host.set_writeback_percent(world.plan.written_back);
    host.run(run_node(&world, machine)).await;
}

async fn run_node(world: &World, machine: &NodeMachine) {
    while trace::now() < machine.down_until.get() {
        sleep(Duration::from_millis(1)).await;
    }
    while machine.wipe.get() {
        match wipe(Path::new(LOG)) {
            // A partly deleted log is corrupt, and a node correctly refuses to start with it. The disk must
            // be repaired first.
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                trace::record(&machine.name, format_args!("failed to remove the log: {error}"));
                sleep(AGAIN).await;
            }
            _ => machine.wipe.set(false),
        }
    }
    if let Some(choice) = machine.flip.take() {
        trace::record(&machine.name, format_args!("flipping a bit in {:?}", flip_bit(choice)));
    }
    if std::mem::take(&mut machine.backup.borrow_mut().must_restore) {
        world.epochs.borrow_mut().forget(&machine.name);
        if let Err(error) = machine.backup.borrow().restore(Path::new(DATA)) {
            world.report_failure(format!("failed to restore {}: {error}", machine.name));
        }
    }
    let next_restart = Instant::now() + machine.next_disk_recovery.get().saturating_sub(trace::now());
    loop {
        machine.boots.set(machine.boots.get() + 1);
        trace::record(&machine.name, format_args!("starts"));
        match settings(world.plan.copies).map(RunningNode::start) {
            Ok(Ok(running)) => {
                let writable =
                    disk_recovery::wait_until_writable(std::slice::from_ref(&running), next_restart);
                let has_recovered = tokio::select! {
                    biased;
                    () = watch(world, machine, running.node()) => false,
                    _ = writable, if !is_bug_injected("failed-replica-blocks-saving") => true,
                };
                if has_recovered {
                    world.count("disk recoveries");
                    machine.next_disk_recovery.set(trace::now() + disk_recovery::RESTART_INTERVAL);
                    let stopped = disk_recovery::stop_for_restart(running).map(drop);
                    trace::record(&machine.name, format_args!("stopped after a disk failure: {stopped:?}"));
                    // Stopping a simulated thread does not stop the tasks that its own tasks have spawned.
                    machine.must_restart.set(true);
                    std::future::pending::<()>().await;
                }
            }
            Ok(Err(error)) => trace::record(&machine.name, format_args!("failed to start: {error}")),
            Err(why) => world.report_failure(why),
        }
        sleep(AGAIN).await;
    }
}

fn settings(copies: usize) -> Result<RawSettings, String> {
    let mut settings = RawSettings::default();
    let port = PORT.to_string();
    let min_copies = (copies - 1).to_string();
    let pairs = [
        ("port", &*port),
        ("bind", "0.0.0.0"),
        ("dir", DATA),
        ("io-threads", "2"),
        ("appendonly", "yes"),
        ("cold-values-threshold", "1"),
        ("protected-mode", "no"),
        ("cluster-enabled", "yes"),
        ("cluster-databases", "2"),
        ("cluster-node-timeout", NODE_TIMEOUT_MS),
        ("cluster-min-in-sync-copies", &min_copies),
        ("repl-timeout", REPL_TIMEOUT_S),
        ("repl-digest-period", DIGEST_PERIOD_S),
    ];
    for (name, value) in pairs {
        settings.force_set(name, &[value]).map_err(|why| format!("{name} {value}: {why}"))?;
    }
    Ok(settings)
}

/// Flips a bit in one of the log files. Each type of file has the same chance of being chosen.
fn flip_bit(choice: u64) -> io::Result<PathBuf> {
    let mut rng = Rng::from_seed(choice);
    let kind = ["format", "id", "history", "journal", "manifest", "base", "log"][rng.below(7) as usize];
    let mut files = Vec::new();
    for folder in (0..RANGES).map(|range| format!("{LOG}/range-{range:02}")).chain([LOG.to_owned()]) {
        for entry in fs::read_dir(folder)? {
            let path = entry?.path();
            let is_of_kind = path.file_stem().is_some_and(|stem| stem == kind);
            files.extend((is_of_kind && fs::metadata(&path)?.len() > 0).then_some(path));
        }
    }
    files.sort();
    let path = files.get(rng.below(files.len().max(1) as u64) as usize).ok_or(io::ErrorKind::NotFound)?;
    let bytes = fs::read(path)?;
    // A flipped bit in a journal's last record is indistinguishable from a power failure.
    let used = bytes.iter().rposition(|byte| *byte != 0).unwrap_or(0);
    let end = if kind == "journal" { (used / 4_096).saturating_sub(1) * 4_096 } else { used };
    let at = rng.below(end.max(1) as u64);
    let file = fs::OpenOptions::new().write(true).open(path)?;
    file.write_all_at(&[bytes[at as usize] ^ 0x80], at)?;
    file.sync_all().map(|()| path.clone())
}

/// Monitors a node until it requests shutdown.
async fn watch(world: &World, machine: &NodeMachine, node: &Node) {
    let stopping = node.workers.shutdown_signal();
    let mut compared = digests::DigestChecker::default();
    while !*stopping.borrow() {
        sleep(LOOK).await;
        compared.observe(world, &machine.name, node);
        let cold = &node.keyspace.cold.stats;
        world.count_by("cold reads", cold.reads.swap(0, Ordering::Relaxed));
        if cold.errors.swap(0, Ordering::Relaxed) > 0 {
            world.report_failure(format!("{} lost a cold value", machine.name));
        }
        if std::mem::take(&mut machine.backup.borrow_mut().is_due)
            && let Err(error) = machine.backup.borrow_mut().take(Path::new(DATA))
        {
            world.report_failure(format!("failed to back up {}: {error}", machine.name));
        }
        if matches!(machine.host.disk_state(), Disk::Broken | Disk::Full) {
            // The node failed to persist its state, so that state was never sent to another node.
            continue;
        }
        if let Some(bus) = &node.bus {
            bus.read(|engine| {
                world.epochs.borrow_mut().observe(world, &machine.name, engine);
                let leased = node.view.has_lease();
                world.writers.borrow_mut().observe(world, &machine.name, engine, leased);
                machine.in_sync.set(engine.in_sync_summary().map_or(0, |(_, copies)| copies));
                engine
                    .collection_sizes()
                    .into_iter()
                    .for_each(|(what, count)| machine.host.report_gauge(what, count));
            });
            report_usage(machine, node, bus);
        }
        if world.stage.get() == SimStage::Showing && machine.shown.borrow().is_none() {
            match dump_log(node) {
                Ok(log) => *machine.shown.borrow_mut() = Some(log),
                Err(error) => {
                    world.report_failure(format!("failed to read the log of {}: {error}", machine.name))
                }
            }
        }
    }
}

/// Reports how much data a node is keeping in memory for its clients and peers.
fn report_usage(machine: &NodeMachine, node: &Node, bus: &Bus) {
    let clients = node.clients.all();
    let unsent = clients.iter().map(|client| client.outbox.bytes());
    let links = bus.links.all();
    let queued = links.iter().map(|link| link.queue.bytes());
    let pending = node.log.store().map_or(0, |store| store.status().pending_bytes);
    for (what, count) in [
        ("clients", clients.len()),
        ("blocked clients", clients.iter().filter(|client| client.is_blocked()).count()),
        ("bytes queued for a subscriber", unsent.max().unwrap_or(0)),
        ("links", links.len()),
        ("bytes queued for a node", queued.max().unwrap_or(0)),
        ("replicas", node.replication.feeds.all().len()),
        ("slot migrations", node.slot_migrations.all().len()),
        ("unwritten bytes", usize::try_from(pending).unwrap_or(usize::MAX)),
    ] {
        machine.host.report_gauge(what, count);
    }
}

/// Dumps a node's log for each slot range whose log is complete from the beginning.
fn dump_log(node: &Node) -> Result<LogDump, Box<dyn std::error::Error>> {
    let Some(store) = node.log.store() else { return Ok(vec![None; RANGES]) };
    let ends = store.written_end_offsets();
    let mut log = Vec::new();
    for (range, end) in ends.into_iter().enumerate() {
        let mut bytes = Vec::new();
        let piece = if end == 0 { None } else { store.read_log(range, 0, end)? };
        let whole = piece.is_some();
        if let Some(mut piece) = piece {
            while piece.read(&mut bytes, 1 << 16)? {}
        }
        log.push(whole.then_some(bytes));
    }
    Ok(log)
}
