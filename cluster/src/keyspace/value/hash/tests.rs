//! Tests both encodings of a hash.

use std::collections::BTreeMap;

use proptest::prelude::*;

use super::*;
use crate::keyspace::digest::digest;
use crate::keyspace::dump::{dump, restore};
use crate::keyspace::entry::KeyEntry;
use crate::keyspace::undo::HashEdit;
use crate::keyspace::value::codec::DecodeError;

/// Field names with their values and expiries.
type Model = BTreeMap<Vec<u8>, (Vec<u8>, u64)>;

#[derive(Debug, Clone)]
enum Step {
    Set { field: u16, value_len: usize },
    Remove { field: u16 },
    SetExpiry { field: u16, deadline: u64 },
    RemoveExpired { now_ms: u64 },
    SetKeyExpiry { deadline: u64 },
    DumpAndRestore,
}

fn step(fields: u16) -> impl Strategy<Value = Step> {
    let value_len = prop_oneof![200 => 0usize..=64, 1 => 65usize..70];
    let deadline = || prop_oneof![3 => 0u64..20, 1 => Just(NEVER)];
    prop_oneof![
        20 => (0..fields, value_len).prop_map(|(field, value_len)| Step::Set { field, value_len }),
        6 => (0..fields).prop_map(|field| Step::Remove { field }),
        6 => (0..fields, deadline()).prop_map(|(field, deadline)| Step::SetExpiry { field, deadline }),
        1 => (0u64..8).prop_map(|now_ms| Step::RemoveExpired { now_ms }),
        1 => deadline().prop_map(|deadline| Step::SetKeyExpiry { deadline }),
        1 => Just(Step::DumpAndRestore),
    ]
}

/// Generates steps for hashes that stay packed and for hashes that outgrow that encoding.
fn steps() -> impl Strategy<Value = Vec<Step>> {
    (4u16..70).prop_flat_map(|fields| prop::collection::vec(step(fields), 0..200))
}

fn name(number: u16) -> Vec<u8> {
    format!("field:{number}").into_bytes()
}

/// Changes a hash, and checks that the change in its size is reported.
fn edit<R>(entry: &mut KeyEntry, change: impl FnOnce(&mut HashEdit<'_>) -> R) -> R {
    let mut memory = entry.memory();
    let result = change(&mut HashEdit::of(entry, &mut memory, None).unwrap());
    assert_eq!(memory, entry.memory());
    result
}

fn apply(step: Step, entry: &mut KeyEntry, model: &mut Model) {
    match step {
        Step::Set { field, value_len } => {
            let value = vec![field as u8; value_len];
            let is_new = edit(entry, |hash| hash.set(&name(field), &value));
            assert_eq!(is_new, model.insert(name(field), (value, NEVER)).is_none());
        }
        Step::Remove { field } => {
            assert_eq!(edit(entry, |hash| hash.remove(&name(field))), model.remove(&name(field)).is_some());
        }
        Step::SetExpiry { field, deadline } => {
            let exists = model.get_mut(&name(field)).map(|(_, expiry)| *expiry = deadline).is_some();
            assert_eq!(edit(entry, |hash| hash.set_expiry(&name(field), deadline)), exists);
        }
        Step::RemoveExpired { now_ms } => {
            edit(entry, |hash| hash.remove_expired(now_ms, usize::MAX));
            model.retain(|_, (_, expiry)| *expiry >= now_ms);
        }
        Step::SetKeyExpiry { deadline } => entry.set_expiry(deadline),
        Step::DumpAndRestore if model.is_empty() => {}
        Step::DumpAndRestore => {
            let mut bytes = Vec::new();
            dump(entry, &mut bytes).unwrap();
            let restored = restore(entry.key(), &bytes, entry.expiry(), 0).unwrap();
            assert!(
                restored.as_hash().unwrap().fields().eq(entry.as_hash().unwrap().fields()),
                "order is kept"
            );
            *entry = restored;
        }
    }
}

fn assert_matches(hash: HashRef<'_>, model: &Model) {
    assert_eq!(hash.len(), model.len());
    assert_eq!(hash.fields().count(), model.len());
    for (index, field) in hash.fields().enumerate() {
        assert_eq!(model[field.name], (field.value.to_vec(), field.expiry));
        assert_eq!(hash.get(field.name), Some(field.value));
        assert_eq!(hash.expiry(field.name), field.expiry);
        assert_eq!(hash.at(index), Some((field.name, field.value)));
    }
    let expiries = || model.values().map(|(_, expiry)| *expiry);
    assert_eq!(hash.earliest_expiry(), expiries().min().unwrap_or(NEVER));
    assert_eq!(hash.latest_expiry(), expiries().max().unwrap_or(NEVER));

    let live = LiveHash::new(hash, 10);
    assert_eq!(live.len(), expiries().filter(|expiry| *expiry >= 10).count());
    assert!(live.fields_at(&Vec::from_iter(0..live.len())).eq(live.iter()));
    assert!((0..live.len()).filter_map(|index| live.fields_at(&[index]).next()).eq(live.iter()));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]
    #[test]
    fn hash_matches_map_model(steps in steps()) {
        let mut entry = KeyEntry::empty_hash(b"key", 0);
        let mut model = Model::new();
        for step in steps {
            apply(step, &mut entry, &mut model);
            assert_matches(entry.as_hash().unwrap(), &model);

            let mut indexed = entry.clone();
            indexed.unpack_hash();
            prop_assert_eq!(digest(&indexed), digest(&entry));
        }
    }

    #[test]
    fn decoding_arbitrary_input_never_panics(mut bytes in proptest::collection::vec(any::<u8>(), 0..60)) {
        let _ = Hash::decode(&bytes);
        for first in [codec::VERSION, WITH_DEADLINES] {
            bytes.insert(0, first);
            let _ = Hash::decode(&bytes);
        }
    }
}

#[test]
fn encoding_thresholds_match_redis() {
    let mut entry = KeyEntry::empty_hash(b"key", 0);
    edit(&mut entry, |hash| {
        for number in 0..512 {
            assert!(hash.set(&name(number), b"1"));
        }
        assert_eq!(hash.view().encoding(), "listpack");
        hash.set(&name(512), b"1");
        assert_eq!((hash.view().encoding(), hash.view().len()), ("hashtable", 513));
    });
    let mut entry = KeyEntry::empty_hash(b"key", 0);
    edit(&mut entry, |hash| {
        hash.set(b"f", &[b'x'; 64]);
        assert_eq!(hash.view().encoding(), "listpack");
        hash.set(b"f", &[b'x'; 65]);
        assert_eq!((hash.view().encoding(), hash.view().len()), ("hashtable", 1));
    });
}

#[test]
fn both_kinds_of_hash_use_the_same_dump_format() {
    let mut entry = KeyEntry::empty_hash(b"key", 0);
    edit(&mut entry, |hash| {
        hash.set(b"a", b"1");
        hash.set(b"b", b"2");
        hash.set_expiry(b"b", 8);
    });
    for _ in 0..2 {
        let mut bytes = Vec::new();
        dump(&entry, &mut bytes).unwrap();
        assert_eq!(bytes, [1, 0x81, 1, 2, 1, b'a', 1, b'1', 1, b'b', 1, b'2', 0, 9]);
        entry.unpack_hash();
    }
}

#[test]
fn rejects_corrupt_input() {
    let mut hash = Hash::default();
    hash.set(b"a", b"1");
    let mut bytes = vec![];
    hash.encode(&mut bytes);
    for cut in 0..bytes.len() {
        assert!(Hash::decode(&bytes[..cut]).is_err(), "truncated at {cut}");
    }
    let twice = [codec::VERSION, 2, 1, b'a', 0, 1, b'a', 0];
    assert_eq!(Hash::decode(&twice).unwrap_err(), DecodeError::Damaged("duplicate hash field"));
    bytes.push(0);
    assert_eq!(Hash::decode(&bytes).unwrap_err(), DecodeError::Trailing);
}
