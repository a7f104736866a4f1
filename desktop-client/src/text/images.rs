//! Inserts images and attachments by pasting, drag and drop, or the file chooser. The document only changes
//! after the upload succeeds, so a failure leaves the text and selection untouched.

use std::pin::Pin;

use gtk::prelude::*;
use gtk::{gdk, gio, glib};
use hyper::Method;
use relm4::gtk;
use rustidocs_markdown::{DocumentImage, Embed, InvalidImage, attachment_name, check_file};
use shared::limits::FILE_BYTES_MAX;

use super::editing::EditHandle;
use crate::i18n::{tr, tr_dynamic};
use crate::session::Body;
use crate::session::notice::to_sentence;
use crate::session::url::{document_path, path_segment};

const MEDIA_TYPES: [&str; 4] = ["image/png", "image/jpeg", "image/gif", "image/webp"];

/// A file's data and name. A pasted image has no name.
type FileSource = (Pin<Box<dyn Future<Output = Result<gio::InputStream, glib::Error>>>>, String);

/// Handles images pasted into or dropped on the view.
pub(super) fn bind(editing: &EditHandle) {
    let Some(view) = editing.view.upgrade() else { return };
    let pasting = editing.clone();
    view.connect_paste_clipboard(move |view| {
        if pasting.editable_view().is_some() && paste(&pasting, &view.clipboard()) {
            view.stop_signal_emission_by_name("paste-clipboard");
        }
    });
    let drops = gtk::DropTarget::new(gdk::FileList::static_type(), gdk::DragAction::COPY);
    drops.set_propagation_phase(gtk::PropagationPhase::Capture);
    drops.set_preload(true);
    let dragging = editing.clone();
    drops.connect_value_notify(move |drops| {
        if drops
            .value()
            .is_some_and(|files| dragging.editable_view().is_none() || local_files(&files).is_empty())
        {
            drops.reject();
        }
    });
    let editing = editing.clone();
    drops.connect_drop(move |_, files, x, y| {
        let Some(view) = editing.editable_view() else { return false };
        let (_, y) = view.window_to_buffer_coords(gtk::TextWindowType::Widget, x as i32, y as i32);
        view.buffer().place_cursor(&view.line_at_y(y).0);
        add(&editing, local_files(files));
        true
    });
    view.add_controller(drops);
}

/// Shows a file chooser.
pub(super) fn choose(editing: &EditHandle, only_images: bool) {
    let window = editing.editable_view().and_then(|view| view.root()).and_downcast::<gtk::Window>();
    let (action, accept, cancel) = (gtk::FileChooserAction::Open, tr("_Insert"), tr("_Cancel"));
    let title = if only_images { tr("Image") } else { tr("Attach file") };
    let chooser =
        gtk::FileChooserNative::new(Some(title), window.as_ref(), action, Some(accept), Some(cancel));
    let filter = gtk::FileFilter::new();
    filter.set_name(Some(tr("Images")));
    MEDIA_TYPES.iter().for_each(|media_type| filter.add_mime_type(media_type));
    if only_images {
        chooser.add_filter(&filter);
    }
    chooser.set_select_multiple(true);
    chooser.set_modal(true);
    let editing = editing.clone();
    relm4::spawn_local(async move {
        if chooser.run_future().await == gtk::ResponseType::Accept {
            add(&editing, chooser.files().iter().flatten().map(|file| source(&file)).collect());
        }
    });
}

/// Pastes an image, or returns false if the clipboard has none. Text takes priority, because spreadsheet apps
/// also put copied cells on the clipboard as an image.
fn paste(editing: &EditHandle, clipboard: &gdk::Clipboard) -> bool {
    let (formats, clipboard, editing) = (clipboard.formats(), clipboard.clone(), editing.clone());
    if formats.contain_mime_type("text/uri-list") {
        relm4::spawn_local(async move {
            let files =
                clipboard.read_value_future(gdk::FileList::static_type(), glib::Priority::DEFAULT).await;
            match (files.map(|files| local_files(&files)).unwrap_or_default(), editing.editable_view()) {
                (files, Some(view)) if files.is_empty() => {
                    view.buffer().paste_clipboard(&clipboard, None, true)
                }
                (files, _) => add(&editing, files),
            }
        });
        return true;
    }
    let media_types = formats.union_serialize_mime_types().mime_types();
    let has = |start: &str| media_types.iter().any(|it| it.starts_with(start));
    if has("text/plain") || !has("image/") {
        return false;
    }
    let read = async move { Ok(clipboard.read_future(&MEDIA_TYPES, glib::Priority::DEFAULT).await?.0) };
    add(&editing, vec![(Box::pin(read), String::new())]);
    true
}

fn local_files(files: &glib::Value) -> Vec<FileSource> {
    let files = files.get::<gdk::FileList>().map(|list| list.files()).unwrap_or_default();
    files.iter().filter(|file| file.is_native()).map(source).collect()
}

fn source(file: &gio::File) -> FileSource {
    let name = file.basename().map(|name| name.to_string_lossy().into_owned());
    let file = file.clone();
    let read = async move { Ok(file.read_future(glib::Priority::DEFAULT).await?.upcast()) };
    (Box::pin(read), name.unwrap_or_default())
}

fn add(editing: &EditHandle, sources: Vec<FileSource>) {
    let (editing, Some(place)) = (editing.clone(), editing.insertion_point()) else { return };
    relm4::spawn_local(async move {
        let sending = editing.show_toast(tr("Uploading…")).inspect(|toast| toast.set_timeout(0));
        let (mut added, mut failure) = (Vec::new(), None);
        for source in sources {
            match upload(&editing, source).await {
                Ok(markdown) => added.push(markdown),
                Err(why) => failure = Some(why),
            }
        }
        sending.iter().for_each(|toast| toast.dismiss());
        if !added.is_empty() {
            editing.insert_block(&place, &added.join("\n\n"));
        }
        failure.and_then(|why| editing.show_toast(&why));
    });
}

/// Reads a stream, stopping once it exceeds the size limit for files.
pub(super) async fn read_stream(stream: gio::InputStream) -> Result<Vec<u8>, glib::Error> {
    let mut bytes = Vec::new();
    loop {
        match stream.read_bytes_future(1 << 16, glib::Priority::DEFAULT).await? {
            piece if piece.is_empty() || bytes.len() > FILE_BYTES_MAX => return Ok(bytes),
            piece => bytes.extend_from_slice(&piece),
        }
    }
}

/// Uploads a file and returns its Markdown.
async fn upload(editing: &EditHandle, (stream, ref name): FileSource) -> Result<String, String> {
    let bytes = async { read_stream(stream.await?).await }.await.map_err(|error| error.to_string())?;
    let explain = |bad: InvalidImage| to_sentence(&tr_dynamic(&bad.to_string()));
    let mut path = format!("{}/pictures", document_path(editing.handle.document.as_str()));
    let (stored, text) = if name.is_empty() || DocumentImage::media_type_for_name(name).is_some() {
        (
            DocumentImage::from_bytes(&bytes).map_err(explain)?.name,
            name.rsplit_once('.').unwrap_or_default().0,
        )
    } else {
        check_file(name, &bytes).map_err(explain)?;
        path += &format!("?name={}", path_segment(name));
        (attachment_name(name, &bytes), name.as_str())
    };
    let sent = editing.handle.api().fetch_bytes(Method::POST, &path, Body::File(bytes.into())).await;
    sent.map(|_| Embed::Picture(stored).markdown(text)).map_err(|error| error.to_string())
}
