//! Imports files as text documents, and saves or prints the open text document.
//!
//! Imports run on the document service, which stores the images. Exports run in the desktop app, so they
//! include the latest edits and work offline.

use std::path::{Path, PathBuf};

use adw::prelude::*;
use bytes::Bytes;
use gtk::gdk_pixbuf::Pixbuf;
use gtk::{gio, glib};
use hyper::Method;
use relm4::{adw, gtk};
use rustidocs_document::DocumentKind;
use rustidocs_files::Format;
use rustidocs_files::losses::LossPlaces;
use rustidocs_files::prose::{self, EmbedContent, TextExport};
use rustidocs_files::{FileError, Losses};
use rustidocs_markdown::Embed;
use rustidocs_runtime::fs;
use serde::Deserialize;
use serde_json::Value;
use shared::limits::FILE_BYTES_MAX;

use super::AppMsg;
use super::files::{
    confirm_data_loss, confirm_data_loss_near, describe_losses, error_message, in_background, show_message,
    spawn_task,
};
use crate::convert::locale_name;
use crate::i18n::{tr, trn};
use crate::session::url::path_segment;
use crate::session::{Api, Body, DirectoryError, DocumentHandle};
use crate::text::print;
use crate::ui::dialogs::{choose_file, message_dialog, with_progress};
use crate::ui::printing;

/// Maximum number of entries to visit in a folder of notes. This guards against symlink cycles.
const ENTRIES_MAX: usize = 10_000;

/// The length of an exported chart's longer side, in pixels.
const CHART_PIXELS: i32 = 1_200;

/// The response to `POST /imports`.
#[derive(Deserialize)]
struct ImportResponse {
    /// The ID of the new document, or `None` if no document was created.
    id: Option<String>,
    kind: Option<DocumentKind>,
    not_kept: Losses,
    #[serde(default)]
    not_kept_near: LossPlaces,
    #[serde(default)]
    others: Vec<Value>,
}

/// Creates text documents from a file or folder, then opens the first document.
pub(super) async fn open(
    window: &adw::ApplicationWindow,
    api: &Api,
    path: PathBuf,
    app: &relm4::Sender<AppMsg>,
) -> Result<(), String> {
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let address = format!("/imports?name={}{}", path_segment(&name), if path.is_dir() { ".zip" } else { "" });
    let file = Bytes::from(in_background(move || read_or_zip(&path)).await??);
    let send = async |address: &str| {
        let request = api.fetch_bytes(Method::POST, address, Body::File(file.clone()));
        let answer = with_progress(window, &tr!("Importing “{name}”…", name), request).await;
        let answer = answer.map_err(|it| it.to_string())?;
        serde_json::from_slice::<ImportResponse>(&answer)
            .map_err(|_| tr("The server sent an invalid response.").to_owned())
    };
    let mut made = send(&format!("{address}&lossless=1")).await?;
    let labels = [&tr!("Open “{name}”?", name), tr("_Open")];
    if made.id.is_none() && confirm_data_loss_near(window, labels, &made.not_kept, &made.not_kept_near).await
    {
        made = send(&address).await?;
    }
    if let Some(id) = made.id.and_then(|id| id.parse().ok()) {
        app.emit(AppMsg::Open(id, made.kind.unwrap_or(DocumentKind::Text)));
    }
    if !made.others.is_empty() {
        let count = made.others.len() + 1;
        let mut report = trn!("Imported {count} document.", "Imported {count} documents.", count, count);
        if !made.not_kept.is_empty() {
            let losses = describe_losses(&made.not_kept, &made.not_kept_near);
            report = format!("{report}\n\n{}\n• {losses}", tr("The following wasn’t preserved:"));
        }
        show_message(window, &tr!("Imported “{name}”", name), &report);
    }
    Ok(())
}

/// Prompts for a format and file name, and saves a text document.
pub(super) fn save(window: &adw::ApplicationWindow, handle: DocumentHandle, title: String, text: TextExport) {
    spawn_task(window, tr("Couldn’t save the file"), async move |window| {
        write(window, &handle, &title, text).await
    });
}

/// Opens the print dialog for a text document.
pub(super) fn print(
    window: &adw::ApplicationWindow,
    handle: DocumentHandle,
    title: String,
    text: TextExport,
) {
    spawn_task(window, tr("Couldn’t print the document"), async move |window| {
        let (text, flow, losses) = prepare_for_print(&handle, text).await?;
        if confirm_data_loss(window, &tr!("Print “{title}”?", title), &losses, tr("_Print")).await {
            printing::run(window.upcast_ref(), print::operation(&title, text, flow), None).await?;
        }
        Ok(())
    });
}

async fn write(
    window: &adw::ApplicationWindow,
    handle: &DocumentHandle,
    title: &str,
    text: TextExport,
) -> Result<(), String> {
    let heading = tr!("Export “{title}”?", title);
    let place = async |name: &str, losses: &Losses| {
        if !confirm_data_loss(window, &heading, losses, tr("_Save")).await {
            return None;
        }
        choose_file(window, gtk::FileChooserAction::Save, tr("Export"), tr("_Save"), Some(name)).await
    };
    let answer = prompt_format(window, title).await;
    if answer == "pdf" {
        let (text, flow, losses) = prepare_for_print(handle, text).await?;
        let Some(path) = place(&text.file_name("pdf"), &losses).await else { return Ok(()) };
        return printing::run(window.upcast_ref(), print::operation(title, text, flow), Some(path)).await;
    }
    let Some(format) = Format::from_name(&answer) else { return Ok(()) };
    let text = fetch_embeds(handle, text, format, async |_| true).await?;
    let file = in_background(move || text.export(format)).await?.map_err(error_message)?;
    let Some(path) = place(&file.name, &file.losses).await else { return Ok(()) };
    if file.name.ends_with(".zip")
        && path.extension().is_none_or(|ending| !ending.eq_ignore_ascii_case("zip"))
    {
        return Err(tr("Markdown with images is exported as a ZIP archive. The file name must end in .zip.")
            .to_owned());
    }
    in_background(move || fs::write(&path, file.bytes)).await?.map_err(|error| error.to_string())
}

/// Returns the id of the chosen format, or `cancel`.
async fn prompt_format(window: &adw::ApplicationWindow, title: &str) -> String {
    let body = tr("Your changes are saved to the server automatically. Exporting creates a separate copy.");
    let dialog = message_dialog(window, tr("Export"), body);
    let source = if rustidocs_markdown::is_markdown(title) { "_Markdown" } else { tr("Plain _text") };
    let formats = [("pdf", "_PDF"), ("docx", "_Word (docx)"), ("html", "_HTML"), ("bundle", source)];
    dialog.add_responses(&formats);
    dialog.set_default_response(Some("bundle"));
    let (to_us, answers) = relm4::channel();
    dialog.connect_response(None, move |_, answer| drop(to_us.send(answer.to_owned())));
    dialog.present();
    answers.recv().await.unwrap_or_default()
}

async fn prepare_for_print(
    handle: &DocumentHandle,
    text: TextExport,
) -> Result<(TextExport, prose::flow::Flow, Losses), String> {
    let text = fetch_embeds(handle, text, Format::Docx, print::can_draw).await?;
    let flow = move || text.flow().map(|(flow, losses)| (text, flow, losses));
    in_background(flow).await?.map_err(error_message)
}

/// Fetches a document's embedded images, ranges and charts. Items that cannot be fetched from the service are
/// reported as missing from the export.
async fn fetch_embeds(
    handle: &DocumentHandle,
    text: TextExport,
    format: Format,
    is_usable: impl AsyncFn(Bytes) -> bool,
) -> Result<TextExport, String> {
    let api = handle.api();
    let (embeds, mut text) = in_background(move || (text.needed_for(format), text)).await?;
    let locale = path_segment(&locale_name(|name| std::env::var(name).ok()));
    for embed in embeds {
        let path = embed.path(handle.document.as_str());
        let shown = format!("{path}?locale={locale}");
        let content = match embed {
            Embed::Picture(_) => match api.fetch_bytes(Method::GET, &path, Body::Empty).await {
                Ok(bytes) if !is_usable(bytes.clone()).await => continue,
                answer => answer.map(|bytes| EmbedContent::Picture(bytes.into())),
            },
            Embed::Range { .. } => api.get(&shown).await.map(EmbedContent::Cells),
            Embed::Chart { .. } => match api.fetch_bytes(Method::GET, &shown, Body::Empty).await {
                Ok(svg) => Ok(EmbedContent::Picture(
                    in_background(move || render_png(&svg)).await?.unwrap_or_default(),
                )),
                Err(error) => Err(error),
            },
        };
        match content {
            Ok(content) => text.add(&embed, content).map_err(error_message)?,
            // The remaining requests would time out too.
            Err(DirectoryError::Unreachable) => break,
            Err(_) => {}
        }
    }
    Ok(text)
}

/// Renders a chart as an image that any application can display.
fn render_png(svg: &[u8]) -> Option<Vec<u8>> {
    let stream = gio::MemoryInputStream::from_bytes(&glib::Bytes::from(svg));
    let pixels =
        Pixbuf::from_stream_at_scale(&stream, CHART_PIXELS, CHART_PIXELS, true, gio::Cancellable::NONE);
    pixels.ok()?.save_to_bufferv("png", &[]).ok()
}

/// Reads a file, or packs a folder into a zip archive, skipping hidden files.
fn read_or_zip(path: &Path) -> Result<Vec<u8>, String> {
    let too_large = |what: String| error_message(FileError::TooLarge(what));
    let failed = |error: std::io::Error| error.to_string();
    let (mut ahead, mut files, mut bytes, mut entries) = (vec![path.to_owned()], Vec::new(), 0, 0);
    while let Some(next) = ahead.pop() {
        if next.is_dir() {
            for entry in fs::read_dir(&next).map_err(failed)? {
                let entry = entry.map_err(failed)?;
                ahead.extend((!entry.file_name().to_string_lossy().starts_with('.')).then(|| entry.path()));
                entries += 1;
                if entries > ENTRIES_MAX {
                    return Err(too_large(format!("the folder has more than {ENTRIES_MAX} files")));
                }
            }
        } else if next == path || next.is_file() {
            bytes += fs::metadata(&next).map_err(failed)?.len();
            if bytes > FILE_BYTES_MAX as u64 {
                return Err(too_large(format!("the limit is {} MB", FILE_BYTES_MAX >> 20)));
            }
            let content = fs::read(&next).map_err(failed)?;
            if next == path {
                return Ok(content);
            }
            let inside = next.strip_prefix(path.parent().unwrap_or(path)).unwrap_or(&next);
            files.push((inside.to_string_lossy().into_owned(), content));
        }
    }
    prose::zip(files.iter().map(|(path, bytes)| (path.clone(), &bytes[..]))).map_err(error_message)
}
