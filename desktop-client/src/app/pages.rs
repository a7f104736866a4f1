//! Switching documents. Recent pages are hidden rather than closed, so they keep their undo history,
//! selection and scroll position.

use std::rc::Rc;

use gtk::prelude::*;
use relm4::gtk;
use relm4::prelude::*;
use rustidocs_document::DocumentKind;
use rustidocs_document::guard::EnginePanic;
use rustidocs_document::other_roots::OtherRoots;
use rustidocs_sheet::{InputContext, Locale};
use shared::names::DocumentId;

use super::{App, AppMsg};
use crate::i18n::tr;
use crate::page::{PageInput, PageOutput};
use crate::session::collaborator::Peer;
use crate::session::limits::HIDDEN_PAGES_MAX;
use crate::session::replica::{SheetReplica, TextReplica};
use crate::session::status::DocumentStatus;
use crate::session::{DocumentEntry, DocumentHandle, OpenRequestId, SendError};
use crate::sheet::page::{SheetInit, SheetPage};
use crate::text::{TextInit, TextPage};
use crate::ui::comments::CommentTarget;

/// A document and its page.
pub(super) struct OpenDocument {
    pub(super) handle: DocumentHandle,
    pub(super) page: Page,
    /// The interface through which the comments panel accesses the page.
    pub(super) subject: Rc<dyn CommentTarget>,
    pub(super) other_roots: OtherRoots,
    pub(super) status: DocumentStatus,
    pub(super) peers: Vec<Peer>,
    /// True if the page has content to display.
    pub(super) ready: bool,
    /// True if the user can edit the page.
    pub(super) editable: bool,
    /// The user's position in the document from the previous run. It is applied once the document has loaded.
    pub(super) place: Option<serde_json::Value>,
}

/// An editor page for any kind of document. All page types accept the same messages.
pub(super) enum Page {
    Text(Controller<TextPage>),
    Sheet(Controller<SheetPage>),
}

impl App {
    pub(super) fn open(
        &mut self,
        id: DocumentId,
        kind: DocumentKind,
        make: bool,
        sender: &ComponentSender<App>,
    ) {
        if self.open.as_ref().is_some_and(|open| open.matches(&id, kind)) {
            self.window.collapse_sidebar();
            return self.send_to_page(PageInput::Focus);
        }
        // The old page may submit a final edit to the session. That must happen before its room is closed.
        self.commit_input();
        let open = match self.take_page(&id, kind, make, sender) {
            Ok(open) => open,
            Err(error) => {
                self.window.toast(&error.to_string());
                return self.keep_page_as_fallback();
            }
        };
        self.window.show_page(open.page.widget(), self.server.document_url(&id).is_some());
        self.window.enable("save-file", true);
        self.window.enable("print", true);
        self.window.sidebar.select(Some(&id));
        self.mark_opened(&id);
        self.unsaved_bars.remove(&id).inspect(WidgetExt::unparent);
        self.open_comments(&open);
        self.window.other_roots.show(&open.other_roots);
        self.window.show_status(&open.status);
        if !std::mem::take(&mut self.is_creating) {
            self.window.discard_type_ahead();
        }
        self.window.keys.start_buffering();
        open.page.emit(PageInput::Focus);
        if let Some(previous) = self.open.replace(open).filter(|previous| previous.ready) {
            previous.page.emit(PageInput::Online(false));
            previous.page.emit(PageInput::Peers(Vec::new()));
            self.hidden.insert(0, previous);
        }
        // The session has one room per document id, regardless of the document's kind.
        self.hidden.retain(|hidden| hidden.handle.document != id);
        self.hidden.truncate(HIDDEN_PAGES_MAX);
        self.release_closed_pages();
        self.publish_user_name();
        self.save_last_document();
        self.show_title();
    }

    /// Replaces the open page with a new one, at the same position.
    pub(super) fn reopen(&mut self, sender: &ComponentSender<App>) {
        self.commit_input();
        let Some(old) = self.open.take() else { return };
        self.open(old.handle.document.clone(), old.handle.kind, false, sender);
        if let Some(open) = &mut self.open {
            open.place = old.position();
        }
    }

    /// Commits text that is still being typed. This is a direct call because the page no longer processes
    /// messages once it has closed.
    pub(super) fn commit_input(&self) {
        // In a text document, every keystroke is committed immediately.
        if let Some(OpenDocument { page: Page::Sheet(page), .. }) = &self.open {
            page.model().commit_input();
        }
    }

    /// Sends `input` to the open page, if there is one.
    pub(super) fn send_to_page(&self, input: PageInput) {
        if let Some(open) = &self.open {
            open.page.emit(input);
        }
    }

    pub(super) fn close_page(&mut self) {
        self.open = None;
        self.release_closed_pages();
        self.window.show_empty_state();
        self.show_title();
    }

    pub(super) fn close_page_with_message(&mut self, message: &str) {
        self.open = None;
        self.release_closed_pages();
        self.window.show_closed(message);
        self.show_title();
    }

    /// Closes hidden documents that are no longer in the document list because they were deleted or access
    /// was revoked.
    pub(super) fn close_unlisted_pages(&mut self, list: &[DocumentEntry]) {
        self.hidden.retain(|hidden| {
            let is_in = |list: &[DocumentEntry]| list.iter().any(|entry| entry.id == hidden.handle.document);
            is_in(list) || !is_in(self.memory.list())
        });
        self.release_closed_pages();
    }

    pub(super) fn handle_hidden_output(&mut self, page: OpenRequestId, output: PageOutput) {
        match output {
            PageOutput::Notice(message) => self.window.toast(&message),
            PageOutput::Failed(_) => {
                self.hidden.retain(|hidden| hidden.handle.opening_id != page);
                self.release_closed_pages();
            }
            _ => {}
        }
    }

    /// Switches the session to a document. Returns the document's hidden page if it has one, and otherwise
    /// creates a new page.
    fn take_page(
        &mut self,
        id: &DocumentId,
        kind: DocumentKind,
        make: bool,
        sender: &ComponentSender<App>,
    ) -> Result<OpenDocument, SendError> {
        if let Some(index) = self.hidden.iter().position(|hidden| hidden.matches(id, kind)) {
            self.session.show(&self.hidden[index].handle)?;
            let open = OpenDocument { peers: Vec::new(), ..self.hidden.remove(index) };
            open.page.emit(PageInput::Returned);
            return Ok(open);
        }
        let handle = self.session.open(id.clone(), kind, make)?;
        let Ok(page) = Page::launch(&handle, self.locale, sender) else {
            self.close_page_with_message(tr("Couldn’t open the document."));
            return Err(SendError::Ended);
        };
        if let Page::Sheet(page) = &page {
            page.model().filters.set(self.memory.filters(id));
        }
        Ok(OpenDocument {
            handle,
            subject: page.comment_target(),
            page,
            status: DocumentStatus::default(),
            other_roots: OtherRoots::default(),
            peers: Vec::new(),
            ready: false,
            editable: false,
            place: None,
        })
    }

    /// Lets the session close the documents that no longer have a page.
    fn release_closed_pages(&self) {
        self.session
            .retain(self.open.iter().chain(&self.hidden).map(|open| open.handle.opening_id).collect());
    }
}

impl OpenDocument {
    /// Returns the caret or cell selection, for [`PageInput::Place`].
    pub(super) fn position(&self) -> Option<serde_json::Value> {
        match &self.page {
            _ if !self.ready => self.place.clone(),
            Page::Text(page) => page.model().position(),
            Page::Sheet(page) => page.model().position(),
        }
    }

    fn matches(&self, id: &DocumentId, kind: DocumentKind) -> bool {
        self.handle.document == *id && self.handle.kind == kind
    }
}

impl Page {
    fn launch(
        handle: &DocumentHandle,
        locale: Locale,
        sender: &ComponentSender<App>,
    ) -> Result<Page, EnginePanic> {
        let (handle, opening_id) = (handle.clone(), handle.opening_id);
        let (to, from) = (sender.input_sender(), move |output| AppMsg::FromPage(opening_id, output));
        Ok(match handle.kind {
            DocumentKind::Text => {
                let replica = TextReplica::new(handle.client)?;
                Page::Text(TextPage::builder().launch(TextInit { handle, replica }).forward(to, from))
            }
            DocumentKind::Sheet => {
                let mut replica = SheetReplica::new(handle.client)?;
                replica.set_input_context(InputContext { locale, year: None });
                Page::Sheet(SheetPage::builder().launch(SheetInit { handle, replica }).forward(to, from))
            }
        })
    }

    fn comment_target(&self) -> Rc<dyn CommentTarget> {
        match self {
            Page::Text(page) => page.model().comment_target(),
            Page::Sheet(page) => page.model().comment_target(),
        }
    }

    fn widget(&self) -> &gtk::Widget {
        match self {
            Page::Text(page) => page.widget().upcast_ref(),
            Page::Sheet(page) => page.widget().upcast_ref(),
        }
    }

    pub(super) fn emit(&self, input: PageInput) {
        // Unlike the controller's `emit`, this does not panic while the application shuts its pages down.
        match self {
            Page::Text(page) => page.sender().emit(input),
            Page::Sheet(page) => page.sender().emit(input),
        }
    }
}
