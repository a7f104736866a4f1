//! Executes requests and publishes the replies.

use std::time::Duration;

use rustidocs_document::users::collaborator::Collaborator;
use serde_json::{Value, json};
use shared::names::{CONTROL_CHANNEL, DocumentId};

use super::request::{CommandsRequest, ControlMessage, Op};
use crate::auth::Claims;
use crate::replica::Replicas;
use crate::replica::calls::call::{ApiTask, ReadOp, RecordQuery};
use crate::replica::calls::{ApiCall, CommandEnvelope, Problem};
use crate::runtime::announce::publish;
use crate::service::Service;
use crate::store::catalog::{Catalog, CatalogError, NewDocument, validate_workspace};
use crate::store::paging::PageQuery;
use crate::store::search::SearchCriteria;

/// Lifetime of a claim on a request. The first service instance to claim it handles it.
const CLAIM_TTL: Duration = Duration::from_secs(10);

/// Executes a request and publishes the reply, provided that this instance is the first to claim the request.
pub async fn handle_request(replicas: &Replicas, message: ControlMessage) {
    let service = replicas.service();
    let (id, reply, op) = match message {
        ControlMessage::Nothing => return,
        ControlMessage::Webhooks => return service.catalog.webhooks.reload(),
        ControlMessage::Deleted(document) => {
            if let Ok(document) = document.parse() {
                service.directory.close_deleted(&document).await;
            }
            return;
        }
        ControlMessage::Links(change) => return service.auth.handle_permission_change(change),
        ControlMessage::Request { id, reply, op } => (id, reply, op.map_err(Problem::invalid)),
    };
    if !try_claim(service, &id).await {
        return;
    }
    let answer = match async { execute(replicas, op?).await }.await {
        Ok(value) => json!({ "id": id, "ok": value }),
        Err(problem) => json!({ "id": id, "error": problem.details() }),
    };
    publish(&service.client, reply.as_deref().unwrap_or(CONTROL_CHANNEL), &answer).await;
}

async fn try_claim(service: &Service, id: &str) -> bool {
    match service.client.claim(&format!("docs:control:request:{id}"), CLAIM_TTL).await {
        Ok(ours) => ours,
        // While the cluster is out of memory, no service can claim the request, so all of them handle it.
        // Otherwise it would be impossible to delete documents in this state.
        Err(error) if error.is_out_of_memory() => true,
        Err(error) => {
            tracing::warn!(%error, request = id, "failed to claim a request");
            false
        }
    }
}

async fn execute(replicas: &Replicas, op: Op) -> Result<Value, Problem> {
    // Anyone with cluster access has full permissions.
    let service = replicas.service();
    let everybody = Claims { from: CONTROL_CHANNEL.to_owned(), ..Claims::unrestricted() };
    let read = async |document: String, locale: Option<String>, read| {
        let call = ApiCall::new(&everybody, locale.as_deref(), ApiTask::Read(read))?;
        Ok(replicas.call(&document_id(&document)?, call).await?.into_message())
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
            Ok(json!(service.create(Catalog::build_meta(new)?, &everybody).await?))
        }
        Op::List { workspace, search, limit, cursor } => {
            let workspace = validate_workspace(workspace)?;
            let page = PageQuery::new(limit, cursor);
            let wanted = SearchCriteria { workspace, search, page, ..SearchCriteria::default() };
            Ok(json!(service.finder.list(&everybody, &wanted).await?))
        }
        Op::Info { document } => Ok(document_info(service, &document_id(&document)?).await?),
        Op::Rename { document, title } => {
            Ok(json!(service.catalog.rename(service.info(&document_id(&document)?).await?, title).await?))
        }
        Op::Delete { document } => {
            let id = document_id(&document)?;
            service.delete(&id, &everybody).await?;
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
        Op::Commands(CommandsRequest { document, name, envelope }) => {
            let mut call = CommandEnvelope::parse(envelope.into())?.into_call(&everybody)?;
            call.options.author.name = name.map(|name| Collaborator::new(&name, None).name);
            Ok(replicas.call(&document_id(&document)?, call).await?.into_message())
        }
    }
}

async fn document_info(service: &Service, id: &DocumentId) -> Result<Value, CatalogError> {
    let mut answer = json!(service.info(id).await?);
    if let Some(clients) = service.directory.client_count(id).await {
        answer["clients"] = clients.into();
    }
    Ok(answer)
}

fn document_id(text: &str) -> Result<DocumentId, CatalogError> {
    text.parse().map_err(CatalogError::rejected)
}
