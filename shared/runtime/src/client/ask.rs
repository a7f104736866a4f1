//! One command for one node, for programs that administer a cluster.

use super::connection::Connection;
use super::{Address, ClientConfig};
use crate::time::{Duration, Instant};
use shared::resp::{Value, write};

/// Longest time for the answer, with connecting.
const ANSWER_MAX: Duration = Duration::from_secs(5);

impl ClientConfig {
    /// Sends a command to this node over a connection of its own, and reads the reply. It follows no
    /// redirect, and does not try again.
    ///
    /// # Errors
    /// A text for people: the node cannot be reached, or answers with an error.
    pub async fn ask(&self, node: &Address, words: &[&str]) -> Result<Value, String> {
        let deadline = Instant::now() + ANSWER_MAX;
        let failed = |why: std::io::Error| format!("{node}: {why}");
        let tls = match &self.encryption {
            Some(encryption) => Some(encryption.load().await?),
            None => None,
        };
        let opened = Connection::open(node.host(), node.port(), tls.as_ref(), deadline).await;
        let (mut connection, mut request) = (opened.map_err(failed)?, Vec::new());
        if let Some(password) = &self.password {
            write::request(&mut request, &["AUTH", self.username.as_deref().unwrap_or("default"), password]);
        }
        write::request(&mut request, words);
        connection.write(&request, deadline).await.map_err(failed)?;
        let mut read = async || match connection.read(deadline).await.map_err(failed)? {
            Value::Error(error) => Err(format!("{node} answers: {error}")),
            value => Ok(value),
        };
        if self.password.is_some() {
            read().await?;
        }
        read().await
    }
}
