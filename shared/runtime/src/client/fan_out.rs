//! Commands sent to every primary.

use bytes::Bytes;

use super::address::Address;
use super::command::Command;
use super::error::ClientError;
use super::handle::Client;
use shared::resp::Value;

/// Number of keys a node examines per scan page.
const SCAN_COUNT: i64 = 1_000;

impl Client {
    /// Returns the keys that match the glob `pattern`, scanning one primary after another.
    ///
    /// As with `SCAN`, a key may be returned twice. A key whose slot moves during the scan may be missed.
    ///
    /// # Errors
    ///
    /// As for [`Client::call`].
    pub async fn scan(&self, pattern: &str) -> Result<Vec<Bytes>, ClientError> {
        let mut keys = Vec::new();
        for shard in self.slot_map().shards() {
            let mut cursor = None;
            loop {
                keys.extend(self.scan_page(&shard.primary, pattern, &mut cursor).await?);
                if cursor.is_none() {
                    break;
                }
            }
        }
        Ok(keys)
    }

    /// Returns the next page of one node's matching keys. `cursor` is `None` before the first page and after
    /// the last one.
    ///
    /// # Errors
    ///
    /// As for [`Client::call`].
    pub async fn scan_page(
        &self,
        node: &Address,
        pattern: &str,
        cursor: &mut Option<Bytes>,
    ) -> Result<Vec<Bytes>, ClientError> {
        let scan = Command::new("SCAN").arg(cursor.as_deref().unwrap_or(b"0")).arg("MATCH").arg(pattern);
        let reply = self.call(scan.arg("COUNT").int(SCAN_COUNT).on_node(node)).await?;
        let Some([Value::Bulk(next), Value::Array(page)]) = reply.elements() else {
            return Err(ClientError::unexpected_reply("SCAN", &reply));
        };
        *cursor = (next != "0").then(|| next.clone());
        Ok(page.iter().cloned().filter_map(Value::into_bytes).collect())
    }
}
