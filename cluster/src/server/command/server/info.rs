//! The INFO command. Every field reports an actual measurement. Fields that do not apply, such as fork
//! statistics, are omitted.

use std::fmt::Write;
use std::sync::atomic::Ordering;

use rustidocs_runtime::time::Instant;

use super::replication;
use crate::acl::log::DenialReason;
use crate::command::{Args, Reply, Result};
use crate::commit::eviction;
use crate::keyspace::globals::Global;
use crate::node::Node;
use crate::node::clients::ClientInfo;
use crate::node::stats::{CommandCalls, Counter};
use crate::pubsub::SubscriptionKind;
use crate::rdb::libraries;
use crate::server::command::SessionContext;
use crate::server::command::connection::auth::REDIS_VERSION;
use crate::system;

/// An INFO section: the name used to request it, its title, its lines, and whether it is shown only on
/// request.
type Section = (&'static str, &'static str, fn(&Node) -> Vec<(String, String)>, bool);

const SECTIONS: &[Section] = &[
    ("server", "Server", server, false),
    ("clients", "Clients", clients, false),
    ("memory", "Memory", memory, false),
    ("persistence", "Persistence", persistence, false),
    ("stats", "Stats", stats, false),
    ("replication", "Replication", replication::info, false),
    ("cpu", "CPU", cpu, false),
    ("commandstats", "Commandstats", commandstats, true),
    ("errorstats", "Errorstats", errorstats, false),
    ("latencystats", "Latencystats", latencystats, true),
    ("cluster", "Cluster", cluster, false),
    ("keyspace", "Keyspace", keyspace, false),
];

/// `INFO [section…]`
///
/// # Errors
///
/// Never fails.
pub fn info(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let argv: Vec<String> = args.from(1).map(|word| String::from_utf8_lossy(word).to_lowercase()).collect();
    let all = argv.iter().any(|word| word == "all" || word == "everything");
    let default = argv.is_empty() || argv.iter().any(|word| word == "default");
    let mut text = String::new();
    for (name, title, lines, only_asked) in SECTIONS {
        if !(all || default && !only_asked || argv.iter().any(|word| word == name)) {
            continue;
        }
        if !text.is_empty() {
            text.push_str("\r\n");
        }
        // Writing to a String cannot fail.
        let _ = write!(text, "# {title}\r\n");
        for (field, value) in lines(context.node) {
            let _ = write!(text, "{field}:{value}\r\n");
        }
    }
    reply.verbatim(&text);
    Ok(())
}

macro_rules! lines {
    ($($field:literal => $value:expr),* $(,)?) => { vec![$(($field.to_string(), $value.to_string())),*] };
}

fn server(node: &Node) -> Vec<(String, String)> {
    let config = node.config();
    let uptime_s = rustidocs_runtime::time::now_ms().saturating_sub(node.started_ms) / 1_000;
    lines! {
        "redis_version" => REDIS_VERSION,
        "rustidocs_version" => shared::format::VERSION,
        "format" => node.format(),
        "format_max" => shared::format::FORMAT_MAX,
        "redis_mode" => if config.cluster_enabled { "cluster" } else { "standalone" },
        "os" => system::name(),
        "arch_bits" => usize::BITS,
        "process_id" => std::process::id(),
        "process_supervised" => node.settings().get("supervised").unwrap_or_default(),
        "run_id" => format!("{:016x}{:016x}{:08x}", node.proxy.run, node.started_ms, std::process::id()),
        "tcp_port" => if node.port == 0 { config.tls.port } else { node.port },
        // Other machines compare their clocks with this value, so it must not depend on theirs.
        "server_time_usec" => rustidocs_runtime::time::system_us(),
        "uptime_in_seconds" => uptime_s,
        "uptime_in_days" => uptime_s / 86_400,
        "io_threads_active" => node.workers.len(),
        "availability_zone" => node.settings().get("availability-zone").unwrap_or_default(),
        "config_file" => node.settings().file.map(|file| file.display().to_string()).unwrap_or_default(),
    }
}

fn clients(node: &Node) -> Vec<(String, String)> {
    let all = node.clients.all();
    let each = |figure: fn(&ClientInfo) -> usize| all.iter().map(move |client| figure(client));
    let watched = || each(|client| client.watched.load(Ordering::Relaxed));
    let links = node.bus.as_ref().map_or(0, |bus| {
        let gossip = bus.links.all().iter().filter(|link| link.is_open()).count();
        gossip + bus.messages.open_count() + bus.messages.incoming.len()
    });
    let (now, pause) = (Instant::now(), node.clients.current_pause());
    let pause = pause.filter(|pause| pause.until > now);
    lines! {
        "connected_clients" => all.iter().filter(|client| !client.is_replica.load(Ordering::Relaxed)).count(),
        "cluster_connections" => links,
        "maxclients" => node.config().maxclients,
        "client_recent_max_input_buffer" => each(|client| client.input_bytes.load(Ordering::Relaxed)).max().unwrap_or(0),
        "client_recent_max_output_buffer" => each(ClientInfo::output_bytes).max().unwrap_or(0),
        "blocked_clients" => all.iter().filter(|client| client.is_waiting()).count(),
        "tracking_clients" => all.iter().filter(|client| client.tracks.load(Ordering::Relaxed)).count(),
        "pubsub_clients" => all.iter().filter(|client| client.is_subscribed()).count(),
        "watching_clients" => watched().filter(|keys| *keys > 0).count(),
        "total_watched_keys" => watched().sum::<usize>(),
        "paused_actions" => pause.map_or("none", |pause| if pause.all { "all" } else { "write" }),
        "paused_timeout_milliseconds" => pause.map_or(0, |pause| (pause.until - now).as_millis()),
    }
}

fn memory(node: &Node) -> Vec<(String, String)> {
    let dataset: usize = node.keyspace.stats().map(|stats| stats.memory()).sum();
    let clients: usize = node.clients.all().iter().map(|client| client.memory()).sum();
    let log = node.log.store().map_or(0, |store| store.status().pending_bytes as usize);
    // `maxmemory` counts keys and their table entries, but not buffers.
    let (scripts, script_bytes) = node.scripts.size();
    let used = eviction::used_memory(node) as usize + clients + log + script_bytes;
    let peak = node.stats.sample_memory(used as u64) as usize;
    let percent = |part: usize, whole: usize| format!("{:.2}%", 100.0 * part as f64 / whole.max(1) as f64);
    let rss = system::resident_bytes();
    let config = node.config();
    // On a small node, the binary, threads and buffers dwarf the data. That is not fragmentation, so report a
    // ratio of 1 below `active-defrag-ignore-bytes`, as redis-server's defragmenter does.
    let beyond = rss.saturating_sub(used);
    let fragmented = rss < used || beyond as u64 > config.fragmentation_ignored_bytes;
    let ratio = if fragmented { rss as f64 / used.max(1) as f64 } else { 1.0 };
    let mut lines = lines! {
        "used_memory" => used,
        "used_memory_human" => human_bytes(used),
        "used_memory_rss" => rss,
        "used_memory_rss_human" => human_bytes(rss),
        "used_memory_peak" => peak,
        "used_memory_peak_human" => human_bytes(peak),
        "used_memory_peak_perc" => percent(used, peak),
        "used_memory_overhead" => used.saturating_sub(dataset),
        "used_memory_dataset" => dataset,
        "used_memory_dataset_perc" => percent(dataset, used),
        "maxmemory" => config.maxmemory,
        "maxmemory_human" => human_bytes(config.maxmemory as usize),
        "maxmemory_policy" => node.settings().get("maxmemory-policy").unwrap_or_default(),
        "mem_fragmentation_ratio" => format!("{ratio:.2}"),
        "mem_fragmentation_bytes" => beyond,
        "mem_not_counted_for_evict" => clients + log + script_bytes,
        "mem_clients_normal" => clients,
        "mem_aof_buffer" => log,
        "mem_allocator" => if cfg!(feature = "jemalloc") { "jemalloc" } else { "libc" },
    };
    let functions = node.keyspace.globals.get(Global::Functions);
    lines.extend(lines! {
        "cold_values_bytes" => node.keyspace.cold.stats.bytes.load(Ordering::Relaxed),
        "cold_values_reads" => node.keyspace.cold.stats.reads.load(Ordering::Relaxed),
        "cold_values_errors" => node.keyspace.cold.stats.errors.load(Ordering::Relaxed),
        "cold_values_damaged" => node.keyspace.cold.stats.damaged_count(),
        "cold_values_repaired" => node.keyspace.cold.stats.repaired.load(Ordering::Relaxed),
        "number_of_cached_scripts" => scripts,
        "number_of_libraries" => libraries::split(&functions).count(),
        "evicted_scripts" => node.scripts.evicted.load(Ordering::Relaxed),
        "used_memory_scripts_eval" => script_bytes,
        "used_memory_functions" => functions.len(),
        "used_memory_scripts" => script_bytes + functions.len(),
        "used_memory_scripts_human" => human_bytes(script_bytes + functions.len()),
    });
    if let Some(total) = system::total_memory_bytes() {
        lines.extend(
            lines! { "total_system_memory" => total, "total_system_memory_human" => human_bytes(total) },
        );
    }
    lines
}

/// Formats a byte count with a unit.
fn human_bytes(bytes: usize) -> String {
    let units = [("G", 1 << 30), ("M", 1 << 20), ("K", 1 << 10)];
    match units.into_iter().find(|(_, unit)| bytes >= *unit) {
        Some((name, unit)) => format!("{:.2}{name}", bytes as f64 / unit as f64),
        None => format!("{bytes}B"),
    }
}

fn persistence(node: &Node) -> Vec<(String, String)> {
    let status = node.log.store().map(persistence::Store::status);
    let ok = |ok: bool| if ok { "ok" } else { "err" };
    let poisoned = status.as_ref().is_some_and(|status| status.poisoned.is_some());
    let sum = |of: fn(&persistence::RangeStatus) -> u64| {
        status.as_ref().map_or(0, |status| status.ranges.iter().map(of).sum::<u64>())
    };
    let mut lines = lines! { "loading" => u8::from(node.replication.is_partial()) };
    if status.is_some() {
        // Without a log there are no saves to report.
        let snapshot = *node.log.snapshot.lock();
        lines.extend(lines! {
            "rdb_bgsave_in_progress" => u8::from(snapshot.is_running),
            "rdb_last_save_time" => snapshot.saved_s,
            "rdb_last_bgsave_status" => ok(!snapshot.has_failed),
        });
    }
    lines.extend(lines! {
        "aof_enabled" => u8::from(status.is_some()),
        "aof_rewrite_in_progress" => u8::from(node.log.is_rewriting()),
        "aof_last_bgrewrite_status" => ok(!poisoned && !node.log.rewrite_failed()),
        "aof_rewrites" => node.log.rewrite_count(),
        "aof_last_write_status" => ok(!poisoned),
        "aof_base_size" => sum(|range| range.base_bytes),
        "aof_current_size" => sum(|range| range.base_bytes + range.log_bytes),
        "aof_buffer_length" => status.as_ref().map_or(0, |status| status.pending_bytes),
        "aof_pending_bytes" => status.as_ref().map_or(0, |status| status.pending_bytes),
    });
    if node.log.is_damaged() {
        lines.extend(lines! { "aof_damaged_slots" => node.log.damaged_slots() });
    }
    if let Some(reason) = status.and_then(|status| status.poisoned) {
        lines.extend(lines! { "aof_last_write_error" => reason.replace(['\r', '\n'], " ") });
    }
    lines
}

fn stats(node: &Node) -> Vec<(String, String)> {
    let (traffic, rates) = (node.stats.traffic(&node.clients), node.stats.rates.lock().per_second);
    let counted = |counter| node.stats.counter_value(counter);
    let (from_primary, to_replicas) =
        (counted(Counter::ReplicationInputBytes), counted(Counter::ReplicationOutputBytes));
    let lookups = node.stats.lookups(&node.keyspace);
    lines! {
        "total_connections_received" => counted(Counter::Connections),
        "total_commands_processed" => traffic.commands,
        "instantaneous_ops_per_sec" => rates.commands,
        "total_net_input_bytes" => traffic.input_bytes + from_primary,
        "total_net_output_bytes" => traffic.output_bytes + to_replicas,
        "total_net_repl_input_bytes" => from_primary,
        "total_net_repl_output_bytes" => to_replicas,
        "instantaneous_input_kbps" => format!("{:.2}", rates.input_bytes as f64 / 1_024.0),
        "instantaneous_output_kbps" => format!("{:.2}", rates.output_bytes as f64 / 1_024.0),
        "total_reads_processed" => traffic.reads,
        "total_writes_processed" => traffic.writes,
        "rejected_connections" => counted(Counter::RejectedConnections),
        "client_query_buffer_limit_disconnections" => counted(Counter::QueryLimitDisconnections),
        "client_output_buffer_limit_disconnections" => counted(Counter::OutputLimitDisconnections),
        "sync_full" => counted(Counter::FullSyncs),
        "sync_partial_ok" => counted(Counter::PartialSyncs),
        "migrate_cached_sockets" => node.targets.idle_count(),
        "expire_cycle_cpu_milliseconds" => counted(Counter::ExpiryMicros) / 1_000,
        "expired_keys" => lookups.expired,
        "expired_fields" => lookups.expired_fields,
        "evicted_keys" => counted(Counter::EvictedKeys),
        "keyspace_hits" => lookups.hits,
        "keyspace_misses" => lookups.misses,
        "total_unblocked_clients" => counted(Counter::UnblockedClients),
        "pubsub_channels" => node.pubsub.active_channels(SubscriptionKind::Channel, None).len(),
        "tracking_total_keys" => node.keyspace.tracking_table_size().keys,
        "tracking_total_items" => node.keyspace.tracking_table_size().reads,
        "tracking_total_prefixes" => node.clients.all().iter().map(|client| client.prefixes.load(Ordering::Relaxed)).sum::<usize>(),
        "pubsub_patterns" => node.pubsub.pattern_count(),
        "pubsubshard_channels" => node.pubsub.active_channels(SubscriptionKind::Shard, None).len(),
        "proxy_forwarded_requests" => node.proxy.forwarded.load(Ordering::Relaxed),
        "proxy_split_requests" => node.proxy.split.load(Ordering::Relaxed),
        "proxy_asked_again" => node.proxy.again.load(Ordering::Relaxed),
        "proxy_private_connections" => node.proxy.dedicated.load(Ordering::Relaxed),
        "acl_access_denied_auth" => node.users.log.count(DenialReason::Auth),
        "acl_access_denied_cmd" => node.users.log.count(DenialReason::Command),
        "acl_access_denied_key" => node.users.log.count(DenialReason::Key),
        "acl_access_denied_channel" => node.users.log.count(DenialReason::Channel),
        "acl_access_denied_db" => node.users.log.count(DenialReason::Database),
        "total_error_replies" => node.stats.errors().iter().map(|(_, count)| count).sum::<u64>(),
    }
}

fn cpu(_: &Node) -> Vec<(String, String)> {
    let (user, system) = system::cpu_seconds();
    lines! { "used_cpu_sys" => format!("{system:.6}"), "used_cpu_user" => format!("{user:.6}") }
}

fn commandstats(node: &Node) -> Vec<(String, String)> {
    let line = |command: CommandCalls| {
        let CommandCalls { name, calls, took_us, rejected, failed, .. } = command;
        let per_call = took_us as f64 / calls.max(1) as f64;
        let text = format!(
            "calls={calls},usec={took_us},usec_per_call={per_call:.2},rejected_calls={rejected},failed_calls={failed}"
        );
        (format!("cmdstat_{name}"), text)
    };
    let all = node.stats.by_command();
    all.filter(|command| command.calls > 0 || command.rejected > 0).map(line).collect()
}

fn latencystats(node: &Node) -> Vec<(String, String)> {
    let config = node.config();
    let line = |command: CommandCalls| {
        let part = |percent: &f64| {
            format!("p{percent}={:.3}", command.durations.percentile_ns(*percent) as f64 / 1_000.0)
        };
        let parts: Vec<_> = config.latency_percentiles.iter().map(part).collect();
        (format!("latency_percentiles_usec_{}", command.name), parts.join(","))
    };
    let is_shown = config.latency_tracking && !config.latency_percentiles.is_empty();
    let all = node.stats.by_command();
    all.filter(|command| is_shown && command.durations.total() > 0).map(line).collect()
}

fn errorstats(node: &Node) -> Vec<(String, String)> {
    let errors = node.stats.errors().into_iter();
    errors.map(|(code, count)| (format!("errorstat_{code}"), format!("count={count}"))).collect()
}

fn cluster(node: &Node) -> Vec<(String, String)> {
    let mut lines = lines! { "cluster_enabled" => u8::from(node.config().cluster_enabled) };
    if let Some(bus) = &node.bus {
        let messages = &bus.messages;
        lines.extend(lines! {
            "cluster_message_links_to" => messages.open_count(),
            "cluster_message_links_from" => messages.incoming.len(),
            "cluster_message_links_waiting_bytes" => messages.queued_bytes(),
        });
    }
    lines
}

fn keyspace(node: &Node) -> Vec<(String, String)> {
    let ttls_ms = node.keyspace.average_ttls_ms(rustidocs_runtime::time::now_ms());
    let sizes = node.keyspace.database_sizes().into_iter();
    sizes
        .map(|(database, size)| {
            let ttl_ms = ttls_ms.get(&database).copied().unwrap_or(0);
            let counts = format!("keys={},expires={},avg_ttl={ttl_ms}", size.keys, size.volatile);
            (format!("db{}", database.number()), counts)
        })
        .collect()
}
