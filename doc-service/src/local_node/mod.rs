//! The node that the service runs beside itself (`--data DIR`), so that one command is enough to host
//! documents.
//!
//! It is a whole cluster of one node, made by `rustidocs-node local`. Its files lie in `DIR/cluster/PORT`,
//! and Redis clients reach it on that port of this machine. Later, more nodes may join it.
//!
//! # Layout
//!
//! - [`port`]: chooses the port, and finds it again. [`settings`]: `DIR/node.conf`, with the password.
//! - [`folder`]: the rights to the folder, and the room on its disk.
//! - [`supervisor`]: starts the process, and starts it again when it has ended.

mod folder;
mod port;
mod settings;
mod supervisor;

use std::io;
use std::path::{Path, PathBuf};

use shared::client::{Address, ClientConfig};
use shared::rt::task;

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
    /// The process ended while it started.
    #[error("the node does not start; its own messages are above: {0}")]
    Ended(String),
}

/// A running node. It is stopped when this is dropped.
#[derive(Debug)]
pub struct LocalNode {
    data: PathBuf,
    port: u16,
    password: Option<String>,
    supervisor: Supervisor,
}

impl LocalNode {
    /// Starts the node of a data folder, which is made if it is missing.
    ///
    /// # Errors
    ///
    /// [`LocalNodeError`] if the folder cannot be prepared or holds several nodes, no port is available, or
    /// the thread of the node cannot start.
    pub async fn start(data: &Path) -> Result<LocalNode, LocalNodeError> {
        let folder = data.join(FOLDER);
        folder::prepare(data).map_err(|error| LocalNodeError::File(data.display().to_string(), error))?;
        let settings = NodeSettings::of(data)
            .map_err(|error| LocalNodeError::File(data.display().to_string(), error))?;
        let port = port::of(&folder).await?;
        let supervisor = Supervisor::start(port, &folder, &settings.file)
            .map_err(|error| LocalNodeError::File("the thread of the node".into(), error))?;
        tracing::info!("Redis clients find the documents on 127.0.0.1:{port}");
        Ok(LocalNode { data: data.to_owned(), port, password: settings.password, supervisor })
    }

    /// Makes a client use the node of a data folder, if a service runs it. Returns false otherwise.
    ///
    /// # Errors
    ///
    /// The settings of that node cannot be read.
    pub async fn join_running(data: &Path, client: &mut ClientConfig) -> Result<bool, LocalNodeError> {
        let Some(port) = port::in_use(&data.join(FOLDER)).await else { return Ok(false) };
        let settings = NodeSettings::of(data)
            .map_err(|error| LocalNodeError::File(data.display().to_string(), error))?;
        (client.seeds, client.username, client.password) =
            (vec![Address::new("127.0.0.1", port)], None, settings.password);
        Ok(true)
    }

    /// Makes a client use this node. Only this folder has its password. So if another node gets the port, the
    /// client does not write there.
    pub fn is_used_by(&self, client: &mut ClientConfig) {
        client.seeds = vec![self.address()];
        client.username = None;
        client.password.clone_from(&self.password);
    }

    /// The address for Redis clients.
    pub fn address(&self) -> Address {
        Address::new("127.0.0.1", self.port)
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
