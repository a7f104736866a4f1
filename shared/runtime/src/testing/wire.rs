//! A blocking RESP connection: the simplest way to send a command to a server.

use std::io::{Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};

use bytes::BytesMut;

use super::transcript::RecordedStream;
use crate::time::Duration;
use shared::resp::{Protocol, ReplyDecoder, Value, write};

/// Timeout for one reply.
const REPLY_DEADLINE: Duration = Duration::from_secs(20);

/// A connection to one server. Does not follow redirects.
#[derive(Debug)]
pub struct BlockingConnection {
    stream: RecordedStream,
    decoder: ReplyDecoder,
    buf: BytesMut,
}

impl BlockingConnection {
    /// Connects with RESP2. Returns `None` if no server listens on this port.
    pub fn try_connect(port: u16) -> Option<BlockingConnection> {
        BlockingConnection::open(SocketAddr::from(([127, 0, 0, 1], port)))
    }

    fn open(address: SocketAddr) -> Option<BlockingConnection> {
        let stream = TcpStream::connect_timeout(&address, REPLY_DEADLINE).ok()?;
        stream.set_read_timeout(Some(REPLY_DEADLINE)).ok()?;
        stream.set_nodelay(true).ok()?;
        let stream = RecordedStream::new(stream, address);
        Some(BlockingConnection { stream, decoder: ReplyDecoder::new(Protocol::Resp2), buf: BytesMut::new() })
    }

    /// Connects with RESP2.
    pub fn connect(port: u16) -> BlockingConnection {
        BlockingConnection::try_connect(port).unwrap_or_else(|| panic!("failed to connect to port {port}"))
    }

    /// Connects to another machine with RESP2.
    pub fn connect_to(address: SocketAddr) -> BlockingConnection {
        BlockingConnection::open(address).unwrap_or_else(|| panic!("failed to connect to {address}"))
    }

    /// Returns a second handle to the connection, so one thread can send while another reads.
    pub fn duplicate(&self) -> BlockingConnection {
        let stream = self.stream.duplicate();
        BlockingConnection { stream, decoder: ReplyDecoder::new(Protocol::Resp2), buf: BytesMut::new() }
    }

    /// Shuts down the connection. This affects every handle to it.
    pub fn shutdown(&self) {
        let _ended_already = self.stream.shutdown(Shutdown::Both);
    }

    /// Switches to RESP3.
    pub fn use_resp3(mut self) -> BlockingConnection {
        self.send(&["HELLO", "3"]);
        self.decoder.set_protocol(Protocol::Resp3);
        let answer = self.read();
        assert!(answer.as_error().is_none(), "HELLO 3: {answer}");
        self
    }

    /// Sends a request and reads its reply. Panics if the connection breaks.
    pub fn call<A: AsRef<[u8]>>(&mut self, args: &[A]) -> Value {
        self.try_call(args).unwrap_or_else(|| panic!("no answer to {}", args[0].as_ref().escape_ascii()))
    }

    /// Sends a request and reads its reply. Returns `None` if the connection is lost or no reply arrives.
    pub fn try_call<A: AsRef<[u8]>>(&mut self, args: &[A]) -> Option<Value> {
        self.try_send(args)?;
        self.try_read()
    }

    /// Sends a request without waiting for its reply.
    pub fn send<A: AsRef<[u8]>>(&mut self, args: &[A]) {
        self.try_send(args).expect("failed to send the request");
    }

    /// Sends raw bytes.
    pub fn send_raw(&mut self, bytes: &[u8]) {
        self.try_send_raw(bytes).expect("failed to send the bytes");
    }

    /// Sends raw bytes. Returns `None` if the connection is lost.
    pub fn try_send_raw(&mut self, bytes: &[u8]) -> Option<()> {
        self.stream.write_all(bytes).ok()
    }

    /// Reads the next reply or message.
    pub fn read(&mut self) -> Value {
        self.try_read().expect("failed to read a reply")
    }

    /// Reads the next reply or message. Returns `None` if the connection closes or nothing arrives.
    pub fn try_read(&mut self) -> Option<Value> {
        loop {
            match self.decoder.next(&mut self.buf) {
                Ok(Some(value)) => return Some(value),
                Ok(None) => {}
                Err(error) => panic!("{error}: {}", self.buf.escape_ascii()),
            }
            let mut chunk = [0; 16 * 1024];
            match self.stream.read(&mut chunk) {
                Ok(0) | Err(_) => return None,
                Ok(bytes) => self.buf.extend_from_slice(&chunk[..bytes]),
            }
        }
    }

    fn try_send<A: AsRef<[u8]>>(&mut self, args: &[A]) -> Option<()> {
        let mut out = Vec::new();
        write::request(&mut out, args);
        self.try_send_raw(&out)
    }
}
