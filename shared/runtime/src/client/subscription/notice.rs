//! Server messages on a subscription connection. They arrive as push messages in RESP3 and as arrays in
//! RESP2.

use bytes::Bytes;

use super::topic::{SubscriptionKind, SubscriptionTopic};
use shared::resp::{ServerError, Value};

/// A message from a server.
#[derive(Debug, Clone, PartialEq)]
pub(super) enum PubSubNotice {
    /// A message for the subscribers of a topic.
    Message { topic: SubscriptionTopic, channel: Bytes, payload: Bytes },
    /// The subscription to this topic is active.
    Subscribed(SubscriptionTopic),
    /// The subscription to this topic ended, at our request or because the slot moved.
    Unsubscribed(SubscriptionTopic),
    /// These tracked keys were written.
    Written(Vec<Value>),
    /// Tracking was turned on or off.
    TrackingChanged,
    /// The server rejected a command.
    Rejected(ServerError),
    /// A `PING` reply, or anything else unrelated to subscriptions.
    Other,
}

impl PubSubNotice {
    pub(super) fn parse(value: Value) -> PubSubNotice {
        let values = match value {
            Value::Error(error) => return PubSubNotice::Rejected(error),
            reply if reply.is_ok() => return PubSubNotice::TrackingChanged,
            other => other.into_elements().unwrap_or_default(),
        };
        let mut values = values.into_iter();
        let Some(word) = values.next().and_then(Value::into_bytes) else { return PubSubNotice::Other };
        if word == "invalidate" {
            return PubSubNotice::Written(values.next().and_then(Value::into_elements).unwrap_or_default());
        }

        let mut bytes = || values.next().and_then(Value::into_bytes);
        let topic =
            |kind: SubscriptionKind, name: Option<Bytes>| name.map(|name| SubscriptionTopic { kind, name });
        let notice = match &word[..] {
            b"message" => message(topic(SubscriptionKind::Plain, bytes()), None, bytes()),
            b"smessage" => message(topic(SubscriptionKind::Sharded, bytes()), None, bytes()),
            b"pmessage" => message(topic(SubscriptionKind::Pattern, bytes()), bytes(), bytes()),
            b"subscribe" => topic(SubscriptionKind::Plain, bytes()).map(PubSubNotice::Subscribed),
            b"psubscribe" => topic(SubscriptionKind::Pattern, bytes()).map(PubSubNotice::Subscribed),
            b"ssubscribe" => topic(SubscriptionKind::Sharded, bytes()).map(PubSubNotice::Subscribed),
            b"unsubscribe" => topic(SubscriptionKind::Plain, bytes()).map(PubSubNotice::Unsubscribed),
            b"punsubscribe" => topic(SubscriptionKind::Pattern, bytes()).map(PubSubNotice::Unsubscribed),
            b"sunsubscribe" => topic(SubscriptionKind::Sharded, bytes()).map(PubSubNotice::Unsubscribed),
            _ => None,
        };
        notice.unwrap_or(PubSubNotice::Other)
    }
}

fn message(
    topic: Option<SubscriptionTopic>,
    channel: Option<Bytes>,
    payload: Option<Bytes>,
) -> Option<PubSubNotice> {
    let topic = topic?;
    let channel = channel.unwrap_or_else(|| topic.name.clone());
    Some(PubSubNotice::Message { topic, channel, payload: payload? })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn array(argv: &[&'static str]) -> Value {
        Value::Array(argv.iter().map(|word| Value::Bulk(Bytes::from_static(word.as_bytes()))).collect())
    }

    fn topic(kind: SubscriptionKind, name: &'static str) -> SubscriptionTopic {
        SubscriptionTopic { kind, name: Bytes::from_static(name.as_bytes()) }
    }

    #[test]
    fn parses_all_message_kinds() {
        let bytes = |text: &'static str| Bytes::from_static(text.as_bytes());
        let (channel, payload) = (bytes("c"), bytes("x"));
        for (argv, topic) in [
            (&["message", "c", "x"][..], topic(SubscriptionKind::Plain, "c")),
            (&["smessage", "c", "x"], topic(SubscriptionKind::Sharded, "c")),
            (&["pmessage", "*", "c", "x"], topic(SubscriptionKind::Pattern, "*")),
        ] {
            let (channel, payload) = (channel.clone(), payload.clone());
            assert_eq!(PubSubNotice::parse(array(argv)), PubSubNotice::Message { topic, channel, payload });
        }
        assert_eq!(
            PubSubNotice::parse(array(&["sunsubscribe", "c", "0"])),
            PubSubNotice::Unsubscribed(topic(SubscriptionKind::Sharded, "c"))
        );
    }

    #[test]
    fn ignores_unrelated_replies() {
        for value in [array(&["pong", ""]), array(&["message"]), Value::Null, Value::Int(1), array(&[])] {
            assert_eq!(PubSubNotice::parse(value), PubSubNotice::Other);
        }
    }
}
