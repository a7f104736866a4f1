//! A text document's images and attachments. They are stored in its history directory, so versions, the trash
//! and backups include them, and permanent deletion removes them.

use bytes::Bytes;
use rustidocs_catalog::Catalog;
use rustidocs_document::catalog::Meta;
use rustidocs_markdown::{DocumentImage, PICTURES_MAX, check_file, content_hash, file_names};
use shared::error_code::ErrorCode;

use super::{HistoryStore, history_dir};
use crate::store::catalog::CatalogError;
use crate::store::memory::run_or_offload;

/// Name prefix for image objects.
pub(super) const PREFIX: &str = "picture-";

/// Returns a file's key in the store. Names chosen by users are hashed, so they cannot escape the directory.
fn key(name: &str) -> String {
    if DocumentImage::is_hash_name(name) { name.to_owned() } else { content_hash(name.as_bytes()) }
}

fn object_name(meta: &Meta, key: &str) -> String {
    format!("{}/{PREFIX}{key}", history_dir(meta.id.as_str(), meta.created))
}

impl HistoryStore {
    /// Stores an image or an attachment for a text document.
    ///
    /// # Errors
    ///
    /// Fails if the file is invalid, the document has [`PICTURES_MAX`] files, or the store is unavailable.
    pub async fn add_image(&self, meta: &Meta, name: &str, bytes: Bytes) -> Result<(), CatalogError> {
        check_file(name, &bytes).map_err(CatalogError::rejected)?;
        let names = self.list_images(meta).await?;
        if names.len() >= PICTURES_MAX && !names.contains(&key(name)) {
            let message = format!("a document can have at most {PICTURES_MAX} files");
            return Err(CatalogError::Rejected(ErrorCode::TooManyFiles { limit: PICTURES_MAX }, message));
        }
        self.store.put(&object_name(meta, &key(name)), bytes).await?;
        self.count_images(meta).await
    }

    /// Records the size of a document's images, which counts toward its owner's storage budget.
    ///
    /// # Errors
    ///
    /// Fails if the cluster or the store is unavailable.
    pub async fn count_images(&self, meta: &Meta) -> Result<(), CatalogError> {
        if meta.sharing.owner().is_none() {
            return Ok(());
        }
        let objects = self.store.list_with_details(&history_dir(meta.id.as_str(), meta.created)).await?;
        let bytes: u64 = objects.iter().filter(|it| it.0.starts_with(PREFIX)).map(|it| it.1).sum();
        let catalog = Catalog::new(self.client.clone());
        if catalog.set(&meta.id, &[("image_bytes", &bytes.to_string())]).await? {
            catalog.record_metadata_change(meta).await?;
        }
        Ok(())
    }

    /// Returns an image's bytes, or `None` if the document has no image with this name.
    ///
    /// # Errors
    ///
    /// Fails if the store is unavailable or the object is corrupt.
    pub async fn image(&self, meta: &Meta, name: &str) -> Result<Option<Bytes>, CatalogError> {
        self.store.get(&object_name(meta, &key(name))).await
    }

    /// Deletes an image, if it exists.
    ///
    /// # Errors
    ///
    /// Fails if the store is unavailable.
    pub async fn delete_image(&self, meta: &Meta, name: &str) -> Result<(), CatalogError> {
        self.schedule_erase().await?;
        self.store.delete(&object_name(meta, &key(name))).await?;
        self.count_images(meta).await
    }

    /// Copies images to another document if the source text still references them. Removed images are
    /// skipped, because read-only users have no access to old versions.
    ///
    /// # Errors
    ///
    /// Fails if the store is unavailable or an object is corrupt.
    pub async fn copy_images(&self, from: &Meta, to: &Meta, source: &str) -> Result<(), CatalogError> {
        let text = source.to_owned();
        let keys: Vec<_> =
            run_or_offload(text.len(), move || file_names(&text).iter().map(|it| key(it)).collect()).await?;
        if keys.is_empty() && !source.contains("pictures/") {
            return Ok(());
        }
        let is_used =
            |it: &&String| keys.contains(it) || DocumentImage::is_hash_name(it) && source.contains(*it);
        for name in self.list_images(from).await?.iter().filter(is_used) {
            if let Some(bytes) = self.store.get(&object_name(from, name)).await? {
                self.store.put(&object_name(to, name), bytes).await?;
            }
        }
        Ok(())
    }

    async fn list_images(&self, meta: &Meta) -> Result<Vec<String>, CatalogError> {
        let names = self.store.list(&history_dir(meta.id.as_str(), meta.created)).await?;
        Ok(names.iter().filter_map(|name| Some(name.strip_prefix(PREFIX)?.to_owned())).collect())
    }
}
