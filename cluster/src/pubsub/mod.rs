//! Pub/sub: channels, patterns, sharded channels.
//!
//! Each message is encoded once per protocol version and shared among subscribers. The channel lock is held
//! during delivery, so all subscribers on a node see the same order.
//!
//! # Layout
//!
//! - [`registry`]: the node's subscriptions and message delivery.
//! - [`subscriber`]: a subscribed connection; [`channel`]: the subscribers of one channel or pattern.
//! - [`message`]: message encoding.
//! - [`interest`]: the subscriptions advertised to other nodes.
//! - [`relay_queue`]: the sharded channels that a replica needs from its primary.
//! - [`outbox`]: messages pushed to a client; `limit`: subscriber output buffer limits.

pub mod channel;
pub mod interest;
mod limit;
pub mod message;
pub mod outbox;
pub mod registry;
pub mod relay_queue;
pub mod subscriber;

pub use registry::PubSub;
pub use subscriber::{Subscriber, Subscription, SubscriptionKind};

#[cfg(test)]
mod tests;
