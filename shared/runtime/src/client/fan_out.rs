//! Commands sent to every primary.

use bytes::Bytes;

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
            let mut cursor = Some(Bytes::from_static(b"0"));
            while let Some(from) = cursor {
                let scan = Command::new("SCAN").arg(from).arg("MATCH").arg(pattern).arg("COUNT");
                let reply = self.call(scan.int(SCAN_COUNT).on_node(&shard.primary)).await?;
                let Some([Value::Bulk(next), Value::Array(page)]) = reply.elements() else {
                    return Err(ClientError::unexpected_reply("SCAN", &reply));
                };
                keys.extend(page.iter().cloned().filter_map(Value::into_bytes));
                cursor = (next != "0").then(|| next.clone());
            }
        }
        Ok(keys)
    }
}
