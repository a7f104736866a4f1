//! Tests the document client.

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use rustidocs_runtime::client::document::{DocumentClient, LogId, StoredState};
use rustidocs_runtime::client::{Client, Command, SubscriptionEvent};
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{Cluster, TestDir, TestNode};
use rustidocs_runtime::time::{Duration, Instant, timeout};
use shared::limits::LOG_PAGE_ENTRIES;
use shared::names::DocumentId;
use shared::protocol::Message;

use crate::support::{client, run, standalone_client};

const TIMEOUT: Duration = Duration::from_secs(20);

fn notes() -> DocumentId {
    "notes".parse().unwrap()
}

async fn wait_saved(document_client: &DocumentClient) {
    timeout(TIMEOUT, document_client.wait_until_saved()).await.expect("timed out waiting for the save");
    assert_eq!(document_client.unsaved_edits(), 0);
}

#[test]
fn edit_is_logged_broadcast_and_saved() {
    let cluster = Cluster::start_redis(3, 0);
    run(async {
        let (writer, reader) = (client(&cluster).await, client(&cluster).await);
        let mut opened = DocumentClient::open(&reader, &notes()).await.unwrap();
        assert_eq!((opened.content.state, opened.content.entries.len()), (None, 0));

        let document_client = DocumentClient::new(&writer, &notes());
        let id = document_client.publish(&b"edit"[..]).await.unwrap();
        wait_saved(&document_client).await;
        let Some(SubscriptionEvent::Message { payload, .. }) = opened.subscription.next().await else {
            panic!("expected a message")
        };
        assert_eq!(Message::decode(&payload), Ok(Message::Update(b"edit")));
        document_client.publish_awareness(b"who").await.unwrap();
        let Some(SubscriptionEvent::Message { payload, .. }) = opened.subscription.next().await else {
            panic!("expected a message")
        };
        assert_eq!(Message::decode(&payload), Ok(Message::Awareness(b"who")));

        let caught = opened.document_client.read_log_since(LogId::START).await.unwrap();
        assert_eq!((caught.entries.len(), caught.entries[0].id, caught.position), (1, id, id));
        assert_eq!(&caught.entries[0].update[..], b"edit");
        assert!(opened.document_client.read_log_since(id).await.unwrap().entries.is_empty());
    });
}

#[test]
fn edits_to_many_documents_share_a_write_and_fail_separately() {
    let folder = TestDir::new("batch");
    let node = TestNode::start_redis(folder.path(), &[]);
    let mut wire = node.connect();
    assert!(wire.call(&["SET", "doc:{7}:log", "not a stream"]).is_ok());
    run(async {
        let client = standalone_client(&node).await;
        let documents =
            Vec::from_iter((0..50).map(|n| DocumentClient::new(&client, &n.to_string().parse().unwrap())));
        let edits = documents.iter().map(|document| async move {
            let publish = |number| document.publish(format!("{} {number}", document.id()));
            tokio::join!(biased; publish(1), document.publish_awareness(b"cursor"), publish(2))
        });
        let results = futures_util::future::join_all(edits).await;
        let stats = wire.call(&["INFO", "stats"]);
        let reads =
            stats.as_str().unwrap().lines().find_map(|line| line.strip_prefix("total_reads_processed:"));
        assert!(reads.unwrap().parse::<usize>().unwrap() < documents.len(), "{reads:?}");
        for (number, (document, (first, cursor, second))) in documents.iter().zip(results).enumerate() {
            cursor.unwrap();
            wait_saved(document).await;
            if number == 7 {
                assert!(first.is_err() && second.is_err());
                continue;
            }
            let logged = Vec::from_iter(
                document.load().await.unwrap().entries.into_iter().map(|it| (it.id, it.update)),
            );
            assert_eq!(
                logged,
                [
                    (first.unwrap(), format!("{number} 1").into()),
                    (second.unwrap(), format!("{number} 2").into())
                ]
            );
        }
    });
}

#[test]
fn readers_catch_up_after_the_log_is_trimmed() {
    let folder = TestDir::new("alone");
    let node = TestNode::start_redis(folder.path(), &[]);
    run(async {
        let client = standalone_client(&node).await;
        let document_client = DocumentClient::new(&client, &notes());
        let mut ids = Vec::new();
        for n in 0..10 {
            ids.push(document_client.publish(format!("edit {n}")).await.unwrap());
        }
        // Mimic the service saving the document.
        let state = Command::new("SET").key(notes().state_key()).arg(StoredState::encode(ids[5], b"state"));
        let trim = Command::new("XTRIM").key(notes().log_key()).arg("MINID").arg(ids[5].next().to_string());
        client.transaction(notes().log_key(), vec![state, trim]).await.unwrap();

        let caught = document_client.load().await.unwrap();
        assert_eq!(caught.state.map(|state| state.update), Some("state".into()));
        assert_eq!(caught.entries.iter().map(|entry| entry.id).collect::<Vec<_>>(), ids[6..]);
        let behind = document_client.read_log_since(ids[2]).await.unwrap();
        assert_eq!((behind.state.is_some(), behind.entries.len(), behind.position), (true, 4, ids[9]));
        let near = document_client.read_log_since(ids[7]).await.unwrap();
        assert_eq!((near.state.is_some(), near.entries.len()), (false, 2));
        assert_eq!(document_client.load_state().await.unwrap().map(|state| state.covers), Some(ids[5]));
    });
}

#[test]
fn paginated_read_survives_concurrent_trimming() {
    let folder = TestDir::new("alone");
    let node = TestNode::start_redis(folder.path(), &[]);
    run(async {
        let client = standalone_client(&node).await;
        let document_client = DocumentClient::new(&client, &notes());
        const EDITS: usize = 5 * LOG_PAGE_ENTRIES + 7;
        let mut publishing: FuturesUnordered<_> =
            (0..EDITS).map(|n| document_client.publish(n.to_string())).collect();
        let mut ids = Vec::new();
        while let Some(id) = publishing.next().await {
            ids.push(id.unwrap());
        }
        drop(publishing);
        ids.sort();
        assert_eq!(document_client.load().await.unwrap().entries.len(), EDITS);

        let saver = tokio::spawn({
            let (client, ids) = (client.clone(), ids.clone());
            async move {
                for covered in ids.iter().step_by(500) {
                    let state =
                        Command::new("SET").key(notes().state_key()).arg(StoredState::encode(*covered, b"s"));
                    let trim = Command::new("XTRIM")
                        .key(notes().log_key())
                        .arg("MINID")
                        .arg(covered.next().to_string());
                    client.transaction(notes().log_key(), vec![state, trim]).await.unwrap();
                }
            }
        });
        while !saver.is_finished() {
            let caught = document_client.load().await.unwrap();
            let covers = caught.state.map_or(LogId::START, |state| state.covers);
            let behind: Vec<LogId> = ids.iter().copied().filter(|id| *id > covers).collect();
            assert_eq!(caught.entries.iter().map(|entry| entry.id).collect::<Vec<_>>(), behind);
        }
    });
}

#[test]
fn publishes_and_saves_twenty_thousand_edits_quickly() {
    let cluster = Cluster::start_redis(3, 0);
    run(async {
        let client = client(&cluster).await;
        let document_client = DocumentClient::new(&client, &notes());
        let started = Instant::now();
        let mut publishing: FuturesUnordered<_> =
            (0..20_000).map(|n| document_client.publish(format!("edit {n}"))).collect();
        while let Some(id) = publishing.next().await {
            id.unwrap();
        }
        wait_saved(&document_client).await;
        let length = client.call(Command::new("XLEN").key(notes().log_key())).await.unwrap();
        assert_eq!(length.as_int(), Some(20_000));
        // This is a debug build on a busy machine. See the `client` docs for release build numbers.
        assert!(started.elapsed() < TIMEOUT, "{:?}", started.elapsed());
    });
}

#[test]
fn save_confirmation_waits_for_a_replica() {
    let cluster = Cluster::start_redis(3, 1);
    run(async {
        let client = client(&cluster).await;
        assert_eq!(
            client.durability_guarantee().await.unwrap().to_string(),
            "on a replica, and on the primary's disk shortly afterward (appendfsync everysec)"
        );
        let document_client = DocumentClient::new(&client, &notes());
        document_client.publish(&b"first"[..]).await.unwrap();
        wait_saved(&document_client).await;
        // The shard's replica is paused, so published edits are not saved.
        let replica = 3 + cluster.owner_of("doc:{notes}");
        cluster.node(replica).process().unwrap().pause();
        document_client.publish(&b"second"[..]).await.unwrap();
        assert!(timeout(Duration::from_millis(700), document_client.wait_until_saved()).await.is_err());
        // Editing continues, because a blocked barrier does not delay edits.
        let started = Instant::now();
        document_client.publish(&b"third"[..]).await.unwrap();
        assert!(started.elapsed() < Duration::from_millis(400), "{:?}", started.elapsed());
        cluster.node(replica).process().unwrap().resume();
        wait_saved(&document_client).await;
    });
}

#[test]
fn edits_lost_in_a_crash_are_republished() {
    // Without an append-only log, a restarted primary loses everything.
    let mut cluster = Cluster::with_options(ServerBinary::Redis, 3, 1, &[]);
    run(async {
        let client = client(&cluster).await;
        let document_client = DocumentClient::new(&client, &notes());
        let owner = cluster.owner_of("doc:{notes}");
        // While the replica is paused, edits are published but not saved.
        cluster.node(3 + owner).process().unwrap().pause();
        for n in 0..100 {
            document_client.publish(n.to_string()).await.unwrap();
        }
        assert_eq!(document_client.unsaved_edits(), 100);
        cluster.node_mut(owner).kill();
        cluster.node_mut(owner).start();
        cluster.node(3 + owner).process().unwrap().resume();
        wait_saved(&document_client).await;
        let entries = document_client.load().await.unwrap().entries;
        let mut there: Vec<u32> = entries
            .iter()
            .map(|entry| String::from_utf8(entry.update.to_vec()).unwrap().parse().unwrap())
            .collect();
        there.sort_unstable();
        there.dedup();
        assert_eq!(there, (0..100).collect::<Vec<_>>());
    });
}

/// Tests a durability barrier that runs after the edit's connection was lost. A barrier only covers writes on
/// its own connection, so on a new connection it would succeed immediately without confirming the edit.
#[test]
fn barrier_on_new_connection_does_not_confirm_earlier_edits() {
    let cluster = Cluster::start_redis(3, 1);
    run(async {
        let client = client(&cluster).await;
        let document_client = DocumentClient::new(&client, &notes());
        let owner = cluster.owner_of("doc:{notes}");
        let mut wire = cluster.node(owner).connect();
        cluster.node(3 + owner).process().unwrap().pause();
        // The first edit's barrier blocks one connection, so the second edit uses the other.
        document_client.publish(&b"first"[..]).await.unwrap();
        let listed = |wire: &mut rustidocs_runtime::testing::BlockingConnection, what: &str| {
            let list = wire.call(&["CLIENT", "LIST"]);
            let line = list.as_str().unwrap().lines().find(|line| line.contains(what)).map(str::to_owned);
            line.map(|line| line.split(' ').next().unwrap().trim_start_matches("id=").to_owned())
        };
        rustidocs_runtime::testing::wait::until("a barrier is blocked in WAIT", || {
            listed(&mut wire, "cmd=wait").is_some()
        });
        document_client.publish(&b"second"[..]).await.unwrap();
        // Drop the second connection and make the server lose the edit that was sent on it.
        let other = listed(&mut wire, "cmd=exec").unwrap();
        assert_eq!(wire.call(&["CLIENT", "KILL", "ID", &other]).as_int(), Some(1));
        assert_eq!(wire.call(&["XTRIM", &notes().log_key(), "MAXLEN", "1"]).as_int(), Some(1));
        assert_eq!(wire.call(&["XTRIM", &notes().log_key(), "MAXLEN", "0"]).as_int(), Some(1));
        cluster.node(3 + owner).process().unwrap().resume();
        wait_saved(&document_client).await;
        let entries = document_client.load().await.unwrap().entries;
        assert_eq!(entries.iter().map(|entry| &entry.update[..]).collect::<Vec<_>>(), [b"second"]);
    });
}

#[test]
fn two_clients_read_the_same_log_and_receive_all_messages() {
    let cluster = Cluster::start_redis(3, 0);
    run(async {
        let clients: Vec<Client> = vec![client(&cluster).await, client(&cluster).await];
        let mut opened = Vec::new();
        for client in &clients {
            opened.push(DocumentClient::open(client, &notes()).await.unwrap());
        }
        for n in 0..50 {
            for one in &opened {
                one.document_client.publish(format!("{n}")).await.unwrap();
            }
        }
        for one in &mut opened {
            for _ in 0..100 {
                assert!(matches!(one.subscription.next().await, Some(SubscriptionEvent::Message { .. })));
            }
            assert_eq!(one.subscription.try_next(), None);
            wait_saved(&one.document_client).await;
            assert_eq!(one.document_client.load().await.unwrap().entries.len(), 100);
        }
    });
}
