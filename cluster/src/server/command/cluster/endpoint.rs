//! Node addresses in client replies: IP address, hostname or none (`cluster-preferred-endpoint-type`).

use crate::command::CommandError;
use crate::config::validated::EndpointType;
use crate::node::Node;
use crate::topology::{Address, Member};

/// Returns a node's client-facing endpoint. `None` means that clients should keep using their current host.
/// If a node has not announced a hostname, its hostname is reported as `?`.
pub(super) fn for_member(member: &Member, preferred: EndpointType) -> Option<String> {
    match preferred {
        EndpointType::Ip => Some(ip(member)),
        EndpointType::Hostname => Some(member.hostname.get().unwrap_or("?").to_owned()),
        EndpointType::Unknown => None,
    }
}

/// Returns a node's IP address, or an empty string if unknown.
pub(super) fn ip(member: &Member) -> String {
    member.address.map(|address| address.host()).unwrap_or_default()
}

/// Rewrites a redirect with the client-facing endpoint and the port for this connection type.
#[cold]
pub fn rewrite_redirect(
    node: &Node,
    preferred: EndpointType,
    encrypted: bool,
    error: CommandError,
) -> CommandError {
    let (word, slot, to) = match error {
        CommandError::Moved(slot, to) if preferred == EndpointType::Ip => {
            return CommandError::Moved(slot, to.for_transport(encrypted));
        }
        CommandError::Ask(slot, to) if preferred == EndpointType::Ip => {
            return CommandError::Ask(slot, to.for_transport(encrypted));
        }
        CommandError::Moved(slot, to) => ("MOVED", slot, to),
        CommandError::Ask(slot, to) => ("ASK", slot, to),
        error => return error,
    };
    let host = host_for_address(node, to, preferred);
    CommandError::owned(format!("{word} {slot} {host}:{}", to.for_transport(encrypted).port))
}

fn host_for_address(node: &Node, address: Address, preferred: EndpointType) -> String {
    let announced = node.bus.as_ref().and_then(|bus| {
        bus.read(|engine| {
            let there = engine.topology().members().find(|member| member.address == Some(address));
            there.map(|member| for_member(member, preferred).unwrap_or_default())
        })
    });
    // The node's address has changed in the meantime. A client that cannot use this address will retry.
    announced.unwrap_or_else(|| address.host())
}
