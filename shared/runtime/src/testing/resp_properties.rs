//! RESP properties that hold for any input, used by the fuzz targets (`shared/fuzz`) and property tests.

use std::ops::Range;

use bytes::BytesMut;
use redis_protocol::resp2;
use redis_protocol::resp2::types::RangeFrame;

use shared::resp::request::{DecodedRequest, decode};
use shared::resp::{Protocol, ProtocolError, ReplyDecoder, Value, inline};

/// The requests parsed from a byte stream, and the error that stopped parsing, if any.
type Requests = (Vec<Vec<Vec<u8>>>, Option<ProtocolError>);

/// Checks that the decoder returns the same requests and never panics, regardless of how the input is split
/// into chunks. This must hold even if the decoder is not called again until `needed` bytes are available.
pub fn check_chunked_requests(bytes: &[u8], cuts: &[usize]) {
    let whole = requests(bytes, &[]);
    let pieces = requests(bytes, cuts);
    assert_eq!(whole.0, pieces.0, "{}", bytes.escape_ascii());
    // For a large request, chunked parsing may detect an error later, but the results must otherwise be
    // identical.
    assert!(pieces.1.is_none() || pieces.1 == whole.1, "{:?} {:?}", whole.1, pieces.1);
}

fn requests(bytes: &[u8], cuts: &[usize]) -> Requests {
    let mut requests = Vec::new();
    let (mut buf, mut args, mut needed) = (Vec::new(), Vec::new(), 0);
    for piece in chunk_ranges(bytes, cuts) {
        buf.extend_from_slice(&bytes[piece]);
        while buf.len() >= needed {
            let consumed = match decode(&buf, &mut args) {
                Err(error) => return (requests, Some(error)),
                Ok(DecodedRequest::Incomplete { needed: more }) => {
                    assert!(more > buf.len(), "an incomplete request should need more bytes");
                    needed = more;
                    break;
                }
                Ok(DecodedRequest::Request { consumed }) => {
                    requests.push(args.iter().map(|arg| buf[arg.clone()].to_vec()).collect());
                    consumed
                }
                Ok(DecodedRequest::Inline { line, consumed }) => {
                    let mut scratch = Vec::new();
                    if let Err(error) = inline::split(&buf[line], &mut scratch, &mut args) {
                        return (requests, Some(error));
                    }
                    requests.push(args.iter().map(|arg| scratch[arg.clone()].to_vec()).collect());
                    consumed
                }
            };
            assert!(consumed > 0 && consumed <= buf.len());
            buf.drain(..consumed);
            needed = 0;
        }
    }
    (requests, None)
}

/// Checks that redis-protocol gives the same result for every request that our parser accepts.
pub fn requests_agree_with_redis_protocol(bytes: &[u8]) {
    // redis-protocol recurses at every level, so do not give it nested requests.
    let mut args = Vec::new();
    let Ok(DecodedRequest::Request { consumed }) = decode(bytes, &mut args) else { return };
    if args.is_empty() {
        return;
    }
    let theirs = resp2::decode::decode_range(&bytes[..consumed]);
    let ours = args.iter().map(|arg| RangeFrame::BulkString((arg.start, arg.end))).collect();
    assert_eq!(theirs.ok().flatten(), Some((RangeFrame::Array(ours), consumed)), "{}", bytes.escape_ascii());
}

/// Checks that the decoder returns the same replies and never panics, regardless of how the input is split
/// into chunks.
pub fn check_chunked_replies(bytes: &[u8], cuts: &[usize], protocol: Protocol) {
    let whole = replies(bytes, &[], protocol);
    let pieces = replies(bytes, cuts, protocol);
    assert_eq!(format!("{whole:?}"), format!("{pieces:?}"), "{}", bytes.escape_ascii());
}

fn replies(bytes: &[u8], cuts: &[usize], protocol: Protocol) -> (Vec<Value>, Option<ProtocolError>) {
    let mut values = Vec::new();
    let (mut decoder, mut buf) = (ReplyDecoder::new(protocol), BytesMut::new());
    for piece in chunk_ranges(bytes, cuts) {
        buf.extend_from_slice(&bytes[piece]);
        loop {
            // This covers both decoders, because the fast one leaves uncommon types to the other.
            let found = decoder.find(&buf);
            match found.and_then(|end| end.map(|end| decoder.take_fast(&mut buf, end)).transpose()) {
                Err(error) => return (values, Some(error)),
                Ok(None) => break,
                Ok(Some(value)) => values.push(value),
            }
        }
    }
    (values, None)
}

/// Returns the chunk ranges between the given split points. Each split point is taken modulo the input
/// length.
fn chunk_ranges(bytes: &[u8], cuts: &[usize]) -> Vec<Range<usize>> {
    let mut cuts: Vec<usize> = cuts.iter().map(|cut| cut % (bytes.len() + 1)).collect();
    cuts.sort_unstable();
    cuts.push(bytes.len());
    let mut start = 0;
    cuts.into_iter().map(|end| std::mem::replace(&mut start, end)..end).collect()
}
