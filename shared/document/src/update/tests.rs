//! Tests the parser with yrs-generated updates and crafted bytes.

use yrs::{Doc, Map, ReadTxn, Text, Transact, WriteTxn, XmlFragment};

use super::*;

#[test]
fn parses_all_client_content_types() {
    let doc = Doc::with_client_id(7);
    let mut txn = doc.transact_mut();
    let text = txn.get_or_insert_text("content");
    text.insert(&mut txn, 0, "ab😀");
    text.insert_with_attributes(&mut txn, 0, "b", [("bold".into(), true.into())].into());
    text.insert_embed(&mut txn, 1, yrs::Any::from_json(r#"{"image":"x"}"#).unwrap());
    text.remove_range(&mut txn, 2, 1);
    let map = txn.get_or_insert_map("m");
    map.insert(&mut txn, "number", 1.5);
    map.insert(&mut txn, "bytes", vec![1u8, 2, 3]);
    map.insert(&mut txn, "map", yrs::MapPrelim::from([("k", "v")]));
    let xml = txn.get_or_insert_xml_fragment("x");
    xml.insert(&mut txn, 0, yrs::XmlElementPrelim::empty("p"));
    let update = txn.encode_state_as_update_v1(&yrs::StateVector::default());
    let walked = Update::parse(&update, UpdateLimits::MESSAGE).unwrap();
    let facts = walked.summary();
    assert_eq!(facts.clocks.len(), 1);
    assert_eq!(facts.state_vector().clock(7), txn.state_vector().get(&yrs::ClientID::new(7)));
    assert_eq!(facts.deletes.len(), 1);
    for cut in 0..update.len() {
        assert!(validate(&update[..cut]).is_err(), "truncated at {cut}");
    }
}

#[test]
fn huge_counts_and_clocks_are_rejected_before_allocating() {
    let huge = [0xff, 0xff, 0xff, 0xff, 0x07];
    assert_eq!(validate(&huge), Err(UpdateValidationError::Encoding(Lib0Error::End)));
    // One client, one block, id 1, clock 2³¹ − 1, and a deleted block of length 1.
    let late = [1, 1, 1, 0xff, 0xff, 0xff, 0xff, 0x07, 0, 1, 0];
    assert_eq!(validate(&late), Err(UpdateValidationError::Clock));
    // Deletions for one client, id 1: one range starting at 1, of length 2³¹ − 1.
    let beyond = [0, 1, 1, 1, 1, 0xff, 0xff, 0xff, 0xff, 0x07];
    assert_eq!(validate(&beyond), Err(UpdateValidationError::Clock));
}

#[test]
fn rejects_unsupported_kinds_and_duplicate_clients() {
    let item = |info: u8, content: &[u8]| [&[1, 1, 1, 0, info, 1, 1, b'c'][..], content, &[0]].concat();
    for sound in [
        item(0x04, &[1, b'x']),
        item(0x02, &[1, 1, b'1']),
        item(0x09, &[1, b'g', 126]),
        item(0x05, &[3, b'"', b'x', b'"']),
        item(0x05, b"\x08\"\\ud83d\""),
    ] {
        assert!(validate(&sound).is_ok(), "{sound:?}");
    }
    for (bytes, why) in [
        (item(0x0b, &[0]), UpdateValidationError::Kind(11)),
        (item(0x14, &[1, b'x']), UpdateValidationError::Kind(20)),
        (item(0x07, &[7]), UpdateValidationError::Type(7)),
        (item(0x04, &[0]), UpdateValidationError::EmptyBlock),
        (item(0x05, &[1, b'{']), UpdateValidationError::Json),
        (item(0x04, &[1, 0xff]), UpdateValidationError::Encoding(Lib0Error::Utf8)),
        (vec![2, 1, 1, 0, 0, 1, 1, 1, 1, 0, 1, 0], UpdateValidationError::ClientTwice(1)),
        (vec![0, 2, 1, 0, 1, 0], UpdateValidationError::ClientTwice(1)),
        (vec![0, 1, 1, 2, 5, 1, 4, 1], UpdateValidationError::DeleteOrder),
        (vec![1, 1, 1, 3, 0x84, 1, 3, 1, b'x', 0], UpdateValidationError::OwnFuture),
        (vec![0, 0, 0], UpdateValidationError::Trailing(1)),
    ] {
        assert_eq!(validate(&bytes), Err(why), "{bytes:?}");
    }
}
