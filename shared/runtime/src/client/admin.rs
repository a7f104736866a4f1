//! One-off commands to a single node, for cluster admin tools.

use super::connection::RespConnection;
use super::{Address, ClientConfig};
use crate::time::{Duration, Instant};
use shared::resp::{Value, write};

/// Reply timeout, including time to connect.
const ANSWER_MAX: Duration = Duration::from_secs(5);

impl ClientConfig {
    /// Sends a command to this node on a dedicated connection and reads the reply. Does not follow redirects
    /// or retry.
    ///
    /// # Errors
    /// Fails with a human-readable message if the node is unreachable or replies with an error.
    pub async fn query_node(&self, node: &Address, words: &[&str]) -> Result<Value, String> {
        let deadline = Instant::now() + ANSWER_MAX;
        let failed = |why: std::io::Error| format!("{node}: {why}");
        let tls = match &self.encryption {
            Some(encryption) => Some(encryption.load().await?),
            None => None,
        };
        let opened = RespConnection::open(node.host(), node.port(), tls.as_ref(), deadline).await;
        let (mut connection, mut request) = (opened.map_err(failed)?, Vec::new());
        if let Some(password) = &self.password {
            write::request(&mut request, &["AUTH", self.username.as_deref().unwrap_or("default"), password]);
        }
        write::request(&mut request, words);
        connection.write(&request, deadline).await.map_err(failed)?;
        let mut read = async || match connection.read(deadline).await.map_err(failed)? {
            Value::Error(error) => Err(format!("{node} returned an error: {error}")),
            value => Ok(value),
        };
        if self.password.is_some() {
            read().await?;
        }
        read().await
    }
}
