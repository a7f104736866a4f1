//! Extractors that authorize an [`Action`] on the document in the path, such as [`Reader`] and [`Editor`].
//!
//! They check the token, then the id, then the role, then the query. A caller without access therefore gets
//! the same error on every route, whether or not the document exists
//! (`docs/decisions/redaction.md`).

use std::sync::Arc;

use axum::extract::{FromRequestParts, Query};
use axum::http::request::Parts;
use serde::de::{DeserializeOwned, IgnoredAny};

use crate::api::http::body::ReceivedBody;
use crate::api::http::layers::conditions::WriteConditions;
use crate::api::http::{ApiState, DocumentCaller, EmptyQuery, HttpError, HttpResult, RequestBody};
use crate::auth::{Action, Approval, AuthorizedDocument, Claims, Resource};
use crate::replica::Replicas;
use crate::replica::calls::call::{ApiTask, ReadOp, WriteOp};
use crate::replica::calls::{ApiCall, CallResponse};
use crate::room::writes::Origin;
use crate::service::Service;

/// A request from a caller who can perform the route's action.
#[derive(Debug)]
pub struct DocumentRequest {
    /// Access to the document's content.
    pub replicas: Arc<Replicas>,
    /// The service.
    pub service: Arc<Service>,
    /// The caller's identity and permissions.
    pub claims: Claims,
    /// The document.
    pub id: AuthorizedDocument,
    /// The result of the last permission check.
    pub approval: Approval,
    /// The method, URL and headers.
    pub parts: Parts,
    action: Action,
}

macro_rules! action_extractor {
    ($(#[$documentation:meta])* $name:ident, $action:expr) => {
        $(#[$documentation])*
        #[derive(Debug)]
        pub struct $name<Q = EmptyQuery>(pub DocumentRequest, pub Q);

        impl<Q: DeserializeOwned> FromRequestParts<ApiState> for $name<Q> {
            type Rejection = HttpError;

            async fn from_request_parts(parts: &mut Parts, state: &ApiState) -> HttpResult<Self> {
                let request = DocumentRequest::authorize(parts, state, $action).await?;
                Ok($name(request, Query::try_from_uri(&parts.uri)?.0))
            }
        }
    };
}

action_extractor! {
    /// Authorizes [`Action::ReadMetadata`], and extracts the query.
    MetadataReader, Action::ReadMetadata
}
action_extractor! {
    /// Authorizes [`Action::Read`], and extracts the query.
    Reader, Action::Read
}
action_extractor! {
    /// Authorizes [`Action::Export`], and extracts the query.
    Exporter, Action::Export
}
action_extractor! {
    /// Authorizes [`Action::ReadComments`], and extracts the query.
    CommentReader, Action::ReadComments
}
action_extractor! {
    /// Authorizes [`Action::Comment`], and extracts the query.
    Commenter, Action::Comment
}
action_extractor! {
    /// Authorizes [`Action::Edit`], and extracts the query.
    Editor, Action::Edit
}
action_extractor! {
    /// Authorizes [`Action::ReadHistory`], and extracts the query.
    HistoryReader, Action::ReadHistory
}
action_extractor! {
    /// Authorizes [`Action::RestoreVersion`], and extracts the query.
    VersionRestorer, Action::RestoreVersion
}
action_extractor! {
    /// Authorizes [`Action::Share`], and extracts the query.
    Manager, Action::Share
}
action_extractor! {
    /// Authorizes [`Action::CreateLink`], and extracts the query.
    LinkCreator, Action::CreateLink
}
action_extractor! {
    /// Authorizes [`Action::RevokeLink`], and extracts the query.
    LinkRevoker, Action::RevokeLink
}
action_extractor! {
    /// Authorizes [`Action::Delete`], and extracts the query.
    Deleter, Action::Delete
}
action_extractor! {
    /// Authorizes [`Action::DeleteForever`], and extracts the query.
    PermanentDeleter, Action::DeleteForever
}

impl DocumentRequest {
    async fn authorize(parts: &mut Parts, state: &ApiState, action: Action) -> HttpResult<DocumentRequest> {
        let DocumentCaller(service, claims, id, IgnoredAny) =
            DocumentCaller::from_request_parts(parts, state).await?;
        let (id, approval) = service.auth.authorize_document(&claims, action, id).await?;
        let replicas = state.replicas.clone();
        Ok(DocumentRequest { replicas, service, claims, id, approval, parts: parts.clone(), action })
    }

    /// Checks the caller's role again. A client can delay its upload until after its access was revoked.
    pub(crate) async fn reauthorize(&mut self) -> HttpResult<()> {
        self.approval =
            self.service.auth.authorize(&self.claims, self.action, Resource::Document(&self.id)).await?;
        Ok(())
    }

    /// Reads the body, then checks the caller's role again.
    pub(crate) async fn receive(&mut self, body: RequestBody) -> HttpResult<ReceivedBody> {
        let received = body.receive(&self.service, &self.claims).await?;
        self.reauthorize().await?;
        Ok(received)
    }

    /// Like [`Self::receive`], for a small body whose content type must be JSON.
    pub(crate) async fn receive_json<T: DeserializeOwned + Send>(
        &mut self,
        body: RequestBody,
    ) -> HttpResult<T> {
        let json = body.json().await?;
        self.reauthorize().await?;
        Ok(json)
    }

    /// Reads from the document's replica.
    pub(crate) async fn read(&self, read: ReadOp, locale: Option<&str>) -> HttpResult<CallResponse> {
        let call = ApiCall::new(&self.claims, locale, ApiTask::Read(read))?;
        Ok(self.replicas.call(&self.id, call).await?)
    }

    /// Edits the document, subject to the request's [`WriteConditions`]. The `body` is used to recognize
    /// retries.
    pub(crate) async fn write(
        &self,
        write: WriteOp,
        locale: Option<&str>,
        body: &[u8],
    ) -> HttpResult<CallResponse> {
        Ok(self.replicas.call(&self.id, self.write_call(write, locale, body)?).await?)
    }

    /// Returns the call that [`Self::write`] runs.
    pub(crate) fn write_call(
        &self,
        write: WriteOp,
        locale: Option<&str>,
        body: &[u8],
    ) -> HttpResult<ApiCall> {
        let mut call = ApiCall::new(&self.claims, locale, ApiTask::Write(write))?;
        call.options.origin = self.origin();
        Ok(WriteConditions::from_parts(&self.parts)?.apply_to(call, &self.parts, body)?)
    }

    /// Returns the origin of the request's edits. MCP tools attach theirs to the requests that they make.
    pub(crate) fn origin(&self) -> Origin {
        self.parts.extensions.get().copied().unwrap_or(Origin::Http)
    }
}
