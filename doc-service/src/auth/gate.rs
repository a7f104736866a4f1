//! Every decision about rights: who may do what with which document.

use std::convert::Infallible;
use std::sync::Arc;

use rustidocs_document::catalog::{Catalog, Found};
use rustidocs_document::people::Access;
use shared::client::{Client, ClientError};
use shared::limits::LINK_CHANGES_MAX;
use shared::names::DocumentId;
use shared::rt::time::now_ms;
use tokio::sync::broadcast;

use super::allowed_origins::AllowedOrigins;
use super::claims::{BadToken, Claims, Role, Scope};
use super::keys::Keys;
use super::links::{Link, Links};
use super::quota::Quotas;
use super::scope;
use crate::announce;
use crate::outbox::CloseReason;

/// Decides about rights.
#[derive(Debug)]
pub struct Auth {
    /// The pages that may use the service.
    pub allowed_origins: AllowedOrigins,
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
    pub fn new(client: Client, keys: Option<Keys>, allowed_origins: AllowedOrigins) -> Auth {
        let (changes, _) = broadcast::channel(LINK_CHANGES_MAX);
        let (links, catalog) = (Links::new(client.clone()), Catalog::new(client.clone()));
        Auth { allowed_origins, links, quotas: Arc::default(), keys, client, catalog, changes }
    }

    /// Returns the rights of whoever sent this token. If it names an unknown key, this waits until the
    /// published keys were read again.
    ///
    /// # Errors
    ///
    /// [`Denied::Token`] if the service needs a token, and it is missing or fails [`Keys::check`].
    pub async fn enter(&self, token: Option<&str>) -> Result<Claims, Denied> {
        let Some(keys) = &self.keys else { return Ok(Claims::of_everybody()) };
        let token = token.filter(|token| !token.is_empty()).ok_or(BadToken::Missing)?;
        let checked = keys.check(token, now_s());
        if matches!(checked, Err(BadToken::Algorithm | BadToken::Signature)) && keys.look_for(token).await {
            return Ok(keys.check(token, now_s())?);
        }
        Ok(checked?)
    }

    /// Keeps the published keys up to date.
    pub async fn refresh_keys(&self) -> Infallible {
        match &self.keys {
            Some(keys) => keys.refresh().await,
            None => std::future::pending().await,
        }
    }

    /// Checks that a token is no link that has been revoked.
    ///
    /// # Errors
    ///
    /// [`Denied::Token`] if the link is revoked or expired, [`Denied::Away`] if the cluster cannot be asked.
    pub async fn check_link(&self, claims: &Claims) -> Result<(), Denied> {
        match (&claims.scope, &claims.link) {
            (Scope::Document(own), Some(_)) => self.role(claims, own).await.map(drop),
            _ => Ok(()),
        }
    }

    /// Returns the role in a document, if there is one.
    ///
    /// # Errors
    ///
    /// [`Denied::Elsewhere`] if the token is not for this document, [`Denied::Token`] if it is expired or
    /// revoked, [`Denied::Away`] if the cluster cannot be asked.
    pub async fn role(&self, claims: &Claims, document: &DocumentId) -> Result<Role, Denied> {
        if claims.is_over(now_s()) {
            return Err(BadToken::Expired.into());
        }
        match (&claims.scope, &claims.link) {
            (Scope::Everything, _) => Ok(claims.role),
            // A subdocument is in the workspace of its document, wherever it is listed itself.
            (Scope::Workspace(workspace), _) => match self.catalog.find(&scope::outermost(document)).await? {
                Found::Document(meta) if meta.workspace == *workspace => Ok(claims.role),
                _ => Err(Denied::Elsewhere),
            },
            (Scope::Documents(patterns), _) if patterns.iter().any(|pattern| pattern.covers(document)) => {
                Ok(claims.role)
            }
            (Scope::Document(own), None) if scope::belongs_to(document, own) => Ok(claims.role),
            // The cluster knows the current role of a link. A link opens no subdocuments, because a guest
            // could fill the disk with them.
            (Scope::Document(own), Some(link)) if own == document => {
                Ok(self.links.find(document, link).await?.ok_or(BadToken::Revoked)?.role)
            }
            (Scope::Document(_) | Scope::Documents(_), _) => Err(Denied::Elsewhere),
        }
    }

    /// Checks that somebody has at least this role in a document.
    ///
    /// # Errors
    ///
    /// [`Denied::Role`] if the role is too low, and the errors of [`Self::role`].
    pub async fn allow(&self, claims: &Claims, document: &DocumentId, needed: Role) -> Result<(), Denied> {
        enough(self.role(claims, document).await?, needed)
    }

    /// Checks that somebody has at least this role in everything.
    ///
    /// # Errors
    ///
    /// [`Denied::Elsewhere`] if the token is for one workspace or document, [`Denied::Role`] if the role is
    /// too low.
    pub fn allow_everywhere(&self, claims: &Claims, needed: Role) -> Result<(), Denied> {
        match claims.scope {
            Scope::Everything => enough(claims.role, needed),
            _ => Err(Denied::Elsewhere),
        }
    }

    /// Checks that somebody may create a document. Returns its workspace.
    ///
    /// # Errors
    ///
    /// [`Denied::Elsewhere`] if the token is for another workspace or document, [`Denied::Role`] if it may
    /// not write, [`Denied::ChosenId`] if a token for a workspace names an id. A token for a document can
    /// also fail as in [`Self::role`].
    pub async fn may_create(
        &self,
        claims: &Claims,
        id: Option<&str>,
        workspace: Option<String>,
    ) -> Result<Option<String>, Denied> {
        match &claims.scope {
            Scope::Everything => {
                enough(claims.role, Role::Write)?;
                Ok(workspace)
            }
            Scope::Workspace(own) if workspace.as_ref().is_none_or(|workspace| workspace == own) => {
                enough(claims.role, Role::Write)?;
                if id.is_some() { Err(Denied::ChosenId) } else { Ok(Some(own.clone())) }
            }
            Scope::Document(_) | Scope::Documents(_) if workspace.is_none() => {
                let id = id.and_then(|id| id.parse().ok()).ok_or(Denied::Elsewhere)?;
                self.allow(claims, &id, Role::Write).await?;
                Ok(None)
            }
            Scope::Workspace(_) | Scope::Document(_) | Scope::Documents(_) => Err(Denied::Elsewhere),
        }
    }

    /// Returns the documents that somebody may see of a workspace.
    ///
    /// # Errors
    ///
    /// [`Denied::Elsewhere`] if the token is not for this workspace. A token for a document can also fail as
    /// in [`Self::role`].
    pub async fn listed(&self, claims: &Claims, workspace: Option<String>) -> Result<Listed, Denied> {
        match &claims.scope {
            Scope::Everything => Ok(Listed::Workspace(workspace)),
            Scope::Workspace(own) if workspace.as_ref().is_none_or(|workspace| workspace == own) => {
                Ok(Listed::Workspace(Some(own.clone())))
            }
            Scope::Document(own) if workspace.is_none() => {
                self.allow(claims, own, Role::Read).await?;
                Ok(Listed::Document(own.clone()))
            }
            Scope::Workspace(_) | Scope::Document(_) | Scope::Documents(_) => Err(Denied::Elsewhere),
        }
    }

    /// Returns the role in the list of documents.
    ///
    /// # Errors
    ///
    /// [`Denied::Elsewhere`] if the token names its documents.
    pub fn role_in_list(&self, claims: &Claims) -> Result<Role, Denied> {
        match claims.scope {
            Scope::Everything | Scope::Workspace(_) => Ok(claims.role),
            Scope::Document(_) | Scope::Documents(_) => Err(Denied::Elsewhere),
        }
    }

    /// Returns the right of somebody with this role in a document, as the client is told.
    pub fn access(&self, claims: &Claims, role: Role) -> Access {
        let name = claims.identity.as_ref().and_then(|identity| identity.name.clone());
        Access { role, name, expires: claims.expires, links: role == Role::Admin && self.has_links() }
    }

    /// Returns true if links can be made here: the service has a secret.
    pub fn has_links(&self) -> bool {
        self.keys.as_ref().is_some_and(Keys::can_sign)
    }

    /// Signs a token. Returns `None` without a secret.
    pub fn sign(&self, claims: &Claims) -> Option<String> {
        self.keys.as_ref()?.sign(claims)
    }

    /// Gives everybody who has a link another role. Returns `None` if there is no such link.
    ///
    /// # Errors
    ///
    /// [`ClientError`] if the cluster cannot be reached or refuses the command.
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
    ///
    /// # Errors
    ///
    /// [`ClientError`] if the cluster cannot be reached or refuses the command.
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
