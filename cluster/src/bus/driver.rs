//! The bus driver: accepts and opens links, and ticks the engine.

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::BytesMut;
use rustidocs_runtime::net::TcpListener;
use rustidocs_runtime::task::JoinSet;
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::limits::BUS_LINKS_MAX;

use super::bus::{Bus, close_outgoing_link};
use super::links::GossipLink;
use super::{connection, hostnames};
use crate::engine::EngineEvent;

/// Delay after an accept error, in milliseconds. Keeps the task from spinning when file descriptors run out.
const ACCEPT_PAUSE_MS: u64 = 50;

/// Drives the bus indefinitely. Dropping the future closes all links.
pub async fn run(bus: Arc<Bus>, listeners: Vec<TcpListener>) {
    let mut tasks = JoinSet::new();
    for listener in listeners {
        tasks.spawn(accept(Arc::clone(&bus), listener));
    }
    tasks.spawn(hostnames::run(Arc::clone(&bus)));
    let mut tick_at = Instant::now();
    loop {
        tokio::select! {
            biased;
            () = time::sleep_until(tick_at) => bus.tick(),
            () = bus.wait_for_dial_request() => bus.tick(),
            () = bus.unsynced.wait_for_unsynced() => {
                bus.sync_journal();
                // Keep the ticks on schedule.
                continue;
            }
            Some(done) = tasks.join_next() => {
                if let Err(error) = done {
                    tracing::error!(%error, "a cluster bus task exited");
                }
            }
        }
        tick_at = Instant::now() + bus.time_until_tick();
        for (link, to) in bus.take_dial_requests() {
            tasks.spawn(connect(Arc::clone(&bus), link, to));
        }
    }
}

async fn connect(bus: Arc<Bus>, link: Arc<GossipLink>, to: SocketAddr) {
    match bus.dial(to, bus.peer_timeout()).await {
        Ok(stream) => {
            link.mark_open();
            if let crate::engine::LinkId::Out(number) = link.id {
                bus.handle(EngineEvent::Connected(number));
            }
            let is_encrypted = stream.is_encrypted();
            if !connection::serve(&bus, &link, stream, BytesMut::new()).await {
                bus.encryption.record_rejection(to, is_encrypted);
            }
        }
        Err(error) => tracing::debug!(%to, %error, "cannot connect to a peer"),
    }
    close_outgoing_link(&bus, &link);
}

async fn accept(bus: Arc<Bus>, listener: TcpListener) {
    let mut links = JoinSet::new();
    loop {
        let accepted = tokio::select! {
            biased;
            Some(_ended) = links.join_next() => continue,
            accepted = listener.accept() => accepted,
        };
        match accepted {
            Ok((_, peer)) if bus.incoming_count() >= BUS_LINKS_MAX => {
                tracing::warn!(%peer, "too many cluster bus links");
            }
            Ok((stream, peer)) => {
                let bus = Arc::clone(&bus);
                links.spawn(async move {
                    let was_alone = bus.is_alone();
                    let link = bus.links.add_incoming(time::now_ms());
                    if was_alone {
                        bus.request_tick();
                    }
                    match bus.negotiate_encryption(stream).await {
                        Ok(stream) => connection::serve_incoming(&bus, &link, stream).await,
                        Err(error) => {
                            tracing::warn!(%peer, %error, "Error accepting cluster node connection")
                        }
                    }
                    close_outgoing_link(&bus, &link);
                });
            }
            Err(error) => {
                tracing::warn!(%error, "cannot accept a cluster bus link");
                time::sleep(Duration::from_millis(ACCEPT_PAUSE_MS)).await;
            }
        }
    }
}
