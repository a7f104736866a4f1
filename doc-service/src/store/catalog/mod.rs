//! All documents of the cluster: create, list, look up, rename, delete. HTTP and the control channel both use
//! this module.
//!
//! # Layout
//!
//! - [`error`]: errors of these operations.

pub mod error;

use std::sync::Arc;

pub use error::CatalogError;
use rustidocs_document::Kind;
pub use rustidocs_document::catalog::{Found, Meta, SCHEMA, Search, Sharing};
use rustidocs_runtime::client::{Client, Command};
use rustidocs_runtime::rng;
use rustidocs_runtime::time::now_ms;
use shared::limits::{DOCUMENT_TITLE_BYTES_MAX, DOCUMENTS_LISTED_MAX, FOLDER_BYTES_MAX, WORKSPACE_BYTES_MAX};
use shared::names::{DEFAULT_WORKSPACE, DocumentId};

use crate::store::webhooks::Webhooks;

/// Letters for ids that the service chooses. Without vowels they form no words, and no two letters look
/// alike.
const ID_LETTERS: &[u8] = b"23456789bcdfghjkmnpqrstvwxyz";
/// 28^16 is more than 2^76, so ids cannot be guessed and do not collide.
const ID_LENGTH: usize = 16;

/// The documents of a cluster. Checks each request against the limits.
#[derive(Debug, Clone)]
pub struct Catalog {
    /// The programs that are told when a document is created, changed or deleted.
    pub webhooks: Arc<Webhooks>,
    documents: rustidocs_catalog::Catalog,
    client: Client,
}

/// Request to create a document.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub struct NewDocument {
    /// `text` or `sheet`. Documents of other Yjs programs are texts.
    #[schema(value_type = Kind)]
    pub kind: String,
    /// Id; if missing, the service chooses one.
    pub id: Option<String>,
    /// Title; if missing, the id.
    pub title: Option<String>,
    /// Workspace that lists the document; if missing, the default one.
    pub workspace: Option<String>,
    /// Its folder, such as `Projects/2026`.
    pub folder: Option<String>,
    /// True if deleted content must stay in a text, for `Y.snapshot`. It cannot be changed later.
    #[serde(default)]
    pub keep_deleted: bool,
}

impl Catalog {
    /// Makes the catalog of the cluster behind this client.
    pub fn new(client: Client) -> Catalog {
        let webhooks = Arc::new(Webhooks::new(client.clone()));
        Catalog { webhooks, documents: rustidocs_catalog::Catalog::new(client.clone()), client }
    }

    /// The client of its cluster.
    pub fn client(&self) -> &Client {
        &self.client
    }

    /// Checks a request, and returns the metadata of the new document.
    ///
    /// # Errors
    ///
    /// [`CatalogError::Refused`] if the kind, id, title or workspace is invalid.
    pub fn describe(new: NewDocument) -> Result<Meta, CatalogError> {
        let (kind, keep_deleted) = (new.kind.parse().map_err(CatalogError::refused)?, new.keep_deleted);
        if keep_deleted && kind != Kind::Text {
            return Err(CatalogError::refused("only a text can keep deleted content"));
        }
        let id = match new.id {
            Some(id) => id.parse().map_err(CatalogError::refused)?,
            None => new_id()?,
        };
        let title = title(new.title.unwrap_or_else(|| id.to_string()))?;
        let workspace = workspace(new.workspace)?;
        let folder = folder(&new.folder.unwrap_or_default())?;
        Ok(Meta { kind, title, workspace, folder, keep_deleted, ..Meta::of_unknown(&id, now_ms()) })
    }

    /// Creates a document together with its content, which these commands write. If a document with this id
    /// was deleted, its deletion mark is removed.
    ///
    /// # Errors
    ///
    /// [`CatalogError::Exists`] if the id is in use, [`CatalogError::Cluster`] if the cluster fails.
    pub async fn insert(&self, meta: &Meta, content: Vec<Command>) -> Result<(), CatalogError> {
        if !self.documents.create(meta, content).await? {
            return Err(CatalogError::Exists(meta.id.clone()));
        }
        self.webhooks.created(meta).await;
        Ok(())
    }

    /// Gives a text that nobody has created its metadata, unless it has some by now.
    ///
    /// # Errors
    ///
    /// The cluster fails.
    pub async fn adopt(&self, id: &DocumentId) -> Result<(), CatalogError> {
        let meta = Meta::of_unknown(id, now_ms());
        if self.documents.create(&meta, Vec::new()).await? {
            self.webhooks.created(&meta).await;
        }
        Ok(())
    }

    /// Looks up a document, which may be deleted or missing.
    ///
    /// # Errors
    ///
    /// [`CatalogError::Cluster`] if the cluster cannot be reached or refuses the command.
    pub async fn find(&self, id: &DocumentId) -> Result<Found, CatalogError> {
        Ok(self.documents.find(id).await?)
    }

    /// Looks up a document that must exist.
    ///
    /// # Errors
    ///
    /// [`CatalogError::Unknown`] if the document is missing or deleted, [`CatalogError::Cluster`] if the
    /// cluster fails.
    pub async fn info(&self, id: &DocumentId) -> Result<Meta, CatalogError> {
        match self.find(id).await? {
            Found::Document(meta) => Ok(meta),
            Found::Nothing | Found::Deleted => Err(CatalogError::Unknown(id.clone())),
        }
    }

    /// Lists the documents of a workspace that a search finds, last changed first.
    ///
    /// # Errors
    ///
    /// [`CatalogError::Refused`] if the name of the workspace is invalid, [`CatalogError::Cluster`] if the
    /// cluster fails.
    pub async fn list(
        &self,
        workspace_name: Option<String>,
        search: &Search,
        offset: usize,
        limit: Option<usize>,
    ) -> Result<Vec<Meta>, CatalogError> {
        let workspace = workspace(workspace_name)?;
        Ok(self.documents.search(&workspace, search, offset, checked_limit(limit)?).await?)
    }

    /// Gives a document a new title.
    ///
    /// # Errors
    ///
    /// [`CatalogError::Unknown`] if the document is missing or deleted, [`CatalogError::Refused`] if the
    /// title is invalid, [`CatalogError::Cluster`] if the cluster fails.
    pub async fn rename(&self, mut meta: Meta, new_title: String) -> Result<Meta, CatalogError> {
        meta.title = title(new_title)?;
        self.set(meta.clone(), "title", &meta.title).await
    }

    /// Puts a document into a folder. An empty name stands for none.
    ///
    /// # Errors
    ///
    /// The document is missing, the name is invalid, or the cluster fails.
    pub async fn file(&self, mut meta: Meta, name: &str) -> Result<Meta, CatalogError> {
        meta.folder = folder(name)?;
        self.set(meta.clone(), "folder", &meta.folder).await
    }

    /// Says who has access to a document.
    ///
    /// # Errors
    ///
    /// The document is missing, or the cluster fails.
    pub async fn share(&self, meta: Meta, sharing: Sharing) -> Result<Meta, CatalogError> {
        let json = sharing.to_json();
        self.set(Meta { sharing: Some(sharing), ..meta }, "sharing", &json).await
    }

    /// Every change of the metadata has a new time. Other services find it by that.
    async fn set(&self, meta: Meta, field: &str, value: &str) -> Result<Meta, CatalogError> {
        let modified = now_ms().max(meta.modified + 1);
        if !self.documents.set(&meta.id, &[(field, value), ("modified", &modified.to_string())]).await? {
            return Err(CatalogError::Unknown(meta.id));
        }
        self.modified(&meta, modified).await?;
        self.documents.notify(&meta.id, &meta.workspace);
        Ok(Meta { modified, ..meta })
    }

    /// Deletes a document. The cluster remembers the deletion for a while, so that services that still have
    /// the document open do not bring it back.
    ///
    /// # Errors
    ///
    /// [`CatalogError::Unknown`] if the document is missing or deleted, [`CatalogError::Cluster`] if the
    /// cluster fails.
    pub async fn delete(&self, meta: &Meta) -> Result<(), CatalogError> {
        self.documents.delete(&meta.id, &meta.workspace).await?;
        self.webhooks.deleted(meta).await;
        Ok(())
    }

    /// Records that the content of a document has changed: moves it to the top of its list.
    ///
    /// # Errors
    ///
    /// [`CatalogError::Cluster`] if the cluster cannot be reached or refuses the command.
    pub async fn modified(&self, meta: &Meta, time_ms: u64) -> Result<(), CatalogError> {
        self.webhooks.changed(meta).await;
        Ok(self.documents.list_as(&meta.id, &meta.workspace, time_ms).await?)
    }
}

fn new_id() -> Result<DocumentId, CatalogError> {
    let mut bytes = [0; ID_LENGTH];
    rng::fill(&mut bytes);
    let letters = bytes.iter().map(|byte| char::from(ID_LETTERS[usize::from(*byte) % ID_LETTERS.len()]));
    letters.collect::<String>().parse().map_err(CatalogError::refused)
}

fn title(title: String) -> Result<String, CatalogError> {
    if title.trim().is_empty() {
        return Err(CatalogError::Refused("a title cannot be empty".into()));
    }
    if title.len() > DOCUMENT_TITLE_BYTES_MAX {
        return Err(CatalogError::Refused(format!("a title has at most {DOCUMENT_TITLE_BYTES_MAX} bytes")));
    }
    if title.chars().any(char::is_control) {
        return Err(CatalogError::Refused("a title cannot contain control characters".into()));
    }
    Ok(title)
}

/// Returns the name of a folder without empty parts, and without spaces around its parts.
fn folder(name: &str) -> Result<String, CatalogError> {
    if name.len() > FOLDER_BYTES_MAX || name.contains(char::is_control) {
        return Err(CatalogError::Refused(format!(
            "a folder is one line of at most {FOLDER_BYTES_MAX} bytes"
        )));
    }
    Ok(name.split('/').map(str::trim).filter(|part| !part.is_empty()).collect::<Vec<_>>().join("/"))
}

/// Checks the number of documents that a list is asked for.
///
/// # Errors
///
/// It is too high.
pub fn checked_limit(limit: Option<usize>) -> Result<usize, CatalogError> {
    let why = || format!("a limit is at most {DOCUMENTS_LISTED_MAX}: get the others with an offset");
    Some(limit.unwrap_or(DOCUMENTS_LISTED_MAX))
        .filter(|it| *it <= DOCUMENTS_LISTED_MAX)
        .ok_or_else(|| CatalogError::Refused(why()))
}

/// Checks the name of a workspace. Without one, the default one is meant.
///
/// # Errors
///
/// The name is invalid.
pub fn workspace(name: Option<String>) -> Result<String, CatalogError> {
    let name = name.unwrap_or_else(|| DEFAULT_WORKSPACE.to_owned());
    let refused = |c: char| matches!(c, '{' | '}') || c.is_whitespace() || c.is_control();
    if name.is_empty() || name.len() > WORKSPACE_BYTES_MAX || name.contains(refused) {
        let bound =
            format!("a workspace's name has 1 to {WORKSPACE_BYTES_MAX} bytes, no braces, no white space");
        return Err(CatalogError::Refused(bound));
    }
    Ok(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_of_the_service_are_ids_and_differ() {
        let (one, other) = (new_id().unwrap(), new_id().unwrap());
        assert_eq!(one.as_str().len(), ID_LENGTH);
        assert_ne!(one, other);
    }

    #[test]
    fn titles_and_workspaces_have_bounds() {
        assert!(title("Notes of é".into()).is_ok());
        for bad in ["", "  ", "a\nb", &"x".repeat(DOCUMENT_TITLE_BYTES_MAX + 1)] {
            assert!(title(bad.into()).is_err(), "{bad:?}");
        }
        assert_eq!(workspace(None).unwrap(), DEFAULT_WORKSPACE);
        for bad in ["", "a}b", "a b", &"x".repeat(WORKSPACE_BYTES_MAX + 1)] {
            assert!(workspace(Some(bad.into())).is_err(), "{bad:?}");
        }
    }
}
