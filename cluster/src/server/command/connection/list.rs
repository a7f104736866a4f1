//! CLIENT LIST, INFO and KILL.

use std::sync::atomic::Ordering;

use super::filter::Filter;
use crate::command::{Args, Reply, Result, bail};
use crate::node::Node;
use crate::node::clients::ClientInfo;
use crate::node::traffic::Traffic;
use crate::server::command::SessionContext;

/// Returns a client's flag characters.
pub(super) fn flags(client: &ClientInfo) -> String {
    let states = [
        (client.monitors.load(Ordering::Relaxed), 'O'),
        (client.is_replica.load(Ordering::Relaxed), 'S'),
        (client.is_subscribed(), 'P'),
        (client.queued.load(Ordering::Relaxed) >= 0, 'x'),
        (client.is_waiting(), 'b'),
        (client.tracks.load(Ordering::Relaxed), 't'),
        (client.redirect_is_broken.load(Ordering::Relaxed), 'R'),
        (client.prefixes.load(Ordering::Relaxed) > 0, 'B'),
        (client.unix_socket.get().is_some(), 'U'),
        (client.readonly.load(Ordering::Relaxed), 'r'),
        (client.no_evict.load(Ordering::Relaxed), 'e'),
        (client.no_touch.load(Ordering::Relaxed), 'T'),
    ];
    let flags: String = states.into_iter().filter_map(|(is_set, letter)| is_set.then_some(letter)).collect();
    if flags.is_empty() { "N".to_owned() } else { flags }
}

/// Formats a CLIENT LIST line: the Redis 7.0 fields in order, followed by newer fields. Fields for buffers
/// that this server does not have are reported as 0, since clients cannot parse the line without them.
pub(crate) fn format_line(node: &Node, client: &ClientInfo, now_ms: u64) -> String {
    let user = String::from_utf8_lossy(&client.user.lock()).into_owned();
    let load = |count: &std::sync::atomic::AtomicUsize| count.load(Ordering::Relaxed);
    let (flags, queued) = (flags(client), client.queued.load(Ordering::Relaxed));
    let row = load(&client.last_command).checked_sub(1);
    let command = row.and_then(|row| node.stats.row_name(row)).unwrap_or("NULL");
    let database = load(&client.database);
    let (library, version) = client.library.lock().clone();
    let [channels, patterns, shard_channels] = client.listens.each_ref().map(load);
    let [input, queued_bytes, unsent, watched] =
        [&client.input_bytes, &client.queued_bytes, &client.unsent_bytes, &client.watched].map(load);
    let (messages, output, memory) = (client.outbox.count(), client.output_bytes(), client.memory());
    let capabilities = if client.follows_redirects.load(Ordering::Relaxed) { "r" } else { "" };
    let Traffic { input_bytes, output_bytes, commands, .. } = client.traffic.total();
    format!(
        "id={} addr={} laddr={} fd=0 name={} age={} idle={} flags={flags} db={database} sub={channels} psub={patterns} \
         ssub={shard_channels} multi={queued} qbuf={input} qbuf-free=0 argv-mem=0 multi-mem={queued_bytes} rbs=0 rbp=0 \
         obl={unsent} oll={messages} omem={output} tot-mem={memory} events=r cmd={command} user={user} redir={} \
         resp={} lib-name={library} lib-ver={version} capa={capabilities} watch={watched} tot-net-in={input_bytes} \
         tot-net-out={output_bytes} tot-cmds={commands}\n",
        client.id,
        client.address(),
        client.local_address(),
        client.name.lock(),
        now_ms.saturating_sub(client.since_ms) / 1_000,
        now_ms.saturating_sub(client.last_ms.load(Ordering::Relaxed)) / 1_000,
        client.redirect_id(),
        if client.resp3.load(Ordering::Relaxed) { 3 } else { 2 },
    )
}

/// `CLIENT INFO`
///
/// # Errors
///
/// Never fails.
pub fn info(context: &mut SessionContext<'_>, _: Args<'_>, reply: &mut Reply<'_>) -> Result {
    reply.verbatim(&format_line(context.node, &context.session.client, context.clock.now_ms));
    Ok(())
}

/// `CLIENT LIST [filter value]…`
///
/// # Errors
///
/// Fails if a filter is unknown or has an invalid value.
pub fn list(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let filter = Filter::parse(context, &args, false)?;
    let clients = context.node.clients.all().into_iter().filter(|client| filter.matches(client));
    reply.verbatim(
        &clients.map(|client| format_line(context.node, &client, context.clock.now_ms)).collect::<String>(),
    );
    Ok(())
}

/// `CLIENT KILL ip:port`, `CLIENT KILL filter value [filter value]…`
///
/// # Errors
///
/// Fails if a filter is unknown or has an invalid value. The first form also fails if no client is connected
/// from the given address.
pub fn kill(context: &mut SessionContext<'_>, args: Args<'_>, reply: &mut Reply<'_>) -> Result {
    let old_form = args.len() == 3;
    let filter = if old_form { Filter::by_address(args.at(2)) } else { Filter::parse(context, &args, true)? };
    let me = context.session.client.id;
    let mut killed = 0;
    for client in context.node.clients.all() {
        if filter.matches(&client) {
            killed += 1;
            if client.id == me {
                // The calling client still receives the reply before it is disconnected.
                context.close();
            } else {
                client.outbox.close();
            }
        }
    }
    match (old_form, killed) {
        (true, 0) => bail!("ERR No such client"),
        (true, _) => reply.put(Reply::OK),
        (false, _) => reply.int(killed),
    }
    Ok(())
}
