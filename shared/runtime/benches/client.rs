//! Measures the throughput of a single client against a single redis-server. Run with
//! `cargo bench -p rustidocs-runtime --bench client`.
// Benchmarks abort on the first error.
#![allow(clippy::unwrap_used, clippy::panic)]

use std::time::Instant;

use bytes::Bytes;
use futures_util::StreamExt;
use futures_util::stream::{self, FuturesUnordered};
use rustidocs_runtime::client::document::DocumentClient;
use rustidocs_runtime::client::{Client, ClientConfig, Command, SubscriptionEvent};
use rustidocs_runtime::testing::{TestDir, TestNode};

/// Number of concurrent in-flight calls.
const AT_ONCE: usize = 512;

fn main() {
    let folder = TestDir::new("bench");
    let node = TestNode::start_redis(folder.path(), &[]);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
    runtime.block_on(async {
        let client = Client::connect(ClientConfig::new(vec![node.address().parse().unwrap()])).await.unwrap();
        calls(&client).await;
        edits(&client).await;
        messages(&client).await;
    });
}

async fn calls(client: &Client) {
    const CALLS: usize = 400_000;
    let started = Instant::now();
    let cpu = cpu_seconds();
    stream::iter(0..CALLS)
        .map(|n| client.call(Command::new("SET").key(format!("key:{:012}", n % 1_000)).arg([b'x'; 100])))
        .buffer_unordered(AT_ONCE)
        .for_each(|answer| async { assert!(answer.unwrap().is_ok()) })
        .await;
    report("100-byte SETs on one connection", CALLS, started, cpu);
}

async fn edits(client: &Client) {
    const EDITS: usize = 200_000;
    let document_client = DocumentClient::new(client, &"notes".parse().unwrap());
    let update = Bytes::from(vec![b'x'; 20]);
    let started = Instant::now();
    let cpu = cpu_seconds();
    stream::iter(0..EDITS)
        .map(|_| document_client.publish(update.clone()))
        .buffer_unordered(AT_ONCE)
        .for_each(|id| async move { assert!(id.is_ok()) })
        .await;
    document_client.wait_until_saved().await;
    report("20-byte edits published and saved", EDITS, started, cpu);

    let started = Instant::now();
    const SINGLE: usize = 2_000;
    for _ in 0..SINGLE {
        document_client.publish(update.clone()).await.unwrap();
    }
    println!("sequential edits: {:.0} µs each", started.elapsed().as_micros() as f64 / SINGLE as f64);
}

async fn messages(client: &Client) {
    const MESSAGES: usize = 200_000;
    let mut subscription = client.subscribe_sharded("doc:{notes}").await.unwrap();
    let started = Instant::now();
    let cpu = cpu_seconds();
    let mut publishing = FuturesUnordered::new();
    let (mut sent, mut received) = (0, 0);
    while received < MESSAGES {
        while publishing.len() < AT_ONCE && sent < MESSAGES {
            publishing.push(client.call(Command::new("SPUBLISH").key("doc:{notes}").arg([b'x'; 24])));
            sent += 1;
        }
        tokio::select! {
            Some(answer) = publishing.next() => drop(answer.unwrap()),
            events = subscription.next_batch(AT_ONCE) => {
                assert!(events.iter().all(|event| matches!(event, SubscriptionEvent::Message { .. })));
                received += events.len();
            }
        }
    }
    report("messages published and received", MESSAGES, started, cpu);
}

fn report(what: &str, count: usize, started: Instant, cpu: f64) {
    let seconds = started.elapsed().as_secs_f64();
    let used = cpu_seconds() - cpu;
    println!(
        "{what}: {:.0} per second, {:.2} µs of client CPU time each",
        count as f64 / seconds,
        used * 1e6 / count as f64
    );
}

/// Returns this process's CPU time in seconds.
fn cpu_seconds() -> f64 {
    let stat = std::fs::read_to_string("/proc/self/stat").unwrap();
    let fields: Vec<&str> = stat.rsplit_once(')').unwrap().1.split_whitespace().collect();
    (fields[11].parse::<f64>().unwrap() + fields[12].parse::<f64>().unwrap()) / 100.0
}
