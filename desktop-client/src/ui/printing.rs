//! Runs print jobs.

use std::path::PathBuf;

use gtk::glib;
use gtk::prelude::*;
use relm4::gtk;

use crate::i18n::tr;

/// Shows the print dialog and runs the print job. If a path is given, writes a PDF file to that path instead.
pub(crate) async fn run(
    window: &gtk::Window,
    operation: gtk::PrintOperation,
    pdf: Option<PathBuf>,
) -> Result<(), String> {
    let action = match &pdf {
        Some(path) => {
            // GTK would only warn about an unwritable path.
            rustidocs_runtime::fs::write(path, b"").map_err(|error| error.to_string())?;
            operation.set_export_filename(path);
            gtk::PrintOperationAction::Export
        }
        None => gtk::PrintOperationAction::PrintDialog,
    };
    let ((to_us, outcome), window) = (relm4::channel(), window.clone());
    // GTK runs a nested main loop while printing. Inside a future, that loop could not poll any other future.
    glib::idle_add_local_once(move || drop(to_us.send(operation.run(action, Some(&window)))));
    match outcome.recv().await {
        Some(Err(error)) => Err(error.to_string()),
        Some(Ok(gtk::PrintOperationResult::Error)) | None => Err(tr("Something went wrong.").to_owned()),
        Some(Ok(_)) => Ok(()),
    }
}
