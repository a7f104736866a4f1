//! Reads and exports. Every route uses the same code, whether the document comes from a replica, from the
//! cluster or from the history.

use rustidocs_calc::Values;
use rustidocs_document::guard::EnginePanic;
use rustidocs_document::text::contents::Contents;
use rustidocs_document::{Document, DocumentKind, READ_ONLY_CLIENT, TextDocument, rich, text};
use rustidocs_editor::address::{qualified, resolve_embedded};
use rustidocs_editor::reference::SheetScope;
use rustidocs_files::prose::Excerpt;
use rustidocs_files::{Format, Losses};
use rustidocs_runtime::task;
use rustidocs_sheet::{InputContext, Sheet, Workbook};
use serde_json::{Value, json};
use shared::error_code::ErrorCode;
use shared::limits::{API_VALUES_BYTES_MAX, SHEET_CELLS_MAX};
use shared::protocol::StateVector;

use super::call::{Body, CallOptions, ReadOp, Rendering, check_revision};
use super::conflicts::{ConflictList, ListedConflict};
use super::revision::Revision;
use super::schemas::RangeValues;
use super::scratch::no_cells_error;
use super::workbook::{range_error, resolve_range};
use super::{CallResponse, Problem, anchors, bases, excerpts, records};
use crate::auth::{AuthorizedDocument, Claims};
use crate::replica::content::ReplicaContent;
use crate::replica::registry::{Registry, ReplicaHandle};
use crate::room::save::load::EncodedDocument;
use crate::service::Service;
use crate::store::export::WorkbookState;

/// The intermediate result of a read, captured in the replica's task.
enum CapturedRead {
    Done(Body),
    /// A workbook read that is completed on another thread, so that it does not block web clients.
    Workbook(Box<WorkbookState>, ReadOp),
}

/// Returns the first accepted format that this document kind can be exported to.
///
/// # Errors
///
/// Fails with 406 if none of the accepted formats is supported.
pub fn choose_format(
    kind: DocumentKind,
    acceptable: &[Format],
    sheet: Option<&str>,
) -> Result<Format, Problem> {
    let fits = |format: &Format| format.supports(kind) && (sheet.is_none() || format.is_single_sheet());
    acceptable.iter().copied().find(fits).ok_or_else(|| {
        let names: Vec<_> =
            Format::ALL.into_iter().filter(|it| it.supports(kind)).map(Format::name).collect();
        let hint = if sheet.is_some() { "; a sheet name can only be specified for csv and tsv" } else { "" };
        let message = format!("this document can only be exported as {}{hint}", names.join(", "));
        Problem::new(ErrorCode::NotAcceptable, message)
    })
}

/// Exports the current document. Never opens a replica, so that bulk downloads do not exhaust memory.
///
/// # Errors
///
/// Fails if the document does not exist, cannot be loaded right now, or cannot be exported in this format.
pub async fn download(
    registry: &Registry,
    claims: &Claims,
    id: &AuthorizedDocument,
    format: Format,
    sheet: Option<String>,
) -> Result<CallResponse, Problem> {
    let response = export_current(registry, claims, id, format, sheet).await?;
    bases::record_read(&registry.service.client, id, response.revision, &response.body).await;
    Ok(response)
}

async fn export_current(
    registry: &Registry,
    claims: &Claims,
    id: &AuthorizedDocument,
    format: Format,
    sheet: Option<String>,
) -> Result<CallResponse, Problem> {
    let service = &registry.service;
    // An open replica has the values that users see, including those of RAND(). But it can lag behind the
    // room.
    if let Some(replica) = registry.get(id)
        && let Some(revision) = service.directory.revision(id).await
    {
        let options = CallOptions {
            budget: claims.holder(),
            if_match: Some(vec![Revision::State(revision)]),
            ..CallOptions::default()
        };
        match from_replica(service, &replica, &options, ReadOp::Content(vec![format], sheet.clone())).await {
            Err(problem) if problem.code == ErrorCode::Changed => {}
            result => return result,
        }
    }

    let is_quick = matches!(format, Format::Text | Format::Markdown);
    let permits = if is_quick { &service.text_exports } else { &service.exports };
    let permit = permits.acquire(claims.holder()).await?;
    let exported = service.export(id, move |document| {
        // The thread stays busy even if the client has stopped waiting.
        let _permit = permit;
        Ok(export_with_revision(&document, format, sheet.as_deref()))
    });
    exported.await?
}

fn export_with_revision(
    encoded: &EncodedDocument,
    format: Format,
    sheet: Option<&str>,
) -> Result<CallResponse, Problem> {
    let document =
        Document::load(encoded.kind, READ_ONLY_CLIENT, &encoded.update).map_err(Problem::corrupt)?;
    let revision = document.revision().map_err(Problem::corrupt)?;
    if encoded.kind == DocumentKind::Text && format != Format::Yjs {
        return Ok(CallResponse { revision, body: export_text(&document, format)? });
    }

    // Memory is only reserved for one copy.
    drop(document);
    Ok(CallResponse { revision, body: export_encoded(encoded, &[format], sheet)? })
}

/// Exports an encoded document, such as an earlier version, in the first acceptable format.
///
/// # Errors
///
/// Fails if the document cannot be loaded right now, or cannot be exported in any of these formats.
pub async fn export(
    service: &Service,
    claims: &Claims,
    document: EncodedDocument,
    acceptable: Vec<Format>,
    sheet: Option<String>,
) -> Result<Body, Problem> {
    let permits =
        (service.acquire_work_permit(claims).await?, service.memory.reserve_copy(document.weight).await?);
    let exported = task::spawn_blocking(move || {
        let _permits = permits;
        export_encoded(&document, &acceptable, sheet.as_deref())
    });
    exported.await.map_err(Problem::corrupt)?
}

/// Reads from a replica.
pub(super) async fn from_replica(
    service: &Service,
    replica: &ReplicaHandle,
    options: &CallOptions,
    read: ReadOp,
) -> Result<CallResponse, Problem> {
    let is_slow = matches!(&read, ReadOp::Content(formats, _) if !matches!(formats[..], [Format::Text | Format::Markdown, ..]));
    let permit = if is_slow { Some(service.exports.acquire(options.budget.clone()).await?) } else { None };
    let context = options.input_context();
    let if_match = options.if_match.clone();
    let captured = replica.inspect(move |content| {
        let revision = content.document().revision().map_err(Problem::corrupt)?;
        Ok::<_, Problem>((check_revision(revision, if_match.as_deref())?, capture(content, context, read)?))
    });
    match captured.await?? {
        (revision, CapturedRead::Done(body)) => Ok(CallResponse { revision, body }),
        (revision, CapturedRead::Workbook(state, read)) => {
            let body = task::spawn_blocking(move || {
                let _permit = permit;
                read_workbook(&state, read)
            });
            Ok(CallResponse { revision, body: body.await.map_err(Problem::corrupt)?? })
        }
    }
}

fn capture(
    content: &mut ReplicaContent,
    context: InputContext,
    read: ReadOp,
) -> Result<CapturedRead, Problem> {
    if let ReadOp::Content(formats, sheet) = &read
        && choose_format(content.document().kind(), formats, sheet.as_deref())? == Format::Yjs
    {
        let state = content.document().encode_since(&StateVector::new()).map_err(Problem::corrupt)?;
        return Ok(CapturedRead::Done(Body::Content(Format::Yjs, state, Losses::default())));
    }
    let state = match (content, &read) {
        (ReplicaContent::Text(text), _) => return read_text(text, read),
        (ReplicaContent::Sheet(session), ReadOp::Conflicts(page)) => {
            let all = session.document().conflicts_up_to(usize::MAX, &context.locale).conflicts;
            let all = all.into_iter().map(ListedConflict::Sheet);
            return Ok(CapturedRead::Done(Body::Json(json!(ConflictList::select(all, page)?))));
        }
        (ReplicaContent::Sheet(session), ReadOp::Tables(_))
            if records::outline_needs_values(session.document().workbook()) =>
        {
            session.state(context)
        }
        // These operations do not need formula values, so they do not start the evaluator.
        (
            ReplicaContent::Sheet(session),
            ReadOp::Tables(_)
            | ReadOp::Charts(..)
            | ReadOp::Anchor(_)
            | ReadOp::Places(_)
            | ReadOp::Quotes(_),
        ) => session.document().workbook().for_reader(context).into(),
        (ReplicaContent::Sheet(session), ReadOp::Content(..)) => session.state(InputContext::default()),
        (ReplicaContent::Sheet(session), _) => session.state(context),
    };
    Ok(CapturedRead::Workbook(Box::new(state), read))
}

pub(crate) fn export_encoded(
    EncodedDocument { kind, update, .. }: &EncodedDocument,
    acceptable: &[Format],
    sheet: Option<&str>,
) -> Result<Body, Problem> {
    match (choose_format(*kind, acceptable, sheet)?, kind) {
        (Format::Yjs, _) => Ok(Body::Content(Format::Yjs, update.to_vec(), Losses::default())),
        (format, DocumentKind::Sheet) => {
            export_workbook(&Workbook::from_state(update).map_err(Problem::corrupt)?.into(), format, sheet)
        }
        (format, DocumentKind::Text) => export_text(
            &Document::load(DocumentKind::Text, READ_ONLY_CLIENT, update).map_err(Problem::corrupt)?,
            format,
        ),
    }
}

fn read_text(text: &TextDocument, read: ReadOp) -> Result<CapturedRead, Problem> {
    let json = match read {
        ReadOp::Anchor(quote) => json!(anchors::for_text(text, &quote)?),
        ReadOp::Conflicts(page) => {
            json!(ConflictList::select(text.conflicts().into_iter().map(ListedConflict::Text), &page)?)
        }
        ReadOp::Places(all) => json!(anchors::resolve_in_text(text, &all)),
        ReadOp::Quotes(all) => json!(anchors::redact_in_text(text, &all)),
        ReadOp::Content(formats, _) => {
            let body = export_text(text.document(), choose_format(DocumentKind::Text, &formats, None)?)?;
            return Ok(CapturedRead::Done(body));
        }
        ReadOp::Data => {
            let contents = text::contents(text.document()).map_err(Problem::corrupt)?;
            contents.map(Contents::into_data).unwrap_or_default().into()
        }
        ReadOp::Root(formats, root) => {
            let missing = || Problem::new(ErrorCode::NoRoot, "this root has no rich text");
            let rich = rich::read(text.document(), Some(&root))?.ok_or_else(missing)?;
            let format =
                formats.into_iter().find(|it| matches!(it, Format::Json | Format::Markdown | Format::Html));
            let format =
                format.ok_or_else(|| Problem::invalid("a root can be read as json, markdown or html"))?;
            return render_text(text.document(), format, Some(rich)).map(CapturedRead::Done);
        }
        ReadOp::Tables(_)
        | ReadOp::Records(..)
        | ReadOp::Values(..)
        | ReadOp::Excerpt(_)
        | ReadOp::Charts(..)
        | ReadOp::Chart(..) => {
            return Err(no_cells_error());
        }
    };
    Ok(CapturedRead::Done(Body::Json(json)))
}

fn export_text(document: &Document, format: Format) -> Result<Body, Problem> {
    let rich = match format {
        _ if document.non_text_block_count() == 0 => None,
        Format::Text | Format::Raw => None,
        Format::Json => rich::read(document, None)?,
        _ => rich::read_all(document)?,
    };
    render_text(document, format, rich)
}

fn render_text(
    document: &Document,
    format: Format,
    rich: Option<rich::RichTextNode>,
) -> Result<Body, Problem> {
    let exported = match (format, rich) {
        (Format::Html, Some(rich)) => rich.to_html(),
        (Format::Json, Some(rich)) => serde_json::to_string(&rich).map_err(Problem::corrupt)?,
        (Format::Json | Format::Raw, _) => root_types(document).map_err(Problem::corrupt)?.to_string(),
        (_, rich) => {
            let source = rich
                .map_or_else(|| text::plain_text(document), |rich| Ok(rich.to_markdown()))
                .map_err(Problem::corrupt)?;
            if matches!(format, Format::Html | Format::Docx | Format::Bundle) {
                return Ok(Body::Unrendered(format, source));
            }
            source
        }
    };
    Ok(Body::Content(format, exported.into_bytes(), Losses::default()))
}

fn root_types(document: &Document) -> Result<Value, EnginePanic> {
    Ok(match text::contents(document)? {
        Some(contents) => json!({ "kind": "text", "text": contents.text(), "types": contents.types() }),
        None => json!({ "kind": "text", "text": text::plain_text(document)? }),
    })
}

fn read_workbook(state: &WorkbookState, read: ReadOp) -> Result<Body, Problem> {
    let workbook = &state.workbook;
    Ok(Body::Json(match read {
        ReadOp::Values(address, rendering) => range_values(state, &address, rendering)?,
        ReadOp::Excerpt(address) => {
            let (sheet, range) = resolve_embedded(workbook, &address).map_err(range_error)?;
            let values = state.values()?;
            let range = range.trimmed_to(values.used_extent(sheet));
            let (rows, is_cut) = excerpts::rows(workbook, sheet, &values, range)?;
            json!(Excerpt { range: qualified(sheet, range), rows, is_cut })
        }
        ReadOp::Conflicts(_) => {
            return Err(Problem::corrupt("conflicts are not available for a workbook snapshot"));
        }
        ReadOp::Tables(page) => json!(records::outline(state, &page)?),
        ReadOp::Records(table, query) => json!(records::list(state, &table, query)?),
        ReadOp::Root(..) => return Err(Problem::invalid("spreadsheets have no rich text")),
        ReadOp::Data => return Err(Problem::invalid("read a spreadsheet's values or records instead")),
        ReadOp::Charts(id, page) => json!(excerpts::charts(workbook, &id, &page)?),
        ReadOp::Chart(id, is_dark) => excerpts::chart(workbook, &*state.values()?, &id, is_dark)?.into(),
        ReadOp::Anchor(address) => json!(anchors::for_cell(workbook, &address)?),
        ReadOp::Places(all) => json!(anchors::resolve_in_workbook(workbook, &all)),
        ReadOp::Quotes(all) => json!(anchors::redact_in_workbook(workbook, &all)),
        ReadOp::Content(formats, sheet) => {
            let sheet = sheet.as_deref();
            return export_workbook(state, choose_format(DocumentKind::Sheet, &formats, sheet)?, sheet);
        }
    }))
}

fn export_workbook(state: &WorkbookState, format: Format, sheet: Option<&str>) -> Result<Body, Problem> {
    let file = rustidocs_files::export(&state.workbook, &*state.values()?, format, sheet)
        .map_err(Problem::invalid)?;
    Ok(Body::Content(format, file.bytes, file.losses))
}

fn range_values(state: &WorkbookState, address: &str, rendering: Rendering) -> Result<Value, Problem> {
    let workbook = &state.workbook;
    let values = state.values()?;
    let (sheet, range) = resolve_range(workbook, address)?;
    let range = range.trimmed_to(values.used_extent(sheet));
    if range.cell_count() > SHEET_CELLS_MAX {
        return Err(Problem::too_large(format!("cannot read more than {SHEET_CELLS_MAX} cells at once")));
    }
    let mut cells = CellReader::new(workbook, &values, rendering);
    let row = |row| (range.first_col..=range.last_col).map(|col| cells.read(sheet, row, col)).collect();
    let rows: Vec<Value> = (range.first_row..=range.last_row).map(row).collect::<Result<_, Problem>>()?;
    Ok(json!(RangeValues { range: qualified(sheet, range), rendering, values: rows }))
}

/// Renders cells as JSON, up to a total size.
pub(super) struct CellReader<'a> {
    workbook: &'a Workbook,
    values: &'a Values,
    rendering: Rendering,
    pub(super) bytes: usize,
}

impl<'a> CellReader<'a> {
    pub(super) fn new(workbook: &'a Workbook, values: &'a Values, rendering: Rendering) -> CellReader<'a> {
        CellReader { workbook, values, rendering, bytes: 0 }
    }

    pub(super) fn read(&mut self, sheet: &Sheet, row: usize, col: usize) -> Result<Value, Problem> {
        let Some(key) = sheet.key_at(row, col) else { return Ok(Value::Null) };
        let value = self.rendering.read(&SheetScope { workbook: self.workbook, sheet }, self.values, key);
        self.bytes += value.as_str().map_or(0, str::len);
        if self.bytes > API_VALUES_BYTES_MAX {
            return Err(Problem::too_large("these cells contain too much text: request fewer of them"));
        }
        Ok(value)
    }
}
