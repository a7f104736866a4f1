//! Finds the documents whose channels have subscribers.
//!
//! A node only knows its own subscribers, and a client can subscribe on any node, so all nodes are polled.
//! No command reveals pattern subscriptions, so they do not count.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::future::join_all;
use parking_lot::Mutex;
use rustidocs_runtime::SIMULATED;
use rustidocs_runtime::client::{Address, Client, Command};
use rustidocs_runtime::time::{Duration, sleep, timeout};
use shared::names::DocumentId;
use shared::resp::Value;

use super::request::channel_document;
use super::{Context, session};

/// Interval between polls.
const POLL_EVERY: Duration = Duration::from_millis(if SIMULATED { 2_000 } else { 250 });

/// Timeout for a node's reply.
const REPLY_DEADLINE: Duration = Duration::from_secs(1);

/// The state of the nodes as of the last poll.
#[derive(Default)]
pub(super) struct Listeners {
    /// The nodes that did not reply. Edits do not wait for them.
    unresponsive: Mutex<BTreeSet<Address>>,
}

impl Listeners {
    /// Returns true if a document's channel has a subscriber right now.
    pub(super) async fn exist_for(&self, client: &Client, id: &DocumentId) -> bool {
        let mut nodes = all_nodes(client);
        nodes.retain(|node| !self.unresponsive.lock().contains(node));

        let count = Command::new("PUBSUB").arg("NUMSUB").arg(id.channel());
        let replies = join_all(nodes.iter().map(|node| ask(client, node, &count))).await;
        replies.iter().flatten().any(|pair| pair.get(1).and_then(Value::as_int) > Some(0))
    }
}

/// Reports every document that has subscribers to its session, until the future is dropped.
pub(super) async fn poll(context: &Arc<Context>) -> ! {
    loop {
        let polls = all_nodes(&context.client).into_iter().map(|node| poll_node(context, node));
        let unresponsive = join_all(polls).await.into_iter().filter_map(Result::err).collect();
        *context.listeners.unresponsive.lock() = unresponsive;
        sleep(POLL_EVERY).await;
    }
}

/// Returns the node as an error if it does not reply.
async fn poll_node(context: &Arc<Context>, node: Address) -> Result<(), Address> {
    let list = Command::new("PUBSUB").arg("CHANNELS").arg("doc:{*}");
    let channels = ask(&context.client, &node, &list).await.ok_or(node)?;
    let documents = channels.iter().filter_map(|channel| channel_document(channel.as_bytes()?));
    for id in BTreeSet::from_iter(documents) {
        session::notify_listener(context, &id);
    }
    Ok(())
}

fn all_nodes(client: &Client) -> Vec<Address> {
    client.slot_map().nodes().cloned().collect()
}

async fn ask(client: &Client, node: &Address, command: &Command) -> Option<Vec<Value>> {
    let reply = client.call(command.clone().on_node(node).idempotent());
    timeout(REPLY_DEADLINE, Box::pin(reply)).await.ok()?.ok()?.into_elements()
}
