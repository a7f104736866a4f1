//! `doctor`: looks at a service and its surroundings, and says what to do about each fault.

use std::path::Path;

use hyper::{Request, StatusCode};
use rustidocs_document::cluster::Machine;
use rustidocs_runtime::client::{ClientConfig, Encryption};
use rustidocs_runtime::fs;
use rustidocs_runtime::time::now_ms;
use rustix::process::{Resource, getrlimit};
use shared::limits::MACHINES_FOR_FAILOVER;
use url::Url;
use yasna::{ASN1Result, BERReader};

use super::probe;
use crate::api::sockets::admission::{Budget, OPEN_FILES_NEEDED};
use crate::api::sockets::certificate::Certificate;
use crate::config::{CertificateFiles, EndpointFlags, StorageFlags};
use crate::local_node::LocalNode;
use crate::runtime::fetch::Failure;
use crate::runtime::metrics::disk_bytes;
use crate::runtime::survey::{self, Node};

const DAY_MS: u64 = 24 * 60 * 60 * 1_000;

/// Least free room on the disk, bytes. A log is written anew beside the old one.
const DISK_FREE_MIN: u64 = 1 << 30;

/// Largest difference between two clocks, milliseconds. Keys expire, and versions are ordered, by them.
const CLOCK_SKEW_MS_MAX: u64 = 2_000;

/// Least time until a certificate ends, days. Let's Encrypt has renewed it long before.
const CERTIFICATE_DAYS_MIN: u64 = 10;

/// Age from which a backup is called old, days.
const BACKUP_DAYS_MAX: u64 = 7;

/// The result of one check.
enum Finding {
    Good(String),
    /// Something to know, and what to do about it. The service works.
    Advice(String, &'static str),
    /// Something wrong, and what to do about it.
    Fault(String, &'static str),
}

use Finding::{Advice, Fault, Good};

/// Prints all findings. Fails if there is a fault among them.
pub(super) async fn run(
    url: Option<Url>,
    endpoint: EndpointFlags,
    storage: &StorageFlags,
) -> Result<(), Failure> {
    let (listen, tls) = endpoint.parse()?;
    let data = storage.data.as_deref().map(Path::new);
    let client = match data {
        Some(data) => LocalNode::running(data).await?,
        None => Some(storage.client()?),
    };
    let mut findings = vec![("limits", limits())];
    findings.extend(data.map(|data| ("disk", disk(data))));
    findings.extend(tls.as_ref().map(|files| ("certificate", certificate(files, now_ms()))));
    let service = probe::own_health(listen, tls.as_ref()).await.map(|()| format!("{listen} saves edits"));
    let to_do = "Read its log. If it runs and is not found, give `doctor` the same --listen and --tls-cert.";
    findings.push(("service", service.map_or_else(|why| Fault(why.to_string(), to_do), Good)));
    match client {
        Some(client) => findings.extend(cluster(&client).await),
        None => findings.push(("cluster", Fault("no node runs on this folder".into(), "Start the service."))),
    }
    let unknown = || Advice("not checked".into(), "Add --url with the address that people open.");
    findings.push(("proxy", if let Some(url) = url { proxy(&url).await } else { unknown() }));
    for (name, finding) in &findings {
        match finding {
            Good(fact) => println!("ok     {name:<12} {fact}"),
            Advice(fact, to_do) => println!("note   {name:<12} {fact}\n{:20}{to_do}", ""),
            Fault(fact, to_do) => println!("FAULT  {name:<12} {fact}\n{:20}{to_do}", ""),
        }
    }
    match findings.iter().filter(|(_, finding)| matches!(finding, Fault(..))).count() {
        0 => Ok(()),
        1 => Err("there is 1 fault".into()),
        faults => Err(format!("there are {faults} faults").into()),
    }
}

fn limits() -> Finding {
    let files = getrlimit(Resource::Nofile).maximum.and_then(|files| usize::try_from(files).ok());
    match files.filter(|files| *files < OPEN_FILES_NEEDED) {
        None => Good("enough open files are allowed".into()),
        Some(files) => Advice(
            format!("{files} open files allow only {} connections", Budget::of(files).admitted),
            "If the service starts from here, raise `ulimit -Hn`. Under systemd, set LimitNOFILE=65536.",
        ),
    }
}

fn disk(data: &Path) -> Finding {
    let (free, all) = match disk_bytes(data) {
        Ok(bytes) => bytes,
        Err(why) => return Fault(format!("{}: {why}", data.display()), "Name the folder of the service."),
    };
    let fact = format!("{:.1} of {:.1} GB are free", free as f64 / 1e9, all as f64 / 1e9);
    if free < DISK_FREE_MIN {
        Fault(fact, "Make room: on a full disk, nothing is saved.")
    } else {
        Good(fact)
    }
}

fn certificate(files: &CertificateFiles, now_ms: u64) -> Finding {
    if let Err(why) = Certificate::read(files.clone()) {
        return Fault(why.to_string(), "Name a certificate and its key in PEM, which this user may read.");
    }
    let first = fs::read(&files.certificate)
        .ok()
        .and_then(|text| pem::parse_many(text).ok()?.into_iter().find(|block| block.tag() == "CERTIFICATE"));
    let end_s = first.and_then(|first| yasna::parse_der(first.contents(), end_of_validity).ok());
    let renew = "Renew it. The service reads the new files without a restart.";
    match end_s.map(|end_s| u64::try_from(end_s).ok()?.saturating_mul(1_000).checked_sub(now_ms)) {
        None => Advice("its end cannot be read".into(), "Look with `openssl x509 -enddate`."),
        Some(None) => Fault("it has expired".into(), renew),
        Some(Some(left_ms)) => {
            let fact = format!("it is valid for {} more days", left_ms / DAY_MS);
            if left_ms / DAY_MS < CERTIFICATE_DAYS_MIN { Advice(fact, renew) } else { Good(fact) }
        }
    }
}

/// Reads `notAfter` of a certificate (RFC 5280, section 4.1), Unix seconds.
fn end_of_validity(certificate: BERReader<'_, '_>) -> ASN1Result<i64> {
    let parts = |der: &[u8]| yasna::parse_der(der, |it| it.collect_sequence_of(|part| part.read_der()));
    let part = |parts: &[Vec<u8>], index: usize| parts.get(index).cloned().unwrap_or_default();
    let signed = parts(&part(&parts(&certificate.read_der()?)?, 0))?;
    // Version, serial number, algorithm and issuer come first. rustls has refused a missing version.
    let end = part(&parts(&part(&signed, 4))?, 1);
    let short = yasna::parse_der(&end, |time| Ok(time.read_utctime()?.datetime().unix_timestamp()));
    short
        .or_else(|_| yasna::parse_der(&end, |it| Ok(it.read_generalized_time()?.datetime().unix_timestamp())))
}

async fn cluster(client: &ClientConfig) -> Vec<(&'static str, Finding)> {
    let (nodes, report) = match tokio::try_join!(biased; survey::nodes(client), survey::report(client)) {
        Ok(both) => both,
        Err(why) => return vec![("cluster", Fault(why, "Check the address, the password and the log."))],
    };
    let machines = &report.machines;
    let describe = |it: &Machine| format!("{} has {} slots", it.name, it.slots);
    let places = machines.iter().map(describe).collect::<Vec<_>>().join(", ");
    let idle = machines.iter().find(|it| it.slots == 0 && machines.len() >= MACHINES_FOR_FAILOVER);
    let state = match report.risk {
        None if let Some(idle) = idle.filter(|it| it.replicas.is_empty()) => Advice(
            format!("{} holds nothing", idle.name),
            "A new machine gets its share by itself. If this lasts, its log says what it waits for.",
        ),
        None => Good(format!("any one machine may die: {places}")),
        Some(risk) if machines.iter().any(|machine| !machine.is_up) => Fault(
            risk,
            "Start that machine, and let it reach the others. If it is gone for good: `leave --dead NAME`.",
        ),
        Some(risk) if machines.len() < MACHINES_FOR_FAILOVER => {
            Advice(risk, "docs/HOSTING.md, Grow, adds more.")
        }
        Some(risk) => Fault(
            risk,
            "Machines arrange this by themselves if all reach each other. If it lasts, read their logs.",
        ),
    };
    let to_do = "Run `rustidocs-server backup` every day.";
    let backup = match report.last_backup.map(|at| now_ms().saturating_sub(at) / DAY_MS) {
        None => Advice("none is known".into(), to_do),
        Some(0) => Good("the last one is less than a day old".into()),
        Some(days) if days < BACKUP_DAYS_MAX => {
            Good(format!("the last one is less than {} days old", days + 1))
        }
        Some(days) => Advice(format!("the last one is {days} days old"), to_do),
    };
    vec![("cluster", state), ("clock", clock(client, &nodes).await), ("backup", backup)]
}

async fn clock(client: &ClientConfig, nodes: &[Node]) -> Finding {
    for node in nodes.iter().filter(|node| node.info.is_some()) {
        let before = now_ms();
        let Ok(time) = client.ask(&node.address, &["TIME"]).await else { continue };
        let part = |index: usize| time.elements()?.get(index)?.as_str()?.parse::<u64>().ok();
        let Some(there) = part(0).zip(part(1)).map(|(s, us)| s * 1_000 + us / 1_000) else { continue };
        let skew_ms = before.saturating_sub(there).max(there.saturating_sub(now_ms()));
        if skew_ms > CLOCK_SKEW_MS_MAX {
            let fact = format!("the clock of {} differs by {} s", node.machine, skew_ms / 1_000);
            return Fault(fact, "Let NTP set all clocks: `timedatectl set-ntp true`.");
        }
    }
    Good("the nodes have the time of this machine".into())
}

/// Does what the page does: a request and a WebSocket, both from the origin of the address.
async fn proxy(url: &Url) -> Finding {
    let ask = async |path: &str, headers: &[(&str, &str)]| {
        let head = Request::builder().header("origin", url.origin().ascii_serialization());
        let head = headers.iter().fold(head, |head, (name, value)| head.header(*name, *value));
        let url = Url::parse(&format!("{}/{path}", url.as_str().trim_end_matches('/')))?;
        probe::status(&url, head, &Encryption::default()).await
    };
    match ask("healthz", &[]).await {
        Ok(StatusCode::OK) => {}
        Ok(StatusCode::FORBIDDEN) => {
            let to_do =
                "Start the service with --allow-host NAME, and let the proxy pass the header Host on.";
            return Fault(format!("{url} is refused"), to_do);
        }
        Ok(status) => return Fault(format!("{url} answers {status}"), "Point the proxy at --listen."),
        Err(why) => {
            return Fault(format!("{url}: {why}"), "Check the name, the firewall and the certificate.");
        }
    }
    let upgrade = [
        ("connection", "upgrade"),
        ("upgrade", "websocket"),
        ("sec-websocket-version", "13"),
        ("sec-websocket-key", "AAAAAAAAAAAAAAAAAAAAAA=="),
    ];
    if !matches!(ask("hocuspocus", &upgrade).await, Ok(StatusCode::SWITCHING_PROTOCOLS)) {
        let to_do = "Let the proxy speak HTTP/1.1, and pass the headers Upgrade and Connection on.";
        return Fault("WebSockets do not get through".into(), to_do);
    }
    let fact = format!("requests and WebSockets reach {url}");
    if url.scheme() == "https" { Good(fact) } else { Advice(fact, "Use HTTPS outside your own network.") }
}

#[cfg(test)]
mod tests {
    use rcgen::{CertificateParams, KeyPair, date_time_ymd};
    use rustidocs_runtime::testing::TempFolder;

    use super::*;

    #[test]
    fn a_certificate_is_good_until_shortly_before_its_end_in_both_forms_of_a_time() {
        for year in [2040, 2060] {
            let (folder, key) = (TempFolder::new("doctor"), KeyPair::generate().unwrap());
            let mut params = CertificateParams::new(["docs.example".to_owned()]).unwrap();
            params.not_after = date_time_ymd(year, 1, 1);
            let files =
                CertificateFiles { certificate: folder.path().join("c"), key: folder.path().join("k") };
            fs::write(&files.certificate, params.self_signed(&key).unwrap().pem()).unwrap();
            fs::write(&files.key, key.serialize_pem()).unwrap();
            let end_ms = params.not_after.unix_timestamp().unsigned_abs() * 1_000;
            assert!(matches!(certificate(&files, end_ms - 30 * DAY_MS), Good(it) if it.contains("30 more")));
            assert!(matches!(certificate(&files, end_ms - 9 * DAY_MS), Advice(..)));
            assert!(matches!(certificate(&files, end_ms + 1), Fault(..)));
        }
    }
}
