//! A Redis client that subscribes to JSON messages, and helpers for publishing them.

use rustidocs_runtime::testing::{BlockingConnection, TestNode};
use serde_json::{Value, json};

/// A connection that is subscribed to one channel.
pub(crate) struct Subscriber(BlockingConnection);

impl Subscriber {
    /// Subscribes on a node.
    pub(crate) fn new(node: &TestNode, channel: &str) -> Subscriber {
        Subscriber::on(node.connect(), channel)
    }

    /// Subscribes on an existing connection.
    pub(crate) fn on(mut wire: BlockingConnection, channel: &str) -> Subscriber {
        assert!(wire.call(&["SUBSCRIBE", channel]).as_error().is_none());
        Subscriber(wire)
    }

    /// Returns the next JSON message that passes a test.
    pub(crate) fn next_where(&mut self, is_wanted: impl Fn(&Value) -> bool) -> Value {
        loop {
            let received = self.0.read().into_elements().unwrap();
            let message = serde_json::from_slice(received[2].as_bytes().unwrap()).unwrap_or_default();
            if is_wanted(&message) {
                return message;
            }
        }
    }

    /// Returns the next message of this type.
    pub(crate) fn next_of_type(&mut self, kind: &str) -> Value {
        self.next_where(|message| message["type"] == kind)
    }

    /// Returns the next `result` or `error`.
    pub(crate) fn next_answer(&mut self) -> Value {
        self.next_where(|message| message["type"] == "result" || message["type"] == "error")
    }
}

/// Returns the request that appends text.
pub(crate) fn append(text: &str) -> String {
    json!({ "do": "append", "text": text }).to_string()
}

/// Publishes messages in one pipeline.
pub(crate) fn publish_all(wire: &mut BlockingConnection, channel: &str, messages: &[String]) {
    let mut requests = Vec::new();
    for message in messages {
        shared::resp::write::request(&mut requests, &["PUBLISH", channel, message]);
    }
    wire.send_raw(&requests);
    for _ in messages {
        assert!(wire.read().as_int().is_some());
    }
}
