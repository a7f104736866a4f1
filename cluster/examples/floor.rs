//! `floor --port PORT`: a server that answers every request with `+OK`. `cargo xtask bench node` uses it to
//! show how much of a request's CPU time is spent on the sockets alone.

use std::error::Error;
use std::io::{Read, Write};

use mio::net::TcpListener;
use mio::{Events, Interest, Poll, Token};

const LISTENER: Token = Token(usize::MAX);

fn main() -> Result<(), Box<dyn Error>> {
    let port: u16 = std::env::args().nth(2).ok_or("usage: floor --port PORT")?.parse()?;
    let (mut poll, mut listener) = (Poll::new()?, TcpListener::bind(([127, 0, 0, 1], port).into())?);
    poll.registry().register(&mut listener, LISTENER, Interest::READABLE)?;
    let (mut events, mut input) = (Events::with_capacity(1_024), vec![0; 64 * 1024]);
    let (mut clients, mut requests, replies) = (Vec::new(), Vec::new(), b"+OK\r\n".repeat(input.len()));
    loop {
        poll.poll(&mut events, None)?;
        for token in events.iter().map(|event| event.token()) {
            while token == LISTENER
                && let Ok((mut client, _)) = listener.accept()
            {
                client.set_nodelay(true)?;
                poll.registry().register(&mut client, Token(clients.len()), Interest::READABLE)?;
                clients.push(Some(client));
            }
            let Some(Some(client)) = clients.get_mut(token.0) else { continue };
            match client.read(&mut input) {
                Ok(0) => clients[token.0] = None,
                // redis-benchmark sends an asterisk only at the start of a request.
                Ok(len) => requests
                    .push((token.0, input[..len].iter().map(|byte| u16::from(*byte == b'*')).sum::<u16>())),
                Err(_) => {}
            }
        }
        // Like the real servers, reply only after reading from all ready clients.
        for (client, count) in requests.drain(..) {
            let _gone =
                clients[client].as_mut().map(|client| client.write_all(&replies[..5 * usize::from(count)]));
        }
    }
}
