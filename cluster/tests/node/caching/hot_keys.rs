//! HOTKEYS LIST and the setting `hotkeys-sample-ratio`.

use crate::support::server::Server;

#[test]
fn reads_writes_and_misses_count_also_in_a_transaction() {
    let server = Server::start(&[]);
    let mut client = server.connect();
    assert!(client.say("HOTKEYS LIST").starts_with("-ERR hot keys are not counted"));
    assert_eq!(client.say("CONFIG SET hotkeys-sample-ratio 1"), "+OK");
    for line in ["SET b 1", "MGET missing b once", "MULTI", "INCR b", "GET missing", "EXEC"] {
        client.say(line);
    }
    assert_eq!(client.say("HOTKEYS LIST"), "*[*[$b, :3], *[$missing, :2]]");
    assert_eq!(client.say("HOTKEYS LIST 1"), "*[*[$b, :3]]");
}

#[test]
fn samples_find_the_hot_key_in_a_loop_of_their_own_length() {
    let server = Server::start(&["--hotkeys-sample-ratio", "10"]);
    let mut client = server.connect();
    let key = |number: usize| if number % 10 == 3 { "hot".to_owned() } else { format!("cold{number}") };
    client.call_all(&(0..30_000).map(|number| ["GET".to_owned(), key(number)]).collect::<Vec<_>>());
    let hottest = client.call(&["HOTKEYS", "LIST"]).items.remove(0).items;
    let commands: u32 = String::from_utf8_lossy(&hottest[1].text).parse().unwrap();
    assert_eq!(hottest[0].text, b"hot");
    // 3,000 commands give 300 samples, with a standard deviation of 16.
    assert!((2_000..4_000).contains(&commands), "{commands}");
}
