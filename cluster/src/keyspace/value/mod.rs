//! Non-string value types.
//!
//! To add a type, create a module whose struct has the same methods as the others, and add a line to `types!`
//! below.
//!
//! # Layout
//!
//! - [`hash`], [`list`], [`set`], [`sorted_set`], [`stream`]: the types.
//! - [`packed`], [`int_set`]: small values stored in a single allocation.
//! - [`dense`]: large values, indexed by key.
//! - [`codec`]: base file encoding; [`heap`]: actual allocation sizes.

pub mod codec;
pub mod dense;
pub mod hash;
pub mod heap;
pub mod int_set;
pub mod list;
pub mod packed;
pub mod set;
pub mod sorted_set;
pub mod stream;

pub use hash::{Hash, HashRef, LiveHash};
pub use list::List;
pub use set::Set;
pub use sorted_set::SortedSet;
pub use stream::Stream;

use std::borrow::{Borrow, BorrowMut};
use std::sync::Arc;

use super::cold::{ColdString, Unreadable};

/// The keyspace's interface to a value type.
pub trait Collection: Default + Into<Value> {
    /// The dump tag.
    const TAG: u8;

    /// The name reported by TYPE.
    const TYPE_NAME: &'static str;

    /// Downcasts a value to this type. Returns `None` if the value has a different type.
    fn of(value: &Value) -> Option<&Self>;

    /// Returns a mutable reference to the value if it has this type.
    fn of_mut(value: &mut Value) -> Option<&mut Self>;
}

/// Each line specifies:
///
/// - the type
/// - the enum payload (boxed if the type is much larger than the others)
/// - the dump tag, which is part of the file format and never changes; 0 means string
/// - the name reported by TYPE
/// - whether the key is kept when its value is empty
macro_rules! types {
    ($($(#[$doc:meta])* $type:ident in $holder:ty, $tag:literal, $name:literal, $stays_empty:literal;)*) => {
        /// Any value other than a string in memory or a packed hash.
        #[derive(Debug, Clone)]
        pub enum Value {
            $($(#[$doc])* $type($holder),)*
            /// A string on disk.
            Cold(Arc<ColdString>),
        }

        impl Value {
            /// Returns the name reported by TYPE.
            pub fn type_name(&self) -> &'static str {
                match self { $(Value::$type(_) => $name,)* Value::Cold(_) => "string" }
            }

            /// Returns the type's dump tag.
            pub fn tag(&self) -> u8 {
                match self { $(Value::$type(_) => $tag,)* Value::Cold(_) => 0 }
            }

            /// Decodes a value of the type identified by `tag`.
            ///
            /// # Errors
            ///
            /// Fails if the tag is unknown, or if the value is corrupt or empty. The error message gives the
            /// cause.
            pub fn decode(tag: u8, bytes: &[u8]) -> Result<Value, String> {
                let value: Value = match tag {
                    $($tag => $type::decode(bytes).map_err(|error| format!("{}: {error}", $name))?.into(),)*
                    _ => return Err(format!("unknown value type tag {tag}")),
                };
                if value.is_empty() { Err(format!("a {} without entries", value.type_name())) } else { Ok(value) }
            }

            /// Returns true if the value is empty and its key must be removed. This is never true for a
            /// stream.
            pub fn is_empty(&self) -> bool {
                match self { $(Value::$type(value) => !$stays_empty && value.is_empty(),)* Value::Cold(_) => false }
            }

            /// Returns the memory usage in bytes, excluding the enum itself. O(1).
            pub fn memory_bytes(&self) -> usize {
                match self {
                    $(Value::$type(value) => heap::boxed_allocation_size::<$type, $holder>() + value.memory_bytes(),)*
                    Value::Cold(_) => heap::allocation_size(size_of::<([usize; 2], ColdString)>()),
                }
            }

            /// Returns the OBJECT ENCODING name.
            pub fn encoding(&self) -> &'static str {
                match self { $(Value::$type(value) => value.encoding(),)* Value::Cold(_) => "raw" }
            }

            /// Appends the encoded value for base files, DUMP and COPY. The inverse of [`Value::decode`].
            pub(super) fn encode(&self, out: &mut Vec<u8>) -> Result<(), Unreadable> {
                match self { $(Value::$type(value) => value.encode(out),)* Value::Cold(cold) => out.extend(cold.read()?) }
                Ok(())
            }
        }

        $(
            impl From<$type> for Value {
                fn from(value: $type) -> Value {
                    Value::$type(value.into())
                }
            }

            impl Collection for $type {
                const TAG: u8 = $tag;
                const TYPE_NAME: &'static str = $name;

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
    /// A map of fields to values.
    Hash in Box<Hash>, 1, "hash", false;
    /// A sequence of strings.
    List in List, 2, "list", false;
    /// A set of unique strings.
    Set in Set, 3, "set", false;
    /// Unique strings ordered by score.
    SortedSet in SortedSet, 4, "zset", false;
    /// A stream of entries in ascending ID order.
    Stream in Box<Stream>, 5, "stream", true;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_round_trip_with_their_type_tag() {
        let mut hash = Hash::default();
        hash.set(b"f", b"v");
        let value = Value::from(hash);
        let mut bytes = vec![];
        value.encode(&mut bytes).unwrap();
        let back = Value::decode(value.tag(), &bytes).unwrap();
        assert_eq!(back.type_name(), "hash");
        assert!(Value::decode(99, &bytes).is_err());
    }

    #[test]
    fn restoring_an_empty_collection_is_allowed_only_for_streams() {
        for empty in [
            Value::from(Hash::default()),
            List::default().into(),
            Set::default().into(),
            SortedSet::default().into(),
        ] {
            let mut bytes = vec![];
            empty.encode(&mut bytes).unwrap();
            assert!(Value::decode(empty.tag(), &bytes).is_err(), "{}", empty.type_name());
        }
        let mut bytes = vec![];
        Stream::default().encode(&mut bytes);
        assert!(!Value::decode(5, &bytes).unwrap().is_empty());
    }
}
