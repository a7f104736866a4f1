//! Converts pasted HTML to Markdown, and adds HTML when copying.
//!
//! Pasting inserts the plain text immediately so that the user does not have to wait. The converted Markdown
//! then replaces it in a separate undo step.

use std::rc::Rc;

use gtk::gdk::{Key, ModifierType};
use gtk::prelude::*;
use gtk::{gio, glib};
use hyper::Method;
use relm4::gtk;
use rustidocs_files::losses::LossKind;
use rustidocs_files::prose::{TextExport, copy_source, pad_for_paste};
use rustidocs_files::{Losses, process};
use rustidocs_markdown::{SpanKind, file_names, spans};

use super::images::read_stream;
use super::input::BufferBinding;
use super::tools::Tools;
use super::view::DocumentView;
use crate::i18n::{tr, trn};
use crate::session::url::{document_path, path_segment};
use crate::session::{Body, DocumentHandle};
use crate::ui::clipboard::{HTML, copy_text};

/// Maximum selection size that is also copied as HTML, in bytes. The UI blocks during conversion.
const COPY_BYTES_MAX: usize = 256 * 1024;

/// How long to wait for a response from the application that owns the clipboard.
const CLIPBOARD_DEADLINE: std::time::Duration = std::time::Duration::from_secs(10);

pub(super) fn bind(view: &DocumentView, tools: &Rc<Tools>) {
    let editing = tools.editing.clone();
    view.connect_paste_clipboard(move |_| {
        let Some((view, input)) = editing.editable_view().zip(editing.input.upgrade()) else { return };
        let (formats, editing) = (view.clipboard().formats(), editing.clone());
        let has_html = formats.contain_mime_type(HTML);
        let has_text = formats.union_deserialize_types().contains_type(glib::Type::STRING);
        if has_html && has_text && !is_in_code(&view, &input) {
            view.stop_signal_emission_by_name("paste-clipboard");
            relm4::spawn_local(async move { editing.show_toast(&paste(&view, &input).await?) });
        }
    });
    for (signal, is_cut) in [("copy-clipboard", false), ("cut-clipboard", true)] {
        let (weak, tools) = (view.downgrade(), Rc::downgrade(tools));
        view.connect_local(signal, false, move |_| {
            let (view, tools) = weak.upgrade().zip(tools.upgrade())?;
            if tools.is_markdown() && copy(&view, tools.editing.handle.document.as_str()).is_some() {
                view.stop_signal_emission_by_name(signal);
                if is_cut {
                    view.buffer().delete_selection(true, view.is_editable());
                }
            }
            None
        });
    }
    let plain = gtk::CallbackAction::new(|view, _| {
        if let Some(view) = view.downcast_ref::<gtk::TextView>() {
            view.buffer().paste_clipboard(&view.clipboard(), None, view.is_editable());
        }
        glib::Propagation::Stop
    });
    let key = gtk::KeyvalTrigger::new(Key::v, ModifierType::CONTROL_MASK | ModifierType::SHIFT_MASK);
    let keys = gtk::ShortcutController::new();
    keys.add_shortcut(gtk::Shortcut::new(Some(key), Some(plain)));
    view.add_controller(keys);
}

/// Copies the selection to the clipboard. Returns `None` to fall back to GTK's default behavior.
fn copy(view: &DocumentView, id: &str) -> Option<()> {
    let (start, end) = view.buffer().selection_bounds()?;
    let source = Some(view.buffer().text(&start, &end, true)).filter(|it| it.len() <= COPY_BYTES_MAX)?;
    let html = TextExport::new("", source.as_str()).for_clipboard(id).ok()?;
    copy_text(&view.clipboard(), &source, Some(html)).then_some(())
}

fn is_in_code(view: &DocumentView, input: &BufferBinding) -> bool {
    let text = input.text();
    let at = text.scalar_to_byte(view.buffer().cursor_position() as usize);
    let is_inside = |range: &std::ops::Range<usize>| range.start < at && at < range.end;
    let spans = spans(&text.to_string(), at..at, None);
    spans
        .iter()
        .any(|span| matches!(span.kind, SpanKind::Code | SpanKind::CodeBlock) && is_inside(&span.range))
}

/// Pastes the clipboard. Returns a notice if something was left out.
async fn paste(view: &DocumentView, input: &BufferBinding) -> Option<String> {
    let (clipboard, buffer, handle) = (view.clipboard(), view.buffer(), &input.handle);
    let plain =
        glib::future_with_timeout(CLIPBOARD_DEADLINE, clipboard.read_text_future()).await.ok()?.ok()??;
    let caret = buffer.cursor_position();
    let selected =
        buffer.selection_bounds().map_or(caret..caret, |(start, end)| start.offset()..end.offset());
    view.is_editable().then(|| input.replace_ranges([(selected.clone(), plain.as_str())]))?;
    view.scroll_mark_onscreen(&buffer.get_insert());
    // Text typed at either end stays outside these marks.
    let marks = [(selected.start, false), (buffer.cursor_position(), true)]
        .map(|(at, is_left)| buffer.create_mark(None, &buffer.iter_at_offset(at), is_left));
    let place = || marks.each_ref().map(|mark| buffer.iter_at_mark(mark));
    let text = || buffer.text(&place()[0], &place()[1], true);
    let pasted = text();

    let html = async { read_stream(clipboard.read_future(&[HTML], glib::Priority::DEFAULT).await?.0).await };
    let html = glib::future_with_timeout(CLIPBOARD_DEADLINE, html).await.ok().and_then(Result::ok);
    let source = html.as_deref().and_then(copy_source);
    let result = match &source {
        Some(source) => copy_files(handle, source, &pasted).await,
        None => convert_html(handle, html).await,
    };
    let [start, end] = place();
    let markdown = result.as_ref().and_then(|it| it.markdown.as_ref());
    if let Some(markdown) = markdown.filter(|_| !pasted.is_empty() && text() == pasted && view.is_editable())
    {
        let [before, after] =
            [start.offset() - 2, end.offset() + 2].map(|at| buffer.iter_at_offset(at.max(0)));
        let markdown =
            pad_for_paste(markdown, &buffer.text(&before, &start, true), &buffer.text(&end, &after, true));
        input.replace_ranges([(start.offset()..end.offset(), markdown.as_str())]);
        view.scroll_mark_onscreen(&buffer.get_insert());
    }
    marks.iter().for_each(|mark| buffer.delete_mark(mark));
    match result.map(|it| it.not_kept.count(LossKind::Pictures)) {
        Some(0) => None,
        Some(count) => {
            Some(trn!("Couldn’t paste {count} image.", "Couldn’t paste {count} images.", count, count))
        }
        None if source.is_some() => Some(tr("Pasted without images and attachments.").to_owned()),
        None => Some(tr("Pasted without formatting.").to_owned()),
    }
}

/// The Markdown that replaces the pasted text, as in the response to `POST …/pastes`.
#[derive(Default, serde::Deserialize)]
struct PasteResult {
    markdown: Option<String>,
    not_kept: Losses,
}

/// Has the service copy the files that pasted Markdown refers to. `source` is a percent-encoded document id.
async fn copy_files(handle: &DocumentHandle, source: &str, text: &str) -> Option<PasteResult> {
    let id = path_segment(handle.document.as_str());
    if source == id || file_names(text).is_empty() {
        return Some(PasteResult::default());
    }
    let (path, body) = (format!("/documents/{id}/pastes?from={source}"), Body::File(text.to_owned().into()));
    serde_json::from_slice(&handle.api().fetch_bytes(Method::POST, &path, body).await.ok()?).ok()
}

/// Converts HTML in the subprocess used for file imports, and uploads its images.
async fn convert_html(handle: &DocumentHandle, html: Option<Vec<u8>>) -> Option<PasteResult> {
    let mut read = gio::spawn_blocking(move || process::read_clipboard(&html?).ok()).await.ok()??;
    let Some(note) = read.notes.pop() else { return Some(PasteResult::default()) };
    let path = format!("{}/pictures", document_path(handle.document.as_str()));
    let (mut not_kept, mut has_failed) = (read.losses.clone(), false);
    for (_, bytes) in read.files(&note) {
        // After one failure, the remaining images would time out too.
        has_failed = has_failed
            || handle.api().fetch_bytes(Method::POST, &path, Body::File(bytes.clone().into())).await.is_err();
        not_kept.add_if(LossKind::Pictures, has_failed);
    }
    Some(PasteResult { markdown: Some(note.text), not_kept })
}

#[cfg(test)]
mod tests {
    use gtk::gdk;

    use super::*;
    use crate::session::replica::TextReplica;
    use crate::session::testing::handle;
    use crate::ui::testing::{run_on_display, wait_for};

    #[test]
    fn pasted_html_is_converted_to_markdown() {
        run_on_display(|| {
            let buffer = sourceview5::Buffer::new(None);
            let (handle, _sent) = handle(rustidocs_document::DocumentKind::Text, 1);
            let input = BufferBinding::bind(&buffer, TextReplica::new(1).unwrap(), handle, || {});
            let view = crate::text::document_view(&buffer);
            view.set_editable(true);
            let tools = Tools::bind(&view, &input);
            bind(&view, &tools);
            let pastes = |at: i32, wanted: &str| {
                buffer.place_cursor(&buffer.iter_at_offset(at));
                view.emit_paste_clipboard();
                wait_for(wanted, || input.text().to_string() == wanted);
            };
            let forms = gdk::ContentProvider::new_union(&[
                gdk::ContentProvider::for_value(&"Tea".to_value()),
                gdk::ContentProvider::for_bytes(HTML, &glib::Bytes::from_static(b"<h1>Tea</h1>")),
            ]);
            view.clipboard().set_content(Some(&forms)).unwrap();
            buffer.set_text("`ab` é");
            pastes(2, "`aTeab` é");
            pastes(-1, "`aTeab` é\n\n# Tea");
            buffer.select_range(&buffer.start_iter(), &buffer.iter_at_offset(8));
            view.emit_cut_clipboard();
            assert!(view.clipboard().formats().contain_mime_type(HTML));
            pastes(-1, "é\n\n# Tea`aTeab` ");
        });
    }
}
