//! The transports that send commands through the cluster: the document's channel, its stream, and
//! `docs:control`.

use std::collections::BTreeSet;
use std::io::{ErrorKind, Read, Write};
use std::net::TcpStream;
use std::thread;

use bytes::BytesMut;
use rustidocs_runtime::rng::random_id;
use rustidocs_runtime::testing::wait;
use rustidocs_runtime::time::{Duration, Instant};
use serde_json::{Value, json};
use shared::resp::{Protocol, ReplyDecoder, Value as Reply, write};

use super::{Answer, Answers, Broken};
use crate::contract::run::{POLL_INTERVAL, Run};

/// How long a client waits for an answer that pub/sub may have lost when a node failed.
const LOST_MESSAGE_TIMEOUT: Duration = Duration::from_secs(4);

/// A connection to a node that can fail at any time.
pub(crate) struct Connection {
    stream: TcpStream,
    decoder: ReplyDecoder,
    buffer: BytesMut,
}

/// A connection that has subscribed to channels with JSON messages.
pub(crate) struct Listener(Connection);

impl Connection {
    pub(crate) fn open(node: &str) -> Result<Connection, Broken> {
        let stream = TcpStream::connect(node).map_err(|_| Broken)?;
        stream.set_nodelay(true).map_err(|_| Broken)?;
        stream.set_read_timeout(Some(POLL_INTERVAL)).map_err(|_| Broken)?;
        Ok(Connection { stream, decoder: ReplyDecoder::new(Protocol::Resp2), buffer: BytesMut::new() })
    }

    /// Connects to the primary that stores a document.
    pub(super) fn open_primary(run: &Run, document: &str) -> Result<Connection, Broken> {
        let key = format!("doc:{{{document}}}");
        let try_node = |node: &String| {
            let mut connection = Connection::open(node).ok()?;
            connection.call(&["EXISTS", &key]).ok().map(|_| connection)
        };
        run.nodes.iter().find_map(try_node).ok_or(Broken)
    }

    /// Sends a command, and returns its reply unless that is an error.
    pub(crate) fn call(&mut self, command: &[&str]) -> Result<Reply, Broken> {
        self.pipeline(&[command.to_vec()])?.pop().ok_or(Broken)
    }

    /// Sends commands at once, and returns their replies unless one is an error.
    pub(super) fn pipeline(&mut self, commands: &[Vec<&str>]) -> Result<Vec<Reply>, Broken> {
        let mut bytes = Vec::new();
        for command in commands {
            write::request(&mut bytes, command);
        }
        self.stream.write_all(&bytes).map_err(|_| Broken)?;

        let deadline = Instant::now() + wait::TIMEOUT;
        let mut replies = Vec::new();
        while replies.len() < commands.len() {
            match self.receive()? {
                Some(reply) => replies.push(reply.into_result().map_err(|_| Broken)?),
                None if Instant::now() > deadline => return Err(Broken),
                None => {}
            }
        }
        Ok(replies)
    }

    /// Returns true once this connection's writes are on the disks of the primary and its replica.
    pub(super) fn wait_until_saved(&mut self) -> Result<bool, Broken> {
        let copies = self.call(&["WAITAOF", "1", "1", "1000"])?;
        Ok(copies.elements().unwrap().iter().all(|count| count.as_int() == Some(1)))
    }

    /// Returns the next reply, if it arrives soon.
    fn receive(&mut self) -> Result<Option<Reply>, Broken> {
        loop {
            if let Some(reply) = self.decoder.next(&mut self.buffer).expect("the node sent an invalid reply")
            {
                return Ok(Some(reply));
            }
            let mut chunk = [0; 16 * 1024];
            match self.stream.read(&mut chunk) {
                Err(error) if error.kind() == ErrorKind::WouldBlock => return Ok(None),
                Ok(0) | Err(_) => return Err(Broken),
                Ok(length) => self.buffer.extend_from_slice(&chunk[..length]),
            }
        }
    }
}

impl Listener {
    pub(crate) fn subscribe(node: &str, channels: &[&str]) -> Result<Listener, Broken> {
        let mut connection = Connection::open(node)?;
        connection.pipeline(&Vec::from_iter(channels.iter().map(|channel| vec!["SUBSCRIBE", channel])))?;
        Ok(Listener(connection))
    }

    /// Returns the next message, if one arrives soon.
    pub(crate) fn receive(&mut self) -> Result<Option<Value>, Broken> {
        let Some(push) = self.0.receive()? else { return Ok(None) };
        let payload = push.elements().and_then(|parts| parts.get(2)?.as_str());
        Ok(payload.map(|json| serde_json::from_str(json).unwrap()))
    }
}

pub(super) fn publish(answers: &mut Answers<'_>) -> Result<(), Broken> {
    let channel = format!("doc:{{{}}}", answers.target.document);
    request_by_publishing(answers, &channel, |_| {}, Answer::from_message)
}

pub(super) fn publish_on_control(answers: &mut Answers<'_>) -> Result<(), Broken> {
    let document = answers.target.document;
    let address = |message: &mut Value| {
        message["op"] = json!("commands");
        message["document"] = json!(document);
    };
    let interpret = |reply: &Value| Some(reply.get("error").map_or(Answer::Applied, Answer::from_error));
    request_by_publishing(answers, "docs:control", address, interpret)
}

fn request_by_publishing(
    answers: &mut Answers<'_>,
    channel: &str,
    address: impl Fn(&mut Value),
    interpret: fn(&Value) -> Option<Answer>,
) -> Result<(), Broken> {
    let target = answers.target;
    let reply = format!("doc:{{{}}}:{}", target.document, random_id());
    let sent_at = Instant::now();
    let mut listener = Listener::subscribe(target.nodes[0], &[&reply])?;

    let mut messages = Vec::new();
    for edit in answers.edits {
        let mut message = edit.message();
        message["reply"] = json!(reply);
        address(&mut message);
        messages.push(message.to_string());
    }
    let commands: Vec<_> = messages.iter().map(|message| vec!["PUBLISH", channel, message]).collect();
    // Identical messages have no order, so they are spread over two nodes, as if from two clients.
    let split = if answers.edits[0].id.is_none() { commands.len() / 2 } else { 0 };
    Connection::open(target.nodes[0])?.pipeline(&commands[..split])?;
    Connection::open(target.nodes[1])?.pipeline(&commands[split..])?;

    let mut answered_entries = BTreeSet::new();
    while answers.is_waiting() {
        if sent_at.elapsed() > LOST_MESSAGE_TIMEOUT && target.run.has_node_failed_since(sent_at) {
            return Err(Broken);
        }
        if let Some(message) = listener.receive()?
            && let Some(answer) = interpret(&message)
        {
            // A repeated answer must not be taken for that of an identical message.
            let is_repeat =
                message["entry"].as_str().is_some_and(|entry| !answered_entries.insert(entry.to_owned()));
            if !(is_repeat && target.run.has_faults) {
                answers.record(&message["id"], answer);
            }
        }
    }
    Ok(())
}

/// Adds the edits to the stream. Once they are saved, their results must arrive even after a failover.
pub(super) fn add_to_stream(answers: &mut Answers<'_>) -> Result<(), Broken> {
    let target = answers.target;
    let edits_key = format!("doc:{{{}}}:edits", target.document);
    let results_key = format!("doc:{{{}}}:results", target.document);
    let mut connection = Connection::open_primary(target.run, target.document)?;
    let latest = connection.call(&["XREVRANGE", &results_key, "+", "-", "COUNT", "1"])?;
    let mut cursor = stream_entries(&latest).pop().map_or("0".to_owned(), |(id, _)| id);

    let messages: Vec<String> = answers.edits.iter().map(|edit| edit.message().to_string()).collect();
    let commands: Vec<_> = messages.iter().map(|json| vec!["XADD", &edits_key, "*", "json", json]).collect();
    let entries = connection.pipeline(&commands)?;
    let is_saved = connection.wait_until_saved()?;

    while answers.is_waiting() {
        let Ok(streams) = connection.call(&["XREAD", "BLOCK", "1000", "STREAMS", &results_key, &cursor])
        else {
            if !is_saved {
                return Err(Broken);
            }
            thread::sleep(POLL_INTERVAL);
            connection = Connection::open_primary(target.run, target.document).unwrap_or(connection);
            continue;
        };
        let Some([stream]) = streams.elements() else { continue };

        for (id, result) in stream_entries(&stream.elements().unwrap()[1]) {
            cursor = id;
            if entries.iter().any(|entry| entry.as_str() == result["entry"].as_str())
                && let Some(answer) = Answer::from_message(&result)
            {
                answers.record(&result["id"], answer);
            }
        }
    }
    Ok(())
}

/// Returns the id and the `json` field of each entry.
fn stream_entries(entries: &Reply) -> Vec<(String, Value)> {
    let parse = |entry: &Reply| {
        let [id, fields] = entry.elements()? else { return None };
        let json = serde_json::from_str(fields.field("json")?.as_str()?).ok()?;
        Some((id.as_str()?.to_owned(), json))
    };
    let entries = entries.elements().unwrap_or_default().iter();
    entries.map(|entry| parse(entry).unwrap_or_else(|| panic!("malformed result: {entry}"))).collect()
}
