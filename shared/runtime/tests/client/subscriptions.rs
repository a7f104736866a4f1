//! Tests that subscriptions survive connection, node and slot changes, and report possible message loss.

use rustidocs_runtime::client::{Client, ClientError, Command, Subscription, SubscriptionEvent};
use rustidocs_runtime::testing::{Cluster, TestDir, TestNode};
use rustidocs_runtime::time::{Duration, timeout};
use shared::resp::Value;

use crate::support::{client, run, standalone_client};

const TIMEOUT: Duration = Duration::from_secs(20);

async fn next(subscription: &mut Subscription) -> SubscriptionEvent {
    timeout(TIMEOUT, subscription.next())
        .await
        .expect("timed out waiting for an event")
        .expect("the subscription should stay open")
}

async fn next_payload(subscription: &mut Subscription) -> String {
    match next(subscription).await {
        SubscriptionEvent::Message { payload, .. } => String::from_utf8(payload.to_vec()).unwrap(),
        other => panic!("{other:?}"),
    }
}

async fn spublish(client: &Client, channel: &str, payload: &str) -> Value {
    client.call(Command::new("SPUBLISH").key(channel).arg(payload)).await.unwrap()
}

#[test]
fn all_subscription_types_receive_messages() {
    let cluster = Cluster::start_redis(3, 0);
    run(async {
        let client = client(&cluster).await;
        let mut sharded = client.subscribe_sharded("doc:{notes}").await.unwrap();
        let mut twin = client.subscribe_sharded("doc:{notes}").await.unwrap();
        let mut plain = client.subscribe("docs:control").await.unwrap();
        let mut pattern = client.psubscribe("docs:*").await.unwrap();
        for n in 0..100 {
            spublish(&client, "doc:{notes}", &n.to_string()).await;
        }
        for n in 0..100 {
            assert_eq!(next_payload(&mut sharded).await, n.to_string());
            assert_eq!(next_payload(&mut twin).await, n.to_string());
        }
        client.call(Command::new("PUBLISH").arg("docs:control").arg("hello")).await.unwrap();
        assert_eq!(next_payload(&mut plain).await, "hello");
        let SubscriptionEvent::Message { channel, payload } = next(&mut pattern).await else {
            panic!("expected a message")
        };
        assert_eq!((&channel[..], &payload[..]), (&b"docs:control"[..], &b"hello"[..]));
        assert_eq!((sharded.try_next(), plain.try_next()), (None, None));
    });
}

#[test]
fn dropping_a_subscription_unsubscribes() {
    let folder = TestDir::new("alone");
    let node = TestNode::start_redis(folder.path(), &[]);
    run(async {
        let client = standalone_client(&node).await;
        let subscription = client.subscribe("c").await.unwrap();
        assert_eq!(client.call(Command::new("PUBLISH").arg("c").arg("x")).await.unwrap().as_int(), Some(1));
        drop(subscription);
        rustidocs_runtime::testing::wait::until_async("nobody is subscribed", || async {
            client.call(Command::new("PUBLISH").arg("c").arg("x")).await.unwrap().as_int() == Some(0)
        })
        .await;
        // A second subscription uses the same connection.
        let mut subscription = client.subscribe("c").await.unwrap();
        client.call(Command::new("PUBLISH").arg("c").arg("again")).await.unwrap();
        assert_eq!(next_payload(&mut subscription).await, "again");
    });
}

#[test]
fn subscriptions_survive_node_failure() {
    let mut cluster = Cluster::start_redis(3, 0);
    run(async {
        let client = client(&cluster).await;
        let mut subscription = client.subscribe_sharded("doc:{notes}").await.unwrap();
        spublish(&client, "doc:{notes}", "before").await;
        assert_eq!(next_payload(&mut subscription).await, "before");
        let owner = cluster.owner_of("doc:{notes}");
        cluster.node_mut(owner).kill();
        assert_eq!(next(&mut subscription).await, SubscriptionEvent::Lost);
        cluster.node_mut(owner).start();
        cluster.wait_until_healthy();
        assert_eq!(next(&mut subscription).await, SubscriptionEvent::Resumed);
        spublish(&client, "doc:{notes}", "after").await;
        assert_eq!(next_payload(&mut subscription).await, "after");
    });
}

#[test]
fn subscription_survives_slot_migration() {
    let cluster = Cluster::start_redis(3, 0);
    run(async {
        let client = client(&cluster).await;
        let mut subscription = client.subscribe_sharded("doc:{notes}").await.unwrap();
        spublish(&client, "doc:{notes}", "before").await;
        assert_eq!(next_payload(&mut subscription).await, "before");
        let owner = cluster.owner_of("doc:{notes}");
        let id = |n: usize| cluster.node(n).connect().call(&["CLUSTER", "MYID"]).as_str().unwrap().to_owned();
        // The steps of `redis-cli --cluster reshard`, for this slot only.
        let (target, slot) = ((owner + 1) % 3, shared::slot::Slot::for_key(b"doc:{notes}").to_string());
        for (node, state, peer) in [
            (target, "IMPORTING", owner),
            (owner, "MIGRATING", target),
            (target, "NODE", target),
            (owner, "NODE", target),
            ((owner + 2) % 3, "NODE", target),
        ] {
            assert!(
                cluster.node(node).connect().call(&["CLUSTER", "SETSLOT", &slot, state, &id(peer)]).is_ok()
            );
        }
        assert_eq!(next(&mut subscription).await, SubscriptionEvent::Lost);
        assert_eq!(next(&mut subscription).await, SubscriptionEvent::Resumed);
        spublish(&client, "doc:{notes}", "after").await;
        assert_eq!(next_payload(&mut subscription).await, "after");
        assert_ne!(cluster.owner_of("doc:{notes}"), owner);
    });
}

#[test]
fn detects_unresponsive_server() {
    let folder = TestDir::new("alone");
    let node = TestNode::start_redis(folder.path(), &[]);
    run(async {
        let mut config = crate::support::config(&[node.address()]);
        config.ping_interval = Duration::from_millis(300);
        config.reply_deadline = Duration::from_millis(500);
        let client = Client::connect(config).await.unwrap();
        let mut subscription = client.subscribe("c").await.unwrap();
        node.process().unwrap().pause();
        assert_eq!(next(&mut subscription).await, SubscriptionEvent::Lost);
        node.process().unwrap().resume();
        assert_eq!(next(&mut subscription).await, SubscriptionEvent::Resumed);
    });
}

#[test]
fn slow_reader_is_notified_of_lost_messages() {
    let folder = TestDir::new("alone");
    let node = TestNode::start_redis(folder.path(), &["--client-output-buffer-limit", "pubsub 0 0 0"]);
    run(async {
        let client = standalone_client(&node).await;
        let mut slow = client.subscribe("c").await.unwrap();
        let mut fast = client.subscribe("c").await.unwrap();
        const MESSAGES: usize = 3 * shared::limits::SUBSCRIPTION_MESSAGES_MAX;
        // The fast reader consumes each message before the next is published, so it cannot fall behind even
        // if the test stalls.
        for n in 0..MESSAGES {
            client.call(Command::new("PUBLISH").arg("c").int(n as i64)).await.unwrap();
            assert_eq!(next_payload(&mut fast).await, n.to_string());
        }
        for n in 0..shared::limits::SUBSCRIPTION_MESSAGES_MAX {
            assert_eq!(next_payload(&mut slow).await, n.to_string());
        }
        assert_eq!(
            (next(&mut slow).await, next(&mut slow).await),
            (SubscriptionEvent::Lost, SubscriptionEvent::Resumed)
        );
        client.call(Command::new("PUBLISH").arg("c").arg("after")).await.unwrap();
        assert_eq!(next_payload(&mut slow).await, "after");
    });
}

#[test]
fn subscription_without_permission_is_rejected() {
    let folder = TestDir::new("alone");
    let user = ["--user", "ana", "on", ">pw", "~*", "+@all", "resetchannels", "&mine"];
    let node = TestNode::start_redis(folder.path(), &user);
    run(async {
        let client = Client::connect_url(&format!("redis://ana:pw@{}", node.address())).await.unwrap();
        let refused = client.subscribe("theirs").await;
        assert!(
            matches!(&refused, Err(ClientError::Server(error)) if error.code() == "NOPERM"),
            "{refused:?}"
        );
        // Once the permission is revoked, the server closes the connection and rejects the subscription.
        let mut subscription = client.subscribe("mine").await.unwrap();
        node.connect().call(&["ACL", "SETUSER", "ana", "resetchannels"]);
        assert_eq!(next(&mut subscription).await, SubscriptionEvent::Lost);
        assert_eq!(timeout(TIMEOUT, subscription.next()).await.unwrap(), None);
    });
}
