//! Actual allocation sizes. A value's `memory_bytes` counts jemalloc size classes, not requested bytes.

/// Returns the size that jemalloc reserves for an allocation of `bytes`. Size classes are multiples of 16 up
/// to 128. Above that, there are four classes for each power of two.
pub const fn allocation_size(bytes: usize) -> usize {
    match bytes {
        0 => 0,
        1..=8 => 8,
        9..=128 => bytes.next_multiple_of(16),
        // `next_power_of_two` would overflow above this. No allocation is that large.
        _ if bytes > isize::MAX as usize => bytes,
        _ => bytes.next_multiple_of(bytes.next_power_of_two() / 8),
    }
}

/// Reserves `more` bytes. Grows to the next size class instead of doubling, because small collections are
/// rarely modified and spare capacity would add overhead to every key.
pub fn reserve(bytes: &mut Vec<u8>, more: usize) {
    if bytes.capacity() - bytes.len() < more {
        bytes.reserve_exact(allocation_size(bytes.len() + more) - bytes.len());
    }
}

/// Returns the allocation size of a `Vec` with room for `capacity` items of `T`.
pub const fn vec_allocation_size<T>(capacity: usize) -> usize {
    allocation_size(capacity.saturating_mul(size_of::<T>()))
}

/// Returns the heap allocation size if `Holder` stores `T` in a box, or 0 if it stores `T` inline.
pub const fn boxed_allocation_size<T, Holder>() -> usize {
    if size_of::<Holder>() < size_of::<T>() { allocation_size(size_of::<T>()) } else { 0 }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_match_jemalloc_size_classes() {
        let classes =
            [(0, 0), (1, 8), (9, 16), (17, 32), (113, 128), (129, 160), (161, 192), (257, 320), (4097, 5120)];
        for (asked, given) in classes {
            assert_eq!(allocation_size(asked), given, "{asked}");
        }
        assert_eq!(vec_allocation_size::<u64>(3), 32);
    }
}
