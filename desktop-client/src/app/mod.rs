//! The main window: a document sidebar, one page, and the surrounding UI.
//!
//! # Layout
//!
//! - [`window`]: the widgets.
//! - [`actions`]: menu and shortcut actions. [`files`], [`text_files`]: opening, saving and printing.
//! - [`prompts`]: document and team dialogs. [`account`]: server selection and sign-in.
//! - [`type_ahead`]: keystrokes buffered for the page. [`resume`]: state restored on the next launch.
//! - [`pages`]: switching documents. [`welcome`]: the first launch.
//! - [`user`]: the user's name and presence. [`trashed`]: the page for a document in the trash.
//! - [`comments`]: connects the comments panel to the server and the page.
//! - [`inbox`]: a member's notifications.
//! - [`unsaved`]: the warning about rejected edits.

use std::collections::BTreeMap;
use std::path::PathBuf;

use adw::prelude::*;
use bytes::Bytes;
use relm4::prelude::*;
use relm4::{adw, gtk};
use rustidocs_document::DocumentKind;
use rustidocs_document::history::schema::TrashStatus;
use rustidocs_document::users::Access;
use rustidocs_document::users::AccessRole;
use rustidocs_sheet::Locale;
use shared::names::DocumentId;

use crate::command_line::AppOptions;
use crate::i18n::tr;
use crate::page::{PageInput, PageOutput};
use crate::session::startup_cache::{LastDocument, StartupCache};
use crate::session::status::ConnectionStatus;
use crate::session::url::PageAddress;
use crate::session::{
    Collaborator, DirectoryError, DirectoryRequest, DocumentEntry, DocumentEvents, EventBatch, ListFilter,
    SendError, ServerAddress, SessionHandle,
};
use crate::ui::dialogs;
use crate::ui::folder_tree::FolderList;

mod account;
mod actions;
mod comments;
mod files;
mod folders;
mod inbox;
mod pages;
mod prompts;
mod resume;
mod text_files;
mod trashed;
mod type_ahead;
mod unsaved;
mod user;
mod welcome;
mod window;

pub use account::LaunchContext;
use files::ImportedDocument;
use pages::{OpenDocument, Page};
pub use prompts::{DocumentAction, FolderAction, ServiceDialog};
use welcome::WelcomePage;
use window::MainWindow;

/// The application id, for the session bus and the desktop.
pub const APP_ID: &str = "org.rustidocs.RustiDocs";

/// Opens the window and runs until it is closed. Spreadsheets format and parse numbers and dates according to
/// `locale`.
///
/// # Errors
///
/// Fails if no display is available or the session thread cannot be started.
pub fn run(mut options: AppOptions, start: LaunchContext, locale: Locale) -> std::io::Result<()> {
    // Without this check relm4 would panic.
    gtk::init().map_err(|_| std::io::Error::other("no display is available"))?;
    if let Err(error) = crate::i18n::start() {
        tracing::warn!(%error, "failed to load translations");
    }
    gtk::Window::set_default_icon_name(APP_ID);
    let app = RelmApp::new(APP_ID).with_args(Vec::new());
    // Windows can belong to different users or servers, so each runs in its own process.
    app.allow_multiple_instances(true);
    let (wake, wakes) = relm4::channel();
    options.person = user::restore(&options.person, &start.flags);
    let session = start.start_session(&options.server, &options.person, wake.clone())?;
    app.run::<App>(Init { session, wake, wakes, options, start, locale });
    Ok(())
}

/// The window's startup parameters.
pub struct Init {
    session: SessionHandle,
    wake: relm4::Sender<()>,
    wakes: relm4::Receiver<()>,
    options: AppOptions,
    start: LaunchContext,
    locale: Locale,
}

/// The window's state.
pub struct App {
    session: SessionHandle,
    /// Signaled by a session when it has events.
    wake: relm4::Sender<()>,
    start: LaunchContext,
    server: ServerAddress,
    person: Collaborator,
    locale: Locale,
    window: MainWindow,
    open: Option<OpenDocument>,
    /// The documents that the user has switched away from, most recent first.
    hidden: Vec<OpenDocument>,
    /// The warnings about hidden documents whose edits cannot be saved.
    unsaved_bars: BTreeMap<DocumentId, gtk::Box>,
    /// The last known entries of documents that are no longer in the document list.
    former_entries: BTreeMap<DocumentId, DocumentEntry>,
    /// The welcome screen, which replaces the window's content until the app has a server to connect to.
    welcome: Option<WelcomePage>,
    memory: StartupCache,
    /// The document that was open in the previous run. Cleared once it has been reopened.
    last: Option<LastDocument>,
    /// True if the last attempt to fetch the document list succeeded.
    reachable: bool,
    /// The document that this window most recently requested to delete.
    deleting: Option<DocumentId>,
    /// True while a request to create a document is pending.
    is_creating: bool,
    /// The edits from an imported file, buffered until the new document has been created.
    from_file: Option<Vec<Bytes>>,
}

/// Messages to the window.
#[derive(Debug)]
pub enum AppMsg {
    /// The session has events for the window.
    SessionEvents,
    /// Opens a document.
    Open(DocumentId, DocumentKind),
    /// Follows a link in the open document.
    OpenLink(String),
    /// Jumps to the heading that a URL refers to, once the open document has loaded.
    ShowHeading(String),
    /// Creates a document and opens it.
    Create(DocumentKind),
    /// Opens the given file, or shows a file chooser if no file is given.
    OpenFile(Option<PathBuf>),
    /// Prompts for a folder of notes and opens it.
    OpenFolder,
    /// Creates a document from a file, and opens it.
    FromFile(ImportedDocument),
    /// Prompts for a location and saves the open document as a file.
    SaveFile,
    /// Prints the open document.
    Print,
    /// Opens a dialog.
    Ask(ServiceDialog),
    /// Runs an action on the given document. Defaults to the currently open document.
    AskAbout(DocumentAction, Option<DocumentId>),
    /// Renames or deletes a document.
    Request(DirectoryRequest),
    /// Connects to the server in a link. The flag indicates whether to save the link.
    SignIn(PageAddress, bool),
    /// Tries to connect using a link entered on the welcome screen.
    Connect(PageAddress),
    /// Signs out of this server and deletes the local copies of its documents.
    SignOut(PageAddress),
    /// The user changed their name.
    Renamed(String),
    /// Reports that a document was closed or could not be opened because it is in the trash.
    Trashed(DocumentId, TrashStatus),
    /// Reports the number of inbox items.
    InboxCount(usize),
    /// Reports the folders.
    Folders(FolderList),
    /// Reads the folders again.
    ReloadFolders,
    /// Runs an action on the selected folder.
    Folder(FolderAction),
    /// Reports that a member has no access to a document.
    AccessDenied(DocumentId, Access),
    /// Shows the documents in the folder with this id.
    ShowFolder(String),
    /// Shows the user a notice.
    Notice(String),
    /// Removes all data other than the text or sheets from the open document.
    RemoveOtherRoots,
    /// Starts a comment on the selection.
    Comment,
    /// A message for the open page.
    ToPage(PageInput),
    /// A message from the page with the given `OpenRequestId`.
    FromPage(u64, PageOutput),
    /// The user typed a character that no widget handled.
    LostKey,
    /// Focuses the sidebar's search field.
    SearchDocuments,
    /// The sidebar's search or view changed.
    Search(ListFilter),
    /// Shows the keyboard shortcuts.
    Shortcuts,
    /// Shows the app's name, version and license.
    About,
    /// The user is closing the window.
    Closing,
    /// Closes the window without asking for confirmation.
    Quit,
}

impl Component for App {
    type Init = Init;
    type Input = AppMsg;
    type Output = ();
    type CommandOutput = ();
    type Root = adw::ApplicationWindow;
    type Widgets = ();

    fn init_root() -> adw::ApplicationWindow {
        adw::ApplicationWindow::builder().default_width(1140).default_height(720).title("RustiDocs").build()
    }

    fn init(init: Init, root: adw::ApplicationWindow, sender: ComponentSender<App>) -> ComponentParts<App> {
        let window = MainWindow::build(&root, &sender);
        resume::restore_layout(&root, &window.flap);
        actions::install(&root, &sender);
        let events = sender.input_sender().clone();
        relm4::spawn_local(init.wakes.forward(events, |()| AppMsg::SessionEvents));
        quit_on_sigterm(sender.input_sender().clone());
        let mut app = App {
            session: init.session,
            wake: init.wake,
            memory: StartupCache::read(&init.start.state, &init.options.server),
            last: None,
            start: init.start,
            server: init.options.server,
            person: init.options.person,
            locale: init.locale,
            window,
            open: None,
            hidden: Vec::new(),
            unsaved_bars: BTreeMap::new(),
            former_entries: BTreeMap::new(),
            welcome: None,
            reachable: true,
            deleting: None,
            is_creating: false,
            from_file: None,
        };
        app.show_cached_list();
        app.connect_comments();
        app.watch_inbox(&sender);
        app.watch_folders(&sender);
        app.welcome_new_user(&sender);
        if let Some(invitation) = init.options.invitation {
            app.sign_in(invitation, true, &sender);
        } else if let Some((id, kind)) = init.options.document {
            app.open(id, kind, true, &sender);
        } else if let Some(file) = init.options.file {
            sender.input(AppMsg::OpenFile(Some(file)));
        } else {
            app.last = app.memory.last_document();
        }
        ComponentParts { model: app, widgets: () }
    }

    fn update(&mut self, message: AppMsg, sender: ComponentSender<App>, root: &adw::ApplicationWindow) {
        match message {
            AppMsg::SessionEvents => self.handle_session_events(&sender),
            AppMsg::Open(id, kind) => self.open(id, kind, false, &sender),
            AppMsg::OpenLink(url) => self.open_link(url, root.clone().upcast(), &sender),
            AppMsg::ShowHeading(url) => match &mut self.open {
                Some(open) if !open.ready => open.place = Some(url.into()),
                _ => self.send_to_page(PageInput::Place(url.into())),
            },
            AppMsg::Create(kind) => {
                let title = match kind {
                    DocumentKind::Text => tr("Untitled document"),
                    DocumentKind::Sheet => tr("Untitled spreadsheet"),
                };
                self.from_file = None;
                self.create(kind, title.into(), root);
            }
            AppMsg::OpenFile(file) => self.open_file(file, gtk::FileChooserAction::Open, root, &sender),
            AppMsg::OpenFolder => self.open_file(None, gtk::FileChooserAction::SelectFolder, root, &sender),
            AppMsg::FromFile(ImportedDocument { title, updates }) => {
                self.from_file = Some(updates);
                self.create(DocumentKind::Sheet, title, root);
            }
            AppMsg::SaveFile => self.export(false, root),
            AppMsg::Print => self.export(true, root),
            AppMsg::Ask(ask) => self.open_dialog(ask, root, &sender),
            AppMsg::AskAbout(ask, id) => self.run_document_action(ask, id, root, &sender),
            AppMsg::Request(request) => self.request(request),
            AppMsg::SignIn(link, is_remembered) => self.sign_in(link, is_remembered, &sender),
            AppMsg::Connect(link) => self.probe_server(link, &sender),
            AppMsg::SignOut(here) => self.sign_out(here, &sender),
            AppMsg::Renamed(name) => self.rename_user(name, &sender),
            AppMsg::Trashed(id, status) => self.show_trash_notice(&id, &status, &sender),
            AppMsg::InboxCount(count) => self.window.sidebar.show_inbox(Some(count)),
            AppMsg::Folders(list) => self.window.sidebar.show_folders(Some(list)),
            AppMsg::ReloadFolders => self.reload_folders(&sender),
            AppMsg::Folder(action) => self.run_folder_action(action, root, &sender),
            AppMsg::AccessDenied(id, access) => self.offer_access_request(&id, &access, root, &sender),
            AppMsg::ShowFolder(id) => {
                self.window.sidebar.select_folder(id);
                self.reload_folders(&sender);
            }
            AppMsg::Notice(text) => self.window.toast(&text),
            AppMsg::RemoveOtherRoots => {
                // The focused button is about to disappear.
                sender.input(AppMsg::ToPage(PageInput::Focus));
                self.open.iter().for_each(|open| self.report(open.handle.remove_other_roots()));
            }
            AppMsg::Comment => self.window.comments.begin(),
            AppMsg::ToPage(input) if self.route_undo_to_comment(&input) => {}
            AppMsg::ToPage(input) => self.send_to_page(input),
            AppMsg::FromPage(opening_id, output) => self.handle_page_output(opening_id, output),
            AppMsg::LostKey if self.is_creating => GtkWindowExt::set_focus(root, gtk::Widget::NONE),
            AppMsg::LostKey => match &self.open {
                Some(open) => open.page.emit(PageInput::Focus),
                None => drop(self.window.keys.discard()),
            },
            AppMsg::SearchDocuments => self.window.search_documents(),
            AppMsg::Search(wanted) => self.report(self.session.search(wanted)),
            AppMsg::Shortcuts => dialogs::show_shortcuts(root),
            AppMsg::About => dialogs::show_about(root),
            AppMsg::Closing if self.window.comments.has_drafts() => prompts::confirm_quit(root, &sender),
            AppMsg::Closing | AppMsg::Quit => {
                self.commit_input();
                self.save_last_document();
                resume::save_layout(root, &self.window.flap);
                root.set_visible(false);
                self.session.close();
                relm4::main_application().quit();
            }
        }
    }
}

/// Quits normally when the system shuts down, so that the local copies include the latest edits.
fn quit_on_sigterm(app: relm4::Sender<AppMsg>) {
    use tokio::signal::unix::{SignalKind, signal};
    relm4::spawn(async move {
        signal(SignalKind::terminate()).ok()?.recv().await?;
        app.send(AppMsg::Quit).ok()
    });
}

impl App {
    /// Requests a new document and directs all subsequent keystrokes to it.
    fn create(&mut self, kind: DocumentKind, title: String, root: &adw::ApplicationWindow) {
        let folder = self.window.sidebar.folder_for_new_documents();
        if let Err(error) = self.session.request(DirectoryRequest::Create { id: None, kind, title, folder }) {
            return self.window.toast(&error.to_string());
        }
        self.is_creating = true;
        self.window.keys.start_buffering();
        GtkWindowExt::set_focus(root, gtk::Widget::NONE);
    }

    /// Keeps the current document open if the new document fails to open.
    fn keep_page_as_fallback(&mut self) {
        self.is_creating = false;
        self.window.discard_type_ahead();
        if let Some(open) = &self.open {
            if !open.ready {
                self.window.keys.start_buffering();
            }
            open.page.emit(PageInput::Focus);
        }
    }

    fn handle_session_events(&mut self, sender: &ComponentSender<App>) {
        let EventBatch { document, directory, found, created, has_new_copy, unsaved, notices } =
            self.session.take();
        let has_new_rows = directory.is_some() || found.is_some();
        if let Some(events) = document {
            self.handle_document_events(events, sender);
        }
        // A hidden page may still hold edits that the session was too busy to accept.
        self.hidden.iter().for_each(|hidden| hidden.page.emit(PageInput::Retry));
        if let Some(answer) = &directory {
            self.former_entries.extend(self.memory.list().iter().map(|it| (it.id.clone(), it.clone())));
            self.update_welcome(answer.as_ref().err(), sender);
        }
        let is_answered = directory.is_some();
        match directory {
            Some(Ok(listing)) => {
                self.reachable = true;
                self.close_unlisted_pages(&listing.entries);
                self.memory.save_list(&listing.entries);
                let open = self.open.as_ref().map(|open| &open.handle.document);
                self.window.show_documents(listing, open);
                self.show_title();
            }
            Some(Err(DirectoryError::Unreachable)) => {
                self.reachable = false;
                let message =
                    tr!("Can’t connect to {server}. Retrying…", server = self.server.host_and_port());
                self.window.sidebar.show_error(&message);
            }
            Some(Err(error)) => {
                if matches!(error, DirectoryError::AccessDenied(_)) {
                    self.window.apply_permissions(AccessRole::Read, false);
                    self.clear_list();
                }
                self.window.sidebar.show_error(&error.to_string());
            }
            None => {}
        }
        if is_answered {
            self.resume(sender);
        }
        if let Some((wanted, found)) = found {
            let open = self.open.as_ref().map(|open| &open.handle.document);
            self.window.sidebar.show_results(wanted, found.map(|found| found.entries), open);
            self.show_title();
        }
        if has_new_copy || has_new_rows {
            self.mark_offline_documents();
        }
        if let Some((id, kind)) = created {
            self.open(id.clone(), kind, false, sender);
            self.apply_imported_file(&id, kind);
        }
        if self.is_creating && !notices.is_empty() {
            self.keep_page_as_fallback();
        }
        for (id, kind) in unsaved {
            self.warn_unsaved(id, kind, sender);
        }
        for notice in notices {
            self.window.toast(&notice);
        }
    }

    /// Applies an imported file's edits to the document created for it.
    fn apply_imported_file(&mut self, id: &DocumentId, kind: DocumentKind) {
        let Some(updates) = self.from_file.take().filter(|_| kind == DocumentKind::Sheet) else { return };
        // If the new document could not be opened, the old one is still there.
        let Some(open) = self.open.as_ref().filter(|open| open.handle.document == *id) else { return };
        for update in &updates {
            if let Err(error) = open.handle.edit(update.clone()) {
                return self.window.toast(&error.to_string());
            }
        }
        open.page.emit(PageInput::Updates(updates));
    }

    fn handle_document_events(&mut self, events: DocumentEvents, sender: &ComponentSender<App>) {
        let Some(open) = self.open.as_mut().filter(|open| open.handle.opening_id == events.opening_id) else {
            return;
        };
        if events.is_stale {
            return self.reopen(sender);
        }
        if !events.updates.is_empty() {
            open.page.emit(PageInput::Updates(events.updates));
        }
        if let Some(list) = events.other_roots {
            self.window.other_roots.show(&list);
            open.other_roots = list;
        }
        let (id, mut is_denied, mut has_new_access) = (open.handle.document.clone(), false, false);
        if let Some(status) = events.status {
            is_denied = status.last_error.is_some() && status.last_error != open.status.last_error;
            has_new_access =
                (&status.access, status.connection) != (&open.status.access, open.status.connection);
            open.page.emit(PageInput::Online(status.connection == ConnectionStatus::Online));
            if status.is_unavailable || open.status.is_unavailable {
                self.window.show_availability(&status);
            }
            self.window.show_status(&status);
            open.status = status;
        }
        let is_first = events.ready && !open.ready;
        open.ready |= events.ready;
        let editable = open.ready && open.status.can_write();
        if open.editable != editable {
            open.editable = editable;
            open.page.emit(PageInput::Editable(editable));
        }
        if is_first {
            if open.status.access.role == AccessRole::Read {
                open.page.emit(PageInput::Preview);
            }
            open.place.take().into_iter().for_each(|place| open.page.emit(PageInput::Place(place)));
            open.page.emit(PageInput::Arrived);
            open.page.emit(PageInput::Focus);
        }
        open.page.emit(PageInput::Retry);
        if let Some(peers) = events.peers {
            open.peers = peers;
            self.show_peers();
        }
        if has_new_access {
            self.publish_user_name();
        }
        if is_denied {
            self.check_trash(id.clone(), sender);
        }
        if let Some(closed) = events.closed {
            // No need to notify the user who deleted the document.
            if self.deleting.take_if(|deleted| *deleted == id).is_some() {
                self.close_page();
            } else {
                self.close_page_with_message(&closed);
                self.check_trash(id, sender);
            }
        }
    }

    fn handle_page_output(&mut self, opening_id: u64, output: PageOutput) {
        if self.open.as_ref().is_none_or(|open| open.handle.opening_id != opening_id) {
            return self.handle_hidden_output(opening_id, output);
        }
        match output {
            PageOutput::TakesKeys if self.is_creating => {}
            PageOutput::TakesKeys => self.window.keys.replay(),
            PageOutput::Summary(message) => {
                self.window.status.set_summary(&message);
                self.window.comments.mark_changed();
            }
            PageOutput::UndoState { can_undo, can_redo } => self.window.show_undo(can_undo, can_redo),
            PageOutput::Filters(all) => {
                self.open.iter().for_each(|it| self.memory.save_filters(&it.handle.document, &all))
            }
            PageOutput::Notice(message) => self.window.toast(&message),
            PageOutput::Failed(message) => self.close_page_with_message(&message),
        }
    }

    fn request(&mut self, request: DirectoryRequest) {
        // The page closes when the session reports that the document no longer exists.
        if let DirectoryRequest::Delete(id) = &request {
            self.deleting = Some(id.clone());
        }
        self.report(self.session.request(request));
    }

    fn report(&self, sent: Result<(), SendError>) {
        sent.unwrap_or_else(|error| self.window.toast(&error.to_string()));
    }

    fn entry(&self, id: &DocumentId) -> Option<DocumentEntry> {
        self.window.sidebar.entry(id).or_else(|| self.former_entries.get(id).cloned())
    }

    fn title(&self, id: &DocumentId) -> String {
        self.entry(id).map_or_else(|| id.to_string(), |entry| entry.title)
    }

    fn show_title(&self) {
        let open = self.open.as_ref().map(|open| self.title(&open.handle.document));
        self.window.show_title(open.as_deref());
        if let Some((open, title)) = self.open.as_ref().zip(open) {
            open.page.emit(PageInput::Title(title));
        }
    }
}
