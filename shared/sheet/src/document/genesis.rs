//! The initial sheet: a fixed update from client 0, applied by every client that opens a spreadsheet.
//!
//! If each client created the initial sheet itself, two clients could concurrently create a shared type under
//! the same key. Only one sheet would survive, and everything typed into the other would be lost. The sheet
//! and its initial row and column ids therefore have a fixed author. Applying the update is idempotent.

use rustidocs_document::guard;
use shared::protocol::state_vector::ClientId;
use yrs::{Array, ArrayPrelim, Map, MapPrelim, MapRef, Transact, TransactionMut, WriteTxn};

use crate::grid::dimension::Axis;
use crate::key;

/// Client id that created the first sheet. Never used for editing.
pub const GENESIS_CLIENT: ClientId = 0;
/// Id of the first sheet.
pub const FIRST_SHEET: &str = "s0";
/// Name of the first sheet.
pub const FIRST_NAME: &str = "Sheet1";
/// Number of rows in the shared array of a new sheet. All other rows are implied; see
/// [`crate::grid::dimension`].
const ROWS: usize = 100;
/// Number of columns in the shared array of a new sheet: A to Z.
const COLS: usize = 26;

/// Returns the update that creates the first sheet.
pub fn genesis() -> Vec<u8> {
    let doc = guard::new_doc(GENESIS_CLIENT);
    let mut txn = doc.transact_mut();
    let sheets = txn.get_or_insert_map(crate::SHEETS);
    create_sheet(&mut txn, &sheets, FIRST_SHEET, FIRST_NAME, 0.0);
    txn.encode_update_v1()
}

/// Creates a sheet under a new key.
pub(crate) fn create_sheet(txn: &mut TransactionMut<'_>, sheets: &MapRef, id: &str, name: &str, order: f64) {
    let sheet = sheets.insert(txn, id, MapPrelim::default());
    sheet.insert(txn, key::NAME, name);
    sheet.insert(txn, key::ORDER, order);
    for (part, axis, count) in [(key::ROWS, Axis::Row, ROWS), (key::COLS, Axis::Col, COLS)] {
        let lines = sheet.insert(txn, part, ArrayPrelim::default());
        lines.insert_range(txn, 0, (0..count).map(|number| format!("{}{number}", axis.id_prefix())));
    }
    for part in key::MAPS {
        sheet.insert(txn, part, MapPrelim::default());
    }
}

#[cfg(test)]
mod tests {
    use rustidocs_document::{ApplyOutcome, Document, DocumentKind};

    use super::*;

    #[test]
    fn initial_update_encoding_is_stable() {
        let bytes = genesis();
        // These bytes must not change: peers with different bytes under the same ids would never converge.
        assert_eq!((bytes.len(), shared::slot::crc16(&bytes)), (742, 64177));
    }

    #[test]
    fn reapplying_the_initial_update_is_a_no_op() {
        let mut document = Document::new(DocumentKind::Sheet, 7);
        assert_eq!(document.apply(&genesis()), Ok(ApplyOutcome::New));
        assert_eq!(document.apply(&genesis()), Ok(ApplyOutcome::Known));
    }
}
