//! The replication handshake, in which a node connects to a peer, authenticates, and sends its request. A
//! replica also reports its log state.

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
use crate::topology::PrimaryAddress;

/// The reason a handshake failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum HandshakeError {
    #[error("cannot be reached: {0}")]
    Io(#[from] io::Error),
    #[error("answered: {0}")]
    Rejected(String),
    #[error("sent an invalid reply")]
    Protocol,
    #[error("does not support the replication commands")]
    Foreign,
}

/// Connects to Redis or Valkey and performs the handshake up to PSYNC.
pub(super) async fn foreign_handshake(
    node: &Node,
    source: &PrimaryAddress,
) -> Result<(TcpStream, BytesMut), HandshakeError> {
    let (mut stream, mut input) = (connect(node, source).await?, BytesMut::new());
    let port = node.internode_port(node.config().tls.replication).to_string();
    let argv = ["REPLCONF", "listening-port", &port, "capa", "eof", "capa", "psync2"].map(str::as_bytes);
    send_handshake(node, &mut stream, &mut input, &argv).await.map_err(HandshakeError::classify_replsync)?;
    // Without this, Valkey uses an older format with no field expiry. Redis does not support the option.
    let mut request = Vec::new();
    write::request(&mut request, &["REPLCONF", "version", "9.0.0"]);
    match exchange(&mut stream, &mut input, &request, 1).await {
        Ok(_) | Err(HandshakeError::Rejected(_)) => Ok((stream, input)),
        Err(error) => Err(error),
    }
}

impl HandshakeError {
    /// Detects an unknown-command reply.
    fn classify_replsync(self) -> HandshakeError {
        match self {
            HandshakeError::Rejected(why) if why.starts_with("ERR unknown command") => {
                HandshakeError::Foreign
            }
            other => other,
        }
    }
}

async fn connect(node: &Node, source: &PrimaryAddress) -> Result<TcpStream, HandshakeError> {
    let tls = node.tls.internode_context(node.config().tls.replication)?;
    Ok(TcpStream::connect_with(&source.host, source.port, tls.as_ref()).await?)
}

/// Sends a request and returns the reply, sending AUTH first if `masterauth` is set. Any bytes after the
/// reply remain in `input`.
pub(crate) async fn send_handshake(
    node: &Node,
    stream: &mut TcpStream,
    input: &mut BytesMut,
    argv: &[&[u8]],
) -> Result<Value, HandshakeError> {
    let mut request = Vec::new();
    let answers = 1 + usize::from(authenticate(node, &mut request));
    write::request(&mut request, argv);
    exchange(stream, input, &request, answers).await
}

/// Sends the given number of requests and returns the last reply.
async fn exchange(
    stream: &mut TcpStream,
    input: &mut BytesMut,
    requests: &[u8],
    mut answers: usize,
) -> Result<Value, HandshakeError> {
    stream.write_all(requests).await?;
    let mut decoder = ReplyDecoder::new(Protocol::Resp2);
    loop {
        match decoder.next(input).map_err(|_| HandshakeError::Protocol)? {
            Some(Value::Error(error)) => return Err(HandshakeError::Rejected(error.to_string())),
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

/// Appends an AUTH command if this node has a password for connecting to other nodes. Returns true if the
/// command was appended.
pub(crate) fn authenticate(node: &Node, request: &mut Vec<u8>) -> bool {
    let settings = node.settings();
    let setting = |name: &str| settings.get(name).unwrap_or_default();
    let (user, password) = (setting("masteruser"), setting("masterauth"));
    match (user.is_empty(), password.is_empty()) {
        (_, true) => return false,
        (true, false) => write::request(request, &["AUTH", password]),
        (false, false) => write::request(request, &["AUTH", user, password]),
    }
    true
}

/// Connects to a primary and reports this replica's state. Returns the connection and any bytes already read,
/// plus the primary's ID and term in cluster mode.
pub(super) async fn request_sync(
    node: &Arc<Node>,
    store: &Store,
    source: &PrimaryAddress,
) -> Result<(TcpStream, BytesMut, Option<(NodeId, Epoch)>), HandshakeError> {
    let encrypted = node.config().tls.replication;
    let mut stream = connect(node, source).await?;
    let ends: Vec<String> = local_offsets(node, store).iter().map(u64::to_string).collect();
    let (version, port) = (LINK_VERSION.to_string(), node.internode_port(encrypted).to_string());
    let (history, ends) = (store.history().encode(), ends.join(" "));
    let my_id = node.bus.as_ref().map_or_else(|| "-".to_owned(), |bus| bus.my_id().to_string());
    let store_id = store.id().to_string();
    // -1 means that the log was never in sync with a primary. No primary has this term.
    let of_log = node.bus.as_ref().and_then(|bus| bus.read(|engine| engine.log_term()));
    let term = of_log.map_or_else(|| "-1".to_owned(), |term| term.to_string());
    let run = node.bus.as_ref().map_or(0, |bus| bus.read(|engine| engine.run_id().0)).to_string();
    let argv =
        ["REPLSYNC", &version, &port, &history, &ends, &my_id, &store_id, &term, &run].map(str::as_bytes);
    let mut input = BytesMut::new();
    let answer = send_handshake(node, &mut stream, &mut input, &argv)
        .await
        .map_err(HandshakeError::classify_replsync)?;
    Ok((stream, input, answer.as_str().and_then(parse_sync_reply)))
}

/// Parses `SYNC node term`.
fn parse_sync_reply(answer: &str) -> Option<(NodeId, Epoch)> {
    let (primary, term) = answer.strip_prefix("SYNC ")?.split_once(' ')?;
    Some((primary.parse().ok()?, Epoch(term.parse().ok()?)))
}

/// Returns this replica's end offset for each range. If a range's last sync was interrupted or its data
/// differs from the primary's, the offset is [`INCOMPLETE`], which forces a full sync.
fn local_offsets(node: &Node, store: &Store) -> Offsets {
    let mut ends = store.end_offsets();
    let digests = &node.replication.digests;
    let comes_whole = |range| store.is_receiving(range) || digests.is_repair_requested(range);
    for (range, end) in ends.iter_mut().enumerate().filter(|(range, _)| comes_whole(*range)) {
        tracing::debug!(range, "the local copy of this range is incomplete or has diverged");
        *end = INCOMPLETE;
    }
    ends
}
