//! Every decision about permissions: who may do what with which document.

use std::convert::Infallible;
use std::sync::Arc;

use rustidocs_catalog::Catalog;
use rustidocs_document::catalog::{Found, Meta, Sharing};
use rustidocs_document::people::Access;
use rustidocs_document::people::member::{Action, MemberState};
use rustidocs_runtime::client::{Client, ClientError};
use rustidocs_runtime::time::{Duration, now_ms};
use shared::limits::{LINK_CHAIN_MAX, LINK_CHANGES_MAX};
use shared::names::DocumentId;
use tokio::sync::broadcast;

use super::allowed_origins::AllowedOrigins;
use super::audit::Audit;
use super::claims::{BadToken, Claims, Role, Scope};
use super::keys::Keys;
use super::links::{Link, Links};
use super::members::Members;
use super::quota::Quotas;
use super::scope;
use crate::runtime::announce;
use crate::runtime::outbox::CloseReason;

/// Longest wait until a change of permissions is saved.
const SAVED_DEADLINE: Duration = Duration::from_secs(4);

/// Decides about permissions.
#[derive(Debug)]
pub struct Auth {
    /// The pages that may use the service.
    pub allowed_origins: AllowedOrigins,
    /// The links to documents.
    pub links: Links,
    /// The people and programs of the team.
    pub members: Members,
    /// What they have done.
    pub audit: Audit,
    /// What each person uses at the same time.
    pub quotas: Arc<Quotas>,
    pub(super) keys: Option<Keys>,
    client: Client,
    catalog: Catalog,
    /// Documents whose links have changed. `None` stands for any document.
    changes: broadcast::Sender<Option<DocumentId>>,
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
pub enum Visible {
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
        let (members, audit) = (Members::new(client.clone()), Audit::new(client.clone()));
        Auth {
            allowed_origins,
            links,
            members,
            audit,
            quotas: Arc::default(),
            keys,
            client,
            catalog,
            changes,
        }
    }

    /// Returns the permissions of whoever sent this token from this address. If it names an unknown key, this
    /// waits until the published keys were read again.
    ///
    /// # Errors
    ///
    /// [`Denied::Token`] if the service needs a token, and it is missing, fails [`Keys::check`], or has
    /// ended.
    pub async fn enter(&self, token: Option<&str>, from: String) -> Result<Claims, Denied> {
        let mut claims = Claims { from, ..Claims::of_everybody() };
        let Some(keys) = &self.keys else { return Ok(claims) };
        let token = token.filter(|token| !token.is_empty()).ok_or(BadToken::Missing)?;
        let mut checked = keys.check(token, now_s());
        if matches!(checked, Err(BadToken::Algorithm | BadToken::Signature)) && keys.look_for(token).await {
            checked = keys.check(token, now_s());
        }
        let entered = async {
            claims = Claims { from: claims.from.clone(), ..checked? };
            if let (Scope::Document(own), Some(link)) = (&claims.scope, &claims.link) {
                self.role_of_link(own, link).await?;
            }
            self.current(&claims).await
        };
        let entered = entered.await;
        if let Err(Denied::Token(bad)) = &entered {
            self.audit.record(&claims, Action::SignInFailed, None, bad).await;
        }
        entered
    }

    /// Returns the permissions that a member has now. Those of any other token never change.
    async fn current(&self, claims: &Claims) -> Result<Claims, Denied> {
        let Some(pass) = &claims.pass else { return Ok(claims.clone()) };
        match self.members.find(claims.member().unwrap_or_default(), pass).await? {
            Some((_, Some(pass))) if pass.is_invitation => Err(BadToken::Invitation.into()),
            Some((member, Some(_))) => Ok(claims.clone().of_member(&member)),
            _ => Err(BadToken::SignedOut.into()),
        }
    }

    /// Reports the documents whose permissions change. `None` stands for any document.
    pub fn subscribe(&self) -> broadcast::Receiver<Option<DocumentId>> {
        self.changes.subscribe()
    }

    /// Keeps the published keys up to date.
    pub async fn refresh_keys(&self) -> Infallible {
        match &self.keys {
            Some(keys) => keys.refresh().await,
            None => std::future::pending().await,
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
            // A link opens no subdocuments, because a guest could fill the disk with them.
            (Scope::Document(own), Some(link)) if own == document => self.role_of_link(document, link).await,
            (_, Some(_)) => Err(Denied::Elsewhere),
            (_, None) => self.role_by_scope(&self.current(claims).await?, document).await,
        }
    }

    async fn role_by_scope(&self, claims: &Claims, document: &DocumentId) -> Result<Role, Denied> {
        match &claims.scope {
            Scope::Everything => Ok(claims.role),
            // A subdocument is in the workspace of its document, wherever it is listed itself.
            Scope::Workspace(_) => match self.catalog.find(&scope::outermost(document)).await? {
                Found::Document(meta) => role_in(claims, &meta).ok_or(Denied::Elsewhere),
                _ => Err(Denied::Elsewhere),
            },
            Scope::Documents(patterns) if patterns.iter().any(|it| it.covers(document)) => Ok(claims.role),
            Scope::Document(own) if scope::belongs_to(document, own) => Ok(claims.role),
            Scope::Document(_) | Scope::Documents(_) | Scope::Metrics => Err(Denied::Elsewhere),
        }
    }

    /// Returns the role that a link gives now: the lowest of its own, and those of all its makers.
    ///
    /// # Errors
    ///
    /// [`Denied::Token`] if one of them has no right any more, [`Denied::Away`] if the cluster cannot be
    /// asked.
    pub async fn role_of_link(&self, document: &DocumentId, id: &str) -> Result<Role, Denied> {
        let (mut role, mut id) = (Role::Admin, id.to_owned());
        for _ in 0..LINK_CHAIN_MAX {
            let link = self.links.find(document, &id).await?.ok_or(BadToken::Revoked)?;
            if link.expires.is_some_and(|expires| expires <= now_s()) {
                return Err(BadToken::Expired.into());
            }
            role = role.min(link.role);
            match (link.by_link, link.by_member) {
                (Some(maker), _) => id = maker,
                (None, None) => return Ok(role),
                (None, Some(maker)) => {
                    let (member, _) = self.members.find(&maker, "").await?.ok_or(BadToken::Revoked)?;
                    return match self
                        .role_by_scope(&Claims::of_everybody().of_member(&member), document)
                        .await
                    {
                        Err(Denied::Elsewhere) => Err(BadToken::Revoked.into()),
                        of_maker => Ok(role.min(of_maker?)),
                    };
                }
            }
        }
        Err(BadToken::Revoked.into())
    }

    /// Checks that somebody has at least this role in a document.
    ///
    /// # Errors
    ///
    /// [`Denied::Role`] if the role is too low, and the errors of [`Self::role`].
    pub async fn allow(&self, claims: &Claims, document: &DocumentId, needed: Role) -> Result<(), Denied> {
        enough(self.role(claims, document).await?, needed)
    }

    /// Returns true if somebody could have deleted this document. A link has ended with it.
    pub fn may_restore(&self, claims: &Claims, meta: &Meta) -> bool {
        let covers = match &claims.scope {
            Scope::Everything | Scope::Workspace(_) => return role_in(claims, meta) == Some(Role::Admin),
            Scope::Documents(patterns) => patterns.iter().any(|pattern| pattern.covers(&meta.id)),
            Scope::Document(own) => claims.link.is_none() && scope::belongs_to(&meta.id, own),
            Scope::Metrics => false,
        };
        covers && claims.role == Role::Admin
    }

    /// Returns the access to a new document of somebody. That of a person is private, and that of a program
    /// is for the workspace. Only members own documents.
    ///
    /// # Errors
    ///
    /// The cluster cannot be asked.
    pub async fn first_sharing(&self, claims: &Claims) -> Result<Option<Sharing>, Denied> {
        let Some(owner) = claims.member() else { return Ok(None) };
        let is_program =
            self.members.find(owner, "").await?.is_some_and(|(it, _)| it.state == MemberState::Program);
        Ok(Some(Sharing {
            owner: owner.to_owned(),
            workspace: is_program.then_some(Role::Write),
            ..Sharing::default()
        }))
    }

    /// Returns true if the service has members, and somebody may see them.
    pub fn sees_team(&self, claims: &Claims) -> bool {
        self.has_links() && (claims.member().is_some() || self.allow_everywhere(claims, Role::Admin).is_ok())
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
            Scope::Workspace(_) | Scope::Document(_) | Scope::Documents(_) | Scope::Metrics => {
                Err(Denied::Elsewhere)
            }
        }
    }

    /// Returns the documents that somebody may see of a workspace.
    ///
    /// # Errors
    ///
    /// [`Denied::Elsewhere`] if the token is not for this workspace. A token for a document can also fail as
    /// in [`Self::role`].
    pub async fn listed(&self, claims: &Claims, workspace: Option<String>) -> Result<Visible, Denied> {
        match &claims.scope {
            Scope::Everything => Ok(Visible::Workspace(workspace)),
            Scope::Workspace(own) if workspace.as_ref().is_none_or(|workspace| workspace == own) => {
                Ok(Visible::Workspace(Some(own.clone())))
            }
            Scope::Document(own) if workspace.is_none() => {
                self.allow(claims, own, Role::Read).await?;
                Ok(Visible::Document(own.clone()))
            }
            Scope::Workspace(_) | Scope::Document(_) | Scope::Documents(_) | Scope::Metrics => {
                Err(Denied::Elsewhere)
            }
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
            Scope::Document(_) | Scope::Documents(_) | Scope::Metrics => Err(Denied::Elsewhere),
        }
    }

    /// Returns the right of somebody with this role in a document, as the client is told.
    pub fn access(&self, claims: &Claims, role: Role) -> Access {
        let name = claims.identity.as_ref().and_then(|identity| identity.name.clone());
        let (member, links) = (claims.member().map(str::to_owned), role == Role::Admin && self.has_links());
        Access { role, name, expires: claims.expires, links, member, team: self.sees_team(claims) }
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
        by: &Claims,
    ) -> Result<Option<Link>, ClientError> {
        let changed = self.links.change(document, id, role, by).await?;
        self.announce(Some(document)).await;
        Ok(changed)
    }

    /// Revokes a link. Returns false if there is no such link.
    ///
    /// # Errors
    ///
    /// [`ClientError`] if the cluster cannot be reached or refuses the command.
    pub async fn revoke_link(&self, document: &DocumentId, id: &str) -> Result<bool, ClientError> {
        let is_removed = self.links.remove(document, id).await?;
        self.announce(Some(document)).await;
        Ok(is_removed)
    }

    /// Makes open connections check their permissions: those of one document, or all.
    pub fn links_changed(&self, document: Option<&DocumentId>) {
        // Without open connections, nobody needs to know.
        let _ = self.changes.send(document.cloned());
    }

    /// Tells all services that permissions have changed, in one document or in any. Returns when the change
    /// is saved.
    pub async fn announce(&self, document: Option<&DocumentId>) {
        self.links_changed(document);
        announce::links(&self.client, document).await;
        self.wait_saved().await;
    }

    /// Waits until every primary has saved all that it has. A right that has ended must not come back by a
    /// crash.
    pub async fn wait_saved(&self) {
        if let Err(error) = self.client.prove_saving(SAVED_DEADLINE).await {
            tracing::warn!(%error, "a change of permissions is not known to be saved");
        }
    }
}

/// Returns the role that a token for everything, or for a workspace, has in a listed document.
pub fn role_in(claims: &Claims, meta: &Meta) -> Option<Role> {
    match (&claims.scope, &meta.sharing) {
        (Scope::Everything, _) => Some(claims.role),
        // The right to a subdocument is that to its document.
        (Scope::Workspace(own), _) if *own != meta.workspace || scope::outermost(&meta.id) != meta.id => None,
        (Scope::Workspace(_), Some(sharing)) if claims.role != Role::Admin => sharing
            .role_of(claims.member())
            .map(|role| if claims.role < Role::Write { role.min(claims.role) } else { role }),
        (Scope::Workspace(_), _) => Some(claims.role),
        (Scope::Document(_) | Scope::Documents(_) | Scope::Metrics, _) => None,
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
