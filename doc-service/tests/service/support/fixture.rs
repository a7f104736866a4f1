//! A test fixture that runs the document service against a cluster.

use rustidocs_runtime::testing::{Cluster, Service};

/// A service and its cluster, both stopped on drop.
pub(crate) struct ServiceFixture {
    pub(crate) service: Service,
    pub(crate) cluster: Cluster,
}

impl ServiceFixture {
    /// Starts three nodes using the installed redis-server.
    pub(crate) fn redis() -> ServiceFixture {
        ServiceFixture::with_cluster(Cluster::start_redis(3, 0), &[])
    }

    /// Starts three RustiDocs nodes.
    pub(crate) fn rustidocs() -> ServiceFixture {
        ServiceFixture::with_cluster(Cluster::start_rustidocs(3, 0), &[])
    }

    /// Starts the service on a cluster, with extra `--NAME VALUE` options.
    pub(crate) fn with_cluster(cluster: Cluster, options: &[&str]) -> ServiceFixture {
        let service = start_service_on(&cluster, options);
        ServiceFixture { service, cluster }
    }

    /// Returns the service's `IP:PORT`.
    pub(crate) fn address(&self) -> String {
        self.service.address()
    }
}

/// Starts another service on a cluster.
pub(crate) fn start_service_on(cluster: &Cluster, options: &[&str]) -> Service {
    let options = [&["--log", "info,doc_service=debug"], options].concat();
    Service::start_on(&cluster.url(), cluster.dir().path(), &options)
}
