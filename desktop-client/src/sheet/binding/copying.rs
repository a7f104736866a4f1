//! Copying, cutting and pasting cells.

use std::rc::Rc;
use std::time::Duration;

use gtk::prelude::*;
use gtk::{gdk, glib};
use relm4::gtk;
use rustidocs_calc::view::clipboard::Copied;
use rustidocs_sheet::{Area, SheetId};

use super::away::Places;
use super::{Binding, BindingEvent};
use crate::sheet::selection::{Position, Selection};

/// MIME type of tables in the clipboard.
const HTML: &str = "text/html";
/// Longest HTML that is read, bytes.
const HTML_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Longest time for which edits wait for a part of the clipboard.
const ANSWER_WAIT: Duration = Duration::from_secs(5);

/// Told to a person whose clipboard is not read in time.
const NO_ANSWER: &str = "The other program did not send what it copied, so nothing was pasted.";

impl Binding {
    /// Copies the selected cells. With `cut` they stay until they are pasted, and then leave their place.
    pub(super) fn copy(self: &Rc<Self>, cut: bool) {
        let (area, id) = (self.area(), self.shown.borrow().clone());
        let cut = cut && self.editable.get();
        self.when_back(self.places(&id), move |binding| {
            let values = binding.values.borrow().clone();
            binding.work(
                move |document| Copied::take(document, &values, &id, area, cut),
                |binding, copied| match copied {
                    Ok((copied, html)) => binding.put_on_clipboard(copied, html),
                    Err(error) => binding.refuse(&error),
                },
            );
        });
    }

    /// Puts copied cells on the clipboard.
    fn put_on_clipboard(&self, copied: Copied, html: String) {
        let html = gdk::ContentProvider::for_bytes(HTML, &glib::Bytes::from_owned(html.into_bytes()));
        let both = gdk::ContentProvider::new_union(&[
            html,
            gdk::ContentProvider::for_value(&copied.text().to_value()),
        ]);
        if self.parts.grid.clipboard().set_content(Some(&both)).is_ok() {
            self.copied.replace(Some(copied));
            self.show_cut();
        }
    }

    /// Frames the cells that leave their place when they are pasted.
    pub(super) fn show_cut(&self) {
        let copied = self.copied.borrow();
        let area = self.with_sheet(|_, sheet| copied.as_ref()?.cut_from(sheet)).flatten();
        let cut = area.map(|area| Selection {
            active: Position { row: area.first_row, col: area.first_col },
            extent: Position { row: area.last_row, col: area.last_col },
        });
        if self.parts.grid.read(|model| model.cut != cut) {
            self.parts.grid.update(|model| model.cut = cut);
        }
    }

    /// Pastes the desktop's clipboard: the cells if they were copied here, else a table, else a text.
    pub(super) fn paste(self: &Rc<Self>) {
        if !self.editable.get() {
            return;
        }
        let (area, sheet) = (self.area(), self.shown.borrow().clone());
        let places = self.places(&sheet);
        // What the person has just copied may not be on the clipboard yet.
        self.when_back(places.clone(), move |binding| binding.paste_from_desktop(sheet, area, places));
    }

    fn paste_from_desktop(self: &Rc<Self>, sheet: SheetId, area: Area, places: Places) {
        let (binding, clipboard) = (Rc::downgrade(self), self.parts.grid.clipboard());
        let read = async move {
            let text = glib::future_with_timeout(ANSWER_WAIT, clipboard.read_text_future()).await.ok()?;
            let text: String = text.ok().flatten().unwrap_or_default().into();
            if binding.upgrade().is_some_and(|binding| binding.is_own(&text)) {
                // The copied cells may be empty.
                return Some(Some((text, None)));
            }
            let html = glib::future_with_timeout(ANSWER_WAIT, read_html(&clipboard)).await.ok().flatten();
            Some((html.is_some() || !text.is_empty()).then_some((text, html)))
        };
        self.expect(read, move |binding, read| match read {
            Some(Some((text, html))) => binding.paste_into(sheet, area, places, text, html),
            Some(None) => {}
            None => (binding.report)(BindingEvent::Message(NO_ANSWER.into())),
        });
    }

    /// Pastes the text of the clipboard, or its HTML if it has that.
    fn paste_into(
        self: &Rc<Self>,
        sheet: SheetId,
        area: Area,
        places: Places,
        text: String,
        html: Option<String>,
    ) {
        if !self.editable.get() {
            return;
        }
        self.change_when_back(places, move |binding| {
            let mut copied = binding.copied.borrow().clone();
            binding.work(
                move |document| {
                    let html = html.as_deref();
                    let pasted = Copied::paste(&mut copied, document, &sheet, area, &text, html);
                    (copied, pasted)
                },
                |binding, (copied, pasted)| {
                    binding.copied.replace(copied);
                    binding.finish_edit(pasted);
                    binding.show_cut();
                },
            );
        });
    }

    /// Pastes into the selected cells.
    #[cfg(test)]
    pub(super) fn paste_forms(self: &Rc<Self>, text: &str, html: Option<&str>) {
        let sheet = self.shown.borrow().clone();
        let places = self.places(&sheet);
        self.paste_into(sheet, self.area(), places, text.to_owned(), html.map(str::to_owned));
    }

    fn is_own(&self, text: &str) -> bool {
        self.copied.borrow().as_ref().is_some_and(|copied| copied.text() == text)
    }
}

pub(super) async fn read_html(clipboard: &gdk::Clipboard) -> Option<String> {
    if !clipboard.formats().contain_mime_type(HTML) {
        return None;
    }
    let (stream, _) = clipboard.read_future(&[HTML], glib::Priority::DEFAULT).await.ok()?;
    let mut html = Vec::new();
    loop {
        let bytes = stream.read_bytes_future(1 << 16, glib::Priority::DEFAULT).await.ok()?;
        html.extend_from_slice(&bytes);
        if bytes.is_empty() {
            return Some(decoded(html));
        }
        if html.len() > HTML_BYTES_MAX {
            return None;
        }
    }
}

/// Decodes HTML. Some browsers write UTF-16, and mark it with the first two bytes.
fn decoded(html: Vec<u8>) -> String {
    match html.strip_prefix(&[0xff, 0xfe]) {
        Some(wide) => {
            let letters = wide.chunks_exact(2).map(|pair| u16::from_le_bytes([pair[0], pair[1]]));
            char::decode_utf16(letters).map(|letter| letter.unwrap_or('\u{fffd}')).collect()
        }
        None => String::from_utf8_lossy(&html).into_owned(),
    }
}
