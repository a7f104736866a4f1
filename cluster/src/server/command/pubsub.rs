//! Pub/sub: SUBSCRIBE and similar commands, PUBLISH, SPUBLISH, PUBSUB.

use std::sync::Arc;

use bytes::Bytes;
use shared::slot::Slot;

use super::subcommand::{self, Subcommand};
use super::{Command, Handler, SessionContext};
use crate::command::flag::{CHANNEL_KEYS, FAST, LOADING, PUBSUB, STALE, WHILE_SUBSCRIBED};
use crate::command::spec::{ALL_KEYS, ONE_KEY};
use crate::command::{Args, CommandError, Group, KeyContext, KeySpec, Reply};
use crate::commit::route::{self, ClientFlags};
use crate::pubsub::{Scope, Subscription};

const fn row(
    name: &'static str,
    arity: i16,
    flags: u32,
    keys: KeySpec,
    since: &'static str,
    summary: &'static str,
    handler: Handler,
) -> Command {
    let flags = flags | PUBSUB | LOADING | STALE;
    Command { spec: Group::PubSub.spec(name, arity, flags, keys, since, summary), handler }
}

const LISTEN: u32 = WHILE_SUBSCRIBED;

/// The commands of this module.
pub const COMMANDS: &[Command] = &[
    row("subscribe", -2, LISTEN, KeySpec::None, "2.0.0", "Listens to channels.", Handler::Session(subscribe)),
    row(
        "unsubscribe",
        -1,
        LISTEN,
        KeySpec::None,
        "2.0.0",
        "Listens to channels no more.",
        Handler::Session(unsubscribe),
    ),
    row(
        "psubscribe",
        -2,
        LISTEN,
        KeySpec::None,
        "2.0.0",
        "Listens to channels whose names match patterns.",
        Handler::Session(psubscribe),
    ),
    row(
        "punsubscribe",
        -1,
        LISTEN,
        KeySpec::None,
        "2.0.0",
        "Listens to patterns no more.",
        Handler::Session(punsubscribe),
    ),
    row(
        "ssubscribe",
        -2,
        LISTEN | CHANNEL_KEYS,
        ALL_KEYS,
        "7.0.0",
        "Listens to sharded channels.",
        Handler::Session(ssubscribe),
    ),
    row(
        "sunsubscribe",
        -1,
        LISTEN | CHANNEL_KEYS,
        ALL_KEYS,
        "7.0.0",
        "Listens to sharded channels no more.",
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
        "Commands on channels and their subscribers.",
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

type Done = Result<(), CommandError>;

fn subscribe(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    listen(context, Scope::Channel, "subscribe", args, reply);
    Ok(())
}

fn psubscribe(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    listen(context, Scope::Pattern, "psubscribe", args, reply);
    Ok(())
}

fn ssubscribe(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    listen(context, Scope::Shard, "ssubscribe", args, reply);
    // The slot may have moved between the check and the subscription. Then nothing has ended this
    // subscription.
    let moved = route::serves(
        context.config,
        &context.node.view,
        Slot::of_key(args.at(1)),
        CHANNEL_KEYS,
        ClientFlags::default(),
    );
    if let (Err(error), Some(subscription)) = (moved, &context.session.subscription) {
        for name in args.from(1) {
            subscription.unsubscribe(Scope::Shard, name);
        }
        return Err(error);
    }
    Ok(())
}

fn listen(context: &mut SessionContext<'_>, scope: Scope, kind: &str, args: Args<'_>, reply: &mut Reply<'_>) {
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
        confirm(reply, kind, Some(name), count);
    }
    // Messages for sharded channels are published on this node, so other nodes need not know of the
    // subscription.
    if let (Some(bus), Scope::Channel | Scope::Pattern) = (&context.node.bus, scope) {
        session.new_subscriptions = bus.unconfirmed_interest();
    }
}

fn unsubscribe(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    end(context, Scope::Channel, "unsubscribe", args, reply);
    Ok(())
}

fn punsubscribe(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    end(context, Scope::Pattern, "punsubscribe", args, reply);
    Ok(())
}

fn sunsubscribe(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    end(context, Scope::Shard, "sunsubscribe", args, reply);
    Ok(())
}

fn end(context: &mut SessionContext<'_>, scope: Scope, kind: &str, args: Args<'_>, reply: &mut Reply<'_>) {
    let names: Vec<Bytes> = match &context.session.subscription {
        Some(subscription) if args.len() == 1 => subscription.names(scope),
        _ => args.from(1).map(Bytes::copy_from_slice).collect(),
    };
    let mut confirmed = Vec::with_capacity(names.len());
    for name in names {
        let count = context.session.subscription.as_ref().map_or(0, |s| s.unsubscribe(scope, &name));
        confirmed.push((name, count));
    }
    // No message of the channel may follow the confirmation, so waiting messages are sent first. Inside EXEC
    // they would be among the replies, so they stay.
    if context.effects.is_some() {
        context.session.client.outbox.take().iter().for_each(|message| reply.encoded(message));
    }
    if confirmed.is_empty() {
        let count = context.session.subscription.as_ref().map_or(0, |s| s.confirmed_count(scope));
        confirm(reply, kind, None, count);
    }
    for (name, count) in confirmed {
        confirm(reply, kind, Some(&name), count);
    }
}

fn confirm(reply: &mut Reply<'_>, kind: &str, name: Option<&[u8]>, count: usize) {
    reply.push(3);
    reply.bulk(kind.as_bytes());
    reply.bulk_or_null(name);
    reply.count(count);
}

fn publish(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    let (channel, message) = (args.at(1), args.at(2));
    if let Some(bus) = &context.node.bus {
        bus.publish(channel, message).map_err(|error| CommandError::owned(format!("ERR {error}")))?;
    }
    reply.count(context.node.pubsub.deliver(channel, message));
    Ok(())
}

fn spublish(context: &mut KeyContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    reply.count(context.publish(args.at(1), args.at(2)));
    Ok(())
}

fn pubsub(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    subcommand::run("pubsub", MEMBERS, context, args, reply)
}

fn channels(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    active(context, Scope::Channel, args, reply)
}

fn shardchannels(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    active(context, Scope::Shard, args, reply)
}

fn active(context: &SessionContext<'_>, scope: Scope, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    if args.len() > 3 {
        return Err(subcommand::wrong("pubsub", args.at(1)));
    }
    let names = context.node.pubsub.active(scope, args.get(2));
    reply.array(names.len());
    names.iter().for_each(|name| reply.bulk(name));
    Ok(())
}

fn numsub(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    listeners(context, Scope::Channel, args, reply);
    Ok(())
}

fn shardnumsub(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Done {
    listeners(context, Scope::Shard, args, reply);
    Ok(())
}

fn listeners(context: &SessionContext<'_>, scope: Scope, args: Args<'_>, reply: &mut Reply<'_>) {
    // The reply is flat in both protocol versions, as in Redis.
    reply.array(2 * (args.len() - 2));
    for name in args.from(2) {
        reply.bulk(name);
        reply.count(context.node.pubsub.subscriber_count(scope, name));
    }
}

fn numpat(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Done {
    reply.count(context.node.pubsub.patterns());
    Ok(())
}
