//! The driver of the bus: accepts and opens links, and gives the engine its ticks.

use std::net::SocketAddr;
use std::sync::Arc;

use bytes::BytesMut;
use rustidocs_runtime::net::TcpListener;
use rustidocs_runtime::task::JoinSet;
use rustidocs_runtime::time::{self, Duration, Instant};
use shared::limits::BUS_LINKS_MAX;

use super::bus::{Bus, ended};
use super::links::Link;
use super::{connection, hostnames};
use crate::engine::Event;

/// Pause after an error of accepting, milliseconds. Without it, the task would spin when there are no file
/// descriptors left.
const ACCEPT_PAUSE_MS: u64 = 50;

/// Drives the bus for ever. When dropped, it ends all links.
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
            () = bus.dial_wanted() => bus.tick(),
            () = bus.unsynced.wanted() => {
                bus.sync_journal();
                // The ticks keep their times.
                continue;
            }
            Some(done) = tasks.join_next() => {
                if let Err(error) = done {
                    tracing::error!(%error, "a task of the cluster bus ended");
                }
            }
        }
        tick_at = Instant::now() + bus.tick_in();
        for (link, to) in bus.take_dials() {
            tasks.spawn(connect(Arc::clone(&bus), link, to));
        }
    }
}

async fn connect(bus: Arc<Bus>, link: Arc<Link>, to: SocketAddr) {
    match time::timeout(bus.peer_timeout(), bus.dial(to)).await {
        Ok(Ok(stream)) => {
            link.opened();
            if let crate::engine::LinkId::Out(number) = link.id {
                bus.handle(Event::Connected(number));
            }
            let is_encrypted = stream.is_encrypted();
            if !connection::serve(&bus, &link, stream, BytesMut::new()).await {
                bus.encryption.was_refused(to, is_encrypted);
            }
        }
        Ok(Err(error)) => tracing::debug!(%to, %error, "cannot connect to a peer"),
        Err(_) => tracing::debug!(%to, "connecting to a peer took too long"),
    }
    ended(&bus, &link);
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
                tracing::warn!(%peer, "too many links of the cluster bus");
            }
            Ok((stream, peer)) => {
                let bus = Arc::clone(&bus);
                links.spawn(async move {
                    let link = bus.links.incoming(time::now_ms());
                    match bus.admit(stream).await {
                        Ok(stream) => connection::receive(&bus, &link, stream).await,
                        Err(error) => {
                            tracing::warn!(%peer, %error, "Error accepting cluster node connection")
                        }
                    }
                    ended(&bus, &link);
                });
            }
            Err(error) => {
                tracing::warn!(%error, "accepting a link of the cluster bus failed");
                time::sleep(Duration::from_millis(ACCEPT_PAUSE_MS)).await;
            }
        }
    }
}
