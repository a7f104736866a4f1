//! The document as it is saved in a file.

use std::rc::Rc;

use rustidocs_sheet::Workbook;

use super::Binding;

/// A document at one moment.
pub(crate) struct SheetContent {
    /// The document.
    pub(crate) workbook: Workbook,
    /// Name of the shown sheet.
    pub(crate) sheet: String,
}

impl Binding {
    /// Returns the document with all edits of the person. If it is away, the window waits for it.
    pub(in crate::sheet) fn content(self: &Rc<Self>) -> SheetContent {
        self.wait();
        let sheet = self.with_sheet(|_, sheet| sheet.name().to_owned()).unwrap_or_default();
        let workbook = self.replica.borrow().workbook().clone();
        SheetContent { workbook, sheet }
    }
}
