//! Pub/sub: SUBSCRIBE and similar commands, PUBLISH, SPUBLISH, PUBSUB.

use std::sync::Arc;

use bytes::Bytes;
use shared::slot::Slot;

use super::subcommand::{self, Subcommand};
use super::{CommandEntry, Handler, SessionContext};
use crate::command::flag::{CHANNEL_KEYS, FAST, LOADING, PUBSUB, STALE, WHILE_SUBSCRIBED};
use crate::command::spec::{ALL_KEYS, ONE_KEY};
use crate::command::{Args, CommandError, CommandGroup, KeyContext, KeySpec, Reply};
use crate::commit::route::{self, ClientFlags};
use crate::pubsub::{Subscription, SubscriptionKind};

const fn row(
    name: &'static str,
    arity: i16,
    flags: u32,
    keys: KeySpec,
    since: &'static str,
    summary: &'static str,
    handler: Handler,
) -> CommandEntry {
    let flags = flags | PUBSUB | LOADING | STALE;
    CommandEntry { spec: CommandGroup::PubSub.spec(name, arity, flags, keys, since, summary), handler }
}

const LISTEN: u32 = WHILE_SUBSCRIBED;

/// This module's commands.
pub const COMMANDS: &[CommandEntry] = &[
    row(
        "subscribe",
        -2,
        LISTEN,
        KeySpec::None,
        "2.0.0",
        "Subscribes to channels.",
        Handler::Session(subscribe),
    ),
    row(
        "unsubscribe",
        -1,
        LISTEN,
        KeySpec::None,
        "2.0.0",
        "Unsubscribes from channels.",
        Handler::Session(unsubscribe),
    ),
    row(
        "psubscribe",
        -2,
        LISTEN,
        KeySpec::None,
        "2.0.0",
        "Subscribes to channels whose names match patterns.",
        Handler::Session(psubscribe),
    ),
    row(
        "punsubscribe",
        -1,
        LISTEN,
        KeySpec::None,
        "2.0.0",
        "Unsubscribes from patterns.",
        Handler::Session(punsubscribe),
    ),
    row(
        "ssubscribe",
        -2,
        LISTEN | CHANNEL_KEYS,
        ALL_KEYS,
        "7.0.0",
        "Subscribes to sharded channels.",
        Handler::Session(ssubscribe),
    ),
    row(
        "sunsubscribe",
        -1,
        LISTEN | CHANNEL_KEYS,
        ALL_KEYS,
        "7.0.0",
        "Unsubscribes from sharded channels.",
        Handler::Session(sunsubscribe),
    ),
    row(
        "publish",
        3,
        FAST,
        KeySpec::None,
        "2.0.0",
        "Sends a message to a channel.",
        Handler::Session(publish),
    ),
    row(
        "spublish",
        3,
        FAST | CHANNEL_KEYS,
        ONE_KEY,
        "7.0.0",
        "Sends a message to a sharded channel.",
        Handler::Keys(spublish),
    ),
    row(
        "pubsub",
        -2,
        0,
        KeySpec::None,
        "2.8.0",
        "Inspects channels and their subscribers.",
        Handler::Session(pubsub),
    ),
];

const MEMBERS: &[Subcommand] = &[
    Subcommand {
        name: "channels",
        arity: -2,
        handler: channels,
        help: &[
            "CHANNELS [<pattern>]",
            "    Return the currently active channels matching a <pattern> (default: '*').",
        ],
    },
    Subcommand {
        name: "numpat",
        arity: 2,
        handler: numpat,
        help: &["NUMPAT", "    Return number of subscriptions to patterns."],
    },
    Subcommand {
        name: "numsub",
        arity: -2,
        handler: numsub,
        help: &[
            "NUMSUB [<channel> ...]",
            "    Return the number of subscribers for the specified channels, excluding",
            "    pattern subscriptions(default: no channels).",
        ],
    },
    Subcommand {
        name: "shardchannels",
        arity: -2,
        handler: shardchannels,
        help: &[
            "SHARDCHANNELS [<pattern>]",
            "    Return the currently active shard level channels matching a <pattern> (default: '*').",
        ],
    },
    Subcommand {
        name: "shardnumsub",
        arity: -2,
        handler: shardnumsub,
        help: &[
            "SHARDNUMSUB [<shardchannel> ...]",
            "    Return the number of subscribers for the specified shard level channel(s)",
        ],
    },
];

type CommandResult = Result<(), CommandError>;

fn subscribe(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> CommandResult {
    subscribe_generic(context, SubscriptionKind::Channel, "subscribe", args, reply);
    Ok(())
}

fn psubscribe(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> CommandResult {
    subscribe_generic(context, SubscriptionKind::Pattern, "psubscribe", args, reply);
    Ok(())
}

fn ssubscribe(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> CommandResult {
    subscribe_generic(context, SubscriptionKind::Shard, "ssubscribe", args, reply);
    // The slot may have moved between the check and the subscribe, leaving a stale subscription.
    let moved = route::check_slot(
        context.config,
        &context.node.view,
        Slot::for_key(args.at(1)),
        CHANNEL_KEYS,
        ClientFlags::default(),
    );
    if let (Err(error), Some(subscription)) = (moved, &context.session.subscription) {
        for name in args.from(1) {
            subscription.unsubscribe(SubscriptionKind::Shard, name);
        }
        return Err(error);
    }
    Ok(())
}

fn subscribe_generic(
    context: &mut SessionContext<'_>,
    scope: SubscriptionKind,
    kind: &str,
    args: Args<'_>,
    reply: &mut Reply<'_>,
) {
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
        reply_confirmation(reply, kind, Some(name), count);
    }
    // Sharded messages are published on this node, so the subscription does not need to be advertised to
    // other nodes.
    if let (Some(bus), SubscriptionKind::Channel | SubscriptionKind::Pattern) = (&context.node.bus, scope) {
        session.new_subscriptions = bus.unacked_interest_version();
    }
}

fn unsubscribe(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> CommandResult {
    unsubscribe_generic(context, SubscriptionKind::Channel, "unsubscribe", args, reply);
    Ok(())
}

fn punsubscribe(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> CommandResult {
    unsubscribe_generic(context, SubscriptionKind::Pattern, "punsubscribe", args, reply);
    Ok(())
}

fn sunsubscribe(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> CommandResult {
    unsubscribe_generic(context, SubscriptionKind::Shard, "sunsubscribe", args, reply);
    Ok(())
}

fn unsubscribe_generic(
    context: &mut SessionContext<'_>,
    scope: SubscriptionKind,
    kind: &str,
    args: Args<'_>,
    reply: &mut Reply<'_>,
) {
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
        reply_confirmation(reply, kind, None, count);
    }
    for (name, count) in confirmed {
        reply_confirmation(reply, kind, Some(&name), count);
    }
}

fn reply_confirmation(reply: &mut Reply<'_>, kind: &str, name: Option<&[u8]>, count: usize) {
    reply.push(3);
    reply.bulk(kind.as_bytes());
    reply.bulk_or_null(name);
    reply.count(count);
}

fn publish(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> CommandResult {
    let (channel, message) = (args.at(1), args.at(2));
    if let Some(bus) = &context.node.bus {
        bus.publish(channel, message).map_err(|error| CommandError::owned(format!("ERR {error}")))?;
    }
    reply.count(context.node.pubsub.deliver(channel, message));
    Ok(())
}

fn spublish(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> CommandResult {
    reply.count(context.publish(args.at(1), args.at(2)));
    Ok(())
}

fn pubsub(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> CommandResult {
    subcommand::run("pubsub", MEMBERS, context, args, reply)
}

fn channels(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> CommandResult {
    write_active_channels(context, SubscriptionKind::Channel, args, reply)
}

fn shardchannels(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> CommandResult {
    write_active_channels(context, SubscriptionKind::Shard, args, reply)
}

fn write_active_channels(
    context: &SessionContext<'_>,
    scope: SubscriptionKind,
    args: Args<'_>,
    reply: &mut Reply<'_>,
) -> CommandResult {
    if args.len() > 3 {
        return Err(subcommand::syntax_error("pubsub", args.at(1)));
    }
    let names = context.node.pubsub.active_channels(scope, args.get(2));
    reply.array(names.len());
    names.iter().for_each(|name| reply.bulk(name));
    Ok(())
}

fn numsub(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> CommandResult {
    write_subscriber_counts(context, SubscriptionKind::Channel, args, reply);
    Ok(())
}

fn shardnumsub(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> CommandResult {
    write_subscriber_counts(context, SubscriptionKind::Shard, args, reply);
    Ok(())
}

fn write_subscriber_counts(
    context: &SessionContext<'_>,
    scope: SubscriptionKind,
    args: Args<'_>,
    reply: &mut Reply<'_>,
) {
    // The reply is flat in both protocol versions, as in Redis.
    reply.array(2 * (args.len() - 2));
    for name in args.from(2) {
        reply.bulk(name);
        reply.count(context.node.pubsub.subscriber_count(scope, name));
    }
}

fn numpat(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> CommandResult {
    reply.count(context.node.pubsub.pattern_count());
    Ok(())
}
