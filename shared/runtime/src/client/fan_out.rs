//! Commands sent to every primary.

use bytes::Bytes;
use futures_util::future::join_all;

use super::address::Address;
use super::command::Command;
use super::error::ClientError;
use super::handle::Client;
use shared::resp::Value;

/// Number of keys a node examines per scan page.
const SCAN_COUNT: i64 = 1_000;

impl Client {
    /// Number of keys in the cluster.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`Client::call`], or [`ClientError::UnexpectedReply`] if a reply is not a
    /// count.
    pub async fn dbsize(&self) -> Result<u64, ClientError> {
        let (map, mut keys) = (self.slot_map(), 0);
        let calls = map.shards().iter().map(|it| self.call(Command::new("DBSIZE").on_node(&it.primary)));
        for answer in join_all(calls).await {
            let answer = answer?;
            let count = answer.as_int().and_then(|count| u64::try_from(count).ok());
            keys += count.ok_or_else(|| ClientError::unexpected_reply("DBSIZE", &answer))?;
        }
        Ok(keys)
    }

    /// Scans all keys matching a glob pattern, one node at a time. As with `SCAN`, a key may be returned more
    /// than once. A key that migrates during the scan may be missed.
    pub fn scan(&self, pattern: &str) -> Scan {
        let nodes = self.slot_map().shards().iter().map(|shard| shard.primary.clone()).rev().collect();
        Scan { client: self.clone(), pattern: pattern.to_owned(), nodes, cursor: Bytes::from_static(b"0") }
    }
}

/// A scan of all keys.
#[derive(Debug)]
pub struct Scan {
    client: Client,
    pattern: String,
    /// Nodes left to scan. The last element is the node currently being scanned.
    nodes: Vec<Address>,
    cursor: Bytes,
}

impl Scan {
    /// Returns the next page, which may be empty, or `None` when the scan is complete.
    ///
    /// # Errors
    ///
    /// Returns the same errors as [`Client::call`], or [`ClientError::UnexpectedReply`] if the reply is not a
    /// scan page. The next call retries the same page.
    pub async fn next_page(&mut self) -> Result<Option<Vec<Bytes>>, ClientError> {
        let Some(node) = self.nodes.last() else { return Ok(None) };
        let command = Command::new("SCAN")
            .arg(&self.cursor)
            .arg("MATCH")
            .arg(&self.pattern)
            .arg("COUNT")
            .int(SCAN_COUNT);
        let answer = self.client.call(command.on_node(node)).await?;
        let unexpected = ClientError::unexpected_reply("SCAN", &answer);
        let mut parts = answer.into_elements().unwrap_or_default().into_iter();
        let cursor = parts.next().and_then(Value::into_bytes);
        let (cursor, keys) = cursor.zip(parts.next().and_then(Value::into_elements)).ok_or(unexpected)?;
        if &cursor[..] == b"0" {
            self.nodes.pop();
        }
        self.cursor = cursor;
        Ok(Some(keys.into_iter().filter_map(Value::into_bytes).collect()))
    }

    /// Collects all remaining keys.
    ///
    /// # Errors
    ///
    /// Returns the first error from [`Self::next_page`].
    pub async fn all(mut self) -> Result<Vec<Bytes>, ClientError> {
        let mut keys = Vec::new();
        while let Some(page) = self.next_page().await? {
            keys.extend(page);
        }
        Ok(keys)
    }
}
