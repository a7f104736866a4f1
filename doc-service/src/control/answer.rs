//! Carries out requests and publishes the answers.

use serde_json::{Value, json};
use sha1::{Digest, Sha1};
use shared::names::{CONTROL_CHANNEL, DocumentId};

use super::claim::claim;
use super::request::{ControlMessage, Op, Request};
use crate::announce::publish;
use crate::catalog::{CatalogError, NewDocument, Search};
use crate::program::call::{self, Body, Idempotency, NAMELESS, Read, Task, Write};
use crate::program::{Answer, Call, Problem, Programs};
use crate::service::Service;

/// Carries out a request and publishes the answer, if this service is the first to claim it.
pub async fn answer(programs: &Programs, message: ControlMessage) {
    let service = programs.service();
    let (id, reply, outcome) = match message {
        ControlMessage::Nothing => return,
        ControlMessage::Deleted(document) => {
            if let Ok(document) = document.parse() {
                service.directory.deleted(&document).await;
            }
            return;
        }
        ControlMessage::Links(document) => {
            if let Ok(document) = document.parse() {
                service.auth.links_changed(Some(&document));
            }
            return;
        }
        ControlMessage::Invalid { id, reply, why } => {
            if !is_ours(service, &id).await {
                return;
            }
            (id, reply, Err(Problem::invalid(why)))
        }
        ControlMessage::Request(Request { id, reply, op }) => {
            if !is_ours(service, &id).await {
                return;
            }
            let outcome = carry_out(programs, op).await;
            (id, reply, outcome)
        }
    };
    let answer = match outcome {
        Ok(value) => json!({ "id": id, "ok": value }),
        Err(Problem { words, code, pointer: None, .. }) => json!({ "id": id, "error": words, "code": code }),
        Err(Problem { words, code, pointer, .. }) => {
            json!({ "id": id, "error": words, "code": code, "pointer": pointer })
        }
    };
    publish(&service.client, reply.as_deref().unwrap_or(CONTROL_CHANNEL), &answer).await;
}

async fn is_ours(service: &Service, id: &str) -> bool {
    match claim(&service.client, id).await {
        Ok(ours) => ours,
        // Nobody can claim it, so every service answers. Otherwise nobody could delete a document now.
        Err(error) if error.is_out_of_memory() => true,
        Err(error) => {
            tracing::warn!(%error, request = id, "a request was not claimed");
            false
        }
    }
}

async fn carry_out(programs: &Programs, op: Op) -> Result<Value, Problem> {
    let service = programs.service();
    match op {
        Op::Open { document } => {
            let id = document_id(&document)?;
            service.directory.hold(&id).await.map_err(CatalogError::refused)?;
            let mut answer = about(service, &id).await?;
            answer["keys"] = json!({
                "snapshot": id.snapshot_key(),
                "state": id.state_key(),
                "log": id.log_key(),
                "meta": id.meta_key(),
            });
            answer["channel"] = id.channel().into();
            Ok(answer)
        }
        Op::Create { kind, title, document, workspace } => {
            Ok(json!(service.catalog.create(NewDocument { kind, id: document, title, workspace }).await?))
        }
        Op::List { workspace, search, offset, limit } => {
            let documents = service.catalog.list(workspace, &Search::new(&search), offset, limit).await?;
            Ok(json!({ "documents": documents }))
        }
        Op::Info { document } => Ok(about(service, &document_id(&document)?).await?),
        Op::Rename { document, title } => {
            Ok(json!(service.catalog.rename(service.info(&document_id(&document)?).await?, title).await?))
        }
        Op::Delete { document } => {
            let id = document_id(&document)?;
            service.delete(&id).await?;
            Ok(json!({ "id": id.as_str() }))
        }
        Op::Values { document, range, rendering, locale } => {
            ask(programs, &document, call(locale, Task::Read(Read::Values(range, rendering)))?).await
        }
        Op::Edit { document, commands, name, locale, if_match, idempotency_key } => {
            let request = json!({ "commands": commands });
            let digest = format!("{:x}", Sha1::digest(request.to_string()));
            let call = Call {
                name: name.unwrap_or(NAMELESS.to_owned()),
                if_match: if_match.map(|revision| u64::from_str_radix(&revision, 16).into_iter().collect()),
                idempotency: idempotency_key.map(|key| Idempotency { key, digest }),
                ..call(locale, Task::Write(Write::Commands(request)))?
            };
            ask(programs, &document, call).await
        }
    }
}

fn call(locale: Option<String>, task: Task) -> Result<Call, Problem> {
    let locale = call::locale(locale.as_deref())?;
    Ok(Call { name: NAMELESS.to_owned(), holder: None, locale, if_match: None, idempotency: None, task })
}

async fn ask(programs: &Programs, document: &str, call: Call) -> Result<Value, Problem> {
    let Answer { revision, body } = programs.call(&document_id(document)?, call).await?;
    let mut answer = if let Body::Json(answer) = body { answer } else { json!({}) };
    answer["revision"] = format!("{revision:016x}").into();
    Ok(answer)
}

async fn about(service: &Service, id: &DocumentId) -> Result<Value, CatalogError> {
    let mut answer = json!(service.info(id).await?);
    if let Some(clients) = service.directory.clients(id).await {
        answer["clients"] = clients.into();
    }
    Ok(answer)
}

fn document_id(text: &str) -> Result<DocumentId, CatalogError> {
    text.parse().map_err(CatalogError::refused)
}
