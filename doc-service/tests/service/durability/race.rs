//! Tests save races: another client writes the document after the save has read the log.

use std::sync::Arc;

use doc_service::room::Context;
use doc_service::room::save::external_write;
use doc_service::room::save::job::{Capture, SaveJob, SaveOutcome, SaveRequest, StateRequirement};
use doc_service::room::save::ticker::SaveSchedule;
use doc_service::store::catalog::Catalog;
use doc_service::store::memory::MemoryBudget;
use rustidocs_document::{Document, DocumentKind, READ_ONLY_CLIENT};
use rustidocs_runtime::client::document::{LogId, StoredState};
use rustidocs_runtime::client::{Client, Command};
use rustidocs_runtime::testing::Cluster;
use rustidocs_runtime::time::{Duration, Instant};
use shared::names::DocumentId;
use tokio::sync::mpsc;

use crate::support::resp::{connect_to_owner, snapshot, stored_text};
use crate::support::ws::{append_text, new_doc};

/// Saves a document with its state. `meanwhile` runs when the save first requests the content.
async fn save(client: &Client, document: &mut Document, meanwhile: impl Future<Output = ()>) {
    let (room, mut asked) = mpsc::channel(1);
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
        idle_after: Duration::ZERO,
    };
    let mut job = SaveJob {
        context: Arc::new(context),
        has_clients: false,
        id: notes(),
        options: DocumentKind::Text.into(),
        doubts_log: false,
        weight: 0,
        stored_bytes: 0,
        covers: LogId::START,
        position: LogId::START,
        state: StateRequirement::Urgent,
        is_modified: true,
        is_last: false,
        room,
    };
    let save = tokio::spawn(async move { job.run().await });
    let mut meanwhile = Some(meanwhile);
    while let Some(ask) = asked.recv().await {
        match ask {
            SaveRequest::Capture { with_state, reply } => {
                if let Some(meanwhile) = meanwhile.take() {
                    meanwhile.await;
                }
                reply.send(Capture::from_document(document, with_state).unwrap()).unwrap();
            }
            SaveRequest::MergeState(state, reply) => {
                document.merge_snapshot(&state).unwrap();
                reply.send(()).unwrap();
            }
            SaveRequest::Merge(entries, reply) => {
                entries.iter().for_each(|entry| drop(document.apply(&entry.update).unwrap()));
                reply.send(()).unwrap();
            }
            SaveRequest::HasUnlogged(reply) => reply.send(false).unwrap(),
            SaveRequest::Revision(reply) => reply.send(None).unwrap(),
        }
    }
    let saved = save.await.unwrap();
    assert!(matches!(saved, SaveOutcome::Written(Some(_))), "{saved:?}");
}

fn notes() -> DocumentId {
    "notes".parse().unwrap()
}

fn document(text: &str) -> Document {
    Document::load(DocumentKind::Text, READ_ONLY_CLIENT, &append_text(&new_doc(), text)).unwrap()
}

#[tokio::test]
async fn save_merges_concurrent_state_changes() {
    let cluster = Cluster::start_rustidocs(3, 0);
    let client = Client::connect_url(&cluster.url()).await.unwrap();
    let another_saves = async {
        let theirs = StoredState::encode(LogId { ms: 7, sequence: 0 }, &append_text(&new_doc(), "theirs "));
        client.call(Command::new("SET").key(notes().state_key()).arg(theirs)).await.unwrap();
    };
    save(&client, &mut document("ours "), another_saves).await;
    let text = stored_text(&mut connect_to_owner(&cluster, "notes"), "notes");
    assert!(text.contains("ours ") && text.contains("theirs "), "{text}");
}

#[tokio::test]
async fn external_write_during_save_is_applied_once() {
    let cluster = Cluster::start_rustidocs(3, 0);
    let client = Client::connect_url(&cluster.url()).await.unwrap();
    let sets = async |text: &str| {
        client.call(Command::new("SET").key(notes().snapshot_key()).arg(text)).await.unwrap();
        external_write::ingest(&Catalog::new(client.clone()), &MemoryBudget::new(1 << 30), &notes())
            .await
            .unwrap();
    };
    let mut counter = document("count 1");
    save(&client, &mut counter, async {}).await;
    save(&client, &mut counter, sets("count 2")).await;
    assert_eq!(snapshot(&cluster, "notes").as_deref(), Some("count 2"));
    sets("count 3").await;
    assert_eq!(stored_text(&mut connect_to_owner(&cluster, "notes"), "notes"), "count 3");
}
