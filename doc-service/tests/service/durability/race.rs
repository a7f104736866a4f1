//! Tests save races: the document or its stored keys change after the save has read the log.

use std::sync::Arc;

use bytes::Bytes;
use doc_service::room::save::capture::Capture;
use doc_service::room::save::external_write;
use doc_service::room::save::job::{SaveJob, SaveOutcome, SaveRequest, StateRequirement};
use doc_service::room::save::load::{self, Size};
use doc_service::room::save::snapshot::{SnapshotSource, StoredKeys, write};
use doc_service::room::save::ticker::SaveSchedule;
use doc_service::room::size::DocumentSize;
use doc_service::room::writes::{Batch, Edit, Guard, WriteTurn, mark_snapshot_pending};
use doc_service::room::{Context, Effects, Room, RoomRequest, ValidatedEdit};
use doc_service::runtime::outbox::Outbox;
use doc_service::store::catalog::Catalog;
use doc_service::store::memory::MemoryBudget;
use rustidocs_document::{Document, DocumentKind, READ_ONLY_CLIENT, TextDocument, text};
use rustidocs_runtime::client::document::{DocumentClient, LogId, StoredState};
use rustidocs_runtime::client::{Client, Command};
use rustidocs_runtime::testing::Cluster;
use rustidocs_runtime::time::{Duration, Instant};
use shared::names::DocumentId;
use shared::protocol::Message;
use tokio::sync::mpsc;

use crate::support::resp::{connect_to_owner, snapshot, stored_text};
use crate::support::ws::{append_text, new_doc};

/// A room without its task, so that a test decides when each edit arrives and when each save runs.
struct TestRoom {
    room: Room,
    context: Arc<Context>,
    covers: LogId,
    position: LogId,
}

impl TestRoom {
    fn new(client: &Client) -> TestRoom {
        let context = Context {
            live_workbooks: Default::default(),
            client: client.clone(),
            memory: Arc::new(MemoryBudget::new(1 << 30)),
            catalog: Catalog::new(client.clone()),
            history: None,
            metrics: Arc::default(),
            holder: "one of two".into(),
            schedule: Arc::new(SaveSchedule::new(Duration::ZERO, Instant::now())),
            list_changes: Default::default(),
            renewals: Default::default(),
            idle_after: Duration::ZERO,
        };
        let size = DocumentSize::new(context.memory.reserve(), Size::default(), Size::default()).unwrap();
        let document = Document::new(DocumentKind::Text, READ_ONLY_CLIENT);
        let room = Room::new(document, size, Arc::default(), Instant::now());
        TestRoom { room, context: Arc::new(context), covers: LogId::START, position: LogId::START }
    }

    /// Saves the document, and returns true if the state was written. `meanwhile` runs when the save first
    /// requests the content.
    async fn save(&mut self, state: StateRequirement, meanwhile: impl AsyncFnOnce(&mut Room)) -> bool {
        let (room, mut requests) = mpsc::channel(1);
        let mut job = SaveJob {
            context: self.context.clone(),
            has_clients: false,
            id: notes(),
            options: DocumentKind::Text.into(),
            doubts_log: false,
            weight: 0,
            stored_bytes: 0,
            covers: self.covers,
            position: self.position,
            state,
            is_modified: true,
            is_last: false,
            room,
        };
        let save = tokio::spawn(async move { (job.run().await, job.covers, job.position) });

        let mut meanwhile = Some(meanwhile);
        while let Some(request) = requests.recv().await {
            match request {
                SaveRequest::Capture { with_state, reply } => {
                    if let Some(meanwhile) = meanwhile.take() {
                        meanwhile(&mut self.room).await;
                    }
                    let mut document = self.room.take_document();
                    let capture =
                        Capture::from_document(&mut document, with_state, self.room.unlogged_edits());
                    self.room.set_document(document);
                    reply.send(capture.unwrap()).unwrap();
                }
                SaveRequest::MergeState(state, reply) => {
                    self.room.merge_saved_state(&state, &mut Effects::default());
                    reply.send(()).unwrap();
                }
                SaveRequest::Merge(entries, reply) => {
                    self.room.read(&entries, &mut Effects::default());
                    reply.send(()).unwrap();
                }
                SaveRequest::HasUnlogged(reply) => reply.send(false).unwrap(),
                SaveRequest::Revision(reply) => reply.send(None).unwrap(),
            }
        }

        let (outcome, covers, position) = save.await.unwrap();
        self.covers = covers;
        self.position = position;
        let SaveOutcome::Written(state) = outcome else { panic!("{outcome:?}") };
        state.is_some()
    }
}

/// A cluster that stores the document "notes".
struct Store {
    client: Client,
    cluster: Cluster,
}

impl Store {
    async fn start() -> Store {
        let cluster = Cluster::start_rustidocs(3, 0);
        let client = Client::connect_url(&cluster.url()).await.unwrap();
        Store { client, cluster }
    }

    async fn log(&self, update: &[u8]) -> LogId {
        DocumentClient::new(&self.client, &notes()).publish(update.to_vec()).await.unwrap()
    }

    /// Removes a log entry, as a failover would.
    async fn lose(&self, entry: LogId) {
        self.client.call(Command::new("XDEL").key(notes().log_key()).arg(entry.to_string())).await.unwrap();
    }

    /// Overwrites the snapshot and merges the new value.
    async fn set(&self, text: &str) {
        self.client.call(Command::new("SET").key(notes().snapshot_key()).arg(text)).await.unwrap();
        external_write::ingest(&TestRoom::new(&self.client).context, &notes()).await.unwrap();
    }

    fn text(&self) -> String {
        stored_text(&mut connect_to_owner(&self.cluster, "notes"), "notes")
    }

    /// Checks the snapshot, and that the edits that it names produce the same text.
    async fn assert_snapshot(&self, expected: &str) {
        assert_eq!(snapshot(&self.cluster, "notes").as_deref(), Some(expected));
        let (keys, _) = StoredKeys::read(&self.client, &notes(), Vec::new()).await.unwrap();
        let content = DocumentClient::new(&self.client, &notes()).load().await.unwrap();
        let base = load::merge(DocumentKind::Text, keys.snapshot_edits().split(content).base).unwrap();
        assert_eq!(text::plain_text(&base.document).unwrap(), expected, "{}", keys.snapshot_edits());
    }
}

fn notes() -> DocumentId {
    "notes".parse().unwrap()
}

/// Delivers an update to the room as a channel message.
fn deliver(room: &mut Room, update: &[u8]) {
    let message = Bytes::from(Message::Update(update).encode());
    room.on_channel_messages(&[message], Instant::now(), &mut Effects::default());
}

#[tokio::test]
async fn save_merges_concurrent_state_changes() {
    let store = Store::start().await;
    let mut room = TestRoom::new(&store.client);
    deliver(&mut room.room, &append_text(&new_doc(), "ours "));
    let another_saves = async |_: &mut Room| {
        let theirs = StoredState::encode(LogId { ms: 7, sequence: 0 }, &append_text(&new_doc(), "theirs "));
        store.client.call(Command::new("SET").key(notes().state_key()).arg(theirs)).await.unwrap();
    };
    assert!(room.save(StateRequirement::Urgent, another_saves).await);
    let text = store.text();
    assert!(text.contains("ours ") && text.contains("theirs "), "{text}");
}

#[tokio::test]
async fn external_write_during_save_is_applied_once() {
    let store = Store::start().await;
    let mut room = TestRoom::new(&store.client);
    deliver(&mut room.room, &append_text(&new_doc(), "count 1"));
    assert!(room.save(StateRequirement::Urgent, async |_| {}).await);
    assert!(room.save(StateRequirement::Urgent, async |_| store.set("count 2").await).await);
    store.assert_snapshot("count 2").await;
    store.set("count 3").await;
    assert_eq!(store.text(), "count 3");
}

#[tokio::test]
async fn save_completes_an_external_write_that_was_committed_but_not_published() {
    let store = Store::start().await;
    let mut room = TestRoom::new(&store.client);
    deliver(&mut room.room, &append_text(&new_doc(), "count 1"));
    room.save(StateRequirement::Urgent, async |_| {}).await;

    // The service fails after it has committed the edit, together with the snapshot.
    let (keys, _) = StoredKeys::read(&store.client, &notes(), Vec::new()).await.unwrap();
    let content = DocumentClient::new(&store.client, &notes()).load().await.unwrap();
    let mut document = TextDocument::load(7, &content.state.unwrap().update).unwrap();
    let updates = Vec::from_iter(document.splice(6, 1, "2", 0).unwrap().into_iter().map(Bytes::from));
    let source = SnapshotSource::Edits(keys.snapshot_edits().with_logged(&updates));
    let mut commands = write(&notes(), "count 2", document.document().revision().ok(), &source);
    commands.push(mark_snapshot_pending(&notes()));
    let edits = updates.into_iter().map(|update| Edit { update, source: Bytes::new() }).collect();
    let mut turn = WriteTurn::acquire(&store.client, &notes()).await.unwrap();
    turn.commit_if(&Guard::default(), &Batch { edits, answers: Vec::new() }, commands).await.unwrap();
    turn.release().await;
    assert_eq!(store.text(), "count 1");

    room.save(StateRequirement::None, async |_| {}).await;
    store.assert_snapshot("count 2").await;
}

#[tokio::test]
async fn snapshot_names_an_edit_that_was_logged_after_the_save_read_the_log() {
    let store = Store::start().await;
    let ana = new_doc();
    let types = async |room: &mut Room| {
        let update = append_text(&ana, "count 0\n");
        store.log(&update).await;
        deliver(room, &update);
    };
    assert!(!TestRoom::new(&store.client).save(StateRequirement::None, types).await);
    store.log(&append_text(&ana, "words")).await;
    store.assert_snapshot("count 0\n").await;

    store.set("count 3\n").await;
    assert_eq!(store.text(), "count 3\nwords");
    store.log(&append_text(&ana, " and more")).await;
    store.assert_snapshot("count 3\nwords").await;
}

#[tokio::test]
async fn snapshot_names_an_edit_that_is_still_being_published() {
    let store = Store::start().await;
    let update = append_text(&new_doc(), "count 0\n");
    let types = async |room: &mut Room| {
        let author = room.join(Outbox::default(), false).unwrap();
        let edit = ValidatedEdit { update: update.clone().into(), ..ValidatedEdit::default() };
        room.request(author, RoomRequest::Edit(edit), Instant::now(), &mut Effects::default());
    };
    assert!(!TestRoom::new(&store.client).save(StateRequirement::None, types).await);
    store.assert_snapshot("count 0\n").await;

    store.set("count 3\n").await;
    assert_eq!(store.text(), "count 3\n");
    store.log(&update).await;
    assert_eq!(store.text(), "count 3\n");
    store.assert_snapshot("count 3\n").await;
}

#[tokio::test]
async fn snapshot_names_an_unlogged_edit_and_the_pending_entry_that_it_unblocks() {
    let store = Store::start().await;
    let ana = new_doc();
    let unlogged = append_text(&ana, "count ");
    store.log(&append_text(&ana, "0\n")).await;
    let publishes = async |room: &mut Room| deliver(room, &unlogged);
    assert!(!TestRoom::new(&store.client).save(StateRequirement::None, publishes).await);
    store.assert_snapshot("count 0\n").await;

    store.set("count 3\n").await;
    assert_eq!(store.text(), "count 3\n");
}

#[tokio::test]
async fn large_edit_during_a_save_is_written_to_the_state() {
    let store = Store::start().await;
    let paste = "word ".repeat(10_000);
    let pastes = async |room: &mut Room| deliver(room, &append_text(&new_doc(), &paste));
    assert!(TestRoom::new(&store.client).save(StateRequirement::None, pastes).await);
    store.assert_snapshot(&paste).await;
}

#[tokio::test]
async fn state_is_written_if_the_log_loses_an_entry_that_the_save_has_read() {
    let store = Store::start().await;
    let entry = store.log(&append_text(&new_doc(), "count 0\n")).await;
    let fails_over = async |_: &mut Room| store.lose(entry).await;
    assert!(TestRoom::new(&store.client).save(StateRequirement::None, fails_over).await);
    store.assert_snapshot("count 0\n").await;
}

#[tokio::test]
async fn snapshot_with_an_inexact_position_does_not_corrupt_the_text() {
    let store = Store::start().await;
    let ana = new_doc();
    store.log(&append_text(&ana, "count 0\n")).await;
    TestRoom::new(&store.client).save(StateRequirement::None, async |_| {}).await;
    // Earlier versions could record the position from before the edit.
    store.client.call(Command::new("HSET").key(notes().meta_key()).arg("shows").arg("0-0")).await.unwrap();
    store.log(&append_text(&ana, "words")).await;

    store.set("count 3\n").await;
    assert_eq!(store.text(), "count 3\nwords");
    store.assert_snapshot("count 3\nwords").await;
}
