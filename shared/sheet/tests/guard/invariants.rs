//! Runs the document fuzz targets on random bytes, so every test run covers them without a fuzzer.

use proptest::prelude::*;
use rustidocs_document::DocumentKind;
use rustidocs_sheet::invariants;

/// Generates bytes that resemble an update by combining small numbers, block info bytes and root type names.
fn frame() -> impl Strategy<Value = Vec<u8>> {
    let piece = prop_oneof![
        6 => (0..5u8).prop_map(|byte| vec![byte]),
        2 => prop::sample::select(vec![0x04u8, 0x84, 0xC4, 0x44, 0x81, 0x87, 0x27, 0x28, 0x00, 0x0A]).prop_map(|byte| vec![byte]),
        1 => Just(b"\x01\x07content".to_vec()),
        1 => Just(b"\x01\x06sheets".to_vec()),
        1 => any::<u8>().prop_map(|byte| vec![byte]),
    ];
    prop::collection::vec(piece, 0..24).prop_map(|pieces| pieces.concat())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(200))]

    #[test]
    fn arbitrary_messages_leave_text_document_intact(frames in prop::collection::vec(frame(), 0..6)) {
        invariants::messages_leave_document_intact(DocumentKind::Text, &frames);
    }

    #[test]
    fn arbitrary_messages_leave_spreadsheet_intact(frames in prop::collection::vec(frame(), 0..6)) {
        invariants::messages_leave_document_intact(DocumentKind::Sheet, &frames);
    }

    #[test]
    fn arbitrary_formula_either_round_trips_or_is_rejected(
        pieces in prop::collection::vec(
            (prop_oneof!["[(){}+@ -]{1,3}", "[A-C]{1,2}[1-9]{1,2}", "'It''s data'!", "[:,!$\"'&^%#é]", "(IF|SUM)\\(", "[a-z0-9.]{1,3}"], prop_oneof![8 => 1..3u16, 1 => 1..40_000u16]),
            0..12,
        ),
    ) {
        invariants::formulas_round_trip(&pieces);
    }
}

#[test]
fn deeply_nested_formulas_are_rejected_quickly() {
    let nest = |open: &str, close: &str| {
        vec![
            (open.to_owned(), 50_000),
            (open.to_owned(), 50_000),
            ("1".to_owned(), 1),
            (close.to_owned(), 50_000),
            (close.to_owned(), 50_000),
        ]
    };
    for (open, close) in
        [("(", ")"), ("{", "}"), ("-", ""), ("IF(1,", ")"), ("+@", ""), ("A1:", "A1"), ("\"", ""), ("'", "")]
    {
        invariants::formulas_round_trip(&nest(open, close));
    }
}
