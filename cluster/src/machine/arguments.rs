//! The arguments of `machine`: as typed, and as settings for both nodes.

use std::path::{Path, PathBuf};

use rustidocs_runtime::client::Address;
use shared::limits::MACHINE_NODES;

use crate::config::{Settings, directives};
use crate::rebalance::arguments::address;

/// The output of `machine --help`.
pub const USAGE: &str = "\
usage: rustidocs-node machine FILE.conf --name HOST --port 7000 --dir DIR --seed HOST:PORT…

Runs the two nodes of a machine, in a cluster that arranges its slots and replicas by itself.
`rustidocs-server --machine` starts this, with a FILE.conf that has password and certificates.
New nodes meet the seeds. The machine of the first seed founds the cluster, if no other seed has one.";

/// The parsed arguments of `machine`.
pub struct Arguments {
    /// The name by which other machines reach this one.
    pub name: String,
    /// The first node of each machine that the invitation names.
    pub seeds: Vec<Address>,
    /// The folder that holds the folder of each node.
    pub dir: PathBuf,
    /// The settings of each node.
    pub settings: Vec<Settings>,
}

impl Arguments {
    /// Parses the words after `machine`.
    ///
    /// # Errors
    /// The fault, as a text for the user.
    pub fn of(mut words: impl Iterator<Item = String>) -> Result<Arguments, String> {
        let file = words.next().ok_or(USAGE)?;
        let (mut name, mut port, mut dir, mut seeds) = (None, None, None, Vec::new());
        while let Some(word) = words.next() {
            let value = words.next().ok_or_else(|| format!("{word} takes a value"))?;
            match word.as_str() {
                "--name" => name = Some(value),
                "--port" => port = value.parse::<u16>().ok(),
                "--dir" => dir = Some(PathBuf::from(value)),
                "--seed" => seeds.push(address(&value).map(|(host, port)| Address::new(&host, port))?),
                _ => return Err(format!("what is {word}?\n{USAGE}")),
            }
        }
        let (Some(name), Some(port), Some(dir)) = (name, port, dir) else { return Err(USAGE.into()) };
        let settings = (port..port.saturating_add(MACHINE_NODES)).map(|port| node(&file, &name, port, &dir));
        Ok(Arguments { settings: settings.collect::<Result<_, _>>()?, name, seeds, dir })
    }
}

fn node(file: &str, name: &str, port: u16, dir: &Path) -> Result<Settings, String> {
    let port = port.to_string();
    let dir = dir.join(&port);
    let own = [
        ["--dir", dir.to_str().ok_or("--dir is not UTF-8")?],
        ["--port", "0"],
        ["--tls-port", &port],
        ["--tls-cluster", "yes"],
        ["--tls-replication", "yes"],
        ["--appendonly", "yes"],
        ["--cluster-enabled", "yes"],
        ["--cluster-announce-hostname", name],
        // That rule knows nothing of machines, and would work against the plan.
        ["--cluster-allow-replica-migration", "no"],
    ];
    let words = std::iter::once(file).chain(own.into_iter().flatten()).map(str::to_owned);
    directives::load(words).map_err(|error| error.to_string())
}
