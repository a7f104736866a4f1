//! A cluster with the service in front of it.

use rustidocs_runtime::testing::{Cluster, Service};

/// A service and its cluster, both stopped on drop.
pub(crate) struct ServiceFixture {
    pub(crate) service: Service,
    pub(crate) cluster: Cluster,
}

impl ServiceFixture {
    /// Starts three nodes using the installed redis-server.
    pub(crate) fn redis() -> ServiceFixture {
        ServiceFixture::on(Cluster::redis(3, 0), &[])
    }

    /// Starts three RustiDocs nodes.
    pub(crate) fn ours() -> ServiceFixture {
        ServiceFixture::on(Cluster::ours(3, 0), &[])
    }

    /// Starts the service on a cluster, with extra `--NAME VALUE` options.
    pub(crate) fn on(cluster: Cluster, options: &[&str]) -> ServiceFixture {
        let service = service_on(&cluster, options);
        ServiceFixture { service, cluster }
    }

    /// Returns the service's `IP:PORT`.
    pub(crate) fn address(&self) -> String {
        self.service.address()
    }
}

/// Starts another service on a cluster.
pub(crate) fn service_on(cluster: &Cluster, options: &[&str]) -> Service {
    let options = [&["--log", "info,doc_service=debug"], options].concat();
    Service::start_on(&cluster.url(), cluster.dir().path(), &options)
}
