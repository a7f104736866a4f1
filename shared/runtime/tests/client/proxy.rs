//! A proxy that drops connections at the worst moment: after a command executes but before its reply arrives.

use std::sync::Arc;

use rustidocs_runtime::net::{TcpListener, TcpStream};
use rustidocs_runtime::time::{Duration, sleep};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::Mutex;

/// A proxy that listens on its own port and forwards traffic between clients and a server.
pub(crate) struct Proxy {
    port: u16,
    /// If a client sends this trigger string, its connection is closed after the server executes the command
    /// but before the reply is forwarded.
    fatal: Arc<Mutex<Option<String>>>,
    /// If a client sends this trigger string, subsequent replies on its connection are throttled.
    slow: Arc<Mutex<Option<String>>>,
}

/// Delay between bytes of a throttled reply.
const TRICKLE: Duration = Duration::from_millis(5);

impl Proxy {
    pub(crate) async fn start(server: u16) -> Proxy {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let port = listener.local_addr().unwrap().port();
        let (fatal, slow) = (Arc::new(Mutex::new(None)), Arc::new(Mutex::new(None)));
        let proxy = Proxy { port, fatal: Arc::clone(&fatal), slow: Arc::clone(&slow) };
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let server = TcpStream::connect(("127.0.0.1", server)).await.unwrap();
                tokio::spawn(forward(client, server, Arc::clone(&fatal), Arc::clone(&slow)));
            }
        });
        proxy
    }

    pub(crate) fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    /// Closes the next connection that sends the given string. The connection is closed before the client
    /// receives the reply.
    pub(crate) fn drop_reply_to(&self, word: &str) {
        *self.fatal.try_lock().unwrap() = Some(word.to_owned());
    }

    /// Forwards replies one byte at a time on the next connection that sends the given string.
    pub(crate) fn throttle_replies_to(&self, word: &str) {
        *self.slow.try_lock().unwrap() = Some(word.to_owned());
    }
}

/// Returns true if the bytes contain the trigger string. The trigger only fires once.
async fn take_trigger(word: &Mutex<Option<String>>, bytes: &[u8]) -> bool {
    let sent = String::from_utf8_lossy(bytes);
    word.lock().await.take_if(|word| sent.contains(&format!("\r\n{word}\r\n"))).is_some()
}

async fn forward(
    mut client: TcpStream,
    mut server: TcpStream,
    fatal: Arc<Mutex<Option<String>>>,
    slow: Arc<Mutex<Option<String>>>,
) {
    let (mut up, mut down) = ([0; 4_096], [0; 4_096]);
    let mut trickles = false;
    loop {
        tokio::select! {
            read = client.read(&mut up) => {
                let Ok(bytes @ 1..) = read else { return };
                if server.write_all(&up[..bytes]).await.is_err() {
                    return;
                }
                trickles |= take_trigger(&slow, &up[..bytes]).await;
                if take_trigger(&fatal, &up[..bytes]).await {
                    // The reply shows that the server has executed the command.
                    let _ = server.read(&mut down).await;
                    return;
                }
            }
            read = server.read(&mut down) => {
                let Ok(bytes @ 1..) = read else { return };
                for piece in down[..bytes].chunks(if trickles { 1 } else { bytes }) {
                    if client.write_all(piece).await.is_err() {
                        return;
                    }
                    if trickles {
                        sleep(TRICKLE).await;
                    }
                }
            }
        }
    }
}
