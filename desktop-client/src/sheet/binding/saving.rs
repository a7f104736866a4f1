//! Provides the document's content for saving to a file.

use std::rc::Rc;

use rustidocs_sheet::Workbook;

use super::Binding;

/// A snapshot of the document.
pub(crate) struct SheetContent {
    /// The document.
    pub(crate) workbook: Workbook,
    /// The current sheet's name.
    pub(crate) sheet: String,
}

impl Binding {
    /// Returns the document with all of the user's edits applied. Blocks if a background job is using it.
    pub(in crate::sheet) fn content(self: &Rc<Self>) -> SheetContent {
        self.wait_until_idle();
        let sheet = self.with_sheet(|_, sheet| sheet.name().to_owned()).unwrap_or_default();
        let workbook = self.replica.borrow().workbook().clone();
        SheetContent { workbook, sheet }
    }
}
