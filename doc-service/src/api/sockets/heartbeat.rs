//! Writes to a client, with optional [heartbeats](shared::protocol::heartbeat).

use std::pin::Pin;

use axum::extract::ws::{Message, Utf8Bytes, WebSocket};
use bytes::Bytes;
use futures_util::SinkExt;
use futures_util::stream::SplitSink;
use rustidocs_runtime::time::timeout;
use shared::protocol::heartbeat::{EVERY, PART_BYTES_MAX, PULSE, split_into_fragments};

/// Whether a client requested heartbeats.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Deserialize)]
pub enum HeartbeatMode {
    /// The client requested heartbeats with `?pulse=1`.
    #[serde(rename = "1", alias = "true")]
    Wanted,
    /// The client only understands complete messages.
    #[default]
    #[serde(rename = "0", alias = "false")]
    Unwanted,
}

impl HeartbeatMode {
    /// Awaits `work`, sending heartbeats until it completes.
    pub async fn run_with_heartbeats<F: Future>(
        self,
        sink: &mut SplitSink<WebSocket, Message>,
        mut work: Pin<&mut F>,
    ) -> F::Output {
        if self == HeartbeatMode::Unwanted {
            return work.await;
        }
        loop {
            if let Ok(done) = timeout(EVERY, work.as_mut()).await {
                return done;
            }
            // The socket's reader will notice the disconnect.
            if sink.send(Message::Binary(Bytes::from_static(PULSE))).await.is_err() {
                return work.await;
            }
        }
    }

    /// Writes a message, splitting it into chunks if it is large. The caller is responsible for flushing.
    ///
    /// # Errors
    /// Fails if the connection has closed.
    pub async fn write_chunked(
        self,
        sink: &mut SplitSink<WebSocket, Message>,
        message: Message,
    ) -> Result<(), axum::Error> {
        let is_long = |bytes: usize| self == HeartbeatMode::Wanted && bytes > PART_BYTES_MAX;
        let (bytes, end) = match message {
            Message::Binary(bytes) if is_long(bytes.len()) => (bytes, Message::Binary(Bytes::new())),
            Message::Text(text) if is_long(text.len()) => (text.into(), Message::Text(Utf8Bytes::default())),
            whole => return sink.feed(whole).await,
        };
        for part in split_into_fragments(&bytes) {
            sink.feed(Message::Binary(part)).await?;
        }
        sink.feed(end).await
    }
}
