//! The raw command line: names are checked, but values are not parsed yet. Doc comments are the help text.

use std::path::PathBuf;

use clap::{Parser, Subcommand};
use shared::names::DocumentId;
use url::Url;

use super::AuthFlags;
use super::invitation::machine_name;
use crate::auth::command::TokenFlags;
use crate::runtime::log::LogFormat;
use crate::store::history::store::StoreAddress;

/// The RustiDocs document service.
#[derive(Debug, Clone, Parser)]
#[command(
    name = "rustidocs-server",
    version,
    args_override_self = true,
    args_conflicts_with_subcommands = true
)]
pub struct ServerFlags {
    /// A subcommand to run instead of serving.
    #[command(subcommand)]
    pub task: Option<CliTask>,
    /// Listener flags.
    #[command(flatten)]
    pub endpoint: EndpointFlags,
    /// Storage flags.
    #[command(flatten)]
    pub storage: StorageFlags,
    /// Host name or IPv4 address that other machines use to reach this one. Setting it allows them to join
    /// the cluster. Default with --join: the system host name
    #[arg(long, env = "RUSTIDOCS_MACHINE", value_name = "NAME", requires = "data", value_parser = machine_name)]
    pub machine: Option<String>,
    /// Join a cluster with an invitation printed by `invite`. Use the environment variable to keep it out of
    /// the process list
    #[arg(long, env = "RUSTIDOCS_JOIN", value_name = "INVITATION", requires = "data")]
    #[arg(hide_env_values = true, allow_hyphen_values = true)]
    pub join: Option<String>,
    /// Directory for this service's search index. Default: the `index` subdirectory of --data. With
    /// --cluster, the default is to rebuild the index in memory after each start
    #[arg(long, env = "RUSTIDOCS_INDEX", value_name = "DIR")]
    pub index: Option<PathBuf>,
    /// Back up automatically to this directory, or to `s3://BUCKET/PREFIX` with the same variables as
    /// --objects. Only one service in a cluster takes each backup
    #[arg(long, env = "RUSTIDOCS_BACKUPS", value_name = "PLACE")]
    pub backups: Option<StoreAddress>,
    /// Interval between automatic backups
    #[arg(long, env = "RUSTIDOCS_BACKUP_EVERY", value_name = "TIME", default_value = "24h")]
    pub backup_every: String,
    /// Number of automatic backups to keep, at least 2
    #[arg(long, env = "RUSTIDOCS_KEEP_BACKUPS", value_name = "COUNT", default_value = "7")]
    #[arg(value_parser = clap::value_parser!(u16).range(2..))]
    pub keep_backups: u16,
    /// How long to keep unnamed versions, such as 90d or 1y, and at least 1d. Named versions never expire
    #[arg(long, env = "RUSTIDOCS_KEEP_HISTORY", value_name = "TIME", default_value = "forever")]
    pub keep_history: String,
    /// How long to keep deleted documents in the trash, at least 1d
    #[arg(long, env = "RUSTIDOCS_KEEP_TRASH", value_name = "TIME", default_value = "30d")]
    pub keep_trash: String,
    /// Snapshot interval for changed documents, such as 500ms, 3s or 1m
    #[arg(long, env = "RUSTIDOCS_SAVE_EVERY", value_name = "TIME", default_value = "3s")]
    pub save_every: String,
    /// How long a document stays open without clients
    #[arg(long, env = "RUSTIDOCS_IDLE_AFTER", value_name = "TIME", default_value = "60s")]
    pub idle_after: String,
    /// Memory for open documents, such as 512M or 8G. One document can use up to a quarter
    #[arg(long, env = "RUSTIDOCS_MEMORY", value_name = "SIZE", default_value = "2G")]
    pub memory: String,
    /// One of error, warn, info, debug and trace, or rules such as `info,doc_service::room::save=debug`
    #[arg(long, env = "RUSTIDOCS_LOG", value_name = "LEVELS", default_value = "info")]
    pub log: String,
    /// The format of the log, also for the node that --data starts
    #[arg(long, env = "RUSTIDOCS_LOG_FORMAT", value_name = "FORMAT", default_value = "text")]
    pub log_format: LogFormat,
    /// Flags for authentication.
    #[command(flatten)]
    pub auth: AuthFlags,
}

#[derive(Debug, Clone, clap::Args)]
#[expect(missing_docs, reason = "clap would use a doc comment as the program description")]
pub struct EndpointFlags {
    /// Listen address for HTTP and WebSocket
    #[arg(long, env = "RUSTIDOCS_LISTEN", value_name = "ADDRESS", default_value = "127.0.0.1:8080")]
    pub listen: String,
    /// PEM certificate for HTTPS and secure WebSockets. Reloaded without a restart
    #[arg(long, env = "RUSTIDOCS_TLS_CERT", value_name = "FILE")]
    pub tls_cert: Option<String>,
    /// The certificate's private key
    #[arg(long, env = "RUSTIDOCS_TLS_KEY", value_name = "FILE")]
    pub tls_key: Option<String>,
}

#[derive(Debug, Clone, clap::Args)]
#[expect(missing_docs, reason = "clap would use a doc comment as the program description")]
pub struct StorageFlags {
    /// Store all documents in this directory, using a locally managed node
    #[arg(long, env = "RUSTIDOCS_DATA", value_name = "DIR", conflicts_with = "cluster")]
    pub data: Option<String>,
    /// Nodes of a running cluster, instead of --data: `redis://[user:password@]host:port`, or
    /// `rediss://host:port?ssl_ca_certs=FILE` for TLS. Repeat or separate with commas. Default:
    /// `redis://127.0.0.1:7000`
    #[arg(
        long,
        env = "RUSTIDOCS_CLUSTER",
        value_name = "URL",
        value_delimiter = ',',
        hide_env_values = true
    )]
    pub cluster: Vec<String>,
    /// Object store for versions and the trash: a directory, or `s3://BUCKET/PREFIX` with the variables
    /// AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION and AWS_ENDPOINT. Default: the store that
    /// --data was last used with, initially its `objects` subdirectory
    #[arg(long, env = "RUSTIDOCS_OBJECTS", value_name = "PLACE")]
    pub objects: Option<StoreAddress>,
    /// Cluster username
    #[arg(long, env = "RUSTIDOCS_USERNAME", value_name = "NAME")]
    pub username: Option<String>,
    /// Cluster password. Use the environment variable to keep it out of the process list
    #[arg(long, env = "RUSTIDOCS_PASSWORD", hide_env_values = true, allow_hyphen_values = true)]
    pub password: Option<String>,
}

/// A one-off subcommand.
#[derive(Debug, Clone, Subcommand)]
pub enum CliTask {
    /// Print an access token
    Token(TokenFlags),
    /// Back up all documents, versions, members and links to one archive. Users can keep editing
    Backup {
        /// The archive, such as backup.zip. It must not exist yet
        file: PathBuf,
        /// Store only what has changed since this archive, which must stay in the same directory
        #[arg(long, value_name = "ARCHIVE")]
        since: Option<PathBuf>,
        /// The same storage flags that the service takes.
        #[command(flatten)]
        storage: StorageFlags,
    },
    /// Restore an archive's content as new edits. Users can keep editing
    Restore {
        /// The archive
        file: PathBuf,
        /// Restore only this document
        #[arg(long, value_name = "ID")]
        document: Option<DocumentId>,
        /// The same storage flags that the service takes.
        #[command(flatten)]
        storage: StorageFlags,
    },
    /// An administration task for a service or machine.
    #[command(flatten)]
    Admin(AdminTask),
}

/// An administration task for a service or machine.
#[derive(Debug, Clone, Subcommand)]
pub enum AdminTask {
    /// Print an invitation that lets another machine join. Keep it secret, since it grants access to your
    /// documents
    Invite {
        /// This machine's data directory
        #[arg(long, env = "RUSTIDOCS_DATA", value_name = "DIR")]
        data: PathBuf,
    },
    /// Move this machine's documents to the other machines and stop its service. Users can keep editing
    Leave {
        /// This machine's data directory
        #[arg(long, env = "RUSTIDOCS_DATA", value_name = "DIR")]
        data: PathBuf,
        /// Remove a machine that has permanently failed, instead of this machine
        #[arg(long, value_name = "NAME", value_parser = machine_name)]
        dead: Option<String>,
    },
    /// Resume service for shards that cannot elect a primary because machines or disks are permanently lost.
    /// Without --dead, only show the plan
    Recover {
        /// This machine's data directory
        #[arg(long, env = "RUSTIDOCS_DATA", value_name = "DIR")]
        data: PathBuf,
        /// All lost machines, separated by commas. Their data is discarded, and they must be wiped to rejoin
        #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = machine_name)]
        dead: Vec<String>,
    },
    /// Check limits, disk, clock, certificates, cluster and proxy, and suggest fixes
    Doctor {
        /// The service's public URL, such as `https://docs.example`
        #[arg(long)]
        url: Option<Url>,
        /// The same listener flags that the service takes.
        #[command(flatten)]
        endpoint: EndpointFlags,
        /// The same storage flags that the service takes.
        #[command(flatten)]
        storage: Box<StorageFlags>,
    },
    /// Check whether the local service can save edits. Exits with 0 if it can
    Health(EndpointFlags),
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<ServerFlags, String> {
        ServerFlags::try_parse_from(["server"].into_iter().chain(line.split_whitespace()))
            .map_err(|bad| bad.to_string())
    }

    #[test]
    fn repeated_flags_either_accumulate_or_override_earlier_values() {
        let flags = parse("--log a --log=b --cluster redis://a:1,redis://b:2 --cluster redis://c:3").unwrap();
        assert_eq!((flags.log.as_str(), flags.storage.cluster.len()), ("b", 3));
    }

    #[test]
    fn error_includes_the_unrecognized_argument() {
        for (line, part) in [
            ("--lisen x", "'--listen'"),
            ("--data d --cluster redis://a:1", "cannot be used with"),
            ("token --everything --workspace w --secret-file s", "cannot be used with"),
            ("token --secret-file s", "--everything"),
        ] {
            assert!(parse(line).unwrap_err().contains(part), "{line}");
        }
    }
}
