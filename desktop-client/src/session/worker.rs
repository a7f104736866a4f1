//! The session thread: its runtime, the rooms, and the document list.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rustidocs_runtime::task::{self, JoinHandle};
use rustidocs_runtime::time::{Duration, Instant, MissedTickBehavior, interval, timeout};
use shared::names::DocumentId;
use tokio::sync::mpsc;

use super::api::ApiCall;
use super::changes::{ChangeTopic, watch};
use super::directory::{Directory, DirectoryError, DirectoryRequest, ListFilter};
use super::limits::{CLOSE_DEADLINE, DIRECTORY_WAIT, EDIT_QUEUE_MAX};
use super::mailbox::{Mailbox, OpenRequestId};
use super::notice::NEEDS_CONNECTION;
use super::prefetch::Prefetcher;
use super::room::driver::{Driver, RoomCommand, RoomContext, RoomOptions, random_client_id};
use crate::i18n::tr;

/// How long to wait for a room to stop when its document is reopened.
const LEAVE_DEADLINE: Duration = Duration::from_secs(2);

/// Commands from the UI to its session.
#[derive(Debug)]
pub(super) enum SessionCommand {
    /// Opens a document on a page, and hides the previous one.
    Open(RoomOptions),
    /// Switches back to a hidden page.
    Show(OpenRequestId),
    /// Closes the rooms of all pages except the listed ones.
    Retain(Vec<OpenRequestId>),
    /// A command from the page with the given [`OpenRequestId`].
    Room(OpenRequestId, RoomCommand),
    /// A document list request.
    Directory(DirectoryRequest),
    /// A search across all documents. Supersedes the previous one.
    Search(ListFilter),
    /// A request from a dialog.
    Call(ApiCall),
    /// Subscribes to changes.
    Watch(ChangeTopic, mpsc::Sender<()>),
    /// Shuts down the session when the window closes.
    Shutdown,
}

struct OpenRoom {
    opening_id: OpenRequestId,
    commands: mpsc::Sender<RoomCommand>,
    task: JoinHandle<()>,
}

/// The rooms and their shared state.
pub(super) struct Worker {
    context: RoomContext,
    rooms: BTreeMap<DocumentId, OpenRoom>,
    /// The sidebar's current view and search query.
    search: ListFilter,
    /// The tasks that fetch the document list and run the sidebar search. At most one of each runs at a time.
    listing: Option<JoinHandle<()>>,
    searching: Option<JoinHandle<()>>,
    lister: ListFetcher,
}

impl Worker {
    pub(super) fn new(context: RoomContext) -> Worker {
        let directory = context.directory.clone();
        let mailbox = context.mailbox.clone();
        let lister =
            ListFetcher { directory, mailbox, is_current: Arc::default(), prefetcher: Arc::default() };
        Worker {
            context,
            rooms: BTreeMap::new(),
            search: ListFilter::default(),
            listing: None,
            searching: None,
            lister,
        }
    }

    /// Runs until the window is closed, then waits up to [`CLOSE_DEADLINE`] for everything to be saved.
    pub(super) async fn run(
        mut self,
        mut commands: mpsc::Receiver<SessionCommand>,
        window: impl Fn() + Send + 'static,
    ) {
        let mailbox = self.context.mailbox.clone();
        let waker = task::spawn(async move { mailbox.run_wake_loop(window).await });
        self.deliver_orphaned_edits();

        // Starred and recent documents are only available with a document service.
        let prefetch = matches!(*self.context.directory, Directory::Service(_))
            .then(|| task::spawn(self.lister.prefetcher.clone().run(self.context.clone())));

        let (changed, mut list_changes) = mpsc::channel(1);
        self.watch(ChangeTopic::List, changed);
        let mut list = interval(DIRECTORY_WAIT);
        list.set_missed_tick_behavior(MissedTickBehavior::Delay);

        loop {
            tokio::select! {
                biased;
                command = commands.recv() => match command {
                    Some(SessionCommand::Open(opening)) => self.open(opening).await,
                    Some(SessionCommand::Show(page)) => self.show(page).await,
                    Some(SessionCommand::Retain(pages)) => self.retain(&pages).await,
                    Some(SessionCommand::Room(opening_id, command)) => self.forward(opening_id, command).await,
                    Some(SessionCommand::Directory(request)) => self.request(request),
                    Some(SessionCommand::Search(wanted)) => self.search(wanted),
                    Some(SessionCommand::Call(call)) => self.call(call),
                    Some(SessionCommand::Watch(topic, changed)) => self.watch(topic, changed),
                    Some(SessionCommand::Shutdown) | None => break,
                },
                Some(()) = list_changes.recv() => {
                    self.lister.is_current.store(false, Ordering::Relaxed);
                    self.list();
                }
                _ = list.tick() => self.list(),
            }
        }

        waker.abort();
        if let Some(prefetch) = &prefetch {
            prefetch.abort();
        }
        self.shut_down().await;
    }

    /// Sends any unsaved edits left over after the app was killed or closed while offline.
    fn deliver_orphaned_edits(&mut self) {
        for (document, kind) in self.context.folder.documents_with_orphaned_edits() {
            let Ok(kind) = kind.parse() else { continue };
            self.start(RoomOptions { document, kind, client: random_client_id(), id: 0, make: false });
        }
    }

    async fn open(&mut self, opening: RoomOptions) {
        self.show(opening.id).await;
        if let Some(room) = self.rooms.remove(&opening.document) {
            // The old room must release its journal before the new room takes over the edits.
            let _ = room.commands.send(RoomCommand::Stop).await;
            let _ = timeout(LEAVE_DEADLINE, room.task).await;
        }
        self.rooms.retain(|_, room| !room.task.is_finished());
        self.start(opening);
    }

    async fn show(&self, page: OpenRequestId) {
        for room in self.rooms.values() {
            let command = if room.opening_id == page { RoomCommand::Show } else { RoomCommand::Hide };
            let _ = room.commands.send(command).await;
        }
    }

    async fn retain(&self, pages: &[OpenRequestId]) {
        for room in self.rooms.values().filter(|room| !pages.contains(&room.opening_id)) {
            let _ = room.commands.send(RoomCommand::Drain).await;
        }
    }

    fn start(&mut self, opening: RoomOptions) {
        let (commands, receiver) = mpsc::channel(EDIT_QUEUE_MAX);
        let document = opening.document.clone();
        let opening_id = opening.id;
        self.context.in_use.lock().insert(document.clone());
        let task = task::spawn(Driver::new(opening, self.context.clone(), receiver).run());
        self.rooms.insert(document, OpenRoom { opening_id, commands, task });
    }

    async fn forward(&mut self, opening_id: OpenRequestId, command: RoomCommand) {
        if let Some(room) = self.rooms.values().find(|room| room.opening_id == opening_id) {
            let _ = room.commands.send(command).await;
        }
    }

    fn watch(&self, topic: ChangeTopic, changed: mpsc::Sender<()>) {
        task::spawn(watch(self.context.server.clone(), topic, changed));
    }

    /// Fetches the list if it is stale, unless a request is still in flight.
    fn list(&mut self) {
        if self.listing.as_ref().is_none_or(JoinHandle::is_finished)
            && !self.lister.is_current.swap(true, Ordering::Relaxed)
        {
            let lister = self.lister.clone();
            // List views are refreshed too. Search results are not, because searching is more expensive.
            let view =
                if self.search.search.is_empty() { self.search.clone() } else { ListFilter::default() };
            self.listing = Some(task::spawn(async move { lister.list(view).await }));
        }
    }

    fn search(&mut self, wanted: ListFilter) {
        self.search.clone_from(&wanted);
        let lister = self.lister.clone();
        let searching = task::spawn(async move { lister.search(wanted).await });
        if let Some(earlier) = self.searching.replace(searching) {
            earlier.abort();
        }
    }

    fn request(&self, request: DirectoryRequest) {
        let lister = self.lister.clone();
        // Notify the room directly: when connected straight to the cluster, there may be no service to do so.
        let deleted = match &request {
            DirectoryRequest::Delete(id) => self.rooms.get(id).map(|room| room.commands.clone()),
            _ => None,
        };
        let wanted = self.search.clone();
        task::spawn(async move {
            let mailbox = &lister.mailbox;
            match execute(&lister.directory, mailbox, request, deleted).await {
                Ok(()) => {}
                Err(DirectoryError::Unreachable) => {
                    return mailbox.notify(tr(NEEDS_CONNECTION).to_owned());
                }
                Err(error) => return mailbox.notify(error.to_string()),
            }
            lister.list(wanted).await;
        });
    }

    fn call(&self, ApiCall { method, path, body, answer }: ApiCall) {
        let lister = self.lister.clone();
        let wanted = self.search.clone();
        task::spawn(async move {
            let is_change = !method.is_safe();
            let _ = answer.send(lister.directory.call(method, &path, body).await);
            if is_change {
                lister.list(wanted).await;
            }
        });
    }

    async fn shut_down(self) {
        self.retain(&[]).await;
        let deadline = Instant::now() + CLOSE_DEADLINE;
        for (_, room) in self.rooms {
            let OpenRoom { commands, mut task, .. } = room;
            if rustidocs_runtime::time::timeout_at(deadline, &mut task).await.is_err() {
                let _ = commands.send(RoomCommand::Stop).await;
                let _ = timeout(LEAVE_DEADLINE, task).await;
            }
        }
    }
}

/// Fetches document lists for the UI.
#[derive(Clone)]
struct ListFetcher {
    directory: Arc<Directory>,
    mailbox: Mailbox,
    /// False if the list has changed since it was requested, or if that request failed and must be retried.
    is_current: Arc<AtomicBool>,
    prefetcher: Arc<Prefetcher>,
}

impl ListFetcher {
    async fn list(&self, wanted: ListFilter) {
        let listed = self.directory.list(&ListFilter::default()).await;
        self.is_current.fetch_and(listed.is_ok(), Ordering::Relaxed);
        if listed.is_ok() {
            self.prefetcher.listed.notify_one();
        }
        self.mailbox.post(|batch| batch.directory = Some(listed));
        self.search(wanted).await;
    }

    async fn search(&self, wanted: ListFilter) {
        if wanted != ListFilter::default() {
            let found = self.directory.list(&wanted).await;
            self.is_current.fetch_and(found.is_ok(), Ordering::Relaxed);
            self.mailbox.post(|batch| batch.found = Some((wanted, found)));
        }
    }
}

/// Executes a request. If the request deletes a document, sends [`RoomCommand::Deleted`] to that document's
/// room.
async fn execute(
    directory: &Directory,
    mailbox: &Mailbox,
    request: DirectoryRequest,
    room: Option<mpsc::Sender<RoomCommand>>,
) -> Result<(), DirectoryError> {
    match request {
        DirectoryRequest::Create { id, kind, title, folder } => {
            let created = directory.create(id, kind, &title, folder.as_deref()).await?;
            mailbox.post(|batch| batch.created = Some(created));
            Ok(())
        }
        DirectoryRequest::Rename(id, title) => directory.rename(&id, &title).await,
        DirectoryRequest::Delete(id) => {
            directory.delete(&id).await?;
            if let Some(room) = room {
                let _ = room.send(RoomCommand::Deleted).await;
            }
            Ok(())
        }
    }
}
