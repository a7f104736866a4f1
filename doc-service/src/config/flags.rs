//! The command line as typed: names are checked, values are not parsed yet. The comments are the help.

use std::path::PathBuf;

use clap::{Parser, Subcommand};
use shared::names::DocumentId;
use url::Url;

use super::AuthFlags;
use super::invitation::machine_name;
use crate::auth::command::TokenFlags;
use crate::store::history::store::StoreAddress;

/// The document service of RustiDocs.
#[derive(Debug, Clone, Parser)]
#[command(
    name = "rustidocs-server",
    version,
    args_override_self = true,
    args_conflicts_with_subcommands = true
)]
pub struct Flags {
    /// Something else than serving.
    #[command(subcommand)]
    pub task: Option<Task>,
    /// Flags about the place where people reach the service.
    #[command(flatten)]
    pub endpoint: EndpointFlags,
    /// Flags about the place of the documents.
    #[command(flatten)]
    pub storage: StorageFlags,
    /// The host name or IPv4 address by which other machines of the cluster reach this one. It lets them
    /// join. Default with --join: the host name of the system
    #[arg(long, env = "RUSTIDOCS_MACHINE", value_name = "NAME", requires = "data", value_parser = machine_name)]
    pub machine: Option<String>,
    /// Join the cluster of this invitation, which `invite` prints. The variable keeps it out of the list of
    /// processes
    #[arg(long, env = "RUSTIDOCS_JOIN", value_name = "INVITATION", requires = "data")]
    #[arg(hide_env_values = true, allow_hyphen_values = true)]
    pub join: Option<String>,
    /// Interval between the snapshots of a changed document, such as 500ms, 3s or 1m
    #[arg(long, env = "RUSTIDOCS_SAVE_EVERY", value_name = "TIME", default_value = "3s")]
    pub save_every: String,
    /// Time for which a document without clients stays open
    #[arg(long, env = "RUSTIDOCS_IDLE_AFTER", value_name = "TIME", default_value = "60s")]
    pub idle_after: String,
    /// Memory for open documents, such as 512M or 8G. One document may take a quarter of it
    #[arg(long, env = "RUSTIDOCS_MEMORY", value_name = "SIZE", default_value = "2G")]
    pub memory: String,
    /// One of error, warn, info, debug and trace, or rules such as `info,doc_service::room::save=debug`
    #[arg(long, env = "RUSTIDOCS_LOG", value_name = "LEVELS", default_value = "info")]
    pub log: String,
    /// Flags for authentication.
    #[command(flatten)]
    pub auth: AuthFlags,
}

#[derive(Debug, Clone, clap::Args)]
#[expect(missing_docs, reason = "clap would print it as the purpose of the program")]
pub struct EndpointFlags {
    /// Address for HTTP and WebSocket
    #[arg(long, env = "RUSTIDOCS_LISTEN", value_name = "ADDRESS", default_value = "127.0.0.1:8080")]
    pub listen: String,
    /// Certificate in PEM, for HTTPS and encrypted WebSockets. New files are used without a restart
    #[arg(long, env = "RUSTIDOCS_TLS_CERT", value_name = "FILE")]
    pub tls_cert: Option<String>,
    /// The key of that certificate
    #[arg(long, env = "RUSTIDOCS_TLS_KEY", value_name = "FILE")]
    pub tls_key: Option<String>,
}

#[derive(Debug, Clone, clap::Args)]
#[expect(missing_docs, reason = "clap would print it as the purpose of the program")]
pub struct StorageFlags {
    /// Keep all documents in this folder, and run a node for them
    #[arg(long, env = "RUSTIDOCS_DATA", value_name = "DIR", conflicts_with = "cluster")]
    pub data: Option<String>,
    /// Instead of --data, nodes of a running cluster: `redis://[user:password@]host:port`, or encrypted
    /// `rediss://host:port?ssl_ca_certs=FILE`. Repeat it, or separate with commas. Default:
    /// `redis://127.0.0.1:7000`
    #[arg(
        long,
        env = "RUSTIDOCS_CLUSTER",
        value_name = "URL",
        value_delimiter = ',',
        hide_env_values = true
    )]
    pub cluster: Vec<String>,
    /// Object store for versions and the trash: a folder, or `s3://BUCKET/PREFIX` with the variables
    /// AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION and AWS_ENDPOINT. Default: `objects` in --data
    #[arg(long, env = "RUSTIDOCS_OBJECTS", value_name = "PLACE")]
    pub objects: Option<StoreAddress>,
    /// User of the cluster
    #[arg(long, env = "RUSTIDOCS_USERNAME", value_name = "NAME")]
    pub username: Option<String>,
    /// Password of the cluster. The variable keeps it out of the list of processes
    #[arg(long, env = "RUSTIDOCS_PASSWORD", hide_env_values = true, allow_hyphen_values = true)]
    pub password: Option<String>,
}

/// A task that ends by itself.
#[derive(Debug, Clone, Subcommand)]
pub enum Task {
    /// Print a token for somebody
    Token(TokenFlags),
    /// Write all documents, versions, members and links into one archive. People can go on typing
    Backup {
        /// The archive, such as backup.zip
        file: PathBuf,
        /// The same as for the service.
        #[command(flatten)]
        storage: StorageFlags,
    },
    /// Bring back the content of an archive, as new edits. People can go on typing
    Restore {
        /// The archive
        file: PathBuf,
        /// Only this document
        #[arg(long, value_name = "ID")]
        document: Option<DocumentId>,
        /// The same as for the service.
        #[command(flatten)]
        storage: StorageFlags,
    },
    /// A task that looks after a service or a machine.
    #[command(flatten)]
    Admin(AdminTask),
}

/// A task that looks after a service or a machine.
#[derive(Debug, Clone, Subcommand)]
pub enum AdminTask {
    /// Print the invitation with which another machine joins. It is as secret as all documents
    Invite {
        /// The folder of this machine
        #[arg(long, env = "RUSTIDOCS_DATA", value_name = "DIR")]
        data: PathBuf,
    },
    /// Give this machine's documents to the others, and end its service. People can go on typing
    Leave {
        /// The folder of this machine
        #[arg(long, env = "RUSTIDOCS_DATA", value_name = "DIR")]
        data: PathBuf,
        /// Instead, remove this other machine, which is dead for good
        #[arg(long, value_name = "NAME", value_parser = machine_name)]
        dead: Option<String>,
        /// Let its replicas take over although nobody can elect them. Saved edits may be lost
        #[arg(long, requires = "dead")]
        force: bool,
    },
    /// Check limits, disk, clock, certificates, cluster and proxy, and say what to do
    Doctor {
        /// The address at which people open the service, such as `https://docs.example`
        #[arg(long)]
        url: Option<Url>,
        /// The same as for the service.
        #[command(flatten)]
        endpoint: EndpointFlags,
        /// The same as for the service.
        #[command(flatten)]
        storage: Box<StorageFlags>,
    },
    /// Ask the service on this machine whether it saves edits. The exit code is 0 if it does
    Health(EndpointFlags),
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Flags, String> {
        Flags::try_parse_from(["server"].into_iter().chain(line.split_whitespace()))
            .map_err(|bad| bad.to_string())
    }

    #[test]
    fn a_list_is_repeated_or_has_commas_and_of_other_values_the_last_one_counts() {
        let flags = parse("--log a --log=b --cluster redis://a:1,redis://b:2 --cluster redis://c:3").unwrap();
        assert_eq!((flags.log.as_str(), flags.storage.cluster.len()), ("b", 3));
    }

    #[test]
    fn what_is_not_understood_is_named() {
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
