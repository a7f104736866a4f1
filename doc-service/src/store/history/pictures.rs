//! The pictures of a text. They lie in the folder of its history. So versions, the trash and backups have
//! them, and they go when it is deleted for ever.

use bytes::Bytes;
use rustidocs_document::catalog::Meta;
use rustidocs_markdown::{PICTURES_MAX, Picture};

use super::{History, folder};
use crate::store::catalog::CatalogError;

/// The start of the name of each of these objects.
const PREFIX: &str = "picture-";

fn object(meta: &Meta, name: &str) -> String {
    format!("{}/{PREFIX}{name}", folder(meta.id.as_str(), meta.created))
}

impl History {
    /// Keeps a picture for a text. `picture` was made of `bytes`.
    ///
    /// # Errors
    ///
    /// The text has [`PICTURES_MAX`] others, or the store does not answer.
    pub async fn add_picture(
        &self,
        meta: &Meta,
        picture: &Picture,
        bytes: Bytes,
    ) -> Result<(), CatalogError> {
        let names = self.pictures(meta).await?;
        if names.len() >= PICTURES_MAX && !names.contains(&picture.name) {
            return Err(CatalogError::refused(format!("a text has at most {PICTURES_MAX} pictures")));
        }
        self.store.put(&object(meta, &picture.name), bytes).await
    }

    /// Returns the bytes of a picture, or `None` if the text has none with this name.
    ///
    /// # Errors
    ///
    /// The store does not answer, or the object is damaged.
    pub async fn picture(&self, meta: &Meta, name: &str) -> Result<Option<Bytes>, CatalogError> {
        match Picture::media_type_of(name) {
            Some(_) => self.store.get(&object(meta, name)).await,
            None => Ok(None),
        }
    }

    /// Gives a text the pictures of another that its source names. Those that were taken out stay behind,
    /// because a reader may not see old versions.
    ///
    /// # Errors
    ///
    /// The store does not answer, or an object is damaged.
    pub async fn copy_pictures(&self, from: &Meta, to: &Meta, source: &str) -> Result<(), CatalogError> {
        if !source.contains("pictures/") {
            return Ok(());
        }
        for name in self.pictures(from).await?.iter().filter(|name| source.contains(*name)) {
            if let Some(bytes) = self.picture(from, name).await? {
                self.store.put(&object(to, name), bytes).await?;
            }
        }
        Ok(())
    }

    async fn pictures(&self, meta: &Meta) -> Result<Vec<String>, CatalogError> {
        let names = self.store.list(&folder(meta.id.as_str(), meta.created)).await?;
        Ok(names.iter().filter_map(|name| Some(name.strip_prefix(PREFIX)?.to_owned())).collect())
    }
}
