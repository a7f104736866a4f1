//! In-memory compression of large strings (`compression-threshold`).
//!
//! A compressed value is a four-byte little-endian length followed by one LZ4 block. Replies, the log and
//! replicas always get the uncompressed bytes, so each node can have its own setting.

use lz4_flex::block;
use shared::limits::COMPRESSED_VALUE_BYTES;

/// Compresses a value, provided that this reduces its size by at least one eighth.
pub(super) fn compress(value: &[u8]) -> Option<Vec<u8>> {
    let compressed =
        COMPRESSED_VALUE_BYTES.contains(&value.len()).then(|| block::compress_prepend_size(value));
    compressed.filter(|compressed| compressed.len() <= value.len() - value.len() / 8)
}

/// Returns a value's uncompressed length in bytes.
pub(super) fn uncompressed_len(compressed: &[u8]) -> usize {
    block::uncompressed_size(compressed).unwrap_or_else(|_| abort_on_corruption()).0
}

/// Decompresses a value into `plain`, replacing its contents.
#[cold]
pub(super) fn decompress(compressed: &[u8], plain: &mut Vec<u8>) {
    let (len, block) = block::uncompressed_size(compressed).unwrap_or_else(|_| abort_on_corruption());
    plain.resize(len, 0);
    if block::decompress_into(block, plain).ok() != Some(len) {
        abort_on_corruption()
    }
}

/// Aborts when decompression fails. Only [`compress`] writes these bytes, so a failure indicates memory
/// corruption. Continuing would spread the corruption to the log, which still has the correct value.
fn abort_on_corruption() -> ! {
    tracing::error!(
        "a compressed value is corrupted in memory; exiting so that the next start recovers it from the log"
    );
    std::process::abort()
}
