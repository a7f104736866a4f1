//! The HTTP port (`http-port`), tested with curl.

use std::process::Command;

use rustidocs_runtime::testing::cluster::Cluster;
use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{Certificates, TestDir, TestNode, ports, wait};

use crate::clustering::proxy::{info, raw_client, tag_in_shard};
use crate::support::server::TestServer;

/// The ETag of the value `a`.
const TAG_OF_A: &str = "\"e6c632b61e964e1f\"";

/// The address of an HTTP port.
pub(crate) struct Http(String);

/// An HTTP response. The status is 0 if no response was received.
#[derive(Debug)]
pub(crate) struct HttpResponse {
    pub(crate) status: u16,
    etag: String,
    pub(crate) body: String,
}

impl Http {
    /// Starts a node without cluster mode.
    pub(crate) fn start(options: &[&str]) -> (TestServer, Http) {
        let port = ports::free_port().to_string();
        (
            TestServer::start(&[&["--http-port", &port], options].concat()),
            Http(format!("http://127.0.0.1:{port}")),
        )
    }

    /// Restarts a node with an HTTP port.
    fn enable_on_node(node: &mut TestNode) -> Http {
        let port = ports::free_port().to_string();
        node.terminate();
        node.add_options(&["--http-port", &port]);
        node.start();
        Http(format!("http://127.0.0.1:{port}"))
    }

    /// Sends `METHOD PATH`, with extra curl arguments.
    pub(crate) fn request(&self, request: &str, arguments: &[&str]) -> HttpResponse {
        let (method, path) = request.split_once(' ').unwrap();
        let mut curl = Command::new("curl");
        curl.args(["-s", "--noproxy", "*", "-m", "20", "-X", method, "-w", "\n%{http_code} %header{etag}"]);
        let output = curl.args(arguments).arg(format!("{}{path}", self.0)).output().unwrap();
        let text = String::from_utf8_lossy(&output.stdout);
        let (body, last) = text.rsplit_once('\n').unwrap();
        let (status, etag) = last.split_once(' ').unwrap();
        HttpResponse { status: status.parse().unwrap(), etag: etag.to_owned(), body: body.to_owned() }
    }

    #[track_caller]
    pub(crate) fn expect(&self, status: u16, request: &str, arguments: &[&str]) -> HttpResponse {
        let answer = self.request(request, arguments);
        assert_eq!(answer.status, status, "{request} {arguments:?}: {answer:?}");
        answer
    }

    /// The value of the first metric that starts with `name` after the common prefix.
    #[track_caller]
    fn metric(&self, name: &str) -> f64 {
        let text = self.expect(200, "GET /metrics", &[]).body;
        let line = text.lines().find(|line| line.starts_with(&format!("rustidocs_node_{name}")));
        line.unwrap_or_else(|| panic!("{name} in {text}")).rsplit(' ').next().unwrap().parse().unwrap()
    }
}

#[test]
fn http_and_resp_share_the_same_keyspace() {
    let (server, http) = Http::start(&[]);
    let mut client = server.connect();
    http.expect(404, "GET /keys/k", &[]);
    assert_eq!(http.expect(204, "PUT /keys/k?ttl=1000", &["-d", "a"]).etag, TAG_OF_A);
    assert_eq!(client.cmd("GET k"), "$a");
    assert!((900..=1_000).contains(&client.cmd("TTL k")[1..].parse().unwrap()));
    let read = http.expect(200, "GET /keys/k", &[]);
    assert_eq!((&*read.body, &*read.etag), ("a", TAG_OF_A));
    http.expect(204, "DELETE /keys/k", &[]);
    http.expect(404, "DELETE /keys/k", &[]);

    http.expect(204, "PUT /keys/a/b+%20%FF", &["-d", "bytes"]);
    assert_eq!(client.call(&[&b"GET"[..], b"a/b+ \xff"]).text, b"bytes");
    http.expect(204, "POST /set?key=a+b&value=c%26d", &[]);
    assert_eq!(http.expect(200, "GET /get?key=a%20b", &[]).body, "c&d");

    let long = "0123456789".repeat(100_000);
    let file = server.node.dir().join("long");
    std::fs::write(&file, &long).unwrap();
    http.expect(204, "POST /set?key=long", &["--data-binary", &format!("@{}", file.display())]);
    assert!(http.expect(200, "GET /keys/long", &[]).body == long);
}

#[test]
fn rejected_request_has_no_effect() {
    let (server, http) = Http::start(&["--proto-max-bulk-len", "1000"]);
    let (mut client, long) = (server.connect(), "x".repeat(1_001));
    client.cmd("RPUSH list a");
    for (status, request, arguments, message) in [
        (400, "PUT /keys/k?tll=5", &[][..], "Unknown parameter 'tll'"),
        (400, "PUT /keys/k?ttl=5&ttl=6", &[], "more than once"),
        (400, "PUT /keys/k?ttl=0", &[], "invalid expire time"),
        (400, "PUT /keys/k?consistency=most", &[], "one, quorum or all"),
        (400, "PUT /keys/k?consistency=all", &[], "appendonly must be yes"),
        (400, "PUT /keys/k", &["-H", "If-None-Match: bare"], "double-quoted"),
        (400, "POST /set?key=k", &[], "either"),
        (400, "POST /join?addr=127.0.0.1:1", &[], "cluster support disabled"),
        (405, "POST /keys/k", &[], "GET, HEAD, PUT, DELETE"),
        (409, "GET /keys/list", &[], "WRONGTYPE"),
        (413, "PUT /keys/k", &["-d", &long], "1000 bytes"),
        (413, "PUT /keys/k", &["-d", &long, "-H", "Transfer-Encoding: chunked"], "1000 bytes"),
    ] {
        let answer = http.expect(status, request, arguments);
        assert!(answer.body.contains(message), "{request}: {answer:?}");
    }
    client.cmd("CONFIG SET maxmemory 1");
    http.expect(507, "PUT /keys/k", &[]);
    client.cmd("CONFIG SET maxmemory 0 maxclients 1");
    http.expect(503, "PUT /keys/k", &[]);
    assert_eq!(client.cmd("EXISTS k"), ":0");
}

#[test]
fn conditional_requests_check_the_etag() {
    let (server, http) = Http::start(&[]);
    let mut client = server.connect();
    let other = "\"0000000000000000\"";
    for (request, header, status, after) in [
        ("GET /keys/k", format!("If-None-Match: {other}, W/{TAG_OF_A}"), 304, "$a, $null"),
        ("GET /keys/k", format!("If-None-Match: {other}"), 200, "$a, $null"),
        ("GET /keys/k", format!("If-Match: {other}"), 412, "$a, $null"),
        ("PUT /keys/k", format!("If-Match: {TAG_OF_A}"), 204, "$b, $null"),
        ("PUT /keys/k", format!("If-Match: W/{TAG_OF_A}"), 412, "$a, $null"),
        ("PUT /keys/k", format!("If-Match: {other}"), 412, "$a, $null"),
        ("PUT /keys/k", "If-Match: \"foreign\"".to_owned(), 412, "$a, $null"),
        ("PUT /keys/k", format!("If-Match: {other}, {TAG_OF_A}"), 400, "$a, $null"),
        ("PUT /keys/k", format!("If-None-Match: {TAG_OF_A}"), 412, "$a, $null"),
        ("PUT /keys/k", "If-None-Match: *".to_owned(), 412, "$a, $null"),
        ("PUT /keys/new", "If-None-Match: *".to_owned(), 204, "$a, $b"),
        ("PUT /keys/new", "If-Match: *".to_owned(), 412, "$a, $null"),
        ("DELETE /keys/k", format!("If-Match: {other}"), 412, "$a, $null"),
        ("DELETE /keys/k", format!("If-Match: {TAG_OF_A}"), 204, "$null, $null"),
    ] {
        client.call_all(&[&["FLUSHALL"][..], &["SET", "k", "a"]]);
        http.expect(status, request, &["-H", &header, "-d", "b"]);
        assert_eq!(client.cmd("MGET k new"), format!("*[{after}]"), "{request} {header}");
    }
}

#[test]
fn metrics_token_only_grants_access_to_metrics() {
    let (server, http) = Http::start(&["--requirepass", "secret", "--metrics-token", "token"]);
    let [password, token, wrong] = ["secret", "token", "secre"].map(|word| ["--oauth2-bearer", word]);
    for request in ["GET /keys/k", "PUT /keys/k", "GET /set?key=k&value=v", "POST /join?addr=127.0.0.1:1"] {
        for arguments in [&[][..], &token, &wrong] {
            http.expect(401, request, arguments);
        }
    }
    http.expect(401, "GET /metrics", &[]);
    http.expect(401, "GET /metrics", &wrong);
    http.expect(200, "GET /metrics", &token);
    http.expect(200, "GET /metrics", &password);
    http.expect(200, "GET /healthz", &[]);
    http.expect(204, "GET /set?key=k&value=v", &password);
    assert!(server.connect().cmd("AUTH token").starts_with("-WRONGPASS"));
}

#[test]
fn cross_site_requests_are_rejected_if_node_has_no_password() {
    let (server, http) = Http::start(&[]);
    for header in ["Origin: https://page.example", "Sec-Fetch-Site: cross-site", "Host: page.example:80"] {
        http.expect(403, "POST /set?key=k&value=v", &["-H", header]);
        http.expect(403, "GET /keys/k", &["-H", header]);
    }
    http.expect(405, "GET /set?key=k&value=v", &[]);
    assert_eq!(server.connect().cmd("DBSIZE"), ":0");
    for header in ["Sec-Fetch-Site: none", "Host: localhost:80", "Host: [::1]:80"] {
        http.expect(404, "GET /keys/k", &["-H", header]);
    }
}

#[test]
fn tls_settings_also_apply_to_http() {
    let folder = TestDir::new("https");
    let certificates = Certificates::new(folder.path(), "ours");
    let ([certificate, key], authority) = (certificates.issue("node"), certificates.ca_certificate());
    let port = ports::free_port().to_string();
    let files = ["--tls-cert-file", &certificate, "--tls-key-file", &key, "--tls-ca-cert-file", &authority];
    let (_server, plain) = Http::start(&[&["--tls-port", &port], &files[..]].concat());
    plain.expect(0, "GET /healthz", &[]);
    let encrypted = Http(plain.0.replace("http:", "https:"));
    encrypted.expect(0, "GET /healthz", &["--cacert", &authority]);
    encrypted.expect(204, "PUT /keys/k", &["--cacert", &authority, "--cert", &certificate, "--key", &key]);
}

#[test]
fn new_node_serves_all_keys_at_the_requested_consistency_level() {
    let mut cluster = crate::replication::consistency::long_timeout_cluster(&[]);
    let keys = [0, 1, 2].map(|owner| tag_in_shard(&cluster, owner));
    let new = cluster.add_unjoined_node(ServerBinary::Ours);
    let http = Http::enable_on_node(cluster.node_mut(new));
    assert_eq!(http.expect(503, "GET /healthz", &[]).body, "The cluster is down.\n");
    http.expect(200, "GET /livez", &[]);
    http.expect(503, "GET /keys/k", &[]);
    http.expect(202, &format!("POST /join?addr={}", cluster.node(0).address()), &[]);
    wait::until("the node has joined", || http.request("GET /healthz", &[]).status == 200);
    for (owner, key) in keys.iter().enumerate() {
        http.expect(204, &format!("PUT /keys/{key}"), &["-d", "a"]);
        http.expect(204, &format!("PUT /keys/{key}"), &["-d", "b", "-H", &format!("If-Match: {TAG_OF_A}")]);
        assert_eq!(raw_client(cluster.node(owner)).cmd(&format!("GET {key}")), "$b");
        assert_eq!(http.expect(200, &format!("GET /keys/{key}"), &[]).body, "b");
    }
    // RESP clients are still redirected to the owner.
    assert!(raw_client(cluster.node(new)).cmd("GET k").starts_with("-MOVED"));

    let (key, replica) = (&keys[0], cluster.node(3).process().unwrap());
    replica.pause();
    http.expect(204, &format!("PUT /keys/{key}"), &[]);
    http.expect(0, &format!("PUT /keys/{key}?consistency=quorum"), &["-m", "0.3"]);
    replica.resume();
    http.expect(204, &format!("PUT /keys/{key}?consistency=quorum"), &[]);
}

#[test]
fn write_is_not_acknowledged_if_slot_owner_has_crashed() {
    let mut cluster = Cluster::with_options(ServerBinary::Ours, 3, 0, &["--appendonly", "yes"]);
    let key = tag_in_shard(&cluster, 1);
    let http = Http::enable_on_node(cluster.node_mut(0));
    wait::until("the request is forwarded", || http.request(&format!("PUT /keys/{key}"), &[]).status == 204);
    assert_eq!(raw_client(cluster.node(1)).cmd("CLIENT PAUSE 20000 WRITE"), "+OK");
    let forwarded = info(cluster.node(0), "proxy_forwarded_requests");
    std::thread::scope(|scope| {
        let request = scope.spawn(|| http.request(&format!("PUT /keys/{key}"), &[]));
        wait::until("the request is forwarded", || {
            info(cluster.node(0), "proxy_forwarded_requests") != forwarded
        });
        cluster.node_mut(1).kill();
        let answer = request.join().unwrap();
        assert!((502..=504).contains(&answer.status), "{answer:?}");
    });
}

#[test]
fn profiling_requires_a_password_and_a_profiling_build() {
    let (server, http) = Http::start(&["--requirepass", "secret", "--metrics-token", "token"]);
    let (request, password) = ("GET /debug/pprof/profile?seconds=1", ["--oauth2-bearer", "secret"]);
    http.expect(401, request, &["--oauth2-bearer", "token"]);
    if !cfg!(feature = "profiling") {
        return assert!(http.expect(501, request, &password).body.contains("'profiling'"));
    }
    http.expect(400, "GET /debug/pprof/profile?seconds=1000", &password);
    assert!(http.expect(409, "GET /debug/pprof/heap", &password).body.contains("prof:true"));
    let mut client = server.connect();
    client.call_all(&[&["AUTH", "secret"][..], &["SET", "k", &"ab".repeat(500)]]);
    std::thread::scope(|scope| {
        let profile = scope.spawn(|| http.expect(200, request, &password).body);
        while !profile.is_finished() {
            client.cmd("LCS k k LEN");
        }
        assert!(profile.join().unwrap().contains("string::lcs"));
    });
}

#[test]
fn metrics_reflect_activity() {
    let (server, http) = Http::start(&["--appendonly", "yes"]);
    let mut client = server.connect();
    for line in ["SET k v", "GET k", "GET k", "GET none", "LPUSH k v", "DEBUG SLEEP 0"] {
        client.cmd(line);
    }
    http.expect(404, "GET /nothing", &[]);
    for (name, value) in [
        ("keys ", 1.0),
        ("hits_total", 2.0),
        ("misses_total", 1.0),
        ("commands_total{command=\"get\"}", 3.0),
        ("errors_total{code=\"WRONGTYPE\"}", 1.0),
        ("http_responses_total{status=\"404\"}", 1.0),
        ("log_failed", 0.0),
        ("cold_values_damaged", 0.0),
        ("cold_values_repaired_total", 0.0),
    ] {
        assert_eq!(http.metric(name), value, "{name}");
    }
    assert!(http.metric("command_duration_seconds_bucket{le=\"+Inf\"}") >= 6.0);
    for name in ["memory_used_bytes", "memory_resident_bytes", "disk_free_bytes", "open_files "] {
        assert!(http.metric(name) > 0.0, "{name}");
    }

    let primary = server.node.port().to_string();
    let (replica, of_replica) = Http::start(&["--appendonly", "yes", "--replicaof", "127.0.0.1", &primary]);
    wait::until("the replication link is up", || of_replica.metric("primary_link_up") == 1.0);
    of_replica.expect(503, "PUT /keys/k", &[]);
    replica.node.process().unwrap().pause();
    client.call(&["SET", "k", &"x".repeat(5_000)]);
    wait::until("the replica is lagging", || http.metric("replica_lag_bytes") >= 5_000.0);
    replica.node.process().unwrap().resume();
    wait::until("the replica has caught up", || http.metric("replica_lag_bytes") == 0.0);
}
