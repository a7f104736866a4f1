//! Encrypted connections of clients: who may enter, and certificates that change while the node runs.

use std::fs;
use std::process::{Command, Output};

use rustidocs_runtime::testing::node::Program;
use rustidocs_runtime::testing::{Certificates, Node, Process, TempFolder, binary, ports, wait};

/// A node with a port for TLS, and the authority of its certificate.
struct Encrypted {
    node: Node,
    port: String,
    certificates: Certificates,
    folder: TempFolder,
}

impl Encrypted {
    fn start(options: &[&str]) -> Encrypted {
        let folder = TempFolder::new("tls");
        let certificates = Certificates::new(folder.path(), "ours");
        let [certificate, key] = certificates.issue("node");
        let (port, authority) = (ports::free_port().to_string(), certificates.authority());
        let tls = ["--appendonly", "no", "--tls-port", &port, "--tls-ca-cert-file", &authority];
        let files = ["--tls-cert-file", &certificate, "--tls-key-file", &key];
        let node = Node::start_in(Program::Ours, folder.path(), &[&tls[..], &files, options].concat());
        Encrypted { node, port, certificates, folder }
    }

    /// Runs redis-cli over TLS. `files` are options of redis-cli.
    fn redis_cli(&self, files: &[&str], command: &[&str]) -> Output {
        let mut cli = Command::new(binary::installed("redis-cli"));
        cli.args(["--tls", "-p", &self.port]).args(files).args(command).output().unwrap()
    }

    /// Runs redis-cli with a certificate of the node's authority.
    fn as_client(&self, command: &[&str]) -> Output {
        let [certificate, key] = self.certificates.issue("client");
        let authority = self.certificates.authority();
        self.redis_cli(&["--cacert", &authority, "--cert", &certificate, "--key", &key], command)
    }

    fn log_has(&self, words: &str) {
        wait::until(words, || fs::read_to_string(self.node.log_path()).unwrap().contains(words));
    }
}

fn said(output: &Output) -> String {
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
fn redis_cli_and_redis_py_speak_over_tls() {
    let encrypted = Encrypted::start(&[]);
    assert_eq!(said(&encrypted.as_client(&["SET", "k", "v"])), "OK\n");
    assert_eq!(encrypted.node.wire().call(&["GET", "k"]).as_str(), Some("v"), "the plain port is open too");
    let [certificate, key] = encrypted.certificates.issue("python");
    let mut python = Command::new("/usr/bin/python3");
    python.args(["-c", ROUND, &encrypted.port, &encrypted.certificates.authority(), &certificate, &key]);
    let ran = said(&python.output().unwrap());
    assert!(ran.contains("all well"), "{ran}");
}

#[test]
fn who_shows_no_valid_certificate_is_refused_in_words() {
    let encrypted = Encrypted::start(&[]);
    let authority = encrypted.certificates.authority();
    let without = encrypted.redis_cli(&["--cacert", &authority], &["SET", "k", "v"]);
    assert!(!said(&without).contains("OK") && !without.status.success(), "{}", said(&without));
    encrypted.log_has("peer sent no certificates");

    let others = Certificates::new(encrypted.folder.path(), "others");
    let [certificate, key] = others.issue("stranger");
    let files = ["--cacert", &authority, "--cert", &certificate, "--key", &key];
    let stranger = encrypted.redis_cli(&files, &["SET", "k", "v"]);
    assert!(!said(&stranger).contains("OK"), "{}", said(&stranger));
    encrypted.log_has("invalid peer certificate: UnknownIssuer");

    let [certificate, key] = encrypted.certificates.issue("client");
    let files = ["--cacert", &others.authority(), "--cert", &certificate, "--key", &key];
    let wary = encrypted.redis_cli(&files, &["SET", "k", "v"]);
    assert!(said(&wary).contains("certificate verify failed"), "{}", said(&wary));

    // A plain client at this port gets no answer that looks right.
    let plain =
        Command::new(binary::installed("redis-cli")).args(["-p", &encrypted.port, "SET", "k", "v"]).output();
    assert!(!said(&plain.unwrap()).contains("OK"));
    assert!(encrypted.node.wire().call(&["GET", "k"]).is_null(), "nobody has changed anything");
}

#[test]
fn certificates_of_clients_can_be_optional_or_ignored() {
    let encrypted = Encrypted::start(&["--tls-auth-clients", "optional", "--tls-protocols", "TLSv1.2"]);
    let authority = encrypted.certificates.authority();
    assert_eq!(said(&encrypted.redis_cli(&["--cacert", &authority], &["PING"])), "PONG\n");
    let [certificate, key] = Certificates::new(encrypted.folder.path(), "others").issue("stranger");
    let files = ["--cacert", &authority, "--cert", &certificate, "--key", &key];
    assert!(!said(&encrypted.redis_cli(&files, &["PING"])).contains("PONG"));
    assert_eq!(encrypted.node.wire().call(&["CONFIG", "SET", "tls-auth-clients", "no"]).as_str(), Some("OK"));
    assert_eq!(said(&encrypted.redis_cli(&files, &["PING"])), "PONG\n");
}

#[test]
fn a_changed_certificate_is_used_without_a_restart() {
    let encrypted = Encrypted::start(&["--tls-auth-clients", "no"]);
    let (old, path) = (encrypted.certificates.authority(), encrypted.certificates.path("node.crt"));
    let pings = |authority: &str| said(&encrypted.redis_cli(&["--cacert", authority], &["PING"])) == "PONG\n";
    assert!(pings(&old));

    // The files hold another certificate, and CONFIG SET names them again.
    let mut wire = encrypted.node.wire();
    let renew = |others: &Certificates| {
        let [certificate, key] = others.issue("node");
        fs::copy(key, encrypted.certificates.path("node.key")).unwrap();
        fs::copy(certificate, &path).unwrap();
    };
    let second = Certificates::new(encrypted.folder.path(), "second");
    renew(&second);
    assert_eq!(wire.call(&["CONFIG", "SET", "tls-cert-file", &path]).as_str(), Some("OK"));
    assert!(pings(&second.authority()) && !pings(&old));

    // Nobody says anything: the node finds the new files by itself.
    let third = Certificates::new(encrypted.folder.path(), "third");
    renew(&third);
    wait::until("the new certificate is used", || pings(&third.authority()));

    // What cannot be used is refused, and changes nothing.
    fs::write(encrypted.certificates.path("broken.crt"), "no certificate").unwrap();
    for (file, why) in [("broken.crt", "it holds no certificate"), ("authority.crt", "does not belong to")] {
        let refused = wire.call(&["CONFIG", "SET", "tls-cert-file", &encrypted.certificates.path(file)]);
        assert!(refused.as_error().is_some_and(|error| error.to_string().contains(why)), "{refused}");
    }
    assert_eq!(wire.call(&["CONFIG", "GET", "tls-cert-file"]).elements().unwrap()[1].as_str(), Some(&*path));
    assert!(pings(&third.authority()));
}

#[test]
fn port_0_leaves_only_encrypted_connections() {
    let folder = TempFolder::new("tls-only");
    let certificates = Certificates::new(folder.path(), "ours");
    let [certificate, key] = certificates.issue("node");
    let (port, dir) = (ports::free_port().to_string(), folder.path().display().to_string());
    let options = ["--port", "0", "--tls-port", &port, "--tls-auth-clients", "no", "--dir", &dir];
    let files = ["--tls-cert-file", &certificate, "--tls-key-file", &key];
    let program = binary::ours(binary::NODE);
    let mut process = Process::spawn(&program, &[&options[..], &files].concat(), &folder.path().join("log"));
    let authority = certificates.authority();
    let cli = |command: &[&str]| {
        let mut cli = Command::new(binary::installed("redis-cli"));
        said(&cli.args(["--tls", "-p", &port, "--cacert", &authority]).args(command).output().unwrap())
    };
    process.wait_ready(|| cli(&["PING"]) == "PONG\n");
    assert!(cli(&["INFO", "server"]).contains(&format!("tcp_port:{port}")));
    assert_eq!(cli(&["CONFIG", "GET", "port"]), "port\n0\n");
}

impl Encrypted {
    /// Starts another node with certificates of the same authority. It has no port for TLS.
    fn start_other(&self, options: &[&str]) -> Node {
        let ([certificate, key], authority) =
            (self.certificates.issue("other"), self.certificates.authority());
        let files =
            ["--tls-cert-file", &certificate, "--tls-key-file", &key, "--tls-ca-cert-file", &authority];
        Node::start_in(Program::Ours, self.folder.path(), &[&files[..], options].concat())
    }
}

#[test]
fn tls_cluster_encrypts_migrate_on_a_node_without_a_cluster_too() {
    let encrypted = Encrypted::start(&[]);
    let source = encrypted.start_other(&["--tls-cluster", "yes"]);
    let mut wire = source.wire();
    assert!(wire.call(&["SET", "k", "v"]).is_ok());
    let migrated = wire.call(&["MIGRATE", "127.0.0.1", &encrypted.port, "k", "0", "5000"]);
    assert!(migrated.is_ok(), "{migrated}");
    assert_eq!(encrypted.node.wire().call(&["GET", "k"]).as_str(), Some("v"));
}

#[test]
fn a_replica_ends_its_plain_link_when_tls_replication_is_turned_on() {
    let encrypted = Encrypted::start(&["--appendonly", "yes"]);
    let port = encrypted.node.port().to_string();
    let replica = encrypted.start_other(&["--appendonly", "yes", "--replicaof", "127.0.0.1", &port]);
    let mut wire = replica.wire();
    let link = |is: &str| {
        let info = replica.wire().call(&["INFO", "replication"]);
        info.as_str().is_some_and(|info| info.contains(&format!("master_link_status:{is}")))
    };
    wait::until("the link stands", || link("up"));
    assert!(wire.call(&["CONFIG", "SET", "tls-replication", "yes"]).is_ok());
    wait::until("the plain link has ended", || link("down"));
    assert!(wire.call(&["REPLICAOF", "127.0.0.1", &encrypted.port]).is_ok());
    wait::until("the encrypted link stands", || link("up"));
}
