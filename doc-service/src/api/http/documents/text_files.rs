//! Imports text documents from files. Also serves `/documents/{id}/pastes`, which converts pasted HTML to
//! Markdown.

use std::collections::BTreeMap;
use std::mem::take;
use std::sync::Arc;

use axum::Json;
use axum::extract::Request;
use bytes::Bytes;
use rustidocs_document::update::entries;
use rustidocs_document::{DocumentKind, TextDocument};
use rustidocs_editor::comments::{CommentAnchor, Locator, Thread, ThreadState};
use rustidocs_files::losses::LossKind;
use rustidocs_files::prose::{ImportedThread, Note, Notes, pad_for_paste};
use rustidocs_files::text::CsvDialect;
use rustidocs_files::{ImportOptions, ImportedSpreadsheet, Losses, process};
use rustidocs_markdown::{Embed, PICTURES_MAX, attachment_name, file_name, links};
use rustidocs_runtime::client::document::LogId;
use rustidocs_runtime::rng::{random_id, random_u64};
use rustidocs_runtime::task;
use rustidocs_sheet::document::genesis::genesis;
use serde::{Deserialize, Serialize};
use shared::protocol::state_vector::FIRST_RESERVED_CLIENT;
use utoipa::{IntoParams, ToSchema};

use super::request::{DocumentRequest, Editor};
use super::upload::receive;
use super::{DocumentPath, images};
use crate::api::http::{HttpError, HttpResult};
use crate::auth::folders::PathUse;
use crate::auth::{Action, AuthorizedDocument, Claims};
use crate::replica::calls::Problem;
use crate::room::save::initial_content::InitialContent;
use crate::service::Service;
use crate::store::budgets::mib;
use crate::store::catalog::{Catalog, CatalogError, Meta, NewDocument};
use crate::store::comments::{Comments, Threads};

/// Maximum size of the Markdown that is pasted together with its files, in bytes.
const COPIED_BYTES_MAX: usize = 1 << 20;

/// Query parameters for `POST /documents/{id}/pastes`.
#[derive(Debug, Deserialize, IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(crate) struct PasteContext {
    /// The two characters before the paste position. Used to decide whether to add blank lines around
    /// Markdown blocks.
    #[serde(default)]
    before: String,
    /// The two characters after the paste position.
    #[serde(default)]
    after: String,
    /// The id of another document. The body is then Markdown copied from it, and its files are copied too.
    from: Option<String>,
}

/// HTML converted to Markdown.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct PasteResult {
    /// The Markdown, or null if the clipboard's plain text is equivalent.
    markdown: Option<String>,
    /// HTML content that could not be converted.
    not_kept: Losses,
}

/// Converts the HTML in the body to Markdown and stores its images for a text document. Does not change the
/// text.
#[utoipa::path(post, path = "/documents/{id}/pastes", tag = "content", operation_id = "convert_paste",
    params(DocumentPath, PasteContext),
    request_body(content((String = "text/html"), (super::upload::Binary = "application/octet-stream"))),
    responses((status = 200, description = "The converted Markdown.", body = PasteResult)))]
pub(crate) async fn paste(
    Editor(mut request, query): Editor<PasteContext>,
    upload: Request,
) -> HttpResult<Json<PasteResult>> {
    let PasteContext { before, after, from } = query;
    let (_permit, html) = receive(&request.service, &request.claims, upload).await?;
    request.reauthorize().await?;
    let DocumentRequest { service, claims, id, .. } = request;
    let meta = service.info(&id).await?;
    if meta.kind != DocumentKind::Text {
        return Err(HttpError::bad_request("HTML can only be pasted into text documents"));
    }
    if let Some(from) = from {
        let from = from.parse().map_err(HttpError::bad_request)?;
        let (from, _) = service.auth.authorize_document(&claims, Action::Read, from).await?;
        return copy_files(&service, &claims, &from, &meta, &html).await.map(Json);
    }
    let read = read(&service, &claims, move || process::read_clipboard(&html)).await?;
    let mut markdown = None;
    if let Some(note) = read.notes.first() {
        let _space = service.reserve_storage(&meta, image_bytes(note, &read)).await?;
        store_images(&service, &meta, note, &read).await?;
        markdown = Some(pad_for_paste(&note.text, &before, &after));
    }
    Ok(Json(PasteResult { markdown, not_kept: read.losses }))
}

/// Copies the images and attachments that pasted Markdown refers to. A file is renamed if its name is taken.
async fn copy_files(
    service: &Service,
    claims: &Claims,
    from: &AuthorizedDocument,
    to: &Meta,
    body: &[u8],
) -> HttpResult<PasteResult> {
    if body.len() > COPIED_BYTES_MAX {
        return Err(HttpError::too_large(format!("the text exceeds the limit of {COPIED_BYTES_MAX} bytes")));
    }
    let (store, text) = (images::image_store(service)?, String::from_utf8_lossy(body).into_owned());
    let (links, mut text) = run_with_permit(service, claims, move || Ok((links(&text), text))).await?;
    let (mut not_kept, mut renamed) = (Losses::default(), BTreeMap::new());
    let mut files: Vec<_> = links.iter().filter_map(|it| Some((file_name(&it.url)?, it))).collect();
    files.sort_by_cached_key(|(name, _)| name.clone());
    if files.len() > PICTURES_MAX {
        return Err(HttpError::too_large(format!("the text has more than {PICTURES_MAX} links to files")));
    }
    for uses in files.chunk_by(|one, other| one.0 == other.0) {
        let (mut name, link) = uses[0].clone();
        let Some(bytes) = images::load(service, claims, from, &name).await? else {
            not_kept.add_if(LossKind::Pictures, link.is_image);
            continue;
        };
        if store.image(to, &name).await?.is_some_and(|other| other != bytes) {
            name = attachment_name(&name, &bytes);
            for (_, link) in uses {
                let range = link.url_range(&text).ok_or(HttpError::conflict("the file name is taken"))?;
                renamed.insert((range.start, range.end), Embed::Picture(name.clone()).url());
            }
        }
        let _space = service.reserve_storage(to, bytes.len()).await?;
        store.add_image(to, &name, bytes).await?;
    }
    for ((start, end), url) in renamed.iter().rev() {
        text = [text.get(..*start), Some(url), text.get(*end..)].into_iter().flatten().collect();
    }
    Ok(PasteResult { markdown: (!renamed.is_empty()).then_some(text), not_kept })
}

/// Parses the text documents to import. The caller must hold a permit. Images are dropped if no object store
/// is configured.
pub(crate) async fn read(
    service: &Service,
    claims: &Claims,
    read: impl FnOnce() -> Result<Notes, rustidocs_files::FileError> + Send + 'static,
) -> HttpResult<Notes> {
    let mut notes = run_with_permit(service, claims, move || read().map_err(HttpError::from)).await?;
    if service.history.is_none() {
        notes.losses.add(LossKind::Pictures, notes.notes.iter().map(|it| it.pictures.len()).sum());
    }
    Ok(notes)
}

/// Creates one document per note. If any note fails to import, no documents are created. The id and title in
/// `wanted` are only used if there is exactly one note. `locale` applies to spreadsheets.
pub(crate) async fn create(
    service: &Arc<Service>,
    claims: &Claims,
    wanted: NewDocument,
    mut read: Notes,
    locale: String,
) -> HttpResult<Vec<Meta>> {
    if read.notes.len() > 1 && (wanted.id.is_some() || wanted.title.is_some()) {
        return Err(HttpError::bad_request(
            "cannot set an id or title for a file that contains multiple notes",
        ));
    }
    let mut metas = Vec::<Meta>::new();
    for Note { title, folder, line_endings, is_spreadsheet, .. } in &read.notes {
        let kind = if *is_spreadsheet { DocumentKind::Sheet } else { DocumentKind::Text };
        let new = NewDocument {
            kind: kind.as_str().to_owned(),
            id: wanted.id.clone(),
            title: Some(wanted.title.as_ref().unwrap_or(title).clone()),
            workspace: wanted.workspace.clone(),
            folder: Some(folder.clone()),
            ..NewDocument::default()
        };
        let meta = Meta { line_endings: line_endings.clone(), ..Catalog::build_meta(new)? };
        // Links prefer documents with the same creation time.
        metas.push(Meta { created: metas.first().unwrap_or(&meta).created, ..meta });
    }
    let contents =
        read.notes.iter_mut().map(|it| (take(&mut it.text), take(&mut it.threads), it.is_spreadsheet));
    let contents: Vec<_> = contents.collect();
    let weight_max = import_weight_max(service, claims);
    let dialect = CsvDialect { encoding: "UTF-8".to_owned(), separator: ',', decimal: '.' };
    let options = ImportOptions { locale, text: Some(dialect) };
    let encode = move |(text, threads, is_spreadsheet): (String, _, bool)| match is_spreadsheet {
        // A UTF-8 file has no losses.
        true => Ok((encode_spreadsheet(text.as_bytes(), &options, weight_max)?.0, Threads::default())),
        false => encode_text(&text, threads, weight_max),
    };
    let wholes: Vec<_> =
        run_with_permit(service, claims, move || contents.into_iter().map(encode).collect()).await?;

    let images: usize = read.notes.iter().map(|note| image_bytes(note, &read)).sum();
    let bytes = images + wholes.iter().map(|(whole, _)| whole.stored_bytes()).sum::<usize>();
    let charged_to = claims.member().unwrap_or_default().to_owned();
    let space = match metas.first() {
        Some(meta) => service.reserve_storage(&Meta { charged_to, ..meta.clone() }, bytes).await?,
        None => None,
    };
    service.set_initial_access(claims, &mut metas, PathUse::Imported).await?;
    let (service, claims) = (Arc::clone(service), claims.clone());
    // Finish creating the documents even if the client disconnects.
    let made = task::spawn(async move {
        let (_space, mut count) = (space, 0);
        let all = async {
            for (((whole, threads), meta), note) in wholes.into_iter().zip(&metas).zip(&read.notes) {
                whole.create(&service.catalog.on_behalf_of(&claims), meta, LogId::START).await?;
                count += 1;
                store_images(&service, meta, note, &read).await?;
                if !threads.is_empty() {
                    let json = serde_json::json!(threads).to_string();
                    Comments::for_document(&service.client, &meta.id).import(meta, json.as_bytes()).await?;
                }
            }
            Ok::<_, CatalogError>(())
        };
        let outcome = all.await;
        for meta in metas.iter().take(if outcome.is_ok() { 0 } else { count }) {
            // Moving a document to the trash also removes its images, but requires the object store.
            let id = AuthorizedDocument::for_cluster_client(meta.id.clone());
            if service.delete(&id, &claims).await.is_err() {
                service.catalog.delete(meta).await?;
            }
        }
        outcome.map(|()| metas)
    });
    Ok(made.await.map_err(HttpError::unavailable)??)
}

/// Returns the most memory that a document imported by this caller can need, in bytes.
pub(super) fn import_weight_max(service: &Service, claims: &Claims) -> usize {
    let budget = claims.budget.as_ref().map_or(usize::MAX, |(_, budget)| mib(budget.memory_mib));
    service.memory.document_limit().min(budget)
}

fn image_bytes(note: &Note, read: &Notes) -> usize {
    read.files(note).map(|(_, bytes)| bytes.len()).sum()
}

async fn store_images(service: &Service, meta: &Meta, note: &Note, read: &Notes) -> Result<(), CatalogError> {
    let Some(history) = &service.history else { return Ok(()) };
    for (name, bytes) in read.files(note) {
        history.add_image(meta, name, Bytes::copy_from_slice(bytes)).await?;
    }
    Ok(())
}

/// Builds a spreadsheet from a file, and returns it with the features that were lost. Blocks while a separate
/// process reads the file.
pub(super) fn encode_spreadsheet(
    file: &[u8],
    options: &ImportOptions,
    weight_max: usize,
) -> HttpResult<(InitialContent, Losses)> {
    let ImportedSpreadsheet { updates, losses } =
        process::read(file, options, random_u64() % FIRST_RESERVED_CLIENT)?;
    let state = entries::join([&genesis()].into_iter().chain(&updates).map(Vec::as_slice))
        .map_err(Problem::corrupt)?;
    Ok((InitialContent::from_state(DocumentKind::Sheet, state.into(), weight_max)?, losses))
}

/// Builds a document, and anchors its threads in it.
fn encode_text(
    text: &str,
    threads: Vec<ImportedThread>,
    weight_max: usize,
) -> HttpResult<(InitialContent, Threads)> {
    let mut document = TextDocument::new(random_u64() % FIRST_RESERVED_CLIENT).map_err(Problem::corrupt)?;
    document.splice(0, 0, text, 0).map_err(Problem::corrupt)?;
    let state = document.document().snapshot().map_err(Problem::corrupt)?;
    let (content, locator) =
        (InitialContent::from_state(DocumentKind::Text, state.into(), weight_max)?, Locator::new(&document));
    let threads =
        threads.into_iter().filter_map(|ImportedThread { range, suggestion, is_resolved, mut comments }| {
            text.get(range.clone())?;
            let [start, end] = [range.start, range.end].map(|byte| locator.text().byte_to_scalar(byte));
            comments.iter_mut().for_each(|comment| comment.id = random_id());
            let (id, anchor) =
                (comments.first()?.id.clone(), CommentAnchor::Text(locator.anchor(start..end)?.into()));
            let state = if is_resolved { ThreadState::Resolved } else { ThreadState::Open };
            let (closed_by, place, for_me) = Default::default();
            Some((id.clone(), Thread { id, anchor, suggestion, state, closed_by, comments, place, for_me }))
        });
    Ok((content, threads.collect()))
}

/// Acquires a permit for the caller, then runs a slow task on another thread.
pub(crate) async fn run_with_permit<T: Send + 'static>(
    service: &Service,
    claims: &Claims,
    work: impl FnOnce() -> Result<T, HttpError> + Send + 'static,
) -> HttpResult<T> {
    let turn = service.acquire_work_permit(claims).await?;
    let work = move || {
        let _turn = turn;
        work()
    };
    task::spawn_blocking(work).await.map_err(HttpError::unavailable)?
}
