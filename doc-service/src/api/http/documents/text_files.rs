//! Imports text documents from files, and `/pastes/{ID}`: converts pasted HTML to Markdown.

use std::sync::Arc;

use axum::Json;
use axum::extract::rejection::{PathRejection, QueryRejection};
use axum::extract::{Path, Query, Request, State};
use bytes::Bytes;
use rustidocs_document::{Kind, TextDocument};
use rustidocs_files::losses::Lost;
use rustidocs_files::prose::{Note, Notes, fitted};
use rustidocs_files::{Losses, process};
use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::rng::random_u64;
use rustidocs_runtime::task;
use serde::{Deserialize, Serialize};
use shared::protocol::state_vector::FIRST_RESERVED_CLIENT;
use utoipa::{IntoParams, ToSchema};

use super::upload::receive;
use super::{DocumentPath, document_id};
use crate::api::http::{Caller, HttpError};
use crate::auth::{Claims, Role};
use crate::replica::calls::Problem;
use crate::room::save::whole::Whole;
use crate::service::Service;
use crate::store::catalog::{Catalog, CatalogError, Meta, NewDocument};

/// Query of `POST /pastes/{ID}`.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct Around {
    /// The two characters before the place of the paste. Blocks get the empty lines that they need there.
    #[serde(default)]
    before: String,
    /// The two characters behind it.
    #[serde(default)]
    after: String,
}

/// HTML that was made into Markdown.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Pasted {
    /// The Markdown. It is null if the plain text of the clipboard says as much.
    markdown: Option<String>,
    /// The parts of the HTML that it does not keep.
    not_kept: Losses,
}

/// Makes Markdown of the HTML in the body, and keeps its pictures for a text. The text itself does not
/// change.
#[utoipa::path(post, path = "/pastes/{id}", tag = "content", operation_id = "convert_paste",
    params(DocumentPath, Around), request_body(content = String, content_type = "text/html"),
    responses((status = 200, description = "The Markdown.", body = Pasted)))]
pub(crate) async fn paste(
    State(service): State<Arc<Service>>,
    Caller(claims): Caller,
    id: Result<Path<String>, PathRejection>,
    query: Result<Query<Around>, QueryRejection>,
    request: Request,
) -> Result<Json<Pasted>, HttpError> {
    let (id, Query(Around { before, after })) = (document_id(id)?, query?);
    service.auth.allow(&claims, &id, Role::Write).await?;
    let (_place, html) = receive(&service, &claims, request).await?;
    // The right may have ended while the body came.
    service.auth.allow(&claims, &id, Role::Write).await?;
    let meta = service.info(&id).await?;
    if meta.kind != Kind::Text {
        return Err(HttpError::bad_request("only a text takes HTML"));
    }
    let read = read(&service, &claims, move || process::read_clipboard(&html)).await?;
    let mut markdown = None;
    if let Some(note) = read.notes.first() {
        keep_pictures(&service, &meta, note, &read).await?;
        markdown = Some(fitted(&note.text, &before, &after));
    }
    Ok(Json(Pasted { markdown, not_kept: read.losses }))
}

/// Reads texts in a turn of the sender. Without an object store, their pictures are lost.
pub(crate) async fn read(
    service: &Service,
    claims: &Claims,
    read: impl FnOnce() -> Result<Notes, rustidocs_files::FileError> + Send + 'static,
) -> Result<Notes, HttpError> {
    let mut notes = in_turn(service, claims, move || read().map_err(HttpError::bad_request)).await?;
    if service.history.is_none() {
        notes.losses.add(Lost::Pictures, notes.pictures.len());
    }
    Ok(notes)
}

/// Makes a text of each note, or none at all. The id and the title in `wanted` are for a single note.
pub(crate) async fn create(
    service: &Arc<Service>,
    claims: &Claims,
    wanted: NewDocument,
    mut read: Notes,
) -> Result<Vec<Meta>, HttpError> {
    if read.notes.len() > 1 && (wanted.id.is_some() || wanted.title.is_some()) {
        return Err(HttpError::bad_request(
            "this file has several notes, so it takes neither an id nor a title",
        ));
    }
    let (sharing, mut metas) = (service.auth.first_sharing(claims).await?, Vec::new());
    for Note { title, folder, .. } in &read.notes {
        let new = NewDocument {
            kind: Kind::Text.as_str().to_owned(),
            id: wanted.id.clone(),
            title: Some(wanted.title.as_ref().unwrap_or(title).clone()),
            workspace: wanted.workspace.clone(),
            folder: Some(folder.clone()),
            keep_deleted: false,
        };
        metas.push(Meta { sharing: sharing.clone(), ..Catalog::describe(new)? });
    }
    let texts: Vec<String> = read.notes.iter_mut().map(|note| std::mem::take(&mut note.text)).collect();
    let weight_max = service.memory.document_max();
    let encode = move || texts.into_iter().map(|text| whole(&text, weight_max)).collect();
    let wholes: Vec<Whole> = in_turn(service, claims, encode).await?;
    let (service, claims) = (Arc::clone(service), claims.clone());
    // A client that does not wait gets whole documents too.
    let made = task::spawn(async move {
        let mut count = 0;
        let all = async {
            for ((whole, meta), note) in wholes.into_iter().zip(&metas).zip(&read.notes) {
                whole.create(&service.catalog, meta, LogId::START).await?;
                count += 1;
                keep_pictures(&service, meta, note, &read).await?;
            }
            Ok::<_, CatalogError>(())
        };
        let outcome = all.await;
        for meta in metas.iter().take(if outcome.is_ok() { 0 } else { count }) {
            // The trash takes the pictures along, but it needs the object store.
            if service.delete(&meta.id, &claims).await.is_err() {
                service.catalog.delete(meta).await?;
            }
        }
        outcome.map(|()| metas)
    });
    Ok(made.await.map_err(HttpError::unavailable)??)
}

async fn keep_pictures(
    service: &Service,
    meta: &Meta,
    note: &Note,
    read: &Notes,
) -> Result<(), CatalogError> {
    let Some(history) = &service.history else { return Ok(()) };
    for (picture, bytes) in note.pictures.iter().filter_map(|name| read.pictures.get(name)) {
        history.add_picture(meta, picture, Bytes::copy_from_slice(bytes)).await?;
    }
    Ok(())
}

fn whole(text: &str, weight_max: usize) -> Result<Whole, HttpError> {
    let mut document = TextDocument::new(random_u64() % FIRST_RESERVED_CLIENT).map_err(Problem::damaged)?;
    document.splice(0, 0, text, 0).map_err(Problem::damaged)?;
    let state = document.document().snapshot().map_err(Problem::damaged)?;
    Ok(Whole::of(Kind::Text, state.into(), weight_max)?)
}

/// Does long work on another thread, when it is the sender's turn.
pub(super) async fn in_turn<T: Send + 'static>(
    service: &Service,
    claims: &Claims,
    work: impl FnOnce() -> Result<T, HttpError> + Send + 'static,
) -> Result<T, HttpError> {
    let turn = service.turn(claims).await?;
    let work = move || {
        let _turn = turn;
        work()
    };
    task::spawn_blocking(work).await.map_err(HttpError::unavailable)?
}
