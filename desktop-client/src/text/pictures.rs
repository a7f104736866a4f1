//! Adds pictures to a text: by paste, by drop, or from a chosen file. The text changes only when the service
//! has the picture, so a failure leaves text and selection as they were.

use std::pin::Pin;

use gtk::prelude::*;
use gtk::{gdk, gio, glib};
use hyper::Method;
use relm4::gtk;
use rustidocs_markdown::{BadPicture, Embed, PICTURE_BYTES_MAX, Picture};

use super::editing::Editing;
use crate::i18n::{tr, translated};
use crate::session::Body;
use crate::session::notice::sentence;
use crate::session::url::path_segment;

const MEDIA_TYPES: [&str; 4] = ["image/png", "image/jpeg", "image/gif", "image/webp"];

/// The bytes of a picture, and the words that describe it.
type Source = (Pin<Box<dyn Future<Output = Result<gio::InputStream, glib::Error>>>>, String);

/// Takes the pictures that are pasted into the view, or dropped on it.
pub(super) fn bind(editing: &Editing) {
    let Some(view) = editing.view.upgrade() else { return };
    let pasting = editing.clone();
    view.connect_paste_clipboard(move |view| {
        if pasting.open_view().is_some() && paste(&pasting, &view.clipboard()) {
            view.stop_signal_emission_by_name("paste-clipboard");
        }
    });
    let drops = gtk::DropTarget::new(gdk::FileList::static_type(), gdk::DragAction::COPY);
    drops.set_propagation_phase(gtk::PropagationPhase::Capture);
    drops.set_preload(true);
    let dragging = editing.clone();
    drops.connect_value_notify(move |drops| {
        if drops.value().is_some_and(|files| dragging.open_view().is_none() || among(&files).is_empty()) {
            drops.reject();
        }
    });
    let editing = editing.clone();
    drops.connect_drop(move |_, files, x, y| {
        let Some(view) = editing.open_view() else { return false };
        let (_, y) = view.window_to_buffer_coords(gtk::TextWindowType::Widget, x as i32, y as i32);
        view.buffer().place_cursor(&view.line_at_y(y).0);
        add(&editing, among(files));
        true
    });
    view.add_controller(drops);
}

/// Lets the person choose files.
pub(super) fn choose(editing: &Editing) {
    let window = editing.open_view().and_then(|view| view.root()).and_downcast::<gtk::Window>();
    let (action, accept, cancel) = (gtk::FileChooserAction::Open, tr("_Insert"), tr("_Cancel"));
    let chooser =
        gtk::FileChooserNative::new(Some(tr("Picture")), window.as_ref(), action, Some(accept), Some(cancel));
    let filter = gtk::FileFilter::new();
    filter.set_name(Some(tr("Pictures")));
    MEDIA_TYPES.iter().for_each(|media_type| filter.add_mime_type(media_type));
    chooser.add_filter(&filter);
    chooser.set_select_multiple(true);
    chooser.set_modal(true);
    let editing = editing.clone();
    relm4::spawn_local(async move {
        if chooser.run_future().await == gtk::ResponseType::Accept {
            add(&editing, chooser.files().iter().flatten().map(|file| source(&file)).collect());
        }
    });
}

/// Returns false if the clipboard has nothing for a picture. A spreadsheet program offers cells as a picture
/// too, so words come first.
fn paste(editing: &Editing, clipboard: &gdk::Clipboard) -> bool {
    let (formats, clipboard, editing) = (clipboard.formats(), clipboard.clone(), editing.clone());
    if formats.contain_mime_type("text/uri-list") {
        relm4::spawn_local(async move {
            let files =
                clipboard.read_value_future(gdk::FileList::static_type(), glib::Priority::DEFAULT).await;
            match (files.map(|files| among(&files)).unwrap_or_default(), editing.open_view()) {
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

/// Returns the files of a list whose names are those of pictures. The service says which kinds it takes.
fn among(files: &glib::Value) -> Vec<Source> {
    let is_picture =
        |file: &&gio::File| gio::content_type_guess(file.basename(), None).0.starts_with("image/");
    let files = files.get::<gdk::FileList>().map(|list| list.files()).unwrap_or_default();
    files.iter().filter(is_picture).map(source).collect()
}

fn source(file: &gio::File) -> Source {
    let name = file.basename().and_then(|name| Some(name.file_stem()?.to_string_lossy().into_owned()));
    let file = file.clone();
    let read = async move { Ok(file.read_future(glib::Priority::DEFAULT).await?.upcast()) };
    (Box::pin(read), name.unwrap_or_default())
}

fn add(editing: &Editing, sources: Vec<Source>) {
    let (editing, Some(place)) = (editing.clone(), editing.place()) else { return };
    relm4::spawn_local(async move {
        let sending = editing.tell(tr("Sending the picture…")).inspect(|toast| toast.set_timeout(0));
        let (mut added, mut failure) = (Vec::new(), None);
        for (stream, words) in sources {
            match send(&editing, stream.await).await {
                Ok(picture) => added.push(picture.markdown(&words)),
                Err(why) => failure = Some(why),
            }
        }
        sending.iter().for_each(|toast| toast.dismiss());
        if !added.is_empty() {
            editing.insert_block(&place, &added.join("\n\n"));
        }
        failure.and_then(|why| editing.tell(&why));
    });
}

async fn send(editing: &Editing, stream: Result<gio::InputStream, glib::Error>) -> Result<Embed, String> {
    let (stream, mut bytes) = (stream.map_err(|error| error.to_string())?, Vec::new());
    while bytes.len() <= PICTURE_BYTES_MAX {
        match stream.read_bytes_future(1 << 16, glib::Priority::DEFAULT).await {
            Ok(piece) if piece.is_empty() => break,
            Ok(piece) => bytes.extend_from_slice(&piece),
            Err(error) => return Err(error.to_string()),
        }
    }
    let picture = Picture::of(&bytes).map_err(|bad: BadPicture| sentence(&translated(&bad.to_string())))?;
    let path = format!("/documents/{}/pictures", path_segment(editing.handle.document.as_str()));
    let sent = editing.handle.api().bytes(Method::POST, &path, Body::File(bytes.into())).await;
    sent.map(|_| Embed::Picture(picture.name)).map_err(|error| error.to_string())
}
