//! A node on a simulated machine. It starts whenever its machine is up, and again when it has ended. The run
//! checks it all the time.

use std::io;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::Duration;

use cluster::bus::Bus;
use cluster::config::Settings;
use cluster::node::Node;
use cluster::start::RunningNode;
use rustidocs_runtime::fs::{self, FileExt};
use rustidocs_runtime::rng::Rng;
use rustidocs_runtime::sim::Disk;
use shared::limits::RANGES;
use tokio::time::sleep;

use crate::invariants::digests;
use crate::trace;
use crate::world::{Machine, PORT, ShownLog, Stage, World};

/// Folder with the log of a node.
const LOG: &str = "/data/appendonlydir";
/// Time between two checks of a node.
const LOOK: Duration = Duration::from_millis(20);
/// Time until a node that has ended starts again.
const AGAIN: Duration = Duration::from_millis(500);
/// Longest time that writes wait for the disk.
const DISK: Duration = Duration::from_millis(3);
/// The node timeout, milliseconds.
const NODE_TIMEOUT_MS: &str = "1000";
/// Longest silence on a link to a replica, seconds. Data that a partition has dropped never arrives.
const REPL_TIMEOUT_S: &str = "3";

/// Shortest time in which a replica compares all slots with its primary, seconds.
const DIGEST_PERIOD_S: &str = "2";

/// Runs everything on a machine after it is switched on. It never ends by itself.
pub(crate) async fn run(world: Rc<World>, number: usize) {
    let machine = &world.machines[number];
    let host = machine.host.clone();
    host.booted();
    host.set_disk_delay(DISK);
    host.set_written_back(world.plan.written_back);
    host.run(live(&world, machine)).await;
}

async fn live(world: &World, machine: &Machine) {
    while trace::now() < machine.down_until.get() {
        sleep(Duration::from_millis(1)).await;
    }
    while machine.wipe.get() {
        match wipe(Path::new(LOG)) {
            // A log that is only partly gone is damaged, and a node rightly refuses to start with it. The
            // disk must be repaired first.
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                trace::line(&machine.name, format_args!("its log cannot be removed: {error}"));
                sleep(AGAIN).await;
            }
            _ => machine.wipe.set(false),
        }
    }
    if let Some(choice) = machine.flip.take() {
        trace::line(&machine.name, format_args!("a bit flips in {:?}", flip(choice)));
    }
    loop {
        machine.boots.set(machine.boots.get() + 1);
        trace::line(&machine.name, format_args!("starts"));
        match settings().map(RunningNode::start) {
            Ok(Ok(running)) => watch(world, machine, running.node()).await,
            Ok(Err(error)) => trace::line(&machine.name, format_args!("does not start: {error}")),
            Err(why) => world.fault(why),
        }
        sleep(AGAIN).await;
    }
}

fn settings() -> Result<Settings, String> {
    let mut settings = Settings::default();
    let port = PORT.to_string();
    let pairs = [
        ("port", &*port),
        ("bind", "0.0.0.0"),
        ("dir", "/data"),
        ("io-threads", "2"),
        ("appendonly", "yes"),
        ("protected-mode", "no"),
        ("cluster-enabled", "yes"),
        ("cluster-databases", "2"),
        ("cluster-node-timeout", NODE_TIMEOUT_MS),
        ("repl-timeout", REPL_TIMEOUT_S),
        ("repl-digest-period", DIGEST_PERIOD_S),
    ];
    for (name, value) in pairs {
        settings.put(name, &[value]).map_err(|why| format!("{name} {value}: {why}"))?;
    }
    Ok(settings)
}

/// Removes all files below a folder, but not the folders. turmoil confuses things that are removed and made
/// again with the same name.
fn wipe(folder: &Path) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if fs::metadata(&path)?.is_dir() { wipe(&path)? } else { fs::remove_file(&path)? }
    }
    fs::sync_dir(folder)
}

/// Flips a bit in a file of the log. Each kind of file is as likely as the others.
fn flip(choice: u64) -> io::Result<PathBuf> {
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
    // A flipped bit in the last record of a journal cannot be told from a power failure.
    let used = bytes.iter().rposition(|byte| *byte != 0).unwrap_or(0);
    let end = if kind == "journal" { (used / 4_096).saturating_sub(1) * 4_096 } else { used };
    let at = rng.below(end.max(1) as u64);
    let file = fs::OpenOptions::new().write(true).open(path)?;
    file.write_all_at(&[bytes[at as usize] ^ 0x80], at)?;
    file.sync_all().map(|()| path.clone())
}

/// Checks a node until it wants to stop.
async fn watch(world: &World, machine: &Machine, node: &Node) {
    let stopping = node.workers.stopping();
    let mut compared = digests::Seen::default();
    while !*stopping.borrow() {
        sleep(LOOK).await;
        compared.look(world, &machine.name, node);
        if machine.host.disk() != Disk::Healthy {
            // The node could not write its state to the disk, so it has not told it to any other node.
            continue;
        }
        if let Some(bus) = &node.bus {
            bus.read(|engine| {
                world.epochs.borrow_mut().look(world, &machine.name, engine);
                let leased = node.view.is_leased();
                world.writers.borrow_mut().look(world, &machine.name, engine, leased);
                machine.in_sync.set(engine.in_sync_to_show().map_or(0, |(_, copies)| copies));
                engine.held().into_iter().for_each(|(what, count)| machine.host.holds(what, count));
            });
            tell_held(machine, node, bus);
        }
        if world.stage.get() == Stage::Showing && machine.shown.borrow().is_none() {
            match shown(node) {
                Ok(log) => *machine.shown.borrow_mut() = Some(log),
                Err(error) => world.fault(format!("{} cannot show its log: {error}", machine.name)),
            }
        }
    }
}

/// Reports how much a node keeps for its clients and peers.
fn tell_held(machine: &Machine, node: &Node, bus: &Bus) {
    let clients = node.clients.all();
    let unsent = clients.iter().map(|client| client.outbox.bytes());
    let links = bus.links.all();
    let unsaid = links.iter().map(|link| link.queue.bytes());
    let pending = node.log.store().map_or(0, |store| store.status().pending_bytes);
    for (what, count) in [
        ("clients", clients.len()),
        ("blocked clients", clients.iter().filter(|client| client.blocked()).count()),
        ("bytes to a subscriber", unsent.max().unwrap_or(0)),
        ("links", links.len()),
        ("bytes to a node", unsaid.max().unwrap_or(0)),
        ("replicas", node.replication.feeds.all().len()),
        ("slot migrations", node.slot_migrations.all().len()),
        ("bytes not written", usize::try_from(pending).unwrap_or(usize::MAX)),
    ] {
        machine.host.holds(what, count);
    }
}

/// The log of a node: each range whose log exists from the beginning.
fn shown(node: &Node) -> Result<ShownLog, Box<dyn std::error::Error>> {
    let Some(store) = node.log.store() else { return Ok(vec![None; RANGES]) };
    let ends = store.written_ends();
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
