//! Executes requests, and reacts to the notifications from other services.

use futures_util::future::BoxFuture;
use rustidocs_document::users::collaborator::Collaborator;
use rustidocs_runtime::task;
use serde_json::{Value, json};
use shared::names::{CONTROL_CHANNEL, DocumentId};

use super::request::{CommandsRequest, ControlEvent, ControlRequest, Op};
use crate::auth::{Action, AuthorizedDocument, Claims};
use crate::replica::Replicas;
use crate::replica::calls::call::{ApiTask, ReadOp, RecordQuery};
use crate::replica::calls::{ApiCall, CallResponse, CommandEnvelope, Problem, inbox};
use crate::room::writes::{Answer, Origin};
use crate::service::Service;
use crate::store::catalog::{Catalog, CatalogError, NewDocument, validate_workspace};
use crate::store::paging::PageQuery;
use crate::store::search::SearchCriteria;

/// Executes requests in order. Consecutive edits do not wait for each other, so they can share a batch.
pub struct Pipeline<'a> {
    replicas: &'a Replicas,
    ready: Vec<Answer>,
    /// The answers that follow those in `ready`.
    pending: Vec<BoxFuture<'static, Answer>>,
}

impl<'a> Pipeline<'a> {
    /// Creates an empty pipeline.
    pub fn new(replicas: &'a Replicas) -> Pipeline<'a> {
        Pipeline { replicas, ready: Vec::new(), pending: Vec::new() }
    }

    /// Starts the next request.
    pub async fn push(&mut self, request: ControlRequest) {
        let ControlRequest { sender, op, .. } = request;
        match op {
            Err(problem) => self.push_answer(sender.answer(Err(problem))),
            Ok(Op::Commands(commands)) => {
                let submitted = submit(self.replicas, commands, sender.id.clone()).await;
                self.pending.push(Box::pin(async move {
                    let result = async { submitted?.await.map(CallResponse::into_message) }.await;
                    sender.answer(result)
                }));
            }
            Ok(op) => {
                self.wait_for_pending().await;
                self.ready.push(sender.answer(Box::pin(execute(self.replicas, op)).await));
            }
        }
    }

    /// Adds the answer to a request that is not executed.
    pub fn push_answer(&mut self, answer: Answer) {
        self.pending.push(Box::pin(std::future::ready(answer)));
    }

    /// Removes and returns the first answers, as far as they are known.
    pub fn take_ready(&mut self) -> Vec<Answer> {
        std::mem::take(&mut self.ready)
    }

    /// Returns the remaining answers.
    pub async fn finish(mut self) -> Vec<Answer> {
        self.wait_for_pending().await;
        self.ready
    }

    async fn wait_for_pending(&mut self) {
        for answer in std::mem::take(&mut self.pending) {
            self.ready.push(answer.await);
        }
    }
}

/// Reacts to a notification from a service, without waiting.
pub fn handle_event(replicas: &Replicas, event: ControlEvent) {
    let service = replicas.service().clone();
    match event {
        ControlEvent::Webhooks => service.catalog.webhooks.reload(),
        ControlEvent::Links(change) => service.auth.handle_permission_change(change),
        ControlEvent::Deleted(id) => {
            task::spawn(async move {
                service.directory.close_deleted(&id).await;
                inbox::remove_if_empty(&service.client, &id).await;
            });
        }
    }
}

/// Anyone with access to the channel has full permissions.
fn unrestricted() -> Claims {
    Claims { from: CONTROL_CHANNEL.to_owned(), ..Claims::unrestricted() }
}

/// Queues an edit, and returns the future for its result.
async fn submit(
    replicas: &Replicas,
    request: CommandsRequest,
    request_id: Value,
) -> Result<BoxFuture<'static, Result<CallResponse, Problem>>, Problem> {
    let CommandsRequest { document, name, envelope } = request;
    let mut call = CommandEnvelope::parse(envelope.into())?.into_call(&unrestricted())?;
    call.options.author.name = name.map(|name| Collaborator::new(&name, None).name);
    call.options.origin = Origin::Redis;
    call.options.request = Some(request_id).filter(|id| !id.is_null());
    Ok(Box::pin(replicas.submit(&authorized(&document)?, call).await?))
}

async fn execute(replicas: &Replicas, op: Op) -> Result<Value, Problem> {
    let service = replicas.service();
    let everybody = unrestricted();
    let read = async |document: String, locale: Option<String>, read| {
        let call = ApiCall::new(&everybody, locale.as_deref(), ApiTask::Read(read))?;
        Ok(replicas.call(&authorized(&document)?, call).await?.into_message())
    };
    match op {
        Op::Open { document } => {
            let id = document_id(&document)?;
            service.directory.keep_open(&id).await.map_err(CatalogError::rejected)?;
            let mut answer = document_info(service, &id).await?;
            answer["keys"] = json!({
                "snapshot": id.snapshot_key(),
                "state": id.state_key(),
                "log": id.log_key(),
                "meta": id.meta_key(),
            });
            answer["channel"] = id.channel().into();
            Ok(answer)
        }
        Op::Create { kind, title, document, workspace, keep_deleted } => {
            let new =
                NewDocument { kind, id: document, title, workspace, keep_deleted, ..NewDocument::default() };
            let meta = service.with_initial_access(&everybody, Catalog::build_meta(new)?).await?;
            Ok(json!(service.create(meta, &everybody).await?))
        }
        Op::List { workspace, search, limit, cursor } => {
            let workspace = validate_workspace(workspace)?;
            let page = PageQuery::new(limit, cursor);
            let wanted = SearchCriteria { workspace, search, page, ..SearchCriteria::default() };
            Ok(json!(service.finder.list(&everybody, &wanted).await?))
        }
        Op::Info { document } => Ok(document_info(service, &document_id(&document)?).await?),
        Op::Rename { document, title } => {
            let meta = service.describe(&everybody, service.info(&document_id(&document)?).await?).await?;
            Ok(json!(service.catalog.rename(meta, title).await?))
        }
        Op::Delete { document } => {
            let id = document_id(&document)?;
            let (id, approval) = service.auth.authorize_document(&everybody, Action::Delete, id).await?;
            let title = service.delete(&id, &everybody).await?;
            approval.done(title).await;
            Ok(json!({ "id": id.as_str() }))
        }
        Op::Values { document, range, rendering, locale } => {
            read(document, locale, ReadOp::Values(range, rendering)).await
        }
        Op::Tables { document, limit, cursor } => {
            let page = PageQuery::new(limit, cursor).within(&document);
            read(document, None, ReadOp::Tables(page)).await
        }
        Op::Records { document, table, filter, cursor, limit, rendering, locale } => {
            let page = PageQuery::new(limit, cursor).within(&document);
            read(document, locale, ReadOp::Records(table, RecordQuery { filter, page, rendering })).await
        }
        Op::Commands(request) => Ok(submit(replicas, request, Value::Null).await?.await?.into_message()),
    }
}

async fn document_info(service: &Service, id: &DocumentId) -> Result<Value, CatalogError> {
    let mut answer = json!(service.auth.folders.locate(service.info(id).await?).await?);
    if let Some(clients) = service.directory.client_count(id).await {
        answer["clients"] = clients.into();
    }
    Ok(answer)
}

fn authorized(text: &str) -> Result<AuthorizedDocument, CatalogError> {
    document_id(text).map(AuthorizedDocument::for_cluster_client)
}

fn document_id(text: &str) -> Result<DocumentId, CatalogError> {
    text.parse().map_err(CatalogError::rejected)
}
