//! Copies text to the system clipboard.

use gtk::prelude::*;
use gtk::{gdk, glib};
use relm4::gtk;

/// The MIME type of formatted text and tables.
pub(crate) const HTML: &str = "text/html";

/// The MIME types under which other apps ask for plain text.
const PLAIN_TEXT: [&str; 2] = ["text/plain;charset=utf-8", "text/plain"];

/// Puts text on the clipboard, optionally with its HTML version. Returns false if that fails.
///
/// Use this instead of `Clipboard::set_text`, which leaves the encoding to GTK's string serializer. That
/// serializer can deadlock the app on X11.
pub(crate) fn copy_text(clipboard: &gdk::Clipboard, text: &str, html: Option<String>) -> bool {
    let encoded = glib::Bytes::from(text.as_bytes());
    let mut formats = Vec::from(PLAIN_TEXT.map(|name| gdk::ContentProvider::for_bytes(name, &encoded)));
    formats.push(gdk::ContentProvider::for_value(&text.to_value()));
    formats.extend(html.map(|html| gdk::ContentProvider::for_bytes(HTML, &glib::Bytes::from_owned(html))));
    clipboard.set_content(Some(&gdk::ContentProvider::new_union(&formats))).is_ok()
}

#[cfg(test)]
mod tests {
    use gtk::gio;

    use super::*;
    use crate::ui::testing::run_on_display;

    #[test]
    fn copied_text_needs_no_serializer() {
        run_on_display(|| {
            let clipboard = gdk::Display::default().unwrap().clipboard();
            assert!(copy_text(&clipboard, "Thé", Some("<b>Tea</b>".to_owned())));
            let read = |name| {
                let stream = gio::MemoryOutputStream::new_resizable();
                let content = clipboard.content().unwrap();
                let write = content.write_mime_type_future(name, &stream, glib::Priority::DEFAULT);
                glib::MainContext::default().block_on(write).unwrap();
                stream.close(gio::Cancellable::NONE).unwrap();
                String::from_utf8(stream.steal_as_bytes().to_vec()).unwrap()
            };
            assert_eq!(read("text/plain;charset=utf-8"), "Thé");
            assert_eq!(read("text/plain"), "Thé");
            assert_eq!(read("text/html"), "<b>Tea</b>");
        });
    }
}
