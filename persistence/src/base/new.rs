//! Creates a new base file, its incremental file, and the manifest that lists both.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use rustidocs_runtime::fs;
use rustidocs_runtime::time::Instant;

use super::writer::{BaseWriter, FinishedBase};
use crate::disk;
use crate::error::Error;
use crate::generation::Generation;
use crate::layout::RangeDir;
use crate::log::LogFile;
use crate::log::pending::NextLog;
use crate::manifest::{InstallError, Manifest};
use crate::range::Range;
use crate::state::Core;

/// Result of a rewrite.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RewriteReport {
    /// The range, 0 to 15.
    pub range: usize,
    /// Number of entries in the new base file.
    pub entries: u64,
    /// Size of the new base file in bytes.
    pub base_bytes: u64,
    /// Total size of the removed files in bytes.
    pub freed_bytes: u64,
}

/// A base file that is being written. Each range can have only one pending base file at a time. Dropping this
/// value before the file is installed removes the file.
#[derive(Debug)]
pub(crate) struct PendingBase {
    pub(crate) core: Arc<Core>,
    pub(crate) base: BaseWriter,
    folder: RangeDir,
    /// The sequence number in the names of the base file and the incremental file.
    number: u64,
    /// The previous manifest.
    older: Manifest,
    installed: bool,
}

impl PendingBase {
    /// Creates both files and installs a new manifest, which `manifest` builds from the old manifest and the
    /// file number. If the callback returns `None`, a base file cannot be created at this time. Also returns
    /// the generation after which the writer has switched to the new incremental file.
    pub(crate) fn create(
        core: &Arc<Core>,
        range: usize,
        manifest: impl FnOnce(&Manifest, u64) -> Option<Manifest>,
    ) -> Result<(PendingBase, Generation), Error> {
        core.poison.check()?;
        let state = core.ranges.get(range).ok_or(Error::NoSuchRange { range })?;
        if state.rewriting.swap(true, Ordering::AcqRel) {
            return Err(Error::RewriteRunning { range });
        }
        PendingBase::prepare(core, state, range, manifest)
            .inspect_err(|_| state.finish_rewrite(Some(Instant::now())))
    }

    fn prepare(
        core: &Arc<Core>,
        state: &Range,
        range: usize,
        manifest: impl FnOnce(&Manifest, u64) -> Option<Manifest>,
    ) -> Result<(PendingBase, Generation), Error> {
        let folder = core.layout.range(range);
        let mut old = state.manifest.lock();
        let number = old.next_number();
        let next = manifest(&old, number).ok_or(Error::RewriteRunning { range })?;
        // Create the base file first, because once the manifest lists the incremental file, the writer must
        // switch to it.
        let base = BaseWriter::create(&folder.base(number), range, number)?;
        let log = LogFile::create(&folder.log(number), number)?;
        match next.install(&folder) {
            Ok(()) => {}
            Err(InstallError::Before(error)) => {
                remove(&folder.log(number));
                return Err(error);
            }
            Err(InstallError::Unknown(error)) => {
                core.poison(&error);
                return Err(error);
            }
        }
        let restart = next.receiving.then_some(next.start);
        let older = std::mem::replace(&mut *old, next);
        drop(old);
        let switched = state.pending.lock().switch(NextLog { log: Arc::new(log), restart });
        core.request_write(switched);
        Ok((PendingBase { core: Arc::clone(core), base, folder, number, older, installed: false }, switched))
    }

    pub(crate) fn range(&self) -> usize {
        self.folder.range
    }

    pub(crate) fn state(&self) -> &Range {
        &self.core.ranges[self.folder.range]
    }

    /// Installs a manifest that lists the new base file and the subsequent log files, then removes the older
    /// files.
    pub(crate) fn install(&mut self, written: FinishedBase) -> Result<RewriteReport, Error> {
        let core = Arc::clone(&self.core);
        let state = &core.ranges[self.folder.range];
        let mut manifest = state.manifest.lock();
        let next = Manifest {
            range: self.folder.range,
            base: Some((self.number, written.length)),
            receiving: false,
            start: state.increment_start.load(Ordering::Acquire),
            logs: manifest.logs.iter().copied().filter(|number| *number >= self.number).collect(),
            reaches: state.durable_end.load(Ordering::Acquire).max(self.base.highest_cutoff()),
        };
        match next.install(&self.folder) {
            Ok(()) => self.base.keep(),
            Err(InstallError::Before(error)) => return Err(error),
            Err(InstallError::Unknown(error)) => {
                self.base.keep();
                core.poison(&error);
                return Err(error);
            }
        }
        let old = std::mem::replace(&mut *manifest, next);
        let old_logs = old.logs.iter().filter(|number| **number < self.number);
        let log_freed: u64 = old_logs.map(|number| remove(&self.folder.log(*number))).sum();
        let base_freed = old.base.map_or(0, |(number, _)| remove(&self.folder.base(number)));
        state.base_bytes.store(written.length, Ordering::Relaxed);
        state.log_bytes.fetch_sub(log_freed, Ordering::Relaxed);
        state.finish_rewrite(None);
        self.installed = true;
        Ok(RewriteReport {
            range: self.folder.range,
            entries: written.entries,
            base_bytes: written.length,
            freed_bytes: log_freed + base_freed,
        })
    }

    /// Removes the previous files, unless the current manifest still lists them.
    pub(crate) fn remove_old_files(&self) {
        if let Some((number, _)) = self.older.base {
            remove(&self.folder.base(number));
        }
        for number in &self.older.logs {
            remove(&self.folder.log(*number));
        }
    }
}

impl Drop for PendingBase {
    fn drop(&mut self) {
        if !self.installed {
            self.state().finish_rewrite(Some(Instant::now()));
        }
    }
}

/// Removes an unreferenced file and returns its size in bytes. If the removal fails, the file is cleaned up
/// during recovery.
fn remove(path: &Path) -> u64 {
    let length = fs::metadata(path).map(|metadata| metadata.len()).unwrap_or_default();
    if let Err(error) = disk::remove(path) {
        tracing::warn!(%error, "recovery will remove files not listed in a manifest");
    }
    length
}
