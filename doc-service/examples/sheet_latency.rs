//! Measures how quickly a value entered in a cell appears in the author's web client and in other users'
//! clients. Starts a cluster and a service, and simulates 20 users editing a spreadsheet that contains
//! formulas. Prints the results as JSON, in milliseconds.

// The benchmark exits on any fatal error.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

use std::collections::HashMap;
use std::sync::Arc;

use futures_util::{SinkExt, StreamExt};
use parking_lot::Mutex;
use rustidocs_runtime::net::TcpStream;
use rustidocs_runtime::testing::{Cluster, Service};
use rustidocs_runtime::time::{Duration, Instant, sleep_until};
use serde_json::{Value, json};
use tokio_tungstenite::client_async;
use tokio_tungstenite::tungstenite::Message;

const PEOPLE: usize = 20;
/// Interval between consecutive cell edits by the same user.
const BETWEEN_VALUES: Duration = Duration::from_secs(1);
const LASTS: Duration = Duration::from_secs(20);

#[derive(Default)]
struct Timings {
    /// The author of each value and the time it was typed.
    typed: Mutex<HashMap<String, (usize, Instant)>>,
    own: Mutex<Vec<Duration>>,
    others: Mutex<Vec<Duration>>,
}

#[tokio::main]
async fn main() {
    let cluster = Cluster::start_rustidocs(3, 0);
    let service = Service::start_on(&cluster.url(), cluster.dir().path(), &[]);
    let made = service.request("POST", "/documents", r#"{"kind":"sheet","id":"budget"}"#).unwrap();
    assert!(made.starts_with("HTTP/1.1 201"), "{made}");
    let times = Arc::new(Timings::default());
    let begin = Instant::now() + Duration::from_secs(2);
    let people =
        (0..PEOPLE).map(|person| tokio::spawn(run_user(service.address(), person, times.clone(), begin)));
    futures_util::future::join_all(people).await.into_iter().for_each(|person| person.unwrap());
    let at = |times: &Mutex<Vec<Duration>>, percent: usize| {
        let mut times = times.lock();
        times.sort_unstable();
        times[(times.len() - 1) * percent / 100].as_secs_f64() * 1_000.0
    };
    let percentiles = |times: &Mutex<Vec<Duration>>| json!({ "p50": at(times, 50), "p95": at(times, 95), "p99": at(times, 99) });
    println!("{}", json!({ "author": percentiles(&times.own), "others": percentiles(&times.others) }));
}

/// Simulates a user who fills a column and reads everyone else's edits.
async fn run_user(address: String, person: usize, times: Arc<Timings>, begin: Instant) {
    let socket = TcpStream::connect(&address).await.unwrap();
    let (mut socket, _) =
        client_async(format!("ws://{address}/api/v1/documents/budget/view"), socket).await.unwrap();
    let mut n = 0;
    let typed = |n: u64, row: u64, text: &str| {
        let at = [json!(row), json!(person)];
        Message::Text(
            json!({ "n": n, "do": "type", "sheet": "s0", "cell": at, "text": text }).to_string().into(),
        )
    };
    let look = json!({ "do": "look", "sheet": "s0", "rows": [0, 60], "cols": [0, 26] });
    socket.send(Message::Text(look.to_string().into())).await.unwrap();
    sleep_until(begin).await;
    n += 1;
    socket.send(typed(n, 40, "=SUM(A1:T30)")).await.unwrap();
    let mut next = begin + BETWEEN_VALUES * (PEOPLE + person) as u32 / PEOPLE as u32;
    loop {
        tokio::select! {
            () = sleep_until(next) => {
                next += BETWEEN_VALUES;
                if begin.elapsed() > LASTS {
                    return;
                }
                n += 1;
                let value = (person as u64 * 1_000 + n).to_string();
                times.typed.lock().insert(value.clone(), (person, Instant::now()));
                socket.send(typed(n, n % 30, &value)).await.unwrap();
            }
            message = socket.next() => {
                let Message::Text(text) = message.unwrap().unwrap() else { continue };
                let frame: Value = serde_json::from_str(&text).unwrap();
                for cell in frame["cells"].as_array().into_iter().flatten() {
                    let Some((author, at)) = times.typed.lock().get(cell["text"].as_str().unwrap_or("")).copied() else {
                        continue;
                    };
                    let list = if author == person { &times.own } else { &times.others };
                    list.lock().push(at.elapsed());
                }
            }
        }
    }
}
