//! One-off commands to a single node, for cluster admin tools.

use super::connection::RespConnection;
use super::{Address, ClientConfig};
use crate::time::{Duration, Instant};
use crate::tls::TrustError;
use shared::resp::{ServerError, Value, write};

/// Reply timeout, including time to connect.
const ANSWER_MAX: Duration = Duration::from_secs(5);

/// The reason why [`ClientConfig::query_node`] failed.
#[derive(Debug, thiserror::Error)]
pub enum QueryError {
    /// The node replied with an error.
    #[error("{node} returned an error: {error}")]
    Rejected {
        /// The node.
        node: Address,
        /// Its reply.
        error: ServerError,
    },
    /// The node's certificate is not trusted. Contains the reason.
    #[error("{0}")]
    Untrusted(String),
    /// The node is unreachable, or did not reply in time. Contains the reason.
    #[error("{0}")]
    Unreachable(String),
}

impl QueryError {
    /// Returns the node's error reply, if it sent one.
    pub fn reply(&self) -> Option<&ServerError> {
        match self {
            QueryError::Rejected { error, .. } => Some(error),
            QueryError::Untrusted(_) | QueryError::Unreachable(_) => None,
        }
    }

    /// Returns true if the node did not accept the password, or its certificate is not trusted.
    pub fn is_authentication_failure(&self) -> bool {
        matches!(self, QueryError::Untrusted(_))
            || self.reply().is_some_and(|reply| reply.code() == "WRONGPASS")
    }

    fn from_io(node: &Address, error: &std::io::Error) -> QueryError {
        let message = format!("{node}: {error}");
        match TrustError::from_io_error(error) {
            None | Some(TrustError::Plain) => QueryError::Unreachable(message),
            Some(_) => QueryError::Untrusted(message),
        }
    }
}

impl From<QueryError> for String {
    fn from(error: QueryError) -> String {
        error.to_string()
    }
}

impl ClientConfig {
    /// Sends a command to this node on a dedicated connection and reads the reply. Does not follow redirects
    /// or retry.
    ///
    /// # Errors
    /// Fails if the node is unreachable or replies with an error.
    pub async fn query_node(&self, node: &Address, argv: &[&str]) -> Result<Value, QueryError> {
        let deadline = Instant::now() + ANSWER_MAX;
        let failed = |error: std::io::Error| QueryError::from_io(node, &error);
        let tls = match &self.encryption {
            Some(encryption) => Some(encryption.load().await.map_err(QueryError::Unreachable)?),
            None => None,
        };
        let opened = RespConnection::open(node.host(), node.port(), tls.as_ref(), deadline).await;
        let (mut connection, mut request) = (opened.map_err(failed)?, Vec::new());
        if let Some(password) = &self.password {
            write::request(&mut request, &["AUTH", self.username.as_deref().unwrap_or("default"), password]);
        }
        write::request(&mut request, argv);
        connection.write(&request, deadline).await.map_err(failed)?;
        let mut read = async || match connection.read(deadline).await.map_err(failed)? {
            Value::Error(error) => Err(QueryError::Rejected { node: node.clone(), error }),
            value => Ok(value),
        };
        if self.password.is_some() {
            read().await?;
        }
        read().await
    }
}
