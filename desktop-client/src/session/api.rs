//! Requests from pages and dialogs to the document service: images, versions, trash, links and members.

use bytes::Bytes;
use hyper::Method;
use rustidocs_document::api::Page;
use serde::de::DeserializeOwned;
use serde_json::Value;
use shared::limits::PAGE_ITEMS_MAX;
use tokio::sync::{mpsc, oneshot};

use super::changes::ChangeTopic;
use super::worker::SessionCommand;
use super::{DirectoryError, SendError, send};
use crate::i18n::tr;

/// Sends requests through the session thread. The returned futures do not require an async runtime, so the UI
/// can await them.
#[derive(Debug, Clone)]
pub struct Api(pub(super) mpsc::Sender<SessionCommand>);

/// An in-flight request.
#[derive(Debug)]
pub(super) struct ApiCall {
    pub(super) method: Method,
    pub(super) path: String,
    pub(super) body: Body,
    pub(super) answer: oneshot::Sender<Result<Bytes, DirectoryError>>,
}

/// The body of a request.
#[derive(Debug, Clone, Default)]
pub enum Body {
    /// No body.
    #[default]
    Empty,
    /// JSON.
    Json(Value),
    /// File contents.
    File(Bytes),
}

impl Api {
    /// Returns a client whose requests all fail, for widget tests.
    #[cfg(all(test, feature = "window"))]
    pub(crate) fn disconnected() -> Api {
        Api(mpsc::channel(1).0)
    }

    /// Returns a channel that is signaled whenever the topic may have changed.
    pub async fn watch(&self, topic: ChangeTopic) -> mpsc::Receiver<()> {
        let (changed, changes) = mpsc::channel(1);
        let _ = self.0.send(SessionCommand::Watch(topic, changed)).await;
        changes
    }

    /// Fetches a JSON response from the given path.
    ///
    /// # Errors
    ///
    /// See [`Api::call`].
    pub async fn get<T: DeserializeOwned>(&self, path: &str) -> Result<T, DirectoryError> {
        self.call(Method::GET, path, Value::Null).await
    }

    /// Fetches a JSON response from the given path and returns one of its fields.
    ///
    /// # Errors
    ///
    /// See [`Api::call`].
    pub async fn fetch_field<T: DeserializeOwned>(
        &self,
        path: &str,
        field: &str,
    ) -> Result<T, DirectoryError> {
        read(self.get::<Value>(path).await?.get_mut(field).map(Value::take).unwrap_or_default())
    }

    /// Fetches all pages of a list.
    ///
    /// # Errors
    ///
    /// See [`Api::call`].
    pub async fn list<T: DeserializeOwned>(&self, path: &str) -> Result<Vec<T>, DirectoryError> {
        Ok(self.get_all::<Page<T>>(path).await?.data)
    }

    /// Fetches all pages of a list that has further fields. Returns the first response, with the items of all
    /// pages.
    ///
    /// # Errors
    ///
    /// See [`Api::call`].
    pub async fn get_all<T: DeserializeOwned>(&self, path: &str) -> Result<T, DirectoryError> {
        let separator = if path.contains('?') { '&' } else { '?' };
        let path = format!("{path}{separator}limit={PAGE_ITEMS_MAX}");
        let mut response: Value = self.get(&path).await?;
        let mut all: Page<Value> = read(response.clone())?;
        while let Some(cursor) = &all.next_cursor {
            let page: Page<Value> = self.get(&format!("{path}&cursor={cursor}")).await?;
            all.data.extend(page.data);
            all.next_cursor = page.next_cursor;
        }
        response["data"] = all.data.into();
        response["next_cursor"] = Value::Null;
        read(response)
    }

    /// Sends a request, omitting the body if it is `Null`. The document list is refreshed after a change.
    ///
    /// # Errors
    ///
    /// Fails if the document service is not configured, is unreachable or rejects the request, or if the
    /// response has an unexpected format.
    pub async fn call<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: Value,
    ) -> Result<T, DirectoryError> {
        let body = if body.is_null() { Body::Empty } else { Body::Json(body) };
        read(serde_json::from_slice(&self.fetch_bytes(method, path, body).await?).unwrap_or_default())
    }

    /// Sends a request and returns the raw response body.
    ///
    /// # Errors
    ///
    /// Fails if the document service is not configured, is unreachable or rejects the request.
    pub async fn fetch_bytes(&self, method: Method, path: &str, body: Body) -> Result<Bytes, DirectoryError> {
        let unsent = |error: SendError| DirectoryError::Unavailable(error.to_string());
        let (answer, answered) = oneshot::channel();
        send(&self.0, SessionCommand::Call(ApiCall { method, path: path.to_owned(), body, answer }))
            .map_err(unsent)?;
        answered.await.map_err(|_| unsent(SendError::Ended))?
    }

    /// Sends a request and checks that it succeeded, ignoring the response body.
    ///
    /// # Errors
    ///
    /// See [`Api::call`].
    pub async fn send_command(&self, method: Method, path: &str, body: Value) -> Result<(), DirectoryError> {
        self.call::<Value>(method, path, body).await.map(drop)
    }
}

fn read<T: DeserializeOwned>(json: Value) -> Result<T, DirectoryError> {
    serde_json::from_value(json)
        .map_err(|_| DirectoryError::Rejected(tr("The server sent an invalid response.").to_owned()))
}
