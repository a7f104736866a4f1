//! Notifies services of changes to metadata and comments, so that apps need not poll.

use rustidocs_runtime::client::{Client, Command};
use rustidocs_runtime::task;
use shared::names::DocumentId;

/// The cluster-wide channel. Each message is the [name](ChangeTopic::name) of a topic that has changed.
pub const CHANNEL: &str = "docs:changes";

/// A change notification topic. It identifies data that an app displays and that other clients can modify.
#[derive(Debug, Clone, Copy)]
pub enum ChangeTopic<'a> {
    /// The document list of this workspace.
    List(&'a str),
    /// The metadata and comments of a document.
    Document(&'a DocumentId),
}

impl ChangeTopic<'_> {
    /// Returns `list:WORKSPACE` or `document:ID`.
    pub fn name(self) -> String {
        match self {
            ChangeTopic::List(workspace) => format!("list:{workspace}"),
            ChangeTopic::Document(id) => format!("document:{id}"),
        }
    }

    /// Publishes a notification in the background. It can be lost, so subscribers also refresh periodically.
    pub fn publish(self, client: &Client) {
        let (client, publish) = (client.clone(), Command::new("PUBLISH").arg(CHANNEL).arg(self.name()));
        task::spawn(async move { client.call(publish).await });
    }
}
