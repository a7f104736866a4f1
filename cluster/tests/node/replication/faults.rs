//! Primaries and replicas that violate the replication protocol must not cause data loss or affect other
//! connections.

use rustidocs_runtime::testing::wait;
use shared::slot::Slot;

use crate::replication::{assert_same_data, primary, replica_of, wait_in_sync};
use crate::support::server::TestServer;

/// Encodes a replication frame, which consists of a type, a length and a payload.
fn frame(kind: u8, bytes: &[u8]) -> Vec<u8> {
    [&[kind][..], &(bytes.len() as u32).to_le_bytes(), bytes].concat()
}

/// Makes a node replicate from a fake primary run by the test, and returns the replication connection.
fn attach_to_fake_primary(replica: &TestServer) -> (std::net::TcpStream, std::net::TcpListener) {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let mut client = replica.connect();
    client.send_line(&format!("REPLICAOF 127.0.0.1 {}", listener.local_addr().unwrap().port()));
    // The first connection only probes the server type.
    drop(listener.accept().unwrap());
    assert_eq!(client.read().text, b"OK");
    (listener.accept().unwrap().0, listener)
}

#[test]
fn invalid_data_from_primary_has_no_effect() {
    let plan = |way: u8, history: &[u8]| frame(1, &[&[0; 128][..], &[way; 16], history].concat());
    let nonsense = [
        (b"-ERR go away\r\n".to_vec(), "the primary answered: ERR go away"),
        (b"+SYNC\r\n\x07\x00\x00\x00\x00".to_vec(), "an invalid frame"),
        ([&b"+SYNC\r\n\x02"[..], &[0xff; 4]].concat(), "an invalid frame"),
        ([&b"+SYNC\r\n"[..], &frame(2, b"\x00records")].concat(), "data before the sync plan"),
        ([&b"+SYNC\r\n"[..], &plan(1, b"no history")].concat(), "invalid header line"),
        ([&b"+SYNC\r\n"[..], &plan(2, b"")].concat(), "an invalid frame"),
        ([&b"+SYNC\r\n"[..], &plan(0, b"rustidocs history 1\ncrc 00000000\n")].concat(), "CRC mismatch"),
    ];
    let server = primary();
    let mut client = server.connect();
    client.cmd("SET kept 1");
    for (expected, last_error) in nonsense {
        let (mut link, _listener) = attach_to_fake_primary(&server);
        std::io::Write::write_all(&mut link, &expected).unwrap();
        wait::until("the link error is reported", || {
            server.info("replication", "master_link_trouble").contains(last_error)
        });
        assert_eq!(client.cmd("GET kept"), "$1", "{last_error}");
        assert_eq!(client.cmd("REPLICAOF NO ONE"), "+OK");
        wait::until("the node accepts writes", || {
            // A write during the role change may get no reply and lose its connection.
            client = server.connect();
            client.send(&["SET", "kept", "1"]);
            client.try_read().is_some_and(|reply| reply.text == b"OK")
        });
    }
}

/// A range log record that starts at `offset` and sets a key.
fn record(offset: u64, key: &str) -> Vec<u8> {
    let effect = format!("*3\r\n$3\r\nSET\r\n${}\r\n{key}\r\n$1\r\n1\r\n", key.len());
    let slot = Slot::for_key(key.as_bytes()).number().to_le_bytes();
    let payload = [&slot[..], &(effect.len() as u32).to_le_bytes(), effect.as_bytes()].concat();
    let (length, offset) = ((payload.len() as u32).to_le_bytes(), offset.to_le_bytes());
    let crc = crc32fast::hash(&[&length[..], &offset, &payload].concat());
    [&crc.to_le_bytes()[..], &length, &offset, &payload].concat()
}

#[test]
fn records_before_a_mismatch_are_still_applied() {
    let of_range = |range| {
        let keys = (0..).map(|at| format!("key:{at}"));
        keys.filter(move |key| Slot::for_key(key.as_bytes()).range() == range)
    };
    let (first, third) = of_range(0).zip(of_range(0).skip(1)).next().unwrap();
    let second = of_range(1).next().unwrap();
    let record_1 = record(0, &first);
    let record_3 = record(record_1.len() as u64, &third);
    let records = |range: u8, record: &[u8]| frame(2, &[&[range][..], record].concat());
    let history = format!("rustidocs history 1\ncrc {:08x}\n", crc32fast::hash(b"rustidocs history 1\n"));
    let expected = [
        b"+SYNC\r\n".to_vec(),
        frame(1, &[&[0; 128][..], &[0; 16], history.as_bytes()].concat()),
        // Sent in one write so they all arrive together.
        records(0, &record_1),
        records(1, &record(0, &second)),
        records(0, &record_3),
        records(2, b"what is no record"),
        frame(6, &[1; 16]),
    ];
    let mut server = primary();
    let (mut link, listener) = attach_to_fake_primary(&server);
    std::io::Write::write_all(&mut link, &expected.concat()).unwrap();
    wait::until("the link error is reported", || {
        server.info("replication", "master_link_trouble").contains("range 2")
    });
    drop((link, listener));
    let there = |server: &TestServer| {
        let mut client = server.connect();
        [&first, &second, &third].map(|key| client.cmd(&format!("GET {key}")))
    };
    assert_eq!(there(&server), ["$1", "$1", "$1"], "in the keyspace");
    assert_eq!(server.connect().cmd("REPLICAOF NO ONE"), "+OK");
    // Shut down cleanly, because SIGKILL could lose writes that no client has waited for.
    server.node.terminate();
    server.node.start();
    assert_eq!(there(&server), ["$1", "$1", "$1"], "in the log");
}

#[test]
fn misbehaving_replica_is_disconnected_without_affecting_others() {
    let primary = primary();
    let good = replica_of(&primary);
    wait_in_sync(&primary, &good);
    let history = format!("rustidocs history 1\ncrc {:08x}\n", crc32fast::hash(b"rustidocs history 1\n"));
    let zeros = ["0"; 16].join(" ");
    let nonsense: [&[u8]; 4] =
        [b"PING\r\n", &[7, 0xff, 0xff, 0xff, 0xff], &frame(7, b"short"), &frame(9, &[0; 24])];
    for expected in nonsense {
        let mut bad = primary.connect();
        assert_eq!(
            format!("{:?}", bad.call(&["REPLSYNC", "7", "1", &history, &zeros, "-", "-", "-1", "0"])),
            "+SYNC - 0"
        );
        wait::until("the faulty replica is connected", || {
            primary.info_number("replication", "connected_slaves") == 2
        });
        bad.send_bytes(expected);
        wait::until("the faulty replica is disconnected", || {
            primary.info_number("replication", "connected_slaves") == 1
        });
    }
    primary.connect().cmd("SET a 1");
    assert_same_data(&primary, &good);
}
