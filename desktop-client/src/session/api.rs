//! Requests of pages and dialogs to the document service: pictures, versions, trash, links and members.

use bytes::Bytes;
use hyper::Method;
use serde::de::DeserializeOwned;
use serde_json::Value;
use tokio::sync::{mpsc, oneshot};

use super::changes::Topic;
use super::worker::Command;
use super::{DirectoryError, SendError, send};
use crate::i18n::tr;

/// Sends requests through the session's thread. Its futures need no runtime, so the window can await them.
#[derive(Debug, Clone)]
pub struct Api(pub(super) mpsc::Sender<Command>);

/// A request on its way.
#[derive(Debug)]
pub(super) struct Call {
    pub(super) method: Method,
    pub(super) path: String,
    pub(super) body: Body,
    pub(super) answer: oneshot::Sender<Result<Bytes, DirectoryError>>,
}

/// The body of a request.
#[derive(Debug, Clone, Default)]
pub enum Body {
    /// There is none.
    #[default]
    Empty,
    /// JSON.
    Json(Value),
    /// The bytes of a file.
    File(Bytes),
}

impl Api {
    /// Returns a channel that is signalled whenever the topic may have changed.
    pub async fn watch(&self, topic: Topic) -> mpsc::Receiver<()> {
        let (changed, changes) = mpsc::channel(1);
        let _ = self.0.send(Command::Watch(topic, changed)).await;
        changes
    }

    /// Returns the JSON at a path.
    ///
    /// # Errors
    ///
    /// As [`Api::call`].
    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, DirectoryError> {
        self.call(Method::GET, path, Value::Null).await
    }

    /// Returns one field of the JSON at a path.
    ///
    /// # Errors
    ///
    /// As [`Api::call`].
    pub async fn field<T: DeserializeOwned>(&self, path: &str, field: &str) -> Result<T, DirectoryError> {
        read(self.get::<Value>(path).await?.get_mut(field).map(Value::take).unwrap_or_default())
    }

    /// Sends a request, without a body if that is `Null`. After a change, the list of documents is read
    /// again.
    ///
    /// # Errors
    ///
    /// There is no document service, it cannot be reached, it refuses, or its answer has another shape.
    pub async fn call<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: Value,
    ) -> Result<T, DirectoryError> {
        let body = if body.is_null() { Body::Empty } else { Body::Json(body) };
        read(serde_json::from_slice(&self.bytes(method, path, body).await?).unwrap_or_default())
    }

    /// Sends a request, and returns the bytes of its answer.
    ///
    /// # Errors
    ///
    /// There is no document service, it cannot be reached, or it refuses.
    pub async fn bytes(&self, method: Method, path: &str, body: Body) -> Result<Bytes, DirectoryError> {
        let unsent = |error: SendError| DirectoryError::Unavailable(error.to_string());
        let (answer, answered) = oneshot::channel();
        send(&self.0, Command::Call(Call { method, path: path.to_owned(), body, answer })).map_err(unsent)?;
        answered.await.map_err(|_| unsent(SendError::Ended))?
    }

    /// Sends a request whose answer says nothing more than that it is done.
    ///
    /// # Errors
    ///
    /// As [`Api::call`].
    pub async fn change(&self, method: Method, path: &str, body: Value) -> Result<(), DirectoryError> {
        self.call::<Value>(method, path, body).await.map(drop)
    }
}

fn read<T: DeserializeOwned>(json: Value) -> Result<T, DirectoryError> {
    serde_json::from_value(json)
        .map_err(|_| DirectoryError::Refused(tr("The server’s answer cannot be read.").to_owned()))
}
