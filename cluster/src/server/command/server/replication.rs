//! Replication: REPLICAOF, ROLE, WAIT, WAITAOF, REPLSYNC, and the INFO section.

use std::fmt::Display;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use futures_util::FutureExt;
use persistence::{Generation, LogHistory, Offsets};
use rustidocs_runtime::time::{self, Duration};
use shared::epoch::Epoch;

use crate::command::collection::parse_integer_timeout_ms;
use crate::command::{Args, CommandError, Reply, Result, bail, ensure};
use crate::node::Node;
use crate::node::replicas::Feeds;
use crate::node::role::{LinkState, ReplicationRole};
use crate::replication::feed::ReplicaState;
use crate::replication::frame::{INCOMPLETE, LINK_VERSION};
use crate::server::blocked::{BlockReason, wait_for_timeout};
use crate::server::command::SessionContext;
use crate::topology::{CopyId, PrimaryAddress, RunId};

/// Maximum time REPLICAOF NO ONE waits for the node to accept writes.
const PROMOTION_TIMEOUT: Duration = Duration::from_secs(60);

/// `REPLICAOF host port`, `REPLICAOF NO ONE`: replies once the node has its new role. Inside MULTI (as sent
/// by Sentinel) it cannot block, so the role changes shortly after the reply.
///
/// # Errors
///
/// Fails if the node is in cluster mode, the port is invalid, or the log is disabled. `NO ONE` also fails
/// while the replica has partial data, and on the first attempt if an import from Redis or Valkey is
/// incomplete.
pub fn replicaof(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    ensure!(!context.config.cluster_enabled, "ERR REPLICAOF not allowed in cluster mode.");
    let replication = &context.node.replication;
    if args.is_keyword(1, "no") && args.is_keyword(2, "one") {
        if replication.is_replica() {
            if replication.is_partial() {
                bail!(
                    "ERR this replica has only part of its primary's data because the sync did not finish. \
                     Restart it to continue with the partial data"
                );
            }
            replication.warn_about_incomplete_import()?;
            let link = replication.link.lock().clone();
            let (state, offset) = (link.state.name(), offset(context.node));
            tracing::info!(
                link = state,
                last_error = link.last_error,
                offset,
                "REPLICAOF NO ONE: taking over"
            );
            replication.promote();
            if !context.in_transaction() {
                context.reply_ok_later(wait_for_promotion(Arc::clone(context.node)));
                return Ok(());
            }
        }
        return reply.finish(Reply::OK);
    }
    let port = args.int(2).ok().and_then(|port| u16::try_from(port).ok());
    let port = port.ok_or(CommandError::from_static("ERR Invalid master port"))?;
    ensure!(context.node.log.store().is_some(), "ERR a replica requires a log: appendonly must be yes");
    let source = PrimaryAddress { host: String::from_utf8_lossy(args.at(1)).into_owned(), port };
    reply.simple(become_replica(context.node, source));
    Ok(())
}

/// Waits until the node is a primary and returns the REPLICAOF NO ONE reply.
async fn wait_for_promotion(node: Arc<Node>) -> Result {
    let promoted = time::timeout(PROMOTION_TIMEOUT, node.replication.wait_until_primary()).await;
    promoted.map_err(|_| CommandError::from_static("ERR this node is still a replica"))
}

/// Makes the node a replica. Returns the reply text.
fn become_replica(node: &Node, source: PrimaryAddress) -> &'static str {
    let has_stopped = node.replication.link.lock().foreign.as_ref().is_some_and(|link| link.has_stopped);
    if !has_stopped
        && matches!(node.replication.role(), ReplicationRole::Replica { source: now, .. } if now == source)
    {
        return "OK Already connected to specified master";
    }
    node.replication.follow(&node.keyspace, source);
    "OK"
}

/// `REPLSYNC version port history ends node store term run`: a replica requests the part of the log that it
/// is missing. `term` is the term of the primary that the replica last synced with.
///
/// The reply is `SYNC node term`, which identifies the primary, followed by frames
/// ([`crate::replication::frame`]). Outside cluster mode, both node IDs are `-` and the term is 0.
///
/// # Errors
///
/// Fails if the version does not match, an argument is malformed, or another node is using the replica's ID.
/// Also fails if this node has no log, is a replica, or cannot currently act as a primary.
pub fn replsync(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if args.int(1)? != LINK_VERSION as i64 {
        bail!("ERR this node only supports REPLSYNC version {LINK_VERSION}");
    }
    ensure!(args.len() == 9, CommandError::Arity("replsync".to_owned()));
    let port = args.int(2).ok().and_then(|port| u16::try_from(port).ok());
    let port = port.ok_or(CommandError::from_static("ERR invalid port"))?;
    let history = LogHistory::decode(args.at(3))
        .map_err(|what| CommandError::owned(format!("ERR invalid log history: {what}")))?;
    let ends = parse_offsets(args.at(4)).ok_or(CommandError::from_static("ERR invalid offsets"))?;
    if context.node.log.store().is_none() {
        bail!("ERR a primary with replicas requires a log: appendonly must be yes");
    }
    ensure!(!context.node.replication.is_replica(), "ERR this node is itself a replica");
    if !context.node.replication.can_feed_replicas() {
        bail!("ERR this node cannot accept replicas: it failed to record itself on disk as the log writer");
    }
    let copy = match (args.at(5), args.at(6)) {
        (b"-", _) => None,
        (node, store) => {
            Some(parse_copy_id(node, store).ok_or(CommandError::from_static("ERR invalid copy"))?)
        }
    };
    match &context.node.bus {
        None => reply.simple("SYNC - 0"),
        Some(bus) => {
            let run = std::str::from_utf8(args.at(8)).ok().and_then(|run| run.parse().ok());
            let run = RunId(run.ok_or(CommandError::from_static("ERR invalid run ID"))?);
            let peer = context.session.client.peer;
            let from = SocketAddr::new(peer.ip().to_canonical(), port);
            if copy.is_some_and(|copy| !bus.read(|engine| engine.is_genuine_replica(copy.node, run, from))) {
                bail!("ERR this ID is already used by another node");
            }
            let term = args.int(7).ok().and_then(|term| u64::try_from(term).ok());
            if let (Some(copy), Some(term), Some(store)) = (copy, term, context.node.log.store())
                && is_replica_ahead(store, &history, &ends)
            {
                bus.execute(|engine, now, _| engine.handle_replica_ahead(copy, Epoch(term), now))
                    .map_err(CommandError::owned)?;
            }
            let active = bus.read(|engine| engine.active_primary());
            let (node, term) = active.ok_or(CommandError::from_static(
                "ERR this primary is not serving requests: it has lost data since it was elected",
            ))?;
            reply.simple(&format!("SYNC {node} {term}"));
        }
    }
    context.block_on(BlockReason::ReplicaLink(Box::new(ReplicaState { port, copy, history, ends })));
    Ok(())
}

/// Returns true if a replica has log records that this node wrote but no longer has.
fn is_replica_ahead(store: &persistence::Store, history: &LogHistory, ends: &Offsets) -> bool {
    let (mine, my_ends) = (store.history(), store.end_offsets());
    let is_mine = mine.segments().iter().any(|stretch| stretch.id == history.id());
    is_mine
        && mine
            .common_prefix(&my_ends, history, ends)
            .is_some_and(|agreed| agreed.iter().zip(ends).any(|(a, end)| a < end && *end != INCOMPLETE))
}

fn parse_copy_id(node: &[u8], store: &[u8]) -> Option<CopyId> {
    let text = |bytes| std::str::from_utf8(bytes).ok();
    Some(CopyId { node: text(node)?.parse().ok()?, store: text(store)?.parse().ok()? })
}

fn parse_offsets(text: &[u8]) -> Option<Offsets> {
    let words = std::str::from_utf8(text).ok()?.split(' ');
    let ends: Vec<u64> = words.map(|word| word.parse().ok()).collect::<Option<_>>()?;
    ends.try_into().ok()
}

/// `ROLE`
///
/// # Errors
///
/// Never fails.
pub fn role(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let node = context.node;
    match node.replication.role() {
        ReplicationRole::Primary => {
            let replicas = node.replication.feeds.all().into_iter().map(|feed| {
                (feed.address.ip().to_string(), feed.address.port().to_string(), feed.offset().to_string())
            });
            reply.put(("master", offset(node) as i64, Vec::from_iter(replicas)));
        }
        ReplicationRole::Replica { source, .. } => {
            let source = primary(node, source);
            reply.array(5);
            reply.bulk(b"slave");
            reply.bulk(source.host.as_bytes());
            reply.int(i64::from(source.port));
            reply.bulk(node.replication.link.lock().state.name().as_bytes());
            reply.int(offset(node) as i64);
        }
    }
    Ok(())
}

/// Returns this replica's primary, as reported by the cluster bus or, outside cluster mode, as set by
/// REPLICAOF.
fn primary(node: &Node, ordered: PrimaryAddress) -> PrimaryAddress {
    node.my_primary().unwrap_or(ordered)
}

/// Returns the replication offset. When this node replicates from Redis or Valkey, the offset refers to that
/// server's replication stream.
fn offset(node: &Node) -> u64 {
    let foreign = node.replication.link.lock().foreign.as_ref().map(|link| link.offset);
    foreign.unwrap_or_else(|| node.log.offset())
}

/// Returns the lines of the replication section of INFO.
pub fn info(node: &Node) -> Vec<(String, String)> {
    let replication = &node.replication;
    let mut lines: Vec<(String, String)> = Vec::new();
    let mut line = |name: &str, value: &dyn Display| lines.push((name.to_owned(), value.to_string()));
    if let ReplicationRole::Replica { source, .. } = replication.role() {
        let source = primary(node, source);
        let link = replication.link.lock().clone();
        // Redis migration tools treat `up` as meaning the snapshot has arrived.
        let up =
            link.state == LinkState::Connected || link.state == LinkState::Sync && link.foreign.is_none();
        let idle_s = time::now_ms().saturating_sub(link.last_received_ms) / 1_000;
        line("role", &"slave");
        line("master_host", &source.host);
        line("master_port", &source.port);
        line("master_link_status", &if up { "up" } else { "down" });
        line("master_last_io_seconds_ago", &if up { idle_s.to_string() } else { "-1".into() });
        line("master_sync_in_progress", &u8::from(link.state == LinkState::Sync));
        line("master_link_trouble", &link.last_error.unwrap_or_default());
        if !up {
            let down_s = if link.last_received_ms == 0 { -1 } else { idle_s as i64 };
            line("master_link_down_since_seconds", &down_s);
        }
        // Everything read has already been applied.
        line("slave_read_repl_offset", &offset(node));
        line("slave_repl_offset", &offset(node));
        line("slave_priority", &node.settings().get("replica-priority").unwrap_or_default());
        line("slave_read_only", &"1");
        line("replica_announced", &"1");
        if let Some(bus) = &node.bus {
            let (is_eligible, obstacle) =
                bus.read(|engine| (engine.is_eligible_replica(), engine.election_obstacle()));
            line("election_eligible", &u8::from(is_eligible));
            line("election_blocked_by", &obstacle.unwrap_or_default());
        }
    } else {
        line("role", &"master");
    }
    if let Some((term, in_sync)) =
        node.bus.as_ref().and_then(|bus| bus.read(|engine| engine.in_sync_summary()))
    {
        line("term", &term);
        line("in_sync_copies", &in_sync);
    }
    if let Some(bus) = &node.bus {
        bus.read(|engine| {
            line("node_id", &engine.topology().my_id());
            line("shard_id", &engine.topology().me().shard);
            line("min_copies", &engine.settings().min_in_sync_copies);
            if let Some(set) = engine.own_in_sync_set() {
                line("in_sync_set", &format_args!("{}.{}", set.term, set.version));
            }
            line("restored", &u8::from(engine.topology().is_restored));
            if let Some(set) = engine.in_sync_set_before_restore() {
                line("in_sync_set_before_restore", &format_args!("{}.{}", set.term, set.version));
            }
            if let Some(time_ms) = engine.topology().in_sync_at_ms {
                line("in_sync_at_ms", &time_ms);
            }
        });
    }
    let digests = &replication.digests;
    for (name, count) in [
        ("ranges_received", &replication.ranges_received),
        ("ranges_equal", &replication.ranges_equal),
        ("slots_received", &replication.slots_received),
        ("range_digests_sent", &digests.sent),
        ("range_digests_checked", &digests.checked),
        ("range_digests_differed", &digests.differed),
        ("ranges_repaired", &digests.repaired),
    ] {
        line(name, &count.load(Ordering::Relaxed));
    }
    let feeds = replication.feeds.all();
    line("connected_slaves", &feeds.len());
    let config = node.config();
    if config.min_replicas_to_write > 0 && config.min_replicas_max_lag_s > 0 {
        line("min_slaves_good_slaves", &replication.feeds.count_healthy(config.min_replicas_max_lag_s));
    }
    for (number, feed) in feeds.iter().enumerate() {
        let state = if feed.is_online() { "online" } else { "send_bulk" };
        let (ip, port) = (feed.address.ip(), feed.address.port());
        let (offset, lag) = (feed.offset(), feed.lag_s());
        line(
            &format!("slave{number}"),
            &format!("ip={ip},port={port},state={state},offset={offset},lag={lag}"),
        );
    }
    let history = node.log.store().map(persistence::Store::history).unwrap_or_default();
    let stretches = history.segments();
    let id =
        |back: usize| stretches.len().checked_sub(back).map_or("0".repeat(40), |at| stretches[at].id.clone());
    line("master_failover_state", &"no-failover");
    let foreign = replication.link.lock().foreign.clone().filter(|link| !link.id.is_empty());
    line("master_replid", &foreign.map_or_else(|| id(1), |link| link.id));
    line("master_replid2", &id(2));
    line("master_repl_offset", &offset(node));
    let second = stretches
        .last()
        .filter(|_| stretches.len() > 1)
        .map_or(-1, |last| last.starts.iter().sum::<u64>() as i64);
    line("second_repl_offset", &second);
    // The on-disk log serves as the replication backlog.
    let kept = |store: &persistence::Store| store.status().ranges.iter().map(|range| range.log_bytes).sum();
    let kept: u64 = node.log.store().map_or(0, kept);
    line("repl_backlog_active", &u8::from(kept > 0));
    line("repl_backlog_size", &kept);
    line("repl_backlog_first_byte_offset", &(offset(node).saturating_sub(kept) + 1));
    line("repl_backlog_histlen", &kept);
    lines
}

/// Returns the latest generation that contains a write from this connection, or [`Generation::NONE`] if the
/// connection has not written anything.
///
/// # Errors
/// Fails if the node has lost its primary role at any point since the writes were made, because the writes
/// may have been lost.
fn last_write_generation(context: &SessionContext<'_>) -> Result<Generation> {
    let session = &context.session;
    match session.generation {
        None => Ok(Generation::NONE),
        Some(generation) if context.node.replication.is_primary_since(session.promotions) => Ok(generation),
        Some(_) => Err(unknown_writes_error()),
    }
}

/// Fails if the client has written anything and this node has not been the primary ever since.
fn check_still_primary(node: &Node, generation: Generation, promotions: u64) -> Result {
    let known = generation == Generation::NONE || node.replication.is_primary_since(promotions);
    if known { Ok(()) } else { Err(unknown_writes_error()) }
}

fn unknown_writes_error() -> CommandError {
    CommandError::from_static(
        "ERR this node stopped being the primary after the write was sent: the outcome is unknown",
    )
}

/// `WAIT numreplicas timeout`: blocks until the given number of replicas have acknowledged this connection's
/// writes, or until the timeout expires. Replies with the number of replicas that acknowledged the writes.
///
/// # Errors
///
/// Fails if this node is a replica, an argument is invalid, or the node's role has changed since the writes
/// were made.
pub fn wait(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if context.node.replication.is_replica() {
        bail!(
            "ERR WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if a replica is configured to be writable (which is not the default) writes to replicas are just local and are not propagated."
        );
    }
    let replicas = args.int(1)?;
    let timeout = parse_integer_timeout_ms(args, 2)?.map(Duration::from_millis);
    let generation = last_write_generation(context)?;
    let promotions = context.session.promotions;
    let held = context.node.replication.feeds.count_applied(generation) as i64;
    if held >= replicas || context.in_transaction() {
        return reply.finish(held);
    }
    let node = Arc::clone(context.node);
    let applied = async move {
        let feeds = &node.replication.feeds;
        let held = async {
            if let Some(store) = node.log.store() {
                // Replicas only receive data written to a file, so write the log now. If that fails, no
                // replica will get these writes.
                let _written = store.wait_written(generation).await;
            }
            feeds.request_ack();
            feeds.wait_until(|feeds| feeds.count_applied(generation) as i64 >= replicas).await;
        };
        tokio::select! {
            biased;
            () = held => {}
            () = wait_for_timeout(timeout) => {}
        }
        check_still_primary(&node, generation, promotions)?;
        Ok(feeds.count_applied(generation))
    };
    context.reply_later(applied, |reply, replicas| reply.put(replicas));
    Ok(())
}

/// `WAITAOF numlocal numreplicas timeout`: blocks until this connection's writes have been persisted on the
/// requested number of local nodes (0 or 1) and replicas. Triggers an immediate fsync on this node and its
/// replicas.
///
/// In a cluster, the local node is only counted once all replicas eligible for failover have persisted the
/// writes, so that a failover cannot lose them.
///
/// # Errors
///
/// Fails if this node is a replica, an argument is invalid, or the node's role has changed since the writes
/// were made. Also fails if the log has failed, or if `numlocal` is 1 and the log is disabled.
pub fn waitaof(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    if context.node.replication.is_replica() {
        bail!(
            "ERR WAITAOF cannot be used with replica instances. Please also note that writes to replicas are just local and are not propagated."
        );
    }
    let local = args.int(1)?;
    ensure!((0..=1).contains(&local), "ERR value is out of range, must be between 0 and 1");
    let replicas = args.int(2)?;
    ensure!(replicas >= 0, "ERR value is out of range, must be positive");
    let timeout = parse_integer_timeout_ms(args, 3)?.map(Duration::from_millis);
    let Some(store) = context.node.log.store() else {
        ensure!(local != 1, "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.");
        // A node without a log has no replicas, so waiting for one can only time out.
        if replicas == 0 || context.in_transaction() {
            return reply.finish((0, 0));
        }
        context.reply_later(wait_for_timeout(timeout).map(Ok), |reply, ()| reply.put((0, 0)));
        return Ok(());
    };
    let generation = last_write_generation(context)?;
    let promotions = context.session.promotions;
    let (durable, copies) = durability_status(context.node, generation);
    let enough = (local == 0 || durable) && copies >= replicas;
    if context.in_transaction() || enough {
        store.check().map_err(|error| CommandError::Misconfigured(error.to_string()))?;
        return reply.finish((durable, copies));
    }
    let node = Arc::clone(context.node);
    // Start the fsyncs before sending replies to earlier requests.
    node.replication.feeds.request_durable(generation);
    store.request_sync(generation);
    let status = async move {
        let feeds = &node.replication.feeds;
        let enough = async {
            // Needed even when waiting only for replicas, since they only receive data written to a file.
            node.log.wait_durable(generation).await?;
            let enough = |feeds: &Feeds| {
                feeds.count_durable(generation) as i64 >= replicas
                    && (local == 0 || feeds.is_saved(generation))
            };
            feeds.wait_until(enough).await;
            Ok::<(), CommandError>(())
        };
        let result = tokio::select! {
            biased;
            result = enough => result,
            () = wait_for_timeout(timeout) => Ok(()),
        };
        let status = durability_status(&node, generation);
        result.and(check_still_primary(&node, generation, promotions)).map(|()| status)
    };
    context.reply_later(status, |reply, status| reply.put(status));
    Ok(())
}

/// Returns whether a generation is saved, along with the number of replicas that have persisted it. A
/// generation is saved once it is on the local disk and, in a cluster, has been persisted by all replicas
/// eligible for failover.
fn durability_status(node: &Node, generation: Generation) -> (bool, i64) {
    let feeds = &node.replication.feeds;
    let durable = node.log.store().is_some_and(|store| store.durable() >= generation);
    (durable && feeds.is_saved(generation), feeds.count_durable(generation) as i64)
}
