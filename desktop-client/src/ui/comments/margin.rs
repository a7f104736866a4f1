//! Positions comment cards next to the lines they refer to. Mirrors `comments/margin.ts` in the web app.

/// The space that a card needs, in pixels.
pub(super) struct Slot {
    /// The y coordinate of the commented line, or `None` if the text was deleted.
    pub(super) line: Option<i32>,
    /// The card's height, including the gap below it.
    pub(super) height: i32,
}

/// Returns the y coordinate of each card. The `active` card is aligned with its line, and the other cards are
/// shifted to avoid overlap.
pub(super) fn stack_cards(slots: &[Slot], active: Option<usize>) -> Vec<i32> {
    let (mut tops, mut bottom) = (Vec::new(), None);
    for (index, slot) in slots.iter().enumerate() {
        let top = if active == Some(index) { slot.line.or(bottom) } else { slot.line.max(bottom) };
        let top = top.unwrap_or(0);
        bottom = Some(top + slot.height);
        tops.push(top);
    }
    for index in (0..active.unwrap_or(0)).rev() {
        tops[index] = tops[index].min(tops[index + 1] - slots[index].height);
    }
    tops
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comment_cards_are_laid_out_without_overlapping() {
        let slots = [Some(10), Some(20), Some(30), Some(400), None].map(|line| Slot { line, height: 100 });
        assert_eq!(stack_cards(&slots, None), [10, 110, 210, 400, 500]);
        assert_eq!(stack_cards(&slots, Some(1)), [-80, 20, 120, 400, 500]);
    }
}
