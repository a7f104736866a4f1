//! The parsed configuration: every value is typed and within range.

use std::io;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use rustidocs_runtime::client::config::ParseUrlError;
use rustidocs_runtime::client::{ClientConfig, Encryption};
use rustidocs_runtime::fs;
use rustidocs_runtime::time::Duration;

use super::invitation::Invitation;
use super::{AuthSettings, EndpointFlags, ServerFlags, StorageFlags};
use crate::runtime::bad_settings::SettingsError;
use crate::runtime::duration;
use crate::runtime::log::LogFormat;
use crate::store::history::expiry::Retention;
use crate::store::history::store::StoreAddress;

/// Service settings.
#[derive(Debug, Clone)]
pub struct ServerSettings {
    /// Listen address for HTTP and WebSocket. With port 0, the OS picks a port.
    pub listen: SocketAddr,
    /// The certificate for HTTPS; `None` for HTTP.
    pub tls: Option<CertificateFiles>,
    /// The data directory, if the service runs its own node.
    pub data: Option<PathBuf>,
    /// The directory for the search index. If `None`, the index is in memory.
    pub index: Option<PathBuf>,
    /// Multi-machine settings for the data directory.
    pub machine: MachineSettings,
    /// The object store for versions and the trash. If `None`, both features are disabled.
    pub objects: Option<StoreAddress>,
    /// Retention periods for versions and deleted documents, 1 day to 100 years.
    pub retention: Retention,
    /// Scheduled backups, if enabled.
    pub backups: Option<BackupSettings>,
    /// Cluster addresses and credentials. Empty if the service runs its own node.
    pub cluster: ClientConfig,
    /// Delay between a change and the next snapshot, from 10 ms to 1 h.
    pub save_every: Duration,
    /// How long a document stays open without clients or edits, 10 ms to 24 h.
    pub idle_after: Duration,
    /// Memory for documents in bytes, 16 MiB to 1 TiB.
    pub memory: usize,
    /// Log filter, in `tracing` syntax.
    pub log: String,
    /// The format of log lines.
    pub log_format: LogFormat,
    /// Token keys and allowed origins.
    pub auth: AuthSettings,
}

/// Settings for scheduled backups.
#[derive(Debug, Clone)]
pub struct BackupSettings {
    /// Where the archives are stored.
    pub destination: StoreAddress,
    /// Time from the start of one backup to the start of the next, 1 s to 31 days.
    pub every: Duration,
    /// Number of complete archives to keep. At least two, because some S3 servers acknowledge a write before
    /// it is on disk.
    pub keep: usize,
}

/// Flags that make a data directory part of a multi-machine cluster. They are persisted in the data
/// directory.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct MachineSettings {
    /// The name that other machines use to reach this machine.
    pub name: Option<String>,
    /// The cluster to join.
    pub invitation: Option<Invitation>,
}

/// PEM files for a certificate and its key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CertificateFiles {
    /// The certificate chain.
    pub certificate: PathBuf,
    /// The private key.
    pub key: PathBuf,
}

/// The object store's subdirectory in the data directory.
pub const OBJECTS_FOLDER: &str = "objects";

/// The search index's subdirectory in the data directory.
pub const INDEX_FOLDER: &str = "index";

/// The subdirectory of the data directory where a machine persists its flags.
pub const MACHINE_FOLDER: &str = "machine";

/// The cluster address used when neither `--data` nor `--cluster` is given. `cargo xtask run` starts a
/// cluster at this address.
const CLUSTER: &str = "redis://127.0.0.1:7000";

const SAVE_EVERY: (Duration, Duration) = (Duration::from_millis(10), Duration::from_secs(3_600));
const BACKUP_EVERY: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(31 * 86_400));
const IDLE_AFTER: (Duration, Duration) = (Duration::from_millis(10), Duration::from_secs(86_400));
/// The minimum rejects `6m`, which means minutes and not months.
const RETENTION: (Duration, Duration) = (Duration::from_secs(86_400), Duration::from_secs(36_525 * 86_400));

impl ServerSettings {
    /// Validates the command line values.
    ///
    /// # Errors
    ///
    /// Fails if a value is malformed or out of range, or two values conflict.
    pub fn new(flags: ServerFlags) -> Result<ServerSettings, SettingsError> {
        let (listen, tls) = flags.endpoint.parse()?;
        let cluster = flags.storage.client()?;
        let StorageFlags { data, objects, .. } = flags.storage;
        let data = data.map(PathBuf::from);
        // Omit the invitation from the error: it may contain a key.
        let bad = |why: &str| SettingsError { name: "--join", value: String::new(), why: why.to_owned() };
        let invitation = flags.join.map(|text| text.parse().map_err(bad)).transpose()?;
        let auth = AuthSettings::new(flags.auth, listen, data.as_deref())?;
        let every = parse_duration("--backup-every", &flags.backup_every, BACKUP_EVERY)?;
        let keep = flags.keep_backups.into();
        let history = match flags.keep_history.as_str() {
            "forever" => None,
            time => Some(parse_duration("--keep-history", time, RETENTION)?),
        };
        let trash = parse_duration("--keep-trash", &flags.keep_trash, RETENTION)?;
        Ok(ServerSettings {
            listen,
            tls,
            objects: objects.or_else(|| data.as_deref().map(object_store_for)),
            retention: Retention { history, trash },
            backups: flags.backups.map(|destination| BackupSettings { destination, every, keep }),
            index: flags.index.or_else(|| data.as_ref().map(|data| data.join(INDEX_FOLDER))),
            data,
            machine: MachineSettings { name: flags.machine, invitation },
            cluster,
            save_every: parse_duration("--save-every", &flags.save_every, SAVE_EVERY)?,
            idle_after: parse_duration("--idle-after", &flags.idle_after, IDLE_AFTER)?,
            memory: parse_memory(&flags.memory)?,
            log: flags.log,
            log_format: flags.log_format,
            auth,
        })
    }

    /// Records the object store in the data directory, so that later commands do not need `--objects`. The
    /// default store is not recorded, so that the directory can be moved.
    ///
    /// # Errors
    ///
    /// Fails if the store has changed and the file cannot be written.
    pub fn remember_store(&self) -> io::Result<()> {
        let Some((data, store)) = self.data.as_ref().zip(self.objects.as_ref()) else { return Ok(()) };
        if object_store_for(data).to_string() == store.to_string() {
            return Ok(());
        }
        let folder = data.join(MACHINE_FOLDER);
        fs::create_private_dir(&folder)?;
        replace_file(&folder.join(OBJECTS_FOLDER), &format!("{store}\n"))
    }
}

/// Returns the object store that a data directory was last used with.
pub fn object_store_for(data: &Path) -> StoreAddress {
    let shared = fs::read_to_string(data.join(MACHINE_FOLDER).join(OBJECTS_FOLDER)).ok();
    shared
        .and_then(|it| it.trim().parse().ok())
        .unwrap_or_else(|| StoreAddress::Folder(data.join(OBJECTS_FOLDER)))
}

/// Atomically and durably replaces a file in the data directory.
pub(crate) fn replace_file(path: &Path, text: &str) -> io::Result<()> {
    let new = path.with_added_extension("new");
    let _missing = fs::remove_file(&new);
    fs::create_private(&new, text.as_bytes())?;
    fs::rename(&new, path)?;
    fs::sync_dir(path.parent().unwrap_or(path))
}

impl EndpointFlags {
    /// Returns the address and the certificate.
    ///
    /// # Errors
    ///
    /// Fails if the address is malformed, or a certificate is given without a key or vice versa.
    pub fn parse(self) -> Result<(SocketAddr, Option<CertificateFiles>), SettingsError> {
        let bad = |name, value, why: &str| Err(SettingsError { name, value, why: why.to_owned() });
        let Ok(listen) = self.listen.parse() else {
            return bad("--listen", self.listen, "expected IP:PORT, such as 127.0.0.1:8080");
        };
        match (self.tls_cert, self.tls_key) {
            (None, None) => Ok((listen, None)),
            (Some(certificate), Some(key)) => {
                Ok((listen, Some(CertificateFiles { certificate: certificate.into(), key: key.into() })))
            }
            (Some(value), None) => bad("--tls-cert", value, "--tls-key is missing"),
            (None, Some(value)) => bad("--tls-key", value, "--tls-cert is missing"),
        }
    }
}

impl StorageFlags {
    /// Returns the cluster client configuration. With `--data`, it has no seeds.
    ///
    /// # Errors
    ///
    /// Fails if an address is malformed, or two addresses conflict.
    pub fn client(&self) -> Result<ClientConfig, SettingsError> {
        let is_default = self.data.is_none() && self.cluster.is_empty();
        let mut client = if is_default { cluster(&[CLUSTER.to_owned()])? } else { cluster(&self.cluster)? };
        client.username = self.username.clone().or(client.username);
        client.password = self.password.clone().or(client.password);
        Ok(client)
    }
}

/// Merges the URLs of a cluster's nodes into one configuration. The first username and password are used for
/// every node, so TLS must be enabled for either all connections or none. TLS files only need to appear in
/// one URL.
fn cluster(urls: &[String]) -> Result<ClientConfig, SettingsError> {
    let mut cluster: Option<ClientConfig> = None;
    for url in urls {
        // Omit the URL from the error: it may contain a password.
        let bad = |why: String| SettingsError { name: "--cluster", value: String::new(), why };
        let one: ClientConfig = url.parse().map_err(|error: ParseUrlError| bad(error.to_string()))?;
        match &mut cluster {
            None => cluster = Some(one),
            Some(cluster) => {
                cluster.seeds.extend(one.seeds);
                cluster.username = cluster.username.take().or(one.username);
                cluster.password = cluster.password.take().or(one.password);
                match (&mut cluster.encryption, one.encryption) {
                    (None, None) => {}
                    (Some(known), Some(other)) if *known == Encryption::default() => *known = other,
                    (Some(known), Some(other)) if *known == other || other == Encryption::default() => {}
                    (Some(_), Some(_)) => {
                        return Err(bad("all addresses must use the same TLS files".into()));
                    }
                    _ => return Err(bad("cannot mix redis:// and rediss:// addresses".into())),
                }
            }
        }
    }
    Ok(cluster.unwrap_or_else(|| ClientConfig::new(Vec::new())))
}

fn parse_memory(text: &str) -> Result<usize, SettingsError> {
    let (number, unit) = text.split_at(text.find(|c: char| !c.is_ascii_digit()).unwrap_or(text.len()));
    let unit: Option<usize> = match unit.to_ascii_uppercase().as_str() {
        "M" | "MB" | "MIB" => Some(1 << 20),
        "G" | "GB" | "GIB" => Some(1 << 30),
        _ => None,
    };
    let bytes = unit.and_then(|unit| unit.checked_mul(number.parse().ok()?));
    bytes.filter(|bytes| (16..=1 << 20).contains(&(bytes >> 20))).ok_or_else(|| SettingsError {
        name: "--memory",
        value: text.to_owned(),
        why: "expected a size between 16M and 1024G".into(),
    })
}

fn parse_duration(
    name: &'static str,
    text: &str,
    (least, most): (Duration, Duration),
) -> Result<Duration, SettingsError> {
    let bad = |why: &str| SettingsError { name, value: text.to_owned(), why: why.to_owned() };
    let time = duration::parse(text).ok_or_else(|| bad("expected a duration, such as 3s"))?;
    let bounds = || format!("must be between {} and {}", duration::format(least), duration::format(most));
    Some(time).filter(|time| (least..=most).contains(time)).ok_or_else(|| bad(&bounds()))
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    fn settings(line: &str) -> Result<ServerSettings, SettingsError> {
        ServerSettings::new(
            ServerFlags::try_parse_from(["server"].into_iter().chain(line.split_whitespace())).unwrap(),
        )
    }

    #[test]
    fn saves_every_three_seconds_by_default() {
        assert_eq!(settings("--cluster redis://db").unwrap().save_every, Duration::from_secs(3));
    }

    #[test]
    fn history_expires_only_if_a_retention_period_is_set() {
        let days = |count: u64| Duration::from_secs(count * 86_400);
        assert_eq!(settings("").unwrap().retention, Retention { history: None, trash: days(30) });
        assert_eq!(settings("").unwrap().retention, Retention::default());
        let retention = settings("--keep-history 90d --keep-trash 1w").unwrap().retention;
        assert_eq!(retention, Retention { history: Some(days(90)), trash: days(7) });
    }

    #[test]
    fn multiple_urls_are_treated_as_nodes_of_one_cluster() {
        let settings =
            settings("--cluster redis://ana:w%3Ard@10.0.0.1:7001 --cluster redis://db/ --save-every 250ms")
                .unwrap();
        let seeds: Vec<String> = settings.cluster.seeds.iter().map(ToString::to_string).collect();
        assert_eq!(seeds, ["10.0.0.1:7001", "db:6379"]);
        assert_eq!(settings.cluster.username.as_deref(), Some("ana"));
        assert_eq!(settings.cluster.password.as_deref(), Some("w:rd"));
        assert_eq!(settings.save_every, Duration::from_millis(250));
    }

    #[test]
    fn cluster_urls_with_conflicting_tls_settings_are_rejected() {
        let urls = ["redis://:secret@a:1", "rediss://b:2"];
        for [first, second] in [urls, [urls[1], urls[0]]] {
            let refused = settings(&format!("--cluster {first} --cluster {second}")).unwrap_err().to_string();
            assert!(refused.contains("cannot mix redis:// and rediss://"), "{refused}");
        }
        let (with_files, other) = ("rediss://a?ssl_ca_certs=/ca.pem", "rediss://c?ssl_ca_certs=/other.pem");
        for [first, second] in [[with_files, "rediss://b"], ["rediss://b", with_files]] {
            let settings = settings(&format!("--cluster {first} --cluster {second}")).unwrap();
            assert_eq!(settings.cluster.encryption.unwrap().authorities, Some("/ca.pem".into()));
        }
        assert!(settings(&format!("--cluster {with_files} --cluster {other}")).is_err());
    }

    #[test]
    fn password_flag_overrides_url_password() {
        let password = settings("--cluster redis://:url@a:1 --password -typed").unwrap().cluster.password;
        assert_eq!(password.as_deref(), Some("-typed"));
    }

    #[test]
    fn invalid_values_are_rejected_without_leaking_password() {
        for bad in [
            "--listen 8080",
            "--tls-cert a.crt",
            "--tls-key a.key",
            "--cluster rediss://a?ssl_ca=b",
            "--cluster http://a:1",
            "--cluster redis://",
            "--cluster redis://a:x",
            "--save-every 3",
            "--save-every s",
            "--save-every 0ms",
            "--save-every 99999999999999999h",
            "--idle-after 25h",
            "--keep-history 6m",
            "--keep-trash 0d",
            "--memory 2",
            "--memory 15M",
            "--memory 1.5G",
            "--memory 99999999999999G",
        ] {
            assert!(settings(bad).is_err(), "{bad}");
        }
        assert!(!settings("--cluster redis://ana:secret@a:x").unwrap_err().to_string().contains("secret"));
    }
}
