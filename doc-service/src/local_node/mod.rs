//! The cluster node that the service starts and manages (`--data DIR`), so that documents can be hosted with
//! a single command.
//!
//! The node forms a single-node cluster, created by `rustidocs-node local`. Its files are in
//! `DIR/cluster/PORT`, and Redis clients connect on that local port. With `--machine` or `--join`,
//! `rustidocs-node machine` runs three nodes, which form a cluster with the nodes on other machines.
//!
//! # Layout
//!
//! - [`port`]: chooses and remembers the port. [`settings`]: `DIR/node.conf`, with the password.
//! - [`data_dir`]: directory permissions and disk space.
//! - [`machine`]: multi-machine setup. [`generation`]: recognizes a rollback to a snapshot.
//! - [`supervisor`]: starts the process, and restarts it when it exits.

mod data_dir;
mod generation;
pub mod machine;
mod port;
mod settings;
mod supervisor;

use std::ffi::OsString;
use std::io;
use std::path::{Path, PathBuf};

use rustidocs_runtime::client::ClientConfig;
use rustidocs_runtime::task;
use shared::limits::MACHINE_NODES;

use crate::config::MachineSettings;
use crate::runtime::log::LogFormat;
use crate::store::history::store::Store;
use generation::Generation;
use machine::LocalMachine;
use settings::NodeSettings;
use supervisor::Supervisor;

/// The node's subdirectory in the data directory.
pub(crate) const FOLDER: &str = "cluster";

/// Reasons why the node fails to start.
#[derive(Debug, thiserror::Error)]
pub enum LocalNodeError {
    /// A file or directory is unusable.
    #[error("{0}: {1}")]
    File(String, io::Error),
    /// Another process is using the data directory's port.
    #[error(
        "the data directory {1} requires port {0}, which is in use: is another rustidocs-server using this \
         directory?"
    )]
    PortInUse(u16, String),
    /// No port is free.
    #[error("no free port for the node between {0} and {1}")]
    NoPort(u16, u16),
    /// The directory contains files from several nodes.
    #[error(
        "{0} contains data for multiple nodes: start them with `rustidocs-node local` and connect with \
         --cluster"
    )]
    SeveralNodes(String),
    /// The data directory cannot be used to join this cluster.
    #[error("{0}")]
    Machine(String),
    /// The process exited during startup.
    #[error("the node failed to start (see its output above): {0}")]
    Ended(String),
}

/// A running node. Stopped on drop.
#[derive(Debug)]
pub struct LocalNode {
    data: PathBuf,
    /// The password is unique to this data directory or its cluster, so the client cannot accidentally write
    /// to an unrelated node on the same port.
    pub(crate) access: ClientConfig,
    /// Set if this machine is part of a multi-machine cluster.
    pub(crate) machine: Option<LocalMachine>,
    /// Set together with `machine`.
    generation: Option<Generation>,
    supervisor: Supervisor,
}

impl LocalNode {
    /// Starts the node for a data directory, creating the directory if needed. Every data directory has a
    /// `store`. In a multi-machine setup, this also verifies that the store belongs to the cluster.
    ///
    /// # Errors
    ///
    /// Returns [`LocalNodeError`] if the directory cannot be prepared, contains several nodes or cannot be
    /// used to join the cluster. Also fails if no port is available or the node's thread cannot be started.
    pub async fn start(
        data: &Path,
        flags: &MachineSettings,
        log_format: LogFormat,
        store: Option<&Store>,
    ) -> Result<LocalNode, LocalNodeError> {
        let failed = file_error(data);
        // A node resolves configured paths relative to its own directory.
        let data = &std::path::absolute(data).map_err(failed)?;
        let folder = data.join(FOLDER);
        data_dir::prepare(data).map_err(failed)?;
        let settings = NodeSettings::load_or_create(data).map_err(failed)?;
        let is_alone = *flags == MachineSettings::default() && LocalMachine::load(data)?.is_none();
        let port = port::choose(&folder, if is_alone { 1 } else { MACHINE_NODES }).await?;
        let machine = match store.filter(|_| !is_alone) {
            Some(store) => Some(LocalMachine::prepare(data, flags, port, store).await?),
            None => None,
        };
        let generation = match machine.as_ref().zip(store) {
            Some((machine, store)) => Some(Generation::start(&folder, &machine.id(), store).await?),
            None => None,
        };
        let mut arguments: Vec<OsString> = match &machine {
            None => vec!["local".into(), settings.file.clone().into(), "--nodes".into(), "1".into()],
            Some(machine) => {
                let seeds = machine.invitation.seeds.iter().flat_map(|it| ["--seed".into(), it.to_string()]);
                let args = ["--name".into(), machine.name.clone()].into_iter().chain(seeds).map(Into::into);
                ["machine".into(), machine.file(settings::FILE).into()].into_iter().chain(args).collect()
            }
        };
        arguments.extend(["--port".into(), port.to_string().into(), "--dir".into(), folder.into()]);
        if log_format == LogFormat::Json {
            arguments.extend(["--log-format".into(), "json".into()]);
        }
        let supervisor = Supervisor::start(arguments)
            .map_err(|error| LocalNodeError::File("the node thread".into(), error))?;
        let host = machine.as_ref().map_or("127.0.0.1", |machine| &machine.name);
        tracing::info!("Redis clients can connect to {host}:{port}");
        let access = machine.as_ref().map_or_else(|| settings.client(port), LocalMachine::client);
        Ok(LocalNode { data: data.to_owned(), access, machine, generation, supervisor })
    }

    /// Returns the client configuration for a data directory's node, or `None` if no service is running the
    /// node.
    ///
    /// # Errors
    ///
    /// Fails if the node's settings cannot be read.
    pub async fn find_running(data: &Path) -> Result<Option<ClientConfig>, LocalNodeError> {
        let machine = LocalMachine::load(data)?;
        let count = if machine.is_some() { MACHINE_NODES } else { 1 };
        let Some(port) = port::running_node_port(&data.join(FOLDER), count).await else { return Ok(None) };
        let settings = NodeSettings::load_or_create(data).map_err(file_error(data))?;
        Ok(Some(machine.map_or_else(|| settings.client(port), |machine| machine.client())))
    }

    /// Restarts the node if its disk is writable. After a write failure, a node only serves reads until
    /// restarted. Returns once the old process has exited.
    pub async fn restart_if_writable(&self) {
        let data = self.data.clone();
        if task::spawn_blocking(move || data_dir::has_free_space(&data)).await.unwrap_or(false) {
            tracing::info!("the disk is writable again; restarting the node");
            self.supervisor.restart().await;
        }
    }

    /// Keeps recording in the object store how recent the data directory is. If the store was unavailable at
    /// startup and reveals a rollback later, the nodes are restarted.
    pub async fn track_generation(&self, store: &Store) -> ! {
        match &self.generation {
            Some(generation) => generation.run(store, || self.supervisor.restart()).await,
            None => std::future::pending().await,
        }
    }

    /// Checks that the process has been running continuously since it was first started.
    ///
    /// # Errors
    ///
    /// Returns [`LocalNodeError::Ended`] with the cause if the process has exited.
    pub fn check_start(&self) -> Result<(), LocalNodeError> {
        self.supervisor.first_exit().map_or(Ok(()), |how| Err(LocalNodeError::Ended(how)))
    }
}

fn file_error(path: &Path) -> impl Fn(io::Error) -> LocalNodeError + Copy {
    move |error| LocalNodeError::File(path.display().to_string(), error)
}
