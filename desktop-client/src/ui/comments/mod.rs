//! The comments panel next to a page. The page plugs in as a [`CommentTarget`].
//!
//! # Layout
//!
//! - `list`: the threads, each a `card`. `composer`: the comment editor.

use std::cell::{Cell, RefCell};
use std::rc::{Rc, Weak};
use std::time::Duration;

use adw::prelude::*;
use gtk::glib;
use relm4::{adw, gtk};
use rustidocs_document::DocumentKind;
use rustidocs_document::users::AccessRole;
use rustidocs_document::users::member::{MemberState, TeamMember};
use rustidocs_editor::comments::{
    COMMENT_CHARS_MAX, CommentAction, CommentAnchor, CommentLocation, Thread, ThreadList, ThreadState,
};
use shared::names::DocumentId;

use super::accessible::named;
use crate::i18n::{tr, trn};
use crate::session::changes::ChangeTopic;
use crate::session::comments::CommentStore;
use crate::session::status::{ConnectionStatus, DocumentStatus};
use crate::ui::status_bar::StatusBar;
use crate::ui::watch::Watch;

mod card;
mod composer;
mod list;

use card::Card;
use composer::{Composer, Draft};
use list::ThreadListView;

/// Interval for retrying unsent commands and failed reads.
const RETRY_EVERY_S: u32 = 3;

/// Idle time before anchors are resolved, so typing never waits for that.
const CALM: Duration = Duration::from_millis(400);

/// Panel width in pixels.
const WIDTH: i32 = 300;

/// A text document or spreadsheet that can be commented on.
pub trait CommentTarget {
    /// Creates an anchor for the selected text or active cell.
    fn selection_anchor(&self) -> Option<CommentAnchor>;
    /// Marks exactly these threads. Returns the location of each.
    fn mark(&self, threads: &[&Thread]) -> Vec<Option<CommentLocation>>;
    /// Returns the id of a marked thread at the caret or the active cell.
    fn at_caret(&self) -> Option<String>;
    /// Navigates to a thread's location.
    fn reveal(&self, thread: &Thread);
    /// Grabs keyboard focus.
    fn focus(&self);
}

/// A user action in the panel.
#[derive(Debug, Clone)]
enum Intent {
    /// Starts a comment, or a suggestion if true.
    Begin(bool),
    /// Navigates to the thread with this id.
    Reveal(String),
    Reply(String),
    /// Submits the composer's content.
    Submit,
    Cancel,
    Do(CommentAction),
    /// Resends the rejected command with this id.
    Retry(String),
    Discard(String),
    /// The list should show a different subset of the threads.
    Redraw,
}

/// Handles the widgets' intents.
type IntentHandler = Rc<dyn Fn(Intent)>;

/// The panel, and its button for the header.
pub struct Comments {
    flap: adw::Flap,
    button: gtk::ToggleButton,
    count: gtk::Label,
    list: ThreadListView,
    composer: Composer,
    store: RefCell<Option<Rc<CommentStore>>>,
    open: RefCell<Option<DocumentThreads>>,
    /// The user's chosen name.
    name: RefCell<String>,
    calm: RefCell<Option<glib::SourceId>>,
    /// `Some` while requests are in flight. True if another round must follow immediately.
    syncing: Cell<Option<bool>>,
    /// The task that sends these requests.
    requests: Cell<Option<glib::JoinHandle<()>>>,
    notify: Box<dyn Fn(String)>,
    status_bar: StatusBar,
}

struct DocumentThreads {
    id: DocumentId,
    kind: DocumentKind,
    subject: Rc<dyn CommentTarget>,
    status: DocumentStatus,
    threads: Vec<Thread>,
    revision: String,
    /// The thread at the caret as of the last check.
    at_caret: Option<String>,
    /// False until a read succeeds, and after one has failed.
    is_current: bool,
    _watch: Option<Watch>,
}

impl Comments {
    /// Places the panel next to the pages. `notify` shows the user a message.
    pub fn new(
        pages: &impl IsA<gtk::Widget>,
        status_bar: StatusBar,
        notify: impl Fn(String) + 'static,
    ) -> Rc<Comments> {
        let comments = Rc::new_cyclic(|this: &Weak<Comments>| {
            let this = this.clone();
            // Handling the intent may remove the widget that sent it.
            let act: IntentHandler = Rc::new(move |intent| {
                let this = this.clone();
                glib::idle_add_local_full(glib::Priority::HIGH, move || {
                    this.upgrade().inspect(|this| this.handle_intent(intent.clone()));
                    glib::ControlFlow::Break
                });
            });
            let (list, composer) = (ThreadListView::new(&act), Composer::new(&act));
            let panel = gtk::Box::builder()
                .orientation(gtk::Orientation::Vertical)
                .width_request(WIDTH)
                .hexpand(false)
                .css_classes(["background"])
                .build();
            panel.append(list.widget());
            panel.append(composer.widget());
            let flap = adw::Flap::builder()
                .content(pages)
                .flap(&panel)
                .separator(&gtk::Separator::new(gtk::Orientation::Vertical))
                .flap_position(gtk::PackType::End)
                .reveal_flap(false)
                .locked(true)
                .swipe_to_open(false)
                .build();
            let (button, count): (gtk::ToggleButton, _) = (named(tr("Comments")), gtk::Label::new(None));
            let face = gtk::Box::new(gtk::Orientation::Horizontal, 4);
            face.set_halign(gtk::Align::Center);
            face.append(&gtk::Image::from_icon_name("user-available-symbolic"));
            face.append(&count);
            button.set_child(Some(&face));
            button.set_focus_on_click(false);
            flap.bind_property("reveal-flap", &button, "active").bidirectional().sync_create().build();
            let (store, open, name, calm, syncing, requests) = Default::default();
            let notify = Box::new(notify);
            Comments {
                flap,
                button,
                count,
                list,
                composer,
                store,
                open,
                name,
                calm,
                syncing,
                requests,
                notify,
                status_bar,
            }
        });
        let this = Rc::downgrade(&comments);
        comments
            .flap
            .connect_reveal_flap_notify(move |_| _ = this.upgrade().inspect(|this| this.on_toggled()));
        let this = Rc::downgrade(&comments);
        glib::timeout_add_seconds_local(RETRY_EVERY_S, move || {
            this.upgrade().inspect(|this| this.retry()).is_some().into()
        });
        comments
    }

    /// The pages with the panel.
    pub fn widget(&self) -> &adw::Flap {
        &self.flap
    }

    /// The button that shows the panel.
    pub fn button(&self) -> &gtk::ToggleButton {
        &self.button
    }

    /// Connects to a server under this user name.
    pub fn connect(&self, store: CommentStore, name: &str) {
        self.store.replace(Some(Rc::new(store)));
        self.name.replace(name.to_owned());
    }

    /// Shows the comments of a document.
    pub fn open(self: &Rc<Self>, id: DocumentId, kind: DocumentKind, subject: Rc<dyn CommentTarget>) {
        let threads = self.store().map(|store| store.cached_threads(&id)).unwrap_or_default();
        self.composer.show_for(&id);
        let this = Rc::downgrade(self);
        let changed = move || _ = this.upgrade().inspect(|this| this.sync());
        let _watch = self
            .store()
            .map(|store| Watch::new(store.api.clone(), ChangeTopic::Document(id.to_string()), changed));
        let (status, revision, at_caret, is_current) = Default::default();
        self.open.replace(Some(DocumentThreads {
            id,
            kind,
            subject,
            status,
            threads,
            revision,
            at_caret,
            is_current,
            _watch,
        }));
        self.button.set_visible(true);
        self.draw();
    }

    /// Detaches from the document.
    pub fn close(&self) {
        self.open.take();
        self.status_bar.set_pending_comments(0);
        self.button.set_visible(false);
        self.flap.set_reveal_flap(false);
    }

    /// Updates the user's access level and the connection state.
    pub fn set_status(self: &Rc<Self>, status: &DocumentStatus) {
        let old = self.open.borrow_mut().as_mut().map(|it| std::mem::replace(&mut it.status, status.clone()));
        if old.as_ref().is_some_and(|old| old.connection != status.connection) {
            // A request on a dead connection would wait for its full timeout.
            self.requests.take().inspect(glib::JoinHandle::abort);
            self.syncing.set(None);
        }
        if old.is_some_and(|old| old.connection != status.connection || old.access != status.access) {
            self.draw();
            self.sync();
        }
    }

    /// Notes that the document or the selection has changed.
    pub fn touch(self: &Rc<Self>) {
        let this = Rc::downgrade(self);
        let timer = glib::timeout_add_local_once(CALM, move || {
            if let Some(this) = this.upgrade() {
                this.calm.take();
                this.draw();
            }
        });
        self.calm.replace(Some(timer)).into_iter().for_each(glib::SourceId::remove);
    }

    /// Starts a comment on the selection.
    pub fn begin(self: &Rc<Self>) {
        self.handle_intent(Intent::Begin(false));
    }

    /// Runs an action such as `text.undo` in the focused field. Returns false if there is none.
    pub fn try_activate(&self, action: &str) -> bool {
        self.composer.focused().inspect(|field| _ = field.activate_action(action, None)).is_some()
    }

    fn store(&self) -> Option<Rc<CommentStore>> {
        self.store.borrow().clone()
    }

    fn on_toggled(self: &Rc<Self>) {
        self.draw();
        let has_team = self.open.borrow().as_ref().is_some_and(|open| open.status.access.team);
        let Some(store) = self.store().filter(|_| has_team && self.flap.reveals_flap()) else {
            return self.composer.set_mention_names(Vec::new());
        };
        let this = Rc::clone(self);
        relm4::spawn_local(async move {
            // Without the list, a name can still be typed.
            let members: Vec<TeamMember> = store.api.field("/members", "members").await.unwrap_or_default();
            let is_person = |it: &TeamMember| matches!(it.state, MemberState::Active | MemberState::Invited);
            this.composer
                .set_mention_names(members.into_iter().filter(is_person).map(|it| it.name).collect());
        });
    }

    fn handle_intent(self: &Rc<Self>, intent: Intent) {
        let open =
            self.open.borrow().as_ref().map(|it| (it.id.clone(), it.subject.clone(), it.status.clone()));
        let Some(((id, subject, status), store)) = open.zip(self.store()) else { return };
        let send = |action| {
            let name = status.access.name.clone().unwrap_or_else(|| self.name.borrow().clone());
            let pushed = store.push(&id, &name, action).map_err(&self.notify);
            self.sync();
            pushed.is_ok()
        };
        let thread = |id: &str| self.threads().into_iter().find(|thread| thread.id == id);
        let too_long = || {
            (self.notify)(tr!(
                "Comments and quoted text are limited to {count} characters each.",
                count = COMMENT_CHARS_MAX
            ))
        };
        match intent {
            Intent::Begin(_) if status.access.role < AccessRole::Comment => {}
            Intent::Begin(suggests) => match subject.selection_anchor() {
                None => (self.notify)(tr("Select some text first.").to_owned()),
                Some(anchor) if anchor.quote().chars().count() > COMMENT_CHARS_MAX => too_long(),
                Some(anchor) => {
                    self.flap.set_reveal_flap(true);
                    self.list.show_open();
                    self.composer.begin(id.clone(), Draft::New { anchor, suggests });
                }
            },
            Intent::Reveal(wanted) => {
                thread(&wanted).inspect(|thread| subject.reveal(thread));
                self.list.set_active(Some(wanted));
                if self.flap.is_folded() {
                    self.flap.set_reveal_flap(false);
                }
            }
            Intent::Reply(wanted) => {
                thread(&wanted).into_iter().for_each(|it| self.composer.begin(id.clone(), Draft::Reply(it)));
            }
            Intent::Submit if self.composer.is_too_long() => too_long(),
            Intent::Submit if !self.composer.action().is_some_and(send) => {}
            Intent::Submit | Intent::Cancel => {
                subject.focus();
                self.composer.end();
            }
            Intent::Do(action) => _ = send(action),
            Intent::Retry(command) => {
                store.set_rejection(&command, None);
                self.sync();
            }
            Intent::Discard(command) => store.discard(&command),
            Intent::Redraw => {}
        }
        self.draw();
    }

    /// Returns the open document's threads, including unsent comments.
    fn threads(&self) -> Vec<Thread> {
        let (Some(open), Some(store)) = (&*self.open.borrow(), self.store()) else { return Vec::new() };
        let mut threads = open.threads.clone();
        let unsent = store.unsent(&open.id);
        unsent.iter().filter(|it| it.refusal.is_none()).for_each(|it| it.merge_into(&mut threads));
        threads
    }

    fn draw(&self) {
        let threads = self.threads();
        let (Some(open), Some(store)) = (&mut *self.open.borrow_mut(), self.store()) else { return };
        let marked: Vec<&Thread> = threads.iter().filter(|it| it.state == ThreadState::Open).collect();
        let (count, mut places) = (marked.len(), open.subject.mark(&marked).into_iter());
        let at_caret = open.subject.at_caret();
        if std::mem::replace(&mut open.at_caret, at_caret.clone()) != at_caret {
            self.list.set_active(at_caret);
        }
        self.status_bar.set_pending_comments(store.unsent(&open.id).len());
        self.count.set_label(&count.to_string());
        self.count.set_visible(count > 0);
        self.count.set_css_classes(if marked.iter().any(|it| it.for_me) { &["accent"] } else { &[] });
        self.button.set_tooltip_text(Some(&trn!(
            "{count} open comment",
            "{count} open comments",
            count,
            count
        )));
        if !self.flap.reveals_flap() {
            return;
        }
        let (role, unsent) = (open.status.access.role, store.unsent(&open.id));
        let (refused, waiting): (Vec<_>, Vec<_>) = unsent.into_iter().partition(|it| it.refusal.is_some());
        let card = |thread: Thread| {
            let place = if thread.state == ThreadState::Open { places.next().flatten() } else { None };
            let is_waiting = waiting.iter().any(|it| it.thread() == thread.id);
            Card::new(thread, place, is_waiting, role)
        };
        self.list.update_buttons(role >= AccessRole::Comment, open.kind == DocumentKind::Text);
        self.list.show(threads.into_iter().map(card).collect(), refused);
    }

    /// Sends pending commands and fetches other users' comments.
    fn sync(self: &Rc<Self>) {
        let Some(store) = self.store() else { return };
        if self.syncing.replace(Some(true)).is_some() {
            return;
        }
        let this = Rc::clone(self);
        self.requests.set(Some(relm4::spawn_local(async move {
            while this.syncing.replace(Some(false)) == Some(true) {
                this.send(&store).await;
                this.read(&store).await;
            }
            this.syncing.set(None);
        })));
    }

    fn retry(self: &Rc<Self>) {
        let is_stale = self.open.borrow().as_ref().is_some_and(|open| !open.is_current);
        if is_stale || self.store().is_some_and(|store| store.has_pending()) {
            self.sync();
        }
    }

    async fn send(&self, store: &Rc<CommentStore>) {
        while let Some((sent, outcome)) = store.send_next().await {
            match outcome {
                Ok(thread) => self.update_if_current(store, &sent.document, |open| {
                    let at = open.threads.iter().position(|it| it.id == sent.thread());
                    open.threads
                        .splice(at.map_or(open.threads.len()..open.threads.len(), |at| at..at + 1), thread);
                }),
                Err(why) => {
                    (self.notify)(tr!("Couldn’t save your comment. {why}", why));
                    self.draw();
                }
            }
        }
    }

    async fn read(&self, store: &Rc<CommentStore>) {
        let online = |open: &&DocumentThreads| open.status.connection == ConnectionStatus::Online;
        let open = self.open.borrow().as_ref().filter(online).map(|it| (it.id.clone(), it.revision.clone()));
        let (Some((id, known)), name) = (open, self.name.borrow().clone()) else { return };
        let list = store.read(&id, &name, &known).await;
        if let Some(open) = self.open.borrow_mut().as_mut().filter(|open| open.id == id) {
            open.is_current = list.is_ok();
        }
        // The status bar reports a lost connection.
        if let Ok(ThreadList { revision, threads: Some(threads) }) = list {
            self.update_if_current(store, id.as_str(), |open| {
                (open.revision, open.threads) = (revision, threads)
            });
        }
    }

    /// Applies a response, unless the user has since switched documents or servers.
    fn update_if_current(
        &self,
        from: &Rc<CommentStore>,
        document: &str,
        change: impl FnOnce(&mut DocumentThreads),
    ) {
        let is_here = self.store().is_some_and(|store| Rc::ptr_eq(&store, from));
        self.open.borrow_mut().as_mut().filter(|open| is_here && open.id.as_str() == document).map(change);
        self.draw();
    }
}
