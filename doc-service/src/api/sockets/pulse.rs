//! Writes to a client that may want [signs of life](shared::protocol::pulse).

use std::pin::Pin;

use axum::extract::ws::{Message, Utf8Bytes, WebSocket};
use bytes::Bytes;
use futures_util::SinkExt;
use futures_util::stream::SplitSink;
use rustidocs_runtime::time::timeout;
use shared::protocol::pulse::{EVERY, PART_BYTES_MAX, PULSE, parts};

/// The wish of a client for signs of life.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Pulse {
    /// The client asked with `?pulse=1`.
    Wanted,
    /// The client knows only whole messages.
    Unwanted,
}

impl Pulse {
    /// Names the wish of a client.
    pub fn of(is_wanted: bool) -> Pulse {
        if is_wanted { Pulse::Wanted } else { Pulse::Unwanted }
    }

    /// Waits for `work`, and sends pulses meanwhile.
    pub async fn during<F: Future>(
        self,
        sink: &mut SplitSink<WebSocket, Message>,
        mut work: Pin<&mut F>,
    ) -> F::Output {
        if self == Pulse::Unwanted {
            return work.await;
        }
        loop {
            if let Ok(done) = timeout(EVERY, work.as_mut()).await {
                return done;
            }
            // The reader of the socket notices that it is gone.
            if sink.send(Message::Binary(Bytes::from_static(PULSE))).await.is_err() {
                return work.await;
            }
        }
    }

    /// Writes a message, in parts if it is long. The caller flushes.
    ///
    /// # Errors
    /// The connection is gone.
    pub async fn feed(
        self,
        sink: &mut SplitSink<WebSocket, Message>,
        message: Message,
    ) -> Result<(), axum::Error> {
        let is_long = |bytes: usize| self == Pulse::Wanted && bytes > PART_BYTES_MAX;
        let (bytes, end) = match message {
            Message::Binary(bytes) if is_long(bytes.len()) => (bytes, Message::Binary(Bytes::new())),
            Message::Text(text) if is_long(text.len()) => (text.into(), Message::Text(Utf8Bytes::default())),
            whole => return sink.feed(whole).await,
        };
        for part in parts(&bytes) {
            sink.feed(Message::Binary(part)).await?;
        }
        sink.feed(end).await
    }
}
