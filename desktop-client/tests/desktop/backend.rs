//! The servers used by a test: a cluster and a document service.

use std::path::Path;
use std::process::Command;

use rustidocs_runtime::testing::curl::curl;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{Cluster, Service, TestDir, binary, wait};
use serde_json::Value;

/// Name of the service's secret file.
pub(crate) const SECRET: &str = "secret";

/// Fields are dropped in order, so the service stops before its cluster.
pub(crate) struct Backend {
    pub(crate) service: Service,
    pub(crate) cluster: Cluster,
    folder: TestDir,
}

impl Backend {
    /// Starts one node and a document service that requires no authentication.
    pub(crate) fn new() -> Backend {
        Backend::with_nodes(1)
    }

    /// Like [`Backend::new`], for tests that connect to the cluster directly or kill its nodes.
    pub(crate) fn with_nodes(nodes: usize) -> Backend {
        Backend::start(TestDir::new("desktop"), Cluster::start_rustidocs(nodes, 0), &[])
    }

    /// Like [`Backend::new`], with three primaries that each have a replica, and frequent snapshots.
    pub(crate) fn with_replicas() -> Backend {
        // With a shorter timeout, a busy machine could cause a failover that the test did not ask for.
        let options = ["--appendonly", "yes", "--cluster-node-timeout", "5000"];
        let cluster = Cluster::with_options(ServerBinary::Ours, 3, 1, &options);
        Backend::start(TestDir::new("desktop"), cluster, &["--save-every", "200ms"])
    }

    /// Like [`Backend::new`], with a service that requires a [link](Backend::link).
    pub(crate) fn with_link_auth() -> Backend {
        let folder = TestDir::new("desktop");
        let secret = folder.path().join(SECRET).display().to_string();
        std::fs::write(&secret, "a secret for the tests of the desktop app").expect("the file is written");
        Backend::start(folder, Cluster::start_rustidocs(1, 0), &["--secret-file", &secret])
    }

    fn start(folder: TestDir, cluster: Cluster, options: &[&str]) -> Backend {
        let service = Service::start_on(&cluster.url(), folder.path(), options);
        Backend { service, cluster, folder }
    }

    /// The service's address, for `--server`.
    pub(crate) fn url(&self) -> String {
        format!("ws://{}", self.service.address())
    }

    /// Returns the link that `rustidocs-server token` prints for the given arguments.
    pub(crate) fn link(&self, arguments: &str) -> String {
        let mut server = Command::new(binary::workspace_binary(binary::SERVER));
        server
            .arg("token")
            .args(arguments.split(' '))
            .args(["--url", &format!("http://{}", self.service.address())]);
        let printed = server.env("RUSTIDOCS_SECRET_FILE", self.folder.path().join(SECRET)).output();
        String::from_utf8_lossy(&printed.expect("a token").stdout).trim().to_owned()
    }

    /// Sends a request such as `POST /members` as an administrator, and returns the response.
    pub(crate) fn request(&self, request: &str, body: &Value) -> Value {
        let (method, path) = request.split_once(' ').expect("the request should have a method");
        let (link, url) = (self.link("--everything --role admin"), self.service.url(path));
        let token = format!("authorization: Bearer {}", link.split_once('#').expect("a token").1);
        let response = curl(&["-X", method, "-H", &token, "--json", &body.to_string(), &url]);
        serde_json::from_slice(&response).unwrap_or_default()
    }

    /// Waits until the CSV export of a spreadsheet contains `text`, and returns the response.
    #[track_caller]
    pub(crate) fn wait_for_csv(&self, document: &str, sheet: &str, text: &str) -> String {
        let path = format!("/documents/{document}/content?as=csv&sheet={sheet}");
        wait::until_some(text, || self.service.get(&path).filter(|response| response.contains(text)))
    }

    /// A directory for the test's files.
    pub(crate) fn dir(&self) -> &Path {
        self.folder.path()
    }
}
