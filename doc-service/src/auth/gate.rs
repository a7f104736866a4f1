//! Every decision about rights: who may do what with which document.

use std::sync::Arc;

use rustidocs_document::catalog::{Catalog, Found};
use rustidocs_document::people::Access;
use shared::client::{Client, ClientError};
use shared::limits::LINK_CHANGES_MAX;
use shared::names::DocumentId;
use shared::rt::time::now_ms;
use tokio::sync::broadcast;

use super::grant::{BadToken, Grant, Role, Scope};
use super::keys::Keys;
use super::links::{Link, Links};
use super::pages::Pages;
use super::quota::Quotas;
use crate::announce;
use crate::outbox::CloseReason;

/// Decides about rights.
#[derive(Debug)]
pub struct Auth {
    /// The pages that may use the service.
    pub pages: Pages,
    /// The links to documents.
    pub links: Links,
    /// What each person uses at the same time.
    pub quotas: Arc<Quotas>,
    keys: Option<Keys>,
    client: Client,
    catalog: Catalog,
    /// Documents whose links have changed. `None` stands for any document.
    pub(super) changes: broadcast::Sender<Option<DocumentId>>,
}

/// Reasons why a request is refused.
#[derive(Debug, thiserror::Error)]
pub enum Denied {
    /// There is no valid token.
    #[error(transparent)]
    Token(#[from] BadToken),
    /// The token is for something else. The same answer is given for a document that does not exist, so
    /// nobody learns which ids are in use.
    #[error("your link or token is not for this, or this does not exist")]
    Elsewhere,
    /// The role is too low.
    #[error("this needs the role {0}")]
    Role(Role),
    /// A token for a workspace cannot choose the id of a new document. Something without metadata may have
    /// this id already, and would belong to the workspace from then on.
    #[error("with a token for a workspace, the service chooses the id of a new document: leave it out")]
    ChosenId,
    /// The cluster cannot be asked.
    #[error("the cluster: {0}")]
    Away(#[from] ClientError),
}

/// The documents that a person sees in the list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Listed {
    /// All documents of this workspace.
    Workspace(Option<String>),
    /// Only this one.
    Document(DocumentId),
}

impl Auth {
    /// Makes the gate of a service. Without keys, everybody may do everything.
    pub fn new(client: Client, keys: Option<Keys>, pages: Pages) -> Auth {
        let (changes, _) = broadcast::channel(LINK_CHANGES_MAX);
        let (links, catalog) = (Links::new(client.clone()), Catalog::new(client.clone()));
        Auth { pages, links, quotas: Arc::default(), keys, client, catalog, changes }
    }

    /// Returns the rights of whoever sent this token.
    pub fn enter(&self, token: Option<&str>) -> Result<Grant, Denied> {
        let Some(keys) = &self.keys else { return Ok(Grant::of_everybody()) };
        let token = token.filter(|token| !token.is_empty()).ok_or(BadToken::Missing)?;
        Ok(keys.check(token, now_s())?)
    }

    /// Checks that a token is no link that has been revoked.
    pub async fn check_link(&self, grant: &Grant) -> Result<(), Denied> {
        match (&grant.scope, &grant.link) {
            (Scope::Document(own), Some(_)) => self.role(grant, own).await.map(drop),
            _ => Ok(()),
        }
    }

    /// Returns the role in a document, if there is one.
    pub async fn role(&self, grant: &Grant, document: &DocumentId) -> Result<Role, Denied> {
        if grant.is_over(now_s()) {
            return Err(BadToken::Expired.into());
        }
        match (&grant.scope, &grant.link) {
            (Scope::Everything, _) => Ok(grant.role),
            (Scope::Workspace(workspace), _) => match self.catalog.find(document).await? {
                Found::Document(meta) if meta.workspace == *workspace => Ok(grant.role),
                _ => Err(Denied::Elsewhere),
            },
            (Scope::Document(own), _) if own != document => Err(Denied::Elsewhere),
            (Scope::Document(_), None) => Ok(grant.role),
            // The cluster knows the current role of a link.
            (Scope::Document(_), Some(link)) => {
                Ok(self.links.find(document, link).await?.ok_or(BadToken::Revoked)?.role)
            }
        }
    }

    /// Checks that somebody has at least this role in a document.
    pub async fn allow(&self, grant: &Grant, document: &DocumentId, needed: Role) -> Result<(), Denied> {
        enough(self.role(grant, document).await?, needed)
    }

    /// Checks that somebody has at least this role in everything.
    pub fn allow_everywhere(&self, grant: &Grant, needed: Role) -> Result<(), Denied> {
        match grant.scope {
            Scope::Everything => enough(grant.role, needed),
            _ => Err(Denied::Elsewhere),
        }
    }

    /// Checks that somebody may create a document. Returns its workspace.
    pub async fn may_create(
        &self,
        grant: &Grant,
        id: Option<&str>,
        workspace: Option<String>,
    ) -> Result<Option<String>, Denied> {
        match &grant.scope {
            Scope::Everything => {
                enough(grant.role, Role::Write)?;
                Ok(workspace)
            }
            Scope::Workspace(own) if workspace.as_ref().is_none_or(|workspace| workspace == own) => {
                enough(grant.role, Role::Write)?;
                if id.is_some() { Err(Denied::ChosenId) } else { Ok(Some(own.clone())) }
            }
            Scope::Document(own) if id == Some(own.as_str()) && workspace.is_none() => {
                self.allow(grant, own, Role::Write).await?;
                Ok(None)
            }
            Scope::Workspace(_) | Scope::Document(_) => Err(Denied::Elsewhere),
        }
    }

    /// Returns the documents that somebody may see of a workspace.
    pub async fn listed(&self, grant: &Grant, workspace: Option<String>) -> Result<Listed, Denied> {
        match &grant.scope {
            Scope::Everything => Ok(Listed::Workspace(workspace)),
            Scope::Workspace(own) if workspace.as_ref().is_none_or(|workspace| workspace == own) => {
                Ok(Listed::Workspace(Some(own.clone())))
            }
            Scope::Document(own) if workspace.is_none() => {
                self.allow(grant, own, Role::Read).await?;
                Ok(Listed::Document(own.clone()))
            }
            Scope::Workspace(_) | Scope::Document(_) => Err(Denied::Elsewhere),
        }
    }

    /// Returns the role in the list of documents. A token for one document has none.
    pub fn role_in_list(&self, grant: &Grant) -> Result<Role, Denied> {
        match grant.scope {
            Scope::Everything | Scope::Workspace(_) => Ok(grant.role),
            Scope::Document(_) => Err(Denied::Elsewhere),
        }
    }

    /// Returns the right of somebody with this role in a document, as the client is told.
    pub fn access(&self, grant: &Grant, role: Role) -> Access {
        let name = grant.identity.as_ref().and_then(|identity| identity.name.clone());
        Access { role, name, expires: grant.expires, links: role == Role::Admin && self.has_links() }
    }

    /// Returns true if links can be made here: the service has a secret.
    pub fn has_links(&self) -> bool {
        self.keys.as_ref().is_some_and(Keys::can_sign)
    }

    /// Signs a token. Returns `None` without a secret.
    pub fn sign(&self, grant: &Grant) -> Option<String> {
        self.keys.as_ref()?.sign(grant)
    }

    /// Gives everybody who has a link another role. Returns `None` if there is no such link.
    pub async fn change_link(
        &self,
        document: &DocumentId,
        id: &str,
        role: Role,
    ) -> Result<Option<Link>, ClientError> {
        let changed = self.links.change(document, id, role).await?;
        self.announce(document).await;
        Ok(changed)
    }

    /// Revokes a link. Returns false if there is no such link.
    pub async fn revoke_link(&self, document: &DocumentId, id: &str) -> Result<bool, ClientError> {
        let is_removed = self.links.remove(document, id).await?;
        self.announce(document).await;
        Ok(is_removed)
    }

    /// Makes open connections check their rights: those of one document, or all.
    pub fn links_changed(&self, document: Option<&DocumentId>) {
        // Without open connections, nobody needs to know.
        let _ = self.changes.send(document.cloned());
    }

    async fn announce(&self, document: &DocumentId) {
        self.links_changed(Some(document));
        announce::links(&self.client, document).await;
    }
}

impl From<Denied> for CloseReason {
    fn from(denied: Denied) -> CloseReason {
        match denied {
            Denied::Token(bad) => CloseReason::NoRight(bad.to_string()),
            Denied::Elsewhere | Denied::Role(_) | Denied::ChosenId => {
                CloseReason::Elsewhere(denied.to_string())
            }
            Denied::Away(error) => CloseReason::ClusterAway(error.to_string()),
        }
    }
}

fn enough(role: Role, needed: Role) -> Result<(), Denied> {
    if role >= needed { Ok(()) } else { Err(Denied::Role(needed)) }
}

/// The wall clock, Unix seconds.
pub fn now_s() -> u64 {
    now_ms() / 1_000
}
