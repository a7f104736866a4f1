//! A connection that exposes replies verbatim, preserving the wire types of nulls, arrays, maps and strings.

use std::fmt;
use std::io::{BufRead, BufReader, ErrorKind, Read, Write};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::time::Duration;

use rustidocs_runtime::testing::transcript::RecordedStream;
use shared::resp::write;

/// Reply timeout.
const DEADLINE: Duration = Duration::from_secs(20);

/// Number of requests that [`RawClient::call_all`] sends before reading the replies.
const TOGETHER: usize = 200;

/// A reply, exactly as received.
#[derive(Clone, PartialEq)]
pub(crate) struct RawFrame {
    /// The RESP type byte: `+ - : $ * _ , # % ~ = ( >`.
    pub(crate) kind: char,
    /// The payload. Empty for aggregates, and `null` for RESP2 nulls.
    pub(crate) text: Vec<u8>,
    /// The items of an aggregate. In a map, keys and values alternate.
    pub(crate) items: Vec<RawFrame>,
}

impl fmt::Debug for RawFrame {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = self.text.escape_ascii().to_string().replace("\\'", "'").replace("\\\"", "\"");
        write!(f, "{}{text}", self.kind)?;
        if matches!(self.kind, '*' | '%' | '~' | '>') {
            f.debug_list().entries(&self.items).finish()?;
        }
        Ok(())
    }
}

/// A blocking connection.
pub(crate) struct RawClient {
    stream: BufReader<RecordedStream>,
}

impl RawClient {
    /// Connects, optionally with RESP3.
    pub(crate) fn connect(port: u16, resp3: bool) -> RawClient {
        let mut raw = RawClient::connect_to(SocketAddr::from(([127, 0, 0, 1], port)));
        if resp3 {
            let hello = raw.call(&["HELLO", "3"]);
            assert_eq!(hello.kind, '%', "{hello:?}");
        }
        raw
    }

    /// Connects to a server on another machine using RESP2.
    pub(crate) fn connect_to(address: SocketAddr) -> RawClient {
        let stream = TcpStream::connect(address).expect("a listening server");
        stream.set_nodelay(true).unwrap();
        stream.set_read_timeout(Some(DEADLINE)).unwrap();
        RawClient { stream: BufReader::new(RecordedStream::new(stream, address)) }
    }

    /// Sends a request and reads its reply.
    pub(crate) fn call<A: AsRef<[u8]>>(&mut self, argv: &[A]) -> RawFrame {
        self.send(argv);
        self.read()
    }

    /// Like [`RawClient::call`], but splits a line into arguments. Returns the reply as text: `+OK`, `:1`,
    /// `$text`, `*[$a, $b]`.
    pub(crate) fn cmd(&mut self, line: &str) -> String {
        format!("{:?}", self.call(&line.split_whitespace().collect::<Vec<_>>()))
    }

    /// Like [`RawClient::send`], but splits a line into arguments.
    pub(crate) fn send_line(&mut self, line: &str) {
        self.send(&line.split_whitespace().collect::<Vec<_>>());
    }

    /// Sends raw bytes. Returns false if the connection is closed.
    pub(crate) fn send_bytes(&mut self, bytes: &[u8]) -> bool {
        self.stream.get_mut().write_all(bytes).is_ok()
    }

    /// Half-closes the connection. Replies can still be read.
    pub(crate) fn close_sending_side(&self) {
        self.stream.get_ref().shutdown(Shutdown::Write).expect("an open connection");
    }

    /// Reads the given number of bytes.
    pub(crate) fn read_bytes(&mut self, count: usize) -> Vec<u8> {
        let mut bytes = vec![0; count];
        self.stream.read_exact(&mut bytes).expect("the bytes arrive in time");
        bytes
    }

    /// The local address of the connection.
    pub(crate) fn address(&self) -> String {
        self.stream.get_ref().local_addr().expect("an address").to_string()
    }

    /// Returns true if nothing arrives within `time`.
    pub(crate) fn is_silent_for(&mut self, time: Duration) -> bool {
        self.stream.get_ref().set_read_timeout(Some(time)).unwrap();
        let silent = matches!(self.stream.fill_buf(), Err(error) if error.kind() == ErrorKind::WouldBlock);
        self.stream.get_ref().set_read_timeout(Some(DEADLINE)).unwrap();
        silent
    }

    /// Sends requests in batches of a few hundred and reads their replies.
    pub(crate) fn call_all<W: AsRef<[A]>, A: AsRef<[u8]>>(&mut self, requests: &[W]) -> Vec<RawFrame> {
        let mut replies = vec![];
        for some in requests.chunks(TOGETHER) {
            let mut out = vec![];
            some.iter().for_each(|argv| write::request(&mut out, argv.as_ref()));
            self.stream.get_mut().write_all(&out).expect("an open connection");
            replies.extend(some.iter().map(|_| self.read()));
        }
        replies
    }

    /// Sends a request.
    pub(crate) fn send<A: AsRef<[u8]>>(&mut self, argv: &[A]) {
        let mut out = vec![];
        write::request(&mut out, argv);
        self.stream.get_mut().write_all(&out).expect("an open connection");
    }

    /// Reads a reply.
    pub(crate) fn read(&mut self) -> RawFrame {
        self.try_read().expect("a reply")
    }

    /// Reads a reply. Returns `None` if the connection is closed.
    pub(crate) fn try_read(&mut self) -> Option<RawFrame> {
        let mut line = vec![];
        match self.stream.read_until(b'\n', &mut line) {
            Err(error) if error.kind() == ErrorKind::WouldBlock => panic!("no reply within {DEADLINE:?}"),
            Err(_) => return None,
            Ok(_) if line.is_empty() => return None,
            Ok(_) => assert!(line.ends_with(b"\r\n"), "truncated line: {}", line.escape_ascii()),
        }
        line.truncate(line.len() - 2);
        let kind = char::from(line.remove(0));
        let mut frame = RawFrame { kind, text: line, items: vec![] };
        let count = || String::from_utf8_lossy(&frame.text).parse::<i64>().expect("a length");
        match kind {
            '$' | '*' if count() < 0 => frame.text = b"null".to_vec(),
            '$' | '=' => {
                let mut text = vec![0; count() as usize + 2];
                self.stream.read_exact(&mut text).expect("a string");
                text.truncate(text.len() - 2);
                frame.text = text;
            }
            '*' | '~' | '>' | '%' => {
                let items = count() * if kind == '%' { 2 } else { 1 };
                frame.items = (0..items).map(|_| self.read()).collect();
                frame.text.clear();
            }
            _ => {}
        }
        Some(frame)
    }
}
