//! The session's thread: its runtime, the rooms, and the list of documents.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use rustidocs_runtime::task::{self, JoinHandle};
use rustidocs_runtime::time::{Duration, Instant, MissedTickBehavior, interval, timeout};
use shared::names::DocumentId;
use tokio::sync::mpsc;

use super::api::Call;
use super::changes::{Topic, watch};
use super::directory::{Directory, DirectoryError, DirectoryRequest, Wanted};
use super::limits::{CLOSE_DEADLINE, DIRECTORY_WAIT, EDIT_QUEUE_MAX};
use super::mailbox::{Mailbox, OpeningId};
use super::notice::{NEEDS_CONNECTION, Notice};
use super::prefetch::Prefetcher;
use super::room::driver::{Driver, Opening, RoomCommand, RoomContext, random_client};
use crate::i18n::tr;

/// Longest wait for a room to end when its document is opened again.
const LEAVE_DEADLINE: Duration = Duration::from_secs(2);

/// Commands of the window to its session.
#[derive(Debug)]
pub(super) enum Command {
    /// Opens a document on a page. The earlier one stays open in the background until its edits are saved.
    Open(Opening),
    /// A command of the page with this opening id.
    Room(OpeningId, RoomCommand),
    /// A request about the list of documents.
    Directory(DirectoryRequest),
    /// A search among all documents. It replaces the one before.
    Search(Wanted),
    /// A request of a dialog.
    Call(Call),
    /// Subscribes to changes.
    Watch(Topic, mpsc::Sender<()>),
    /// Ends the session, because the window was closed.
    Shutdown,
}

struct OpenRoom {
    opening_id: OpeningId,
    commands: mpsc::Sender<RoomCommand>,
    task: JoinHandle<()>,
}

/// The rooms, and the values that they share.
pub(super) struct Worker {
    context: RoomContext,
    rooms: BTreeMap<DocumentId, OpenRoom>,
    /// The view and the search of the sidebar.
    search: Wanted,
    /// The tasks that read the list and that search. There is one of each at most.
    listing: Option<JoinHandle<()>>,
    searching: Option<JoinHandle<()>>,
    /// False if the list has changed since it was requested, or if that request failed.
    is_list_current: Arc<AtomicBool>,
    prefetcher: Arc<Prefetcher>,
}

impl Worker {
    pub(super) fn new(context: RoomContext) -> Worker {
        Worker {
            context,
            rooms: BTreeMap::new(),
            search: Wanted::default(),
            listing: None,
            searching: None,
            is_list_current: Arc::default(),
            prefetcher: Arc::default(),
        }
    }

    /// Runs until the window is closed. Then it waits until everything is saved, but at most
    /// [`CLOSE_DEADLINE`].
    pub(super) async fn run(
        mut self,
        mut commands: mpsc::Receiver<Command>,
        window: impl Fn() + Send + 'static,
    ) {
        let mailbox = self.context.mailbox.clone();
        let waker = task::spawn(async move { mailbox.wake(window).await });
        self.deliver_leftovers();
        // Without a service there are no stars and no recent documents.
        let prefetch = matches!(*self.context.directory, Directory::Service(_))
            .then(|| task::spawn(self.prefetcher.clone().run(self.context.clone())));
        let (changed, mut list_changes) = mpsc::channel(1);
        self.watch(Topic::List, changed);
        let mut list = interval(DIRECTORY_WAIT);
        list.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                biased;
                command = commands.recv() => match command {
                    Some(Command::Open(opening)) => self.open(opening).await,
                    Some(Command::Room(opening_id, command)) => self.forward(opening_id, command).await,
                    Some(Command::Directory(request)) => self.request(request),
                    Some(Command::Search(wanted)) => self.search(wanted),
                    Some(Command::Call(call)) => self.call(call),
                    Some(Command::Watch(topic, changed)) => self.watch(topic, changed),
                    Some(Command::Shutdown) | None => break,
                },
                Some(()) = list_changes.recv() => {
                    self.is_list_current.store(false, Ordering::Relaxed);
                    self.list();
                }
                _ = list.tick() => self.list(),
            }
        }
        waker.abort();
        prefetch.iter().for_each(JoinHandle::abort);
        self.shut_down().await;
    }

    /// Delivers the edits of windows that were killed, or closed while they were offline.
    fn deliver_leftovers(&mut self) {
        for (document, kind) in self.context.folder.documents_left() {
            let Ok(kind) = kind.parse() else { continue };
            self.start(Opening { document, kind, client: random_client(), id: 0, make: false });
        }
    }

    async fn open(&mut self, opening: Opening) {
        for room in self.rooms.values() {
            let _ = room.commands.send(RoomCommand::Drain).await;
        }
        if let Some(room) = self.rooms.remove(&opening.document) {
            // The old room must release its journal before the new room takes over the edits.
            let _ = room.commands.send(RoomCommand::Stop).await;
            let _ = timeout(LEAVE_DEADLINE, room.task).await;
        }
        self.rooms.retain(|_, room| !room.task.is_finished());
        self.start(opening);
    }

    fn start(&mut self, opening: Opening) {
        let (commands, receiver) = mpsc::channel(EDIT_QUEUE_MAX);
        let (document, opening_id) = (opening.document.clone(), opening.id);
        self.prefetcher.opened.lock().insert(document.clone());
        let task = task::spawn(Driver::new(opening, self.context.clone(), receiver).run());
        self.rooms.insert(document, OpenRoom { opening_id, commands, task });
    }

    async fn forward(&mut self, opening_id: OpeningId, command: RoomCommand) {
        if let Some(room) = self.rooms.values().find(|room| room.opening_id == opening_id) {
            let _ = room.commands.send(command).await;
        }
    }

    fn lister(&self) -> Lister {
        let RoomContext { directory, mailbox, .. } = &self.context;
        Lister {
            directory: directory.clone(),
            mailbox: mailbox.clone(),
            is_current: self.is_list_current.clone(),
            prefetcher: self.prefetcher.clone(),
        }
    }

    fn watch(&self, topic: Topic, changed: mpsc::Sender<()>) {
        task::spawn(watch(self.context.server.clone(), topic, changed));
    }

    /// Reads the list if it is out of date, unless a request is still in progress.
    fn list(&mut self) {
        if self.listing.as_ref().is_none_or(JoinHandle::is_finished)
            && !self.is_list_current.swap(true, Ordering::Relaxed)
        {
            let lister = self.lister();
            // A view is kept new too. A search is not, because it costs more.
            let view =
                Some(self.search.clone()).filter(|wanted| wanted.search.is_empty()).unwrap_or_default();
            self.listing = Some(task::spawn(async move { lister.list(view).await }));
        }
    }

    fn search(&mut self, wanted: Wanted) {
        self.search.clone_from(&wanted);
        let lister = self.lister();
        let searching = task::spawn(async move { lister.search(wanted).await });
        if let Some(earlier) = self.searching.replace(searching) {
            earlier.abort();
        }
    }

    fn request(&self, request: DirectoryRequest) {
        let lister = self.lister();
        // The room gets the news directly: on the cluster itself there may be no service that tells it.
        let deleted = match &request {
            DirectoryRequest::Delete(id) => self.rooms.get(id).map(|room| room.commands.clone()),
            _ => None,
        };
        let wanted = self.search.clone();
        task::spawn(async move {
            let mailbox = &lister.mailbox;
            match execute(&lister.directory, mailbox, request, deleted).await {
                Ok(()) => {}
                Err(DirectoryError::Unreachable) => return mailbox.notify(Notice::new(tr(NEEDS_CONNECTION))),
                Err(error) => return mailbox.notify(Notice::new(error.to_string())),
            }
            lister.list(wanted).await;
        });
    }

    fn call(&self, Call { method, path, body, answer }: Call) {
        let lister = self.lister();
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
        for room in self.rooms.values() {
            let _ = room.commands.send(RoomCommand::Drain).await;
        }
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

/// Reads lists for the window.
struct Lister {
    directory: Arc<Directory>,
    mailbox: Mailbox,
    /// Cleared after a failure, so that the read is retried.
    is_current: Arc<AtomicBool>,
    prefetcher: Arc<Prefetcher>,
}

impl Lister {
    async fn list(&self, wanted: Wanted) {
        let listed = self.directory.list(&Wanted::default()).await;
        self.is_current.fetch_and(listed.is_ok(), Ordering::Relaxed);
        if listed.is_ok() {
            self.prefetcher.listed.notify_one();
        }
        self.mailbox.post(|batch| batch.directory = Some(listed));
        self.search(wanted).await;
    }

    async fn search(&self, wanted: Wanted) {
        if wanted != Wanted::default() {
            let found = self.directory.list(&wanted).await;
            self.is_current.fetch_and(found.is_ok(), Ordering::Relaxed);
            self.mailbox.post(|batch| batch.found = Some((wanted, found)));
        }
    }
}

/// Executes a request. The room of a deleted document gets [`RoomCommand::Deleted`].
async fn execute(
    directory: &Directory,
    mailbox: &Mailbox,
    request: DirectoryRequest,
    room: Option<mpsc::Sender<RoomCommand>>,
) -> Result<(), DirectoryError> {
    match request {
        DirectoryRequest::Create { id, kind, title } => {
            let created = directory.create(id, kind, &title).await?;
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
