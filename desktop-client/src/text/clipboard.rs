//! Converts pasted HTML to Markdown, and adds HTML when copying.
//!
//! Pasting inserts the plain text immediately so that the user does not have to wait. The converted Markdown
//! then replaces it in a separate undo step.

use std::rc::Rc;

use gtk::gdk::{self, Key, ModifierType};
use gtk::prelude::*;
use gtk::{gio, glib};
use hyper::Method;
use relm4::gtk;
use rustidocs_files::losses::LossKind;
use rustidocs_files::process;
use rustidocs_files::prose::{Notes, TextExport, pad_for_paste};
use rustidocs_markdown::{SpanKind, spans};
use shared::limits::FILE_BYTES_MAX;

use super::input::BufferBinding;
use super::tools::Tools;
use super::view::DocumentView;
use crate::i18n::{tr, trn};
use crate::page::PageOutput;
use crate::session::Body;
use crate::session::url::path_segment;

const HTML: &str = "text/html";

/// Maximum selection size that is also copied as HTML, in bytes. The UI blocks during conversion.
const COPY_BYTES_MAX: usize = 256 * 1024;

/// How long to wait for a response from the application that owns the clipboard.
const CLIPBOARD_DEADLINE: std::time::Duration = std::time::Duration::from_secs(10);

pub(super) fn bind(
    view: &DocumentView,
    input: &Rc<BufferBinding>,
    tools: &Rc<Tools>,
    output: &relm4::Sender<PageOutput>,
) {
    let output = output.clone();
    view.connect_paste_clipboard(glib::clone!(
        #[weak]
        input,
        #[weak]
        tools,
        move |view| {
            let formats = view.clipboard().formats();
            let has_html = formats.contain_mime_type(HTML);
            let has_words = formats.union_deserialize_types().contains_type(glib::Type::STRING);
            if has_html && has_words && view.is_editable() && tools.is_markdown() && !is_in_code(view, &input)
            {
                view.stop_signal_emission_by_name("paste-clipboard");
                let (view, output) = (view.clone(), output.clone());
                relm4::spawn_local(async move { paste(&view, &input, &output).await });
            }
        }
    ));
    for (signal, is_cut) in [("copy-clipboard", false), ("cut-clipboard", true)] {
        let (weak, tools) = (view.downgrade(), Rc::downgrade(tools));
        view.connect_local(signal, false, move |_| {
            let view = weak.upgrade()?;
            if tools.upgrade()?.is_markdown() && copy(&view).is_some() {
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
fn copy(view: &DocumentView) -> Option<()> {
    let (start, end) = view.buffer().selection_bounds()?;
    let source = Some(view.buffer().text(&start, &end, true)).filter(|it| it.len() <= COPY_BYTES_MAX)?;
    let html = TextExport::new("", source.as_str()).for_clipboard().ok()?;
    let forms = gdk::ContentProvider::new_union(&[
        gdk::ContentProvider::for_value(&source.to_value()),
        gdk::ContentProvider::for_bytes(HTML, &glib::Bytes::from_owned(html)),
    ]);
    view.clipboard().set_content(Some(&forms)).ok()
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

async fn paste(view: &DocumentView, input: &BufferBinding, output: &relm4::Sender<PageOutput>) -> Option<()> {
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
    let words = || buffer.text(&place()[0], &place()[1], true);
    let pasted = words();

    let read = convert_html(&clipboard).await;
    let mut lost = read.as_ref().map_or(0, |read| read.losses.count(LossKind::Pictures));
    let note = read.as_ref().and_then(|read| read.notes.first());
    let path = format!("/documents/{}/pictures", path_segment(handle.document.as_str()));
    let pictures = read.iter().filter(|_| note.is_some()).flat_map(|read| read.pictures.values());
    let mut has_failed = false;
    for (_, bytes) in pictures {
        // After one failure, the remaining images would time out too.
        has_failed = has_failed
            || handle.api().fetch_bytes(Method::POST, &path, Body::File(bytes.clone().into())).await.is_err();
        lost += usize::from(has_failed);
    }
    let [start, end] = place();
    if let Some(note) = note.filter(|_| !pasted.is_empty() && words() == pasted && view.is_editable()) {
        let [before, after] =
            [start.offset() - 2, end.offset() + 2].map(|at| buffer.iter_at_offset(at.max(0)));
        let markdown =
            pad_for_paste(&note.text, &buffer.text(&before, &start, true), &buffer.text(&end, &after, true));
        input.replace_ranges([(start.offset()..end.offset(), markdown.as_str())]);
        view.scroll_mark_onscreen(&buffer.get_insert());
        if lost > 0 {
            let words =
                trn!("Couldn’t paste {count} image.", "Couldn’t paste {count} images.", lost, count = lost);
            let _ = output.send(PageOutput::Notice(words));
        }
    } else if read.is_none() {
        let _ = output.send(PageOutput::Notice(tr("Pasted without formatting.").to_owned()));
    }
    marks.iter().for_each(|mark| buffer.delete_mark(mark));
    Some(())
}

/// Reads HTML from the clipboard and converts it in the subprocess used for file imports.
async fn convert_html(clipboard: &gdk::Clipboard) -> Option<Notes> {
    let html = async {
        let (stream, _) = clipboard.read_future(&[HTML], glib::Priority::DEFAULT).await.ok()?;
        let mut html = Vec::new();
        while html.len() <= FILE_BYTES_MAX {
            let part = stream.read_bytes_future(1 << 16, glib::Priority::DEFAULT).await.ok()?;
            if part.is_empty() {
                break;
            }
            html.extend_from_slice(&part);
        }
        Some(html)
    };
    let html = glib::future_with_timeout(CLIPBOARD_DEADLINE, html).await.ok()??;
    gio::spawn_blocking(move || process::read_clipboard(&html)).await.ok()?.ok()
}

#[cfg(test)]
mod tests {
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
            let (tools, (output, _notices)) = (Tools::bind(&view, &input), relm4::channel());
            bind(&view, &input, &tools, &output);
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
