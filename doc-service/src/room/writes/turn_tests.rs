//! Tests of turns that overlap or are interrupted.

use bytes::Bytes;
use rustidocs_runtime::testing::TestNode;
use rustidocs_runtime::testing::test_dir::TestDir;

use super::*;

struct Fixture {
    client: Client,
    id: DocumentId,
    _node: TestNode,
    _directory: TestDir,
}

impl Fixture {
    async fn start() -> Fixture {
        let directory = TestDir::new("turns");
        let node = TestNode::start_redis(directory.path(), &[]);
        let client = Client::connect_url(&node.url()).await.unwrap();
        Fixture { client, id: "notes".parse().unwrap(), _node: node, _directory: directory }
    }

    /// Takes the turn as if the previous holder's lock had expired.
    async fn take_over(&self) -> WriteTurn {
        self.expire_lock().await;
        WriteTurn::acquire(&self.client, &self.id).await.unwrap()
    }

    async fn expire_lock(&self) {
        self.client.call(Command::new("DEL").key(self.id.write_lock_key())).await.unwrap();
    }

    async fn log(&self) -> Vec<Bytes> {
        let content = DocumentClient::new(&self.client, &self.id).load().await.unwrap();
        content.entries.into_iter().map(|entry| entry.update).collect()
    }

    async fn result_count(&self) -> Option<i64> {
        self.client.call(Command::new("XLEN").key(self.id.results_key())).await.unwrap().as_int()
    }
}

fn batch(update: &'static str) -> Batch {
    Batch {
        edits: vec![Edit { update: update.into(), source: Bytes::new() }],
        answers: vec![Answer { channel: "doc:{notes}".into(), json: "{}".into() }],
    }
}

async fn write(mut turn: WriteTurn, update: &'static str) {
    turn.commit_if(&Guard::default(), &batch(update), Vec::new()).await.unwrap();
    turn.publish(batch(update), || std::future::ready(())).await.unwrap();
    turn.release().await;
}

#[tokio::test]
async fn service_that_was_paused_cannot_commit_a_stale_batch() {
    let fixture = Fixture::start().await;
    let mut paused = fixture.take_over().await;
    write(fixture.take_over().await, "250").await;

    let side_effect = Command::new("SET").key("doc:{notes}:effect").arg("1");
    let outcome = paused.commit_if(&Guard::default(), &batch("175"), vec![side_effect]).await;
    assert!(matches!(outcome, Err(CommitError::Superseded)), "{outcome:?}");
    assert!(fixture.client.call(Command::new("GET").key("doc:{notes}:effect")).await.unwrap().is_null());
    assert_eq!(fixture.log().await, ["250"]);
}

#[tokio::test]
async fn interrupted_batch_is_published_and_answered_before_the_next_one() {
    let fixture = Fixture::start().await;
    let mut crashed = fixture.take_over().await;
    crashed.commit_if(&Guard::default(), &batch("first"), Vec::new()).await.unwrap();
    drop(crashed);
    assert!(fixture.log().await.is_empty());

    write(fixture.take_over().await, "second").await;
    assert_eq!(fixture.log().await, ["first", "second"]);
    assert_eq!(fixture.result_count().await, Some(2));
}

#[tokio::test]
async fn batch_that_two_services_complete_is_answered_once() {
    let fixture = Fixture::start().await;
    let mut slow = fixture.take_over().await;
    slow.commit_if(&Guard::default(), &batch("edit"), Vec::new()).await.unwrap();

    fixture.expire_lock().await;
    WriteTurn::recover(&fixture.client, &fixture.id).await.unwrap();
    assert_eq!(fixture.result_count().await, Some(1));

    slow.publish(batch("edit"), || std::future::ready(())).await.unwrap();
    slow.release().await;
    assert_eq!(fixture.result_count().await, Some(1));
}

#[tokio::test]
async fn journal_cannot_be_used_to_publish_on_other_channels() {
    let fixture = Fixture::start().await;
    let mut forged = batch("edit");
    forged.answers.push(Answer { channel: "news".into(), json: "{}".into() });
    fixture.take_over().await.commit_if(&Guard::default(), &forged, Vec::new()).await.unwrap();

    fixture.take_over().await.release().await;
    assert_eq!(fixture.result_count().await, Some(1));
}

#[tokio::test]
async fn batch_is_not_committed_once_its_stream_entry_is_gone() {
    let fixture = Fixture::start().await;
    let key = fixture.id.edits_key();
    let lookup = Command::new("XRANGE").key(&key).arg("1-1").arg("1-1");
    let guard = Guard { entry_lookup: Some(lookup), ..Guard::default() };
    let mut turn = fixture.take_over().await;
    assert!(!turn.commit_if(&guard, &batch("lost"), Vec::new()).await.unwrap());

    fixture.client.call(Command::new("XADD").key(&key).arg("1-1").arg("json").arg("{}")).await.unwrap();
    assert!(turn.commit_if(&guard, &batch("kept"), Vec::new()).await.unwrap());
    drop(turn);
    fixture.take_over().await.release().await;
    assert_eq!(fixture.log().await, ["kept"]);
}
