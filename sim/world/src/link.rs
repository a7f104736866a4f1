//! A connection from a client to a node.

use std::io;
use std::time::Duration;

use bytes::BytesMut;
use shared::resp::reply::ReplyDecoder;
use shared::resp::value::Value;
use shared::resp::{Protocol, write};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::timeout;
use turmoil::net::TcpStream;

use crate::world::PORT;

/// No reply was received, so the command may or may not have been executed.
#[derive(Debug)]
pub(crate) struct NoReply;

/// A connection to a node. It cannot be reused after a request goes unanswered.
pub(crate) struct NodeConnection {
    stream: TcpStream,
    input: BytesMut,
    decoder: ReplyDecoder,
}

impl NodeConnection {
    /// Connects with a timeout.
    pub(crate) async fn open(host: &str, time_max: Duration) -> io::Result<NodeConnection> {
        let stream = timeout(time_max, TcpStream::connect((host, PORT))).await;
        let stream = stream.map_err(|_| io::Error::from(io::ErrorKind::TimedOut))??;
        Ok(NodeConnection { stream, input: BytesMut::new(), decoder: ReplyDecoder::new(Protocol::Resp2) })
    }

    /// Sends a command and waits for the reply, with a timeout.
    pub(crate) async fn request(&mut self, argv: &[&str], time_max: Duration) -> Result<Value, NoReply> {
        timeout(time_max, self.exchange(argv)).await.map_err(|_| NoReply)?
    }

    async fn exchange(&mut self, argv: &[&str]) -> Result<Value, NoReply> {
        let mut request = BytesMut::new();
        write::request(&mut request, argv);
        self.stream.write_all(&request).await.map_err(|_| NoReply)?;
        loop {
            if let Some(value) = self.decoder.next(&mut self.input).map_err(|_| NoReply)? {
                return Ok(value);
            }
            match self.stream.read_buf(&mut self.input).await {
                Ok(0) | Err(_) => return Err(NoReply),
                Ok(_) => {}
            }
        }
    }
}
