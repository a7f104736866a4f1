//! A member's notifications: the hash `docs:inbox:MEMBER`, with one field per item.

use std::cmp::Reverse;

use rustidocs_document::api::Stored;
use rustidocs_document::users::member::InboxItem;
use rustidocs_runtime::client::{Client, ClientError, Command};
use shared::limits::INBOX_ITEMS_MAX;

/// One member's inbox.
#[derive(Debug)]
pub struct Inbox<'a> {
    client: &'a Client,
    key: String,
}

impl<'a> Inbox<'a> {
    /// Creates a handle to a member's inbox. Does no I/O.
    pub fn of(client: &'a Client, member: &str) -> Inbox<'a> {
        Inbox { client, key: format!("docs:inbox:{member}") }
    }

    /// Returns all items, newest first.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn items(&self) -> Result<Vec<InboxItem>, ClientError> {
        let values = self.client.call(Command::new("HVALS").key(&self.key)).await?;
        let values = values.elements().unwrap_or_default().iter();
        let mut items: Vec<InboxItem> =
            values.filter_map(|json| serde_json::from_slice(json.as_bytes()?).ok()).collect();
        items.sort_by_key(|item| Reverse(item.time));
        Ok(items)
    }

    /// Adds or replaces an item. A full inbox loses the oldest item of the user who has caused the most, so
    /// that one user cannot push out everyone else's.
    ///
    /// # Errors
    ///
    /// Fails if a cluster request fails.
    pub async fn add(&self, item: &InboxItem) -> Result<(), ClientError> {
        let set = Command::new("HSET").key(&self.key).arg(&item.id).arg(item.to_stored().to_string());
        self.client.call(set.idempotent()).await?;
        let items = self.items().await?;
        let count = |item: &InboxItem| items.iter().filter(|it| it.by.id == item.by.id).count();
        match items.iter().filter(|_| items.len() > INBOX_ITEMS_MAX).max_by_key(|item| count(item)) {
            Some(oldest) => self.remove(&oldest.id).await,
            None => Ok(()),
        }
    }

    /// Removes an item, if it exists.
    ///
    /// # Errors
    ///
    /// Fails if the cluster request fails.
    pub async fn remove(&self, id: &str) -> Result<(), ClientError> {
        self.client.call(Command::new("HDEL").key(&self.key).arg(id).idempotent()).await.map(drop)
    }
}
