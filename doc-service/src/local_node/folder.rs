//! The data folder: who may read it, and whether its disk has room.

use std::io;
use std::path::Path;

use rustidocs_runtime::fs;

use super::{FOLDER, settings};
use crate::auth::first_link::FIRST_LINK_FILE;
use crate::config::{MACHINE_FOLDER, OBJECTS_FOLDER, SECRET_FILE};

/// File that shows whether the disk has room. It is there for a moment only.
const PROBE: &str = "room.probe";

/// Length of that file, bytes. With less room, the node would fail again at once.
const PROBE_BYTES: usize = 1024 * 1024;

/// Makes the folder if it is missing, and keeps everybody but its owner out of our files in it. A folder with
/// other files, such as a home, stays as it is.
pub(super) fn prepare(data: &Path) -> io::Result<()> {
    fs::create_private_dir(&data.join(FOLDER))?;
    let (ours, mut is_ours) =
        ([FOLDER, MACHINE_FOLDER, settings::FILE, SECRET_FILE, FIRST_LINK_FILE, OBJECTS_FOLDER, PROBE], true);
    for entry in fs::read_dir(data)? {
        let entry = entry?;
        if ours.iter().any(|name| entry.file_name() == *name) {
            make_private(&entry.path());
        } else {
            is_ours = false;
        }
    }
    if is_ours {
        make_private(data);
    }
    Ok(())
}

/// A volume of a container may belong to somebody else. That is no reason not to start.
fn make_private(path: &Path) {
    if let Err(error) = fs::make_private(path) {
        tracing::warn!(%error, "others on this machine may read {}", path.display());
    }
}

/// Returns true if a file can be written to the disk. Unlike the number of free blocks, this also tells of
/// quotas and of a broken disk.
pub(super) fn has_room(data: &Path) -> bool {
    let probe = data.join(PROBE);
    let written = fs::create_private(&probe, &vec![1; PROBE_BYTES]);
    // One that a crash has left is removed too, so the next attempt succeeds.
    fs::remove_file(&probe).and(written).is_ok()
}
