//! `rustidocs-node check` and `repair`: report and fix corruption in a stopped node's files.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use persistence::{RepairMode, RepairReport};
use rustidocs_runtime::fs;
use rustidocs_runtime::owner::run_as_owner;
use shared::format::{self, FORMAT_FILE};
use shared::resp::request::{DecodedRequest, RequestLimits, decode_with_limits};
use shared::slot::Slot;

use crate::command::{Args, table};
use crate::keyspace::database::Database;
use crate::topology::nodes_conf::file::{LoadError, load};

/// The output of `--help`.
pub const USAGE: &str = "\
usage: rustidocs-node check DIR     lists damaged files; exits with 1 if there are any
       rustidocs-node repair DIR    keeps every write that can safely be replayed

DIR is the data directory of a stopped node, or a service's --data directory.

Replicas and nodes with an in-sync replica need no repair: on startup, they restore the damaged
slots from the other copy. Any other node serves all slots but the damaged ones until it is repaired.
`repair` reports what was lost and lists the keys that may be stale. The original files are kept
next to the new ones, as NAME.damaged-TIME.";

/// Maximum directory depth at which to look for a store under DIR, as in `cluster/PORT/appendonlydir`.
const DEPTH_MAX: usize = 3;

/// Checks or repairs all stores under a directory and prints the results. Returns true if all are now intact.
///
/// # Errors
///
/// Fails if the arguments do not specify exactly one directory, the directory contains no store, a store is
/// in use or too new, or an I/O error occurs.
pub fn run(repairs: bool, args: &[String]) -> Result<bool, String> {
    let [dir] = args else { return Err("specify exactly one directory".to_owned()) };
    let (stores, mut is_sound) = (find_stores(Path::new(dir), DEPTH_MAX), true);
    if stores.is_empty() {
        return Err(format!("{dir} contains no node data"));
    }
    check_formats(Path::new(dir), &stores)?;
    run_as_owner(&stores)?;
    for store in stores {
        let done = match repairs {
            true => persistence::repair(&store, RepairMode::Cut(slot_of)),
            false => persistence::check(&store).map(|left| RepairReport { left, ..RepairReport::default() }),
        };
        let RepairReport { notes, left, discarded, has_lost_writes } =
            done.map_err(|error| error.to_string())?;
        notes.iter().for_each(|note| println!("{note}"));
        let stale: BTreeSet<_> =
            discarded.iter().flat_map(|(slot, effect)| describe_keys(*slot, effect)).collect();
        stale.iter().for_each(|key| println!("may be stale: {key}"));
        if has_lost_writes {
            println!(
                "The lost writes may have revoked access. Only administrators can open the documents in these \
                 slots until one of them confirms who has access."
            );
        }
        left.iter().for_each(|damage| println!("{damage}"));
        println!("{} is {}", store.display(), if left.is_empty() { "sound" } else { "damaged" });
        is_sound &= left.is_empty();
    }
    Ok(is_sound)
}

/// Refuses data from a later release, which could look like damage to this one.
fn check_formats(dir: &Path, stores: &[PathBuf]) -> Result<(), String> {
    let level = fs::read_to_string(dir.join(FORMAT_FILE)).ok().and_then(|text| text.trim().parse().ok());
    level.map_or(Ok(()), format::check).map_err(|error| error.to_string())?;
    for store in stores {
        persistence::check_version(store).map_err(|error| error.to_string())?;
        if let Err(error @ LoadError::TooNew { .. }) = load(&store.with_file_name("nodes.conf")) {
            return Err(error.to_string());
        }
    }
    Ok(())
}

/// Returns the keys that a logged write changes, and true if that list is complete.
fn keys_of(mut effect: &[u8]) -> (Vec<Vec<u8>>, bool) {
    let (mut keys, mut arg_ranges) = (Vec::new(), Vec::new());
    while let Ok(DecodedRequest::Request { consumed }) =
        decode_with_limits(&RequestLimits::AUTHENTICATED, effect, &mut arg_ranges)
    {
        let (args, before) = (Args::new(effect, &arg_ranges, &[]), keys.len());
        let command = args.get(0).and_then(table::find_logged).filter(|it| it.spec.accepts_arity(args.len()));
        if let Some(command) = command {
            command.spec.keys.for_each_key(&args, &mut |index| keys.push(args.at(index).to_vec()));
        }
        if keys.len() == before {
            break;
        }
        effect = &effect[consumed..];
    }
    (keys, effect.is_empty())
}

fn slot_of(effect: &[u8]) -> Option<Slot> {
    keys_of(effect).0.first().map(|key| Slot::for_key(key))
}

/// Describes the keys that a logged write changes. If they cannot all be determined, also names its slot.
fn describe_keys(slot: Slot, effect: &[u8]) -> Vec<String> {
    let (keys, is_complete) = keys_of(effect);
    let describe = |key: &Vec<u8>| {
        let (database, name) = Database::split(key);
        format!("\"{}\" in database {}", name.escape_ascii(), database.number())
    };
    // A key in another slot may have a corrupt name.
    let is_certain = is_complete && keys.iter().all(|key| Slot::for_key(key) == slot);
    keys.iter().map(describe).chain((!is_certain).then(|| format!("any key in slot {slot}"))).collect()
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
