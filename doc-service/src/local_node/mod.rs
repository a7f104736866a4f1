//! The node that the service runs beside itself (`--data DIR`), so that one command is enough to host
//! documents.
//!
//! It is a whole cluster of one node, made by `rustidocs-node local`. Its files lie in `DIR/cluster/PORT`,
//! and Redis clients reach it on that port of this machine. With `--machine` or `--join` there are two nodes,
//! made by `rustidocs-node machine`, in a cluster with those of other machines.
//!
//! # Layout
//!
//! - [`port`]: chooses the port, and finds it again. [`settings`]: `DIR/node.conf`, with the password.
//! - [`folder`]: the permissions to the folder, and the room on its disk.
//! - [`machine`]: the folder as one of several machines.
//! - [`supervisor`]: starts the process, and starts it again when it has ended.

mod folder;
pub mod machine;
mod port;
mod settings;
mod supervisor;

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};

use rustidocs_runtime::client::{Address, ClientConfig};
use rustidocs_runtime::task;
use shared::limits::MACHINE_NODES;

use crate::config::MachineSettings;
use crate::store::history::store::Store;
use machine::Machine;
use settings::NodeSettings;
use supervisor::Supervisor;

/// Folder of the node's files in the data folder.
const FOLDER: &str = "cluster";

/// Reasons why the node does not start.
#[derive(Debug, thiserror::Error)]
pub enum LocalNodeError {
    /// A file or folder cannot be used.
    #[error("{0}: {1}")]
    File(String, io::Error),
    /// Another program uses the port that belongs to the data.
    #[error(
        "port {0} belongs to the data in {1}, and is in use: does another rustidocs-server run on this folder?"
    )]
    PortInUse(u16, String),
    /// No port is free.
    #[error("no port from {0} to {1} is free for the node")]
    NoPort(u16, u16),
    /// The folder has the files of several nodes.
    #[error(
        "{0} has the files of several nodes: start them with `rustidocs-node local`, and name them with --cluster"
    )]
    SeveralNodes(String),
    /// The folder cannot be a machine of this cluster.
    #[error("{0}")]
    Machine(String),
    /// The process ended while it started.
    #[error("the node does not start; its own messages are above: {0}")]
    Ended(String),
}

/// A running node. It is stopped when this is dropped.
#[derive(Debug)]
pub struct LocalNode {
    data: PathBuf,
    access: ClientConfig,
    machine: Option<Machine>,
    supervisor: Supervisor,
}

impl LocalNode {
    /// Starts the node of a data folder, which is made if it is missing. A machine checks that `store`, which
    /// every data folder has, is that of its cluster.
    ///
    /// # Errors
    ///
    /// [`LocalNodeError`] if the folder cannot be prepared, holds several nodes or cannot join, no port is
    /// available, or the thread of the node cannot start.
    pub async fn start(
        data: &Path,
        flags: &MachineSettings,
        store: Option<&Store>,
    ) -> Result<LocalNode, LocalNodeError> {
        let failed = |error| LocalNodeError::File(data.display().to_string(), error);
        // A node takes the paths in its settings as relative to its own folder.
        let data = &std::path::absolute(data).map_err(failed)?;
        let folder = data.join(FOLDER);
        folder::prepare(data).map_err(failed)?;
        let settings = NodeSettings::of(data).map_err(failed)?;
        let is_alone = *flags == MachineSettings::default() && Machine::of(data)?.is_none();
        let port = port::of(&folder, if is_alone { 1 } else { MACHINE_NODES }).await?;
        let machine = match store.filter(|_| !is_alone) {
            Some(store) => Some(Machine::prepare(data, flags, port, store).await?),
            None => None,
        };
        let mut arguments: Vec<OsString> = match &machine {
            None => vec!["local".into(), settings.file.clone().into(), "--nodes".into(), "1".into()],
            Some(machine) => {
                let seeds = machine.invitation.seeds.iter().flat_map(|it| ["--seed".into(), it.to_string()]);
                let words = ["--name".into(), machine.name.clone()].into_iter().chain(seeds).map(Into::into);
                ["machine".into(), machine.file(settings::FILE).into()].into_iter().chain(words).collect()
            }
        };
        arguments.extend(["--port".into(), port.to_string().into(), "--dir".into(), folder.into()]);
        let supervisor = Supervisor::start(arguments)
            .map_err(|error| LocalNodeError::File("the thread of the node".into(), error))?;
        let host = machine.as_ref().map_or("127.0.0.1", |machine| &machine.name);
        tracing::info!("Redis clients find the documents on {host}:{port}");
        let access = machine.as_ref().map_or_else(|| settings.client(port), Machine::client);
        Ok(LocalNode { data: data.to_owned(), access, machine, supervisor })
    }

    /// Returns the way to the node of a data folder, if a service runs it.
    ///
    /// # Errors
    ///
    /// The settings of that node cannot be read.
    pub async fn running(data: &Path) -> Result<Option<ClientConfig>, LocalNodeError> {
        let machine = Machine::of(data)?;
        let count = if machine.is_some() { MACHINE_NODES } else { 1 };
        let Some(port) = port::in_use(&data.join(FOLDER), count).await else { return Ok(None) };
        let settings = NodeSettings::of(data)
            .map_err(|error| LocalNodeError::File(data.display().to_string(), error))?;
        Ok(Some(machine.map_or_else(|| settings.client(port), |machine| machine.client())))
    }

    /// The way to this node. Only this folder, or its cluster, has the password. So if another node gets the
    /// port, the client does not write there.
    pub fn client(&self) -> ClientConfig {
        self.access.clone()
    }

    /// The machine, if there may be several.
    pub fn machine(&self) -> Option<&Machine> {
        self.machine.as_ref()
    }

    /// Returns true if this is the address of the node that is alone. On a machine of several, a replica
    /// takes over from a node whose disk has failed.
    pub fn is_at(&self, address: &Address) -> bool {
        self.access.seeds.contains(address)
    }

    /// Restarts the node if its disk takes writes. A node that has failed to write takes no more until then,
    /// but it still answers reads. Returns when the old process has ended.
    pub async fn restart_if_there_is_room(&self) {
        let data = self.data.clone();
        if task::spawn_blocking(move || folder::has_room(&data)).await.unwrap_or(false) {
            tracing::info!("the disk takes writes again; the node is restarted");
            self.supervisor.restart().await;
        }
    }

    /// Checks that the process has not ended since its first start.
    ///
    /// # Errors
    ///
    /// [`LocalNodeError::Ended`] if it has ended. The error says how.
    pub fn check_start(&self) -> Result<(), LocalNodeError> {
        self.supervisor.first_end().map_or(Ok(()), |how| Err(LocalNodeError::Ended(how)))
    }
}
