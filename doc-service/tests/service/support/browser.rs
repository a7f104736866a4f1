//! A browser that shows a sheet: it speaks the protocol of `/sheets/ID`, and keeps what it was told.

use std::collections::BTreeMap;

use futures_util::{SinkExt, StreamExt};
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::time::{Duration, timeout};
use rustidocs_sheet::Position;
use serde_json::{Map, Value, json};
use tokio_tungstenite::tungstenite::Message as Frame;
use tokio_tungstenite::{WebSocketStream, client_async};

use super::ws::Closed;

const TIMEOUT: Duration = Duration::from_secs(20);

/// A connected browser.
pub(crate) struct Browser {
    socket: WebSocketStream<TcpStream>,
    made: u64,
    /// The texts of the visible cells.
    cells: BTreeMap<(u64, u64), String>,
    /// The latest value of each field.
    pub(crate) latest: Map<String, Value>,
    /// Reasons of refusals.
    pub(crate) notes: Vec<Value>,
}

/// The row and column of a cell such as `B2`.
fn at(name: &str) -> Value {
    let Position { row, col } = Position::named(name).expect("a cell");
    json!([row, col])
}

/// Two corners.
pub(crate) fn range(one: &str, other: &str) -> Value {
    json!([at(one), at(other)])
}

impl Browser {
    /// Connects to a sheet, and says who it is.
    pub(crate) async fn open(address: &str, id: &str, name: &str) -> Browser {
        let mut browser = Browser::connect(address, id).await;
        browser.say(json!({ "do": "person", "name": name, "color": "#26a269", "year": 2026 })).await;
        browser.wait("the sheet", |browser| browser.latest.contains_key("view")).await;
        browser
    }

    /// Connects, and says nothing.
    pub(crate) async fn connect(address: &str, id: &str) -> Browser {
        let socket = TcpStream::connect(address).await.unwrap();
        let (socket, _) = client_async(format!("ws://{address}/sheets/{id}"), socket).await.unwrap();
        let (made, cells, latest, notes) = Default::default();
        Browser { socket, made, cells, latest, notes }
    }

    /// Sends a message without a number.
    pub(crate) async fn say(&mut self, message: Value) {
        self.send(Frame::Text(message.to_string().into())).await;
    }

    /// Sends any frame. If the connection is gone, nothing happens.
    pub(crate) async fn send(&mut self, frame: Frame) {
        let _ = timeout(TIMEOUT, self.socket.send(frame)).await.expect("the service reads");
    }

    /// Does something, and waits until it was carried out or refused. Returns its number.
    pub(crate) async fn does(&mut self, mut action: Value) -> u64 {
        self.made += 1;
        action["n"] = self.made.into();
        if action["sheet"].is_null() {
            action["sheet"] = self.latest["view"]["sheet"].clone();
        }
        self.say(action).await;
        let made = self.made;
        self.wait("it is done", |browser| browser.number("done") >= made).await;
        made
    }

    /// Types into a cell.
    pub(crate) async fn types(&mut self, cell: &str, text: &str) -> u64 {
        self.does(json!({ "do": "type", "at": at(cell), "text": text })).await
    }

    /// Selects cells.
    pub(crate) async fn selects(&mut self, one: &str, other: &str) {
        let sheet = self.latest["view"]["sheet"].clone();
        self.say(json!({ "do": "select", "sheet": sheet, "range": range(one, other) })).await;
    }

    /// The text that a cell shows.
    pub(crate) fn text(&self, cell: &str) -> &str {
        let Position { row, col } = Position::named(cell).expect("a cell");
        self.cells.get(&(row as u64, col as u64)).map_or("", |text| text)
    }

    /// A number that the service told.
    pub(crate) fn number(&self, field: &str) -> u64 {
        self.latest.get(field).and_then(Value::as_u64).unwrap_or(0)
    }

    /// Listens until a cell shows this text.
    pub(crate) async fn sees(&mut self, cell: &str, text: &str) {
        self.wait(&format!("{cell} shows {text:?}"), |browser| browser.text(cell) == text).await;
    }

    /// Listens until all its actions are saved.
    pub(crate) async fn saved(&mut self) {
        let made = self.made;
        self.wait("everything is saved", |browser| browser.number("saved") >= made).await;
    }

    /// Listens until something is so.
    pub(crate) async fn wait(&mut self, what: &str, is_so: impl Fn(&Browser) -> bool) {
        while !is_so(self) {
            match timeout(TIMEOUT, self.hear()).await {
                Ok(Ok(())) => {}
                Ok(Err(closed)) => panic!("{closed:?} while waiting until {what}"),
                Err(_) => panic!("waited in vain until {what}: {:?} {:?}", self.cells, self.notes),
            }
        }
    }

    /// Listens until the service closes the connection.
    pub(crate) async fn wait_closed(&mut self) -> Closed {
        loop {
            if let Err(closed) = timeout(TIMEOUT, self.hear()).await.expect("the service closes") {
                return closed;
            }
        }
    }

    /// Takes the next message.
    pub(crate) async fn hear(&mut self) -> Result<(), Closed> {
        match self.socket.next().await {
            Some(Ok(Frame::Text(text))) => self.take(serde_json::from_str(&text).unwrap()),
            Some(Ok(Frame::Close(Some(frame)))) => {
                return Err(Closed { code: frame.code.into(), reason: frame.reason.to_string() });
            }
            Some(Ok(_)) => {}
            Some(Err(_)) | None => return Err(Closed { code: 1006, reason: String::new() }),
        }
        Ok(())
    }

    fn take(&mut self, frame: Map<String, Value>) {
        if let Some(view) = frame.get("view") {
            self.cells.clear();
            self.take_cells(&view["cells"]);
        }
        if let Some(cells) = frame.get("cells") {
            self.take_cells(cells);
        }
        self.notes.extend(frame.get("notes").and_then(Value::as_array).into_iter().flatten().cloned());
        self.latest.extend(frame);
    }

    fn take_cells(&mut self, cells: &Value) {
        for cell in cells.as_array().into_iter().flatten() {
            let place = |part: usize| cell["at"][part].as_u64().unwrap();
            let text = cell["text"].as_str().unwrap_or_default().to_owned();
            self.cells.insert((place(0), place(1)), text);
        }
    }
}
