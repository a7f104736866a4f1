//! Opens files as new documents and saves spreadsheets as files. [`text_files`](super::text_files) handles
//! text documents.

use std::path::PathBuf;
use std::rc::Rc;

use adw::prelude::*;
use bytes::Bytes;
use gtk::gio;
use relm4::{ComponentController, ComponentSender, RelmRemoveAllExt, adw, gtk};
use rustidocs_files::losses::LossPlaces;
use rustidocs_files::prose::TextExport;
use rustidocs_files::text::{self, CsvDialect, ENCODINGS};
use rustidocs_files::{
    self as file, FileError, Format, ImportOptions, ImportedSpreadsheet, Losses, process, prose,
};
use rustidocs_runtime::fs;
use rustidocs_sheet::Locale;

use super::{App, AppMsg, OpenDocument, Page, text_files};
use crate::convert::locale_name;
use crate::i18n::{msgid, plural, tr};
use crate::session::room::driver::random_client_id;
use crate::sheet::page::SheetContent;
use crate::ui::accessible::with_accessible_name;
use crate::ui::dialogs::{choose_file, form_dialog, present, question_dialog, with_progress};
use crate::ui::widgets::vbox;

const SEPARATORS: [(char, &str); 4] =
    [(',', msgid("Comma")), (';', msgid("Semicolon")), ('\t', msgid("Tab")), ('|', "|")];
const DECIMALS: [(char, &str); 2] = [('.', msgid("Period (1.5)")), (',', msgid("Comma (1,5)"))];

/// Maximum width of a column in the import preview, in characters.
const PREVIEW_CHARS_MAX: usize = 30;

/// Maximum width of the import preview, in pixels.
const PREVIEW_PIXELS_MAX: i32 = 640;

/// A new document imported from a file.
#[derive(Debug)]
pub struct ImportedDocument {
    /// The document title.
    pub title: String,
    /// The updates that make up the document, in order.
    pub updates: Vec<Bytes>,
}

impl App {
    /// Reads a file or folder on another thread and opens it as a new document. If no path is given, prompts
    /// the user for a path using `action`.
    pub(super) fn open_file(
        &self,
        path: Option<PathBuf>,
        action: gtk::FileChooserAction,
        window: &adw::ApplicationWindow,
        sender: &ComponentSender<App>,
    ) {
        let (api, app) = (self.session.api(), sender.input_sender().clone());
        spawn_task(window, tr("Couldn’t open the file"), async move |window| {
            let title =
                if action == gtk::FileChooserAction::Open { tr("Open file") } else { tr("Open folder") };
            let path = if path.is_some() {
                path
            } else {
                choose_file(window, action, title, tr("_Open"), None).await
            };
            let Some(path) = path else { return Ok(()) };
            if path.is_dir() || prose::is_text(&path.file_name().unwrap_or_default().to_string_lossy()) {
                return text_files::open(window, &api, path, &app).await;
            }
            read(window, path).await?.into_iter().for_each(|it| app.emit(AppMsg::FromFile(it)));
            Ok(())
        });
    }

    /// Saves or prints the open document. The document must have finished loading, or the output would be
    /// empty.
    pub(super) fn export(&self, is_printed: bool, window: &adw::ApplicationWindow) {
        let Some(OpenDocument { page, handle, ready: true, .. }) = &self.open else { return };
        let title = self.title(&handle.document);
        match page {
            Page::Sheet(page) if is_printed => {
                let content = page.model().content();
                spawn_task(window, tr("Couldn’t print the spreadsheet"), async move |window| {
                    print(window, &title, content, None).await
                });
            }
            Page::Sheet(page) => {
                let content = page.model().content();
                spawn_task(window, tr("Couldn’t save the file"), async move |window| {
                    write(window, &title, content).await
                });
            }
            Page::Text(page) => {
                let mut text = TextExport::new(&title, page.model().source());
                let entry = self.entry(&handle.document);
                text.line_endings = entry.map(|it| it.facts.line_endings).unwrap_or_default();
                text.url = self.server.document_url(&handle.document);
                text.threads = self.window.comments.located_threads();
                let export = if is_printed { text_files::print } else { text_files::save };
                export(window, handle.clone(), title, text);
            }
        }
    }
}

/// Returns `None` if the user cancels.
async fn read(window: &adw::ApplicationWindow, path: PathBuf) -> Result<Option<ImportedDocument>, String> {
    let name = path.file_stem().map(|name| name.to_string_lossy().into_owned()).unwrap_or_default();
    let ending = path.extension().map(|ending| ending.to_string_lossy().to_lowercase()).unwrap_or_default();
    let bytes = in_background(move || fs::read(&path)).await?.map_err(|error| error.to_string())?;
    let mut options = ImportOptions { locale: locale_name(|name| std::env::var(name).ok()), text: None };
    if file::extensions::DELIMITED.contains(&ending.as_str()) {
        let Some(form) = prompt_import_options(window, &name, &bytes, &options.locale).await? else {
            return Ok(None);
        };
        options.text = Some(form);
    }
    let import = in_background(move || process::read(&bytes, &options, random_client_id()));
    let imported = with_progress(window, &tr!("Importing “{name}”…", name), import).await?;
    let ImportedSpreadsheet { updates, losses } = imported.map_err(error_message)?;
    let heading = tr!("Open “{name}”?", name);
    if !confirm_data_loss(window, &heading, &losses, tr("_Open")).await {
        return Ok(None);
    }
    Ok(Some(ImportedDocument { title: name, updates: updates.into_iter().map(Bytes::from).collect() }))
}

async fn write(window: &adw::ApplicationWindow, title: &str, content: SheetContent) -> Result<(), String> {
    let name = format!("{}.xlsx", title.replace('/', "-"));
    let action = gtk::FileChooserAction::Save;
    let Some(path) = choose_file(window, action, tr("Export"), tr("_Save"), Some(&name)).await else {
        return Ok(());
    };
    if path.extension().is_some_and(|ending| ending.eq_ignore_ascii_case("pdf")) {
        return print(window, title, content, Some(path)).await;
    }
    let format = Format::from_file_name(&path.to_string_lossy())
        .ok_or(tr("The file name must end in .xlsx, .csv, .tsv, or .pdf.").to_owned())?;
    let make = move || {
        let sheet = (format != Format::Xlsx).then_some(content.sheet.as_str());
        // The displayed values may predate the last edit.
        file::export(&content.workbook, &*file::calculate_values(&content.workbook)?, format, sheet)
    };
    let made = in_background(make).await?.map_err(error_message)?;
    let heading = tr!("Export “{title}”?", title);
    if !confirm_data_loss(window, &heading, &made.losses, tr("_Save")).await {
        return Ok(());
    }
    in_background(move || fs::write(&path, made.bytes)).await?.map_err(|error| error.to_string())
}

/// Prints the current sheet or exports it as a PDF.
async fn print(
    window: &adw::ApplicationWindow,
    title: &str,
    content: SheetContent,
    pdf: Option<PathBuf>,
) -> Result<(), String> {
    let make = move || {
        let values = file::calculate_values(&content.workbook).map_err(error_message)?;
        let sheet = content.workbook.sheet_by_name(&content.sheet).ok_or_else(String::new)?;
        let values = values
            .with_formats(&content.workbook, sheet, 0..usize::MAX)
            .map_err(|error| error.to_string())?;
        let pages = values.paginate(&content.workbook, sheet);
        pages.map(|pages| (pages, values.has_skipped_formats())).map_err(|_| {
            tr("Too many pages. To print part of the sheet, create a range named “Print_Area”.").to_owned()
        })
    };
    let (pages, has_skipped_formats) = in_background(make).await??;
    crate::ui::printing::run(window.upcast_ref(), crate::sheet::print::operation(title, pages), pdf).await?;
    if has_skipped_formats {
        show_message(window, tr("Some conditional formats are too slow to show"), "");
    }
    Ok(())
}

/// Previews the first rows of a text file and lets the user adjust how it is parsed.
async fn prompt_import_options(
    window: &adw::ApplicationWindow,
    name: &str,
    bytes: &[u8],
    locale: &str,
) -> Result<Option<CsvDialect>, String> {
    let locale = Locale::from_name(locale);
    let first = text::preview(bytes, None, &locale).map_err(error_message)?;
    let guessed = first.form.encoding.clone();
    let encodings: Vec<String> = std::iter::once(guessed.clone())
        .chain(ENCODINGS.iter().filter(|known| **known != guessed).map(|known| (*known).to_owned()))
        .collect();
    let names: Vec<&str> = encodings.iter().map(String::as_str).collect();
    let chosen =
        |signs: &[(char, &str)], sign| signs.iter().position(|(known, _)| *known == sign).unwrap_or(0);
    let encoding = dropdown(tr("Encoding"), &names, 0);
    let separator = dropdown(
        tr("Separator"),
        &SEPARATORS.map(|(_, name)| tr(name)),
        chosen(&SEPARATORS, first.form.separator),
    );
    let decimal = dropdown(
        tr("Decimal separator"),
        &DECIMALS.map(|(_, name)| tr(name)),
        chosen(&DECIMALS, first.form.decimal),
    );

    let rows = gtk::Grid::builder().column_spacing(16).row_spacing(4).build();
    show_rows(&rows, &first.rows);
    let form = {
        let (encoding, separator, decimal) = (encoding.clone(), separator.clone(), decimal.clone());
        Rc::new(move || CsvDialect {
            encoding: encodings.get(encoding.selected() as usize).cloned().unwrap_or_default(),
            separator: SEPARATORS.get(separator.selected() as usize).map_or(',', |(sign, _)| *sign),
            decimal: DECIMALS.get(decimal.selected() as usize).map_or('.', |(sign, _)| *sign),
        })
    };
    let sample: Rc<[u8]> = bytes.into();
    for choice in [&encoding, &separator, &decimal] {
        let (rows, form, sample) = (rows.clone(), Rc::clone(&form), Rc::clone(&sample));
        choice.connect_selected_notify(move |_| {
            if let Ok(preview) = text::preview(&sample, Some(&form()), &locale) {
                show_rows(&rows, &preview.rows);
            }
        });
    }
    let choices = gtk::Box::builder().spacing(8).homogeneous(true).build();
    [&encoding, &separator, &decimal].into_iter().for_each(|choice| choices.append(choice));
    let scroller = gtk::ScrolledWindow::builder().child(&rows).min_content_height(240).build();
    scroller.set_overlay_scrolling(false);
    scroller.set_min_content_width((window.width() - 120).clamp(0, PREVIEW_PIXELS_MAX));
    let content = vbox(12, &[&choices, &scroller]);
    let dialog = form_dialog(window, [&tr!("Import settings for “{name}”", name), "", tr("_Open")], &content);
    Ok(present(&dialog, || ()).await.map(|()| form()))
}

fn dropdown(name: &str, options: &[&str], chosen: usize) -> gtk::DropDown {
    let choice: gtk::DropDown = with_accessible_name(name);
    choice.set_model(Some(&gtk::StringList::new(options)));
    choice.set_selected(chosen as u32);
    choice.set_tooltip_text(Some(name));
    choice
}

fn show_rows(grid: &gtk::Grid, rows: &[Vec<String>]) {
    grid.remove_all();
    for (row, texts) in rows.iter().enumerate() {
        for (col, text) in texts.iter().enumerate() {
            // Without a minimum width, the labels shrink to “…” instead of scrolling.
            let width = text.chars().count().min(PREVIEW_CHARS_MAX) as i32 + 1;
            let label =
                gtk::Label::builder().label(text).xalign(0.0).width_chars(width).max_width_chars(width);
            let label = label.ellipsize(gtk::pango::EllipsizeMode::End).single_line_mode(true).build();
            if row == 0 {
                label.add_css_class("heading");
            }
            grid.attach(&label, col as i32, row as i32, 1, 1);
        }
    }
}

/// Lists the content that will be lost and asks the user whether to continue, unless there is none.
pub(super) async fn confirm_data_loss(
    window: &adw::ApplicationWindow,
    heading: &str,
    losses: &Losses,
    accept: &str,
) -> bool {
    confirm_data_loss_near(window, [heading, accept], losses, &LossPlaces::default()).await
}

/// Like [`confirm_data_loss`], but also says where the content is.
pub(super) async fn confirm_data_loss_near(
    window: &adw::ApplicationWindow,
    [heading, accept]: [&str; 2],
    losses: &Losses,
    places: &LossPlaces,
) -> bool {
    let parts = describe_losses(losses, places);
    let body = tr!("The following won’t be preserved:\n• {parts}", parts);
    losses.is_empty() || present(&question_dialog(window, [heading, &body, accept]), || ()).await.is_some()
}

/// Returns the items of a bulleted list, without the first bullet.
pub(super) fn describe_losses(losses: &Losses, places: &LossPlaces) -> String {
    let parts =
        losses.localized_descriptions(plural).into_iter().zip(places.of(losses)).map(|(loss, places)| {
            let places = places.join("”, “");
            if places.is_empty() { loss } else { tr!("{loss}, near “{places}”", loss, places) }
        });
    parts.collect::<Vec<_>>().join("\n• ")
}

pub(super) fn show_message(window: &adw::ApplicationWindow, heading: &str, message: &str) {
    let dialog = adw::MessageDialog::builder()
        .transient_for(window)
        .modal(true)
        .heading(heading)
        .body(message)
        .build();
    dialog.add_response("close", tr("_Close"));
    dialog.present();
}

pub(super) async fn in_background<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, String> {
    gio::spawn_blocking(work).await.map_err(|_| tr("Something went wrong.").to_owned())
}

pub(super) fn error_message(error: FileError) -> String {
    crate::session::notice::to_sentence(&error.to_string())
}

/// Runs `work`. If it fails, shows the error in a dialog with the heading `failure`.
pub(super) fn spawn_task(
    window: &adw::ApplicationWindow,
    failure: &'static str,
    work: impl AsyncFnOnce(&adw::ApplicationWindow) -> Result<(), String> + 'static,
) {
    let window = window.clone();
    relm4::spawn_local(async move {
        if let Err(message) = work(&window).await {
            show_message(&window, failure, &message);
        }
    });
}
