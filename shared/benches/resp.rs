//! `cargo bench -p shared --bench resp`: measures decoding cost against redis-protocol's `decode_range` on
//! the same input.
// Benchmarks abort on the first error.
#![allow(clippy::unwrap_used, clippy::panic)]

use std::hint::black_box;
use std::time::Instant;

use bytes::BytesMut;
use redis_protocol::resp2;
use shared::resp::request::{DecodedRequest, decode};
use shared::resp::{Protocol, ReplyDecoder, write};

const ROUNDS: usize = 2_000;
const PIPELINE: usize = 64;

fn main() {
    let get = pipeline(&[b"GET", b"key:000000012345"]);
    let set = pipeline(&[b"SET", b"key:000000012345", &[b'x'; 100]]);
    let update = pipeline(&[b"XADD", b"doc:{notes}:log", b"*", b"u", &[b'x'; 20]]);
    for (name, bytes) in [("GET", get), ("SET of 100 bytes", set), ("XADD of 20 bytes", update)] {
        let direct = best_time_ns(|| decode_requests(&bytes));
        let range = best_time_ns(|| decode_ranges(&bytes));
        println!("request {name}: {direct:.0} ns, decode_range {range:.0} ns ({:.1}x)", range / direct);
    }
    let mut transaction = Vec::new();
    for _ in 0..PIPELINE / 4 {
        transaction.extend_from_slice(b"+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n$15\r\n1700000000000-0\r\n:1\r\n");
    }
    println!(
        "four replies to a published edit: {:.0} ns each",
        best_time_ns(|| decode_replies(&transaction))
    );
    let bulk =
        b"$100\r\n".iter().chain(&[b'x'; 100]).chain(b"\r\n").copied().collect::<Vec<u8>>().repeat(PIPELINE);
    println!("100-byte reply: {:.0} ns", best_time_ns(|| decode_replies(&bulk)));
}

fn pipeline(args: &[&[u8]]) -> Vec<u8> {
    let mut out = Vec::new();
    for _ in 0..PIPELINE {
        write::request(&mut out, args);
    }
    out
}

/// Returns the time per pipeline item for the fastest of five runs.
fn best_time_ns(mut run: impl FnMut()) -> f64 {
    let once = |run: &mut dyn FnMut()| {
        let started = Instant::now();
        for _ in 0..ROUNDS {
            run();
        }
        started.elapsed().as_nanos() as f64 / (ROUNDS * PIPELINE) as f64
    };
    (0..5).map(|_| once(&mut run)).fold(f64::INFINITY, f64::min)
}

fn decode_requests(bytes: &[u8]) {
    let mut args = Vec::new();
    let mut rest = bytes;
    while !rest.is_empty() {
        let DecodedRequest::Request { consumed } = decode(rest, &mut args).unwrap() else {
            panic!("expected a request")
        };
        black_box(&args);
        rest = &rest[consumed..];
    }
}

fn decode_ranges(bytes: &[u8]) {
    let mut rest = bytes;
    while !rest.is_empty() {
        let (frame, consumed) = resp2::decode::decode_range(rest).unwrap().unwrap();
        black_box(&frame);
        rest = &rest[consumed..];
    }
}

fn decode_replies(bytes: &[u8]) {
    let mut decoder = ReplyDecoder::new(Protocol::Resp3);
    let mut buf = BytesMut::from(bytes);
    while let Some(value) = decoder.next(&mut buf).unwrap() {
        black_box(&value);
    }
}
