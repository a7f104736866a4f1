//! A cluster with the service in front of it.

use rustidocs_runtime::testing::{Cluster, Service};

/// A service and its cluster. Both end when this is dropped.
pub(crate) struct Stage {
    pub(crate) service: Service,
    pub(crate) cluster: Cluster,
}

impl Stage {
    /// Starts three nodes of the installed redis-server.
    pub(crate) fn redis() -> Stage {
        Stage::on(Cluster::redis(3, 0), &[])
    }

    /// Starts three of our nodes.
    pub(crate) fn ours() -> Stage {
        Stage::on(Cluster::ours(3, 0), &[])
    }

    /// Starts the service on a cluster, with more options `--NAME VALUE`.
    pub(crate) fn on(cluster: Cluster, options: &[&str]) -> Stage {
        let service = service_on(&cluster, options);
        Stage { service, cluster }
    }

    /// Returns `IP:PORT` of the service.
    pub(crate) fn address(&self) -> String {
        self.service.address()
    }
}

/// Starts one more service on a cluster.
pub(crate) fn service_on(cluster: &Cluster, options: &[&str]) -> Service {
    let options = [&["--log", "info,doc_service=debug"], options].concat();
    Service::start_on(&cluster.url(), cluster.folder().path(), &options)
}
