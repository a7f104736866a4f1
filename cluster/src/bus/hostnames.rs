//! Resolves members by hostname (`cluster-announce-hostname`) when their IP is unreachable, so a cluster can
//! re-form even if all its addresses have changed.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use futures_util::future::{join_all, select_ok};
use rustidocs_runtime::net;
use rustidocs_runtime::time::{self, Duration};
use shared::node_id::NodeId;

use super::bus::Bus;
use crate::topology::{Address, Hostname};

/// Timeout for resolving a name and connecting.
const PROBE_MAX: Duration = Duration::from_secs(3);

/// Probes the cluster members that this node is not connected to, once per second.
pub(super) async fn run(bus: Arc<Bus>) {
    // The topology drops an address and its ports when a different node responds there.
    let mut last_known: BTreeMap<NodeId, Address> = BTreeMap::new();
    loop {
        let lost: Vec<(NodeId, Hostname, Address)> = bus.read(|engine| {
            let topology = engine.topology();
            last_known.retain(|id, _| topology.member(*id).is_some());
            let named = || topology.peers().filter(|peer| peer.hostname.get().is_some());
            last_known.extend(named().filter_map(|peer| Some((peer.id, peer.address?))));
            // Nodes often share port numbers.
            let ports = |id| last_known.get(&id).copied().or(topology.me().address);
            let lost = named().filter(|peer| !peer.is_connected());
            lost.filter_map(|peer| Some((peer.id, peer.hostname.clone(), ports(peer.id)?))).collect()
        });
        let looks = lost.iter().map(|(id, hostname, old)| probe_hostname(&bus, *id, hostname, *old));
        join_all(looks.map(|look| time::timeout(PROBE_MAX, look))).await;
        time::sleep(super::until_next_second()).await;
    }
}

/// Resolves a hostname and reports the address to the engine if a cluster bus is listening on it. The check
/// is needed because the hostname may be intended only for clients.
async fn probe_hostname(bus: &Bus, id: NodeId, hostname: &Hostname, old: Address) -> Option<()> {
    let mut ips = net::resolve(hostname.get()?).await.ok()?;
    // On Debian, the local hostname resolves to 127.0.1.1, which would be gossiped to other machines.
    ips.retain(|ip| !ip.is_loopback() || old.ip.is_some_and(|old| old.is_loopback()));
    let tried = bus.read(|engine| engine.topology().member(id)?.address?.ip);
    if ips.is_empty() || tried.is_some_and(|tried| ips.contains(&tried)) {
        return None;
    }
    let probe = |ip: IpAddr| {
        Box::pin(async move { bus.dial((ip, old.bus_port).into(), PROBE_MAX).await.map(|_| ip) })
    };
    let (ip, _) = select_ok(ips.into_iter().map(probe)).await.ok()?;
    bus.execute(|engine, now, _| engine.try_resolved_address(id, Address { ip: Some(ip), ..old }, now)).ok()
}
