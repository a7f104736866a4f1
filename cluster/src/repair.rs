//! `rustidocs-node check` and `repair`: tell and mend the damage in the files of a node that is not running.

use std::path::{Path, PathBuf};

use persistence::{Remedy, Repaired};
use rustidocs_runtime::fs;

/// The output of `--help`.
pub const USAGE: &str = "\
usage: rustidocs-node check DIR     tells which files are damaged; the exit code is 1 then
       rustidocs-node repair DIR    keeps what can be read: each log up to its last good record

DIR is the folder of a node that is not running, or the --data of a service.

A node with a replica in sync, and a replica, need no repair: start them, and they get the damaged
slots from the other copy. Any other node serves all slots but the damaged ones until its repair.
`repair` says what is lost. The files as they were stay beside the new ones, as NAME.damaged-TIME.";

/// Depth below DIR at which a store may lie: `cluster/PORT/appendonlydir`.
const DEPTH_MAX: usize = 3;

/// Checks or repairs all stores below a folder, and prints what it finds. Returns true if all are sound now.
///
/// # Errors
///
/// The arguments are not one folder, it has no store, a store is in use, or a file cannot be read or written.
pub fn run(repairs: bool, args: &[String]) -> Result<bool, String> {
    let [dir] = args else { return Err("name one folder".to_owned()) };
    let (stores, mut is_sound) = (stores(Path::new(dir), DEPTH_MAX), true);
    if stores.is_empty() {
        return Err(format!("{dir} holds no files of a node"));
    }
    for store in stores {
        let done = match repairs {
            true => persistence::repair(&store, Remedy::Cut),
            false => persistence::check(&store).map(|left| Repaired { notes: Vec::new(), left }),
        };
        let Repaired { notes, left } = done.map_err(|error| error.to_string())?;
        notes.iter().for_each(|note| println!("{note}"));
        if notes.iter().any(|note| note.contains("Lost: ")) {
            println!("The lost writes may have taken rights away. Check who has access now.");
        }
        left.iter().for_each(|damage| println!("{damage}"));
        println!("{} is {}", store.display(), if left.is_empty() { "sound" } else { "damaged" });
        is_sound &= left.is_empty();
    }
    Ok(is_sound)
}

fn stores(dir: &Path, depth: usize) -> Vec<PathBuf> {
    if fs::metadata(dir.join("range-00")).is_ok() {
        return vec![dir.to_owned()];
    }
    let inside = fs::read_dir(dir).into_iter().flatten().flatten().filter(|_| depth > 0);
    let mut found: Vec<PathBuf> = inside.flat_map(|entry| stores(&entry.path(), depth - 1)).collect();
    found.sort();
    found
}
