//! Key digests, which let nodes compare their data without transferring it.
//!
//! A digest covers everything that is visible to clients or affects later writes: key, expiry and value. It
//! is independent of the encoding, the order of hash fields or set members, and the access clock.
//!
//! We use fully specified hash functions so that nodes built with different library versions compute the same
//! digests. They are not resistant to collision attacks.

use super::cold::string_digest;
use super::entry::{KeyEntry, NEVER, ValueRef};
use super::value::stream::StreamId;
use super::value::{Collection, Hash, HashRef, Stream, Value};

/// Returns an entry's digest. Digests are combined by wrapping addition, in any order.
pub fn digest(entry: &KeyEntry) -> u64 {
    let mut mixer = DigestHasher::new();
    mixer.write_bytes(entry.key());
    mixer.write_word(entry.expiry());
    content_digest(entry, mixer)
}

/// Returns a digest that covers the value and the presence of an expiry. The expiry time is excluded, because
/// it shifts by a few milliseconds when a key migrates.
pub fn value_digest(entry: &KeyEntry) -> u64 {
    let mut mixer = DigestHasher::new();
    mixer.write_word(u64::from(entry.expiry() == NEVER));
    content_digest(entry, mixer)
}

fn content_digest(entry: &KeyEntry, mut mixer: DigestHasher) -> u64 {
    match entry.value() {
        ValueRef::Str(string) => {
            mixer.write_word(0);
            mixer.write_word(string_digest(&string.value()));
        }
        ValueRef::PackedHash(hash) => {
            mixer.write_word(u64::from(Hash::TAG));
            mix_hash(HashRef::Packed(hash), &mut mixer);
        }
        ValueRef::Object(value) => {
            mixer.write_word(u64::from(value.tag()));
            mix_value(value, &mut mixer);
        }
    }
    mixer.finish()
}

fn mix_value(value: &Value, mixer: &mut DigestHasher) {
    match value {
        Value::Hash(hash) => mix_hash(HashRef::Indexed(hash), mixer),
        Value::Set(set) => {
            mixer.write_word(set.len() as u64);
            let members = set.iter().map(|member| {
                let mut mixer = DigestHasher::new();
                mixer.write_bytes(&member);
                mixer.finish()
            });
            mixer.write_word(members.fold(0, u64::wrapping_add));
        }
        Value::List(list) => list.iter_from(0).for_each(|element| mixer.write_bytes(element)),
        Value::SortedSet(set) => set.iter().for_each(|entry| {
            mixer.write_bytes(entry.member);
            mixer.write_word(entry.score.to_bits());
        }),
        Value::Cold(cold) => mixer.write_word(cold.checksum),
        Value::Stream(stream) => self::mix_stream(stream, mixer),
    }
}

fn mix_hash(hash: HashRef<'_>, mixer: &mut DigestHasher) {
    mixer.write_word(hash.len() as u64);
    let fields = hash.fields().map(|field| {
        let mut mixer = DigestHasher::new();
        mixer.write_bytes(field.name);
        mixer.write_bytes(field.value);
        // A field with no expiry keeps the digest it had before field expiration was added.
        if field.expiry != NEVER {
            mixer.write_word(field.expiry);
        }
        mixer.finish()
    });
    mixer.write_word(fields.fold(0, u64::wrapping_add));
}

fn mix_stream(stream: &Stream, mixer: &mut DigestHasher) {
    let id = |mixer: &mut DigestHasher, id: StreamId| {
        mixer.write_word(id.ms);
        mixer.write_word(id.seq);
    };
    id(mixer, stream.last_id());
    id(mixer, stream.max_deleted_id());
    mixer.write_word(stream.entries_added());
    for entry in stream.range(StreamId::MIN, StreamId::MAX) {
        id(mixer, entry.id);
        for (name, value) in entry.fields {
            mixer.write_bytes(name);
            mixer.write_bytes(value);
        }
    }
    for (name, group) in stream.groups() {
        mixer.write_bytes(name);
        id(mixer, group.last_id);
        mixer.write_word(group.entries_read.unwrap_or(u64::MAX));
        mixer.write_word(group.consumers().len() as u64);
        // Skip `seen_ms`: like the access clock, it changes without being logged.
        for (name, consumer) in group.consumers() {
            mixer.write_bytes(name);
            mixer.write_word(consumer.active_ms.unwrap_or(u64::MAX));
        }
        mixer.write_word(group.pending().len() as u64);
        for (entry, pending) in group.pending() {
            id(mixer, *entry);
            mixer.write_bytes(&pending.consumer);
            mixer.write_word(pending.delivered_ms);
            mixer.write_word(pending.deliveries);
        }
    }
}

/// Mixes a sequence of integer words into a single hash. Each step is bijective in both the state and the
/// input word, so inputs that differ in a single word always have different digests.
struct DigestHasher(u64);

impl DigestHasher {
    fn new() -> DigestHasher {
        DigestHasher(0x9E37_79B9_7F4A_7C15)
    }

    #[inline]
    fn write_word(&mut self, word: u64) {
        let mixed = (self.0 ^ word).wrapping_mul(0xBF58_476D_1CE4_E5B9);
        self.0 = (mixed ^ mixed >> 29).wrapping_add(0x9E37_79B9_7F4A_7C15);
    }

    /// Mixes in the length, then the bytes, zero-padding the last word.
    #[inline]
    fn write_bytes(&mut self, bytes: &[u8]) {
        self.write_word(bytes.len() as u64);
        let (words, rest) = bytes.as_chunks::<8>();
        words.iter().for_each(|word| self.write_word(u64::from_le_bytes(*word)));
        if !rest.is_empty() {
            let mut last = [0; 8];
            last[..rest.len()].copy_from_slice(rest);
            self.write_word(u64::from_le_bytes(last));
        }
    }

    /// Finalizes the digest. The final mix makes a sum of digests as strong as a single one.
    fn finish(mut self) -> u64 {
        self.write_word(0);
        let mixed = (self.0 ^ self.0 >> 33).wrapping_mul(0xFF51_AFD7_ED55_8CCD);
        let mixed = (mixed ^ mixed >> 33).wrapping_mul(0xC4CE_B9FE_1A85_EC53);
        mixed ^ mixed >> 33
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::collection::{btree_map, btree_set, vec};
    use proptest::prelude::*;
    use proptest::sample::Index;

    use super::super::dump::{dump, restore};
    use super::super::value::list::ListEnd;
    use super::super::value::{List, Set, SortedSet};
    use super::*;

    type Text = Vec<u8>;

    #[test]
    fn value_digest_includes_expiry_flag_but_not_timestamp() {
        let of =
            |key: &[u8], value: &[u8], deadline| value_digest(&KeyEntry::string(key, value, deadline, 0));
        assert_eq!(of(b"key", b"value", 1_000), of(b"other", b"value", 1_007));
        assert_ne!(of(b"key", b"value", 1_000), of(b"key", b"value", NEVER));
        assert_ne!(of(b"key", b"value", NEVER), of(b"key", b"values", NEVER));
    }

    fn text() -> impl Strategy<Value = Text> {
        vec(any::<u8>(), 0..20)
    }

    fn hash<'f>(fields: impl Iterator<Item = (&'f Text, &'f Text)>) -> Value {
        let mut hash = Hash::default();
        fields.for_each(|(name, value)| {
            hash.set(name, value);
        });
        hash.into()
    }

    fn set<'m>(members: impl Iterator<Item = &'m Text>) -> Value {
        let mut set = Set::default();
        members.for_each(|member| {
            set.add(member);
        });
        set.into()
    }

    fn digest_of(value: Value) -> u64 {
        digest(&KeyEntry::object(b"key", value, NEVER, 0))
    }

    /// Checks that an entry has the same digest after dump and restore.
    fn assert_round_trips(entry: &KeyEntry) {
        let mut bytes = Vec::new();
        dump(entry, &mut bytes).unwrap();
        let back = restore(entry.key(), &bytes, entry.expiry(), 7).unwrap();
        assert_eq!(digest(&back), digest(entry), "{}", entry.type_name());
    }

    proptest! {
        #[test]
        fn hash_digest_ignores_insertion_order_and_encoding(
            fields in btree_map(text(), text(), 1..40),
            others in btree_set(text(), 0..30),
            more in 0..600,
        ) {
            let one = hash(fields.iter());
            let others: BTreeSet<Text> =
                others.into_iter().chain((0..more).map(|number| format!("{number}").into_bytes())).collect();
            // Grow past the packed size, then shrink again.
            let mut other = Hash::default();
            others.iter().for_each(|name| { other.set(name, b""); });
            fields.iter().rev().for_each(|(name, value)| { other.set(name, value); });
            others.iter().filter(|name| !fields.contains_key(*name)).for_each(|name| { other.remove(name); });
            prop_assert_eq!(digest_of(one), digest_of(other.into()));
        }

        #[test]
        fn set_digest_ignores_insertion_order_and_encoding(
            members in btree_set(prop_oneof![text(), any::<i16>().prop_map(|number| number.to_string().into_bytes())], 1..40),
        ) {
            let mut grown = Set::default();
            grown.add(b"no number");
            (0..200).for_each(|number| { grown.add(format!("more {number}").as_bytes()); });
            members.iter().rev().for_each(|member| { grown.add(member); });
            (0..200).for_each(|number| { grown.remove(format!("more {number}").as_bytes()); });
            if !members.contains(&b"no number"[..]) {
                grown.remove(b"no number");
            }
            prop_assert_eq!(digest_of(set(members.iter())), digest_of(grown.into()));
        }

        #[test]
        fn digest_detects_single_byte_changes_for_every_type(
            mut texts in vec(text(), 2..10), other in text(), at: Index, change in 1_u8..,
        ) {
            let whole = |texts: &[Text]| {
                let [key, value, ..] = texts else { unreachable!() };
                let mut list = List::default();
                texts.iter().for_each(|text| list.push(ListEnd::Right, text));
                let mut sorted = SortedSet::default();
                texts.iter().for_each(|text| { sorted.insert(text, 1.5); });
                let mut stream = Stream::default();
                (1..).zip(texts).for_each(|(ms, text)| { stream.append(StreamId::new(ms, 1), [(&key[..], &text[..])].into_iter()); });
                let entries = [
                    KeyEntry::string(key, value, NEVER, 3),
                    KeyEntry::string(key, value, 9, 3),
                    KeyEntry::object(b"key", hash(texts.iter().map(|text| (text, value))), 9, 3),
                    KeyEntry::object(b"key", set(texts.iter()), 9, 3),
                    KeyEntry::object(b"key", list.into(), 9, 3),
                    KeyEntry::object(b"key", sorted.into(), 9, 3),
                    KeyEntry::object(b"key", stream.into(), 9, 3),
                ];
                entries.iter().for_each(assert_round_trips);
                entries.each_ref().map(digest)
            };
            let before = whole(&texts);
            prop_assert_eq!(before[0] == before[1], false, "an expiry changes the digest");
            // Number the strings to make them unique, since a set cannot hold duplicates.
            texts.iter_mut().zip(0_u8..).for_each(|(text, number)| text.insert(0, number));
            let before = whole(&texts);
            let place = at.index(texts[0].len());
            // Leave the first byte unchanged so that the strings stay unique.
            if place > 0 { texts[0][place] ^= change } else { texts[0].push(change) }
            let after = whole(&texts);
            for (before, after) in before.iter().zip(after) {
                prop_assert_ne!(*before, after);
            }
            texts[1].extend(&other);
            texts[1].push(0);
            prop_assert_ne!(whole(&texts)[0], after[0]);
        }
    }

    #[test]
    fn digest_includes_expiry_but_not_access_clock() {
        let entry = |deadline, clock| digest(&KeyEntry::string(b"k", b"v", deadline, clock));
        assert_eq!(entry(NEVER, 1), entry(NEVER, 2));
        assert_ne!(entry(NEVER, 1), entry(5, 1));
        assert_ne!(entry(6, 1), entry(5, 1));
        let [never, early, late] = [NEVER, 5, 6].map(|deadline| {
            let mut hash = Hash::default();
            hash.set(b"f", b"v");
            hash.set_expiry(b"f", deadline);
            digest_of(hash.into())
        });
        assert!(never != early && early != late);
    }
}
