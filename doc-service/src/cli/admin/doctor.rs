//! `doctor`: checks a service and its environment, and suggests a fix for each problem.

use std::path::Path;

use hyper::{Request, StatusCode};
use rustidocs_document::cluster::{MachineReport, Problem, ProblemKind};
use rustidocs_runtime::client::{Client, ClientConfig, Encryption};
use rustidocs_runtime::time::now_ms;
use rustidocs_runtime::{clock, fs};
use rustix::process::{Resource, getrlimit};
use shared::limits::{CLOCK_SKEW_MS_MAX, MACHINES_FOR_FAILOVER};
use url::Url;
use yasna::{ASN1Result, BERReader};

use super::probe;
use crate::api::sockets::admission::{ConnectionLimits, OPEN_FILES_NEEDED};
use crate::api::sockets::certificate::Certificate;
use crate::config::{CertificateFiles, EndpointFlags, StorageFlags, object_store_for};
use crate::local_node::LocalNode;
use crate::runtime::cluster_status::{self, NodeStatus};
use crate::runtime::fetch::{Failure, Route};
use crate::runtime::health::Health;
use crate::runtime::metrics::disk_bytes;
use crate::store::history;

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// Minimum free disk space, in bytes. A log rewrite needs space for both the old and the new file.
const DISK_FREE_MIN: u64 = 1 << 30;

/// Minimum remaining validity of a certificate, in days. Let's Encrypt certificates are renewed well before
/// they reach this threshold.
const CERTIFICATE_DAYS_MIN: u64 = 10;

/// Age at which a backup counts as stale, in days.
const BACKUP_DAYS_MAX: u64 = 7;

/// The result of one check.
enum Finding {
    Good(String),
    /// A warning and a suggested fix. The service still works.
    Advice(String, &'static str),
    /// An error and a suggested fix.
    Fault(String, &'static str),
    /// An error that the health model found.
    Unhealthy(Problem),
}

use Finding::{Advice, Fault, Good, Unhealthy};

/// Prints all findings. Fails if any is an error.
pub(super) async fn run(
    url: Option<Url>,
    endpoint: EndpointFlags,
    storage: &StorageFlags,
) -> Result<(), Failure> {
    let (listen, tls) = endpoint.parse()?;
    let data = storage.data.as_deref().map(Path::new);
    let client = match data {
        Some(data) => LocalNode::find_running(data).await?,
        None => Some(storage.client()?),
    };
    let mut findings = vec![("limits", check_limits())];
    findings.extend(data.map(|data| ("disk", check_disk(data))));
    findings.extend(tls.as_ref().map(|files| ("certificate", check_certificate(files, now_ms()))));
    let service =
        probe::check_local_health(listen, tls.as_ref()).await.map(|()| format!("{listen} is saving edits"));
    let to_do = "Check the service log. If the service is running, pass the same --listen and --tls-cert to \
         `doctor`.";
    findings.push(("service", service.map_or_else(|why| Fault(why.to_string(), to_do), Good)));
    if let Some(address) = storage.objects.clone().or_else(|| data.map(object_store_for)) {
        let to_do = "Check --objects, the mount and the AWS_… variables, which `doctor` needs too.";
        let probed = history::probe::probe(&address, client.as_ref()).await;
        findings.push(("objects", probed.map_or_else(|why| Fault(why.to_string(), to_do), Good)));
    }
    match client {
        Some(client) => findings.extend(check_cluster(&client).await),
        None => findings
            .push(("cluster", Fault("no node is running in this directory".into(), "Start the service."))),
    }
    let unknown = || Advice("not checked".into(), "Pass --url with the public URL of the service.");
    findings.push(("proxy", if let Some(url) = url { check_proxy(&url).await } else { unknown() }));
    for (name, finding) in &findings {
        match finding {
            Good(fact) => println!("ok     {name:<12} {fact}"),
            Advice(fact, to_do) => println!("note   {name:<12} {fact}\n{:20}{to_do}", ""),
            Fault(fact, to_do) => println!("ERROR  {name:<12} {fact}\n{:20}{to_do}", ""),
            Unhealthy(it) => println!("ERROR  {name:<12} {}\n{:20}{}", it.message, "", it.advice),
        }
    }
    match findings.iter().filter(|(_, finding)| matches!(finding, Fault(..) | Unhealthy(_))).count() {
        0 => Ok(()),
        1 => Err("found 1 problem".into()),
        faults => Err(format!("found {faults} problems").into()),
    }
}

fn check_limits() -> Finding {
    let files = getrlimit(Resource::Nofile).maximum.and_then(|files| usize::try_from(files).ok());
    match files.filter(|files| *files < OPEN_FILES_NEEDED) {
        None => Good("the open file limit is high enough".into()),
        Some(files) => Advice(
            format!(
                "the limit of {files} open files allows only {} connections",
                ConnectionLimits::from_file_limit(files).admitted
            ),
            "Raise `ulimit -Hn` if you start the service from this shell. Under systemd, set \
             LimitNOFILE=65536.",
        ),
    }
}

fn check_disk(data: &Path) -> Finding {
    let advice = "Point --data at the service's data directory.";
    let (free, all) = match disk_bytes(data) {
        Ok(bytes) => bytes,
        Err(why) => return Fault(format!("{}: {why}", data.display()), advice),
    };
    let fact = format!("{:.1} of {:.1} GB free", free as f64 / 1e9, all as f64 / 1e9);
    if free < DISK_FREE_MIN {
        Fault(fact, "Keep at least 1.1 GB free. Edits cannot be saved when the disk is full.")
    } else {
        Good(fact)
    }
}

fn check_certificate(files: &CertificateFiles, now_ms: u64) -> Finding {
    if let Err(why) = Certificate::read(files.clone()) {
        return Fault(why.to_string(), "Provide a PEM certificate and key that this user can read.");
    }
    let first = fs::read(&files.certificate)
        .ok()
        .and_then(|text| pem::parse_many(text).ok()?.into_iter().find(|block| block.tag() == "CERTIFICATE"));
    let end_s = first.and_then(|first| yasna::parse_der(first.contents(), parse_not_after).ok());
    let renew = "Renew the certificate. The service reloads it without a restart.";
    match end_s.map(|end_s| u64::try_from(end_s).ok()?.saturating_mul(1_000).checked_sub(now_ms)) {
        None => Advice("cannot read the expiration date".into(), "Check it with `openssl x509 -enddate`."),
        Some(None) => Fault("the certificate has expired".into(), renew),
        Some(Some(left_ms)) => {
            let fact = format!("valid for {} more days", left_ms / DAY_MS);
            if left_ms / DAY_MS < CERTIFICATE_DAYS_MIN { Advice(fact, renew) } else { Good(fact) }
        }
    }
}

/// Reads a certificate's `notAfter` (RFC 5280, section 4.1), in Unix seconds.
fn parse_not_after(certificate: BERReader<'_, '_>) -> ASN1Result<i64> {
    let parts = |der: &[u8]| yasna::parse_der(der, |it| it.collect_sequence_of(|part| part.read_der()));
    let part = |parts: &[Vec<u8>], index: usize| parts.get(index).cloned().unwrap_or_default();
    let signed = parts(&part(&parts(&certificate.read_der()?)?, 0))?;
    // Version, serial number, algorithm and issuer come first. rustls already rejects a missing version.
    let end = part(&parts(&part(&signed, 4))?, 1);
    let short = yasna::parse_der(&end, |time| Ok(time.read_utctime()?.datetime().unix_timestamp()));
    short
        .or_else(|_| yasna::parse_der(&end, |it| Ok(it.read_generalized_time()?.datetime().unix_timestamp())))
}

async fn check_cluster(client: &ClientConfig) -> Vec<(&'static str, Finding)> {
    let check = async {
        // Unlike `Client::connect`, this does not retry if no node responds.
        let nodes = cluster_status::nodes(client).await?;
        let addresses: Vec<_> = nodes.iter().map(|node| node.address.clone()).collect();
        clock::compare_with(client, &addresses).await;
        let health = Health::new(Client::connect(client.clone()).await.map_err(|why| why.to_string())?);
        Ok::<_, String>((nodes, health.check().await.cluster))
    };
    let (nodes, report) = match check.await {
        Ok(both) => both,
        Err(why) => return vec![("cluster", Fault(why, "Check the address, the password and the log."))],
    };
    let machines = &report.machines;
    let describe = |it: &MachineReport| format!("{} has {} slots", it.name, it.slots);
    let places = machines.iter().map(describe).collect::<Vec<_>>().join(", ");
    let idle = machines.iter().find(|it| it.slots == 0 && machines.len() >= MACHINES_FOR_FAILOVER);
    let state = match report.risk {
        None if let Some(idle) = idle.filter(|it| it.replicas.is_empty()) => Advice(
            format!("{} has no slots or replicas", idle.name),
            "New machines are assigned slots automatically. If this persists, check the machine's log.",
        ),
        None => Good(format!("can survive the loss of any one machine: {places}")),
        Some(risk) if machines.len() < MACHINES_FOR_FAILOVER => {
            Advice(risk, "To add machines, see docs/hosting/cluster.md.")
        }
        Some(risk) => Fault(
            risk,
            "This resolves itself once all machines can reach each other. If it persists, check their logs.",
        ),
    };
    let to_do = "Start the service with --backups, or run `rustidocs-server backup` every day.";
    let backup = match report.last_backup.map(|at| now_ms().saturating_sub(at.as_millis()) / DAY_MS) {
        None if !report.problems.is_empty() => Advice(
            "no backup recorded, or the record is unavailable".into(),
            "Check again once the cluster's problems are fixed.",
        ),
        None => Advice("no backup recorded".into(), to_do),
        Some(0) => Good("the last backup is less than a day old".into()),
        Some(days) if days < BACKUP_DAYS_MAX => {
            Good(format!("the last backup is less than {} days old", days + 1))
        }
        Some(days) => Advice(format!("the last backup is {days} days old"), to_do),
    };
    let (mut clocks, problems): (Vec<_>, Vec<_>) =
        report.problems.into_iter().partition(|it| it.kind == ProblemKind::WrongClock);
    // With fewer than three machines, no majority can overrule a clock.
    let clock = match clocks.pop() {
        Some(problem) => Unhealthy(problem),
        None => check_clock(client, &nodes).await,
    };
    let state = problems.is_empty().then_some(state);
    let cluster =
        problems.into_iter().chain(clocks).map(Unhealthy).chain(state).map(|finding| ("cluster", finding));
    cluster.chain([("clock", clock), ("backup", backup)]).collect()
}

async fn check_clock(client: &ClientConfig, nodes: &[NodeStatus]) -> Finding {
    for node in nodes.iter().filter(|node| node.info.is_some()) {
        let before = now_ms();
        let Some(there) = clock::read_system_us(client, &node.address).await.map(|us| us / 1_000) else {
            continue;
        };
        let skew_ms = before.saturating_sub(there).max(there.saturating_sub(now_ms()));
        if skew_ms > CLOCK_SKEW_MS_MAX {
            let fact = format!("the clock on {} is off by {} s", node.machine, skew_ms / 1_000);
            return Fault(fact, "Enable NTP on every machine: `timedatectl set-ntp true`.");
        }
    }
    Good("all node clocks are in sync with this machine's clock".into())
}

/// Checks the proxy by sending an HTTP request and opening a WebSocket from the URL's origin, as the web app
/// would.
async fn check_proxy(url: &Url) -> Finding {
    let ask = async |path: &str, headers: &[(&str, &str)]| {
        let head = Request::builder().header("origin", url.origin().ascii_serialization());
        let head = headers.iter().fold(head, |head, (name, value)| head.header(*name, *value));
        let url = Url::parse(&format!("{}/{path}", url.as_str().trim_end_matches('/')))?;
        probe::status(Route::to(&url), &url, head, &Encryption::default()).await
    };
    match ask("healthz", &[]).await {
        Ok(StatusCode::OK) => {}
        Ok(StatusCode::FORBIDDEN) => {
            let to_do =
                "Start the service with --allow-host NAME, and have the proxy forward the Host header.";
            return Fault(format!("{url} rejected the request"), to_do);
        }
        Ok(status) => {
            return Fault(format!("{url} returned {status}"), "Point the proxy at the --listen address.");
        }
        Err(why) => {
            return Fault(format!("{url}: {why}"), "Check the host name, the firewall and the certificate.");
        }
    }
    let upgrade = [
        ("connection", "upgrade"),
        ("upgrade", "websocket"),
        ("sec-websocket-version", "13"),
        ("sec-websocket-key", "AAAAAAAAAAAAAAAAAAAAAA=="),
    ];
    if !matches!(ask("hocuspocus", &upgrade).await, Ok(StatusCode::SWITCHING_PROTOCOLS)) {
        let to_do = "Configure the proxy to use HTTP/1.1 and forward the Upgrade and Connection headers.";
        return Fault("WebSocket connections are not getting through".into(), to_do);
    }
    let fact = format!("{url} is reachable over HTTP and WebSocket");
    if url.scheme() == "https" { Good(fact) } else { Advice(fact, "Use HTTPS outside your own network.") }
}

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, KeyPair, date_time_ymd};
    use rustidocs_runtime::testing::TestDir;

    use super::*;

    #[test]
    fn warns_when_certificate_is_about_to_expire() {
        for year in [2040, 2060] {
            let (folder, key) = (TestDir::new("doctor"), KeyPair::generate().unwrap());
            let mut params = CertificateParams::new(["docs.example".to_owned()]).unwrap();
            params.not_after = date_time_ymd(year, 1, 1);
            let files =
                CertificateFiles { certificate: folder.path().join("c"), key: folder.path().join("k") };
            fs::write(&files.certificate, params.self_signed(&key).unwrap().pem()).unwrap();
            fs::write(&files.key, key.serialize_pem()).unwrap();
            let end_ms = params.not_after.unix_timestamp().unsigned_abs() * 1_000;
            assert!(
                matches!(check_certificate(&files, end_ms - 30 * DAY_MS), Good(it) if it.contains("30 more"))
            );
            assert!(matches!(check_certificate(&files, end_ms - 9 * DAY_MS), Advice(..)));
            assert!(matches!(check_certificate(&files, end_ms + 1), Fault(..)));
        }
    }
}
