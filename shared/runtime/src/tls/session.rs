//! A sans-I/O TLS session that converts between network bytes and application data.

use std::{fmt, io};

use rustls::client::UnbufferedClientConnection;
use rustls::server::UnbufferedServerConnection;
use rustls::unbuffered::{ConnectionState, EncodeError, EncryptError, UnbufferedStatus, WriteTraffic};

/// Receives decrypted bytes and returns how many it accepted.
pub(super) type PlaintextSink<'r> = &'r mut dyn FnMut(&[u8]) -> usize;

/// Space for a record's header and tag, in bytes.
const RECORD_OVERHEAD: usize = 64;

/// An idle session frees buffers larger than this many bytes.
const KEPT_BYTES: usize = 4 * 1024;

/// The client or server side of a TLS session.
pub(super) enum TlsEndpoint {
    Client(UnbufferedClientConnection),
    Server(UnbufferedServerConnection),
}

/// A session and its buffered data.
pub(crate) struct TlsSession {
    side: TlsEndpoint,
    /// A partially received record.
    incoming: Vec<u8>,
    /// Buffered plaintext. The first `read` bytes have been consumed.
    plain: Vec<u8>,
    read: usize,
    /// Outgoing ciphertext. The first `sent` bytes have been sent.
    outgoing: Vec<u8>,
    sent: usize,
    /// True once the handshake has progressed far enough for application data to be sent.
    pub(super) is_open: bool,
    /// True once the peer has finished sending.
    pub(super) is_ended: bool,
    /// True after an error, which makes the session unusable.
    has_failed: bool,
}

/// The state after processing some records.
enum Progress {
    /// There may be more records to process.
    Busy,
    /// The peer has finished sending.
    Ended,
    /// More input is needed.
    Blocked,
    /// Data can be sent.
    Open,
}

/// Data to encrypt as soon as the session is ready.
enum Outgoing<'o> {
    Nothing,
    Data(&'o [u8]),
    Goodbye,
}

impl TlsSession {
    pub(super) fn new(side: TlsEndpoint) -> TlsSession {
        TlsSession {
            side,
            incoming: Vec::new(),
            plain: Vec::new(),
            read: 0,
            outgoing: Vec::new(),
            sent: 0,
            is_open: false,
            is_ended: false,
            has_failed: false,
        }
    }

    /// Processes bytes from the network. Decrypted data is passed to `reader`, and anything it does not
    /// accept is buffered.
    ///
    /// # Errors
    /// Fails if the peer violated the protocol, or its certificate was rejected. The corresponding TLS alert
    /// is queued for sending.
    pub(super) fn receive(&mut self, records: &mut [u8], reader: PlaintextSink<'_>) -> io::Result<()> {
        if self.incoming.is_empty() {
            let used = self.process(records, reader, Outgoing::Nothing)?;
            self.incoming.extend_from_slice(&records[used..]);
        } else {
            self.incoming.extend_from_slice(records);
            self.process_buffered(reader, Outgoing::Nothing)?;
        }
        Ok(())
    }

    /// Begins or continues the handshake.
    pub(super) fn advance(&mut self) -> io::Result<()> {
        self.process_buffered(&mut |_| 0, Outgoing::Nothing)
    }

    /// Encrypts data for the network.
    pub(super) fn encrypt(&mut self, data: &[u8]) -> io::Result<()> {
        self.process_buffered(&mut |_| 0, Outgoing::Data(data))
    }

    /// Notifies the peer that no more data follows.
    pub(super) fn send_close_notify(&mut self) -> io::Result<()> {
        self.process_buffered(&mut |_| 0, Outgoing::Goodbye)
    }

    /// Processes buffered bytes.
    fn process_buffered(&mut self, reader: PlaintextSink<'_>, outgoing: Outgoing<'_>) -> io::Result<()> {
        let mut incoming = std::mem::take(&mut self.incoming);
        let used = self.process(&mut incoming, reader, outgoing)?;
        if used < incoming.len() {
            incoming.drain(..used);
            self.incoming = incoming;
        }
        Ok(())
    }

    /// Processes records and returns the number of bytes that can be discarded.
    fn process(
        &mut self,
        records: &mut [u8],
        reader: PlaintextSink<'_>,
        data: Outgoing<'_>,
    ) -> io::Result<usize> {
        if self.has_failed {
            return Err(io::ErrorKind::BrokenPipe.into());
        }
        let mut used = 0;
        loop {
            let (discard, step) = self.step(&mut records[used..], reader, &data);
            used += discard;
            match step {
                Ok(Progress::Busy) => {}
                Ok(Progress::Ended) => self.is_ended = true,
                // Nothing can be sent after close_notify.
                Ok(Progress::Blocked) if matches!(data, Outgoing::Data(_)) => {
                    return Err(io::ErrorKind::BrokenPipe.into());
                }
                Ok(Progress::Blocked) => return Ok(used),
                Ok(Progress::Open) => {
                    self.is_open = true;
                    return Ok(used);
                }
                Err(error) => {
                    (self.has_failed, self.is_ended) = (true, true);
                    // Alert the peer, but do not decrypt anything further.
                    while self.wants_write()
                        && let (discard, Ok(Progress::Busy)) =
                            self.step(&mut records[used..], reader, &Outgoing::Nothing)
                    {
                        used += discard;
                    }
                    return Err(error);
                }
            }
        }
    }

    fn step(
        &mut self,
        records: &mut [u8],
        reader: PlaintextSink<'_>,
        data: &Outgoing<'_>,
    ) -> (usize, io::Result<Progress>) {
        // Preserve ordering: new data must not overtake buffered data.
        let plain = &mut self.plain;
        let mut deliver = |bytes: &[u8]| {
            let taken = if plain.is_empty() { reader(bytes) } else { 0 };
            plain.extend_from_slice(&bytes[taken..]);
        };
        match &mut self.side {
            TlsEndpoint::Client(side) => {
                handle_state(side.process_tls_records(records), &mut deliver, &mut self.outgoing, data)
            }
            TlsEndpoint::Server(side) => {
                handle_state(side.process_tls_records(records), &mut deliver, &mut self.outgoing, data)
            }
        }
    }

    /// True if the session has a protocol message to send.
    fn wants_write(&self) -> bool {
        match &self.side {
            TlsEndpoint::Client(side) => side.wants_write(),
            TlsEndpoint::Server(side) => side.wants_write(),
        }
    }

    /// True if decrypted data is buffered.
    pub(super) fn has_data(&self) -> bool {
        !self.plain.is_empty()
    }

    /// Passes buffered data to `reader` and returns the number of bytes consumed.
    pub(super) fn take_data(&mut self, reader: PlaintextSink<'_>) -> usize {
        let taken = reader(&self.plain[self.read..]);
        self.read += taken;
        if self.read == self.plain.len() {
            self.read = 0;
            reset_buffer(&mut self.plain);
        }
        taken
    }

    /// The ciphertext waiting to be sent.
    pub(super) fn pending_ciphertext(&self) -> &[u8] {
        &self.outgoing[self.sent..]
    }

    /// Marks the given number of outgoing bytes as sent.
    pub(super) fn mark_sent(&mut self, bytes: usize) {
        self.sent += bytes;
        if self.sent == self.outgoing.len() {
            self.sent = 0;
            reset_buffer(&mut self.outgoing);
        }
    }
}

impl fmt::Debug for TlsSession {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Session").field("is_open", &self.is_open).finish_non_exhaustive()
    }
}

fn reset_buffer(buffer: &mut Vec<u8>) {
    buffer.clear();
    if buffer.capacity() > KEPT_BYTES {
        *buffer = Vec::new();
    }
}

/// Acts on the session's current state and returns the number of bytes that can be discarded.
fn handle_state<D>(
    status: UnbufferedStatus<'_, '_, D>,
    deliver: &mut dyn FnMut(&[u8]),
    outgoing: &mut Vec<u8>,
    data: &Outgoing<'_>,
) -> (usize, io::Result<Progress>) {
    let UnbufferedStatus { mut discard, state } = status;
    let step = match state {
        Err(error) => Err(io::Error::new(io::ErrorKind::InvalidData, error)),
        Ok(ConnectionState::ReadTraffic(mut traffic)) => loop {
            match traffic.next_record() {
                Some(Ok(record)) => {
                    discard += record.discard;
                    deliver(record.payload);
                }
                Some(Err(error)) => break Err(io::Error::new(io::ErrorKind::InvalidData, error)),
                None => break Ok(Progress::Busy),
            }
        },
        Ok(ConnectionState::EncodeTlsData(mut message)) => append(outgoing, 0, |room| {
            message.encode(room).map_err(|error| match error {
                EncodeError::InsufficientSize(size) => Some(size.required_size),
                EncodeError::AlreadyEncoded => None,
            })
        })
        .map(|()| Progress::Busy),
        Ok(ConnectionState::TransmitTlsData(message)) => {
            // The message will be sent before any later data.
            message.done();
            Ok(Progress::Busy)
        }
        Ok(ConnectionState::WriteTraffic(traffic)) => write(traffic, outgoing, data).map(|()| Progress::Open),
        Ok(ConnectionState::PeerClosed) => Ok(Progress::Ended),
        // Both sides have closed, or the handshake is still in progress.
        Ok(_) => Ok(Progress::Blocked),
    };
    (discard, step)
}

fn write<D>(mut traffic: WriteTraffic<'_, D>, outgoing: &mut Vec<u8>, data: &Outgoing<'_>) -> io::Result<()> {
    let needed = |error| match error {
        EncryptError::InsufficientSize(size) => Some(size.required_size),
        EncryptError::EncryptExhausted => None,
    };
    match data {
        Outgoing::Nothing => Ok(()),
        Outgoing::Data(data) => {
            append(outgoing, data.len() + RECORD_OVERHEAD, |room| traffic.encrypt(data, room).map_err(needed))
        }
        Outgoing::Goodbye => {
            append(outgoing, RECORD_OVERHEAD, |room| traffic.queue_close_notify(room).map_err(needed))
        }
    }
}

/// Appends the output of `encode`, which returns either the length written or the buffer size it needs.
fn append(
    outgoing: &mut Vec<u8>,
    mut room: usize,
    mut encode: impl FnMut(&mut [u8]) -> Result<usize, Option<usize>>,
) -> io::Result<()> {
    let start = outgoing.len();
    loop {
        outgoing.resize(start + room, 0);
        match encode(&mut outgoing[start..]) {
            Ok(written) => {
                outgoing.truncate(start + written);
                return Ok(());
            }
            Err(Some(needed)) if needed > room => room = needed,
            Err(_) => {
                outgoing.truncate(start);
                return Err(io::Error::other("this TLS connection has reached its key usage limit"));
            }
        }
    }
}
