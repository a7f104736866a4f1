//! Real sizes of allocations. The `memory_bytes` of a value counts the size classes of jemalloc, not the
//! requested bytes.

/// Returns the bytes that jemalloc reserves for an allocation of `bytes`: multiples of 16 up to 128, then
/// four classes for each doubling.
pub const fn allocated(bytes: usize) -> usize {
    match bytes {
        0 => 0,
        1..=8 => 8,
        9..=128 => bytes.next_multiple_of(16),
        // `next_power_of_two` would overflow above this. No allocation is that large.
        _ if bytes > isize::MAX as usize => bytes,
        _ => bytes.next_multiple_of(bytes.next_power_of_two() / 8),
    }
}

/// Makes room for `more` bytes. The allocation grows to the next size class and does not double, because
/// small collections are mostly read, and every key would pay for the free space.
pub fn reserve(bytes: &mut Vec<u8>, more: usize) {
    if bytes.capacity() - bytes.len() < more {
        bytes.reserve_exact(allocated(bytes.len() + more) - bytes.len());
    }
}

/// Returns the bytes behind a `Vec` with a capacity of `capacity` items of `T`.
pub const fn allocated_for<T>(capacity: usize) -> usize {
    allocated(capacity.saturating_mul(size_of::<T>()))
}

/// Returns the bytes of the allocation if `Holder` is a box of `T`, or 0 if it contains `T` itself.
pub const fn boxed<T, Holder>() -> usize {
    if size_of::<Holder>() < size_of::<T>() { allocated(size_of::<T>()) } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_the_classes_of_jemalloc() {
        let classes =
            [(0, 0), (1, 8), (9, 16), (17, 32), (113, 128), (129, 160), (161, 192), (257, 320), (4097, 5120)];
        for (asked, given) in classes {
            assert_eq!(allocated(asked), given, "{asked}");
        }
        assert_eq!(allocated_for::<u64>(3), 32);
    }
}
