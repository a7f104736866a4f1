//! Adds implied lines to the shared array, when others must be inserted before them.
//!
//! If each client added these lines itself, two clients at the same time would add them twice, one copy after
//! the other. Lines that both inserted among them would then come after all of them. Therefore they have a
//! fixed author, like the first sheet. Line `r<n>` is edit `n` of a client id that belongs to the array, and
//! has the same bytes everywhere. This client id is higher than all others, so its lines stay after
//! everything else.

use std::ops::Range;

use rustidocs_document::update::walk::Id;
use shared::protocol::lib0::{write_byte_string, write_number};
use shared::protocol::state_vector::{ClientId, FIRST_RESERVED_CLIENT};

use crate::grid::dimension::{Axis, DimensionKey};

/// Maximum number of lines in one update.
const LINES_MAX: u32 = 1 << 17;

/// `ContentAny` of Yjs, without and with a left neighbour.
const VALUES: u8 = 8;
const VALUES_BEHIND: u8 = VALUES | 0x80;
/// Type byte of a string among those values.
const STRING: u8 = 119;

/// Returns the client id for the lines of an array. `array` is the id of the edit that made it.
pub(crate) fn client(array: Id) -> ClientId {
    // Fibonacci hashing, twice, because the arrays of one client differ only in their clocks.
    const SPREAD: u64 = 0x9E37_79B9_7F4A_7C15;
    let mixed = array.client.wrapping_mul(SPREAD).rotate_left(32) ^ u64::from(array.clock);
    FIRST_RESERVED_CLIENT + (mixed.wrapping_mul(SPREAD) >> 32)
}

/// Returns the updates that add these lines to the array, after the earlier ones.
pub(crate) fn updates(array: Id, axis: Axis, lines: Range<DimensionKey>) -> Vec<Vec<u8>> {
    let starts = lines.clone().step_by(LINES_MAX as usize);
    starts.map(|start| update(array, axis, start..lines.end.min(start + LINES_MAX))).collect()
}

fn update(array: Id, axis: Axis, lines: Range<DimensionKey>) -> Vec<u8> {
    let client = client(array);
    let mut out = Vec::with_capacity(lines.len() * 10 + 40);
    // One client with one block.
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
            // The parent is a type that was made by an edit.
            write_number(&mut out, 0);
            write_number(&mut out, array.client);
            write_number(&mut out, u64::from(array.clock));
        }
    }
    write_number(&mut out, lines.len() as u64);
    for line in lines {
        out.push(STRING);
        write_byte_string(&mut out, format!("{}{line}", axis.letter()).as_bytes());
    }
    // No deletions.
    write_number(&mut out, 0);
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn its_bytes_never_change() {
        // Peers with other bytes under the same ids would never agree, so these bytes must not change.
        let rows = Id { client: 0, clock: 3 };
        assert_eq!(
            (client(rows), client(Id { client: 77, clock: 3 })),
            (9_007_198_628_113_708, 9_007_196_497_692_608)
        );
        let bytes = updates(rows, Axis::Row, 0..200_000).concat();
        assert_eq!((bytes.len(), shared::slot::crc16(&bytes)), (1_688_938, 54_272));
    }
}
