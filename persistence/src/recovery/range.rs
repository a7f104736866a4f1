//! Recovers a single range. See "Recovery" in FORMAT.md.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use rustidocs_runtime::fs;

use crate::base::reader::{CutOffsets, restore};
use crate::dependency::{self, Dependency};
use crate::disk;
use crate::error::{Error, IoContext};
use crate::header::HEADER_BYTES;
use crate::history::Offsets;
use crate::layout::{RangeDir, RangeFileName};
use crate::log::LogFile;
use crate::log::reader::{IncrementInfo, LogItem, LogScan, walk};
use crate::log::writer::Increment;
use crate::manifest::{InstallError, Manifest};
use crate::recovery::report::{RangeReport, TornTail};
use crate::recovery::{RecoveredRange, Replay};

/// A range during recovery.
#[derive(Debug)]
pub(super) struct RecoveringRange {
    folder: RangeDir,
    manifest: Manifest,
    walked: LogScan,
    /// Dependencies that a crash may have left unmet, with their record offsets.
    dependencies: Vec<(u64, Dependency)>,
    report: RangeReport,
}

/// Finds the end of a range's log and its dependencies. Does not modify any files.
pub(super) fn scan(folder: RangeDir) -> Result<RecoveringRange, Error> {
    let manifest = Manifest::read_required(&folder)?;
    reject_unlisted_log_files(&folder, &manifest)?;
    let (mut walked, mut dependencies) = (LogScan { increments: Vec::new(), end: 0 }, Vec::new());
    if !manifest.receiving {
        walked = walk(&folder, &manifest, |logged| {
            if let LogItem::Dependency { record, dependency } = logged
                && record >= manifest.reaches
            {
                dependencies.push((record, dependency));
            }
            Ok(())
        })?;
    }
    Ok(RecoveringRange { folder, manifest, walked, dependencies, report: RangeReport::default() })
}

/// Lowers each log's end offset to exclude writes that a crash left incomplete. Does not modify any files.
pub(super) fn drop_incomplete_writes(ranges: &mut [RecoveringRange]) {
    // A range that is still being received has no log that other ranges could depend on.
    if ranges.iter().any(|range| range.manifest.receiving) {
        return;
    }
    // The end offset of a corrupt log is unknown, so it must not cause other logs to be truncated.
    let end = |range: &RecoveringRange| if range.folder.stands_in { u64::MAX } else { range.walked.end };
    let ends: Offsets = std::array::from_fn(|range| end(&ranges[range]));
    let dependencies: Vec<_> = ranges.iter().map(|range| range.dependencies.as_slice()).collect();
    let ends = dependency::consistent_end_offsets(ends, &dependencies);
    for (range, end) in ranges.iter_mut().zip(ends) {
        range.walked.end_at(end.min(range.walked.end));
    }
}

/// Replays a range. Does not modify any files.
pub(super) fn replay(range: &mut RecoveringRange, replay: &impl Replay) -> Result<(), Error> {
    let RecoveringRange { folder, manifest, walked, report, .. } = range;
    if manifest.receiving {
        return Ok(());
    }
    let cuts = match manifest.base {
        None => CutOffsets::none(),
        Some((number, length)) => {
            report.bytes += length;
            restore(folder, number, length, |slot, entry| {
                report.entries += 1;
                replay.base_entry(slot, entry)
            })?
        }
    };
    if cuts.highest() > manifest.reaches {
        let what = format!("the base file was written at offset {}, past the end of the log", cuts.highest());
        return Err(Error::damaged(&folder.manifest(), 0, what));
    }
    walk(folder, manifest, |logged| {
        let LogItem::Effect { slot, position, bytes } = logged else { return Ok(()) };
        if position >= walked.end {
            return Ok(());
        }
        if cuts.covers(slot, position) {
            report.covered += 1;
            return Ok(());
        }
        report.effects += 1;
        #[cfg(feature = "sim")]
        if report.effects == 1 && rustidocs_runtime::sim::trigger_bug("replay-off-by-one") {
            return Ok(());
        }
        replay.effect(slot, bytes)
    })?;
    Ok(())
}

/// Truncates a log's partially written tail and syncs the rest. Called after every range has been validated.
pub(super) fn sync(range: &mut RecoveringRange, cut_torn: bool) -> Result<(), Error> {
    // Iterate in reverse, so that the incremental files stay contiguous if a crash interrupts this loop.
    for found in range.walked.increments.iter().rev() {
        range.report.bytes += found.valid;
        if let Some(torn) = truncate_and_sync_log(found, cut_torn)? {
            range.report.torn = Some(torn);
        }
    }
    Ok(())
}

/// Removes leftover files and records the log's end offset. All range logs must be durable, because
/// dependencies before that offset are never checked again.
pub(super) fn finalize(range: RecoveringRange) -> Result<RecoveredRange, Error> {
    let RecoveringRange { folder, mut manifest, walked, mut report, .. } = range;
    if manifest.receiving {
        return reset_partial_range(folder, &manifest, report);
    }
    let last = walked.increments.last();
    report.removed = remove_unlisted_files(&folder, &manifest)?;
    record_end(&folder, &mut manifest, walked.end)?;
    let last =
        last.ok_or_else(|| Error::damaged(&folder.manifest(), 0, "the manifest lists no log files"))?;
    let log = Arc::new(LogFile::open(&last.path, last.number, last.valid)?);
    let increment = Increment { log, end: walked.end, has_header: last.valid > 0 };
    let log_bytes = walked.increments.iter().map(|found| found.valid).sum();
    Ok(RecoveredRange { manifest, increment, log_bytes, report })
}

/// Creates an empty log for a partially received range. Some of the range's earlier data may be missing, so
/// it stays marked as receiving to avoid being mistaken for an empty range.
fn reset_partial_range(
    folder: RangeDir,
    manifest: &Manifest,
    mut report: RangeReport,
) -> Result<RecoveredRange, Error> {
    report.removed = remove_unlisted_files(&folder, manifest)?;
    let number = manifest.next_number();
    let log = LogFile::create(&folder.log(number), number)?;
    let manifest = Manifest { logs: vec![number], receiving: true, ..Manifest::initial(folder.range) };
    manifest.install(&folder).map_err(InstallError::cause)?;
    report.removed.append(&mut remove_unlisted_files(&folder, &manifest)?);
    tracing::warn!(
        range = folder.range,
        "a range sync from another node was interrupted; the range is now empty"
    );
    let increment = Increment { log: Arc::new(log), end: 0, has_header: false };
    Ok(RecoveredRange { manifest, increment, log_bytes: 0, report })
}

/// Truncates a partially written tail, and syncs any data that a process crash left in the page cache.
fn truncate_and_sync_log(found: &IncrementInfo, cut_torn: bool) -> Result<Option<TornTail>, Error> {
    if found.length == 0 {
        return Ok(None);
    }
    let log = LogFile::open(&found.path, found.number, found.valid)?;
    if found.valid == found.length {
        log.sync()?;
        return Ok(None);
    }
    if !cut_torn {
        return Err(Error::damaged(
            &found.path,
            found.valid,
            "a crash left an incomplete write at the end of the log, and truncation is disabled",
        ));
    }
    disk::truncate(&log.file, found.valid, &log.path)?;
    let torn = TornTail { file: found.path.clone(), at: found.valid, bytes: found.length - found.valid };
    tracing::warn!(%torn, "truncated an incomplete write left by a crash");
    debug_assert!(found.valid == 0 || found.valid >= HEADER_BYTES as u64);
    Ok(Some(torn))
}

/// Records the log's end in the manifest, now that it is fully durable. From now on, a shorter log means
/// corruption.
fn record_end(folder: &RangeDir, manifest: &mut Manifest, end: u64) -> Result<(), Error> {
    if end <= manifest.reaches {
        return Ok(());
    }
    let noted = Manifest { reaches: end, ..manifest.clone() };
    match noted.install(folder) {
        Ok(()) => *manifest = noted,
        // A full disk must not keep the store from opening.
        Err(InstallError::Before(error)) => tracing::warn!(%error, "cannot record the log's end offset"),
        Err(InstallError::Unknown(error)) => return Err(error),
    }
    Ok(())
}

/// Returns an error if an incremental file is missing from the manifest. A file is written only after the
/// manifest lists it, so a newer file that is non-empty but unlisted means that its manifest entry was lost.
pub(super) fn reject_unlisted_log_files(folder: &RangeDir, manifest: &Manifest) -> Result<(), Error> {
    for path in files(folder)? {
        if let RangeFileName::Log(number) = parse_file_name(&path)
            && manifest.logs.first().is_some_and(|first| number > *first)
            && !manifest.logs.contains(&number)
            && fs::metadata(&path).io_context("cannot stat", &path)?.len() > 0
        {
            return Err(Error::damaged(&path, 0, "the file contains data but is not listed in the manifest"));
        }
    }
    Ok(())
}

/// Removes files left by interrupted operations.
fn remove_unlisted_files(folder: &RangeDir, manifest: &Manifest) -> Result<Vec<PathBuf>, Error> {
    let mut removed = Vec::new();
    for path in files(folder)? {
        let unnamed = match parse_file_name(&path) {
            RangeFileName::ManifestNew => true,
            RangeFileName::Base(number) => manifest.base.is_none_or(|(named, _)| named != number),
            RangeFileName::Log(number) => !manifest.logs.contains(&number),
            RangeFileName::Manifest | RangeFileName::Foreign => false,
        };
        if unnamed {
            disk::remove(&path)?;
            removed.push(path);
        }
    }
    Ok(removed)
}

/// Lists a range directory's files, sorted by name.
pub(super) fn files(folder: &RangeDir) -> Result<Vec<PathBuf>, Error> {
    let entries = fs::read_dir(&folder.path).io_context("cannot read", &folder.path)?;
    let paths = entries.map(|entry| entry.map(|entry| entry.path()));
    let mut paths = paths.collect::<Result<Vec<_>, _>>().io_context("cannot read", &folder.path)?;
    paths.sort();
    Ok(paths)
}

pub(super) fn parse_file_name(path: &Path) -> RangeFileName {
    RangeFileName::parse(&path.file_name().unwrap_or_default().to_string_lossy())
}
