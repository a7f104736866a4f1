//! The object store: a directory or an S3 bucket. Objects are compressed and immutable, except for counters.

use std::fmt;
use std::io::{Read, Write};
use std::path::PathBuf;
use std::str::FromStr;
use std::sync::atomic::{AtomicBool, Ordering};

use bytes::Bytes;
use flate2::Compression;
use flate2::read::GzDecoder;
use flate2::write::GzEncoder;
use futures_util::TryStreamExt;
use object_store::local::LocalFileSystem;
use object_store::{ObjectStore, ObjectStoreExt};
use parking_lot::Mutex;
use rustidocs_runtime::client::Client;
use rustidocs_runtime::time::{Duration, timeout};
use rustidocs_runtime::{fs, task};
use shared::limits::HISTORY_READ_BYTES_MAX;

use super::copies::Copies;
use super::identity::MARKERS;
use super::inventory::Inventory;
use crate::runtime::fetch::Failure;
use crate::store::catalog::CatalogError;

/// Timeout for one operation, including retries.
const DEADLINE: Duration = Duration::from_secs(20);

/// The value of `--objects` or `--backups`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StoreAddress {
    /// A local directory.
    Folder(PathBuf),
    /// `s3://BUCKET/PREFIX`. The remaining settings come from the `AWS_…` environment variables.
    S3 {
        /// The bucket name.
        bucket: String,
        /// The key prefix. May be empty.
        prefix: String,
    },
}

/// An object store.
#[derive(Debug)]
pub struct Store {
    /// The store's location.
    pub address: StoreAddress,
    pub(crate) objects: Box<dyn ObjectStore>,
    /// The cluster's copies of new objects, for a store that may acknowledge a write too early.
    pub(super) copies: Option<Copies>,
    /// The object that must exist for any operation to succeed. See [`super::identity`].
    marker: Mutex<Option<String>>,
    /// True once the marker has been found in a bucket. Unlike a directory, a bucket cannot be unmounted.
    is_verified: AtomicBool,
    /// The cluster's list of the objects that this store should hold.
    pub(crate) inventory: Option<Inventory>,
    /// True if the last operation failed.
    has_failed: AtomicBool,
    /// True while the store has no marker and the cluster cannot say whether it should have one.
    is_unconfirmed: AtomicBool,
}

impl FromStr for StoreAddress {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<StoreAddress, &'static str> {
        match text.strip_prefix("s3://").map(|rest| rest.split_once('/').unwrap_or((rest, ""))) {
            Some((bucket, prefix)) if !bucket.is_empty() => {
                Ok(StoreAddress::S3 { bucket: bucket.into(), prefix: prefix.into() })
            }
            None if !text.is_empty() && !text.contains("://") => Ok(StoreAddress::Folder(text.into())),
            _ => Err("expected a directory or s3://BUCKET/PREFIX"),
        }
    }
}

impl fmt::Display for StoreAddress {
    /// Formats the address independently of the working directory.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StoreAddress::Folder(path) => std::path::absolute(path).as_ref().unwrap_or(path).display().fmt(f),
            StoreAddress::S3 { bucket, prefix } => write!(f, "s3://{bucket}/{prefix}"),
        }
    }
}

impl Store {
    /// Opens a store, creating the directory if needed. Sends no requests.
    ///
    /// # Errors
    ///
    /// Fails if the directory cannot be created or the S3 variables are invalid.
    pub fn open(address: &StoreAddress) -> Result<Store, Failure> {
        let objects: Box<dyn ObjectStore> = match address {
            StoreAddress::Folder(path) => {
                fs::create_dir_all(path)?;
                // A history part is deleted from the cluster as soon as it has been written to the object
                // store.
                Box::new(
                    LocalFileSystem::new_with_prefix(path)?.with_fsync(true).with_automatic_cleanup(true),
                )
            }
            #[cfg(feature = "s3")]
            StoreAddress::S3 { bucket, prefix } => super::s3::open(bucket, prefix)?,
            #[cfg(not(feature = "s3"))]
            StoreAddress::S3 { .. } => {
                return Err("this build does not include S3 support: rebuild with the `s3` feature".into());
            }
        };
        let (copies, inventory, marker, is_verified, has_failed, is_unconfirmed) = Default::default();
        let address = address.clone();
        Ok(Store { address, objects, copies, inventory, marker, is_verified, has_failed, is_unconfirmed })
    }

    /// Keeps a copy of each new object in the cluster until the store has had time to write it to disk. A
    /// directory needs no copies, because it is synced on every write.
    pub fn with_copies_in(mut self, client: &Client) -> Store {
        if let StoreAddress::S3 { .. } = self.address {
            self.copies = Some(Copies::new(client.clone()));
        }
        self
    }

    /// Makes all further operations fail unless the store contains the marker with this id.
    pub fn require_marker(&self, id: &str) {
        *self.marker.lock() = Some(format!("{MARKERS}/{id}"));
        self.is_verified.store(false, Ordering::Relaxed);
        self.set_unconfirmed(false);
    }

    /// Sets whether all operations fail because it is unknown which marker the store needs.
    pub(super) fn set_unconfirmed(&self, is_unconfirmed: bool) {
        self.is_unconfirmed.store(is_unconfirmed, Ordering::Relaxed);
    }

    /// Looks for the required marker. Returns the time it was written in Unix milliseconds, or 0 if no marker
    /// is required.
    ///
    /// # Errors
    ///
    /// Fails with a message for the operator if the store is unavailable or the marker is missing.
    pub async fn check_marker(&self) -> Result<u64, String> {
        if self.is_unconfirmed.load(Ordering::Relaxed) {
            return Err(format!("cannot verify {} while the cluster is unavailable", self.address));
        }
        let Some(marker) = self.marker.lock().clone() else { return Ok(0) };
        let found = async { ignore_not_found(self.objects.head(&marker.as_str().into()).await) };
        let Some(found) = with_deadline(found).await? else {
            return Err(format!(
                "{} is not this cluster's object store: check --objects and make sure the store is mounted. \
                 If it is permanently lost, create an empty file {marker} in the new store",
                self.address
            ));
        };
        self.is_verified.store(matches!(self.address, StoreAddress::S3 { .. }), Ordering::Relaxed);
        Ok(found.last_modified.timestamp_millis().try_into().unwrap_or(0))
    }

    /// Returns true if the last operation failed.
    pub fn is_unavailable(&self) -> bool {
        self.has_failed.load(Ordering::Relaxed)
    }

    /// Writes an object.
    ///
    /// # Errors
    ///
    /// Fails if the store is unavailable.
    pub async fn put(&self, name: &str, bytes: Bytes) -> Result<(), CatalogError> {
        let packed = task::spawn_blocking(move || {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
            encoder.write_all(&bytes).and_then(|()| encoder.finish())
        });
        let packed =
            Bytes::from(packed.await.map_err(CatalogError::corrupt)?.map_err(CatalogError::corrupt)?);
        self.put_packed(name, packed.clone()).await?;
        if let Some(inventory) = &self.inventory {
            inventory.add(name).await;
        }
        let Some(copies) = &self.copies else { return Ok(()) };
        copies.add(name, &packed).await
    }

    pub(super) async fn put_packed(&self, name: &str, packed: Bytes) -> Result<(), CatalogError> {
        self.request(with_deadline(self.objects.put(&name.into(), packed.into()))).await.map(drop)
    }

    /// Returns `None` if there is no such object. The gzip checksum detects corruption.
    ///
    /// # Errors
    ///
    /// Fails if the store is unavailable or the object is corrupt.
    pub async fn get(&self, name: &str) -> Result<Option<Bytes>, CatalogError> {
        let Some(packed) = self.get_packed(name).await? else { return Ok(None) };
        let unpacked = task::spawn_blocking(move || {
            let (mut bytes, mut decoder) =
                (Vec::new(), GzDecoder::new(&packed[..]).take(HISTORY_READ_BYTES_MAX as u64));
            decoder.read_to_end(&mut bytes)?;
            if decoder.limit() > 0 { Ok(bytes) } else { Err(std::io::ErrorKind::FileTooLarge.into()) }
        });
        let damaged = |why: std::io::Error| CatalogError::Damaged(format!("object {name} is corrupt: {why}"));
        Ok(Some(unpacked.await.map_err(CatalogError::corrupt)?.map_err(damaged)?.into()))
    }

    pub(super) async fn get_packed(&self, name: &str) -> Result<Option<Bytes>, CatalogError> {
        let read = async { self.objects.get(&name.into()).await?.bytes().await };
        self.request(with_deadline(async { ignore_not_found(read.await) })).await
    }

    /// Reads a counter. Returns 0 if it is missing, or if a power failure has left it empty.
    ///
    /// # Errors
    ///
    /// Fails if the store is unavailable.
    pub async fn read_counter(&self, name: &str) -> Result<u64, CatalogError> {
        let bytes = self.get_packed(name).await?.unwrap_or_default();
        Ok(String::from_utf8_lossy(&bytes).parse().unwrap_or(0))
    }

    /// Overwrites a counter. This does not need the cluster, which keeps no copy of counters. It does not
    /// affect [`Store::is_unavailable`] either, because a store that is nearly full may still accept it.
    ///
    /// # Errors
    ///
    /// Fails with a message for the operator if the store is unavailable.
    pub async fn write_counter(&self, name: &str, value: u64) -> Result<(), String> {
        self.check_mounted().await?;
        with_deadline(self.objects.put(&name.into(), value.to_string().into())).await.map(drop)
    }

    /// Lists the objects under a directory. The names are sorted and relative to that directory.
    ///
    /// # Errors
    ///
    /// Fails if the store is unavailable.
    pub async fn list(&self, folder: &str) -> Result<Vec<String>, CatalogError> {
        Ok(self.list_with_details(folder).await?.into_iter().map(|(name, ..)| name).collect())
    }

    /// Like [`Store::list`], but also returns each object's compressed size in bytes and its modification
    /// time in Unix microseconds.
    pub(crate) async fn list_with_details(
        &self,
        folder: &str,
    ) -> Result<Vec<(String, u64, u64)>, CatalogError> {
        let list = async {
            let (mut found, mut names) = (self.objects.list(Some(&folder.into())), Vec::new());
            while let Some(object) = with_deadline(found.try_next()).await? {
                let time = object.last_modified.timestamp_micros() as u64;
                let name = object.location.as_ref().get(folder.len() + 1..);
                names.extend(name.map(|name| (name.to_owned(), object.size, time)));
            }
            names.sort_unstable();
            Ok(names)
        };
        self.request(list).await
    }

    /// Removes an object if it exists.
    ///
    /// # Errors
    ///
    /// Fails if the store is unavailable.
    pub async fn delete(&self, name: &str) -> Result<(), CatalogError> {
        if let Some(copies) = &self.copies {
            copies.remove(name).await?;
        }
        if let Some(inventory) = &self.inventory {
            inventory.remove(name).await?;
        }
        let delete = async { ignore_not_found(self.objects.delete(&name.into()).await) };
        self.request(with_deadline(delete)).await.map(drop)
    }

    async fn check_mounted(&self) -> Result<(), String> {
        if self.is_verified.load(Ordering::Relaxed) { Ok(()) } else { self.check_marker().await.map(drop) }
    }

    /// Checks the marker before the work, so that nothing is written to an empty mount point, and afterward,
    /// in case the directory was unmounted in between.
    async fn request<T>(&self, work: impl Future<Output = Result<T, String>>) -> Result<T, CatalogError> {
        let checked = async {
            self.check_mounted().await?;
            let done = work.await?;
            self.check_mounted().await.map(|()| done)
        };
        let done = checked.await;
        match (self.has_failed.swap(done.is_err(), Ordering::Relaxed), &done) {
            (false, Err(why)) => {
                tracing::error!(why, "the object store is unavailable; queuing versions in the cluster")
            }
            (true, Ok(_)) => tracing::info!("the object store is available again"),
            _ => {}
        }
        done.map_err(|_| CatalogError::StoreUnavailable)
    }
}

/// Runs one request with a timeout. The error is a message for the operator. The request is boxed because it
/// is large, and each enclosing future would otherwise contain several copies of it.
pub(super) fn with_deadline<T>(
    work: impl Future<Output = object_store::Result<T>>,
) -> impl Future<Output = Result<T, String>> {
    let work = Box::pin(work);
    async {
        timeout(DEADLINE, work).await.map_err(|_| "the request timed out")?.map_err(|error| error.to_string())
    }
}

/// Maps a not-found error to `None`.
pub(super) fn ignore_not_found<T>(result: object_store::Result<T>) -> object_store::Result<Option<T>> {
    if let Err(object_store::Error::NotFound { .. }) = result { Ok(None) } else { result.map(Some) }
}
