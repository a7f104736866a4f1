//! HOTKEYS LIST and the `hotkeys-sample-ratio` setting.

use crate::support::server::TestServer;

#[test]
fn counts_every_kind_of_key_access() {
    let server = TestServer::start(&[]);
    let mut client = server.connect();
    assert!(client.cmd("HOTKEYS LIST").starts_with("-ERR hot key tracking is disabled"));
    assert_eq!(client.cmd("CONFIG SET hotkeys-sample-ratio 1"), "+OK");
    for line in ["SET b 1", "MGET missing b once", "MULTI", "INCR b", "GET missing", "EXEC"] {
        client.cmd(line);
    }
    assert_eq!(client.cmd("HOTKEYS LIST"), "*[*[$b, :3], *[$missing, :2]]");
    assert_eq!(client.cmd("HOTKEYS LIST 1"), "*[*[$b, :3]]");
}

#[test]
fn sampling_finds_hot_key_in_periodic_workload() {
    let server = TestServer::start(&["--hotkeys-sample-ratio", "10"]);
    let mut client = server.connect();
    let key = |number: usize| if number % 10 == 3 { "hot".to_owned() } else { format!("cold{number}") };
    client.call_all(&(0..30_000).map(|number| ["GET".to_owned(), key(number)]).collect::<Vec<_>>());
    let hottest = client.call(&["HOTKEYS", "LIST"]).items.remove(0).items;
    let commands: u32 = String::from_utf8_lossy(&hottest[1].text).parse().unwrap();
    assert_eq!(hottest[0].text, b"hot");
    // 3,000 commands give 300 samples, with a standard deviation of 16.
    assert!((2_000..4_000).contains(&commands), "{commands}");
}
