//! The releases that run in a cluster, and the format level that they have in common
//! (`docs/decisions/upgrades.md`).

use std::io::ErrorKind;
use std::path::Path;

use rustidocs_runtime::client::{Client, ClientConfig, ClientError, Command};
use rustidocs_runtime::fs;
use rustidocs_runtime::time::now_ms;
use serde::{Deserialize, Serialize};
use shared::format::{self, FORMAT_FILE, FORMAT_MAX, FORMAT_MIN, TooNew, VERSION};
use shared::resp::Value;

use super::cluster_status::{self, NodeStatus};

/// Key of the format level that the services use.
const FORMAT_KEY: &str = "docs:{releases}:format";

/// Key of the hash that has a [`Registration`] for each service.
const SERVICES_KEY: &str = "docs:{releases}:services";

/// Maximum age of a running service's registration, in milliseconds.
const RUNNING_MS: u64 = 90_000;

/// Lifetime of a registration, in milliseconds. Until it expires, a stopped service holds back new formats.
const REGISTERED_MS: u64 = 3_600_000;

/// A program that runs on a machine.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Release {
    /// The machine's name.
    pub machine: String,
    /// `node` or `service`.
    pub program: String,
    /// The program's version.
    pub version: String,
    /// The highest format level that the program supports.
    pub format_max: u32,
}

/// The state of an upgrade.
#[derive(Debug, Clone, Default)]
pub struct ReleaseReport {
    /// The format level in use, or `None` if it could not be read.
    pub format: Option<u32>,
    /// The programs that are running, sorted by machine.
    pub releases: Vec<Release>,
}

/// A service's entry in [`SERVICES_KEY`].
#[derive(Debug, Serialize, Deserialize)]
struct Registration {
    /// The entry's field, which tells apart several services on one machine.
    id: String,
    release: Release,
    /// Time of the last write, in Unix milliseconds.
    time_ms: u64,
}

/// Reasons why this build cannot use the stored data.
#[derive(Debug, thiserror::Error)]
pub enum FormatError {
    /// A later release has written the data.
    #[error(transparent)]
    TooNew(#[from] TooNew),
    /// The level is not a number.
    #[error("{0} does not contain a format level")]
    Invalid(String),
    /// The data directory's level cannot be read.
    #[error("cannot read the data directory's format level: {0}")]
    File(#[from] std::io::Error),
    /// A cluster request failed.
    #[error(transparent)]
    Cluster(#[from] ClientError),
}

/// Returns the format level of a data directory, without changing anything.
///
/// # Errors
///
/// Fails if the level is unreadable, or too new for this build.
pub fn check_data_dir(data: &Path) -> Result<u32, FormatError> {
    let path = data.join(FORMAT_FILE);
    match fs::read_to_string(&path) {
        Ok(text) => check_level(&text, &path.display().to_string()),
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            Ok(FORMAT_MIN)
        }
        Err(error) => Err(error.into()),
    }
}

/// Returns the format level of the data in the cluster, without changing anything.
///
/// # Errors
///
/// Fails if the level is unreadable, or too new for this build.
pub async fn check_cluster(client: &Client) -> Result<u32, FormatError> {
    let level = client.call(Command::new("GET").key(FORMAT_KEY).idempotent()).await?;
    level.as_str().map_or(Ok(FORMAT_MIN), |text| check_level(text, FORMAT_KEY))
}

fn check_level(text: &str, source: &str) -> Result<u32, FormatError> {
    let level = text.trim().parse().map_err(|_| FormatError::Invalid(source.to_owned()))?;
    format::check(level)?;
    Ok(level)
}

/// Records that this service is running, and raises the format level if every service and node supports a
/// higher one. Returns the level in use.
///
/// # Errors
///
/// Returns the same errors as [`check_cluster`].
pub async fn register(client: &Client, machine: &str, port: u16) -> Result<u32, FormatError> {
    let level = check_cluster(client).await?;
    let release = Release {
        machine: machine.to_owned(),
        program: "service".to_owned(),
        version: VERSION.to_owned(),
        format_max: FORMAT_MAX,
    };
    let own = Registration { id: format!("{machine}:{port}"), release, time_ms: now_ms() };
    let services = |command| Command::new(command).key(SERVICES_KEY);
    client.call(services("HSET").arg(&own.id).arg(serde_json::json!(own).to_string()).idempotent()).await?;

    let mut supported = FORMAT_MAX;
    for service in parse_registrations(client.call(services("HVALS").idempotent()).await?) {
        if now_ms().saturating_sub(service.time_ms) > REGISTERED_MS {
            client.call(services("HDEL").arg(&service.id).idempotent()).await?;
        } else {
            supported = supported.min(service.release.format_max);
        }
    }
    if supported > level {
        let nodes = cluster_status::nodes(&client.config()).await;
        supported = supported.min(nodes.map_or(FORMAT_MIN, |nodes| supported_by_nodes(&nodes)));
    }
    if supported <= level {
        return Ok(level);
    }
    client.call(Command::new("SET").key(FORMAT_KEY).arg(supported.to_string()).idempotent()).await?;
    tracing::info!(
        format = supported,
        "all servers support a new format; earlier releases can no longer be used"
    );
    Ok(supported)
}

/// Returns the highest level that all nodes are known to support. Redis and Valkey set no limit.
fn supported_by_nodes(nodes: &[NodeStatus]) -> u32 {
    let supported = |node: &NodeStatus| match node.info {
        Some(_) => node_release(node).map_or(FORMAT_MAX, |release| release.format_max),
        None => FORMAT_MIN,
    };
    nodes.iter().map(supported).fold(FORMAT_MAX, u32::min)
}

/// Reports the releases of the responding nodes and the running services.
pub(super) async fn report(config: &ClientConfig, nodes: &[NodeStatus]) -> ReleaseReport {
    let read = |command, key| cluster_status::read_key(config, nodes, command, key);
    let (level, services) = tokio::join!(biased; read("GET", FORMAT_KEY), read("HVALS", SERVICES_KEY));
    let format = level.and_then(|level| level.as_str().map_or(Some(FORMAT_MIN), |text| text.parse().ok()));

    let services = services.into_iter().flat_map(parse_registrations);
    let running = services.filter(|service| now_ms().saturating_sub(service.time_ms) <= RUNNING_MS);
    let mut releases: Vec<Release> = nodes.iter().filter_map(node_release).collect();
    releases.extend(running.map(|service| service.release));
    releases.sort();
    releases.dedup();
    ReleaseReport { format, releases }
}

fn node_release(node: &NodeStatus) -> Option<Release> {
    Some(Release {
        machine: node.machine.clone(),
        program: "node".to_owned(),
        version: node.field("rustidocs_version")?.to_owned(),
        format_max: node.field("format_max").and_then(|level| level.parse().ok()).unwrap_or(FORMAT_MIN),
    })
}

fn parse_registrations(reply: Value) -> Vec<Registration> {
    let entries = reply.into_elements().unwrap_or_default();
    entries.iter().filter_map(|entry| serde_json::from_str(entry.as_str()?).ok()).collect()
}

#[cfg(test)]
mod tests {
    use rustidocs_runtime::client::Address;

    use super::*;

    #[test]
    fn older_or_silent_node_holds_back_a_new_format() {
        let node = |info: Option<&str>| {
            let line = "a a:7000@17000,a master - 0 0 1 connected 0-9";
            let node = NodeStatus::parse_line(line, &Address::new("seed", 1)).unwrap();
            NodeStatus { info: info.map(str::to_owned), ..node }
        };
        let current = format!("rustidocs_version:{VERSION}\nformat_max:{FORMAT_MAX}");
        for (other, expected) in [
            (Some(&*current), FORMAT_MAX),
            (Some("rustidocs_version:9.0.0\nformat_max:99"), FORMAT_MAX),
            (Some("redis_version:7.0.15"), FORMAT_MAX),
            (Some("rustidocs_version:0.1.0"), FORMAT_MIN),
            (None, FORMAT_MIN),
        ] {
            assert_eq!(supported_by_nodes(&[node(Some(&current)), node(other)]), expected, "{other:?}");
        }
    }
}
