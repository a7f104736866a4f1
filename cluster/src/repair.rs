//! `rustidocs-node check` and `repair`: report and fix corruption in a stopped node's files.

use std::path::{Path, PathBuf};

use persistence::{RepairMode, RepairReport};
use rustidocs_runtime::fs;

/// The output of `--help`.
pub const USAGE: &str = "\
usage: rustidocs-node check DIR     lists damaged files; exits with 1 if there are any
       rustidocs-node repair DIR    recovers each log up to its last good record

DIR is the data directory of a stopped node, or a service's --data directory.

Replicas and nodes with an in-sync replica need no repair: on startup, they restore the damaged
slots from the other copy. Any other node serves all slots but the damaged ones until it is repaired.
`repair` reports what was lost. The original files are kept next to the new ones, as NAME.damaged-TIME.";

/// Maximum directory depth at which to look for a store under DIR, as in `cluster/PORT/appendonlydir`.
const DEPTH_MAX: usize = 3;

/// Checks or repairs all stores under a directory and prints the results. Returns true if all are now intact.
///
/// # Errors
///
/// Fails if the arguments do not specify exactly one directory, the directory contains no store, a store is
/// in use, or an I/O error occurs.
pub fn run(repairs: bool, args: &[String]) -> Result<bool, String> {
    let [dir] = args else { return Err("specify exactly one directory".to_owned()) };
    let (stores, mut is_sound) = (find_stores(Path::new(dir), DEPTH_MAX), true);
    if stores.is_empty() {
        return Err(format!("{dir} contains no node data"));
    }
    for store in stores {
        let done = match repairs {
            true => persistence::repair(&store, RepairMode::Cut),
            false => persistence::check(&store).map(|left| RepairReport { notes: Vec::new(), left }),
        };
        let RepairReport { notes, left } = done.map_err(|error| error.to_string())?;
        notes.iter().for_each(|note| println!("{note}"));
        if notes.iter().any(|note| note.contains("Lost: ")) {
            println!("The lost writes may have included permission revocations. Review who has access.");
        }
        left.iter().for_each(|damage| println!("{damage}"));
        println!("{} is {}", store.display(), if left.is_empty() { "sound" } else { "damaged" });
        is_sound &= left.is_empty();
    }
    Ok(is_sound)
}

fn find_stores(dir: &Path, depth: usize) -> Vec<PathBuf> {
    if fs::metadata(dir.join("range-00")).is_ok() {
        return vec![dir.to_owned()];
    }
    let inside = fs::read_dir(dir).into_iter().flatten().flatten().filter(|_| depth > 0);
    let mut found: Vec<PathBuf> = inside.flat_map(|entry| find_stores(&entry.path(), depth - 1)).collect();
    found.sort();
    found
}
