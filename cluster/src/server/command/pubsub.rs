//! Pub/sub: SUBSCRIBE and similar commands, PUBLISH, SPUBLISH, PUBSUB.

use std::sync::Arc;

use bytes::Bytes;
use shared::slot::Slot;

use super::subcommand::{self, Subcommand};
use super::{CommandEntry, Handler, SessionContext};
use crate::command::flag::{CHANNEL_KEYS, FAST, LOADING, PUBSUB, STALE, WHILE_SUBSCRIBED};
use crate::command::spec::{ALL_KEYS, ONE_KEY};
use crate::command::{Args, CommandError, CommandGroup, KeyContext, Reply, Result, ensure, with};
use crate::commit::route::{self, ClientFlags};
use crate::pubsub::{Subscription, SubscriptionKind};
use crate::replication::channel_relay;

const GROUP: CommandGroup = CommandGroup::PubSub;

const LISTEN: u32 = PUBSUB | WHILE_SUBSCRIBED;
const SHARDED: u32 = LISTEN | CHANNEL_KEYS;
const SPUBLISH: u32 = PUBSUB | LOADING | STALE | FAST | CHANNEL_KEYS;

/// This module's commands.
pub const COMMANDS: &[CommandEntry] = &[
    GROUP.session_row("subscribe", -2, LISTEN, "Subscribes to channels.", subscribe),
    GROUP.session_row("unsubscribe", -1, LISTEN, "Unsubscribes from channels.", unsubscribe),
    GROUP.session_row(
        "psubscribe",
        -2,
        LISTEN,
        "Subscribes to channels whose names match patterns.",
        subscribe,
    ),
    GROUP.session_row("punsubscribe", -1, LISTEN, "Unsubscribes from patterns.", unsubscribe),
    GROUP
        .session_row("ssubscribe", -2, SHARDED, "Subscribes to sharded channels.", ssubscribe)
        .with_keys(ALL_KEYS),
    GROUP
        .session_row("sunsubscribe", -1, SHARDED, "Unsubscribes from sharded channels.", unsubscribe)
        .with_keys(ALL_KEYS),
    GROUP.session_row("publish", 3, PUBSUB | FAST, "Sends a message to a channel.", publish),
    CommandEntry {
        spec: GROUP.spec("spublish", 3, SPUBLISH, ONE_KEY, "Sends a message to a sharded channel."),
        handler: Handler::Keys(spublish),
    },
    GROUP.session_row(
        "pubsub",
        -2,
        PUBSUB,
        "Inspects channels and their subscribers.",
        with!(subcommand::run, "pubsub", MEMBERS),
    ),
];

const MEMBERS: &[Subcommand] = &[
    Subcommand::new("channels", -2, with!(active_channels, SubscriptionKind::Channel)).with_help(&[
        "CHANNELS [<pattern>]",
        "    Return the currently active channels matching a <pattern> (default: '*').",
    ]),
    Subcommand::new("numpat", 2, numpat)
        .with_help(&["NUMPAT", "    Return number of subscriptions to patterns."]),
    Subcommand::new("numsub", -2, with!(subscriber_counts, SubscriptionKind::Channel)).with_help(&[
        "NUMSUB [<channel> ...]",
        "    Return the number of subscribers for the specified channels, excluding",
        "    pattern subscriptions(default: no channels).",
    ]),
    Subcommand::new("shardchannels", -2, with!(active_channels, SubscriptionKind::Shard)).with_help(&[
        "SHARDCHANNELS [<pattern>]",
        "    Return the currently active shard level channels matching a <pattern> (default: '*').",
    ]),
    Subcommand::new("shardnumsub", -2, with!(subscriber_counts, SubscriptionKind::Shard)).with_help(&[
        "SHARDNUMSUB [<shardchannel> ...]",
        "    Return the number of subscribers for the specified shard level channel(s)",
    ]),
];

fn ssubscribe(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    subscribe(context, args, reply)?;
    // The slot may have moved between the check and the subscribe, leaving a stale subscription.
    let (view, slot) = (&context.node.view, Slot::for_key(args.at(1)));
    let client = ClientFlags { asking: false, ..context.session.routing_flags() };
    let moved = route::check_slot(context.config, view, slot, SHARDED, client);
    if let (Err(error), Some(subscription)) = (moved, &context.session.subscription) {
        for name in args.from(1) {
            subscription.unsubscribe(SubscriptionKind::Shard, name);
        }
        return Err(error);
    }
    if view.replicates_slot(slot) {
        let channels = args.from(1).map(Bytes::copy_from_slice);
        context.session.relay_request = Some(channel_relay::request(context.node, channels));
    }
    Ok(())
}

fn subscribe(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (kind, scope) = command_kind(args);
    let session = &mut *context.session;
    let subscription = session.subscription.get_or_insert_with(|| {
        let outbox = Arc::clone(&session.client.outbox);
        let subscription = Subscription::new(Arc::clone(&context.node.pubsub), outbox, session.protocol);
        *session.client.subscriber.lock() = subscription.subscriber();
        subscription
    });
    subscription.set_protocol(session.protocol);
    for name in args.from(1) {
        let count = subscription.subscribe(scope, name);
        reply_confirmation(reply, &kind, Some(name), count);
    }
    // Sharded messages come from this node or its primary, so the subscription does not need to be advertised
    // to other nodes.
    if let (Some(bus), SubscriptionKind::Channel | SubscriptionKind::Pattern) = (&context.node.bus, scope) {
        session.new_subscriptions = bus.unacked_interest_version();
    }
    Ok(())
}

/// Returns the lowercase name of a subscribe or unsubscribe command, and what it subscribes to.
fn command_kind(args: Args<'_>) -> (Vec<u8>, SubscriptionKind) {
    let name = args.at(0).to_ascii_lowercase();
    match &name[..] {
        b"psubscribe" | b"punsubscribe" => (name, SubscriptionKind::Pattern),
        b"ssubscribe" | b"sunsubscribe" => (name, SubscriptionKind::Shard),
        _ => (name, SubscriptionKind::Channel),
    }
}

fn unsubscribe(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (kind, scope) = command_kind(args);
    let names: Vec<Bytes> = match &context.session.subscription {
        Some(subscription) if args.len() == 1 => subscription.names(scope),
        _ => args.from(1).map(Bytes::copy_from_slice).collect(),
    };
    let mut confirmed = Vec::with_capacity(names.len());
    for name in names {
        let count = context.session.subscription.as_ref().map_or(0, |s| s.unsubscribe(scope, &name));
        confirmed.push((name, count));
    }
    // No message on the channel may follow the confirmation, so flush pending messages first. Inside EXEC
    // they would be interleaved with the replies, so they stay queued.
    if context.effects.is_some() {
        context.session.client.outbox.take().iter().for_each(|message| reply.encoded(message));
    }
    if confirmed.is_empty() {
        let count = context.session.subscription.as_ref().map_or(0, |s| s.reported_count(scope));
        reply_confirmation(reply, &kind, None, count);
    }
    for (name, count) in confirmed {
        reply_confirmation(reply, &kind, Some(&name), count);
    }
    Ok(())
}

fn reply_confirmation(reply: &mut Reply<'_>, kind: &[u8], name: Option<&[u8]>, count: usize) {
    reply.push(3);
    reply.bulk(kind);
    reply.put(name);
    reply.put(count);
}

fn publish(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let (channel, message) = (args.at(1), args.at(2));
    if let Some(bus) = &context.node.bus {
        bus.publish(channel, message).map_err(|error| CommandError::owned(format!("ERR {error}")))?;
    }
    reply.finish(context.node.pubsub.deliver(channel, message))
}

fn spublish(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(context.publish(args.at(1), args.at(2)))
}

fn active_channels(
    context: &SessionContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    scope: SubscriptionKind,
) -> Result {
    ensure!(args.len() <= 3, CommandError::subcommand_syntax("pubsub", args.at(1)));
    let names = context.node.pubsub.active_channels(scope, args.get(2));
    reply.bulks(names);
    Ok(())
}

fn subscriber_counts(
    context: &SessionContext<'_>,
    args: Args<'_>,
    reply: &mut Reply<'_>,
    scope: SubscriptionKind,
) -> Result {
    // The reply is flat in both protocol versions, as in Redis.
    reply.array(2 * (args.len() - 2));
    for name in args.from(2) {
        reply.bulk(name);
        reply.put(context.node.pubsub.subscriber_count(scope, name));
    }
    Ok(())
}

fn numpat(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.finish(context.node.pubsub.pattern_count())
}
