//! Benchmarks one client that appends to a text document over the JSON WebSocket.

use futures_util::{SinkExt, Stream, StreamExt};
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::time::Instant;
use serde_json::{Value, json};
use tokio::sync::Semaphore;
use tokio_tungstenite::client_async;
use tokio_tungstenite::tungstenite::{Error, Message};

use super::client::TargetDocument;
use super::cold_open;
use super::idle::paste_update;
use super::meter::Meter;

/// Sends `count` edits, with at most `in_flight` unanswered at a time. The document must end up with all of
/// them, in order.
pub(crate) async fn run(target: &TargetDocument, count: usize, in_flight: usize, meter: &Meter) -> Value {
    let mut expected = cold_open::upload(target, &paste_update("Numbers: ")).await;
    let words = Vec::from_iter((0..count).map(|number| format!("{number} ")));
    expected.extend(words.iter().map(String::as_str));
    let (mut sink, mut stream) = connect(target).await.split();
    next_of_type(&mut stream, "content").await;

    let started_at = Instant::now();
    let before = meter.cpu_ms();
    let window = Semaphore::new(in_flight);
    let sending = async {
        for (id, word) in words.iter().enumerate() {
            window.acquire().await.expect("the semaphore is never closed").forget();
            let edit = json!({ "id": id, "commands": [{ "do": "append", "text": word }] });
            sink.send(Message::text(edit.to_string())).await.expect("the service should accept messages");
        }
    };
    let receiving = async {
        for _ in 0..count {
            next_of_type(&mut stream, "result").await;
            window.add_permits(1);
        }
    };
    tokio::join!(sending, receiving);
    let seconds = started_at.elapsed().as_secs_f64();
    let cpu_ms = meter.cpu_ms_until_stored(before).await;

    let content = next_of_type(&mut connect(target).await, "content").await;
    assert!(content["text"] == expected, "edits were lost, repeated or reordered");
    json!({ "edits": count, "seconds": seconds, "cpu_ms": cpu_ms })
}

async fn connect(target: &TargetDocument) -> tokio_tungstenite::WebSocketStream<TcpStream> {
    let TargetDocument { server, document, .. } = target;
    let socket = TcpStream::connect(server).await.expect("the service should be listening");
    socket.set_nodelay(true).expect("failed to disable Nagle's algorithm");
    let url = format!("ws://{server}/api/v1/documents/{document}/events");
    client_async(url, socket).await.expect("the handshake failed").0
}

/// Returns the next message of this type, and skips all others.
async fn next_of_type(
    stream: &mut (impl Stream<Item = Result<Message, Error>> + Unpin),
    kind: &str,
) -> Value {
    loop {
        let message = stream.next().await.expect("the service closed the connection");
        let Message::Text(text) = message.expect("failed to read a message") else { continue };
        let message: Value = serde_json::from_str(&text).expect("the service should send JSON");
        assert!(message["type"] != "error", "{message}");
        if message["type"] == kind {
            return message;
        }
    }
}
