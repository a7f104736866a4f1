//! Tests RESP properties that must hold for arbitrary input.

use proptest::collection::vec;
use proptest::prelude::*;
use rustidocs_runtime::testing::resp_properties;
use shared::resp::{Protocol, write};

/// Generates RESP-like bytes, so that the decoder often gets past the first line.
fn resp_like() -> impl Strategy<Value = Vec<u8>> {
    const TOKENS: &[&[u8]] = &[
        b"*",
        b"$",
        b"+",
        b"-",
        b":",
        b"%",
        b"~",
        b">",
        b"|",
        b"_",
        b",",
        b"#t",
        b"(",
        b"=",
        b"!",
        b"\r\n",
        b"\r",
        b"\n",
        b"0",
        b"1",
        b"2",
        b"3",
        b"-1",
        b"99999999999999999999",
        b"*1\r\n",
        b"*2\r\n",
        b"$1\r\n",
        b"$0\r\n\r\n",
        b"$3\r\nabc\r\n",
        b"%1\r\n",
        b"txt:",
        b"a",
        b" ",
        b"\"",
        b"'",
        b"\\x41",
        b"\0",
        b"\xff",
    ];
    let token = proptest::sample::select(TOKENS);
    vec(token, 0..40).prop_map(|tokens| tokens.concat())
}

/// Generates a request pipeline, sometimes with one corrupted byte.
fn requests() -> impl Strategy<Value = Vec<u8>> {
    let arg = vec(any::<u8>(), 0..20);
    let request = vec(arg, 0..6);
    (vec(request, 1..5), proptest::option::of((any::<usize>(), any::<u8>()))).prop_map(
        |(requests, damage)| {
            let mut bytes = Vec::new();
            requests.iter().for_each(|args| write::request(&mut bytes, args));
            if let Some((place, byte)) = damage {
                let place = place % bytes.len();
                bytes[place] = byte;
            }
            bytes
        },
    )
}

/// Generates reply trees that mix both protocol versions.
fn replies() -> impl Strategy<Value = Vec<u8>> {
    let scalar = prop_oneof![
        Just(b"+OK\r\n".to_vec()),
        Just(b"-ERR no\r\n".to_vec()),
        Just(b":-12\r\n".to_vec()),
        Just(b"$-1\r\n".to_vec()),
        Just(b"_\r\n".to_vec()),
        Just(b",1.5\r\n".to_vec()),
        Just(b"#t\r\n".to_vec()),
        Just(b"=6\r\ntxt:hi\r\n".to_vec()),
        Just(b"!6\r\nERR no\r\n".to_vec()),
        vec(any::<u8>(), 0..30).prop_map(|text| {
            let mut out = Vec::new();
            write::bulk(&mut out, &text);
            out
        }),
    ];
    let tree = scalar.prop_recursive(4, 40, 6, |inner| {
        (prop_oneof![Just(b'*'), Just(b'~'), Just(b'>'), Just(b'%'), Just(b'|')], vec(inner, 0..6)).prop_map(
            |(kind, inner)| {
                let pairs = matches!(kind, b'%' | b'|');
                let inner = if pairs { &inner[..inner.len() / 2 * 2] } else { &inner[..] };
                let count = if pairs { inner.len() / 2 } else { inner.len() };
                [format!("{}{count}\r\n", char::from(kind)).as_bytes(), &inner.concat()].concat()
            },
        )
    });
    vec(tree, 0..4).prop_map(|replies| replies.concat())
}

fn split_points() -> impl Strategy<Value = Vec<usize>> {
    vec(any::<usize>(), 0..12)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(3_000))]

    #[test]
    fn request_decoding_is_independent_of_chunking(bytes in prop_oneof![resp_like(), requests()], cuts in split_points()) {
        resp_properties::check_chunked_requests(&bytes, &cuts);
    }

    #[test]
    fn request_decoding_matches_the_redis_protocol_crate(bytes in prop_oneof![resp_like(), requests()]) {
        resp_properties::requests_agree_with_redis_protocol(&bytes);
    }

    #[test]
    fn reply_decoding_is_independent_of_chunking(
        bytes in prop_oneof![resp_like(), replies()],
        cuts in split_points(),
        three: bool,
    ) {
        let protocol = if three { Protocol::Resp3 } else { Protocol::Resp2 };
        resp_properties::check_chunked_replies(&bytes, &cuts, protocol);
    }

    #[test]
    fn random_bytes_are_decoded_or_rejected(bytes in vec(any::<u8>(), 0..200), cuts in split_points()) {
        resp_properties::check_chunked_requests(&bytes, &cuts);
        resp_properties::check_chunked_replies(&bytes, &cuts, Protocol::Resp3);
    }
}
