//! Founds a cluster, or makes the nodes of this machine meet one.

use std::net::IpAddr;

use rustidocs_runtime::client::Address;
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::time::{self, Duration};
use shared::limits::{MACHINE_NODES, SLOTS};

use super::{Arguments, OwnNode};
use crate::topology::{Member, Topology};

/// Longest time to resolve the name of a seed and to connect.
const PROBE_MAX: Duration = Duration::from_secs(3);

/// Does what is missing for both nodes to be in a cluster. Returns true if nothing was.
///
/// # Errors
/// No seed answers or has a cluster yet, or a node refuses a command. The text is for the log.
pub(super) async fn join(own: &[OwnNode], arguments: &Arguments) -> Result<bool, String> {
    let sees_slots = |node: &&OwnNode| node.bus.read(|engine| engine.topology().assigned() > 0);
    let Some(member) = own.iter().find(sees_slots) else {
        return begin(own, arguments).await.map(|()| false);
    };
    // A node that has met nobody, or was reset, goes where the other one is. They do not meet on loopback,
    // because a node would take that for its address.
    let Some(peer) = member.bus.read(|engine| elsewhere(engine.topology())) else { return Ok(true) };
    let mut is_joined = true;
    for node in own {
        if node.bus.read(|engine| elsewhere(engine.topology()).is_none()) {
            meet(node, peer).await?;
            is_joined = false;
        }
    }
    Ok(is_joined)
}

/// The address of a node on another machine.
fn elsewhere(topology: &Topology) -> Option<(IpAddr, u16)> {
    let is_elsewhere = |peer: &&Member| {
        peer.is_linked() && peer.hostname.get().is_some() && peer.hostname != topology.me().hostname
    };
    let address = topology.peers().find(is_elsewhere)?.address?;
    Some((address.ip?, address.tls_port))
}

/// Meets a seed that has a cluster. The first seed founds one, but only if all others say that they have
/// none. A silent one may hold the documents, which an empty cluster must not stand in for.
async fn begin(own: &[OwnNode], arguments: &Arguments) -> Result<(), String> {
    let (Some(first), mut silence) = (own.first(), None) else { return Ok(()) };
    for seed in arguments.seeds.iter().filter(|seed| seed.host() != arguments.name) {
        match first.client.ask(seed, &["CLUSTER", "INFO"]).await {
            Ok(info) if info.as_str().is_some_and(|info| info.contains("cluster_slots_assigned:0\r")) => {}
            Ok(_) => return meet_machine(own, seed).await,
            Err(why) if why.contains("certificate") || why.contains("WRONGPASS") => {
                silence = Some(format!("{seed} belongs to another invitation ({why})"));
            }
            Err(why) => silence = Some(format!("another machine does not answer: {why}")),
        }
    }
    if let Some(why) = silence {
        return Err(why);
    } else if arguments.seeds.first().is_some_and(|seed| seed.host() != arguments.name) {
        return Err("no machine of the invitation has a cluster yet".into());
    }
    tracing::info!("this machine founds the cluster");
    first.ask(&["CLUSTER", "ADDSLOTSRANGE", "0", &(SLOTS - 1).to_string()]).await.map(drop)
}

async fn meet_machine(own: &[OwnNode], seed: &Address) -> Result<(), String> {
    let probe = time::timeout(PROBE_MAX, TcpStream::connect_with(seed.host(), seed.port(), None)).await;
    let there = probe.ok().and_then(|stream| stream.ok()?.peer_addr().ok());
    let ip = there.ok_or_else(|| format!("{seed} does not answer"))?.ip();
    for node in own {
        for port in seed.port()..seed.port().saturating_add(MACHINE_NODES) {
            meet(node, (ip, port)).await?;
        }
    }
    Ok(())
}

async fn meet(node: &OwnNode, (ip, port): (IpAddr, u16)) -> Result<(), String> {
    node.ask(&["CLUSTER", "MEET", &ip.to_string(), &port.to_string()]).await.map(drop)
}
