//! Searches a sorted slice, starting from an estimated position. After a sort, nearly every row has its own
//! entry in the row indexes, so the row number is a good estimate of the entry's position.

/// Like [`slice::partition_point`], but takes logarithmic time in the distance from `guess` to the result.
pub(super) fn partition_point_near<T>(items: &[T], guess: usize, is_before: impl Fn(&T) -> bool) -> usize {
    let guess = guess.min(items.len());
    let (mut start, mut end, mut step) = (guess, guess, 1);
    while start > 0 && !is_before(&items[start - 1]) {
        (start, end, step) = (start.saturating_sub(step), start - 1, step * 4);
    }
    while end < items.len() && is_before(&items[end]) {
        (start, end, step) = (end + 1, items.len().min(end + step), step * 4);
    }
    start + items[start..end].partition_point(is_before)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn search_result_is_independent_of_the_initial_guess() {
        for len in 0..30 {
            let items = Vec::from_iter(0..len);
            for point in 0..=len {
                for guess in 0..32 {
                    assert_eq!(partition_point_near(&items, guess, |item| *item < point), point);
                }
            }
        }
    }
}
