//! A simulated web client for spreadsheets. It implements the `/documents/ID/view` protocol and records the
//! updates that it receives.

use std::collections::BTreeMap;

use futures_util::{SinkExt, StreamExt};
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::time::{Duration, timeout};
use rustidocs_sheet::Position;
use serde_json::{Map, Value, json};
use tokio_tungstenite::tungstenite::Message as Frame;
use tokio_tungstenite::{WebSocketStream, client_async};

use super::ws::SocketClosed;

const TIMEOUT: Duration = Duration::from_secs(20);

/// Time limit for a condition to hold. Unlike a limit per message, keepalives do not extend it.
const WAIT_MAX: Duration = Duration::from_secs(120);

/// A connected web client.
pub(crate) struct Browser {
    socket: WebSocketStream<TcpStream>,
    made: u64,
    /// Text of the visible cells.
    cells: BTreeMap<(u64, u64), String>,
    /// The latest value of each field.
    pub(crate) latest: Map<String, Value>,
    /// Rejection reasons.
    pub(crate) notes: Vec<Value>,
}

/// The row and column of a cell such as `B2`.
fn at(name: &str) -> Value {
    let Position { row, col } = Position::from_a1(name).expect("invalid cell address");
    json!([row, col])
}

/// A range, given by two corners.
pub(crate) fn range(one: &str, other: &str) -> Value {
    json!([at(one), at(other)])
}

impl Browser {
    /// Connects to a spreadsheet and sends the user's identity.
    pub(crate) async fn open(address: &str, id: &str, name: &str) -> Browser {
        let mut browser = Browser::connect(address, id).await;
        browser.send_json(json!({ "do": "person", "name": name, "color": "#26a269", "year": 2026 })).await;
        browser.wait("the sheet", |browser| browser.latest.contains_key("view")).await;
        browser
    }

    /// Connects without sending anything. The id can be followed by a query.
    pub(crate) async fn connect(address: &str, id: &str) -> Browser {
        let (id, query) = id.split_once('?').unwrap_or((id, ""));
        let socket = TcpStream::connect(address).await.unwrap();
        let (socket, _) =
            client_async(format!("ws://{address}/api/v1/documents/{id}/view?{query}"), socket).await.unwrap();
        let (made, cells, latest, notes) = Default::default();
        Browser { socket, made, cells, latest, notes }
    }

    /// Sends a message without a sequence number.
    pub(crate) async fn send_json(&mut self, message: Value) {
        self.send(Frame::Text(message.to_string().into())).await;
    }

    /// Sends a raw frame. Does nothing if disconnected.
    pub(crate) async fn send(&mut self, frame: Frame) {
        let _ = timeout(TIMEOUT, self.socket.send(frame)).await.expect("timed out sending to the service");
    }

    /// Sends an action and waits until it is applied or rejected. Returns the action's sequence number.
    pub(crate) async fn perform(&mut self, mut action: Value) -> u64 {
        self.made += 1;
        action["n"] = self.made.into();
        if action["sheet"].is_null() {
            action["sheet"] = self.latest["view"]["sheet"].clone();
        }
        self.send_json(action).await;
        let made = self.made;
        self.wait("it is done", |browser| browser.number("done") >= made).await;
        made
    }

    /// Types into a cell.
    pub(crate) async fn type_into(&mut self, cell: &str, text: &str) -> u64 {
        self.perform(json!({ "do": "type", "cell": at(cell), "text": text })).await
    }

    /// Selects cells.
    pub(crate) async fn select(&mut self, one: &str, other: &str) {
        let sheet = self.latest["view"]["sheet"].clone();
        self.send_json(json!({ "do": "select", "sheet": sheet, "range": range(one, other) })).await;
    }

    /// A cell's displayed text.
    pub(crate) fn text(&self, cell: &str) -> &str {
        let Position { row, col } = Position::from_a1(cell).expect("invalid cell address");
        self.cells.get(&(row as u64, col as u64)).map_or("", |text| text)
    }

    /// Returns the latest value that the service sent for a numeric field.
    pub(crate) fn number(&self, field: &str) -> u64 {
        self.latest.get(field).and_then(Value::as_u64).unwrap_or(0)
    }

    /// Waits until a cell shows this text.
    pub(crate) async fn wait_for_text(&mut self, cell: &str, text: &str) {
        self.wait(&format!("{cell} shows {text:?}"), |browser| browser.text(cell) == text).await;
    }

    /// Waits until all of this client's actions are saved.
    pub(crate) async fn wait_saved(&mut self) {
        let made = self.made;
        self.wait("everything is saved", |browser| browser.number("saved") >= made).await;
    }

    /// Waits until a condition holds.
    pub(crate) async fn wait(&mut self, what: &str, is_so: impl Fn(&Browser) -> bool) {
        let waiting = async {
            while !is_so(self) {
                if let Err(closed) = self.receive().await {
                    panic!("{closed:?} while waiting until {what}");
                }
            }
        };
        if timeout(WAIT_MAX, waiting).await.is_err() {
            panic!("timed out waiting until {what}: {:?} {:?}", self.cells, self.notes);
        }
    }

    /// Waits until the service closes the connection.
    pub(crate) async fn wait_closed(&mut self) -> SocketClosed {
        let closing = async {
            loop {
                if let Err(closed) = self.receive().await {
                    return closed;
                }
            }
        };
        timeout(WAIT_MAX, closing).await.expect("the service should close the connection")
    }

    /// Receives the next message.
    pub(crate) async fn receive(&mut self) -> Result<(), SocketClosed> {
        match self.socket.next().await {
            Some(Ok(Frame::Text(text))) => self.handle_frame(serde_json::from_str(&text).unwrap()),
            Some(Ok(Frame::Close(Some(frame)))) => {
                return Err(SocketClosed { code: frame.code.into(), reason: frame.reason.to_string() });
            }
            Some(Ok(_)) => {}
            Some(Err(_)) | None => return Err(SocketClosed { code: 1006, reason: String::new() }),
        }
        Ok(())
    }

    fn handle_frame(&mut self, frame: Map<String, Value>) {
        if let Some(view) = frame.get("view") {
            self.cells.clear();
            self.update_cells(&view["cells"]);
        }
        if let Some(cells) = frame.get("cells") {
            self.update_cells(cells);
        }
        self.notes.extend(frame.get("notes").and_then(Value::as_array).into_iter().flatten().cloned());
        self.latest.extend(frame);
    }

    fn update_cells(&mut self, cells: &Value) {
        for cell in cells.as_array().into_iter().flatten() {
            let place = |part: usize| cell["at"][part].as_u64().unwrap();
            let text = cell["text"].as_str().unwrap_or_default().to_owned();
            self.cells.insert((place(0), place(1)), text);
        }
    }
}
