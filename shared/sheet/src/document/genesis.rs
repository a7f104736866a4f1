//! The first sheet: an update with fixed bytes by client 0. Everybody who opens a sheet document applies it.
//!
//! If the first client made the first sheet, two clients at the same time would each make a shared type under
//! one key. One of them would win, and everything typed into the other would be lost. Therefore the sheet has
//! a fixed author, with the ids of its first rows and columns. Applying it again changes nothing.

use rustidocs_document::guard;
use shared::protocol::state_vector::ClientId;
use yrs::{Array, ArrayPrelim, Map, MapPrelim, MapRef, Transact, TransactionMut, WriteTxn};

use crate::grid::dimension::Axis;
use crate::key;

/// Client id that made the first sheet. Nobody edits with this id.
pub const GENESIS_CLIENT: ClientId = 0;
/// Id of the first sheet.
pub const FIRST_SHEET: &str = "s0";
/// Name of the first sheet.
pub const FIRST_NAME: &str = "Sheet1";
/// Number of rows in the shared array of a new sheet. All other rows are implied, see
/// [`crate::grid::dimension`].
const ROWS: usize = 100;
/// Number of columns in the shared array of a new sheet: A to Z.
const COLS: usize = 26;

/// Returns the update that makes the first sheet.
pub fn genesis() -> Vec<u8> {
    let doc = guard::new_doc(GENESIS_CLIENT);
    let mut txn = doc.transact_mut();
    let sheets = txn.get_or_insert_map(crate::SHEETS);
    make_sheet(&mut txn, &sheets, FIRST_SHEET, FIRST_NAME, 0.0);
    txn.encode_update_v1()
}

/// Makes a sheet under a new key.
pub(crate) fn make_sheet(txn: &mut TransactionMut<'_>, sheets: &MapRef, id: &str, name: &str, order: f64) {
    let sheet = sheets.insert(txn, id, MapPrelim::default());
    sheet.insert(txn, key::NAME, name);
    sheet.insert(txn, key::ORDER, order);
    for (part, axis, count) in [(key::ROWS, Axis::Row, ROWS), (key::COLS, Axis::Col, COLS)] {
        let lines = sheet.insert(txn, part, ArrayPrelim::default());
        lines.insert_range(txn, 0, (0..count).map(|number| format!("{}{number}", axis.letter())));
    }
    for part in [key::ROW_ATTRIBUTES, key::COL_ATTRIBUTES, key::CELLS, key::STYLES, key::MERGES] {
        sheet.insert(txn, part, MapPrelim::default());
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_document::{Applied, Document, Kind};

    use super::*;

    #[test]
    fn its_bytes_never_change() {
        let bytes = genesis();
        // Peers with other bytes under the same ids would never agree, so these bytes must not change.
        assert_eq!((bytes.len(), shared::slot::crc16(&bytes)), (742, 64177));
    }

    #[test]
    fn it_is_known_when_it_comes_again() {
        let mut document = Document::new(Kind::Sheet, 7);
        assert_eq!(document.apply(&genesis()), Ok(Applied::New));
        assert_eq!(document.apply(&genesis()), Ok(Applied::Known));
    }
}
