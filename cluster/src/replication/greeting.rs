//! Greeting: a node connects to another one, logs in, and says what it wants. A replica also reports the
//! state of its log.

use std::io;
use std::sync::Arc;

use bytes::BytesMut;
use persistence::{Offsets, Store};
use rustidocs_runtime::net::TcpStream;
use shared::epoch::Epoch;
use shared::node_id::NodeId;
use shared::resp::reply::ReplyDecoder;
use shared::resp::{Protocol, Value, write};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::frame::{INCOMPLETE, LINK_VERSION};
use crate::node::Node;
use crate::topology::Source;

/// The reason why the other node did not accept the greeting.
#[derive(Debug, thiserror::Error)]
pub(crate) enum GreetingError {
    #[error("cannot be reached: {0}")]
    Io(#[from] io::Error),
    #[error("answered: {0}")]
    Refused(String),
    #[error("sent what is no reply")]
    Protocol,
    #[error("does not know the commands of replication")]
    Foreign,
}

/// Connects to a Redis or Valkey, and says all that comes before PSYNC.
pub(super) async fn greet_foreign(
    node: &Node,
    source: &Source,
) -> Result<(TcpStream, BytesMut), GreetingError> {
    let (mut stream, mut input) = (connect(node, source).await?, BytesMut::new());
    let port = node.port_for_nodes(node.config().tls.replication).to_string();
    let words = ["REPLCONF", "listening-port", &port, "capa", "eof", "capa", "psync2"].map(str::as_bytes);
    greet(node, &mut stream, &mut input, &words).await.map_err(GreetingError::of_replsync)?;
    // Without this, Valkey uses an older format, in which no field can expire. Redis does not know the
    // option.
    let mut request = Vec::new();
    encode(&mut request, &[b"REPLCONF", b"version", b"9.0.0"]);
    match ask(&mut stream, &mut input, &request, 1).await {
        Ok(_) | Err(GreetingError::Refused(_)) => Ok((stream, input)),
        Err(error) => Err(error),
    }
}

impl GreetingError {
    /// Recognises the answer of a server that does not know the command.
    fn of_replsync(self) -> GreetingError {
        match self {
            GreetingError::Refused(why) if why.starts_with("ERR unknown command") => GreetingError::Foreign,
            other => other,
        }
    }
}

async fn connect(node: &Node, source: &Source) -> Result<TcpStream, GreetingError> {
    let tls = node.tls.for_nodes(node.config().tls.replication)?;
    Ok(TcpStream::connect_with(&source.host, source.port, tls.as_ref()).await?)
}

/// Sends a request and returns its answer. AUTH comes first if this node has a password for other nodes
/// (`masterauth`). Bytes that came after the answer stay in `input`.
pub(crate) async fn greet(
    node: &Node,
    stream: &mut TcpStream,
    input: &mut BytesMut,
    words: &[&[u8]],
) -> Result<Value, GreetingError> {
    let mut request = Vec::new();
    let answers = 1 + usize::from(authenticate(node, &mut request));
    encode(&mut request, words);
    ask(stream, input, &request, answers).await
}

/// Sends this many requests, and returns the answer to the last one.
async fn ask(
    stream: &mut TcpStream,
    input: &mut BytesMut,
    requests: &[u8],
    mut answers: usize,
) -> Result<Value, GreetingError> {
    stream.write_all(requests).await?;
    let mut decoder = ReplyDecoder::new(Protocol::Resp2);
    loop {
        match decoder.next(input).map_err(|_| GreetingError::Protocol)? {
            Some(Value::Error(error)) => return Err(GreetingError::Refused(error.to_string())),
            Some(answer) => {
                answers -= 1;
                if answers == 0 {
                    return Ok(answer);
                }
            }
            None if stream.read_buf(input).await? == 0 => {
                return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into());
            }
            None => {}
        }
    }
}

/// Adds AUTH to the request, if this node has a password for other nodes. Returns true if it did.
fn authenticate(node: &Node, request: &mut Vec<u8>) -> bool {
    let settings = node.settings();
    let setting = |name: &str| settings.get(name).unwrap_or_default();
    let (user, password) = (setting("masteruser"), setting("masterauth"));
    match (user.is_empty(), password.is_empty()) {
        (_, true) => return false,
        (true, false) => encode(request, &[b"AUTH", password.as_bytes()]),
        (false, false) => encode(request, &[b"AUTH", user.as_bytes(), password.as_bytes()]),
    }
    true
}

/// Encodes a request with these words.
fn encode(out: &mut Vec<u8>, words: &[&[u8]]) {
    write::array(out, words.len());
    words.iter().for_each(|word| write::bulk(out, word));
}

/// Connects to a primary and reports the state of this replica. Returns the connection and the bytes that
/// were already read of its stream. In a cluster, it also returns the name and the term of the primary.
pub(super) async fn ask_to_follow(
    node: &Arc<Node>,
    store: &Store,
    source: &Source,
) -> Result<(TcpStream, BytesMut, Option<(NodeId, Epoch)>), GreetingError> {
    let encrypted = node.config().tls.replication;
    let mut stream = connect(node, source).await?;
    let ends: Vec<String> = held(node, store).iter().map(u64::to_string).collect();
    let (version, port) = (LINK_VERSION.to_string(), node.port_for_nodes(encrypted).to_string());
    let (history, ends) = (store.history().encode(), ends.join(" "));
    let my_id = node.bus.as_ref().map_or_else(|| "-".to_owned(), |bus| bus.my_id().to_string());
    let store_id = store.id().to_string();
    // -1 means that the log was never in sync with a primary. No primary has this term.
    let of_log = node.bus.as_ref().and_then(|bus| bus.read(|engine| engine.log_term()));
    let term = of_log.map_or_else(|| "-1".to_owned(), |term| term.to_string());
    let run = node.bus.as_ref().map_or(0, |bus| bus.read(|engine| engine.run().0)).to_string();
    let words =
        ["REPLSYNC", &version, &port, &history, &ends, &my_id, &store_id, &term, &run].map(str::as_bytes);
    let mut input = BytesMut::new();
    let answer = greet(node, &mut stream, &mut input, &words).await.map_err(GreetingError::of_replsync)?;
    Ok((stream, input, answer.as_str().and_then(named)))
}

/// Parses `SYNC node term`.
fn named(answer: &str) -> Option<(NodeId, Epoch)> {
    let (primary, term) = answer.strip_prefix("SYNC ")?.split_once(' ')?;
    Some((primary.parse().ok()?, Epoch(term.parse().ok()?)))
}

/// The end of this replica's data in each range. It is [`INCOMPLETE`] if the last sync of the range was
/// interrupted, or if the range differs from the primary's. Such a range gets a full sync.
fn held(node: &Node, store: &Store) -> Offsets {
    let mut ends = store.ends();
    let digests = &node.replication.digests;
    let comes_whole = |range| store.is_receiving(range) || digests.is_asked(range);
    for (range, end) in ends.iter_mut().enumerate().filter(|(range, _)| comes_whole(*range)) {
        tracing::debug!(range, "has a part of this range only, or another");
        *end = INCOMPLETE;
    }
    ends
}
