//! Parses the arguments of the `machine` subcommand into settings for the machine's nodes.

use std::path::{Path, PathBuf};

use rustidocs_runtime::client::Address;
use shared::limits::{MACHINE_NODES, SAVED_COPIES_MIN};

use crate::config::{RawSettings, directives};
use crate::rebalance::arguments::parse_address;

/// The output of `machine --help`.
pub const USAGE: &str = "\
usage: rustidocs-node machine FILE.conf --name HOST --port 7000 --dir DIR --seed HOST:PORT…

Runs this machine's three nodes in a cluster that assigns slots and replicas automatically.
`rustidocs-server --machine` runs this command with a FILE.conf that sets the password and certificates.
New nodes contact the seeds. The first seed's machine creates the cluster if no other seed has one.";

/// The parsed arguments of `machine`.
pub struct MachineArgs {
    /// The name other machines use to reach this one.
    pub name: String,
    /// The first node of each machine listed in the invitation.
    pub seeds: Vec<Address>,
    /// The parent directory of the nodes' data directories.
    pub dir: PathBuf,
    /// Per-node settings.
    pub settings: Vec<RawSettings>,
}

impl MachineArgs {
    /// Parses the arguments after `machine`.
    ///
    /// # Errors
    /// Returns a user-facing error message if the arguments are invalid.
    pub fn parse(mut arguments: impl Iterator<Item = String>) -> Result<MachineArgs, String> {
        let file = arguments.next().ok_or(USAGE)?;
        let (mut name, mut port, mut dir, mut seeds) = (None, None, None, Vec::new());
        while let Some(word) = arguments.next() {
            let value = arguments.next().ok_or_else(|| format!("{word} requires a value"))?;
            match word.as_str() {
                "--name" => name = Some(value),
                "--port" => port = value.parse::<u16>().ok(),
                "--dir" => dir = Some(PathBuf::from(value)),
                "--seed" => seeds.push(parse_address(&value).map(|(host, port)| Address::new(&host, port))?),
                _ => return Err(format!("unknown argument {word}\n{USAGE}")),
            }
        }
        let (Some(name), Some(port), Some(dir)) = (name, port, dir) else { return Err(USAGE.into()) };
        let settings =
            (port..port.saturating_add(MACHINE_NODES)).map(|port| node_settings(&file, &name, port, &dir));
        Ok(MachineArgs { settings: settings.collect::<Result<_, _>>()?, name, seeds, dir })
    }
}

fn node_settings(file: &str, name: &str, port: u16, dir: &Path) -> Result<RawSettings, String> {
    let port = port.to_string();
    let dir = dir.join(&port);
    let min_copies = SAVED_COPIES_MIN.to_string();
    let own = [
        ["--dir", dir.to_str().ok_or("--dir is not valid UTF-8")?],
        ["--port", "0"],
        ["--tls-port", &port],
        ["--tls-cluster", "yes"],
        ["--tls-replication", "yes"],
        ["--appendonly", "yes"],
        ["--cluster-enabled", "yes"],
        ["--cluster-announce-hostname", name],
        // Replica migration is not machine-aware and would conflict with the planned replica placement.
        ["--cluster-allow-replica-migration", "no"],
        // The reconciler lowers this if the cluster turns out to be smaller.
        ["--cluster-min-in-sync-copies", &min_copies],
    ];
    let arguments = std::iter::once(file).chain(own.into_iter().flatten()).map(str::to_owned);
    directives::load(arguments).map_err(|error| error.to_string())
}
