//! The object store: a directory or an S3 bucket. Objects are compressed and immutable.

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
use rustidocs_runtime::time::{Duration, timeout};
use rustidocs_runtime::{fs, task};
use shared::limits::HISTORY_READ_BYTES_MAX;

use crate::runtime::fetch::Failure;
use crate::store::catalog::CatalogError;

/// Timeout for one operation, including retries.
const DEADLINE: Duration = Duration::from_secs(20);

/// The value of `--objects`.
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
    objects: Box<dyn ObjectStore>,
    /// True if the last operation failed.
    is_away: AtomicBool,
}

impl FromStr for StoreAddress {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<StoreAddress, &'static str> {
        match text.strip_prefix("s3://").map(|rest| rest.split_once('/').unwrap_or((rest, ""))) {
            Some((bucket, prefix)) if !bucket.is_empty() => {
                Ok(StoreAddress::S3 { bucket: bucket.into(), prefix: prefix.into() })
            }
            None if !text.is_empty() && !text.contains("://") => Ok(StoreAddress::Folder(text.into())),
            _ => Err("the object store must be a directory or s3://BUCKET/PREFIX"),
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
        Ok(Store { address: address.clone(), objects, is_away: AtomicBool::new(false) })
    }

    /// Returns true if the last operation failed.
    pub fn is_unavailable(&self) -> bool {
        self.is_away.load(Ordering::Relaxed)
    }

    /// Writes an object.
    ///
    /// # Errors
    ///
    /// Fails if the store is unavailable.
    pub async fn put(&self, name: &str, bytes: Bytes) -> Result<(), CatalogError> {
        let packed = run_blocking(move || {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
            encoder.write_all(&bytes).and_then(|()| encoder.finish())
        });
        let packed = packed.await.map_err(|why| CatalogError::Damaged(why.to_string()))?;
        self.request(self.objects.put(&name.into(), packed.into())).await.map(drop)
    }

    /// Returns `None` if there is no such object. The gzip checksum detects corruption.
    ///
    /// # Errors
    ///
    /// Fails if the store is unavailable or the object is corrupt.
    pub async fn get(&self, name: &str) -> Result<Option<Bytes>, CatalogError> {
        let read = async { self.objects.get(&name.into()).await?.bytes().await };
        let Some(packed) = self.request(async { ignore_not_found(read.await) }).await? else {
            return Ok(None);
        };
        let unpacked = run_blocking(move || {
            let (mut bytes, mut decoder) =
                (Vec::new(), GzDecoder::new(&packed[..]).take(HISTORY_READ_BYTES_MAX as u64));
            decoder.read_to_end(&mut bytes)?;
            if decoder.limit() > 0 { Ok(bytes) } else { Err(std::io::ErrorKind::FileTooLarge.into()) }
        });
        let damaged = |why| CatalogError::Damaged(format!("object {name} is corrupt: {why}"));
        Ok(Some(unpacked.await.map_err(damaged)?.into()))
    }

    /// Lists the objects under a directory. The names are sorted and relative to that directory.
    ///
    /// # Errors
    ///
    /// Fails if the store is unavailable.
    pub async fn list(&self, folder: &str) -> Result<Vec<String>, CatalogError> {
        let (mut found, mut names) = (self.objects.list(Some(&folder.into())), Vec::new());
        while let Some(object) = self.request(found.try_next()).await? {
            names.extend(object.location.as_ref().get(folder.len() + 1..).map(str::to_owned));
        }
        names.sort_unstable();
        Ok(names)
    }

    /// Removes an object if it exists.
    ///
    /// # Errors
    ///
    /// Fails if the store is unavailable.
    pub async fn delete(&self, name: &str) -> Result<(), CatalogError> {
        self.request(async { ignore_not_found(self.objects.delete(&name.into()).await) }).await.map(drop)
    }

    async fn request<T>(
        &self,
        work: impl Future<Output = object_store::Result<T>>,
    ) -> Result<T, CatalogError> {
        let done = match timeout(DEADLINE, work).await {
            Ok(done) => done.map_err(|error| error.to_string()),
            Err(_) => Err("the request timed out".to_owned()),
        };
        match (self.is_away.swap(done.is_err(), Ordering::Relaxed), &done) {
            (false, Err(why)) => {
                tracing::error!(why, "the object store is unavailable; queuing versions in the cluster")
            }
            (true, Ok(_)) => tracing::info!("the object store is available again"),
            _ => {}
        }
        done.map_err(|_| CatalogError::StoreAway)
    }
}

/// Maps a not-found error to `None`.
fn ignore_not_found<T>(result: object_store::Result<T>) -> object_store::Result<Option<T>> {
    if let Err(object_store::Error::NotFound { .. }) = result { Ok(None) } else { result.map(Some) }
}

async fn run_blocking<T: Send + 'static>(
    work: impl FnOnce() -> std::io::Result<T> + Send + 'static,
) -> std::io::Result<T> {
    task::spawn_blocking(work).await?
}
