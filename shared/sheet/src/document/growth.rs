//! Materializes implied rows or columns in the shared array so that new ones can be inserted before them.
//!
//! If each client added the implied rows itself, two concurrent clients would append them twice, and any rows
//! inserted in between would end up after all of them. Implied rows therefore have a fixed author, like the
//! first sheet. Row `r<n>` is edit `n` of a client id derived from the array, and is encoded identically on
//! every replica. That client id is higher than any other, so its entries always sort last.

use std::ops::Range;

use rustidocs_document::update::parser::Id;
use shared::protocol::lib0::{write_byte_string, write_number};
use shared::protocol::state_vector::{ClientId, FIRST_RESERVED_CLIENT};

use crate::grid::dimension::{Axis, DimensionKey};

/// Maximum number of rows or columns per update.
const LINES_MAX: u32 = 1 << 17;

/// Tags for a Yjs `ContentAny` item: one for an item with no left neighbor, and one for an item that has a
/// left neighbor.
const VALUES: u8 = 8;
const VALUES_BEHIND: u8 = VALUES | 0x80;
/// Type byte for a string value.
const STRING: u8 = 119;

/// Returns the client id for an array's implied entries. `array` is the id of the edit that created it.
pub(crate) fn client_id_for(array: Id) -> ClientId {
    // Fibonacci hashing is applied twice, because the ids of arrays created by the same client differ only in
    // their clocks.
    const SPREAD: u64 = 0x9E37_79B9_7F4A_7C15;
    let mixed = array.client.wrapping_mul(SPREAD).rotate_left(32) ^ u64::from(array.clock);
    FIRST_RESERVED_CLIENT + (mixed.wrapping_mul(SPREAD) >> 32)
}

/// Returns the updates that append these rows or columns to the array.
pub(crate) fn updates(array: Id, axis: Axis, lines: Range<DimensionKey>) -> Vec<Vec<u8>> {
    let starts = lines.clone().step_by(LINES_MAX as usize);
    starts.map(|start| update(array, axis, start..lines.end.min(start + LINES_MAX))).collect()
}

fn update(array: Id, axis: Axis, lines: Range<DimensionKey>) -> Vec<u8> {
    let client = client_id_for(array);
    let mut out = Vec::with_capacity(lines.len() * 10 + 40);
    // The update contains a single block from a single client.
    write_number(&mut out, 1);
    write_number(&mut out, 1);
    write_number(&mut out, client);
    write_number(&mut out, u64::from(lines.start));
    match lines.start.checked_sub(1) {
        Some(before) => {
            out.push(VALUES_BEHIND);
            write_number(&mut out, client);
            write_number(&mut out, u64::from(before));
        }
        None => {
            out.push(VALUES);
            // The parent is a nested type, identified by the id of the edit that created it.
            write_number(&mut out, 0);
            write_number(&mut out, array.client);
            write_number(&mut out, u64::from(array.clock));
        }
    }
    write_number(&mut out, lines.len() as u64);
    for line in lines {
        out.push(STRING);
        write_byte_string(&mut out, format!("{}{line}", axis.id_prefix()).as_bytes());
    }
    // No deletions.
    write_number(&mut out, 0);
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn grid_growth_update_encoding_is_stable() {
        // These bytes must not change: peers with different bytes under the same ids would never converge.
        let rows = Id { client: 0, clock: 3 };
        assert_eq!(
            (client_id_for(rows), client_id_for(Id { client: 77, clock: 3 })),
            (9_007_198_628_113_708, 9_007_196_497_692_608)
        );
        let bytes = updates(rows, Axis::Row, 0..200_000).concat();
        assert_eq!((bytes.len(), shared::slot::crc16(&bytes)), (1_688_938, 54_272));
    }
}
