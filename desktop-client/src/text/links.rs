//! Links to documents and attachments: opens them, completes them after `[[`, and lists backlinks.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use gtk::prelude::*;
use gtk::{gdk, gio, glib};
use hyper::Method;
use relm4::gtk;
use rustidocs_document::catalog::listed::LinkedDocument;
use rustidocs_markdown::{Embed, file_name, local_path};

use super::editing::EditHandle;
use super::outline;
use crate::i18n::tr;
use crate::session::url::{document_path, path_segment};
use crate::session::{Body, DirectoryError, DocumentHandle};
use crate::ui::dialogs::choose_file;
use crate::ui::{suggestions, weak};

/// The pause in typing after which suggestions are requested.
const SUGGEST_WAIT: Duration = Duration::from_millis(100);

/// Maximum number of characters between `[[` and the caret.
const TYPED_CHARS_MAX: i32 = 64;

/// Returns the document that a relative link refers to. For an attachment, offers to save it instead.
pub(crate) async fn open(
    window: &gtk::Window,
    handle: &DocumentHandle,
    url: &str,
) -> Result<Option<LinkedDocument>, DirectoryError> {
    let name = local_path(url).unwrap_or_default();
    if let Some(path) = file_name(url).map(|name| Embed::Picture(name).path(handle.document.as_str()))
        && let Ok(bytes) = handle.api().fetch_bytes(Method::GET, &path, Body::Empty).await
    {
        let (action, name) = (gtk::FileChooserAction::Save, name.rsplit('/').next());
        let Some(path) = choose_file(window, action, tr("Download"), tr("_Save"), name).await else {
            return Ok(None);
        };
        let saved =
            gio::File::for_path(path).replace_contents_future(bytes, None, false, gio::FileCreateFlags::NONE);
        return saved.await.map(|_| None).map_err(|(_, error)| DirectoryError::Rejected(error.to_string()));
    }
    let missing = tr!("“{name}” doesn’t exist, or you don’t have access to it.", name);
    let found = fetch(handle, &format!("link={}", path_segment(url))).await?.pop();
    found.map(Some).ok_or(DirectoryError::Rejected(missing))
}

/// Builds the list of documents that link to this one.
pub(super) fn backlinks(handle: DocumentHandle) -> gtk::Popover {
    let status = gtk::Label::new(Some(tr("Loading…")));
    let (popover, list) = outline::list_popover(&status);
    relm4::spawn_local(async move {
        let Ok(found) = fetch(&handle, "").await.inspect_err(|it| status.set_text(&it.to_string())) else {
            return;
        };
        status.set_text(tr("No documents link to this one."));
        found.iter().for_each(|it| list.append(&suggestions::row_label(label(it))));
        list.connect_row_activated(move |list, row| {
            let url = found[row.index() as usize].meta.id.web_app_path();
            let _ = list.activate_action("win.open-link", Some(&url.to_variant()));
        });
    });
    popover
}

/// Suggests documents while the user types after `[[`. `page` must contain the view.
pub(super) fn bind_completion(editing: &EditHandle, page: &gtk::Box) {
    let Some(view) = editing.view.upgrade() else { return };
    let (list, found) = (suggestions::list(&view, tr("Documents")), Rc::new(RefCell::new(Vec::new())));
    let popover =
        gtk::Popover::builder().child(&list).autohide(false).has_arrow(false).can_focus(false).build();
    popover.add_css_class("completion");
    popover.set_halign(gtk::Align::Start);
    page.append(&popover);
    list.bind_property("visible", &popover, "visible").build();
    view.connect_has_focus_notify(weak::signal(&list, |list| list.set_visible(false)));
    let (editor, choices) = (editing.clone(), Rc::clone(&found));
    list.connect_row_activated(move |_, row| {
        let choice = choices.borrow().get(row.index() as usize).cloned();
        choice.and_then(|it| complete(&editor, &it));
    });
    let (editing, last_typed) = (editing.clone(), RefCell::new(None));
    view.buffer().connect_cursor_position_notify(weak::signal(&popover, move |popover| {
        let typed = typed_title(&editing);
        if last_typed.replace(typed.clone()) == typed {
            return;
        }
        list.set_visible(false);
        let (editing, list, popover, found) = (editing.clone(), list.clone(), popover.clone(), found.clone());
        relm4::spawn_local(async move {
            let current = || typed_title(&editing).filter(|now| Some(now) == typed.as_ref());
            glib::timeout_future(SUGGEST_WAIT).await;
            let documents =
                fetch(&editing.handle, &format!("suggest={}", path_segment(&current()?))).await.ok()?;
            let view = current().and(editing.editable_view()).filter(WidgetExt::is_focus)?;
            let caret = view.cursor_locations(None).0;
            let (x, y) = view.buffer_to_window_coords(gtk::TextWindowType::Widget, caret.x(), caret.y());
            let (x, y) = view.translate_coordinates(&popover.parent()?, x.into(), y.into())?;
            popover.set_pointing_to(Some(&gdk::Rectangle::new(x as i32, y as i32, 1, caret.height())));
            suggestions::show(&list, documents.iter().map(label));
            Some(found.replace(documents))
        });
    }));
}

/// Returns the text between an unclosed `[[` and the caret.
fn typed_title(editing: &EditHandle) -> Option<String> {
    let buffer = editing.editable_view()?.buffer();
    let place = |offset: i32| buffer.iter_at_offset((buffer.cursor_position() + offset).max(0));
    let (before, after) = (place(-TYPED_CHARS_MAX).text(&place(0)), place(0).text(&place(TYPED_CHARS_MAX)));
    let typed = before.rsplit_once("[[")?.1;
    let is_closed = after.split(['[', '\n']).next()?.contains("]]");
    (!is_closed && !typed.contains([']', '|', '\n'])).then(|| typed.to_owned())
}

fn complete(editing: &EditHandle, target: &LinkedDocument) -> Option<()> {
    let end = editing.editable_view()?.buffer().cursor_position();
    let start = end - typed_title(editing)?.chars().count() as i32 - 2;
    editing.input.upgrade().map(|input| input.replace_ranges([(start..end, &target.markdown[..])]))
}

async fn fetch(handle: &DocumentHandle, query: &str) -> Result<Vec<LinkedDocument>, DirectoryError> {
    handle.api().list(&format!("{}/references?{query}", document_path(handle.document.as_str()))).await
}

fn label(LinkedDocument { meta, .. }: &LinkedDocument) -> String {
    if meta.folder.is_empty() { meta.title.clone() } else { format!("{} · {}", meta.title, meta.folder) }
}
