//! Tests for TLS client connections: access control and certificate rotation at runtime.

use std::fs;
use std::process::{Command, Output};

use rustidocs_runtime::testing::node::ServerBinary;
use rustidocs_runtime::testing::{Certificates, Process, TestDir, TestNode, binary, ports, wait};

/// A node with a TLS port, and the CA that issued its certificate.
struct TlsNode {
    node: TestNode,
    port: String,
    certificates: Certificates,
    folder: TestDir,
}

impl TlsNode {
    fn start(options: &[&str]) -> TlsNode {
        let folder = TestDir::new("tls");
        let certificates = Certificates::new(folder.path(), "ours");
        let [certificate, key] = certificates.issue("node");
        let (port, authority) = (ports::free_port().to_string(), certificates.ca_certificate());
        let tls = ["--appendonly", "no", "--tls-port", &port, "--tls-ca-cert-file", &authority];
        let files = ["--tls-cert-file", &certificate, "--tls-key-file", &key];
        let node =
            TestNode::start_in(ServerBinary::Ours, folder.path(), &[&tls[..], &files, options].concat());
        TlsNode { node, port, certificates, folder }
    }

    /// Runs redis-cli over TLS. `files` are redis-cli options.
    fn redis_cli(&self, files: &[&str], command: &[&str]) -> Output {
        let mut cli = Command::new(binary::installed_binary("redis-cli"));
        cli.args(["--tls", "-p", &self.port]).args(files).args(command).output().unwrap()
    }

    /// Runs redis-cli with a certificate from the node's CA.
    fn redis_cli_with_cert(&self, command: &[&str]) -> Output {
        let [certificate, key] = self.certificates.issue("client");
        let authority = self.certificates.ca_certificate();
        self.redis_cli(&["--cacert", &authority, "--cert", &certificate, "--key", &key], command)
    }

    fn assert_logged(&self, message: &str) {
        wait::until(message, || fs::read_to_string(self.node.log_path()).unwrap().contains(message));
    }
}

fn output_text(output: &Output) -> String {
    String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr)
}

const ROUND: &str = r#"
import sys, redis

port, authority, certificate, key = sys.argv[1:]
r = redis.Redis(port=int(port), ssl=True, ssl_ca_certs=authority, ssl_certfile=certificate, ssl_keyfile=key)
big = bytes(range(256)) * 4000
for n in range(20):
    assert r.set(f"big:{n}", big[n:])
pipe = r.pipeline(transaction=False)
for n in range(20):
    pipe.get(f"big:{n}")
assert pipe.execute() == [big[n:] for n in range(20)]
pipe = r.pipeline(transaction=False)
for n in range(5000):
    pipe.set(f"key:{n}", n)
assert pipe.execute() == [True] * 5000
p = r.pubsub()
p.subscribe("news")
assert p.get_message(timeout=5)["type"] == "subscribe"
assert r.publish("news", big) == 1
assert p.get_message(timeout=5)["data"] == big
print("all well")
"#;

#[test]
fn redis_cli_and_redis_py_connect_over_tls() {
    let encrypted = TlsNode::start(&[]);
    assert_eq!(output_text(&encrypted.redis_cli_with_cert(&["SET", "k", "v"])), "OK\n");
    assert_eq!(
        encrypted.node.connect().call(&["GET", "k"]).as_str(),
        Some("v"),
        "the plaintext port is also open"
    );
    let [certificate, key] = encrypted.certificates.issue("python");
    let mut python = Command::new("/usr/bin/python3");
    python.args(["-c", ROUND, &encrypted.port, &encrypted.certificates.ca_certificate(), &certificate, &key]);
    let ran = output_text(&python.output().unwrap());
    assert!(ran.contains("all well"), "{ran}");
}

#[test]
fn client_without_valid_certificate_gets_clear_error() {
    let encrypted = TlsNode::start(&[]);
    let authority = encrypted.certificates.ca_certificate();
    let without = encrypted.redis_cli(&["--cacert", &authority], &["SET", "k", "v"]);
    assert!(!output_text(&without).contains("OK") && !without.status.success(), "{}", output_text(&without));
    encrypted.assert_logged("peer sent no certificates");

    let others = Certificates::new(encrypted.folder.path(), "others");
    let [certificate, key] = others.issue("stranger");
    let files = ["--cacert", &authority, "--cert", &certificate, "--key", &key];
    let stranger = encrypted.redis_cli(&files, &["SET", "k", "v"]);
    assert!(!output_text(&stranger).contains("OK"), "{}", output_text(&stranger));
    encrypted.assert_logged("invalid peer certificate: UnknownIssuer");

    let [certificate, key] = encrypted.certificates.issue("client");
    let files = ["--cacert", &others.ca_certificate(), "--cert", &certificate, "--key", &key];
    let wary = encrypted.redis_cli(&files, &["SET", "k", "v"]);
    assert!(output_text(&wary).contains("certificate verify failed"), "{}", output_text(&wary));

    // A plaintext client receives no valid-looking reply on this port.
    let plain = Command::new(binary::installed_binary("redis-cli"))
        .args(["-p", &encrypted.port, "SET", "k", "v"])
        .output();
    assert!(!output_text(&plain.unwrap()).contains("OK"));
    assert!(encrypted.node.connect().call(&["GET", "k"]).is_null(), "nothing was written");
}

#[test]
fn client_certificates_can_be_optional_or_ignored() {
    let encrypted = TlsNode::start(&["--tls-auth-clients", "optional", "--tls-protocols", "TLSv1.2"]);
    let authority = encrypted.certificates.ca_certificate();
    assert_eq!(output_text(&encrypted.redis_cli(&["--cacert", &authority], &["PING"])), "PONG\n");
    let [certificate, key] = Certificates::new(encrypted.folder.path(), "others").issue("stranger");
    let files = ["--cacert", &authority, "--cert", &certificate, "--key", &key];
    assert!(!output_text(&encrypted.redis_cli(&files, &["PING"])).contains("PONG"));
    assert_eq!(
        encrypted.node.connect().call(&["CONFIG", "SET", "tls-auth-clients", "no"]).as_str(),
        Some("OK")
    );
    assert_eq!(output_text(&encrypted.redis_cli(&files, &["PING"])), "PONG\n");
}

#[test]
fn certificate_is_reloaded_without_restart() {
    let encrypted = TlsNode::start(&["--tls-auth-clients", "no"]);
    let (old, path) = (encrypted.certificates.ca_certificate(), encrypted.certificates.path("node.crt"));
    let pings =
        |authority: &str| output_text(&encrypted.redis_cli(&["--cacert", authority], &["PING"])) == "PONG\n";
    assert!(pings(&old));

    // The files hold a new certificate, and CONFIG SET sets the same paths again.
    let mut wire = encrypted.node.connect();
    let renew = |others: &Certificates| {
        let [certificate, key] = others.issue("node");
        fs::copy(key, encrypted.certificates.path("node.key")).unwrap();
        fs::copy(certificate, &path).unwrap();
    };
    let second = Certificates::new(encrypted.folder.path(), "second");
    renew(&second);
    assert_eq!(wire.call(&["CONFIG", "SET", "tls-cert-file", &path]).as_str(), Some("OK"));
    assert!(pings(&second.ca_certificate()) && !pings(&old));

    // The node also reloads the new files automatically, without any command.
    let third = Certificates::new(encrypted.folder.path(), "third");
    renew(&third);
    wait::until("the new certificate is used", || pings(&third.ca_certificate()));

    // Unusable files are rejected and have no effect.
    fs::write(encrypted.certificates.path("broken.crt"), "no certificate").unwrap();
    for (file, why) in [("broken.crt", "no certificate found"), ("authority.crt", "does not match")] {
        let refused = wire.call(&["CONFIG", "SET", "tls-cert-file", &encrypted.certificates.path(file)]);
        assert!(refused.as_error().is_some_and(|error| error.to_string().contains(why)), "{refused}");
    }
    assert_eq!(wire.call(&["CONFIG", "GET", "tls-cert-file"]).elements().unwrap()[1].as_str(), Some(&*path));
    assert!(pings(&third.ca_certificate()));
}

#[test]
fn setting_port_to_zero_allows_only_tls_connections() {
    let folder = TestDir::new("tls-only");
    let certificates = Certificates::new(folder.path(), "ours");
    let [certificate, key] = certificates.issue("node");
    let (port, dir) = (ports::free_port().to_string(), folder.path().display().to_string());
    let options = ["--port", "0", "--tls-port", &port, "--tls-auth-clients", "no", "--dir", &dir];
    let files = ["--tls-cert-file", &certificate, "--tls-key-file", &key];
    let program = binary::workspace_binary(binary::NODE);
    let mut process = Process::spawn(&program, &[&options[..], &files].concat(), &folder.path().join("log"));
    let authority = certificates.ca_certificate();
    let cli = |command: &[&str]| {
        let mut cli = Command::new(binary::installed_binary("redis-cli"));
        output_text(&cli.args(["--tls", "-p", &port, "--cacert", &authority]).args(command).output().unwrap())
    };
    process.wait_ready(|| cli(&["PING"]) == "PONG\n");
    assert!(cli(&["INFO", "server"]).contains(&format!("tcp_port:{port}")));
    assert_eq!(cli(&["CONFIG", "GET", "port"]), "port\n0\n");
}

impl TlsNode {
    /// Starts another node with certificates from the same CA, but no TLS port.
    fn start_other(&self, options: &[&str]) -> TestNode {
        let ([certificate, key], authority) =
            (self.certificates.issue("other"), self.certificates.ca_certificate());
        let files =
            ["--tls-cert-file", &certificate, "--tls-key-file", &key, "--tls-ca-cert-file", &authority];
        TestNode::start_in(ServerBinary::Ours, self.folder.path(), &[&files[..], options].concat())
    }
}

#[test]
fn migrate_honors_tls_cluster_setting_in_standalone_mode() {
    let encrypted = TlsNode::start(&[]);
    let source = encrypted.start_other(&["--tls-cluster", "yes"]);
    let mut wire = source.connect();
    assert!(wire.call(&["SET", "k", "v"]).is_ok());
    let migrated = wire.call(&["MIGRATE", "127.0.0.1", &encrypted.port, "k", "0", "5000"]);
    assert!(migrated.is_ok(), "{migrated}");
    assert_eq!(encrypted.node.connect().call(&["GET", "k"]).as_str(), Some("v"));
}

#[test]
fn enabling_tls_replication_closes_plaintext_link() {
    let encrypted = TlsNode::start(&["--appendonly", "yes"]);
    let port = encrypted.node.port().to_string();
    let replica = encrypted.start_other(&["--appendonly", "yes", "--replicaof", "127.0.0.1", &port]);
    let mut wire = replica.connect();
    let link = |is: &str| {
        let info = replica.connect().call(&["INFO", "replication"]);
        info.as_str().is_some_and(|info| info.contains(&format!("master_link_status:{is}")))
    };
    wait::until("the replication link is up", || link("up"));
    assert!(wire.call(&["CONFIG", "SET", "tls-replication", "yes"]).is_ok());
    wait::until("the plaintext link is down", || link("down"));
    assert!(wire.call(&["REPLICAOF", "127.0.0.1", &encrypted.port]).is_ok());
    wait::until("the encrypted link is up", || link("up"));
}

const HALF_CLOSE: &str = r#"
import contextlib, socket, ssl, sys

port, authority = sys.argv[1:]
for ending in [b"fin", b"close_notify"]:
    tcp = socket.create_connection(("127.0.0.1", int(port)), timeout=60)
    incoming, outgoing = ssl.MemoryBIO(), ssl.MemoryBIO()
    context = ssl.create_default_context(cafile=authority)
    tls = context.wrap_bio(incoming, outgoing, server_hostname="127.0.0.1")
    while not tls.version():
        try:
            tls.do_handshake()
        except ssl.SSLWantReadError:
            tcp.sendall(outgoing.read())
            assert incoming.write(tcp.recv(65536))
    for _ in range(50):
        tls.write(b"INCR counter:%s\r\n" % ending * 100)
    if ending == b"close_notify":
        with contextlib.suppress(ssl.SSLWantReadError):
            tls.unwrap()
    tcp.sendall(outgoing.read())
    tcp.shutdown(socket.SHUT_WR)
    incoming.write(tcp.makefile("rb").read())
    replies = b""
    with contextlib.suppress(ssl.SSLZeroReturnError):
        while data := tls.read(65536):
            replies += data
    print(len(replies.split()))
"#;

#[test]
fn pipeline_completes_after_a_half_close() {
    let server =
        TlsNode::start(&["--appendonly", "yes", "--appendfsync", "always", "--tls-auth-clients", "no"]);
    let mut python = Command::new("/usr/bin/python3");
    python.args(["-c", HALF_CLOSE, &server.port, &server.certificates.ca_certificate()]);
    assert_eq!(output_text(&python.output().unwrap()), "5000\n5000\n");
}
