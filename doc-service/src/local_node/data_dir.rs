//! The data directory: permissions and free space.

use std::io;
use std::path::Path;

use rustidocs_runtime::fs;

use super::{FOLDER, settings};
use crate::auth::first_link::FIRST_LINK_FILE;
use crate::config::{INDEX_FOLDER, MACHINE_FOLDER, OBJECTS_FOLDER, SECRET_FILE};

/// Temporary file used to probe for disk space.
const PROBE: &str = "room.probe";

/// Size of the probe file, in bytes. With less free space than this, a restarted node would immediately fail
/// again.
const PROBE_BYTES: usize = 1024 * 1024;

/// Creates the directory if needed and makes the service's files accessible only to the owner. A directory
/// that contains unrelated files, such as a home directory, is left unchanged.
pub(super) fn prepare(data: &Path) -> io::Result<()> {
    fs::create_private_dir(&data.join(FOLDER))?;
    let ours = [
        FOLDER,
        MACHINE_FOLDER,
        settings::FILE,
        SECRET_FILE,
        FIRST_LINK_FILE,
        OBJECTS_FOLDER,
        INDEX_FOLDER,
        PROBE,
    ];
    let mut is_ours = true;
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

/// Restricts access to the owner. Failure does not prevent startup, because a container volume may be owned
/// by another user.
fn make_private(path: &Path) {
    if let Err(error) = fs::make_private(path) {
        tracing::warn!(%error, "{} is readable by other users on this machine", path.display());
    }
}

/// Returns true if a file can be written. Unlike a free block count, this also detects quotas and disk
/// failures.
pub(super) fn has_free_space(data: &Path) -> bool {
    let probe = data.join(PROBE);
    let written = fs::create_private(&probe, &vec![1; PROBE_BYTES]);
    // Also removes a probe left by a crash, so the next attempt succeeds.
    fs::remove_file(&probe).and(written).is_ok()
}
