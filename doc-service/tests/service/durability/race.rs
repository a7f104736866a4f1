//! Tests races of a save: another client writes the document after the save has read the log.

use std::sync::Arc;

use doc_service::room::save::foreign;
use doc_service::room::save::job::{Ask, Capture, Job, Saved, StateNeed};
use doc_service::store::catalog::Catalog;
use doc_service::store::memory::Memory;
use rustidocs_document::{Document, Kind, READ_ONLY_CLIENT};
use rustidocs_runtime::client::document::{LogId, State};
use rustidocs_runtime::client::{Client, Command};
use rustidocs_runtime::testing::Cluster;
use shared::names::DocumentId;
use tokio::sync::mpsc;

use crate::support::resp::{owner, snapshot, stored_text};
use crate::support::ws::{new_doc, typed};

/// Saves a document with its state. `meanwhile` runs when the save first asks for the content.
async fn save(client: &Client, document: &mut Document, meanwhile: impl Future<Output = ()>) {
    let (room, mut asked) = mpsc::channel(1);
    let mut job = Job {
        live_workbooks: Default::default(),
        client: client.clone(),
        memory: Arc::new(Memory::new(1 << 30)),
        id: notes(),
        options: Kind::Text.into(),
        catalog: Catalog::new(client.clone()),
        history: None,
        doubts_log: false,
        weight: 0,
        holder: "one of two".into(),
        covers: LogId::START,
        position: LogId::START,
        state: StateNeed::Urgent,
        is_modified: true,
        is_last: false,
        room,
    };
    let save = tokio::spawn(async move { job.run().await });
    let mut meanwhile = Some(meanwhile);
    while let Some(ask) = asked.recv().await {
        match ask {
            Ask::Capture { with_state, reply } => {
                if let Some(meanwhile) = meanwhile.take() {
                    meanwhile.await;
                }
                reply.send(Capture::of(document, with_state).unwrap()).unwrap();
            }
            Ask::MergeState(state, reply) => {
                document.merge_snapshot(&state).unwrap();
                reply.send(()).unwrap();
            }
            Ask::Merge(entries, reply) => {
                entries.iter().for_each(|entry| drop(document.apply(&entry.update).unwrap()));
                reply.send(()).unwrap();
            }
            Ask::HasUnlogged(reply) => reply.send(false).unwrap(),
            Ask::Revision(reply) => reply.send(None).unwrap(),
        }
    }
    let saved = save.await.unwrap();
    assert!(matches!(saved, Saved::Written(Some(_))), "{saved:?}");
}

fn notes() -> DocumentId {
    "notes".parse().unwrap()
}

fn document(text: &str) -> Document {
    Document::load(Kind::Text, READ_ONLY_CLIENT, &typed(&new_doc(), text)).unwrap()
}

#[tokio::test]
async fn a_state_that_was_written_meanwhile_is_merged_before_it_is_replaced() {
    let cluster = Cluster::ours(3, 0);
    let client = Client::connect_url(&cluster.url()).await.unwrap();
    let another_saves = async {
        let theirs = State::encode(LogId { ms: 7, sequence: 0 }, &typed(&new_doc(), "theirs "));
        client.call(Command::new("SET").key(notes().state_key()).arg(theirs)).await.unwrap();
    };
    save(&client, &mut document("ours "), another_saves).await;
    let text = stored_text(&mut owner(&cluster, "notes"), "notes");
    assert!(text.contains("ours ") && text.contains("theirs "), "{text}");
}

#[tokio::test]
async fn a_value_that_was_taken_during_a_save_is_not_overwritten_and_counts_once() {
    let cluster = Cluster::ours(3, 0);
    let client = Client::connect_url(&cluster.url()).await.unwrap();
    let sets = async |text: &str| {
        client.call(Command::new("SET").key(notes().snapshot_key()).arg(text)).await.unwrap();
        foreign::take(&Catalog::new(client.clone()), &Memory::new(1 << 30), &notes()).await.unwrap();
    };
    let mut counter = document("count 1");
    save(&client, &mut counter, async {}).await;
    save(&client, &mut counter, sets("count 2")).await;
    assert_eq!(snapshot(&cluster, "notes").as_deref(), Some("count 2"));
    sets("count 3").await;
    assert_eq!(stored_text(&mut owner(&cluster, "notes"), "notes"), "count 3");
}
