//! Tests the near cache in `rustidocs_runtime::client` against both our nodes and redis-server.

use rustidocs_runtime::client::{Client, Command, NearCache};
use rustidocs_runtime::testing::{TestDir, TestNode, wait};
use rustidocs_runtime::time::{Duration, timeout};

use crate::clustering::proxy::tag_in_shard;
use crate::support::server::TestServer;

fn run(url: &str, test: impl AsyncFnOnce(Client, NearCache)) {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let client = Client::connect_url(url).await.unwrap();
        test(client.clone(), NearCache::new(client, 1 << 20)).await;
    });
}

async fn set(client: &Client, key: &str, value: &str) {
    client.call(Command::new("SET").key(key).arg(value).idempotent()).await.unwrap();
}

async fn get(cache: &NearCache, key: &str) -> String {
    cache.get(key).await.unwrap().map_or("missing".into(), |value| String::from_utf8_lossy(&value).into())
}

/// Reads a key repeatedly until it is served from the near cache.
async fn warm(cache: &NearCache, key: &str) {
    let before = cache.hits();
    wait::until_async("the key is cached", || async {
        cache.get(key).await.is_ok() && cache.hits() > before
    })
    .await;
}

#[test]
fn cached_values_are_never_stale_after_sync() {
    let (folder, ours) = (TestDir::new("near"), TestServer::start(&["--io-threads", "2"]));
    let redis = TestNode::start_redis(folder.path(), &[]);
    for node in [&ours.node, &redis] {
        run(&node.url(), async |client, cache| {
            assert_eq!(get(&cache, "k").await, "missing");
            for number in (0..200).map(|number: u32| number.to_string()) {
                // A read races with each write.
                tokio::join!(get(&cache, "k"), set(&client, "k", &number));
                cache.sync().await;
                assert_eq!(get(&cache, "k").await, number);
            }
            warm(&cache, "k").await;
            // This blocks the only thread, so the push is still in the socket when `sync` begins.
            node.connect().call(&["FLUSHALL"]);
            cache.sync().await;
            assert_eq!(get(&cache, "k").await, "missing");
            node.connect().call(&["RPUSH", "list", "a"]);
            assert!(cache.get("list").await.unwrap_err().to_string().starts_with("WRONGTYPE"));
        });
    }
}

#[test]
fn cache_is_bypassed_when_node_is_unreachable() {
    let server = TestServer::start(&[]);
    run(&server.node.url(), async |client, cache| {
        set(&client, "k", "old").await;
        warm(&cache, "k").await;
        server.node.process().unwrap().pause();
        let waits = || async { timeout(Duration::from_millis(50), cache.get("k")).await.is_err() };
        let began = std::time::Instant::now();
        wait::until_async("the lease has ended", waits).await;
        assert!(began.elapsed() < Duration::from_secs(4), "the lease ends before the connection does");
        server.node.process().unwrap().resume();

        warm(&cache, "k").await;
        let mut other = server.connect();
        other.cmd("CLIENT KILL TYPE normal");
        other.cmd("SET k new");
        cache.sync().await;
        assert_eq!(get(&cache, "k").await, "new");
        warm(&cache, "k").await;
    });
}

#[test]
fn cache_keeps_working_after_failover() {
    let mut cluster = crate::clustering::proxy::cluster_with_replicas();
    let key = tag_in_shard(&cluster, 1);
    run(&cluster.url(), async |client, cache| {
        set(&client, &key, "old").await;
        warm(&cache, &key).await;
        cluster.node_mut(1).kill();
        set(&client, &key, "new").await;
        assert_eq!(get(&cache, &key).await, "new");
        warm(&cache, &key).await;
    });
}
