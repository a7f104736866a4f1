//! Document invariants that hold for any input, used by fuzz targets (`shared/fuzz`) and property tests.

// A violated invariant fails the test with a message.
#![allow(clippy::expect_used, clippy::panic)]

use rustidocs_document::{ApplyOutcome, Document, DocumentKind, TextDocument, text};
use shared::limits::FORMULA_BYTES_MAX;
use shared::protocol::{Awareness, Message, StateVector, awareness};

use crate::document::genesis::FIRST_SHEET;
use crate::{Position, Sheet, SheetDocument, formula};

/// Client ids of the documents in this module.
const ANA: u64 = 1;
const SERVICE: u64 = 100;
const PEER: u64 = 101;
const NEWCOMER: u64 = 102;

/// Maximum formula size in these tests, in bytes. This is much larger than the limit that documents enforce.
const TYPED_BYTES_MAX: usize = 512 * 1024;

/// Sends arbitrary frames to two peers, either as y-protocols messages or as plain updates. Checks that the
/// peers converge, that a third peer reaches the same state by loading the snapshot, and that valid edits
/// still work.
pub fn messages_leave_document_intact(kind: DocumentKind, frames: &[Vec<u8>]) {
    let base = base(kind);
    let load =
        |client, snapshot: &[u8]| Document::load(kind, client, snapshot).expect("the snapshot should load");
    let (mut service, mut peer) = (load(SERVICE, &base), load(PEER, &base));
    for frame in frames {
        let Some(update) = extract_update(frame, &service) else { continue };
        assert_eq!(service.apply(update), peer.apply(update));
        assert!(!service.is_broken() && !peer.is_broken());
    }
    let snapshot = service.snapshot().expect("an intact document should have a snapshot");
    let mut loaded = load(NEWCOMER, &snapshot);
    for waiting in service.pending_updates() {
        let _ = loaded.apply(waiting);
    }
    assert_eq!(loaded.state_vector(), service.state_vector());
    let read = read(&service);
    assert_eq!(read, self::read(&peer));
    assert_eq!(read, self::read(&loaded));
    let Some(edit) = valid_edit(loaded) else { return };
    let received = service.apply(&edit);
    assert!(
        matches!(received, Ok(ApplyOutcome::New | ApplyOutcome::Known)),
        "a valid edit was not applied: {received:?}"
    );
    service.snapshot().expect("failed to take a snapshot after a valid edit");
}

/// Extracts the update from a frame, or returns the frame itself if it is not a message. Other message types
/// are handled the same way as in the document service.
fn extract_update<'a>(frame: &'a [u8], document: &Document) -> Option<&'a [u8]> {
    let Ok(message) = Message::decode(frame) else { return Some(frame) };
    assert_eq!(Message::decode(&message.encode()).as_ref(), Ok(&message));
    match message {
        Message::SyncStep2(update) | Message::Update(update) => Some(update),
        Message::SyncStep1(vector) => {
            if let Ok(known) = StateVector::decode(vector) {
                assert_eq!(StateVector::decode(&known.encode()), Ok(known.clone()));
                document.encode_since(&known).expect("failed to encode a diff for the state vector");
            }
            None
        }
        Message::Awareness(update) => {
            let taken = Awareness::new().apply(update, None, 0).is_ok();
            assert!(!taken || awareness::decode(update).is_ok());
            None
        }
        _ => None,
    }
}

fn base(kind: DocumentKind) -> Vec<u8> {
    match kind {
        DocumentKind::Text => {
            let mut text = TextDocument::new(ANA).expect("failed to create the document");
            text.splice(0, 0, "common 😀 ground", 0).expect("the edit should succeed");
            text.splice(3, 4, "e\0", 0).expect("the edit should succeed");
            text.document().snapshot().expect("failed to take a snapshot")
        }
        DocumentKind::Sheet => {
            let mut sheet = SheetDocument::new(ANA).expect("failed to create the spreadsheet");
            for (col, typed) in ["1", "text", "=SUM(A1:B2)"].iter().enumerate() {
                sheet
                    .enter_input(FIRST_SHEET, Position { row: 1, col }, typed)
                    .expect("the edit should succeed");
            }
            sheet.document().snapshot().expect("failed to take a snapshot")
        }
    }
}

fn read(document: &Document) -> String {
    match document.kind() {
        DocumentKind::Text => text::plain_text(document).expect("an intact document should be readable"),
        DocumentKind::Sheet => {
            let snapshot = document.snapshot().expect("an intact document should have a snapshot");
            let sheet = SheetDocument::load(NEWCOMER, &snapshot).expect("the sheet should be readable");
            let workbook = sheet.workbook();
            let cells_of = |sheet: &Sheet| {
                let mut cells: Vec<_> = sheet
                    .cells()
                    .map(|(key, _)| (sheet.position(key), workbook.input_text(sheet, key)))
                    .collect();
                cells.sort();
                (sheet.name().to_owned(), sheet.rows().len(), sheet.cols().len(), cells)
            };
            format!("{:?}", workbook.sheets().iter().map(cells_of).collect::<Vec<_>>())
        }
    }
}

/// Makes an edit as a user who has just opened the document. Returns `None` if a malicious peer has deleted
/// everything editable.
fn valid_edit(document: Document) -> Option<Vec<u8>> {
    match document.kind() {
        DocumentKind::Text => {
            let mut text = TextDocument::from_document(document).expect("expected a text document");
            let at = text.visible().len() / 2;
            text.splice(at, 1, "ok", 0).expect("the edit should succeed")
        }
        DocumentKind::Sheet => {
            let mut sheet = SheetDocument::from_document(document).expect("expected a spreadsheet");
            let edit = sheet.enter_input(FIRST_SHEET, Position { row: 1, col: 1 }, "ok").ok()?;
            edit.updates.into_iter().next()
        }
    }
}

/// Enters a formula built by repeating each fragment the given number of times. The document must either
/// reject the formula or display it in a form that has the same meaning when entered again.
pub fn formulas_round_trip(pieces: &[(String, u16)]) {
    let mut typed = "=".to_owned();
    for (piece, times) in pieces {
        let room = (TYPED_BYTES_MAX - typed.len().min(TYPED_BYTES_MAX)) / piece.len().max(1);
        typed.extend(std::iter::repeat_n(&piece[..], room.min(usize::from(*times))));
    }
    let mut document = SheetDocument::new(ANA).expect("failed to create the spreadsheet");
    document.add_sheet(Some("It's data")).expect("failed to add a second sheet");
    let _ = formula::shift(&typed, 3, -2);
    let _ = formula::to_absolute(&typed);
    formula::to_display(&typed, document.workbook(), Some(FIRST_SHEET));
    let at = Position { row: 2, col: 3 };
    let Ok(_) = document.enter_input(FIRST_SHEET, at, &typed) else { return };
    let shown = displayed_formula(&document, at);
    if shown.len() <= FORMULA_BYTES_MAX {
        document.enter_input(FIRST_SHEET, at, &shown).expect("displayed values should be valid input");
        assert_eq!(self::displayed_formula(&document, at), shown, "{typed}");
    }
}

fn displayed_formula(document: &SheetDocument, at: Position) -> String {
    let workbook = document.workbook();
    let sheet = workbook.sheet(FIRST_SHEET).expect("the first sheet should exist");
    workbook.input_text(sheet, sheet.key_at(at.row, at.col).expect("the cell should exist"))
}
