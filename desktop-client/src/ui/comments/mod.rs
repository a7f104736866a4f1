//! The comments panel next to a document. Each editor integrates with it by implementing [`CommentTarget`].
//!
//! # Layout
//!
//! - `list`: the thread list, with one `card` per thread. `margin` aligns the cards with the commented lines.
//! - `drafts`: the comments being written, each in a `composer`. `mentions` completes names.
//! - `sync`: sends commands and fetches threads.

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
    COMMENT_CHARS_MAX, Comment, CommentAction, CommentAnchor, CommentLocation, Thread, ThreadState,
};
use rustidocs_runtime::rng;
use shared::names::DocumentId;

use super::accessible::with_accessible_name;
use super::icons::{flat_button, icon};
use crate::i18n::{tr, trn};
use crate::session::changes::ChangeTopic;
use crate::session::comments::{CommentStore, new_thread};
use crate::session::status::DocumentStatus;
use crate::ui::status_bar::StatusBar;
use crate::ui::watch::Watch;
use crate::ui::weak;
use crate::ui::widgets::hbox;

mod card;
mod composer;
mod drafts;
mod list;
mod margin;
mod mentions;
mod sync;

use card::Card;
use composer::Composer;
use drafts::Drafts;
use list::ThreadListView;

/// Interval for retrying unsent commands and failed reads.
const RETRY_EVERY_S: u32 = 3;

/// How long the user must be idle before comment anchors are resolved, so that resolving them does not slow
/// down typing.
const CALM: Duration = Duration::from_millis(400);

const ICON: &str = "comment";

/// Panel width in pixels.
const WIDTH: i32 = 300;

/// A text document or spreadsheet that can be commented on.
pub trait CommentTarget {
    /// Creates an anchor for the selected text or active cell.
    fn selection_anchor(&self) -> Option<CommentAnchor>;
    /// Highlights the given threads and clears all other highlights. Returns each thread's location.
    fn mark(&self, threads: &[&Thread]) -> Vec<Option<CommentLocation>>;
    /// Returns the id of a marked thread at the caret or the active cell.
    fn at_caret(&self) -> Option<String>;
    /// Navigates to a thread's location.
    fn reveal(&self, thread: &Thread);
    /// Grabs keyboard focus.
    fn focus(&self);
    /// Returns the top of a marked thread's line, in the coordinates of a widget.
    fn line_top(&self, _thread: &str, _within: &gtk::Widget) -> Option<i32> {
        None
    }
    /// Returns the position of the Comment button relative to a widget, if the selected text is visible.
    fn beside_selection(&self, _within: &gtk::Widget) -> Option<(f64, f64)> {
        None
    }
}

/// A user action in the panel.
#[derive(Debug, Clone)]
enum Intent {
    /// Starts a new comment, or a suggestion if the flag is true.
    Begin(bool),
    /// Navigates to the thread with this id.
    Reveal(String),
    /// Highlights the thread with this id, and shows its reply box.
    Activate(String),
    Edit {
        thread: String,
        comment: Comment,
    },
    Submit(Weak<Composer>),
    Cancel(Weak<Composer>),
    Do(CommentAction),
    /// Resends the rejected command with this id.
    Retry(String),
    Discard(String),
    /// The list should show a different subset of the threads.
    Redraw,
}

/// A callback that handles an [`Intent`] from a widget.
type IntentHandler = Rc<dyn Fn(Intent)>;

/// The comments panel and its header bar button.
pub struct Comments {
    /// Contains both the pages and the comments panel.
    pub(crate) flap: adw::Flap,
    pub(crate) button: gtk::ToggleButton,
    count: gtk::Label,
    list: ThreadListView,
    /// The Comment button shown next to the selected text.
    offer: gtk::Button,
    drafts: Drafts,
    store: RefCell<Option<Rc<CommentStore>>>,
    open: RefCell<Option<DocumentThreads>>,
    /// The user's chosen name.
    name: RefCell<String>,
    calm: RefCell<Option<glib::SourceId>>,
    /// `Some` while requests are in flight. The value is true if another sync must start as soon as they
    /// finish.
    syncing: Cell<Option<bool>>,
    /// The task that sends the sync requests.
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
    change_token: String,
    active: Option<String>,
    /// The thread at the caret as of the last check.
    at_caret: Option<String>,
    /// True if the most recent attempt to fetch the threads succeeded.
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
            let (list, drafts) = (ThreadListView::new(&act), Drafts::new(&act));
            let (panel, offer) = (&list.root, add_comment_button(&act));
            panel.set_width_request(WIDTH);
            panel.set_hexpand(false);
            panel.add_css_class("background");
            let content = gtk::Overlay::builder().child(pages).build();
            content.add_overlay(&offer);
            let flap = adw::Flap::builder()
                .content(&content)
                .flap(panel)
                .separator(&gtk::Separator::new(gtk::Orientation::Vertical))
                .flap_position(gtk::PackType::End)
                .reveal_flap(false)
                .locked(true)
                .swipe_to_open(false)
                .build();
            let (button, count): (gtk::ToggleButton, _) =
                (with_accessible_name(tr("Comments")), gtk::Label::new(None));
            let face = hbox(4, &[&icon(ICON), &count]);
            face.set_halign(gtk::Align::Center);
            button.set_child(Some(&face));
            button.set_css_classes(&["flat", "image-button"]);
            button.set_focus_on_click(false);
            flap.bind_property("reveal-flap", &button, "active").bidirectional().sync_create().build();
            let (store, open, name, calm, syncing, requests) = Default::default();
            let notify = Box::new(notify);
            Comments {
                flap,
                button,
                count,
                list,
                offer,
                drafts,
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
        comments.flap.connect_reveal_flap_notify(weak::signal(&comments, Comments::refresh));
        let this = Rc::downgrade(&comments);
        // Scrolling, edits, zooming and images all move lines, and all cause a repaint.
        comments.flap.connect_realize(move |flap| {
            let (this, Some(clock)) = (this.clone(), flap.frame_clock()) else { return };
            clock.connect_after_paint(move |_| _ = this.upgrade().inspect(|this| this.align()));
        });
        let this = Rc::downgrade(&comments);
        glib::timeout_add_seconds_local(RETRY_EVERY_S, move || {
            this.upgrade().inspect(|this| this.retry()).is_some().into()
        });
        comments
    }

    /// Connects to a server with the given user name. Discards the previous account's drafts.
    pub fn connect(&self, store: CommentStore, name: &str) {
        self.store.replace(Some(Rc::new(store)));
        self.drafts.retain(|_| false);
        self.drafts.names.borrow_mut().clear();
        self.set_name(name);
    }

    /// Sets the author name for new comments.
    pub fn set_name(&self, name: &str) {
        self.name.replace(name.to_owned());
    }

    /// Shows the comments of a document.
    pub fn open(self: &Rc<Self>, id: DocumentId, kind: DocumentKind, subject: Rc<dyn CommentTarget>) {
        let threads = self.store().map(|store| store.cached_threads(&id)).unwrap_or_default();
        let changed = weak::callback(self, Comments::sync);
        let _watch = self
            .store()
            .map(|store| Watch::new(store.api.clone(), ChangeTopic::Document(id.to_string()), changed));
        let (status, change_token, at_caret, is_current) = Default::default();
        self.open.replace(Some(DocumentThreads {
            id,
            kind,
            subject,
            status,
            threads,
            change_token,
            active: None,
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
        self.offer.set_visible(false);
        self.status_bar.set_pending_comments(0);
        self.button.set_visible(false);
        self.flap.set_reveal_flap(false);
    }

    /// Updates the user's access level and the connection state.
    pub fn set_status(self: &Rc<Self>, status: &DocumentStatus) {
        let old = self.open.borrow_mut().as_mut().map(|it| std::mem::replace(&mut it.status, status.clone()));
        self.hide_from_viewers();
        if old.as_ref().is_some_and(|old| old.connection != status.connection) {
            // A request on a dead connection would wait for its full timeout.
            self.requests.take().inspect(glib::JoinHandle::abort);
            self.syncing.set(None);
        }
        if old.is_some_and(|old| old.connection != status.connection || old.access != status.access) {
            self.refresh();
            self.sync();
        }
    }

    /// Removes the threads and the button if the user cannot read comments. Their own unsent ones stay
    /// visible.
    fn hide_from_viewers(&self) {
        let Some(store) = self.store() else { return };
        let is_hidden = {
            let Some(open) = &mut *self.open.borrow_mut() else { return };
            let is_viewer = open.status.access.role < AccessRole::Comment;
            if is_viewer && !open.threads.is_empty() {
                open.threads.clear();
                open.change_token.clear();
                store.forget_threads(&open.id);
            }
            is_viewer && store.pending_commands(&open.id).is_empty() && !self.drafts.has_text()
        };
        self.button.set_visible(!is_hidden);
        if is_hidden {
            self.flap.set_reveal_flap(false);
        }
    }

    /// Records that the document or the selection has changed.
    pub fn mark_changed(self: &Rc<Self>) {
        let draw = weak::callback(self, |this| {
            this.calm.take();
            this.draw();
        });
        let timer = glib::timeout_add_local_once(CALM, draw);
        self.calm.replace(Some(timer)).into_iter().for_each(glib::SourceId::remove);
    }

    /// Returns true if the user has an unfinished comment in any document.
    pub fn has_drafts(&self) -> bool {
        self.drafts.has_text()
    }

    /// Starts a comment on the selection.
    pub fn begin(self: &Rc<Self>) {
        self.handle_intent(Intent::Begin(false));
    }

    /// Runs an action such as `text.undo` in the focused field. Returns false if no field has focus.
    pub fn try_activate(&self, action: &str) -> bool {
        let Some(composer) = self.drafts.focused() else { return false };
        composer.focused().inspect(|field| _ = field.activate_action(action, None)).is_some()
    }

    fn store(&self) -> Option<Rc<CommentStore>> {
        self.store.borrow().clone()
    }

    /// Redraws the panel and fetches the member names if the user has permission to view them.
    fn refresh(self: &Rc<Self>) {
        self.draw();
        let has_team = self.open.borrow().as_ref().is_some_and(|open| open.status.access.team);
        let Some(store) = self.store().filter(|_| has_team && self.flap.reveals_flap()) else {
            return;
        };
        let this = Rc::clone(self);
        relm4::spawn_local(async move {
            // If the member list cannot be loaded, the user can still type a name manually.
            let Ok::<Vec<TeamMember>, _>(members) = store.api.list("/members").await else {
                return;
            };
            let is_person = |it: &TeamMember| matches!(it.state, MemberState::Active | MemberState::Invited);
            this.drafts.names.replace(members.into_iter().filter(is_person).map(|it| it.name).collect());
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
                    self.list.show_open_threads();
                    self.drafts.retain(|it| it.action().is_some());
                    let suggestion = suggests.then(|| anchor.quote().to_owned());
                    let thread = new_thread(rng::random_u64().to_string(), anchor, suggestion);
                    self.write(&self.drafts.open(&id, &thread, None));
                }
            },
            Intent::Reveal(wanted) => {
                thread(&wanted).inspect(|thread| subject.reveal(thread));
                self.activate(wanted);
                if self.flap.is_folded() {
                    self.flap.set_reveal_flap(false);
                }
            }
            Intent::Activate(wanted) => {
                // Typing after a click on a card must not change the document or another thread's draft.
                if self.drafts.focused().is_none_or(|it| it.thread.id != wanted) {
                    self.flap.root().inspect(|root| root.set_focus(gtk::Widget::NONE));
                }
                self.activate(wanted);
            }
            Intent::Edit { thread: wanted, comment } => {
                thread(&wanted).inspect(|it| self.write(&self.drafts.open(&id, it, Some(&comment))));
            }
            Intent::Submit(composer) if composer.upgrade().is_some_and(|it| it.is_too_long()) => too_long(),
            Intent::Submit(composer) if !composer.upgrade().and_then(|it| it.action()).is_some_and(send) => {}
            Intent::Submit(composer) | Intent::Cancel(composer) => {
                subject.focus();
                self.drafts.retain(|it| !std::ptr::eq(it, composer.as_ptr()));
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

    fn activate(&self, thread: String) {
        if let Some(open) = &mut *self.open.borrow_mut() {
            (open.active, open.at_caret) = (Some(thread), open.subject.at_caret());
        }
    }

    fn write(&self, composer: &Composer) {
        self.draw();
        composer.focus();
    }

    /// Returns the open document's threads, including unsent comments. A thread that has a draft is included
    /// even if another user has deleted it.
    fn threads(&self) -> Vec<Thread> {
        let (Some(open), Some(store)) = (&*self.open.borrow(), self.store()) else { return Vec::new() };
        let mut threads = open.threads.clone();
        let unsent = store.pending_commands(&open.id);
        unsent.iter().filter(|it| it.refusal.is_none()).for_each(|it| it.merge_into(&mut threads));
        for draft in self.drafts.for_document(&open.id) {
            if draft.is_in_use() && threads.iter().all(|it| it.id != draft.thread.id) {
                threads.push(draft.thread.clone());
            }
        }
        threads
    }

    /// Returns the open document's threads with their current places, for an export.
    pub fn located_threads(&self) -> Vec<Thread> {
        let mut threads = self.threads();
        threads.retain(|it| !it.comments.is_empty());
        let places = self.open.borrow().as_ref().map(|it| it.subject.mark(&Vec::from_iter(&threads)));
        // Remove the highlights of resolved threads again.
        self.draw();
        threads
            .into_iter()
            .zip(places.unwrap_or_default())
            .map(|(it, place)| Thread { place, ..it })
            .collect()
    }

    fn draw(&self) {
        let threads = self.threads();
        let (Some(open), Some(store)) = (&mut *self.open.borrow_mut(), self.store()) else { return };
        let drafts: Vec<_> =
            self.drafts.for_document(&open.id).into_iter().filter(|it| it.is_in_use()).collect();
        let is_marked = |thread: &Thread| {
            thread.state == ThreadState::Open || drafts.iter().any(|it| it.thread.id == thread.id)
        };
        let marked: Vec<&Thread> = threads.iter().filter(|it| is_marked(it)).collect();
        let count =
            marked.iter().filter(|it| it.state == ThreadState::Open && !it.comments.is_empty()).count();
        let mut places = open.subject.mark(&marked).into_iter();
        let at_caret = open.subject.at_caret();
        if std::mem::replace(&mut open.at_caret, at_caret.clone()) != at_caret {
            open.active = at_caret;
        }
        open.active = self.drafts.focused().map(|it| it.thread.id.clone()).or(open.active.take());
        self.drafts.retain(|it| it.is_in_use() || open.active.as_ref() == Some(&it.thread.id));
        if !open.status.access.team {
            // Without the member list, only members who appear in the comments are suggested.
            let by_members = threads.iter().flat_map(|it| &it.comments).filter(|it| it.author.id.is_some());
            self.drafts.names.replace(by_members.filter_map(|it| it.author.name.clone()).collect());
        }
        self.status_bar.set_pending_comments(store.pending_commands(&open.id).len());
        self.count.set_label(&count.to_string());
        self.count.set_visible(count > 0);
        self.count.set_css_classes(if marked.iter().any(|it| it.for_me) { &["accent"] } else { &[] });
        let tooltip = trn!("{count} open comment", "{count} open comments", count, count);
        self.button.set_tooltip_text(Some(&tooltip));
        if !self.flap.reveals_flap() {
            return;
        }
        let (role, unsent) = (open.status.access.role, store.pending_commands(&open.id));
        let (refused, waiting): (Vec<_>, Vec<_>) = unsent.into_iter().partition(|it| it.refusal.is_some());
        let card = |thread: Thread| {
            let place = if is_marked(&thread) { places.next().flatten() } else { None };
            let is_waiting = waiting.iter().any(|it| it.thread() == thread.id);
            let is_active = open.active.as_ref() == Some(&thread.id);
            if is_active && role >= AccessRole::Comment {
                self.drafts.open(&open.id, &thread, None);
            }
            let mut composers = self.drafts.for_document(&open.id);
            composers.retain(|it| it.thread.id == thread.id);
            Card { thread, place, is_waiting, is_active, role, composers }
        };
        self.list.update_buttons(role >= AccessRole::Comment, open.kind == DocumentKind::Text);
        self.list.show(threads.into_iter().map(card).collect(), refused);
    }

    /// Aligns the Comment button and the cards with the lines they refer to.
    fn align(&self) {
        let Some(open) = &*self.open.borrow() else { return };
        let page = self.flap.content().filter(|_| open.status.access.role >= AccessRole::Comment);
        let point = page.and_then(|it| open.subject.beside_selection(&it)).map(|(x, y)| (x as i32, y as i32));
        self.offer.set_visible(point.is_some());
        if let Some((x, y)) = point.filter(|it| *it != (self.offer.margin_start(), self.offer.margin_top())) {
            self.offer.set_margin_start(x);
            self.offer.set_margin_top(y);
        }
        if self.flap.reveals_flap() {
            let writing = self.drafts.focused().is_some_and(|it| open.active.as_ref() == Some(&it.thread.id));
            let beside = (!self.flap.is_folded()).then_some(&*open.subject);
            self.list.align(beside, open.active.as_deref(), writing);
        } else {
            self.list.stop_aligning();
        }
    }
}

fn add_comment_button(act: &IntentHandler) -> gtk::Button {
    let button = flat_button(ICON, tr("Comment on selection"));
    button.set_css_classes(&["circular", "comment-offer"]);
    button.set_halign(gtk::Align::Start);
    button.set_valign(gtk::Align::Start);
    button.set_can_focus(false);
    button.set_visible(false);
    card::connect_intent(&button, act, Intent::Begin(false));
    button
}
