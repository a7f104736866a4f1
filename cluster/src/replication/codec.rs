//! The encoding shared by replication and slot migration frames. Numbers are little-endian.

use shared::epoch::Epoch;
use shared::limits::{EPOCH_MAX, RANGES};
use shared::slot::Slot;

/// A value that can be part of a frame.
pub(crate) trait Field<'a>: Sized {
    /// Appends the value.
    fn put(&self, out: &mut Vec<u8>);
    /// Reads a value from the front of `bytes`, and advances it. Returns `None` if it is missing or invalid.
    fn take(bytes: &mut &'a [u8]) -> Option<Self>;
}

/// Appends a frame: its kind, its length, and whatever `body` appends.
pub(crate) fn put_frame(out: &mut Vec<u8>, kind: u8, body: impl FnOnce(&mut Vec<u8>)) {
    out.extend_from_slice(&[kind, 0, 0, 0, 0]);
    let from = out.len();
    body(out);
    let len = (out.len() - from) as u32;
    out[from - 4..from].copy_from_slice(&len.to_le_bytes());
}

/// Defines `encode` and `decode` for a type, given each frame's kind and its fields in wire order.
macro_rules! frames {
    ($type:ty; $($kind:ident => $($name:ident)::+ { $($field:ident),* })*) => {
        impl<'a> $type {
            /// Appends the frame to `out`.
            pub fn encode(&self, out: &mut Vec<u8>) {
                match self {
                    $($($name)::+ { $($field),* } => put_frame(out, $kind, |_out| { $($field.put(_out);)* }),)*
                }
            }

            /// Decodes the body of a frame. Returns `None` if it is invalid or has trailing bytes.
            pub fn decode(kind: u8, mut bytes: &'a [u8]) -> Option<Self> {
                let frame = match kind {
                    $($kind => $($name)::+ { $($field: Field::take(&mut bytes)?),* },)*
                    _ => return None,
                };
                bytes.is_empty().then_some(frame)
            }
        }
    };
}
pub(crate) use frames;

/// Encodes each type as a byte array, with a conversion to it and a fallible conversion back.
macro_rules! fixed_size {
    ($($type:ty: |$value:ident| $encode:expr, |$raw:pat_param| $decode:expr;)*) => {$(
        impl Field<'_> for $type {
            fn put(&self, out: &mut Vec<u8>) {
                let $value = *self;
                out.extend_from_slice(&$encode);
            }

            fn take(bytes: &mut &[u8]) -> Option<Self> {
                let $raw = *<&[u8; _]>::take(bytes)?;
                $decode
            }
        }
    )*};
}
pub(super) use fixed_size;

fixed_size! {
    u64: |number| number.to_le_bytes(), |raw| Some(u64::from_le_bytes(raw));
    bool: |flag| [u8::from(flag)], |[byte]| (byte < 2).then_some(byte == 1);
    Slot: |slot| slot.number().to_le_bytes(), |raw| Slot::new(u16::from_le_bytes(raw));
    Epoch: |it| it.0.to_le_bytes(), |raw| Some(Epoch(u64::from_le_bytes(raw))).filter(|it| it.0 <= EPOCH_MAX);
    // The index of a range.
    usize: |range| [range as u8], |[byte]| Some(usize::from(byte)).filter(|range| *range < RANGES);
}

impl<'a, const N: usize> Field<'a> for &'a [u8; N] {
    fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(*self);
    }

    fn take(bytes: &mut &'a [u8]) -> Option<Self> {
        bytes.split_off(..N)?.try_into().ok()
    }
}

/// The rest of the frame.
impl<'a> Field<'a> for &'a [u8] {
    fn put(&self, out: &mut Vec<u8>) {
        out.extend_from_slice(self);
    }

    fn take(bytes: &mut &'a [u8]) -> Option<Self> {
        Some(std::mem::take(bytes))
    }
}

/// One value for each range.
impl<'a, T: Field<'a>> Field<'a> for [T; RANGES] {
    fn put(&self, out: &mut Vec<u8>) {
        self.iter().for_each(|value| value.put(out));
    }

    fn take(bytes: &mut &'a [u8]) -> Option<Self> {
        (0..RANGES).map(|_| T::take(bytes)).collect::<Option<Vec<T>>>()?.try_into().ok()
    }
}
