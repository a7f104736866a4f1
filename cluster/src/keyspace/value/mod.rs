//! The types of values that are not strings.
//!
//! To add a type, write a module with a struct that has the methods of the others, and add a line to `types!`
//! below.
//!
//! # Layout
//!
//! - [`hash`], [`list`], [`set`], [`sorted_set`], [`stream`]: the types.
//! - [`packed`], [`int_set`]: small values, in one allocation.
//! - [`dense`]: large values, found by key.
//! - `field_deadlines`: when fields of a hash expire; [`live_hash`]: a hash without its overdue fields.
//! - [`codec`]: encoding in base files; [`heap`]: real sizes of allocations.

pub mod codec;
pub mod dense;
mod field_deadlines;
pub mod hash;
pub mod heap;
pub mod int_set;
pub mod list;
pub mod live_hash;
pub mod packed;
pub mod set;
pub mod sorted_set;
pub mod stream;

pub use hash::Hash;
pub use list::List;
pub use live_hash::LiveHash;
pub use set::Set;
pub use sorted_set::SortedSet;
pub use stream::Stream;

use std::borrow::{Borrow, BorrowMut};

/// A type of value, as the keyspace uses it.
pub trait Collection: Default + Into<Value> {
    /// Returns the value if it has this type.
    fn of(value: &Value) -> Option<&Self>;

    /// Returns the value, for changes, if it has this type.
    fn of_mut(value: &mut Value) -> Option<&mut Self>;
}

/// Each line has these parts:
///
/// - the type
/// - the form in the enum (boxed if the type is much larger than the others)
/// - the tag in dumps, which is part of the file format and never changes; 0 is the string
/// - the name for the command TYPE
/// - true if a key stays when its value is empty
macro_rules! types {
    ($($(#[$doc:meta])* $type:ident in $holder:ty, $tag:literal, $name:literal, $stays_empty:literal;)*) => {
        /// The value of a key that is not a string.
        #[derive(Debug, Clone)]
        pub enum Value {
            $($(#[$doc])* $type($holder),)*
        }

        impl Value {
            /// Returns the name of the type for the command TYPE.
            pub fn type_name(&self) -> &'static str {
                match self { $(Value::$type(_) => $name,)* }
            }

            /// Returns the tag of the type in dumps.
            pub fn tag(&self) -> u8 {
                match self { $(Value::$type(_) => $tag,)* }
            }

            /// Decodes a value of the type with this tag.
            ///
            /// # Errors
            ///
            /// The tag is unknown, or the value is damaged or has no entries. The text says which.
            pub fn decode(tag: u8, bytes: &[u8]) -> Result<Value, String> {
                let value: Value = match tag {
                    $($tag => $type::decode(bytes).map_err(|error| format!("{}: {error}", $name))?.into(),)*
                    _ => return Err(format!("no type of value has the tag {tag}")),
                };
                if value.is_empty() { Err(format!("a {} without entries", value.type_name())) } else { Ok(value) }
            }

            /// Returns true if the value is empty and its key must be removed. This is never true for a
            /// stream.
            pub fn is_empty(&self) -> bool {
                match self { $(Value::$type(value) => !$stays_empty && value.is_empty(),)* }
            }

            /// Returns the memory of the value without the enum itself, bytes. Takes constant time.
            pub fn memory_bytes(&self) -> usize {
                match self { $(Value::$type(value) => heap::boxed::<$type, $holder>() + value.memory_bytes(),)* }
            }

            /// Returns the name of the representation for OBJECT ENCODING.
            pub fn encoding(&self) -> &'static str {
                match self { $(Value::$type(value) => value.encoding(),)* }
            }

            /// Appends the encoded value, for base files, DUMP and COPY. [`Value::decode`] reads it.
            pub fn encode(&self, out: &mut Vec<u8>) {
                match self { $(Value::$type(value) => value.encode(out),)* }
            }
        }

        $(
            impl From<$type> for Value {
                fn from(value: $type) -> Value {
                    Value::$type(value.into())
                }
            }

            impl Collection for $type {
                fn of(value: &Value) -> Option<&$type> {
                    if let Value::$type(value) = value { Some(value.borrow()) } else { None }
                }

                fn of_mut(value: &mut Value) -> Option<&mut $type> {
                    if let Value::$type(value) = value { Some(value.borrow_mut()) } else { None }
                }
            }
        )*
    };
}

types! {
    /// Fields with values.
    Hash in Hash, 1, "hash", false;
    /// Strings in order.
    List in List, 2, "list", false;
    /// Distinct strings.
    Set in Set, 3, "set", false;
    /// Distinct strings ordered by score.
    SortedSet in SortedSet, 4, "zset", false;
    /// Entries with ascending ids.
    Stream in Box<Stream>, 5, "stream", true;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_comes_back_by_its_tag() {
        let mut hash = Hash::new();
        hash.set(b"f", b"v");
        let value = Value::from(hash);
        let mut bytes = vec![];
        value.encode(&mut bytes);
        let back = Value::decode(value.tag(), &bytes).unwrap();
        assert_eq!((back.type_name(), back.encoding()), ("hash", "listpack"));
        assert!(Value::decode(99, &bytes).is_err());
    }

    #[test]
    fn only_a_stream_is_restored_empty() {
        for empty in
            [Value::from(Hash::new()), List::new().into(), Set::new().into(), SortedSet::new().into()]
        {
            let mut bytes = vec![];
            empty.encode(&mut bytes);
            assert!(Value::decode(empty.tag(), &bytes).is_err(), "{}", empty.type_name());
        }
        let mut bytes = vec![];
        Stream::new().encode(&mut bytes);
        assert!(!Value::decode(5, &bytes).unwrap().is_empty());
    }
}
