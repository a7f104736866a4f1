//! Copying, cutting and pasting cells.

use std::rc::Rc;
use std::time::Duration;

use gtk::prelude::*;
use gtk::{gdk, glib};
use relm4::gtk;
use rustidocs_editor::outcome::ClipboardContent;
use rustidocs_editor::user::SelectedCells;
use rustidocs_editor::{Gesture, Operation};
use rustidocs_sheet::{Cell, CellRange, PasteMode, Sheet, SheetId};

use super::background::OrderSnapshot;
use crate::i18n::{msgid, tr};
use crate::sheet::binding::Binding;
use crate::sheet::selection::Selection;
use crate::ui::clipboard::{HTML, copy_text};

/// Maximum HTML size to read, in bytes.
const HTML_BYTES_MAX: usize = 64 * 1024 * 1024;

/// Timeout for reading each clipboard format. Edits are queued in the meantime.
const ANSWER_WAIT: Duration = Duration::from_secs(5);

/// The message shown when reading the clipboard times out.
const NO_ANSWER: &str = msgid("Couldn’t read the clipboard. Try copying again.");

impl Binding {
    /// Copies the selected cells. If `cut` is true, they are marked as cut but stay in place until pasted.
    pub(crate) fn copy(self: &Rc<Self>, cut: bool) {
        let has_formulas = |sheet: &Sheet| sheet.cells().any(|(_, cell)| matches!(cell, Cell::Formula(_)));
        let copy = move |it: &Rc<Self>, cells: Selection| {
            let sheet = it.shown.borrow().clone();
            let outlined = it.with_sheet(|_, sheet| SelectedCells::from_selection(sheet, cells)).flatten();
            it.run_with_callback(&sheet, Gesture::Copy { range: cells.into(), cut }.into(), move |it| {
                it.outlined.replace(outlined.filter(|_| !cut));
                it.show_clipboard_outline();
            });
        };
        match self.with_sheet(|_, sheet| has_formulas(sheet)) {
            // Outdated results would be pasted as values.
            Some(true) => self.with_values(self.selected_cells(), move |it, _, cells| copy(it, cells)),
            _ => copy(self, self.selected_cells()),
        }
    }

    /// Puts copied cells on the clipboard.
    pub(crate) fn write_to_clipboard(&self, ClipboardContent { text, html }: ClipboardContent) {
        if !copy_text(&self.parts.grid.clipboard(), &text, Some(html)) {
            self.copied.take();
        }
    }

    /// Draws an outline around the cells that were copied or cut.
    pub(crate) fn show_clipboard_outline(&self) {
        let (copied, outlined) = (self.copied.borrow(), self.outlined.borrow());
        let cells = self.with_sheet(|_, sheet| match &*outlined {
            Some(cells) => cells.positions(sheet).filter(|_| cells.sheet == *sheet.id()),
            None => copied.as_ref()?.cut_range(sheet).map(Selection::from),
        });
        self.parts.grid.set_field(|model| &mut model.copied, cells.flatten());
    }

    /// Cut cells keep their outline, because pasting would still move them.
    pub(crate) fn hide_copy_outline(&self) {
        self.outlined.take();
        self.show_clipboard_outline();
    }

    /// Pastes from the system clipboard. Prefers cells copied in this app, then an HTML table, then plain
    /// text.
    pub(crate) fn paste(self: &Rc<Self>, mode: PasteMode) {
        if !self.editable.get() {
            return;
        }
        let (range, sheet) = (self.range(), self.shown.borrow().clone());
        let places = self.order_snapshot(&sheet);
        // The most recently copied cells may not be on the clipboard yet.
        self.when_idle(places.clone(), move |binding| {
            binding.paste_from_clipboard(sheet, range, places, mode)
        });
    }

    fn paste_from_clipboard(
        self: &Rc<Self>,
        sheet: SheetId,
        range: CellRange,
        places: OrderSnapshot,
        mode: PasteMode,
    ) {
        let (binding, clipboard) = (Rc::downgrade(self), self.parts.grid.clipboard());
        let read = async move {
            let text = glib::future_with_timeout(ANSWER_WAIT, clipboard.read_text_future()).await.ok()?;
            let text: String = text.ok().flatten().unwrap_or_default().into();
            if binding.upgrade().is_some_and(|binding| binding.matches_last_copy(&text)) {
                // The copied cells may be empty.
                return Some(Some((text, None)));
            }
            let html = glib::future_with_timeout(ANSWER_WAIT, read_html(&clipboard)).await.ok().flatten();
            Some((html.is_some() || !text.is_empty()).then_some((text, html)))
        };
        self.await_external(read, move |binding, read| match read {
            Some(Some((text, html))) => binding.edit_when_idle(places, move |binding| {
                let paste = Operation::Paste { range: range.into(), text, html, mode };
                binding.run_with_callback(&sheet, paste, |_| {});
            }),
            Some(None) => {}
            None => binding.show_message(tr(NO_ANSWER)),
        });
    }

    /// Pastes into the selected cells.
    #[cfg(test)]
    pub(crate) fn paste_content(self: &Rc<Self>, text: &str, html: Option<&str>) {
        let (text, html) = (text.to_owned(), html.map(str::to_owned));
        self.run(Operation::Paste { range: self.range_ref(), text, html, mode: PasteMode::All });
    }

    fn matches_last_copy(&self, text: &str) -> bool {
        self.copied.borrow().as_ref().is_some_and(|copied| copied.text() == text)
    }
}

pub(crate) async fn read_html(clipboard: &gdk::Clipboard) -> Option<String> {
    if !clipboard.formats().contain_mime_type(HTML) {
        return None;
    }
    let (stream, _) = clipboard.read_future(&[HTML], glib::Priority::DEFAULT).await.ok()?;
    let mut html = Vec::new();
    loop {
        let bytes = stream.read_bytes_future(1 << 16, glib::Priority::DEFAULT).await.ok()?;
        html.extend_from_slice(&bytes);
        if bytes.is_empty() {
            return Some(decode_html(html));
        }
        if html.len() > HTML_BYTES_MAX {
            return None;
        }
    }
}

/// Decodes HTML. Some browsers write UTF-16 with a byte order mark.
fn decode_html(html: Vec<u8>) -> String {
    match html.strip_prefix(&[0xff, 0xfe]) {
        Some(wide) => {
            let letters = wide.as_chunks().0.iter().copied().map(u16::from_le_bytes);
            char::decode_utf16(letters).map(|letter| letter.unwrap_or('\u{fffd}')).collect()
        }
        None => String::from_utf8_lossy(&html).into_owned(),
    }
}
