//! The window: a sidebar of documents, one page, and the parts around it.
//!
//! # Layout
//!
//! - [`window`]: the widgets.
//! - [`actions`]: actions of menus and keys. [`files`], [`text_files`]: opening, saving and printing.
//! - [`asking`]: dialogs about documents and the team. [`account`]: the server, and signing in.
//! - [`type_ahead`]: keys that wait for the page. [`resume`]: what the next start remembers.
//! - [`comments`]: ties the panel of comments to the server and the page.

use std::path::PathBuf;

use adw::prelude::*;
use bytes::Bytes;
use relm4::prelude::*;
use relm4::{adw, gtk};
use rustidocs_document::Kind;
use rustidocs_document::people::Role;
use rustidocs_sheet::{InputContext, Locale};
use shared::names::DocumentId;

use crate::command_line::Options;
use crate::i18n::tr;
use crate::page::{PageInput, PageOutput};
use crate::session::memory::{Last, Memory};
use crate::session::replica::{Broken, SheetReplica, TextReplica};
use crate::session::status::Connection;
use crate::session::status::Status;
use crate::session::url::PageAddress;
use crate::session::{
    Batch, DirectoryError, DirectoryRequest, DocumentHandle, DocumentNews, Person, Server, Session, Settings,
    Wanted, colors,
};
use crate::sheet::page::{SheetInit, SheetPage};
use crate::text::{TextInit, TextPage};
use crate::ui::dialogs;

mod account;
mod actions;
mod asking;
mod comments;
mod files;
mod resume;
mod text_files;
mod type_ahead;
mod window;

pub use account::Start;
pub use asking::{Ask, AskAbout};
use files::NewSheet;
use window::Window;

/// Id of the program on the session bus and for the desktop.
pub const APP_ID: &str = "org.rustidocs.RustiDocs";

/// Opens the window and runs until it is closed. Sheets show and read numbers and dates in the way of
/// `locale`.
///
/// # Errors
///
/// There is no display, or the session's thread cannot start.
pub fn run(options: Options, start: Start, locale: Locale) -> std::io::Result<()> {
    // Without this check relm4 would panic.
    gtk::init().map_err(|_| std::io::Error::other("there is no display"))?;
    if let Err(error) = crate::i18n::start() {
        tracing::warn!(%error, "the translations cannot be used");
    }
    gtk::Window::set_default_icon_name(APP_ID);
    let app = RelmApp::new(APP_ID).with_args(Vec::new());
    // Two windows can belong to two people or to two servers, so each is a process of its own.
    app.allow_multiple_instances(true);
    let (wake, wakes) = relm4::channel();
    let settings = Settings {
        server: options.server.clone(),
        person: options.person.clone(),
        state: start.state.clone(),
    };
    // At most one message is on its way: the session calls again only after the window has taken its news.
    let sender = wake.clone();
    let session = Session::start(settings, move || sender.emit(()))?;
    app.run::<App>(Init { session, wake, wakes, options, start, locale });
    Ok(())
}

/// Everything that the window needs to start.
pub struct Init {
    session: Session,
    wake: relm4::Sender<()>,
    wakes: relm4::Receiver<()>,
    options: Options,
    start: Start,
    locale: Locale,
}

/// The window's state.
pub struct App {
    session: Option<Session>,
    /// A session calls this when it has news.
    wake: relm4::Sender<()>,
    start: Start,
    server: Server,
    person: Person,
    locale: Locale,
    window: Window,
    open: Option<OpenDocument>,
    memory: Memory,
    /// The document of the last window, until this one has opened it.
    last: Option<Last>,
    /// True if the last attempt to read the list of documents succeeded.
    reachable: bool,
    /// The document that this window asked to delete last.
    deleting: Option<DocumentId>,
    /// True from the request for a new document until its answer.
    is_creating: bool,
    /// The edits of a file, until its new document is there.
    from_file: Option<Vec<Bytes>>,
}

struct OpenDocument {
    handle: DocumentHandle,
    page: Page,
    status: Status,
    /// True if there is something to show.
    ready: bool,
    /// True if the page lets the person edit.
    editable: bool,
    /// The place of the person in the last window, until the document has come.
    place: Option<serde_json::Value>,
}

/// A page of any kind. All kinds take the same messages.
enum Page {
    Text(Controller<TextPage>),
    Sheet(Controller<SheetPage>),
}

/// Messages to the window.
#[derive(Debug)]
pub enum AppMsg {
    /// The session has news for the window.
    News,
    /// Opens a document.
    Open(DocumentId, Kind),
    /// Creates a document and opens it.
    Create(Kind),
    /// Opens this file, or asks for one.
    OpenFile(Option<PathBuf>),
    /// Asks for a folder of notes, and opens it.
    OpenFolder,
    /// Creates a document from a file, and opens it.
    FromFile(NewSheet),
    /// Asks where to save the open document as a file.
    SaveFile,
    /// Prints the open document.
    Print,
    /// Opens a dialog.
    Ask(Ask),
    /// Does something with this document, or with the open one.
    AskAbout(AskAbout, Option<DocumentId>),
    /// Renames or deletes a document.
    Request(DirectoryRequest),
    /// Goes to the server of a link. If true, the link is remembered.
    SignIn(PageAddress, bool),
    /// Leaves the server of this address, and removes what is kept of its documents.
    SignOut(PageAddress),
    /// Tells the person something.
    Notice(String),
    /// Removes the data beside the text or the sheets of the open document.
    RemoveOtherRoots,
    /// Begins a comment on the selection.
    Comment,
    /// A message for the open page.
    ToPage(PageInput),
    /// A message from the page with this opening id.
    FromPage(u64, PageOutput),
    /// The person typed a letter that no widget took.
    LostKey,
    /// Puts the keyboard focus into the search field of the sidebar.
    SearchDocuments,
    /// The sidebar has another search or view now.
    Search(Wanted),
    /// Shows the keyboard shortcuts.
    Shortcuts,
    /// Shows name, version and licence of the program.
    About,
    /// The person closes the window.
    Closing,
}

impl Component for App {
    type Init = Init;
    type Input = AppMsg;
    type Output = ();
    type CommandOutput = ();
    type Root = adw::ApplicationWindow;
    type Widgets = ();

    fn init_root() -> adw::ApplicationWindow {
        adw::ApplicationWindow::builder().default_width(1080).default_height(720).title("RustiDocs").build()
    }

    fn init(init: Init, root: adw::ApplicationWindow, sender: ComponentSender<App>) -> ComponentParts<App> {
        resume::restore_size(&root);
        let window = Window::build(&root, &sender);
        actions::install(&root, &sender);
        let news = sender.input_sender().clone();
        relm4::spawn_local(async move {
            while init.wakes.recv().await.is_some() {
                if news.send(AppMsg::News).is_err() {
                    break;
                }
            }
        });
        let mut app = App {
            session: Some(init.session),
            wake: init.wake,
            memory: Memory::read(&init.start.state, &init.options.server),
            last: None,
            start: init.start,
            server: init.options.server,
            person: init.options.person,
            locale: init.locale,
            window,
            open: None,
            reachable: true,
            deleting: None,
            is_creating: false,
            from_file: None,
        };
        app.show_kept_list();
        app.connect_comments();
        if let Some(invitation) = init.options.invitation {
            app.sign_in(invitation, true, &sender);
        } else if let Some((id, kind)) = init.options.document {
            app.open(id, kind, true, &sender);
        } else if let Some(file) = init.options.file {
            sender.input(AppMsg::OpenFile(Some(file)));
        } else {
            app.last = app.memory.last();
        }
        ComponentParts { model: app, widgets: () }
    }

    fn update(&mut self, message: AppMsg, sender: ComponentSender<App>, root: &adw::ApplicationWindow) {
        match message {
            AppMsg::News => self.news(&sender),
            AppMsg::Open(id, kind) => self.open(id, kind, false, &sender),
            AppMsg::Create(kind) => {
                let title = match kind {
                    Kind::Text => tr("Untitled text"),
                    Kind::Sheet => tr("Untitled sheet"),
                };
                self.from_file = None;
                self.create(kind, title.into(), root);
            }
            AppMsg::OpenFile(file) => self.open_file(file, gtk::FileChooserAction::Open, root, &sender),
            AppMsg::OpenFolder => self.open_file(None, gtk::FileChooserAction::SelectFolder, root, &sender),
            AppMsg::FromFile(NewSheet { title, updates }) => {
                self.from_file = Some(updates);
                self.create(Kind::Sheet, title, root);
            }
            AppMsg::SaveFile => self.export(false, root),
            AppMsg::Print => self.export(true, root),
            AppMsg::Ask(ask) => self.ask(ask, root, &sender),
            AppMsg::AskAbout(ask, id) => self.ask_about(ask, id, root, &sender),
            AppMsg::Request(request) => self.request(request),
            AppMsg::SignIn(link, is_remembered) => self.sign_in(link, is_remembered, &sender),
            AppMsg::SignOut(here) => self.sign_out(here, &sender),
            AppMsg::Notice(words) => self.window.toast(&words),
            AppMsg::RemoveOtherRoots => {
                // The button that has the keyboard is about to go.
                sender.input(AppMsg::ToPage(PageInput::Focus));
                if let Some(Err(error)) = self.open.as_ref().map(|open| open.handle.remove_other_roots()) {
                    self.window.toast(&error.to_string());
                }
            }
            AppMsg::Comment => self.window.comments.begin(),
            AppMsg::ToPage(input) if self.is_for_comment(&input) => {}
            AppMsg::ToPage(input) => {
                if let Some(open) = &self.open {
                    open.page.emit(input);
                }
            }
            AppMsg::FromPage(opening_id, output) => self.page_says(opening_id, output),
            AppMsg::LostKey if self.is_creating => GtkWindowExt::set_focus(root, gtk::Widget::NONE),
            AppMsg::LostKey => match &self.open {
                Some(open) => open.page.emit(PageInput::Focus),
                None => drop(self.window.keys.give_up()),
            },
            AppMsg::SearchDocuments => self.window.search_documents(),
            AppMsg::Search(wanted) => {
                if let Some(Err(error)) = self.session.as_ref().map(|session| session.search(wanted)) {
                    self.window.toast(&error.to_string());
                }
            }
            AppMsg::Shortcuts => dialogs::shortcuts(root),
            AppMsg::About => dialogs::about(root),
            AppMsg::Closing => {
                self.finish();
                self.keep_last();
                resume::keep_size(root);
                root.set_visible(false);
                if let Some(session) = self.session.take() {
                    session.close();
                }
                relm4::main_application().quit();
            }
        }
    }
}

impl App {
    /// Asks for a new document. What the person types from now on is meant for it.
    fn create(&mut self, kind: Kind, title: String, root: &adw::ApplicationWindow) {
        let Some(session) = &self.session else { return };
        if let Err(error) = session.request(DirectoryRequest::Create { id: None, kind, title }) {
            return self.window.toast(&error.to_string());
        }
        self.is_creating = true;
        self.window.keys.wait();
        GtkWindowExt::set_focus(root, gtk::Widget::NONE);
    }

    /// Goes on with the open document, because the new one does not come.
    fn keep_page(&mut self) {
        self.is_creating = false;
        self.window.give_back_keys();
        if let Some(open) = &self.open {
            if !open.ready {
                self.window.keys.wait();
            }
            open.page.emit(PageInput::Focus);
        }
    }

    fn open(&mut self, id: DocumentId, kind: Kind, make: bool, sender: &ComponentSender<App>) {
        if self.open.as_ref().is_some_and(|open| open.handle.document == id && open.handle.kind == kind) {
            self.window.fold_sidebar();
            if let Some(open) = &self.open {
                open.page.emit(PageInput::Focus);
            }
            return;
        }
        // The old page may hand a last edit to the session. This must happen before its room is told to end.
        self.finish();
        let Some(session) = &mut self.session else { return };
        let handle = match session.open(id.clone(), kind, make) {
            Ok(handle) => handle,
            Err(error) => {
                self.window.toast(&error.to_string());
                return self.keep_page();
            }
        };
        let Ok(page) = Page::launch(&handle, self.locale, sender) else {
            self.window.show_closed(tr("The document could not be opened."));
            return;
        };
        self.window.show_page(page.widget(), self.server.page(&id).is_some());
        self.window.enable("save-file", true);
        self.window.enable("print", true);
        self.window.select(Some(&id));
        self.note_opened(&id);
        self.open_comments(&handle, &page);
        let status = Status::default();
        self.window.show_status(&status);
        self.window.show_people(&self.person, &[]);
        if !std::mem::take(&mut self.is_creating) {
            self.window.give_back_keys();
        }
        self.window.keys.wait();
        page.emit(PageInput::Focus);
        page.emit(PageInput::Person(self.person.name.clone()));
        self.open = Some(OpenDocument { handle, page, status, ready: false, editable: false, place: None });
        self.keep_last();
        self.show_title();
    }

    /// Makes an edit of the text in an open cell editor, as the page is about to go.
    fn finish(&self) {
        if let Some(open) = &self.open {
            open.page.finish();
        }
    }

    fn close_page(&mut self) {
        self.open = None;
        self.window.show_nothing();
        self.show_title();
    }

    fn close_page_as(&mut self, words: &str) {
        self.open = None;
        self.window.show_closed(words);
        self.show_title();
    }

    fn news(&mut self, sender: &ComponentSender<App>) {
        let Some(session) = &self.session else { return };
        let Batch { document, directory, found, created, has_new_copy, notices } = session.take();
        let has_new_rows = directory.is_some() || found.is_some();
        if let Some(news) = document {
            self.document_news(news);
        }
        let is_answered = directory.is_some();
        match directory {
            Some(Ok(listing)) => {
                self.reachable = true;
                self.memory.keep_list(&listing.entries);
                let open = self.open.as_ref().map(|open| &open.handle.document);
                self.window.show_documents(listing, open);
                self.show_title();
            }
            Some(Err(DirectoryError::Unreachable)) => {
                self.reachable = false;
                let words =
                    tr!("{server} cannot be reached. It is tried again.", server = self.server.place());
                self.window.show_no_documents(&words);
            }
            Some(Err(error)) => {
                if matches!(error, DirectoryError::Barred(_)) {
                    self.window.offer(Role::Read, false);
                    self.forget_list();
                }
                self.window.show_no_documents(&error.to_string());
            }
            None => {}
        }
        if is_answered {
            self.resume(sender);
        }
        if let Some((wanted, found)) = found {
            let open = self.open.as_ref().map(|open| &open.handle.document);
            self.window.sidebar.show_found(wanted, found.map(|found| found.entries), open);
            self.show_title();
        }
        if has_new_copy || has_new_rows {
            self.mark_offline_documents();
        }
        if let Some((id, kind)) = created {
            self.open(id.clone(), kind, false, sender);
            self.fill_from_file(&id, kind);
        }
        if self.is_creating && !notices.is_empty() {
            self.keep_page();
        }
        for notice in notices {
            self.window.toast(&notice.words);
        }
    }

    /// Puts the edits of a file into the document that was created for them.
    fn fill_from_file(&mut self, id: &DocumentId, kind: Kind) {
        let Some(updates) = self.from_file.take().filter(|_| kind == Kind::Sheet) else { return };
        // If the new document could not be opened, the old one is still there.
        let Some(open) = self.open.as_ref().filter(|open| open.handle.document == *id) else { return };
        for update in &updates {
            if let Err(error) = open.handle.edit(update.clone()) {
                return self.window.toast(&error.to_string());
            }
        }
        open.page.emit(PageInput::Updates(updates));
    }

    fn document_news(&mut self, news: DocumentNews) {
        let Some(open) = self.open.as_mut().filter(|open| open.handle.opening_id == news.opening_id) else {
            return;
        };
        if !news.updates.is_empty() {
            open.page.emit(PageInput::Updates(news.updates));
        }
        if let Some(list) = &news.other_roots {
            self.window.other_roots.show(list);
        }
        if let Some(status) = news.status {
            open.page.emit(PageInput::Online(status.connection == Connection::Online));
            if status.is_unavailable || open.status.is_unavailable {
                self.window.show_availability(&status);
            }
            self.window.show_status(&status);
            open.status = status;
        }
        if let Some(mut peers) = news.peers {
            let mut own = colors::tell_apart(open.handle.client, &self.person, &mut peers);
            // The others see the name that the token gives.
            own.name = open.status.access.name.clone().unwrap_or(own.name);
            self.window.show_people(&own, &peers);
            open.page.emit(PageInput::Person(own.name));
            open.page.emit(PageInput::Peers(peers));
        }
        let is_first = news.ready && !open.ready;
        open.ready |= news.ready;
        let editable = open.ready && open.status.may_write();
        if open.editable != editable {
            open.editable = editable;
            open.page.emit(PageInput::Editable(editable));
        }
        if is_first {
            open.place.take().into_iter().for_each(|place| open.page.emit(PageInput::Place(place)));
            open.page.emit(PageInput::Arrived);
            open.page.emit(PageInput::Focus);
        }
        open.page.emit(PageInput::Retry);
        if let Some(closed) = news.closed {
            // The person who deleted the document needs no message about it.
            if self.deleting.take_if(|id| *id == open.handle.document).is_some() {
                self.close_page();
            } else {
                self.close_page_as(&closed.words);
            }
        }
    }

    fn page_says(&mut self, opening_id: u64, output: PageOutput) {
        if self.open.as_ref().is_none_or(|open| open.handle.opening_id != opening_id) {
            return;
        }
        match output {
            PageOutput::TakesKeys if self.is_creating => {}
            PageOutput::TakesKeys => self.window.keys.replay(),
            PageOutput::Summary(words) => {
                self.window.summarize(&words);
                self.window.comments.touch();
            }
            PageOutput::UndoState { can_undo, can_redo } => self.window.show_undo(can_undo, can_redo),
            PageOutput::Notice(words) => self.window.toast(&words),
            PageOutput::Failed(words) => self.close_page_as(&words),
        }
    }

    fn request(&mut self, request: DirectoryRequest) {
        // The page closes when the session reports that the document is gone.
        if let DirectoryRequest::Delete(id) = &request {
            self.deleting = Some(id.clone());
        }
        if let Some(session) = &self.session
            && let Err(error) = session.request(request)
        {
            self.window.toast(&error.to_string());
        }
    }

    fn title(&self, id: &DocumentId) -> String {
        self.window.sidebar.entry(id).map_or_else(|| id.to_string(), |entry| entry.title)
    }

    fn show_title(&self) {
        let open = self.open.as_ref().map(|open| self.title(&open.handle.document));
        self.window.show_title(open.as_deref());
        if let Some((open, title)) = self.open.as_ref().zip(open) {
            open.page.emit(PageInput::Title(title));
        }
    }
}

impl Page {
    fn launch(
        handle: &DocumentHandle,
        locale: Locale,
        sender: &ComponentSender<App>,
    ) -> Result<Page, Broken> {
        let (handle, opening_id) = (handle.clone(), handle.opening_id);
        let (to, from) = (sender.input_sender(), move |output| AppMsg::FromPage(opening_id, output));
        Ok(match handle.kind {
            Kind::Text => {
                let replica = TextReplica::new(handle.client)?;
                Page::Text(TextPage::builder().launch(TextInit { handle, replica }).forward(to, from))
            }
            Kind::Sheet => {
                let mut replica = SheetReplica::new(handle.client)?;
                replica.set_input_context(InputContext { locale, year: None });
                Page::Sheet(SheetPage::builder().launch(SheetInit { handle, replica }).forward(to, from))
            }
        })
    }

    fn widget(&self) -> &gtk::Widget {
        match self {
            Page::Text(page) => page.widget().upcast_ref(),
            Page::Sheet(page) => page.widget().upcast_ref(),
        }
    }

    /// Turns text that is still being typed into an edit. This is a direct call, because nobody would read a
    /// message after the page is gone.
    fn finish(&self) {
        match self {
            // In a text every letter becomes an edit at once.
            Page::Text(_) => {}
            Page::Sheet(page) => page.model().finish(),
        }
    }

    fn emit(&self, input: PageInput) {
        match self {
            Page::Text(page) => page.emit(input),
            Page::Sheet(page) => page.emit(input),
        }
    }
}
