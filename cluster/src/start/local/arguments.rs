//! Parses `local` arguments into per-node settings.

use std::path::Path;

use shared::limits::CLUSTER_NODES_MAX;

use crate::config::{RawSettings, directives};

/// Default port for the first node, following Redis Cluster convention.
const PORT_DEFAULT: u16 = 7_000;
/// Default node count: the smallest cluster that keeps a majority after losing one node.
const NODES_DEFAULT: u16 = 3;

/// The minimum node count at which half of the nodes become replicas. This gives at least three primaries,
/// each with a replica.
const NODES_WITH_REPLICAS: usize = 6;

/// The output of `local --help`.
pub const USAGE: &str = "\
usage: rustidocs-node local [--nodes 3] [--port 7000] [--dir .] [--NAME VALUE…]…

Runs a cluster in one process. Node i listens on --port + i and stores its data in DIR/PORT.
With six or more nodes, half are replicas. Other settings apply to every node.";

/// The parsed arguments of `local`.
pub struct LocalArgs {
    /// Per-node settings, primaries first.
    pub settings: Vec<RawSettings>,
    /// Number of primaries.
    pub primaries: usize,
}

impl LocalArgs {
    /// Parses the arguments after `local`.
    ///
    /// # Errors
    /// Returns a user-facing message if the arguments are invalid.
    pub fn parse(arguments: impl Iterator<Item = String>) -> Result<LocalArgs, String> {
        let (mut nodes, mut port, mut dir) = (NODES_DEFAULT, PORT_DEFAULT, ".".to_owned());
        let mut common = Vec::new();
        let mut arguments = arguments.peekable();
        while let Some(word) = arguments.next() {
            let mut value = || arguments.next().ok_or_else(|| format!("{word} requires a value"));
            let number =
                |value: String| value.parse().map_err(|_| format!("{word} requires a number, not '{value}'"));
            match word.as_str() {
                "--nodes" => nodes = number(value()?)?,
                "--port" => port = number(value()?)?,
                "--dir" => dir = value()?,
                "--cluster-port"
                | "--cluster-announce-port"
                | "--cluster-announce-bus-port"
                | "--cluster-enabled" => {
                    return Err(format!(
                        "{word} cannot be set for a local cluster because each node needs its own value"
                    ));
                }
                _ => common.push(word),
            }
        }
        let last = port.checked_add(nodes).filter(|_| nodes > 0 && usize::from(nodes) <= CLUSTER_NODES_MAX);
        let last = last.ok_or_else(|| format!("--nodes must be between 1 and {CLUSTER_NODES_MAX}"))?;
        let nodes = usize::from(nodes);
        let primaries = if nodes < NODES_WITH_REPLICAS { nodes } else { nodes.div_ceil(2) };
        let settings: Vec<RawSettings> = (port..last)
            .map(|port| node_settings(&common, port, Path::new(&dir)))
            .collect::<Result<_, _>>()?;
        if primaries < nodes && settings.iter().any(|settings| settings.get("appendonly") != Some("yes")) {
            return Err(format!(
                "--appendonly no cannot be used with --nodes {NODES_WITH_REPLICAS} or more: half of the \
                 nodes are replicas, which require a log"
            ));
        }
        Ok(LocalArgs { settings, primaries })
    }
}

fn node_settings(common: &[String], port: u16, dir: &Path) -> Result<RawSettings, String> {
    let dir = dir.join(port.to_string());
    let dir = dir.to_str().ok_or("--dir is not valid UTF-8")?;
    let port = port.to_string();
    let own = ["--cluster-enabled", "yes", "--port", &port, "--dir", dir].map(str::to_owned);
    directives::load(common.iter().cloned().chain(own)).map_err(|error| error.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_line(line: &str) -> Result<LocalArgs, String> {
        LocalArgs::parse(line.split_whitespace().map(str::to_owned))
    }

    #[test]
    fn nodes_share_settings_except_port_and_directory() {
        let arguments = parse_line("--nodes 2 --port 7100 --dir d --appendfsync always").unwrap();
        let actual: Vec<_> = arguments
            .settings
            .iter()
            .map(|s| ["port", "dir", "appendfsync", "cluster-enabled"].map(|name| s.get(name).unwrap()))
            .collect();
        assert_eq!(actual, [["7100", "d/7100", "always", "yes"], ["7101", "d/7101", "always", "yes"]]);
    }

    #[test]
    fn clusters_of_six_or_more_nodes_have_replicas() {
        let arguments = parse_line("--nodes 6").unwrap();
        assert_eq!((arguments.primaries, arguments.settings.len()), (3, 6));
        assert!(arguments.settings.iter().all(|settings| settings.get("appendonly") == Some("yes")));
        assert_eq!(parse_line("--nodes 7").unwrap().primaries, 4);
        let three = parse_line("--nodes 3").unwrap();
        assert_eq!((three.primaries, three.settings[0].get("appendonly")), (3, Some("yes")));
    }

    #[test]
    fn rejects_invalid_arguments() {
        for (line, why) in [
            ("--nodes 0", "--nodes must be between 1 and 1000"),
            ("--nodes many", "--nodes requires a number, not 'many'"),
            (
                "--nodes 6 --appendonly no",
                "--appendonly no cannot be used with --nodes 6 or more: half of the nodes are replicas, \
                 which require a log",
            ),
            ("--port", "--port requires a value"),
            (
                "--cluster-port 9",
                "--cluster-port cannot be set for a local cluster because each node needs its own value",
            ),
        ] {
            assert_eq!(parse_line(line).err().as_deref(), Some(why));
        }
        assert!(parse_line("--nosuch 1").is_err());
    }
}
