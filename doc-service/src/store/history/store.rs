//! The object store: a folder, or a bucket of S3. Objects are compressed, and never changed.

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

/// Time limit for one operation, with its repetitions.
const DEADLINE: Duration = Duration::from_secs(20);

/// The value of `--objects`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum StoreAddress {
    /// A folder of this machine.
    Folder(PathBuf),
    /// `s3://BUCKET/PREFIX`. The variables `AWS_…` have the rest.
    S3 {
        /// The name of the bucket.
        bucket: String,
        /// The start of all names in it. It may be empty.
        prefix: String,
    },
}

/// An object store.
#[derive(Debug)]
pub struct Store {
    /// Its place.
    pub address: StoreAddress,
    objects: Box<dyn ObjectStore>,
    /// True if the last operation has failed.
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
            _ => Err("an object store is a folder, or s3://BUCKET/PREFIX"),
        }
    }
}

impl fmt::Display for StoreAddress {
    /// Writes a text that means the same store in any working folder.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            StoreAddress::Folder(path) => std::path::absolute(path).as_ref().unwrap_or(path).display().fmt(f),
            StoreAddress::S3 { bucket, prefix } => write!(f, "s3://{bucket}/{prefix}"),
        }
    }
}

impl Store {
    /// Opens a store. It makes a missing folder, and sends no request.
    ///
    /// # Errors
    ///
    /// The folder cannot be made, or the variables for S3 are not valid.
    pub fn open(address: &StoreAddress) -> Result<Store, Failure> {
        let objects: Box<dyn ObjectStore> = match address {
            StoreAddress::Folder(path) => {
                fs::create_dir_all(path)?;
                // The cluster forgets a part as soon as the store has it.
                Box::new(
                    LocalFileSystem::new_with_prefix(path)?.with_fsync(true).with_automatic_cleanup(true),
                )
            }
            #[cfg(feature = "s3")]
            StoreAddress::S3 { bucket, prefix } => super::s3::open(bucket, prefix)?,
            #[cfg(not(feature = "s3"))]
            StoreAddress::S3 { .. } => {
                return Err("this build does not include S3: rebuild with the `s3` feature".into());
            }
        };
        Ok(Store { address: address.clone(), objects, is_away: AtomicBool::new(false) })
    }

    /// Returns true if the last operation has failed.
    pub fn is_away(&self) -> bool {
        self.is_away.load(Ordering::Relaxed)
    }

    /// Writes an object.
    ///
    /// # Errors
    ///
    /// The store does not answer.
    pub async fn put(&self, name: &str, bytes: Bytes) -> Result<(), CatalogError> {
        let packed = unblocked(move || {
            let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
            encoder.write_all(&bytes).and_then(|()| encoder.finish())
        });
        let packed = packed.await.map_err(|why| CatalogError::Damaged(why.to_string()))?;
        self.ask(self.objects.put(&name.into(), packed.into())).await.map(drop)
    }

    /// Returns `None` if there is no such object. The checksum of gzip finds damage.
    ///
    /// # Errors
    ///
    /// The store does not answer, or the object is damaged.
    pub async fn get(&self, name: &str) -> Result<Option<Bytes>, CatalogError> {
        let read = async { self.objects.get(&name.into()).await?.bytes().await };
        let Some(packed) = self.ask(async { found(read.await) }).await? else { return Ok(None) };
        let unpacked = unblocked(move || {
            let (mut bytes, mut decoder) =
                (Vec::new(), GzDecoder::new(&packed[..]).take(HISTORY_READ_BYTES_MAX as u64));
            decoder.read_to_end(&mut bytes)?;
            if decoder.limit() > 0 { Ok(bytes) } else { Err(std::io::ErrorKind::FileTooLarge.into()) }
        });
        let damaged = |why| CatalogError::Damaged(format!("the object {name} is damaged: {why}"));
        Ok(Some(unpacked.await.map_err(damaged)?.into()))
    }

    /// Returns the names below a folder, without that of the folder, in order.
    ///
    /// # Errors
    ///
    /// The store does not answer.
    pub async fn list(&self, folder: &str) -> Result<Vec<String>, CatalogError> {
        let (mut found, mut names) = (self.objects.list(Some(&folder.into())), Vec::new());
        while let Some(object) = self.ask(found.try_next()).await? {
            names.extend(object.location.as_ref().get(folder.len() + 1..).map(str::to_owned));
        }
        names.sort_unstable();
        Ok(names)
    }

    /// Removes an object, if there is one.
    ///
    /// # Errors
    ///
    /// The store does not answer.
    pub async fn delete(&self, name: &str) -> Result<(), CatalogError> {
        self.ask(async { found(self.objects.delete(&name.into()).await) }).await.map(drop)
    }

    async fn ask<T>(&self, work: impl Future<Output = object_store::Result<T>>) -> Result<T, CatalogError> {
        let done = match timeout(DEADLINE, work).await {
            Ok(done) => done.map_err(|error| error.to_string()),
            Err(_) => Err("it does not answer in time".to_owned()),
        };
        match (self.is_away.swap(done.is_err(), Ordering::Relaxed), &done) {
            (false, Err(why)) => {
                tracing::error!(why, "the object store is away; versions wait in the cluster")
            }
            (true, Ok(_)) => tracing::info!("the object store is back"),
            _ => {}
        }
        done.map_err(|_| CatalogError::StoreAway)
    }
}

/// Turns the error for a missing object into `None`.
fn found<T>(result: object_store::Result<T>) -> object_store::Result<Option<T>> {
    if let Err(object_store::Error::NotFound { .. }) = result { Ok(None) } else { result.map(Some) }
}

async fn unblocked<T: Send + 'static>(
    work: impl FnOnce() -> std::io::Result<T> + Send + 'static,
) -> std::io::Result<T> {
    task::spawn_blocking(work).await?
}
