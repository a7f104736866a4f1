//! Bootstraps a new cluster or adds this machine's nodes to an existing cluster.

use std::net::IpAddr;

use rustidocs_runtime::client::Address;
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::time::{self, Duration};
use shared::limits::{MACHINE_NODES, SLOTS};

use super::{LocalNode, MachineArgs};
use crate::topology::{Member, Topology};

/// Timeout for resolving and connecting to a seed.
const PROBE_MAX: Duration = Duration::from_secs(3);

/// Ensures that all of this machine's nodes belong to a cluster. Returns true if no action was needed.
///
/// # Errors
/// Fails if no seed responds, no seed belongs to a cluster yet, or a node rejects a command. The error
/// message is intended for the log.
pub(super) async fn join(own: &[LocalNode], arguments: &MachineArgs) -> Result<bool, String> {
    let sees_slots = |node: &&LocalNode| node.bus.read(|engine| engine.topology().assigned_count() > 0);
    let Some(member) = own.iter().find(sees_slots) else {
        return join_or_bootstrap(own, arguments).await.map(|()| false);
    };
    // An isolated or reset node joins the cluster of another node on this machine. The two must not connect
    // over loopback, or one of them would adopt the loopback address as its own.
    let Some(peer) = member.bus.read(|engine| remote_node_address(engine.topology())) else {
        return Ok(true);
    };
    let mut is_joined = true;
    for node in own {
        // A node that is merely disconnected may have been removed, and a MEET would undo that.
        if !node.bus.read(|engine| engine.topology().peers().any(|it| is_remote(engine.topology(), it))) {
            meet(node, peer).await?;
            is_joined = false;
        }
    }
    Ok(is_joined)
}

/// Returns true if the peer is known to run on another machine.
fn is_remote(topology: &Topology, peer: &Member) -> bool {
    peer.hostname.get().is_some() && peer.hostname != topology.me().hostname
}

/// The address of a node on another machine.
fn remote_node_address(topology: &Topology) -> Option<(IpAddr, u16)> {
    let address = topology.peers().find(|peer| peer.is_connected() && is_remote(topology, peer))?.address?;
    Some((address.ip?, address.tls_port))
}

/// Joins the cluster that one of the seeds belongs to. The first seed bootstraps a new cluster only if every
/// other seed reports that it is not a cluster member. This is because an unresponsive seed may be storing
/// documents, which an empty cluster must not replace.
async fn join_or_bootstrap(own: &[LocalNode], arguments: &MachineArgs) -> Result<(), String> {
    let (Some(first), mut silence) = (own.first(), None) else { return Ok(()) };
    for seed in arguments.seeds.iter().filter(|seed| seed.host() != arguments.name) {
        match first.client.query_node(seed, &["CLUSTER", "INFO"]).await {
            Ok(info) if info.as_str().is_some_and(|info| info.contains("cluster_slots_assigned:0\r")) => {}
            Ok(_) => return meet_machine(own, seed).await,
            Err(why) if why.is_authentication_failure() => {
                silence = Some(format!("{seed} was set up with a different invitation ({why})"));
            }
            Err(why) => silence = Some(format!("another machine is not responding: {why}")),
        }
    }
    if let Some(why) = silence {
        return Err(why);
    } else if arguments.seeds.first().is_some_and(|seed| seed.host() != arguments.name) {
        return Err("none of the machines in the invitation has created a cluster yet".into());
    }
    tracing::info!("creating the cluster on this machine");
    first.execute(&["CLUSTER", "ADDSLOTSRANGE", "0", &(SLOTS - 1).to_string()]).await.map(drop)
}

async fn meet_machine(own: &[LocalNode], seed: &Address) -> Result<(), String> {
    let probe = time::timeout(PROBE_MAX, TcpStream::connect_with(seed.host(), seed.port(), None)).await;
    let there = probe.ok().and_then(|stream| stream.ok()?.peer_addr().ok());
    let ip = there.ok_or_else(|| format!("{seed} is not responding"))?.ip();
    for node in own {
        for port in seed.port()..seed.port().saturating_add(MACHINE_NODES) {
            meet(node, (ip, port)).await?;
        }
    }
    Ok(())
}

async fn meet(node: &LocalNode, (ip, port): (IpAddr, u16)) -> Result<(), String> {
    node.execute(&["CLUSTER", "MEET", &ip.to_string(), &port.to_string()]).await.map(drop)
}
