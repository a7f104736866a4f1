//! Recovers one range. FORMAT.md, "Recovery".

use std::path::{Path, PathBuf};

use rustidocs_runtime::fs;

use crate::base::reader::{Cuts, restore};
use crate::dependency::{self, Dependency};
use crate::disk;
use crate::error::{Doing, Error};
use crate::header::HEADER_BYTES;
use crate::history::Offsets;
use crate::layout::{Named, RangeFolder};
use crate::log::LogFile;
use crate::log::reader::{Found, Logged, Walked, walk};
use crate::manifest::{Manifest, NotInstalled};
use crate::recovery::report::{RangeReport, TornTail};
use crate::recovery::{Recovered, Replay};

/// A range during recovery.
#[derive(Debug)]
pub(super) struct Recovering {
    folder: RangeFolder,
    manifest: Manifest,
    walked: Walked,
    /// The dependencies that a crash may have left unmet, with the offsets of their records.
    dependencies: Vec<(u64, Dependency)>,
    report: RangeReport,
}

/// Finds the end of a range's log, and its dependencies. Changes nothing on the disk.
pub(super) fn survey(folder: RangeFolder) -> Result<Recovering, Error> {
    let manifest = Manifest::required(&folder)?;
    refuse_unnamed(&folder, &manifest)?;
    let (mut walked, mut dependencies) = (Walked { increments: Vec::new(), end: 0 }, Vec::new());
    if !manifest.receiving {
        walked = walk(&folder, &manifest, |logged| {
            if let Logged::Dependency { record, dependency } = logged
                && record >= manifest.reaches
            {
                dependencies.push((record, dependency));
            }
            Ok(())
        })?;
    }
    Ok(Recovering { folder, manifest, walked, dependencies, report: RangeReport::default() })
}

/// Makes the logs end before the writes of which a crash left only a part. Changes nothing on the disk.
pub(super) fn drop_torn_writes(ranges: &mut [Recovering]) {
    // A range that is being received has no log that others could depend on.
    if ranges.iter().any(|range| range.manifest.receiving) {
        return;
    }
    // The end of a damaged log is not known, and no other log is cut for it.
    let end = |range: &Recovering| if range.folder.stands_in { u64::MAX } else { range.walked.end };
    let ends: Offsets = std::array::from_fn(|range| end(&ranges[range]));
    let dependencies: Vec<_> = ranges.iter().map(|range| range.dependencies.as_slice()).collect();
    let ends = dependency::whole_ends(ends, &dependencies);
    for (range, end) in ranges.iter_mut().zip(ends) {
        range.walked.end_at(end.min(range.walked.end));
    }
}

/// Replays a range. Changes nothing on the disk.
pub(super) fn replay(range: &mut Recovering, replay: &impl Replay) -> Result<(), Error> {
    let Recovering { folder, manifest, walked, report, .. } = range;
    if manifest.receiving {
        return Ok(());
    }
    let cuts = match manifest.base {
        None => Cuts::none(folder.range),
        Some((number, length)) => {
            report.bytes += length;
            restore(folder, number, length, |slot, entry| {
                report.entries += 1;
                replay.base_entry(slot, entry)
            })?
        }
    };
    if cuts.highest() > manifest.reaches {
        let what = format!("the base was dumped at offset {}, beyond its end", cuts.highest());
        return Err(Error::damaged(&folder.manifest(), 0, what));
    }
    walk(folder, manifest, |logged| {
        let Logged::Effect { slot, position, bytes } = logged else { return Ok(()) };
        if position >= walked.end {
            return Ok(());
        }
        if cuts.cover(slot, position) {
            report.covered += 1;
            return Ok(());
        }
        report.effects += 1;
        #[cfg(feature = "sim")]
        if report.effects == 1 && rustidocs_runtime::sim::strikes("replay-off-by-one") {
            return Ok(());
        }
        replay.effect(slot, bytes)
    })?;
    Ok(())
}

/// Cuts off the torn end of a log and makes the rest durable, once every range is known to be good.
pub(super) fn sync(range: &mut Recovering, cut_torn: bool) -> Result<(), Error> {
    // The last increment comes first. After a crash in between, each must still start where the one before
    // ends.
    for found in range.walked.increments.iter().rev() {
        range.report.bytes += found.valid;
        if let Some(torn) = settle_log(found, cut_torn)? {
            range.report.torn = Some(torn);
        }
    }
    Ok(())
}

/// Removes the files of unfinished steps, and records how far the log reaches. The logs of all ranges must be
/// durable, because dependencies before that offset are never checked again.
pub(super) fn settle(range: Recovering) -> Result<Recovered, Error> {
    let Recovering { folder, mut manifest, walked, mut report, .. } = range;
    if manifest.receiving {
        return empty(folder, &manifest, report);
    }
    let last = walked.increments.last();
    report.removed = remove_unnamed(&folder, &manifest)?;
    note_end(&folder, &mut manifest, walked.end)?;
    let last = last.ok_or_else(|| Error::damaged(&folder.manifest(), 0, "no increment is named"))?;
    Ok(Recovered {
        log: LogFile::open(&last.path, last.number, last.valid)?,
        has_header: last.valid > 0,
        end: walked.end,
        log_bytes: walked.increments.iter().map(|found| found.valid).sum(),
        manifest,
        report,
    })
}

/// Makes a new, empty log for a range that was not received completely. The range stays marked as being
/// received, because data that it held before may be missing here. So nobody takes it for an empty range.
fn empty(folder: RangeFolder, manifest: &Manifest, mut report: RangeReport) -> Result<Recovered, Error> {
    report.removed = remove_unnamed(&folder, manifest)?;
    let number = manifest.next_number();
    let log = LogFile::create(&folder.log(number), number)?;
    let manifest = Manifest { logs: vec![number], receiving: true, ..Manifest::first(folder.range) };
    manifest.install(&folder).map_err(|not_installed| match not_installed {
        NotInstalled::Before(error) | NotInstalled::Unknown(error) => error,
    })?;
    report.removed.append(&mut remove_unnamed(&folder, &manifest)?);
    tracing::warn!(range = folder.range, "a range was being received from another node: it is empty");
    Ok(Recovered { log, has_header: false, end: 0, log_bytes: 0, manifest, report })
}

/// Cuts off a torn end. Makes durable what a crash of the process left in the page cache.
fn settle_log(found: &Found, cut_torn: bool) -> Result<Option<TornTail>, Error> {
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
            "a crash left its end unfinished, and it is not to be cut",
        ));
    }
    log.cut(found.valid)?;
    let torn = TornTail { file: found.path.clone(), at: found.valid, bytes: found.length - found.valid };
    tracing::warn!(%torn, "cut off what a crash left unfinished");
    debug_assert!(found.valid == 0 || found.valid >= HEADER_BYTES as u64);
    Ok(Some(torn))
}

/// Records in the manifest how far the log reaches, now that all of it is durable. From now on a shorter log
/// is damage.
fn note_end(folder: &RangeFolder, manifest: &mut Manifest, end: u64) -> Result<(), Error> {
    if end <= manifest.reaches {
        return Ok(());
    }
    let noted = Manifest { reaches: end, ..manifest.clone() };
    match noted.install(folder) {
        Ok(()) => *manifest = noted,
        // A full disk must not keep the store from opening.
        Err(NotInstalled::Before(error)) => tracing::warn!(%error, "cannot record how far the log reaches"),
        Err(NotInstalled::Unknown(error)) => return Err(error),
    }
    Ok(())
}

/// Returns an error if the manifest misses an increment. An increment gets its first byte only after a
/// manifest has named it. So a newer one that has bytes and no name there was lost from the manifest.
pub(super) fn refuse_unnamed(folder: &RangeFolder, manifest: &Manifest) -> Result<(), Error> {
    for path in files(folder)? {
        if let Named::Log(number) = named(&path)
            && manifest.logs.first().is_some_and(|first| number > *first)
            && !manifest.logs.contains(&number)
            && fs::metadata(&path).doing("cannot look at", &path)?.len() > 0
        {
            return Err(Error::damaged(&path, 0, "it holds something, but the manifest does not name it"));
        }
    }
    Ok(())
}

/// Removes the files that unfinished steps left.
fn remove_unnamed(folder: &RangeFolder, manifest: &Manifest) -> Result<Vec<PathBuf>, Error> {
    let mut removed = Vec::new();
    for path in files(folder)? {
        let unnamed = match named(&path) {
            Named::ManifestNew => true,
            Named::Base(number) => manifest.base.is_none_or(|(named, _)| named != number),
            Named::Log(number) => !manifest.logs.contains(&number),
            Named::Manifest | Named::Foreign => false,
        };
        if unnamed {
            disk::remove(&path)?;
            removed.push(path);
        }
    }
    Ok(removed)
}

/// The files in the folder of a range, sorted by name.
pub(super) fn files(folder: &RangeFolder) -> Result<Vec<PathBuf>, Error> {
    let entries = fs::read_dir(&folder.path).doing("cannot read", &folder.path)?;
    let paths = entries.map(|entry| entry.map(|entry| entry.path()));
    let mut paths = paths.collect::<Result<Vec<_>, _>>().doing("cannot read", &folder.path)?;
    paths.sort();
    Ok(paths)
}

pub(super) fn named(path: &Path) -> Named {
    Named::of(&path.file_name().unwrap_or_default().to_string_lossy())
}
