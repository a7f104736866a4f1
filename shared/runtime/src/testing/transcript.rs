//! Records recent network traffic and prints it when a test fails. This shows the server's reply even when
//! the failure is a timeout or a bare assertion such as `assert!(reply.is_ok())`.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::ops::Deref;
use std::panic;
use std::sync::Once;

/// Maximum number of reads and writes recorded per thread.
const ENTRIES_MAX: usize = 8;
/// Maximum number of bytes recorded per read or write. Longer entries are truncated.
const ENTRY_BYTES_MAX: usize = 1_500;

struct Entry {
    direction: &'static str,
    peer: SocketAddr,
    bytes: Vec<u8>,
}

thread_local! {
    static RECENT: RefCell<VecDeque<Entry>> = const { RefCell::new(VecDeque::new()) };
}

/// A TCP stream whose traffic is added to the current thread's transcript.
#[derive(Debug)]
pub struct RecordedStream {
    stream: TcpStream,
    peer: SocketAddr,
}

impl RecordedStream {
    /// Wraps a stream that is connected to `peer`.
    pub fn new(stream: TcpStream, peer: SocketAddr) -> RecordedStream {
        static HOOK: Once = Once::new();
        HOOK.call_once(|| {
            let previous = panic::take_hook();
            panic::set_hook(Box::new(move |info| {
                previous(info);
                print_recent();
            }));
        });
        RecordedStream { stream, peer }
    }

    /// Returns a second handle to the same socket.
    pub fn duplicate(&self) -> RecordedStream {
        RecordedStream::new(self.stream.try_clone().expect("failed to clone the socket"), self.peer)
    }

    fn record(&self, direction: &'static str, bytes: &[u8]) {
        let bytes = bytes[..bytes.len().min(ENTRY_BYTES_MAX)].to_vec();
        RECENT.with_borrow_mut(|recent| {
            if recent.len() == ENTRIES_MAX {
                recent.pop_front();
            }
            recent.push_back(Entry { direction, peer: self.peer, bytes });
        });
    }
}

impl Deref for RecordedStream {
    type Target = TcpStream;

    fn deref(&self) -> &TcpStream {
        &self.stream
    }
}

impl Read for RecordedStream {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.stream.read(buffer).inspect(|count| self.record("received from", &buffer[..*count]))
    }
}

impl Write for RecordedStream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.stream.write(bytes).inspect(|count| self.record("sent to", &bytes[..*count]))
    }

    fn flush(&mut self) -> io::Result<()> {
        self.stream.flush()
    }
}

fn print_recent() {
    for Entry { direction, peer, bytes } in RECENT.try_with(RefCell::take).unwrap_or_default() {
        eprintln!("{direction:>13} {peer}: {}", bytes.escape_ascii().to_string().replace(r"\r\n", " "));
    }
}
