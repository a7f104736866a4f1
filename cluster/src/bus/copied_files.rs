//! Recognizes a node directory that was restored from a backup or a snapshot, or moved to another disk.

use std::io;
use std::path::{Path, PathBuf};

use rustidocs_runtime::fs;
use shared::limits::ROLLED_BACK_FILE;

use super::bus::StartError;
use crate::config::Config;
use crate::log::damage::log_dir;
use crate::topology::Topology;
use crate::topology::nodes_conf::file::{self, Origin};

/// The files that reveal a restore even if `nodes.conf` is the original.
pub(super) struct CopiedFiles {
    /// The log files that a backup tool has put in place. `rsync` replaces only the files that have changed.
    logs: Vec<PathBuf>,
    /// The [`ROLLED_BACK_FILE`], if it exists. A snapshot leaves no trace in the other files.
    marker: Option<PathBuf>,
}

impl CopiedFiles {
    /// Finds the copied files. A file that cannot be read is reported when the log is opened.
    pub(super) fn find(config: &Config) -> CopiedFiles {
        let mut logs = Vec::new();
        let _unreadable = collect(&log_dir(config), &mut logs);
        let marker = Some(config.dir.join(ROLLED_BACK_FILE)).filter(|path| fs::metadata(path).is_ok());
        CopiedFiles { logs, marker }
    }

    /// Takes the node out of all in-sync sets if its log or its `nodes.conf` is a copy. If the node crashes
    /// before it has written `nodes.conf`, this is repeated.
    pub(super) fn distrust(
        &self,
        topology: &mut Topology,
        nodes_conf: &Path,
        config: &Config,
    ) -> Result<(), StartError> {
        // A node that is alone in its shard has the only copy, however old that is.
        let has_other_copies = topology.peers().any(|peer| peer.shard == topology.me().shard);
        let is_copy = match file::origin(nodes_conf)? {
            Origin::Unrecorded => self.marker.is_some() && has_other_copies,
            Origin::Original => self.marker.is_some() || !self.logs.is_empty(),
            Origin::Copy => true,
        };
        if is_copy {
            tracing::warn!(
                "this directory is a copy, so the node does not vote or serve until it is in sync"
            );
            persistence::renew_id(&log_dir(config))?;
            topology.is_restored = true;
        }
        Ok(())
    }

    /// Keeps the same files from being found at the next start. Call this after writing `nodes.conf`.
    pub(super) fn adopt(self) {
        if let Some(path) = self.marker
            && let Err(error) = fs::remove_file(&path)
        {
            tracing::warn!(path = %path.display(), %error, "cannot remove the file");
        }
        for path in self.logs {
            if let Err(error) = fs::adopt_copy(&path) {
                tracing::warn!(path = %path.display(), %error, "cannot update the file's modification time");
            }
        }
    }
}

fn collect(directory: &Path, files: &mut Vec<PathBuf>) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if fs::metadata(&path)?.is_dir() {
            collect(&path, files)?;
        } else if fs::is_copy(&path)? {
            files.push(path);
        }
    }
    Ok(())
}
