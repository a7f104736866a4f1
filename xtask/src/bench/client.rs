//! A minimal connection to a server under benchmark.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::time::Instant;

/// A connection for commands that reply with a status, an integer or a string.
pub(super) struct Client(BufReader<TcpStream>);

impl Client {
    pub(super) fn connect(port: u16) -> Result<Client, String> {
        let stream = TcpStream::connect(("127.0.0.1", port));
        Ok(Client(BufReader::new(stream.map_err(|error| format!("cannot connect to port {port}: {error}"))?)))
    }

    /// Sends space-separated commands, one per line, and returns the last reply. Fails on an error reply.
    pub(super) fn call(&mut self, lines: &str) -> Result<String, String> {
        self.exchange(lines).map_err(|error| format!("{lines:.40}: {error}"))
    }

    /// Like [`Client::call`], but returns the latency in milliseconds.
    pub(super) fn time(&mut self, lines: &str) -> Result<f64, String> {
        let start = Instant::now();
        self.call(lines)?;
        Ok(start.elapsed().as_secs_f64() * 1e3)
    }

    fn exchange(&mut self, lines: &str) -> io::Result<String> {
        self.0.get_mut().write_all(format!("{lines}\n").as_bytes())?;
        let mut reply = String::new();
        for _ in lines.lines() {
            reply = self.read_reply()?;
        }
        Ok(reply)
    }

    fn read_reply(&mut self) -> io::Result<String> {
        let mut line = String::new();
        self.0.read_line(&mut line)?;
        match line.trim_end().split_at_checked(1) {
            Some(("+" | ":", text)) => Ok(text.to_owned()),
            Some(("$", length)) => {
                let length: usize = length.parse().map_err(io::Error::other)?;
                let mut bytes = vec![0; length + 2];
                self.0.read_exact(&mut bytes)?;
                Ok(String::from_utf8_lossy(&bytes[..length]).into_owned())
            }
            _ => Err(io::Error::other(format!("unexpected reply: {line:?}"))),
        }
    }
}
