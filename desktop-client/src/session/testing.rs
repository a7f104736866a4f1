//! Session test helpers.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use rustidocs_document::DocumentKind;
use rustidocs_runtime::fs;
use rustidocs_runtime::rng::random_u64;
use serde_json::Value;
use shared::protocol::state_vector::ClientId;
use tokio::sync::mpsc;

use super::DocumentHandle;
use super::limits::EDIT_QUEUE_MAX;
use super::room::driver::RoomCommand;
use super::worker::SessionCommand;

/// A temporary directory, removed on drop.
#[derive(Debug)]
pub struct TempDir(PathBuf);

impl TempDir {
    /// Creates an empty directory.
    #[expect(clippy::new_without_default, reason = "making a folder is no default")]
    pub fn new() -> TempDir {
        let path = std::env::temp_dir().join(format!("rustidocs-{:016x}", random_u64()));
        fs::create_dir_all(&path).expect("a test directory");
        TempDir(path)
    }

    /// The directory's path.
    pub fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for TempDir {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// The receiving end of a page's command channel. Tests use it to inspect the commands that the page sends to
/// its session.
#[derive(Debug)]
pub struct SentCommands {
    commands: mpsc::Receiver<SessionCommand>,
}

/// Creates a document handle without a session.
pub fn handle(kind: DocumentKind, client: ClientId) -> (DocumentHandle, SentCommands) {
    let (commands, receiver) = mpsc::channel(EDIT_QUEUE_MAX);
    let document = "tested".parse().expect("a document id");
    (DocumentHandle { document, kind, opening_id: 1, client, commands }, SentCommands { commands: receiver })
}

impl SentCommands {
    /// Returns the edits made since the last call and the latest value of each awareness field.
    pub fn take(&mut self) -> (Vec<Bytes>, BTreeMap<&'static str, Value>) {
        let (mut edits, mut presence) = (Vec::new(), BTreeMap::new());
        while let Ok(command) = self.commands.try_recv() {
            match command {
                SessionCommand::Room(_, RoomCommand::Edit(update)) => edits.push(update),
                SessionCommand::Room(_, RoomCommand::Presence(field, value)) => {
                    drop(presence.insert(field, value))
                }
                _ => {}
            }
        }
        (edits, presence)
    }
}
