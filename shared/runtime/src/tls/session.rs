//! A TLS session without a socket: it turns bytes of the network into bytes of the other program, and back.

use std::{fmt, io};

use rustls::client::UnbufferedClientConnection;
use rustls::server::UnbufferedServerConnection;
use rustls::unbuffered::{ConnectionState, EncodeError, EncryptError, UnbufferedStatus, WriteTraffic};

/// Takes decrypted bytes, and returns how many of them it had room for.
pub(super) type Reader<'r> = &'r mut dyn FnMut(&[u8]) -> usize;

/// Room for the header and the tag of a record, bytes.
const RECORD_OVERHEAD: usize = 64;

/// Buffers of a quiet session that are longer than this are freed, bytes.
const KEPT_BYTES: usize = 4 * 1024;

/// One end of a session.
pub(super) enum Side {
    Client(UnbufferedClientConnection),
    Server(UnbufferedServerConnection),
}

/// A session with the bytes that wait in it.
pub(crate) struct Session {
    side: Side,
    /// The beginning of a record whose rest has not arrived.
    incoming: Vec<u8>,
    /// Decrypted bytes that nobody has read. The first `read` of them were read.
    plain: Vec<u8>,
    read: usize,
    /// Encrypted bytes for the network. The first `sent` of them were sent.
    outgoing: Vec<u8>,
    sent: usize,
    /// True once the handshake allows data.
    pub(super) is_open: bool,
    /// True if the other side sends no more.
    pub(super) is_ended: bool,
    /// True after an error. Then the session is of no more use.
    has_failed: bool,
}

/// The state after some records.
enum Step {
    /// There may be more to do.
    Busy,
    /// The other side sends no more.
    Ended,
    /// More bytes must arrive.
    Blocked,
    /// Data may be sent.
    Open,
}

/// Data that is encrypted as soon as the session allows it.
enum Outgoing<'o> {
    Nothing,
    Data(&'o [u8]),
    Goodbye,
}

impl Session {
    pub(super) fn new(side: Side) -> Session {
        Session {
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

    /// Takes bytes that came from the network. Decrypted data goes to `reader`, and the rest waits here.
    ///
    /// # Errors
    /// The other side broke the protocol, or its certificate is refused. What it must be told is among the
    /// bytes for the network.
    pub(super) fn receive(&mut self, records: &mut [u8], reader: Reader<'_>) -> io::Result<()> {
        if self.incoming.is_empty() {
            let used = self.process(records, reader, Outgoing::Nothing)?;
            self.incoming.extend_from_slice(&records[used..]);
        } else {
            self.incoming.extend_from_slice(records);
            self.go_on(reader, Outgoing::Nothing)?;
        }
        Ok(())
    }

    /// Begins or continues the handshake.
    pub(super) fn advance(&mut self) -> io::Result<()> {
        self.go_on(&mut |_| 0, Outgoing::Nothing)
    }

    /// Encrypts data for the network.
    pub(super) fn encrypt(&mut self, data: &[u8]) -> io::Result<()> {
        self.go_on(&mut |_| 0, Outgoing::Data(data))
    }

    /// Tells the other side that no more comes.
    pub(super) fn say_goodbye(&mut self) -> io::Result<()> {
        self.go_on(&mut |_| 0, Outgoing::Goodbye)
    }

    /// Processes the bytes that wait here.
    fn go_on(&mut self, reader: Reader<'_>, outgoing: Outgoing<'_>) -> io::Result<()> {
        let mut incoming = std::mem::take(&mut self.incoming);
        let used = self.process(&mut incoming, reader, outgoing)?;
        if used < incoming.len() {
            incoming.drain(..used);
            self.incoming = incoming;
        }
        Ok(())
    }

    /// Processes records. Returns the number of bytes that are not needed any more.
    fn process(&mut self, records: &mut [u8], reader: Reader<'_>, data: Outgoing<'_>) -> io::Result<usize> {
        if self.has_failed {
            return Err(io::ErrorKind::BrokenPipe.into());
        }
        let mut used = 0;
        loop {
            let (discard, step) = self.step(&mut records[used..], reader, &data);
            used += discard;
            match step {
                Ok(Step::Busy) => {}
                Ok(Step::Ended) => self.is_ended = true,
                // Nothing can be said after a goodbye.
                Ok(Step::Blocked) if matches!(data, Outgoing::Data(_)) => {
                    return Err(io::ErrorKind::BrokenPipe.into());
                }
                Ok(Step::Blocked) => return Ok(used),
                Ok(Step::Open) => {
                    self.is_open = true;
                    return Ok(used);
                }
                Err(error) => {
                    (self.has_failed, self.is_ended) = (true, true);
                    // The other side is told why. Nothing more may be decrypted.
                    while self.has_message()
                        && let (discard, Ok(Step::Busy)) =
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
        reader: Reader<'_>,
        data: &Outgoing<'_>,
    ) -> (usize, io::Result<Step>) {
        // Data keeps its order, so nothing overtakes what waits.
        let plain = &mut self.plain;
        let mut deliver = |bytes: &[u8]| {
            let taken = if plain.is_empty() { reader(bytes) } else { 0 };
            plain.extend_from_slice(&bytes[taken..]);
        };
        match &mut self.side {
            Side::Client(side) => {
                handle(side.process_tls_records(records), &mut deliver, &mut self.outgoing, data)
            }
            Side::Server(side) => {
                handle(side.process_tls_records(records), &mut deliver, &mut self.outgoing, data)
            }
        }
    }

    /// True if the session itself has something to say.
    fn has_message(&self) -> bool {
        match &self.side {
            Side::Client(side) => side.wants_write(),
            Side::Server(side) => side.wants_write(),
        }
    }

    /// True if decrypted data waits here.
    pub(super) fn has_data(&self) -> bool {
        !self.plain.is_empty()
    }

    /// Gives data that waits here to `reader`, and returns its length.
    pub(super) fn take_data(&mut self, reader: Reader<'_>) -> usize {
        let taken = reader(&self.plain[self.read..]);
        self.read += taken;
        if self.read == self.plain.len() {
            self.read = 0;
            empty(&mut self.plain);
        }
        taken
    }

    /// The encrypted bytes that are to be sent.
    pub(super) fn unsent(&self) -> &[u8] {
        &self.outgoing[self.sent..]
    }

    /// Records that the network has taken this many of them.
    pub(super) fn sent(&mut self, bytes: usize) {
        self.sent += bytes;
        if self.sent == self.outgoing.len() {
            self.sent = 0;
            empty(&mut self.outgoing);
        }
    }
}

impl fmt::Debug for Session {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Session").field("is_open", &self.is_open).finish_non_exhaustive()
    }
}

fn empty(buffer: &mut Vec<u8>) {
    buffer.clear();
    if buffer.capacity() > KEPT_BYTES {
        *buffer = Vec::new();
    }
}

/// Does what the state of a session asks for. Returns the number of bytes that are not needed any more.
fn handle<D>(
    status: UnbufferedStatus<'_, '_, D>,
    deliver: &mut dyn FnMut(&[u8]),
    outgoing: &mut Vec<u8>,
    data: &Outgoing<'_>,
) -> (usize, io::Result<Step>) {
    let UnbufferedStatus { mut discard, state } = status;
    let step = match state {
        Err(error) => Err(io::Error::new(io::ErrorKind::InvalidData, error)),
        Ok(ConnectionState::ReadTraffic(mut traffic)) => {
            let mut step = Ok(Step::Busy);
            while let Some(record) = traffic.next_record() {
                match record {
                    Ok(record) => {
                        discard += record.discard;
                        deliver(record.payload);
                    }
                    Err(error) => {
                        step = Err(io::Error::new(io::ErrorKind::InvalidData, error));
                        break;
                    }
                }
            }
            step
        }
        Ok(ConnectionState::EncodeTlsData(mut message)) => append(outgoing, 0, |room| {
            message.encode(room).map_err(|error| match error {
                EncodeError::InsufficientSize(size) => Some(size.required_size),
                EncodeError::AlreadyEncoded => None,
            })
        })
        .map(|()| Step::Busy),
        Ok(ConnectionState::TransmitTlsData(message)) => {
            // It is sent before anything that follows.
            message.done();
            Ok(Step::Busy)
        }
        Ok(ConnectionState::WriteTraffic(traffic)) => write(traffic, outgoing, data).map(|()| Step::Open),
        Ok(ConnectionState::PeerClosed) => Ok(Step::Ended),
        // Both sides have ended, or the handshake goes on.
        Ok(_) => Ok(Step::Blocked),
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

/// Appends what `encode` writes into the room that it is given. It returns the length, or else the room that
/// it needs.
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
                return Err(io::Error::other("the keys of this TLS connection are used up"));
            }
        }
    }
}
