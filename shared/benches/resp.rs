//! `cargo bench -p shared --bench resp`: measures RESP encoding and decoding, for
//! `docs/decisions/resp-codec.md`. The node's own code is compared with redis-protocol on the same input.
// Benchmarks abort on the first error.
#![allow(clippy::unwrap_used, clippy::panic)]

use std::hint::black_box;
use std::time::Instant;

use bytes::BytesMut;
use redis_protocol::resp2::decode::decode_range;
use redis_protocol::resp2::encode::extend_encode_borrowed;
use redis_protocol::resp2::types::BorrowedFrame;
use shared::resp::{Protocol, ReplyDecoder, request, write};

/// Number of calls that are timed together. A run is short, so that some runs are not interrupted.
const CALLS: u32 = 200;
const RUNS: usize = 500;

const KEY: &[u8] = b"key:000000012345";
const VALUE: &[u8] = &[b'x'; 100];
const UPDATE: &[u8] = &[b'x'; 20];
const LOG_ID: &[u8] = b"1700000000000-0";
const CHANNEL: &[u8] = b"doc:{notes}:channel";

fn main() {
    node_decoding();
    node_encoding();
    client();
}

fn node_decoding() {
    let mut set = Vec::new();
    write::request(&mut set, &[b"SET", KEY, VALUE]);
    let mut text = Vec::new();
    compare(
        "decode a SET",
        time_ns(|| request::decode(black_box(&set), &mut text).unwrap()),
        time_ns(|| decode_range(black_box(&set)).unwrap()),
    );
}

fn node_encoding() {
    compare_encoding(
        "encode +QUEUED",
        |out| out.extend_from_slice(b"+QUEUED\r\n"),
        &BorrowedFrame::SimpleString(b"QUEUED"),
    );
    compare_encoding("encode one value", |out| write::bulk(out, VALUE), &BorrowedFrame::BulkString(VALUE));
    compare_strings(
        "encode the log record of a SET with EX",
        &[b"SET", KEY, VALUE, b"PXAT", b"1700000000000"],
    );
    compare_strings("encode 10 values", &[VALUE; 10]);

    let write_integers = |out: &mut Vec<u8>| {
        write::array(out, 10);
        for _ in 0..10 {
            write::integer(out, black_box(12_345));
        }
    };
    let integers = vec![BorrowedFrame::Integer(12_345); 10];
    compare_encoding("encode 10 integers", write_integers, &BorrowedFrame::Array(&integers));
}

fn client() {
    let mut requests = BytesMut::new();
    let encoding = time_ns(|| {
        requests.clear();
        write::request(&mut requests, &["MULTI"]);
        write::request(&mut requests, black_box(&[b"XADD", KEY, b"*", b"u", UPDATE, b"a", b"Ana"]));
        write::request(&mut requests, black_box(&[b"SPUBLISH", CHANNEL, UPDATE]));
        write::request(&mut requests, &["EXEC"]);
        write::request(&mut requests, &["WAITAOF", "1", "0", "0"]);
    });
    println!("client, encode the requests of a keystroke: {encoding:.0} ns");

    let mut replies = b"+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n$15\r\n1700000000000-0\r\n:1\r\n".to_vec();
    replies.extend_from_slice(b"*2\r\n:1\r\n:0\r\n");
    write::push(&mut replies, Protocol::Resp3, 3);
    for word in [b"smessage", CHANNEL, UPDATE] {
        write::bulk(&mut replies, word);
    }
    println!("client, decode the replies to a keystroke: {:.0} ns", decoding_ns(&replies));

    let mut page = Vec::new();
    write::array(&mut page, 100);
    for _ in 0..100 {
        write::array(&mut page, 2);
        write::bulk(&mut page, LOG_ID);
        write::request(&mut page, &[b"u", UPDATE, b"a", b"Ana"]);
    }
    println!("client, decode a log entry: {:.0} ns", decoding_ns(&page) / 100.0);
}

/// Returns the time to decode all of these replies.
fn decoding_ns(replies: &[u8]) -> f64 {
    let mut decoder = ReplyDecoder::new(Protocol::Resp3);
    time_ns(|| {
        let mut input = BytesMut::from(replies);
        while let Some(value) = decoder.next(&mut input).unwrap() {
            black_box(value);
        }
    })
}

fn compare_strings(name: &str, strings: &[&[u8]]) {
    let write_strings = |out: &mut Vec<u8>| {
        write::array(out, strings.len());
        for string in black_box(strings) {
            write::bulk(out, string);
        }
    };
    let frames: Vec<_> = strings.iter().map(|string| BorrowedFrame::BulkString(string)).collect();
    compare_encoding(name, write_strings, &BorrowedFrame::Array(&frames));
}

/// Compares two ways to encode a frame. The library's time does not include building the frame.
fn compare_encoding(name: &str, write: impl Fn(&mut Vec<u8>), frame: &BorrowedFrame<'_>) {
    let mut our_output = Vec::new();
    let ours = time_ns(|| {
        our_output.clear();
        write(black_box(&mut our_output));
    });

    let mut library_output = BytesMut::new();
    let library = time_ns(|| {
        library_output.clear();
        extend_encode_borrowed(&mut library_output, black_box(frame), false).unwrap()
    });

    assert_eq!(our_output, library_output);
    compare(name, ours, library);
}

fn compare(name: &str, ours_ns: f64, library_ns: f64) {
    println!("node, {name}: {ours_ns:.0} ns, redis-protocol {library_ns:.0} ns");
}

/// Returns the time per call in the fastest run.
fn time_ns<T>(mut call: impl FnMut() -> T) -> f64 {
    let mut fastest = f64::INFINITY;
    for _ in 0..RUNS {
        let started = Instant::now();
        for _ in 0..CALLS {
            black_box(call());
        }
        fastest = fastest.min(started.elapsed().as_nanos() as f64 / f64::from(CALLS));
    }
    fastest
}
