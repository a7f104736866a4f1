//! The directory or bucket for scheduled backups: names, verifies and prunes the archives.

use std::ops::Range;
use std::path::PathBuf;

use object_store::{ObjectStore, ObjectStoreExt};
use rustidocs_document::api::Timestamp;
use rustidocs_runtime::fs::{self, File, FileExt};
use rustidocs_runtime::time::{Duration, sleep, timeout};

use super::chain::Chain;
use super::new_file::NewFile;
use super::{Report, check_object_store, save};
use crate::config::BackupSettings;
use crate::runtime::fetch::Failure;
use crate::service::Service;
use crate::store::history::identity::store_id;
use crate::store::history::store::{Store, StoreAddress};

/// The suffixes of a complete archive, of one that skipped something, and of one that is being written.
const COMPLETE: &str = "Z.zip";
const INCOMPLETE: &str = "Z-incomplete.zip";
const UNFINISHED: &str = "Z.zip.part";

/// A backup stops when its disk has less free space than this, because a node may be using the same disk.
const FREE_BYTES_MIN: u64 = 256 << 20;
const SPACE_CHECK_EVERY: Duration = Duration::from_millis(500);

/// Minimum size of the parts of an upload, and S3's limit on their number.
const PART_BYTES_MIN: u64 = 8 << 20;
const PARTS_MAX: u64 = 10_000;

/// Timeout for one request, which may transfer a whole part.
const REQUEST_DEADLINE: Duration = Duration::from_secs(300);

/// The archives of one cluster. All methods block.
pub(super) struct Destination<'s> {
    service: &'s Service,
    settings: &'s BackupSettings,
    archives: Box<dyn ObjectStore>,
    /// The start of the archives' names. Other files are never touched.
    prefix: String,
    /// The directory that archives are written to. For a bucket, they are only there temporarily.
    directory: PathBuf,
}

impl<'s> Destination<'s> {
    pub(super) fn open(
        service: &'s Service,
        settings: &'s BackupSettings,
        cluster_id: u64,
    ) -> Result<Self, Failure> {
        let archives = Store::open(&settings.destination)?.objects;
        let directory = match &settings.destination {
            StoreAddress::Folder(path) => path.clone(),
            StoreAddress::S3 { .. } => service.data.clone().unwrap_or_else(std::env::temp_dir),
        };
        let prefix = format!("rustidocs-{cluster_id:016x}-");
        Ok(Destination { service, settings, archives, prefix, directory })
    }

    /// Adds a full backup, and then deletes the oldest ones. An incomplete backup is an error. It is stored,
    /// but only replaces another incomplete one.
    pub(super) async fn add(&self, time_ms: u64) -> Result<(), Failure> {
        let time = Timestamp::from_millis(time_ms).format_seconds();
        let stem = format!("{}{}", self.prefix, time.replace(['-', ':', 'Z'], ""));
        let older = self.list().await?;
        self.prune(&older, UNFINISHED, 0).await;
        if older.iter().any(|name| name.starts_with(&stem)) {
            return Err(format!("{stem} already exists").into());
        }

        let name = Box::pin(self.store(&stem)).await?;
        self.prune(&older, INCOMPLETE, 0).await;
        if name.ends_with(INCOMPLETE) {
            return Err(format!("{name} lacks the items that are logged above").into());
        }
        self.prune(&older, COMPLETE, self.settings.keep.saturating_sub(1)).await;
        Ok(())
    }

    /// Writes and verifies an archive. Returns its name.
    async fn store(&self, stem: &str) -> Result<String, Failure> {
        let service = self.service;
        let mut faults = Report { is_logged: true, ..Report::default() };
        let id = faults.record("the check of the object store", store_id(&service.client).await);
        check_object_store(service, id.flatten(), &mut faults);

        let new = NewFile::create(&self.directory.join(format!("{stem}{COMPLETE}")))?;
        let is_bucket = matches!(self.settings.destination, StoreAddress::S3 { .. });
        if is_bucket {
            // A file without a name is not left behind by a crash.
            fs::remove_file(&new.path)?;
        }
        let write = save::write(service, &new.file, Chain::default(), service.data.as_deref(), &mut faults);
        let summary = tokio::select! {
            biased;
            error = self.wait_for_full_disk() => return Err(error),
            summary = Box::pin(write) => summary?,
        };

        let name = format!("{stem}{}", if faults.skipped == 0 { COMPLETE } else { INCOMPLETE });
        if is_bucket {
            new.verify().await?;
            self.upload(&new.file, &name).await?;
            if let Err(error) = self.compare(&new.file, &name).await {
                self.delete(&name).await;
                return Err(error);
            }
        } else {
            new.finish(&self.directory.join(&name)).await?;
        }
        tracing::info!("the backup {name} contains {summary}");
        Ok(name)
    }

    async fn wait_for_full_disk(&self) -> Failure {
        while fs::free_bytes(&self.directory).unwrap_or(u64::MAX) >= FREE_BYTES_MIN {
            sleep(SPACE_CHECK_EVERY).await;
        }
        format!("{} has less than {} MiB of free space", self.directory.display(), FREE_BYTES_MIN >> 20)
            .into()
    }

    async fn upload(&self, file: &File, name: &str) -> Result<(), Failure> {
        let mut upload = request(self.archives.put_multipart(&name.into())).await?;
        let send = async {
            for part in parts(file.metadata()?.len()) {
                request(upload.put_part(read_part(file, &part)?.into())).await?;
            }
            request(upload.complete()).await.map(drop)
        };
        let sent = send.await;
        if sent.is_err() {
            let _ = request(upload.abort()).await;
        }
        sent
    }

    /// Downloads an archive, and checks that it matches the file.
    async fn compare(&self, file: &File, name: &str) -> Result<(), Failure> {
        for part in parts(file.metadata()?.len()) {
            let expected = read_part(file, &part)?;
            if request(self.archives.get_range(&name.into(), part)).await? != expected {
                return Err(format!("the bucket returned different data than was written to {name}").into());
            }
        }
        Ok(())
    }

    /// Returns the names of this cluster's archives, oldest first.
    async fn list(&self) -> Result<Vec<String>, Failure> {
        let listed = request(self.archives.list_with_delimiter(None)).await?;
        let mut names: Vec<_> = listed.objects.iter().map(|object| object.location.to_string()).collect();
        names.retain(|name| name.starts_with(&self.prefix));
        names.sort();
        Ok(names)
    }

    /// Deletes all but the newest `keep` archives with this suffix.
    async fn prune(&self, names: &[String], suffix: &str, keep: usize) {
        for name in names.iter().rev().filter(|name| name.ends_with(suffix)).skip(keep) {
            self.delete(name).await;
        }
    }

    /// Only logs a failure, because a bucket may be set up to deny deletions.
    async fn delete(&self, name: &str) {
        if let Err(error) = request(self.archives.delete(&name.into())).await {
            tracing::warn!(%error, "failed to delete the backup {name}");
        }
    }
}

async fn request<T>(work: impl Future<Output = object_store::Result<T>>) -> Result<T, Failure> {
    Ok(timeout(REQUEST_DEADLINE, work).await.map_err(|_| "the request timed out")??)
}

/// Splits a file into the byte ranges of an upload.
fn parts(file_bytes: u64) -> impl Iterator<Item = Range<u64>> {
    let part_bytes = file_bytes.div_ceil(PARTS_MAX).max(PART_BYTES_MIN);
    (0..file_bytes).step_by(part_bytes as usize).map(move |start| start..file_bytes.min(start + part_bytes))
}

fn read_part(file: &File, part: &Range<u64>) -> Result<Vec<u8>, Failure> {
    let mut bytes = vec![0; (part.end - part.start) as usize];
    file.read_exact_at(&mut bytes, part.start)?;
    Ok(bytes)
}
