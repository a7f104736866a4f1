//! Decodes arbitrary bytes as replication and slot migration frames. Every accepted frame must re-encode to
//! the same bytes.

#![no_main]

use cluster::node::replicas::Ack;
use cluster::replication::frame::{self, FRAME_BYTES_MAX, HEADER_BYTES, RangeDigests};
use cluster::slot_migration::frame::{SourceFrame, TargetFrame};

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| {
    let _first = frame::peek(bytes, FRAME_BYTES_MAX);
    let Some((kind, rest)) = bytes.split_first() else { return };
    let mut written = Vec::new();
    let mut same = |write: &dyn Fn(&mut Vec<u8>)| {
        written.clear();
        write(&mut written);
        assert_eq!((written[0], &written[HEADER_BYTES..]), (*kind, rest));
    };
    if let Some(frame) = frame::PrimaryFrame::decode(*kind, rest) {
        same(&|out| frame.encode(out));
    }
    if let Some(ack) = Ack::decode(*kind, rest) {
        same(&|out| ack.encode(out));
    }
    if let Some(digests) = RangeDigests::decode(*kind, rest) {
        same(&|out| digests.encode(out));
    }
    if let Some(frame) = SourceFrame::decode(*kind, rest) {
        same(&|out| frame.encode(out));
    }
    if let Some(answer) = TargetFrame::decode(*kind, rest) {
        same(&|out| answer.encode(out));
    }
});
