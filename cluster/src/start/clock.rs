//! Keeps a cluster node on the time that most machines agree on. Stream IDs and expiry times are permanent,
//! so a node must not take them from a system clock that is wrong.

use std::sync::Arc;

use rustidocs_runtime::client::{Address, ClientConfig, Encryption};
use rustidocs_runtime::clock;

use crate::node::Node;

/// Compares the clocks of the cluster's machines until the future is dropped.
pub(super) async fn follow_majority(node: Arc<Node>) {
    let Some(bus) = &node.bus else { return };
    let cluster = || {
        let config = node.config();
        let nodes: Vec<Address> = bus.read(|engine| {
            let members = engine.topology().members().filter(|member| member.has_joined());
            let sockets = members.filter_map(|it| it.address?.for_transport(config.tls.cluster).client());
            sockets.map(|socket| Address::new(&socket.ip().to_string(), socket.port())).collect()
        });
        (client_config(&node), nodes)
    };
    match clock::follow_majority(cluster).await {}
}

/// Returns the credentials for connecting to other nodes.
pub(super) fn client_config(node: &Node) -> ClientConfig {
    let (config, settings) = (node.config(), node.settings());
    let identity = config.tls.client_identity.as_ref().or(config.tls.identity.as_ref());
    let encryption = config.tls.cluster.then(|| Encryption {
        authorities: config.tls.authorities.clone(),
        certificate: identity.map(|files| files.certificate.clone()),
        key: identity.map(|files| files.key.clone()),
        any_host: true,
    });
    let text = |name| settings.get(name).filter(|text| !text.is_empty()).map(str::to_owned);
    let password = text("masterauth").or_else(|| text("requirepass"));
    ClientConfig { username: text("masteruser"), password, encryption, ..ClientConfig::new(Vec::new()) }
}
