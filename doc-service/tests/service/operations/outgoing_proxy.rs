//! Tests outgoing requests in a network that is reachable only through a proxy, and has its own CA.

use std::io;
use std::sync::Arc;

use parking_lot::Mutex;
use rustidocs_runtime::net::{TcpListener, TcpStream};
use rustidocs_runtime::testing::certificates::Certificates;
use rustidocs_runtime::testing::{Cluster, Process, TestDir, binary, wait};
use rustidocs_runtime::tls::pem::Identity;
use rustidocs_runtime::tls::{ClientCertificates, ServerTls, Versions};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::runtime::Runtime;

use crate::support::fixture::start_service_on;
use crate::support::http::request;

/// This name cannot be resolved, so requests arrive only through the proxy.
const REMOTE: &str = "https://remote.test";

/// A proxy, and the HTTPS server behind it, which redirects every request to `/redirected`.
struct Network {
    /// The values of `HTTPS_PROXY` and `SSL_CERT_FILE`, with their names.
    variables: [(&'static str, String); 2],
    /// The first line of each request that reached the server.
    requests: Arc<Mutex<Vec<String>>>,
    folder: TestDir,
    _runtime: Runtime,
}

impl Network {
    fn start() -> Network {
        let folder = TestDir::new("proxy");
        let certificates = Certificates::new(folder.path(), "company");
        let [certificate, key] = certificates.issue("remote");
        let identity = Identity::read(certificate.as_ref(), key.as_ref()).unwrap();
        let tls = ServerTls::new(&identity, &ClientCertificates::Ignored, &Versions::default(), &[]).unwrap();

        let runtime = Runtime::new().unwrap();
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
        let proxy = format!("http://{}", listener.local_addr().unwrap());
        let requests = Arc::<Mutex<Vec<String>>>::default();
        let received = requests.clone();
        runtime.spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve_tunnel(stream, tls.clone(), received.clone()));
            }
        });
        let variables = [("HTTPS_PROXY", proxy), ("SSL_CERT_FILE", certificates.ca_certificate())];
        Network { variables, requests, folder, _runtime: runtime }
    }

    fn wait_for(&self, start: &str) {
        let has_arrived = || self.requests.lock().iter().any(|line| line.starts_with(start));
        wait::until(&format!("the server has received {start}"), has_arrived);
    }

    /// Starts a service that will fail to start, because the server does not answer as it expects.
    fn spawn_service(&self, cluster: &Cluster, options: &[&str], variables: &[(&str, &str)]) -> Process {
        let url = cluster.url();
        let arguments = [&["--listen", "127.0.0.1:0", "--cluster", &url], options].concat();
        let log = self.folder.path().join("log");
        Process::spawn_with(&binary::workspace_binary(binary::SERVER), &arguments, &log, |command| {
            command.envs(self.variables.clone()).envs(variables.iter().copied())
        })
    }
}

async fn serve_tunnel(
    mut stream: TcpStream,
    tls: ServerTls,
    requests: Arc<Mutex<Vec<String>>>,
) -> io::Result<()> {
    assert_eq!(read_request_line(&mut stream).await?, "CONNECT remote.test:443 HTTP/1.1");
    stream.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;

    let mut stream = stream.with_server_tls(&tls)?;
    let line = read_request_line(&mut stream).await?;
    requests.lock().push(line);
    stream.write_all(b"HTTP/1.1 307 Moved\r\nlocation: /redirected\r\ncontent-length: 0\r\n\r\n").await?;
    stream.flush().await?;
    stream.read_to_end(&mut Vec::new()).await.map(drop)
}

/// Reads a request's headers, and returns its first line.
async fn read_request_line(stream: &mut TcpStream) -> io::Result<String> {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        head.push(stream.read_u8().await?.into());
    }
    Ok(head.lines().next().unwrap().to_owned())
}

#[test]
fn webhooks_and_sign_in_use_the_proxy_and_the_ca_file() {
    let network = Network::start();
    let cluster = Cluster::start_rustidocs(1, 0);
    let mut service = start_service_on(&cluster, &[]);
    request(&service, "POST", "/webhooks", Some(json!({ "url": format!("{REMOTE}/hook?key=private") })));
    let variables = network.variables.clone().map(|(name, value)| format!("{name}={value}"));
    service.terminate();
    service.start_with_env(&variables);

    request(&service, "POST", "/documents", Some(json!({ "kind": "text" })));
    network.wait_for("POST /hook?key=private ");
    let log = || service.process().unwrap().log();
    wait::until("the redirect counts as a failure", || log().contains("the endpoint returned 307"));

    let secret = network.folder.path().join("secret").display().to_string();
    let options = ["--secret-file", &secret, "--oidc-issuer", REMOTE, "--oidc-client-id", "docs"];
    let mut service = start_service_on(&cluster, &options);
    service.terminate();
    service.start_with_env(&variables);
    service.get("/oidc");
    network.wait_for("GET /.well-known/openid-configuration ");
    assert!(!network.requests.lock().iter().any(|line| line.contains("/redirected")));
}

#[test]
fn signing_keys_and_s3_use_the_proxy_and_the_ca_file() {
    let network = Network::start();
    let cluster = Cluster::start_rustidocs(1, 0);
    let _service = network.spawn_service(&cluster, &["--jwks", &format!("{REMOTE}/keys")], &[]);
    network.wait_for("GET /keys ");

    let s3 = [("AWS_ENDPOINT", REMOTE), ("AWS_ACCESS_KEY_ID", "id"), ("AWS_SECRET_ACCESS_KEY", "secret")];
    let _service = network.spawn_service(&cluster, &["--objects", "s3://bucket"], &s3);
    let has_arrived = || network.requests.lock().iter().any(|line| line.contains(" /bucket"));
    wait::until("the server has received a request for the bucket", has_arrived);
}
